// Repairs of ranges, and the list of those that need one: for `tholos repair` and `nodetool repair`.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cli/connection.h"
#include "cli/options.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::cli {

constexpr double kRepairMibPerSecond = 16;  // that are read, if nothing is said

struct RepairNode {
  std::string address;  // gRPC
  bool up = false;
  std::string
      host;  // for --host: the contacted node keeps the one it was reached by, which may be its socket
  std::string
      relay_to;  // If it is set, `host` is the socket of another node, which passes calls on.
};
v1::GetStatusResponse StatusOfCluster(const GlobalOptions& global);
// By their host ids.
std::map<std::string, RepairNode> RepairNodes(const GlobalOptions& global,
                                              const v1::GetStatusResponse& status);
std::map<std::string, RepairNode> RepairNodes(const GlobalOptions& global);

Connection ConnectToNode(const GlobalOptions& global, const RepairNode& node);

struct NodeResponses {
  int answered = 0;
  int down = 0;
  int failed = 0;  // They are up, but refused or were not reached.
  bool all() const { return down + failed == 0; }
};
using NodeCall = std::function<grpc::Status(Connection&, grpc::ClientContext*, const RepairNode&)>;
// Each node that does not answer is named on standard error.
NodeResponses OnEveryNode(const GlobalOptions& global,
                          const std::map<std::string, RepairNode>& nodes, const NodeCall& call);
// A report can say that a node is down. After a failure, or without any answer, this ends the command.
void CheckReport(const NodeResponses& responses);

// What one node has noted.
struct RepairNeeded {
  v1::RepairNeed need;
  RepairNode noted_by;
};
grpc::Status AddRepairNeeds(Connection& connection, grpc::ClientContext* context,
                            const RepairNode& node, std::vector<RepairNeeded>* needs);
// All nodes are asked; those that do not answer are named on standard error.
std::vector<RepairNeeded> ListRepairNeeds(const GlobalOptions& global,
                                          const std::map<std::string, RepairNode>& nodes,
                                          NodeResponses* responses = nullptr);
// Those that are repaired now are forgotten. False if one of them was noted again.
bool ClearRepairNeeds(const GlobalOptions& global, const std::vector<RepairNeeded>& repaired);
// Whether all that `need` lacks is repaired with `request`.
bool Covers(const v1::RepairRangeRequest& request, const v1::RepairNeed& need);

// "shop.orders", "all tables", "dropped"
std::string RepairTableText(const v1::RepairNeed& need);
// "(min, 42]"
std::string TokenRangeText(int64_t start, int64_t end);

struct RepairTotals {
  uint64_t partitions = 0;
  uint64_t rows = 0;
  uint64_t repaired = 0;  // partitions, at each replica that lacked something of them
  uint64_t bytes_moved = 0;
};

// Prints what a scrub has found. Returns false if damage is left.
bool PrintScrub(const std::string& table, const v1::ScrubResponse& response);

// Adds the commands `status`, `pause`, `resume`, `confirm-disks`, `limit` and `scrub` to `tholos repair`.
void AddRepairControl(CLI::App& repair, GlobalOptions& global);

// Ranges of tables, each to its end.
class RangeRepairer {
 public:
  // `mib_per_second`: 0: no limit.
  RangeRepairer(const GlobalOptions& global, double mib_per_second)
      : connection_(global), bytes_per_second_(mib_per_second * 1024 * 1024) {}

  // Ends the command if the node refuses, or at an interrupt (cli/interrupt.h).
  RepairTotals Run(v1::RepairRangeRequest request);

 private:
  v1::RepairRangeResponse Step(const v1::RepairRangeRequest& request);

  Connection connection_;
  const double bytes_per_second_;
};

}  // namespace tholos::cli
