#include "coordinator/decide/settled_note.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/async/when_all.h"
#include "coordinator/chores.h"
#include "coordinator/progress.h"
#include "replica/write.h"

namespace tholos::coordinator {
namespace {

base::Task<absl::Status> CountForQuorum(base::Task<absl::Status> applying,
                                        ReplicaPlan::Target target, Progress* progress,
                                        SettledNote* note) {
  const absl::Status status = co_await std::move(applying);
  status.ok() ? progress->Answered(target.group, target.other_group)
              : progress->Failed(status, target.group, target.other_group);
  if (note->on_quorum != nullptr && progress->verdict() != Verdict::kPending)
    std::exchange(note->on_quorum, nullptr)(progress->verdict() == Verdict::kEnough);
  co_return status;
}

// True: every acceptor of the plan, live or dead, has the mutation durably.
base::Task<bool> ApplyOnAcceptors(ShardContext& shard, const ReplicaPlan& plan,
                                  data::Mutation mutation, SettledNote* note,
                                  base::Deadline deadline) {
  if (const auto promise = std::exchange(note->promise, std::nullopt)) {
    const int64_t now = std::max(shard.clock.WallSeconds(), promise->moment / 1'000'000);
    data::MergeInto(&mutation.update, replica::MakePromise(note->place, *promise, now).update);
  }
  Progress progress(plan.needs);
  const auto write = std::make_shared<const replica::Write>(replica::Write::Again(mutation));
  std::vector<base::Task<absl::Status>> applying;
  applying.reserve(plan.targets.size());
  for (const ReplicaPlan::Target& target : plan.targets) {
    applying.push_back(shard.replicas.Apply(target.node, rpc::Verb::kWrite, write,
                                            {.deadline = deadline, .epoch = plan.epoch}));
    if (note->on_quorum == nullptr) continue;
    progress.Asked(target.group, target.other_group);
    applying.back() = CountForQuorum(std::move(applying.back()), target, &progress, note);
  }
  const std::vector<absl::Status> applied = co_await base::WhenAll(std::move(applying));
  co_return plan.dead.empty() && std::ranges::all_of(applied, &absl::Status::ok);
}

}  // namespace

base::Task<void> SendSettledNote(ShardContext& shard, ReplicaPlan plan, SettledNote note,
                                 base::Deadline deadline) {
  const bool single = plan.targets.size() == 1 && plan.dead.empty();
  const bool ends_only_a_lock =
      note.lock_is_everywhere != nullptr && note.lock_is_everywhere() &&
      std::ranges::count(plan.targets, plan.own_datacenter, &ReplicaPlan::Target::datacenter) ==
          std::ssize(plan.targets);
  if (!single && !ends_only_a_lock) {
    const bool all_have_it = co_await ApplyOnAcceptors(
        shard, plan, replica::MakeLastingProposal(note.place, note.ballot, note.proposal), &note,
        deadline);
    if (!all_have_it) co_return;
    co_await AwaitOtherChores(shard.clock);
  }
  co_await ApplyOnAcceptors(
      shard, plan,
      replica::MakeProposal(note.place, note.ballot, note.proposal,
                            std::max(shard.clock.WallSeconds(), note.ballot / 1'000'000)),
      &note, deadline);
}

}  // namespace tholos::coordinator
