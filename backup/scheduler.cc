// The schedule: setting it, and taking its backups on one node.
#include <algorithm>
#include <utility>

#include "backup/location.h"
#include "backup/repository.h"
#include "backup/service.h"
#include "backup/text.h"
#include "base/backoff.h"
#include "base/status_macros.h"
#include "base/words.h"
#include "ring/features.h"

namespace tholos::backup {
namespace {

constexpr absl::Duration kScheduleTick = absl::Seconds(1);
constexpr absl::Duration kFirstRetry = absl::Seconds(10);
constexpr absl::Duration kShortestCheck = absl::Seconds(5);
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

Task<absl::Status> CheckNoPlainEnters(cluster::Metadata::Ptr metadata, Store& store) {
  if (!feature::kMasterKeys.IsOnAt(metadata->FormatLevel()) || !metadata->master_keys.empty())
    co_return absl::OkStatus();
  THOLOS_CO_ASSIGN_OR_RETURN(const auto manifests, co_await store.List(kManifestPrefix));
  if (std::ranges::none_of(manifests, &StoredObject::encrypted)) co_return absl::OkStatus();
  co_return absl::FailedPreconditionError(
      "the location has encrypted backups, and this cluster allows nodes without a master key. "
      "Choose another location");
}

}  // namespace

Task<absl::Status> Service::SetSchedule(NewSchedule wanted) {
  base::Uuid stream;
  bool is_new = false;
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
    if (wanted.same_location && present.scheduled_micros != 0) {
      THOLOS_CO_ASSIGN_OR_RETURN(const auto ids, co_await ListBackupIds(*store));
      if (ids.empty()) THOLOS_CO_RETURN_IF_ERROR(co_await CheckScheduleMarker(*store, present));
    }
    if (present.location != wanted.location)
      THOLOS_CO_RETURN_IF_ERROR(
          co_await CheckNoPlainEnters(context_->cluster.log().metadata(), *store));
    const std::string marker = StreamMarkerKey(stream);
    is_new = absl::IsNotFound((co_await store->Get(marker, 0, 1)).status());
    THOLOS_CO_RETURN_IF_ERROR(co_await store->Put(marker, "tholos"));
    const auto inside =
        co_await IsInDataDirectory(*context_, wanted.location, marker, !stream.IsNil());
    if (!inside.ok() && is_new)
      context_->WarnIfFailed("remove a marker", co_await store->Remove(marker));
    if (!inside.ok()) co_return inside.status();
  }
  co_return co_await context_->ChangeSchedule([&](Schedule& schedule) {
    if (is_new || schedule.location != wanted.location || schedule.log_stream != stream)
      schedule.scheduled_micros = 0;
    schedule.location = wanted.location;
    schedule.every_seconds = wanted.location.empty() ? 0 : absl::ToInt64Seconds(wanted.every);
    schedule.keep_seconds = absl::ToInt64Seconds(wanted.keep);
    schedule.log_stream = stream;
    schedule.log_every_seconds = absl::ToInt64Seconds(wanted.log_every);
  });
}

// Two nodes that both name themselves only take one backup too many.
ring::NodeId Service::SchedulingNode() const {
  for (const auto& [node, member] : context_->cluster.metadata()->members) {
    if (node == context_->self || context_->liveness.IsAlive(node) ||
        context_->clock.Now() < started_ + kStandInAfter)
      return node;
  }
  return {};
}

// Only the scheduling node reads the location. If it does not answer, its last verdict stands.
Task<WindowCheck> Service::CheckWindowOrAsk() {
  const cluster::Metadata::Ptr metadata = context_->cluster.metadata();
  const Schedule schedule = Schedule::Of(*metadata);
  if (schedule.log_stream.IsNil() || context_->faults.Has("window_unchecked"))
    co_return WindowCheck();
  if (const ring::NodeId node = SchedulingNode(); node != context_->self) {
    Job asking;
    const auto answer = co_await worker_.peers().Run(node, Step::kWindow, "", asking);
    co_return WindowCheck{answer.value_or(context_->window_error)};
  }
  if (context_->clock_guard.InDoubt()) co_return WindowCheck{"a node's clock has just jumped"};
  const auto store = context_->OpenStore(schedule.location, stop_checks_, /*brief=*/true);
  if (!store.ok()) co_return WindowCheck{MessageOf(store.status())};
  const auto check = co_await base::RunOn(context_->executor.background(),
                                          CheckWindow(**store, metadata, context_->NowMicros()));
  co_return check.value_or(WindowCheck{MessageOf(check.status())});
}

struct Service::WindowWatch {
  base::Gauge& behind;
  base::MonotonicTime check_at;
  base::MonotonicTime request_at;
  absl::Duration backoff = kShortestCheck;
  std::string checked;
  std::optional<std::string> requested_after;
};

// The checks take at most a fiftieth of the time. Backups that do not mend the window become rarer.
Task<void> Service::WatchWindow(WindowWatch& watch) {
  auto& [behind, check_at, request_at, backoff, checked, requested_after] = watch;
  const Schedule schedule = Schedule::Of(*context_->cluster.metadata());
  const base::MonotonicTime began = context_->clock.Now();
  const std::string encoded = EncodeRecord(schedule);
  if (std::exchange(checked, encoded) == encoded && began < check_at &&
      !schedule.log_stream.IsNil())
    co_return;
  const WindowCheck check = co_await CheckWindowOrAsk();
  const base::MonotonicTime now = context_->clock.Now();
  const absl::Duration interval =
      absl::Seconds(SchedulingNode() == context_->self ? schedule.log_every_seconds : 0);
  // A hole that a restart has left shows only when the nodes have shipped again.
  const bool is_early = now < started_ + kStandInAfter;
  check_at = now + std::clamp(std::max(interval, 50 * (now - began)), kShortestCheck,
                              check.error.empty() && !is_early ? kRetryAfter : kStandInAfter);
  if (context_->runner.stopping()) co_return;
  if (std::exchange(context_->window_error, check.error).empty() && !check.error.empty())
    context_->log.Warning("backup", "a restore cannot reach the present: " + check.error);
  behind.Set(check.error.empty() ? 0 : 1);
  if (!check.wants_backup) gap_after_.reset();
  if (now > request_at + backoff + (2 * interval) + kRetryAfter && !check.wants_backup)
    backoff = kShortestCheck;
  const Schedule present = Schedule::Of(*context_->cluster.metadata());
  if (!check.wants_backup || now < request_at || present.last_id != schedule.last_id ||
      present.IsDue(context_->NowMicros()))
    co_return;
  if (std::exchange(requested_after, schedule.last_id) != schedule.last_id)
    backoff = std::min(1.5 * backoff, absl::Hours(1));
  request_at = now + backoff;
  if (check.for_load || SchedulingNode() != context_->self) co_await context_->RequestBackup();
  gap_after_ = schedule.last_id;
}

Task<absl::Status> Service::BackUpAndPrune(Job& job, Schedule schedule) {
  THOLOS_CO_RETURN_IF_ERROR(co_await CreateBackup(
      *context_, worker_.peers(), job,
      {.location = schedule.location, .scheduled = true, .wanted_micros = schedule.wanted_micros}));
  if (context_->clock_guard.SteppedWithin(absl::Hours(24))) {
    job.Say("note: nothing is pruned for a day after the clock has jumped");
    co_return absl::OkStatus();
  }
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
    co_return base::Annotated("the backup is complete, but old ones were not pruned",
                              pruned.status());
  for (const std::string& note : pruned->notes) job.Say(note);
  if (pruned->hidden > 0) job.Say("warning: " + pruned->DescribeHidden());
  if (pruned->objects > 0)
    job.Say(base::StrCat("Pruned ", base::Counted(pruned->ids.size(), "backup"), ", ",
                         ShowBytes(pruned->bytes)));
  co_return absl::OkStatus();
}

struct Service::Attempts {
  base::Gauge& last_seconds;
  base::Gauge& interval_seconds;
  JobPtr job;
  Schedule tried;
  int count = 0;
  base::MonotonicTime retry_at;
};

Task<absl::Status> Service::RunSchedule(Attempts& attempts, base::Job& step) {
  auto& [last_seconds, interval_seconds, job, tried, count, retry_at] = attempts;
  if (!uploads_.empty()) co_await uploads_.RemoveAbandoned();
  const Schedule schedule = Schedule::Of(*context_->cluster.metadata());
  last_seconds.Set(schedule.last_micros / 1'000'000);
  interval_seconds.Set(schedule.every_seconds);
  const absl::Duration pause_max = std::min(kRetryAfter, absl::Seconds(schedule.every_seconds));
  const bool moved = schedule.location != tried.location || schedule.log_stream != tried.log_stream;
  if (job != nullptr && !job->done.is_set()) {
    if (moved) job->stop = true;
    retry_at = context_->clock.Now() + base::Backoff(kFirstRetry, pause_max, count);
    co_return step.Skip();
  }
  const bool repeats = !moved && schedule.scheduled_micros == tried.scheduled_micros &&
                       schedule.last_id == tried.last_id;
  const int64_t encrypted_micros = context_->cluster.metadata()->encrypted_micros;
  const bool lacks_encrypted = !schedule.location.empty() &&
                               schedule.last_micros < encrypted_micros &&
                               encrypted_micros < context_->NowMicros();
  const bool due = schedule.IsDue(context_->NowMicros()) || lacks_encrypted ||
                   (gap_after_ == schedule.last_id && !schedule.log_stream.IsNil());
  if (!due || SchedulingNode() != context_->self) co_return absl::OkStatus();
  if (context_->clock_guard.InDoubt() || (repeats && context_->clock.Now() < retry_at))
    co_return repeats&& job != nullptr ? std::exchange(job, nullptr)->status : step.Skip();
  // A node that has been away may not know of the last backup yet. Without a majority, it takes one too many.
  cluster::MetadataLog& log = context_->cluster.log();
  (co_await log.log().ReadBarrier(context_->clock.Now() + absl::Seconds(5))).IgnoreError();
  if (Schedule::Of(*log.metadata()).last_id != schedule.last_id) co_return absl::OkStatus();
  count = repeats ? count + 1 : 1;
  tried = schedule;
  retry_at = context_->clock.Now() + base::Backoff(kFirstRetry, pause_max, count);
  const auto run = [this, schedule](Job& own) { return BackUpAndPrune(own, schedule); };
  const auto started = StartJob(base::Uuid::Random(context_->names), "backup", run);
  job = started.value_or(nullptr);
  co_return started.ok() ? step.Skip() : started.status();
}

void Service::StartSchedule() {
  base::Metrics& metrics = context_->metrics;
  const base::WorkOwner owner = base::WorkOwner::Maintenance();
  started_ = context_->clock.Now();
  context_->runner.Start(
      {.name = "backup.schedule",
       .is_bulk = true,
       .period = kScheduleTick,
       .at_once = true,
       .owner = owner},
      &Service::RunSchedule, this,
      Attempts{metrics.AddGauge(
                   "tholos_backup_last_success_timestamp_seconds",
                   "When the last complete backup of the whole cluster began; 0 if there is none"),
               metrics.AddGauge("tholos_backup_interval_seconds",
                                "Time between scheduled backups; 0 without a schedule")});
  context_->runner.Start(
      {.name = "backup.window", .period = kScheduleTick, .owner = owner}, &Service::WatchWindow,
      this,
      WindowWatch{metrics.AddGauge("tholos_backup_window_behind",
                                   "1 if commit logs are shipped, but the location cannot restore "
                                   "the cluster to the present"),
                  started_, started_});
}

}  // namespace tholos::backup
