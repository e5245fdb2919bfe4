// A pass: one replica makes all replicas of some tokens equal.
//
//   1. Begin a session on each replica, in the order of their ids, so that of two initiators one wins.
//   2. For each page of the tokens that are marked on some replica:
//        all scan it, and agree on its end
//        equal checksums: go on
//        sketches tell which items differ; the initiator fetches those that it lacks
//        it merges them, and pushes to each replica the items that it lacks
//        a replica that has lost data also gets tombstones for its stale values (stale.h)
//   3. Commit: the horizon advances to the time of step 1.
//
// Confined to shard 0.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "repair/context.h"
#include "repair/ledger.h"
#include "repair/messages.h"
#include "repair/participant.h"

namespace tholos::repair {

class Initiator {
 public:
  Initiator(Context& context, Ledger& ledger, Participant& participant);

  // Repairs the first of `*tokens`, as many as one session takes, and removes them from the set. It runs
  // here if this node holds them, and otherwise on a replica. `*totals` grows meanwhile.
  //
  // kUnavailable names a replica that is down. kAborted: try again. kNotFound: the table is gone.
  base::Task<absl::Status> RepairSome(data::TableId table, Mode mode, TokenSet* tokens,
                                      Totals* totals);

  // Returns why a pass over the group cannot begin, or OK.
  absl::Status CheckReplicas(const ring::ClusterState& state, const Group& group, bool heals) const;

  // Answers the verb kRepair.
  base::Task<absl::StatusOr<std::string>> Answer(rpc::Incoming message);
  // Answers the verb kRelayRepair.
  base::Task<absl::StatusOr<std::string>> Relay(rpc::Incoming message);

 private:
  class Pass;
  struct Push {
    ring::ReplicaSet replicas;
    Step step;
  };
  static constexpr absl::Duration kStepTime = absl::Seconds(20);

  base::Task<absl::StatusOr<Reply>> Ask(ring::NodeId node, Step step, Totals* totals);
  base::Task<absl::StatusOr<std::string>> Call(ring::NodeId node, rpc::Verb verb, std::string body,
                                               absl::Duration time, Totals* totals);
  // pass.cc. `table` and `group` outlive the call.
  base::Task<absl::Status> RunPass(const data::TableSchema& table, Care care, const Group& group,
                                   ring::ReplicaSet replicas, Step begin, Totals* totals);
  // relay.cc. Each of `pushes` is for one replica, and the replies come in any order.
  base::Task<absl::StatusOr<std::vector<Reply>>> PushAll(std::vector<Push> pushes, Totals* totals);
  base::Task<absl::Status> PushOne(Push push, std::vector<Reply>* replies, Totals* totals);

  Context& context_;
  Ledger& ledger_;
  Participant& participant_;
  uint64_t last_session_;
  base::Counter& passes_;
  base::Counter& failed_passes_;
  base::Counter& moved_bytes_;
};

}  // namespace tholos::repair
