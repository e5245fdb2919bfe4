// A Paxos ballot without a prepare round, for a proposer that is one of one or three acceptors.
//
// The proposer evaluates the condition on its own replica. If it is the only acceptor, it accepts the
// proposal there. With three acceptors:
//
//   a (proposer)   promise ─┬─────────────────────────────────┬─ chosen
//   b                       ├─ same state and rows? accept ───┤
//   c                       └─ same state and rows? accept ───┘
//
// The promise of a and the check on b together are a prepare round of a quorum, which found nothing open
// and these rows. What b accepts is thus an ordinary proposal, even if c refuses. In that case, or if c is
// slow, a accepts it as well to complete the quorum.
//
// The promise must be durable before the message leaves. Otherwise a could forget it in a crash and choose
// an older ballot with c, and recovery would prefer b's newer proposal, which ignores that write. With five
// acceptors, two are not a quorum, and the prepare round is needed.
#pragma once

#include <cstdint>
#include <functional>

#include "base/async/task.h"
#include "coordinator/replica_plan.h"
#include "coordinator/shard_context.h"
#include "replica/acceptor.h"
#include "replica/prepare_accept.h"

namespace tholos::coordinator {

// `plan` comes from PlanDecision. All acceptors must be alive, and the range must not be moving.
bool AllowsFastBallot(ShardContext& shard, const ReplicaPlan& plan);

// What a proposer adds to the newest ballot that it knows. It differs between the acceptors, so that they
// seldom choose the same ballot when that one is ahead of their clocks.
data::Timestamp FastBallotOffset(const ReplicaPlan& plan);

struct FastBallotResult {
  enum class Outcome : uint8_t {
    kNotProposed,  // No acceptor has the proposal.
    kInDoubt,
    kChosen,
  };
  Outcome outcome = Outcome::kNotProposed;
  data::Timestamp latest = data::kNoTimestamp;  // The next ballot must be above it.
  // For kInDoubt. Until another acceptor has accepted the proposal, no quorum has promised its ballot, and
  // another proposer may have chosen a write with the same timestamp. A later proposal that names the ballot
  // then proves nothing. This returns true once such an answer has arrived.
  std::function<bool()> is_unique = [] { return false; };
  bool is_everywhere = false;  // For kChosen: both other acceptors have accepted it.
};

// The expectations in `message` come from Acceptor::Peek, and its last proposal is not open. `plan` and `message` outlive
// the task, which moves from them.
base::Task<FastBallotResult> RunFastBallot(ShardContext& shard, replica::Acceptor& own,
                                           ReplicaPlan& plan,
                                           replica::PrepareAcceptMessage& message,
                                           base::Deadline deadline);

}  // namespace tholos::coordinator
