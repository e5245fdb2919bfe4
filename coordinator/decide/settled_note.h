// The last step of a Paxos round: the acceptors learn that a chosen proposal is committed.
//
// The note replaces the proposal and has no TTL at first, because it must outlast any open proposal on an
// acceptor that misses it. When every acceptor has acknowledged the note, none has an open proposal up to
// its ballot, and the note is written again with a TTL. Otherwise a sweep completes that later
// (state_sweep.h). A single acceptor gets the note with the TTL at once.
//
// So do the acceptors of a transaction's lock, if all have accepted it. No older proposal is open then, and a lock that comes back
// writes nothing. Only within one datacenter does the sweep end such a lock.
//
// Only the acceptors of the round get the note. At LOCAL_SERIAL it would otherwise overwrite the open
// proposal of a round in another datacenter.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/async/task.h"
#include "coordinator/replica_plan.h"
#include "coordinator/shard_context.h"
#include "replica/decisions.h"

namespace tholos::coordinator {

struct SettledNote {
  replica::DecisionPlace place;
  data::Timestamp ballot = data::kNoTimestamp;
  std::string proposal;  // encoded, and settled
  // The end of a transaction: its timestamp and id are stored as a promise, so that later ballots follow its writes.
  std::optional<replica::Ballot> promise = std::nullopt;
  // Called once, when a quorum has the note or cannot get it.
  std::function<void(bool)> on_quorum = nullptr;
  // If set, the note ends a lock that no commit has followed, and this tells whether all acceptors have accepted it.
  std::function<bool()> lock_is_everywhere = nullptr;
};

// `plan` comes from PlanDecision. A note that is lost costs the next proposer another round.
base::Task<void> SendSettledNote(ShardContext& shard, ReplicaPlan plan, SettledNote note,
                                 base::Deadline deadline);

}  // namespace tholos::coordinator
