#include "storage/changes/change_log.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/async/when_all.h"
#include "base/check.h"
#include "base/checksum.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::storage {
namespace {

constexpr uint64_t kChangeSegmentBytes = 1 << 20;
constexpr size_t kChangeTailBytes = 128 << 10;
// After a crash, consumers get the entries of this time again.
constexpr absl::Duration kChangeSyncPeriod = absl::Seconds(1);
constexpr uint64_t kUnsyncedChangeBytes = 8 << 20;
// If the disk accepts nothing, the oldest entries beyond this expire.
constexpr uint64_t kUnsyncedChangeBytesMax = 128 << 20;
constexpr uint64_t kChangeStateBytesMax = 16 << 20;
constexpr size_t kChangeRunsMax = 256;

}  // namespace

ChangeLog::ChangeLog(Options options, EngineDeps deps)
    : options_(std::move(options)),
      deps_(deps),
      home_(deps.executor.shard(0)),
      bytes_gauge_(deps.metrics.AddGauge("tholos_change_log_bytes",
                                         "Size of the change logs of all tables.")),
      covered_at_open_(options_.layout.shards) {}

base::Task<absl::StatusOr<std::shared_ptr<ChangeLog>>> ChangeLog::Open(Options options,
                                                                       EngineDeps deps) {
  std::shared_ptr<ChangeLog> log(new ChangeLog(std::move(options), deps));
  THOLOS_CO_RETURN_IF_ERROR(co_await log->Recover());
  // A full disk must not stop the start. Run tries again and logs the error.
  (co_await log->SyncHere()).IgnoreError();
  log->jobs_.Start(
      {.name = "storage.change_log", .period = kChangeSyncPeriod, .trigger = &log->sync_wanted_},
      &ChangeLog::Run, log.get());
  co_return log;
}

base::Task<absl::Status> ChangeLog::Recover() {
  const auto bytes =
      co_await base::ReadFile(deps_.fs, options_.directory + "/state", kChangeStateBytesMax);
  if (!bytes.ok() && !absl::IsNotFound(bytes.status())) co_return bytes.status();
  const auto state = ChangeLogState::Decode(bytes.value_or(""));
  if (bytes.ok() && !state.ok())
    deps_.log.Error("storage",
                    options_.directory + "/state is damaged, so this change log starts empty");
  is_new_ = !state.ok() || state->table != options_.table;
  if (!is_new_) {
    if (state->layout == options_.layout.number && state->covered.size() == options_.layout.shards)
      covered_at_open_ = state->covered;
    runs_ = state->runs;
    first_ = end_ = state->first;
    for (const ChangeLogState::Segment& stored : state->segments) {
      segments_.push_back(std::make_shared<Segment>(Segment{.start = end_,
                                                            .stored = stored,
                                                            .bytes = stored.bytes,
                                                            .newest_seconds = stored.newest_seconds,
                                                            .sealed = true}));
      end_ += stored.bytes;
    }
    if (state->loading) Mark({});
  }
  synced_end_ = end_;
  bytes_gauge_.Add(static_cast<int64_t>(end_ - first_));
  if (runs_.size() >= kChangeRunsMax) runs_.erase(runs_.begin());
  runs_.push_back({deps_.random.Stream("change log").Next(), end_});
  const base::MutexLock lock(&mutex_);
  covered_ = tail_covers_ = covered_at_open_;
  co_return absl::OkStatus();
}

base::Task<void> ChangeLog::Close() {
  if (closed_.exchange(true)) co_return;
  collected_.Set();
  co_await jobs_.Stop();
  const auto turn = co_await syncing_.Acquire(1);
  while (!segments_.empty()) DropOldest();
}

void ChangeLog::Append(uint32_t shard, LogPosition group,
                       std::span<const data::MutationView* const> writes) {
  if (closed_) return;
  const int64_t now = deps_.clock.WallMicros();
  const base::MutexLock lock(&mutex_);
  for (const data::MutationView* write : writes) {
    if (write->table() == options_.table) PutChange(&tail_, now, *write);
  }
  tail_covers_[shard] = group;
  NotifyHome();
}

void ChangeLog::Replay(uint32_t shard, LogPosition group,
                       std::span<const data::MutationView* const> writes) {
  if (group > covered_at_open_[shard] && !options_.faults.Has("changes_not_replayed"))
    Append(shard, group, writes);
}

void ChangeLog::Mark(const ChangeMarker& marker) {
  const base::MutexLock lock(&mutex_);
  PutChange(&tail_, deps_.clock.WallMicros(), marker);
  NotifyHome();
}

void ChangeLog::NotifyHome() {
  if ((!awaited_ && tail_.size() < kChangeTailBytes) || std::exchange(posted_, true)) return;
  awaited_ = false;
  home_.Post([weak = weak_from_this()] {
    if (const auto log = weak.lock()) log->Collect();
  });
}

void ChangeLog::Collect() {
  std::string tail;
  {
    const base::MutexLock lock(&mutex_);
    posted_ = false;
    if (tail_.empty() || closed_) return;
    tail.swap(tail_);
    covered_ = tail_covers_;
  }
  const int64_t now = deps_.clock.WallSeconds();
  for (base::Reader in(tail); !in.AtEnd();) {
    const std::string_view entry = TakeChange(&in).encoded;
    THOLOS_CHECK(in.ok());
    if (segments_.empty() || segments_.back()->sealed)
      segments_.push_back(std::make_shared<Segment>(Segment{.start = end_, .oldest_seconds = now}));
    Segment& last = *segments_.back();
    last.data.append(entry);
    last.bytes = last.data.size();
    last.newest_seconds = now;
    last.sealed = last.bytes >= kChangeSegmentBytes;
    end_ += entry.size();
  }
  bytes_gauge_.Add(static_cast<int64_t>(tail.size()));
  dirty_ = true;
  while (end_ - std::max(first_, synced_end_) > kUnsyncedChangeBytesMax) DropOldest();
  if (end_ - synced_end_ > kUnsyncedChangeBytes) sync_wanted_.Pulse();
  collected_.Pulse();
}

base::Task<void> ChangeLog::WaitForEntries(uint64_t offset) {
  {
    const base::MutexLock lock(&mutex_);
    awaited_ = true;
  }
  if (End().offset <= offset) co_await collected_.Wait();
}

ChangePosition ChangeLog::End() {
  Collect();
  return {runs_.back().id, end_};
}

void ChangeLog::EndReplay() {
  if (runs_.back().replayed.has_value()) return;
  runs_.back().replayed = End().offset;
  dirty_ = true;
}

base::Task<absl::Status> ChangeLog::BeginLoad() {
  ++loads_;
  dirty_ = true;
  return SyncHere();
}

void ChangeLog::EndLoad() {
  --loads_;
  dirty_ = true;
}

base::Task<absl::Status> ChangeLog::Run() {
  Expire();
  const absl::Status synced = co_await SyncHere();
  Evict();
  co_return base::Annotated("a change log cannot be written, which holds up its table's flushes",
                            synced);
}

void ChangeLog::Expire() {
  const int64_t now = deps_.clock.WallSeconds();
  const int64_t ttl = options_.limits.ttl_seconds;
  const uint64_t bytes_max = static_cast<uint64_t>(options_.limits.size_mib_max) << 20;
  // A slow table's keys must not stay for as long as it takes to fill a segment.
  if (!segments_.empty() && ttl > 0 && now - segments_.back()->oldest_seconds > ttl / 4)
    segments_.back()->sealed = true;
  while (!segments_.empty()) {
    const int64_t age = now - segments_.front()->newest_seconds;
    if (end_ - first_ <= bytes_max && (ttl == 0 || age <= ttl)) break;
    DropOldest();
  }
}

void ChangeLog::DropOldest() {
  first_ += segments_.front()->bytes;
  bytes_gauge_.Add(-static_cast<int64_t>(segments_.front()->bytes));
  segments_.pop_front();
  dirty_ = true;
}

base::Task<absl::Status> ChangeLog::Sync() { return base::RunOn(home_, SyncHere()); }

base::Task<absl::Status> ChangeLog::SyncHere() {
  const auto turn = co_await syncing_.Acquire(1);
  Collect();
  if (closed_ || !std::exchange(dirty_, false)) co_return absl::OkStatus();
  ChangeLogState state{options_.table, options_.layout.number, covered_, runs_, loads_ > 0, first_};
  const uint64_t end = end_;
  const std::vector<SegmentPtr> segments(segments_.begin(), segments_.end());
  // Files go first, so that expiry frees a full disk. A listed file that is missing counts as expired.
  absl::Status status = co_await RemoveUnlisted(state.first);
  for (const SegmentPtr& segment : segments) {
    const uint64_t bytes = std::min(segment->bytes, end - segment->start);
    if (status.ok() && segment->stored.bytes < bytes) status = co_await Store(segment, bytes);
    state.segments.push_back(segment->stored);
  }
  if (status.ok())
    status = co_await base::WriteFileAtomically(deps_.fs, options_.directory + "/state",
                                                state.Encode(), kChangeStateBytesMax);
  if (status.ok()) synced_end_ = end;
  dirty_ |= !status.ok();
  co_return status;
}

// A failed sync must not be retried, so after any error the file is replaced.
base::Task<absl::Status> ChangeLog::Store(SegmentPtr segment, uint64_t bytes) {
  const uint64_t from = std::exchange(segment->stored.bytes, 0);
  std::string more = segment->data.substr(from, bytes - from);
  if (from == 0) {
    THOLOS_CO_RETURN_IF_ERROR(
        co_await base::WriteFileAtomically(deps_.fs, PathOf(*segment), std::move(more)));
  } else {
    THOLOS_CO_ASSIGN_OR_RETURN(
        const auto file, co_await deps_.fs.Open(PathOf(*segment), base::OpenMode::kReadWrite));
    THOLOS_CO_RETURN_IF_ERROR(co_await file->Write(from, more));
    THOLOS_CO_RETURN_IF_ERROR(co_await file->Sync());
    THOLOS_CO_RETURN_IF_ERROR(co_await file->Close());
  }
  segment->stored = {
      bytes, base::Checksum64(std::string_view(segment->data).substr(0, bytes), segment->start),
      segment->newest_seconds};
  co_return absl::OkStatus();
}

// The first call also removes what a crash or an earlier generation of the table has left.
base::Task<absl::Status> ChangeLog::RemoveUnlisted(uint64_t first) {
  if (removed_before_ == first) co_return absl::OkStatus();
  const bool at_open = !removed_before_.has_value();
  if (at_open)
    THOLOS_CO_RETURN_IF_ERROR(co_await MakeDirectoriesDurably(deps_.fs, options_.directory));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto files, co_await deps_.fs.List(options_.directory));
  for (const base::DirectoryEntry& file : files) {
    uint64_t start = 0;
    if (!absl::SimpleAtoi(file.name.substr(0, file.name.find('.')), &start)) continue;
    if (start < first || (at_open && start >= synced_end_))
      THOLOS_CO_RETURN_IF_ERROR(co_await deps_.fs.Remove(options_.directory + "/" + file.name));
  }
  removed_before_ = first;
  co_return absl::OkStatus();
}

std::string ChangeLog::PathOf(const Segment& segment) const {
  return base::StrCat(options_.directory, "/", segment.start, ".log");
}

}  // namespace tholos::storage
