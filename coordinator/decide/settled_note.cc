#include "coordinator/decide/settled_note.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/async/when_all.h"
#include "replica/write.h"

namespace tholos::coordinator {
namespace {

// True: every acceptor of the plan, live or dead, has the mutation durably.
base::Task<bool> ApplyOnAcceptors(ShardContext& shard, const ReplicaPlan& plan,
                                  data::Mutation mutation, base::Deadline deadline) {
  const auto write = std::make_shared<const replica::Write>(replica::Write::Again(mutation));
  std::vector<base::Task<absl::Status>> applying;
  applying.reserve(plan.targets.size());
  for (const ReplicaPlan::Target& target : plan.targets) {
    applying.push_back(shard.replicas.Apply(target.node, rpc::Verb::kWrite, write,
                                            {.deadline = deadline, .epoch = plan.epoch}));
  }
  const std::vector<absl::Status> applied = co_await base::WhenAll(std::move(applying));
  co_return plan.dead.empty() && std::ranges::all_of(applied, &absl::Status::ok);
}

}  // namespace

base::Task<void> SendSettledNote(ShardContext& shard, ReplicaPlan plan, SettledNote note,
                                 base::Deadline deadline) {
  const bool single = plan.targets.size() == 1 && plan.dead.empty();
  if (!single && shard.cluster.state.Get()->transition().format_level >= ring::kGenerationsLevel) {
    const bool all_have_it = co_await ApplyOnAcceptors(
        shard, plan, replica::MakeLastingProposal(note.place, note.ballot, note.proposal),
        deadline);
    if (!all_have_it) co_return;
  }
  co_await ApplyOnAcceptors(
      shard, plan,
      replica::MakeProposal(note.place, note.ballot, note.proposal,
                            std::max(shard.clock.WallSeconds(), note.ballot / 1'000'000)),
      deadline);
}

}  // namespace tholos::coordinator
