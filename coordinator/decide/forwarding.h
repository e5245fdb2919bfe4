// What the query processor and the coordinator tell each other about a statement that may run at another proposer
// (docs/internals/transactions.md). The coordinator says when and where, and cql/forwarder.h sends it.
#pragma once

#include <optional>
#include <vector>

#include "base/errors.h"
#include "base/time.h"
#include "coordinator/conditional.h"
#include "ring/cluster_state.h"

namespace tholos::coordinator {

class Proposer;

struct Forwarding {
  // Decide and Transact end with this, and have had no effect, if the statement should go to `target`.
  static absl::Status Redirect() {
    return base::Overloaded("the statement belongs to another proposer");
  }
  struct Target {
    ring::NodeId node;
    data::Token token = data::kMinToken;
    base::Deadline deadline;  // of the request
    // The consistency level counts replicas of this datacenter, so only this node can meet it.
    bool returns_writes = false;
    Proposer* left = nullptr;  // of this shard
  };

  // These are set by the caller. A statement is forwarded only once.
  bool is_first_run = true;
  std::optional<ForwardNote> note = std::nullopt;
  bool returns_writes = false;

  // These are set by the coordinator.
  Target target = {};
  bool has_waited = false;  // Its partition is still popular.
  bool is_noted = false;    // No other run with this note can apply any more.
  std::vector<data::Mutation> writes = {};
};

inline bool IsForwarded(const Forwarding* forwarding) {
  return forwarding != nullptr && !forwarding->is_first_run;
}

// The statement has another run, whose notes a TRUNCATE would hide. So it must not go on in the table's next generation.
inline bool HasTwoRuns(const Forwarding* forwarding) {
  return forwarding != nullptr && forwarding->note.has_value();
}

}  // namespace tholos::coordinator
