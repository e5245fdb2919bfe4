#include "storage/commitlog/commit_log.h"

#include <algorithm>
#include <utility>

#include "base/async/when_all.h"
#include "base/check.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "storage/commitlog/segment_format.h"

namespace tholos::storage {
namespace {

// Memory of a group that is kept for the next one.
constexpr size_t kUnusedBytesMax = 2 << 20;
// This part of a segment is kept for light owners.
constexpr uint64_t kReservePart = 32;
// A sync of its own would not speed up a record behind a backlog of less than this part of a group.
constexpr uint64_t kBacklogPart = 16;
// On a disk with slower syncs, small groups would cost much throughput and save little time.
constexpr absl::Duration kQuickSync = absl::Milliseconds(1);

SegmentPoolOptions PoolOptions(const CommitLogOptions& options) {
  return {.directory = options.directory,
          .shipping = options.shipping,
          .spool_directory = options.spool_directory,
          .shard = options.shard,
          .segment_bytes = options.segment_bytes,
          .batch = options.sync == CommitLogSync::kBatch,
          .bytes_max = options.bytes_max,
          .next_bytes = options.next_segment_bytes};
}

}  // namespace

CommitLog::Instruments CommitLog::MakeInstruments(base::Metrics& metrics, uint32_t shard) {
  const base::Metrics::Labels labels = {{"shard", base::StrCat(shard)}};
  return {metrics.AddCounter("tholos_commitlog_syncs_total", "Syncs of the commit log", labels),
          metrics.AddCounter("tholos_commitlog_records_total", "Records acknowledged", labels),
          metrics.AddCounter("tholos_commitlog_written_bytes_total",
                             "Bytes written to the commit log", labels),
          metrics.AddHistogram("tholos_commitlog_group_records", "Records written at once",
                               base::Histogram::ExponentialBounds(1, 2, 14), labels),
          metrics.AddGauge("tholos_commitlog_pending_bytes",
                           "Bytes that wait for their write or sync", labels),
          metrics.AddGauge("tholos_commitlog_unsynced_bytes",
                           "Bytes acknowledged and not yet synced (mode periodic)", labels)};
}

CommitLog::CommitLog(CommitLogOptions options, CommitLogDeps deps)
    : options_(std::move(options)),
      deps_(deps),
      group_bytes_max_(
          std::min(options_.group_bytes_max, RecordBytesMax(options_.segment_bytes) / 2)),
      instruments_(MakeInstruments(deps.metrics, options_.shard)),
      pool_(PoolOptions(options_), deps.fs, deps.log, deps.metrics) {}

CommitLog::~CommitLog() = default;

uint64_t CommitLog::RecordBytesMax(uint64_t segment_bytes) {
  // Rounding up to 8 takes at most 7 bytes.
  return StreamBytes(segment_bytes) - kSegmentHeaderBytes - kGroupHeaderBytes -
         RecordBytesBound(0) - 7;
}

// Opening ----------------------------------------------------------------------------------------

base::Task<absl::StatusOr<std::unique_ptr<CommitLog>>> CommitLog::Open(CommitLogOptions options,
                                                                       CommitLogDeps deps,
                                                                       ReplaySink& sink) {
  THOLOS_CHECK(options.segment_bytes > 4096 && options.segment_bytes <= kSegmentBytesMax);
  THOLOS_CHECK(options.segment_bytes % base::File::kBlockBytes == 0);
  THOLOS_CO_ASSIGN_OR_RETURN(
      RecoveredLog recovered,
      co_await RecoverLog(deps.fs, deps.log, options.directory, options.shard, sink));
  std::unique_ptr<CommitLog> log(new CommitLog(std::move(options), deps));
  const uint64_t last_id = std::max(recovered.last_segment, log->options_.last_segment_known);
  log->synced_ = recovered.proven;
  log->next_ = {last_id + 1, 0};
  co_await log->pool_.Adopt(std::move(recovered.segments), std::move(recovered.unused), last_id);
  log->scope_.Spawn(log->Run());
  if (log->periodic()) log->scope_.Spawn(log->SyncPeriodically());
  absl::Status rewritten = co_await log->RewriteUnproven(std::move(recovered.unproven_records));
  if (!rewritten.ok()) {
    co_await log->Stop();
    co_return rewritten;
  }
  log->scope_.Spawn(log->PrepareSpare());
  co_return log;
}

// What only the page cache may have becomes durable in a segment of this run, before anybody reads
// it.
base::Task<absl::Status> CommitLog::RewriteUnproven(std::vector<std::string> records) {
  if (records.empty()) co_return absl::OkStatus();
  std::vector<base::Task<absl::Status>> appends;
  for (std::string& record : records) appends.push_back(AppendUnproven(std::move(record)));
  for (const absl::Status& status : co_await base::WhenAll(std::move(appends))) {
    if (status.ok()) continue;
    // A full disk must not keep the node from serving reads: the old segment still has the records.
    if (!absl::IsResourceExhausted(status) && !absl::IsUnavailable(status)) co_return status;
    deps_.log.Warning("storage", base::StrCat("commit log: the last groups of the previous run "
                                              "could not be written again: ",
                                              base::ToStd(status.message())));
    co_return absl::OkStatus();
  }
  co_return periodic() ? co_await SyncActive() : absl::OkStatus();
}

base::Task<absl::Status> CommitLog::AppendUnproven(std::string record) {
  const auto nothing = [](LogPosition, std::string_view) {};
  co_return co_await Append(record, nothing);
}

// The next start reads all of the file: what was never written to is cut off.
base::Task<void> CommitLog::Stop() {
  stopping_ = true;
  work_.Set();
  unsynced_.Set();
  sync_now_.Set();
  co_await scope_.Stop();
  if (active_.has_value()) {
    if (periodic() && poison_.ok()) (void)co_await SyncActive();
    const uint64_t written = std::min(FileBytesTo(active_->end), active_->size);
    if (poison_.ok()) (void)co_await active_->file->Truncate(written);
    (void)co_await active_->file->Close();
  }
  active_.reset();
  co_await pool_.Stop();
}

// Appending --------------------------------------------------------------------------------------

absl::Status CommitLog::CheckAppend(size_t record_bytes, bool is_light) const {
  if (!poison_.ok()) return poison_;
  if (stopping_) return absl::UnavailableError("commit log: the node is stopping");
  if (record_bytes > RecordBytesMax(options_.segment_bytes)) {
    return absl::InvalidArgumentError(base::StrCat("commit log: a record of ", record_bytes,
                                                   " bytes does not fit a segment of ",
                                                   options_.segment_bytes, " bytes"));
  }
  if (pending_bytes_ + record_bytes > (is_light ? 2 : 1) * options_.pending_bytes_max &&
      pending_bytes_ > 0) {
    return base::Overloaded(
        base::StrCat("commit log: ", pending_bytes_, " bytes are waiting for the disk"));
  }
  return absl::OkStatus();
}

CommitLog::Group& CommitLog::GroupFor(const Appender& appender) {
  const bool passes = appender.is_light_ &&
                      (pending_bytes_ > group_bytes_max_ / kBacklogPart ||
                       !FitsActive(group_bytes_max_ + (options_.segment_bytes / kReservePart)));
  std::deque<Group>& queue = passes ? passing_ : queue_;
  const bool is_small =
      !passes && groups_since_passing_ < kGroupsAfterPassing && quickest_sync_ < kQuickSync;
  if (queue.empty() || queue.back().bytes.size() + RecordBytesBound(appender.record_.size()) >
                           (is_small ? group_bytes_max_ / 4 : group_bytes_max_))
    queue.push_back(NewGroup());
  return queue.back();
}

void CommitLog::Enqueue(Appender* appender) {
  const std::string_view record = appender->record_;
  Group& group = GroupFor(*appender);
  AppendRecord(record, &group.bytes);
  appender->offset_ = group.bytes.size() - record.size();
  group.records.push_back(appender);
  pending_bytes_ += record.size();
  if (!work_.is_set()) work_.Set();
}

CommitLog::Group CommitLog::NewGroup() {
  Group group = std::exchange(unused_, Group());
  StartGroup(&group.bytes);
  group.records.clear();
  return group;
}

// Zeroing a segment or removing old ones can take a second, and a rotation waits for both.
std::deque<CommitLog::Group>* CommitLog::NextQueue() {
  if (!queue_.empty() && active_.has_value() && awaited_pool_in_ != active_->id &&
      pool_.is_busy() && !stopping_ &&
      !FitsActive(queue_.front().bytes.size() + (active_->size / kReservePart))) {
    awaited_pool_in_ = active_->id;
    awaits_pool_ = true;
    scope_.Spawn(AwaitPool());
  }
  const bool has_backlog = !queue_.empty() && (!awaits_pool_ || stopping_);
  if (!passing_.empty() && (!has_backlog || groups_since_passing_ > 0)) return &passing_;
  return has_backlog ? &queue_ : nullptr;
}

base::Task<void> CommitLog::AwaitPool() {
  co_await pool_.AwaitChanges();
  awaits_pool_ = false;
  work_.Set();
}

base::Task<void> CommitLog::Run() {
  while (true) {
    if (const Interlude interlude = std::exchange(interlude_, nullptr); interlude != nullptr) {
      const auto done = std::move(interlude_done_);
      done->Set(co_await (this->*interlude)());
      continue;
    }
    if (std::deque<Group>* const queue = NextQueue(); queue != nullptr) {
      instruments_.pending_bytes.Set(static_cast<int64_t>(pending_bytes_));
      co_await WriteNextGroup(queue);
      continue;
    }
    if (stopping_) break;
    work_.Reset();
    co_await work_.Wait();
  }
}

bool CommitLog::FitsActive(uint64_t group_bytes) const {
  return active_.has_value() && active_->end + group_bytes + 7 <= StreamBytes(active_->size);
}

base::Task<void> CommitLog::WriteNextGroup(std::deque<Group>* queue) {
  Group group = std::move(queue->front());
  queue->pop_front();
  groups_since_passing_ =
      queue == &passing_ ? 0 : std::min(groups_since_passing_ + 1, kGroupsAfterPassing);
  if (options_.shipping != nullptr && options_.shipping->on()) {
    const std::string mark = EncodeTimeMark(deps_.clock.WallMicros());
    if (group.bytes.size() + mark.size() < RecordBytesMax(options_.segment_bytes))
      AppendRecord(mark, &group.bytes);
  }
  if (!FitsActive(group.bytes.size())) {
    if (absl::Status rotated = co_await Rotate(group.bytes.size()); !rotated.ok()) {
      Complete(std::move(group), rotated, {});
      FailPending(rotated);
      co_return;
    }
  }
  const LogPosition place = {active_->id, active_->end};
  FinishGroup(place, synced_, &group.bytes);
  const SectorEncoder::Blocks blocks = active_->sectors.Append(group.bytes);
  absl::Status written;
  if (periodic() || options_.faults.Has("sync_skipped")) {
    written = co_await active_->file->Write(blocks.offset, blocks.bytes);
  } else {
    const base::MonotonicTime begun = deps_.clock.Now();
    written = co_await active_->file->WriteDurably(blocks.offset, blocks.bytes);
    instruments_.syncs.Add();
    if (deps_.pressure != nullptr) {
      const base::MonotonicTime now = deps_.clock.Now();
      deps_.pressure->Add(now, now - begun);
      quickest_sync_ = std::min(quickest_sync_, now - begun);
    }
  }
  // In mode periodic a sync beside this write may have failed.
  if (written.ok()) written = poison_;
  if (!written.ok()) {
    Poison(written);
    Complete(std::move(group), absl::AbortedError(poison_.message()), place);
    FailPending(poison_);
    co_return;
  }
  instruments_.written_bytes.Add(blocks.bytes.size());
  active_->end += group.bytes.size();
  next_ = {active_->id, active_->end};
  if (periodic()) {
    SetUnsynced(unsynced_bytes_ + group.bytes.size());
  } else {
    synced_ = next_;
  }
  Complete(std::move(group), absl::OkStatus(), place);
}

void CommitLog::Poison(const absl::Status& why) {
  if (!poison_.ok()) return;
  poison_ = absl::FailedPreconditionError(
      base::StrCat("commit log: no writes are accepted after a failure of ", active_->file->path(),
                   ": ", base::ToStd(why.message())));
  deps_.log.Error("storage", base::ToStd(poison_.message()));
  deps_.metrics
      .AddGauge("tholos_commitlog_failed", "1 once a write or sync has failed",
                {{"shard", base::StrCat(options_.shard)}})
      .Set(1);
}

void CommitLog::Complete(Group group, const absl::Status& status, LogPosition place) {
  // They have left the cache during the sync.
  for (const Appender* appender : group.records) __builtin_prefetch(appender, 1);
  if (status.ok()) {
    instruments_.records.Add(group.records.size());
    instruments_.group_records.Observe(static_cast<double>(group.records.size()));
    for (Appender* appender : group.records) {
      const auto record =
          std::string_view(group.bytes).substr(appender->offset_, appender->record_.size());
      appender->on_durable_(place, record);
    }
    if (group_ended_ != nullptr) group_ended_(place);
  }
  base::Loop& loop = base::Loop::Current();
  for (Appender* appender : group.records) {
    pending_bytes_ -= appender->record_.size();
    appender->status_ = status;
    loop.ReadyFor(appender->owner_, appender->writer_);
  }
  if (group.bytes.capacity() <= kUnusedBytesMax) unused_ = std::move(group);
  if (queue_.empty()) instruments_.pending_bytes.Set(static_cast<int64_t>(pending_bytes_));
}

void CommitLog::FailPending(const absl::Status& status) {
  for (Group& group : std::exchange(passing_, {})) Complete(std::move(group), status, {});
  for (Group& group : std::exchange(queue_, {})) Complete(std::move(group), status, {});
}

// The next segment. What is in the old one is durable before anything is written to the new one.
base::Task<absl::Status> CommitLog::Rotate(uint64_t group_bytes) {
  THOLOS_CO_RETURN_IF_ERROR(co_await pool_.PrepareFor(kSegmentHeaderBytes + group_bytes + 7));
  if (active_.has_value()) {
    if (periodic()) {
      if (absl::Status synced = co_await SyncActive(); !synced.ok()) co_return synced;
    }
    auto lock = co_await syncing_.Acquire(1);
    Segment full = *std::exchange(active_, std::nullopt);
    co_await pool_.Seal(std::move(full));
  }
  // Sealing takes a while; whoever prepared the spare has not taken it.
  active_ = pool_.Next();
  scope_.Spawn(PrepareSpare());
  co_return absl::OkStatus();
}

base::Task<void> CommitLog::PrepareSpare() {
  if (!stopping_) (void)co_await pool_.Prepare();
}

// Writes go on while the new file is prepared.
base::Task<absl::StatusOr<uint64_t>> CommitLog::Renew() {
  const auto turn = co_await renewing_.Acquire(1);
  THOLOS_CO_RETURN_IF_ERROR(co_await BetweenGroups(&CommitLog::RetireFiles));
  THOLOS_CO_RETURN_IF_ERROR(co_await pool_.Prepare());
  THOLOS_CO_RETURN_IF_ERROR(co_await BetweenGroups(&CommitLog::RotateEarly));
  co_return next_.segment - 1;
}

base::Task<absl::Status> CommitLog::BetweenGroups(Interlude interlude) {
  THOLOS_CO_RETURN_IF_ERROR(CheckAppend(0, /*is_light=*/true));
  const auto done = interlude_done_ = std::make_shared<base::Completion<absl::Status>>();
  interlude_ = interlude;
  work_.Set();
  co_return co_await done->Wait();
}

base::Task<absl::Status> CommitLog::RetireFiles() {
  co_await pool_.RetireFiles();
  co_return absl::OkStatus();
}

base::Task<absl::Status> CommitLog::RotateEarly() {
  THOLOS_CO_RETURN_IF_ERROR(poison_);
  THOLOS_CO_RETURN_IF_ERROR(co_await Rotate(0));
  next_ = {active_->id, 0};
  co_return absl::OkStatus();
}

// Syncs beside writes ----------------------------------------------------------------------------

void CommitLog::SetUnsynced(uint64_t bytes) {
  unsynced_bytes_ = bytes;
  instruments_.unsynced_bytes.Set(static_cast<int64_t>(bytes));
  if (bytes > 0) unsynced_.Set();
  if (bytes >= options_.unsynced_bytes_max) sync_now_.Set();
}

base::Task<absl::Status> CommitLog::SyncActive() {
  auto lock = co_await syncing_.Acquire(1);
  if (!poison_.ok()) co_return poison_;
  if (!active_.has_value()) co_return absl::OkStatus();
  const LogPosition place = {active_->id, active_->end};
  if (place <= synced_) co_return absl::OkStatus();
  const uint64_t covered = unsynced_bytes_;
  absl::Status synced =
      options_.faults.Has("sync_skipped") ? absl::OkStatus() : co_await active_->file->Sync();
  instruments_.syncs.Add();
  if (!synced.ok()) {
    Poison(synced);
    co_return poison_;
  }
  synced_ = place;
  SetUnsynced(unsynced_bytes_ - covered);
  co_return absl::OkStatus();
}

base::Task<void> CommitLog::SyncPeriodically() {
  while (!stopping_ && poison_.ok()) {
    if (unsynced_bytes_ == 0) {
      unsynced_.Reset();
      co_await unsynced_.Wait();
      continue;
    }
    sync_now_.Reset();
    if (unsynced_bytes_ < options_.unsynced_bytes_max) {
      (void)co_await sync_now_.WaitUntil(deps_.clock.Now() + options_.sync_period);
    }
    if (!stopping_) (void)co_await SyncActive();
  }
}

}  // namespace tholos::storage
