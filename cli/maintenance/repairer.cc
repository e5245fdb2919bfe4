// Repairs of ranges of tables, step by step.
#include "cli/maintenance/repairer.h"

#include <unistd.h>

#include <algorithm>
#include <iostream>
#include <limits>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "cli/interrupt.h"
#include "cli/json_output.h"

namespace tholos::cli {
namespace {

namespace pb = ::tholos::v1;

// A busy cluster refuses at times, and a step takes a while: that is tried again.
constexpr int kTriesMax = 10;
constexpr absl::Duration kRetryPause = absl::Seconds(1);
constexpr int64_t kMinToken = std::numeric_limits<int64_t>::min();

}  // namespace

Connection ConnectToNode(const GlobalOptions& global, const RepairNode& node) {
  GlobalOptions one = global;
  one.host = node.host;
  Connection connection(one);
  connection.RelayTo(node.relay_to);
  return connection;
}

pb::GetStatusResponse StatusOfCluster(const GlobalOptions& global) {
  Connection connection(global);
  grpc::ClientContext context;
  connection.SetDeadline(&context);
  pb::GetStatusResponse response;
  const grpc::Status status = connection.admin().GetStatus(&context, {}, &response);
  if (!status.ok()) Fail(connection.Explain(status));
  return response;
}

std::map<std::string, RepairNode> RepairNodes(const GlobalOptions& global,
                                              const pb::GetStatusResponse& status) {
  const bool relays = IsSocket(global.host);
  std::map<std::string, RepairNode> nodes;
  for (const pb::NodeStatus& node : status.nodes()) {
    const bool is_contacted = node.host_id() == status.host_id();
    nodes[node.host_id()] = {node.client_address(), node.up(),
                             is_contacted || relays ? global.host : node.client_address(),
                             !is_contacted && relays ? node.host_id() : ""};
  }
  return nodes;
}

std::map<std::string, RepairNode> RepairNodes(const GlobalOptions& global) {
  return RepairNodes(global, StatusOfCluster(global));
}

NodeResponses OnEveryNode(const GlobalOptions& global,
                          const std::map<std::string, RepairNode>& nodes, const NodeCall& call) {
  NodeResponses responses;
  for (const auto& [id, node] : nodes) {
    if (!node.up) {
      std::cerr << "tholos: " << node.address << " is down\n";
      ReportJsonOf("missing_nodes", node.address, JsonText("it is down"));
      ++responses.down;
      continue;
    }
    Connection connection = ConnectToNode(global, node);
    grpc::ClientContext context;
    connection.SetDeadline(&context);
    const grpc::Status status = call(connection, &context, node);
    if (status.ok()) {
      ++responses.answered;
      continue;
    }
    std::cerr << "tholos: " << node.address << ": " << connection.Explain(status) << "\n";
    ReportJsonOf("missing_nodes", node.address, JsonText(connection.Explain(status)));
    ++responses.failed;
  }
  return responses;
}

void CheckReport(const NodeResponses& responses) {
  if (responses.failed > 0 || responses.answered == 0)
    Fail("not all nodes that are up have answered, so this report is incomplete");
}

grpc::Status AddRepairNeeds(Connection& connection, grpc::ClientContext* context,
                            const RepairNode& node, std::vector<RepairNeeded>* needs) {
  pb::ListRepairNeedsResponse response;
  grpc::Status status = connection.admin().ListRepairNeeds(context, {}, &response);
  if (status.ok()) ReportJsonOf("repair_needs", node.address, response);
  for (const pb::RepairNeed& need : response.needs()) needs->push_back({need, node});
  return status;
}

std::vector<RepairNeeded> ListRepairNeeds(const GlobalOptions& global,
                                          const std::map<std::string, RepairNode>& nodes,
                                          NodeResponses* responses) {
  std::vector<RepairNeeded> needs;
  const NodeResponses asked = OnEveryNode(
      global, nodes,
      [&needs](Connection& connection, grpc::ClientContext* context, const RepairNode& node) {
        return AddRepairNeeds(connection, context, node, &needs);
      });
  if (responses != nullptr) *responses = asked;
  return needs;
}

std::string RepairTableText(const pb::RepairNeed& need) {
  if (need.table_id().empty()) return "all tables";
  return need.table().empty() ? "dropped" : absl::StrCat(need.keyspace(), ".", need.table());
}

std::string TokenRangeText(int64_t start, int64_t end) {
  if (start == end) return "whole ring";
  return absl::StrCat("(", start == kMinToken ? std::string("min") : absl::StrCat(start), ", ",
                      end == kMinToken ? std::string("max") : absl::StrCat(end), "]");
}

bool ClearRepairNeeds(const GlobalOptions& global, const std::vector<RepairNeeded>& repaired) {
  bool all = true;
  for (const RepairNeeded& each : repaired) {
    Connection connection = ConnectToNode(global, each.noted_by);
    grpc::ClientContext context;
    connection.SetDeadline(&context);
    pb::ClearRepairNeedResponse response;
    const grpc::Status status = connection.admin().ClearRepairNeed(&context, each.need, &response);
    // Somebody else has repaired it, too.
    if (status.ok() || status.error_code() == grpc::StatusCode::NOT_FOUND) continue;
    std::cerr << "tholos: " << RepairTableText(each.need) << " "
              << TokenRangeText(each.need.start(), each.need.end())
              << " still needs repair: " << connection.Explain(status) << "\n";
    all = false;
  }
  return all;
}

bool Covers(const pb::RepairRangeRequest& outer, const pb::RepairNeed& inner) {
  if (inner.keyspace() != outer.keyspace() || inner.table() != outer.table()) return false;
  if (!outer.host_id().empty() && outer.host_id() != inner.host_id()) return false;
  if (outer.start() == outer.end()) return true;
  const bool ends =
      outer.end() == kMinToken || (inner.end() != kMinToken && inner.end() <= outer.end());
  return inner.start() != inner.end() && inner.start() >= outer.start() && ends;
}

bool PrintScrub(const std::string& table, const v1::ScrubResponse& response) {
  for (const v1::ScrubFinding& finding : response.findings()) {
    std::cout << table << ": " << finding.error()
              << "\n  unreadable token ranges: " << finding.lost() << "\n";
    if (!finding.lost_for_good().empty())
      std::cout << "  on no other replica: " << finding.lost_for_good() << "\n";
    if (!finding.set_aside()) continue;
    std::cout << (finding.lost_for_good().empty() ? "  these ranges are being restored; `tholos "
                                                    "repair status` shows when that is done\n"
                                                  : "  its unreadable rows were given up\n");
  }
  return std::ranges::all_of(response.findings(), &v1::ScrubFinding::set_aside);
}

RepairTotals RangeRepairer::Run(pb::RepairRangeRequest request) {
  RepairTotals totals;
  request.set_bytes_per_second(static_cast<uint64_t>(bytes_per_second_));
  do {
    const pb::RepairRangeResponse step = Step(request);
    totals.partitions += step.partitions();
    totals.rows += step.rows();
    totals.repaired += step.repaired();
    request.set_cursor(step.cursor());
    totals.bytes_moved += step.bytes_moved();
    if (isatty(STDERR_FILENO) != 0) {
      std::cerr << "\r\033[K";
      if (!step.cursor().empty()) {
        std::cerr << request.keyspace() << "." << request.table() << ": "
                  << static_cast<int>(100 * step.share_done()) << " %, " << totals.rows << " rows"
                  << std::flush;
      }
    }
    if (Interrupted()) Fail("interrupted; only part of the range is repaired");
  } while (!request.cursor().empty());
  return totals;
}

pb::RepairRangeResponse RangeRepairer::Step(const pb::RepairRangeRequest& request) {
  for (int tries = 1;; ++tries) {
    grpc::ClientContext context;
    connection_.SetDeadline(&context);
    pb::RepairRangeResponse response;
    const grpc::Status status = connection_.admin().RepairRange(&context, request, &response);
    if (status.ok()) return response;
    const bool passing = status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED ||
                         status.error_code() == grpc::StatusCode::RESOURCE_EXHAUSTED;
    if (!passing || tries == kTriesMax || Interrupted())
      Fail(absl::StrCat(request.keyspace(), ".", request.table(), ": ",
                        connection_.Explain(status)));
    absl::SleepFor(kRetryPause);
  }
}

}  // namespace tholos::cli
