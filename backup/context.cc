#include "backup/context.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "backup/text.h"
#include "base/async/scheduler.h"
#include "base/disk_error.h"
#include "base/status_macros.h"

namespace tholos::backup {

std::string Context::AddressOf(const ring::NodeId& node) const {
  const ring::ClusterState::Ptr state = ring.Get();
  const ring::NodeInfo* info = state->Find(node);
  return info == nullptr ? node.ToString() : info->internode.ToString();
}

Task<void> Context::YieldToRequests(uint64_t bytes) {
  constexpr absl::Duration kCheckInterval = absl::Milliseconds(100);
  constexpr uint64_t kBytesPerShardBesideClients = 24 << 20;
  if (pace_checks.TryTake(clock.Now(), kCheckInterval, kCheckInterval)) {
    base::Loop& home = base::Loop::Current();
    co_await base::SwitchTo(executor.shard(0));
    uint64_t rate = replica::MoveBytesPerSecond(engine->sharing().WritePressureNow());
    if (base::CurrentClientLoad() != base::ClientLoad::kNone)
      rate = std::min(rate, kBytesPerShardBesideClients * executor.shard_count());
    bytes_per_second = rate;
    co_await base::SwitchTo(home);
  }
  co_await base::SleepUntil(pace.Take(clock.Now(), bytes, bytes_per_second));
}

absl::StatusOr<std::unique_ptr<Store>> Context::OpenStore(const std::string& location,
                                                          const std::atomic<bool>& stop,
                                                          bool brief) const {
  return OpenPatiently(*options.stores, location, stop,
                       brief ? options.patience / 100 : options.patience);
}

Task<absl::Status> Context::ChangeSchedule(std::function<void(Schedule&)> change) {
  const base::Deadline deadline = clock.Now() + absl::Seconds(10);
  while (true) {
    const cluster::Metadata::Ptr now = cluster.log().metadata();
    Schedule schedule = Schedule::Of(*now);
    if (schedule.cluster_id.IsNil()) schedule.cluster_id = base::Uuid::Random(names);
    change(schedule);
    const auto epoch = co_await cluster.log().Propose(
        cluster::SetBackups{now->backups, EncodeRecord(schedule)}, deadline);
    if (absl::IsAborted(epoch.status()) && clock.Now() < deadline) continue;
    if (epoch.ok()) co_await cluster.follower().TellAll(*epoch, deadline);
    co_return epoch.status();
  }
}

Task<void> Context::RequestBackup() {
  if (Schedule::Of(*cluster.metadata()).log_stream.IsNil()) co_return;
  const auto request = [this](Schedule& schedule) { schedule.wanted_micros = NowMicros(); };
  WarnIfFailed("request a backup", co_await ChangeSchedule(request));
}

void Context::WarnIfFailed(std::string_view what, const absl::Status& status) {
  if (status.ok() || absl::IsNotFound(status)) return;
  const std::string warning = base::StrCat("could not ", what, ": ", status.message());
  if (std::exchange(last_warning, warning) != warning) log.Warning("backup", warning);
}

void Job::Say(std::string line) {
  constexpr size_t kLinesMax = 10'000;
  if (lines.size() < kLinesMax && !absl::c_linear_search(lines, line))
    lines.push_back(std::move(line));
}

bool MayPass(const absl::Status& error) {
  return absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error) || absl::IsAborted(error) ||
         absl::IsResourceExhausted(error) || absl::IsCancelled(error) || base::IsDiskError(error);
}

Task<absl::Status> Patience::After(absl::Status error) {
  if (job_.stop) co_return absl::CancelledError(base::StrCat("the ", job_.what, " was cancelled"));
  if (!MayPass(error)) co_return error;
  const base::MonotonicTime now = context_.clock.Now();
  const absl::Duration waited = now - failing_since_.value_or(now);
  if (!failing_since_.has_value()) failing_since_ = now;
  if (waited >= context_.options.patience) {
    co_return absl::FailedPreconditionError(
        base::StrCat("no progress for ", absl::FormatDuration(context_.options.patience), ": ",
                     error.message()));
  }
  const std::string phase = std::exchange(job_.phase, "waiting: " + MessageOf(error));
  co_await context_.runner.Sleep(std::clamp(waited / 4, absl::Milliseconds(500), absl::Seconds(5)));
  job_.phase = phase;
  co_return absl::OkStatus();
}

}  // namespace tholos::backup
