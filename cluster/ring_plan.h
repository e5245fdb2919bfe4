// Who would take part in a change of the ring, and what it would move. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "cluster/metadata.h"

namespace tholos::cluster {

struct PlannedMove {
  ring::NodeId to;
  ring::NodeId from;  // nil: nobody has it
  std::string keyspace;
  double share = 0;  // of all tokens
};

struct RingPlan {
  std::string what;
  std::vector<PlannedMove> moves;  // by receiver, source and keyspace
  std::map<ring::NodeId, std::string> addresses;
  // By keyspace and receiver: the share of all tokens of which it becomes a replica.
  std::map<std::string, std::map<ring::NodeId, double>> gains;
  // The metadata once reads have switched, with the weights of then. Null: nothing is streamed.
  Metadata::Ptr after;
};

// Those of the nodes that wait which can go together, with tokens for those that join: who leaves is chosen first, and
// who is dead before all.
base::Task<Admit> ChooseTurns(Metadata::Ptr metadata, std::set<ring::NodeId> ready);

// Errors are those of Apply: then it would be refused.
absl::StatusOr<RingPlan> PlanRingChange(const Metadata& now, const Change& change);

// Nodes that are not there yet. They are called new1, new2 and so on.
struct Newcomers {
  uint32_t count = 1;
  std::string datacenter;
  std::vector<std::string> racks;  // they take them in turn; at least one
  std::optional<ring::NodeId> replaces;
  uint32_t weight = 0;  // in thousandths; 0: they have no setting
};
// The tokens that they would really get are others, which give them as much.
base::Task<absl::StatusOr<RingPlan>> PlanJoin(Metadata::Ptr now, Newcomers newcomers);

// "node a:7000 waits to join; nodes b:7000, c:7000 wait to leave".
std::string DescribeTurns(const Metadata& now);

// By host id or by an address for other nodes, with or without a port. kNotFound.
absl::StatusOr<ring::NodeId> FindMember(const Metadata& now, std::string_view name);

}  // namespace tholos::cluster
