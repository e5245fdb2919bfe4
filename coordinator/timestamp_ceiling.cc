#include "coordinator/timestamp_ceiling.h"

#include <algorithm>
#include <utility>

#include "base/disk_error.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/system_schema.h"
#include "coordinator/timestamp_reset.h"

namespace tholos::coordinator {
namespace {

constexpr char kKey[] = "ceiling";

}  // namespace

base::Task<absl::Status> ResetTimestampsIfAsked(base::FileSystem& fs, std::string directory,
                                                storage::Engine& engine) {
  const std::string path = directory + "/reset-timestamps";
  THOLOS_CO_ASSIGN_OR_RETURN(const bool asked, co_await fs.Exists(path));
  if (!asked) co_return absl::OkStatus();
  replica::OwnTable table(engine, ClockTable());
  THOLOS_CO_ASSIGN_OR_RETURN(const auto entry, co_await table.Get(kKey));
  if (entry.has_value())
    THOLOS_CO_RETURN_IF_ERROR(
        co_await table.Put({kKey, data::EncodeBigint(0), entry->timestamp + 1}));
  THOLOS_CO_RETURN_IF_ERROR(co_await fs.Remove(path));
  co_return co_await fs.SyncDirectory(directory);
}

TimestampCeiling::TimestampCeiling(Deps deps) : deps_(deps), table_(deps.engine, ClockTable()) {}

base::Task<absl::Status> TimestampCeiling::Load() {
  const absl::Status read = co_await ReadCeiling();
  if (base::IsDiskError(read)) {
    co_return absl::DataLossError(
        base::StrCat("the start needs ", kLocalKeyspace, ".", ClockTable().name,
                     ", which the disk does not give: ", base::ToStd(read.message()),
                     "; to start without it move its directory out of the data directory "
                     "(docs/runbooks/node-does-not-start.md says "
                     "what is lost)"));
  }
  if (absl::IsDataLoss(read)) {
    deps_.log.Error(
        "timestamps",
        base::StrCat("the ceiling is lost: if the clock was set back since the last start, new "
                     "writes may lose against older ones: ",
                     base::ToStd(read.message())));
    THOLOS_CO_RETURN_IF_ERROR(co_await table_.Clear());
  } else if (!read.ok()) {
    co_return read;
  }
  loaded_ = ceiling_;
  deps_.timestamps.Restore(loaded_);
  const absl::Duration lead = deps_.timestamps.Lead();
  if (lead > absl::ZeroDuration()) co_await base::SleepFor(std::min(lead, kStartWaitMax));
  co_return absl::OkStatus();
}

base::Task<absl::Status> TimestampCeiling::ReadCeiling() {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto entry, co_await table_.Get(kKey));
  if (entry.has_value() && entry->value.size() == 8) ceiling_ = data::DecodeBigint(entry->value);
  if (entry.has_value()) row_timestamp_ = entry->timestamp;
  co_return absl::OkStatus();
}

void TimestampCeiling::Start() {
  jobs_.Start({.name = "timestamps.ceiling", .period = kInterval}, &TimestampCeiling::Run, this);
}

// Writes nothing while no timestamps are given. The slower the disk, the earlier the next ceiling is written.
base::Task<absl::Status> TimestampCeiling::Run(base::Job& job) {
  if (const std::shared_ptr<Raising> other = raising_) co_await other->done.Wait();
  ReportLead();
  if (HasWrongDate() && raising_ == nullptr) THOLOS_CO_RETURN_IF_ERROR(co_await ReturnToClock());
  const data::Timestamp last = deps_.timestamps.last();
  const absl::Duration reserve = std::min(kAbove, kAbove / 2 + 2 * raise_time_);
  if (last == loaded_ || raising_ != nullptr ||
      last + absl::ToInt64Microseconds(reserve) <= ceiling_)
    co_return absl::OkStatus();
  const std::shared_ptr<Raising> own = raising_ = std::make_shared<Raising>();
  co_await RaiseOnce(own);
  job.RunAgainIn(kInterval - raise_time_);
  co_return own->status;
}

void TimestampCeiling::ReportLead() {
  if (deps_.skew == nullptr) return;
  const absl::Duration lead = deps_.timestamps.Lead();
  const bool too_large = lead > deps_.skew->max() + kAbove;
  if (std::exchange(lead_reported_, too_large) || !too_large) return;
  deps_.log.Warning(
      "timestamps",
      base::StrCat("the clock was set back: this node's timestamps are ",
                   absl::FormatDuration(absl::Trunc(lead, absl::Seconds(1))),
                   " ahead of it, and win over later writes from drivers. If the clock is right "
                   "now and you cannot wait, create the file reset-timestamps in the data "
                   "directory, and restart the node"));
}

bool TimestampCeiling::HasWrongDate() {
  if (deps_.skew == nullptr || !deps_.skew->confirmed() ||
      deps_.timestamps.Lead() <= std::max(kLeadMax, deps_.skew->max() + kAbove)) {
    wrong_date_since_.reset();
    return false;
  }
  if (!wrong_date_since_.has_value()) wrong_date_since_ = deps_.clock.Now();
  return deps_.clock.Now() - *wrong_date_since_ >= kLeadLasting;
}

// No timestamp is given concurrently, because the node refuses with such a lead (CheckTimestampLead).
base::Task<absl::Status> TimestampCeiling::ReturnToClock() {
  deps_.log.Error(
      "timestamps",
      base::StrCat("this node's timestamps were ",
                   absl::FormatDuration(absl::Trunc(deps_.timestamps.Lead(), absl::Seconds(1))),
                   " ahead of the cluster's time, and follow the clock again. Rows that it wrote "
                   "with the wrong date win over later writes: find them with WRITETIME"));
  const data::Timestamp now = deps_.clock.WallMicros();
  ceiling_.store(0, std::memory_order_relaxed);
  wanted_ = 0;
  deps_.timestamps.Restore(now);
  return RaiseAbove(now, base::Deadline::Infinite());
}

base::Task<absl::Status> TimestampCeiling::RaiseAbove(data::Timestamp timestamp,
                                                      base::Deadline deadline) {
  base::Loop& caller = base::Loop::Current();
  timestamp = FollowedOf(timestamp);
  co_await base::SwitchTo(deps_.executor.shard(0));
  wanted_ = std::max(wanted_, timestamp);
  absl::Status raised;
  while (raised.ok() && timestamp > ceiling_) {
    if (raising_ == nullptr) {
      raising_ = std::make_shared<Raising>();
      const base::OwnerScope of_node({});  // It serves all classes.
      jobs_.scope().Spawn(RaiseOnce(raising_));
    }
    if (jobs_.scope().stopped()) {
      raised = absl::UnavailableError("the node is stopping");
      break;
    }
    const std::shared_ptr<Raising> raising = raising_;
    const bool done = co_await raising->done.WaitUntil(deadline);
    raised = done ? raising->status : absl::DeadlineExceededError("the disk is slow");
  }
  co_await base::SwitchTo(caller);
  co_return raised;
}

base::Task<void> TimestampCeiling::RaiseOnce(std::shared_ptr<Raising> raising) {
  const data::Timestamp highest = std::max(wanted_, deps_.timestamps.last());
  const base::MonotonicTime began = deps_.clock.Now();
  raising->status = co_await Raise(highest + absl::ToInt64Microseconds(kAbove));
  raise_time_ = deps_.clock.Now() - began;
  raising_ = nullptr;
  raising->done.Set();
}

base::Task<absl::Status> TimestampCeiling::Raise(data::Timestamp ceiling) {
  row_timestamp_ = std::max(row_timestamp_ + 1, ceiling);
  THOLOS_CO_RETURN_IF_ERROR(
      co_await table_.Put({kKey, data::EncodeBigint(ceiling), row_timestamp_}));
  ceiling_.store(ceiling, std::memory_order_relaxed);
  co_return absl::OkStatus();
}

}  // namespace tholos::coordinator
