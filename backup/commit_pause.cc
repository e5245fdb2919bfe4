#include "backup/commit_pause.h"

#include <algorithm>
#include <utility>

#include "backup/text.h"
#include "base/status_macros.h"
#include "coordinator/coordinator_impl.h"

namespace tholos::backup {
namespace {

constexpr uint64_t kLeaseMillisMax = 10'000;

absl::Status LeaseHasEnded() {
  return absl::AbortedError("the pause of batches and transactions has ended too early");
}

Task<absl::Status> RunEverywhere(Peers* peers, Job* job, std::vector<ring::NodeId> nodes, Step step,
                                 std::string body) {
  absl::Status status;
  for (const auto& answer : co_await peers->RunOnAll(std::move(nodes), step, std::move(body), *job))
    status.Update(answer.status());
  // Only a batch that lacks its replicas is not worth another attempt at once.
  co_return absl::IsUnavailable(status) ? absl::AbortedError(status.message()) : status;
}

Task<void> ResumeAfterCut(Peers* peers, Job* job, std::vector<ring::NodeId> nodes, std::string body,
                          absl::Status* cut) {
  cut->Update(co_await RunEverywhere(peers, job, nodes, Step::kAwaitCut, body));
  cut->Update(co_await RunEverywhere(peers, job, nodes, Step::kResumeCommits, body));
}

Task<void> TakeSnapshots(Peers* peers, Job* job, std::vector<ring::NodeId> nodes, std::string body,
                         PausedSnapshots* taken) {
  taken->answers =
      co_await peers->RunOnAll(std::move(nodes), Step::kSnapshotInPause, std::move(body), *job);
}

}  // namespace

Task<PausedSnapshots> SnapshotInPause(Peers& peers, Job& job, std::vector<ring::NodeId> nodes,
                                      PauseStep pause, SnapshotStep snapshot) {
  const std::string body = EncodeRecord(pause);
  PausedSnapshots taken;
  for (const auto& answer : co_await peers.RunOnAll(nodes, Step::kPauseCommits, body, job))
    if (!answer.ok()) taken.cut.Update(absl::AbortedError(answer.status().message()));
  if (taken.cut.ok())
    taken.cut = co_await RunEverywhere(&peers, &job, nodes, Step::kCompleteBatchlog, body);
  if (!taken.cut.ok()) {
    co_await peers.Tell(std::move(nodes), Step::kResumeCommits, body);
    co_return taken;
  }
  std::vector<Task<void>> both;
  both.push_back(TakeSnapshots(&peers, &job, nodes,
                               EncodeRecord(PausedSnapshotStep{pause.name, std::move(snapshot)}),
                               &taken));
  both.push_back(ResumeAfterCut(&peers, &job, nodes, body, &taken.cut));
  co_await base::WhenAll(std::move(both));
  co_return taken;
}

Task<absl::Status> CommitPauses::Run(Step step, PauseStep pause) {
  coordinator::ClusterCoordinator& coordinator = *context_.coordinator;
  const base::MonotonicTime now = context_.clock.Now();
  std::erase_if(pauses_, [now](const auto& each) { return each.second->lease_end <= now; });
  if (step == Step::kPauseCommits) {
    const auto begun = pauses_[pause.name] = std::make_shared<Pause>();
    begun->lease_end = now + absl::Milliseconds(std::min(pause.lease_millis, kLeaseMillisMax));
    if (co_await coordinator.PauseCommits(pause.name, begun->lease_end)) co_return absl::OkStatus();
    co_return absl::AbortedError("a batch or a transaction takes too long to end");
  }
  const auto found = pauses_.find(pause.name);
  if (found == pauses_.end()) co_return LeaseHasEnded();
  const std::shared_ptr<Pause> held = found->second;
  if (step == Step::kAwaitCut)
    co_return co_await held->cut.WaitUntil(held->lease_end) ? absl::OkStatus() : LeaseHasEnded();
  if (step == Step::kResumeCommits) {
    pauses_.erase(found);
    co_return co_await coordinator.ResumeCommits(pause.name) ? absl::OkStatus() : LeaseHasEnded();
  }
  if (context_.faults.Has("backup_leaves_batchlog")) co_return absl::OkStatus();
  const absl::Status completed = co_await coordinator.CompleteBatchlog(
      {pause.keyspaces.begin(), pause.keyspaces.end()}, held->lease_end);
  if (completed.ok()) co_return completed;
  const bool is_late = context_.clock.Now() >= held->lease_end;
  co_return absl::Status(
      is_late ? absl::StatusCode::kAborted : absl::StatusCode::kFailedPrecondition,
      "a logged batch or a transaction cannot be completed: " + MessageOf(completed));
}

absl::Status CommitPauses::NoteCut(const std::string& pause) {
  const auto held = pauses_.find(pause);
  if (held == pauses_.end() || held->second->lease_end <= context_.clock.Now())
    return LeaseHasEnded();
  held->second->cut.Set();
  return absl::OkStatus();
}

}  // namespace tholos::backup
