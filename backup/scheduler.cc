// The schedule: setting it, and taking its backups on one node.
#include <algorithm>
#include <utility>

#include "backup/repository.h"
#include "backup/service.h"
#include "backup/text.h"
#include "base/status_macros.h"

namespace tholos::backup {
namespace {

constexpr absl::Duration kScheduleTick = absl::Seconds(1);
constexpr absl::Duration kRetryAfter = absl::Minutes(5);
// A node that has just started does not know yet who is up.
constexpr absl::Duration kStandInAfter = absl::Seconds(30);

absl::Status CheckSchedule(const Service::NewSchedule& wanted) {
  constexpr absl::Duration kLongest = absl::Hours(24 * 36500);
  if (wanted.every < absl::Minutes(1) || wanted.every > kLongest)
    return absl::InvalidArgumentError(
        "backups are taken every minute at most, and every 100 years at least");
  if (wanted.keep < wanted.every || wanted.keep > kLongest)
    return absl::InvalidArgumentError(
        "backups are kept at least until the next one, and for 100 years at most");
  if (wanted.log_every < absl::ZeroDuration() || wanted.log_every > absl::Hours(1))
    return absl::InvalidArgumentError("commit logs are shipped every hour at least");
  return absl::OkStatus();
}

}  // namespace

// The marker is written also without log shipping, to find out at once whether the location can be written.
Task<absl::Status> Service::SetSchedule(NewSchedule wanted) {
  THOLOS_CO_RETURN_IF_ERROR(context_->CheckAvailable());
  base::Uuid stream;
  if (!wanted.location.empty()) {
    THOLOS_CO_RETURN_IF_ERROR(CheckSchedule(wanted));
    THOLOS_CO_ASSIGN_OR_RETURN(wanted.location, CheckLocation(wanted.location));
    THOLOS_CO_RETURN_IF_ERROR(co_await context_->cluster.log().log().ReadBarrier(
        context_->clock.Now() + absl::Seconds(10)));
    const Schedule present = Schedule::Of(*context_->cluster.log().metadata());
    const bool goes_on = present.location == wanted.location && !present.log_stream.IsNil();
    if (wanted.log_every != absl::ZeroDuration())
      stream = goes_on ? present.log_stream : base::Uuid::Random(context_->names);
    const std::atomic<bool> never = false;
    THOLOS_CO_ASSIGN_OR_RETURN(
        const auto store,
        OpenPatiently(*context_->options.stores, wanted.location, never, absl::Seconds(2)));
    THOLOS_CO_RETURN_IF_ERROR(co_await store->Put(StreamMarkerKey(stream), "tholos"));
    if (stream.IsNil()) THOLOS_CO_RETURN_IF_ERROR(co_await store->Remove(StreamMarkerKey(stream)));
  }
  co_return co_await context_->ChangeSchedule([&](Schedule& schedule) {
    if (schedule.location != wanted.location || schedule.log_stream != stream)
      schedule.scheduled_micros = 0;
    schedule.location = wanted.location;
    schedule.every_seconds = wanted.location.empty() ? 0 : absl::ToInt64Seconds(wanted.every);
    schedule.keep_seconds = absl::ToInt64Seconds(wanted.keep);
    schedule.log_stream = stream;
    schedule.log_every_seconds = absl::ToInt64Seconds(wanted.log_every);
  });
}

// Two nodes that both think so only take one backup too many.
bool Service::TakesScheduledBackups(base::MonotonicTime started) const {
  for (const auto& [node, member] : context_->cluster.metadata()->members) {
    if (node == context_->self) return true;
    if (context_->liveness.IsAlive(node) || context_->clock.Now() < started + kStandInAfter)
      return false;
  }
  return false;
}

Task<absl::Status> Service::BackUpAndPrune(Job& job, Schedule schedule) {
  THOLOS_CO_RETURN_IF_ERROR(co_await CreateBackup(
      *context_, worker_.peers(), job, {.location = schedule.location, .scheduled = true}));
  job.phase = "pruning";
  THOLOS_CO_ASSIGN_OR_RETURN(const auto store, context_->OpenStore(schedule.location, job.stop));
  const Schedule present = Schedule::Of(*context_->cluster.metadata());
  // The nodes have agreed on the time of the last backup, whereas this node's clock may have jumped.
  const int64_t now = std::min(context_->NowMicros(), present.last_micros);
  // The retention may have been raised meanwhile.
  const int64_t keep_seconds = std::max(schedule.keep_seconds, present.keep_seconds);
  const PruneOptions options{.now_micros = now,
                             .before_micros = now - keep_seconds * 1'000'000,
                             .scheduled_by = ClusterKey(*context_->cluster.metadata())};
  const auto pruned =
      co_await base::RunOn(context_->executor.background(), PruneBackups(*store, options));
  if (!pruned.ok())
    co_return Prefixed("the backup is complete, but old ones were not pruned", pruned.status());
  if (pruned->objects > 0)
    job.Say(base::StrCat("Pruned ", pruned->ids.size(), " backups, ", ShowBytes(pruned->bytes)));
  co_return absl::OkStatus();
}

Task<void> Service::RunSchedule() {
  base::Gauge& last = context_->metrics.AddGauge(
      "tholos_backup_last_success_timestamp_seconds",
      "When the last complete backup of the whole cluster began; 0 if there is none");
  base::Gauge& interval = context_->metrics.AddGauge(
      "tholos_backup_interval_seconds", "Time between scheduled backups; 0 without a schedule");
  const base::MonotonicTime started = context_->clock.Now();
  JobPtr job;
  Schedule tried;
  base::MonotonicTime retry_at = started;
  do {
    const Schedule schedule = Schedule::Of(*context_->cluster.metadata());
    last.Set(schedule.last_micros / 1'000'000);
    interval.Set(schedule.every_seconds);
    const bool moved =
        schedule.location != tried.location || schedule.log_stream != tried.log_stream;
    if (job != nullptr && !job->done.is_set()) {
      if (moved) job->stop = true;
      retry_at =
          context_->clock.Now() + std::min(kRetryAfter, absl::Seconds(schedule.every_seconds));
      continue;
    }
    const bool repeats = !moved && schedule.scheduled_micros == tried.scheduled_micros;
    if (!schedule.IsDue(context_->NowMicros()) || !TakesScheduledBackups(started) ||
        (repeats && context_->clock.Now() < retry_at))
      continue;
    // A node that has been away may not know of the last backup yet.
    cluster::MetadataLog& log = context_->cluster.log();
    (co_await log.log().ReadBarrier(context_->clock.Now() + absl::Seconds(5))).IgnoreError();
    if (Schedule::Of(*log.metadata()).scheduled_micros != schedule.scheduled_micros) continue;
    tried = schedule;
    retry_at = context_->clock.Now() + std::min(kRetryAfter, absl::Seconds(schedule.every_seconds));
    const auto run = [this, schedule](Job& own) { return BackUpAndPrune(own, schedule); };
    job = StartJob(base::Uuid::Random(context_->names), "backup", run).value_or(nullptr);
  } while (co_await context_->Sleep(kScheduleTick));
}

}  // namespace tholos::backup
