#include "coordinator/decide/fast_ballot.h"

#include <algorithm>
#include <utility>

#include "coordinator/decide/round.h"
#include "coordinator/plan_again.h"

namespace tholos::coordinator {
namespace {

// The proposer waits at least this long for the second acceptor, which saves it a sync of its own.
constexpr absl::Duration kSecondAcceptorWait = absl::Milliseconds(1);
// In microseconds. It leaves room for the ordinary ballots that follow a refused fast one, and is much less
// than a transaction takes, so that ballots do not run away from the clocks.
constexpr data::Timestamp kFastBallotSpacing = 16;

}  // namespace

bool AllowsFastBallot(ShardContext& shard, const ReplicaPlan& plan) {
  const size_t acceptors = plan.targets.size();
  const auto is_steady = [](const ReplicaPlan::Target& target) {
    return !target.pending && target.group == 0 && target.other_group == ReplicaPlan::kNoGroup;
  };
  return (acceptors == 1 || acceptors == 3) && plan.targets.front().node == shard.options.self &&
         plan.dead.empty() && plan.needs.size() == 1 && plan.needs.front() == (acceptors / 2) + 1 &&
         std::ranges::all_of(plan.targets, is_steady);
}

data::Timestamp FastBallotOffset(const ReplicaPlan& plan) {
  const ring::NodeId self = plan.targets.front().node;
  return kFastBallotSpacing *
         std::ranges::count_if(
             plan.targets, [&](const ReplicaPlan::Target& target) { return target.node <= self; });
}

base::Task<FastBallotResult> RunFastBallot(ShardContext& shard, replica::Acceptor& own,
                                           ReplicaPlan& plan,
                                           replica::PrepareAcceptMessage& message,
                                           base::Deadline deadline) {
  using Grant = replica::Acceptor::Grant;
  using Outcome = FastBallotResult::Outcome;
  const replica::Request request{
      .deadline = deadline, .epoch = plan.epoch, .local_serial = plan.local_serial};
  if (plan.targets.size() == 1) {
    const auto answer = co_await own.GrantIfUnchanged(message, Grant::kAccept, request);
    if (!answer.ok()) co_return FastBallotResult{Outcome::kInDoubt};
    co_return FastBallotResult{answer->accepted ? Outcome::kChosen : Outcome::kNotProposed,
                               answer->latest};
  }

  if (!shard.options.faults.Has("own_promise_skipped")) {
    const auto promise = co_await own.GrantIfUnchanged(message, Grant::kPromise, request);
    if (!promise.ok()) co_return FastBallotResult{};
    if (!promise->accepted) co_return FastBallotResult{Outcome::kNotProposed, promise->latest};
  }

  plan.targets.erase(plan.targets.begin());
  plan.needs = {1};
  const base::MonotonicTime began = shard.clock.Now();
  const auto round = PrepareAcceptRound::Begin(shard, own, std::move(plan), message, deadline);
  if (round == nullptr) co_return FastBallotResult{};
  co_await round->heard().WaitUntil(deadline);
  const base::MonotonicTime heard = shard.clock.Now();
  base::Event& second = round->granted().empty() ? round->decided() : round->complete();
  co_await second.WaitUntil(
      std::min(deadline, heard + std::max(kSecondAcceptorWait, (heard - began) / 4)));
  if (round->complete().is_set())
    co_return FastBallotResult{.outcome = Outcome::kChosen, .is_everywhere = true};

  if (!round->granted().empty()) {
    if (shard.options.faults.Has("one_accept_suffices"))
      co_return FastBallotResult{Outcome::kChosen};
    const replica::AcceptMessage accept{message.prepare.place, message.prepare.ballot,
                                        std::move(message.proposal)};
    const auto answer = co_await own.Accept(accept, request);
    if (answer.ok() && answer->accepted) co_return FastBallotResult{Outcome::kChosen};
  }
  // A refusal proves nothing, because the acceptor may have accepted a duplicate of the message.
  if (AnyRefused(round->failed()))
    co_await CatchUpWithRefusals(shard.cluster, round->failed(), deadline);
  co_return FastBallotResult{Outcome::kInDoubt, round->latest(),
                             [round] { return !round->granted().empty(); }};
}

}  // namespace tholos::coordinator
