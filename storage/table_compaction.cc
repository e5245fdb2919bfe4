// A table's compactions: what is due, and what becomes of a failure. sstable/compaction/picker.h decides, and
// table_merge.cc merges.
#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "absl/algorithm/container.h"
#include "base/backoff.h"
#include "base/byte_words.h"
#include "base/check.h"
#include "base/costly_check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/schema/tombstone_gc.h"
#include "data/schema/views.h"
#include "sstable/compaction/garbage.h"
#include "storage/disk/disk_budget.h"
#include "storage/table.h"

namespace tholos::storage {

using base::Task;

namespace {

constexpr absl::Duration kRetryDelay = absl::Seconds(30);
// What cannot be read (kDataLoss) most likely cannot the next time, and each attempt reads the
// inputs up to there: it is tried after 30 s, 1 min, 2 min, ..., 4 h 16 min.
constexpr absl::Duration kRetryDelayMax = absl::Minutes(256);

}  // namespace

// Deciding ---------------------------------------------------------------------------------------

data::Timestamp Table::MemtableMinTimestamp() const {
  data::Timestamp oldest = active_->min_timestamp();
  for (const Frozen& frozen : frozen_) oldest = std::min(oldest, frozen.memtable->min_timestamp());
  return oldest;
}

int64_t Table::TrustedSeconds() const {
  const int64_t wall = deps_.clock.WallSeconds();
  return deps_.reconciled == nullptr ? wall : deps_.reconciled->TrustedSeconds(wall);
}

int64_t Table::GraceEndSeconds() const {
  // The entry of a view that comes back is only stale again.
  if (data::IsEntriesName(schema_->name)) return ExpiredBeforeSeconds();
  return TrustedSeconds() - std::max(data::GraceSeconds(*schema_), options_.clock_ahead_seconds);
}

int64_t Table::GcBeforeSeconds(sstable::TokenInterval tokens) const {
  if (deps_.reconciled == nullptr) return GraceEndSeconds();
  return std::min(GraceEndSeconds(),
                  deps_.reconciled->ReconciledUpTo(schema_->id, tokens.first, tokens.last));
}

// A replica that has missed an overwrite still has the older value, so the expired one must stay until that has expired too. Two
// quorums overlap, so some replica has had both: in this file's memtables, or in another file, which holds this one back. What a
// deletion shadows may have been written without a TTL.
bool Table::ExpiresWithoutRepair(const Part& part) const {
  const sstable::TableStatistics& statistics = part.table->metadata().statistics;
  const int64_t overwritten = options_.faults.Has("overwritten_expiry_ignored")
                                  ? 0
                                  : statistics.merged_expiry.value_or(data::kNoExpiry);
  return (schema_->default_ttl_seconds > 0 || strategy_.window_micros > 0) &&
         statistics.tombstones == 0 &&
         std::max(statistics.max_local_deletion_seconds, overwritten) < GraceEndSeconds();
}

sstable::CompactionCandidate Table::CandidateOf(const Part& part) const {
  const sstable::TableMetadata& metadata = part.table->metadata();
  const sstable::TableStatistics& statistics = metadata.statistics;
  sstable::CompactionCandidate candidate{
      .generation = part.generation(),
      .bytes = part.bytes,
      .tokens = {statistics.first_key.token, statistics.last_key.token},
      .partitions = statistics.partitions,
      .min_timestamp = statistics.min_timestamp,
      .max_timestamp = statistics.max_timestamp,
      .max_local_deletion_seconds = statistics.max_local_deletion_seconds,
      .dropped_bytes = part.dropped_bytes,
      .spans_shards = !slice_.Contains(sstable::ContentsOf(metadata)),
      .busy = compacting_now_.contains(part.generation()) || WaitsForRetry(part.generation())};
  if (deps_.reconciled != nullptr && ExpiresWithoutRepair(part))
    candidate.max_local_deletion_seconds = std::numeric_limits<int64_t>::min();
  const sstable::TokenInterval held{part.live.held.front().first, part.live.held.back().last};
  // A flush holds the shard's tokens, and a streamed file those of its contents.
  if (held != slice_ && held != part.contents)
    candidate.fragment_share = held.width() / slice_.width();
  if (!part.whole) {
    candidate.tokens = sstable::Intersection(candidate.tokens, held).value_or(held);
    candidate.partitions =
        statistics.partitions * part.bytes / std::max<uint64_t>(1, metadata.file_bytes);
  }
  return candidate;
}

void Table::DescribeGarbage(const Part& part, const sstable::PickerState& state,
                            sstable::CompactionCandidate* candidate) const {
  const sstable::TableStatistics& statistics = part.table->metadata().statistics;
  const int64_t now = state.expired_before_seconds;
  const int64_t interval = strategy_.tombstone_interval_seconds;
  candidate->rows = statistics.rows;
  if (state.space_bound.has_value()) {
    candidate->tombstones = statistics.tombstones;
    candidate->partitions_without_cells = statistics.partition_cells.zeros();
  }
  candidate->largest_partition = static_cast<double>(statistics.partition_bytes.max()) /
                                 static_cast<double>(statistics.raw_data_bytes + 1);
  candidate->has_dropped_columns = MayHaveDroppedCells(part);
  // A file does not record when it was written. Its newest timestamp stands in for that.
  const Rewritten written =
      part.rewritten.value_or(Rewritten{statistics.max_timestamp / 1'000'000});
  candidate->recently_written = std::abs(now - written.seconds) < interval << written.in_vain;
  if (statistics.min_local_deletion_seconds >= now) return;

  // The file's own ranges may be repaired further than all of the shard's.
  const int64_t gc_before =
      state.gc_before_seconds < GraceEndSeconds() &&
              statistics.min_local_deletion_seconds < GraceEndSeconds()
          ? GcBeforeSeconds({part.live.held.front().first, part.live.held.back().last})
          : state.gc_before_seconds;
  candidate->droppable = sstable::DeadShare(statistics, gc_before);
  const uint64_t expiring = statistics.drop_times.total() -
                            std::min(statistics.drop_times.total(), statistics.tombstones);
  // Values that have expired count as tombstones too, and must not make windows merge.
  if (expiring == 0 || strategy_.window_micros == 0) {
    candidate->deletions = std::min(statistics.tombstones, statistics.drop_times.Before(gc_before));
    candidate->partitions_without_cells = statistics.partition_cells.zeros();
  }
  // A rewrite would leave tombstones, which wait for repair.
  const bool goes_soon = statistics.tombstones == 0 &&
                         (schema_->default_ttl_seconds > 0 || strategy_.window_micros > 0) &&
                         statistics.max_local_deletion_seconds >= GraceEndSeconds() &&
                         statistics.max_local_deletion_seconds < GraceEndSeconds() + interval;
  const double dead = sstable::DeadShare(statistics, now);
  const double emptied =
      part.rewritten ? sstable::DeadShare(statistics, part.rewritten->seconds) : 0;
  if (expiring > 0 && dead > emptied && !goes_soon)
    candidate->expired_values = sstable::ValueShare(statistics) * (dead - emptied) / (1 - emptied);
}

// The estimates can be wrong for the same file again and again, so each rewrite in vain doubles the wait.
void Table::NoteRewritten(const sstable::CompactionPick& pick,
                          const sstable::CompactionResult& result, Rewritten before) {
  constexpr int kInVainMax = 12;
  const bool in_vain = pick.reason == sstable::CompactionPick::Reason::kGarbage &&
                       result.output_bytes > pick.bytes - (pick.bytes / 10);
  for (Part& part : parts_) {
    if (std::ranges::count(result.outputs, part.generation(), &sstable::TableMetadata::generation) >
        0)
      part.rewritten = {before.seconds, in_vain ? std::min(before.in_vain + 1, kInVainMax) : 0};
  }
}

sstable::PickerState Table::PickerStateNow() const {
  const DiskSpace space = disk_->space();
  sstable::PickerState state{
      .slice = slice_,
      .flush_bytes = flush_bytes_average_,
      .now_micros = deps_.clock.WallMicros(),
      .gc_before_seconds = GcBeforeSeconds(),
      .memtable_min_timestamp = MemtableMinTimestamp(),
      .expired_before_seconds = ExpiredBeforeSeconds(),
      .fragment_bytes = static_cast<uint64_t>(space.Unit()) / DiskFactor(),
      .room_bytes = static_cast<uint64_t>(space.CompactionRoom()) / DiskFactor(),
      .space_bound = space.SpaceBound(),
      .disk_is_mostly_empty = space.IsMostlyEmpty()};
  if (space.IsTight() && disk_->StarvesStreams()) state.space_bound = 0;
  for (const Part& part : parts_)
    if (!IsShared(part))
      DescribeGarbage(part, state, &state.tables.emplace_back(CandidateOf(part)));
  // Like a memtable, a shared file cannot be picked, and may hold what a tombstone shadows.
  for (const ViewedFile& file : view_->files) {
    const sstable::TableStatistics& statistics = file.table->metadata().statistics;
    if (file.shared && statistics.max_local_deletion_seconds >= state.expired_before_seconds)
      state.memtable_min_timestamp =
          std::min(state.memtable_min_timestamp, statistics.min_timestamp);
  }
  // Writes must not be refused because the table's rows used to be new ones.
  const bool by_partitions =
      space.IsTight() || (space.IsShort() && schema_->clustering_size() == 0);
  state.replacing = [this, rows = by_partitions ? 1 : rows_replaced_](const auto& newer,
                                                                      const auto& largest) {
    const auto [known, is_new] = partitions_replaced_.try_emplace({newer, largest});
    if (is_new) known->second = PartitionsReplaced(newer, largest);
    return rows * known->second;
  };
  return state;
}

// The share of partitions of `newer` that filters of `largest` know; all of them, if there are too
// few to ask about. While the disk is short, what they replace of each other counts too.
double Table::PartitionsReplaced(const std::vector<uint64_t>& newer,
                                 const std::vector<uint64_t>& largest) const {
  constexpr size_t kKeysMin = 16;
  constexpr size_t kKeysMax = 256;
  // Filters that are folded or dropped for lack of memory may say too little about a key.
  constexpr double kRejectedMin = 0.25;
  const bool of_each_other = disk_->space().IsShort();
  size_t asked = 0;
  double bytes = 1;
  double replaced = 0;
  for (const Part& part : parts_) {
    if (!std::ranges::binary_search(newer, part.generation())) continue;
    std::vector<const Part*> older;
    for (const Part& other : parts_) {
      if (!other.contents.Overlaps(part.contents)) continue;
      if (std::ranges::binary_search(largest, other.generation()) ||
          (of_each_other && other.generation() < part.generation() &&
           std::ranges::binary_search(newer, other.generation())))
        older.push_back(&other);
    }
    const auto keys = part.table->SampleKeys(std::max<size_t>(4, kKeysMax / newer.size()));
    double found = 0;
    size_t judged = 0;
    for (const data::DecoratedKey& key : keys) {
      double rejected = 1;  // the chance for a key that none has
      for (const Part* of : older)
        if (of->contents.Contains(key.token))
          rejected *= 1 - std::max(0.01, of->table->false_positive_rate());
      if (rejected < kRejectedMin) continue;
      ++judged;
      found +=
          std::ranges::any_of(older, [&key](const Part* of) { return of->table->MayContain(key); })
              ? 1
              : 1 - 1 / rejected;
    }
    if (judged == 0) continue;
    asked += judged;
    bytes += static_cast<double>(part.bytes);
    replaced += static_cast<double>(part.bytes) * found / static_cast<double>(judged);
  }
  if (asked < (of_each_other || largest.size() + newer.size() < parts_.size() ? 1 : kKeysMin))
    return 1;
  // A small sample must not let the disk fill up with rows that it has missed.
  return std::clamp(replaced / bytes, of_each_other ? 1 / static_cast<double>(asked) : 0, 1.0);
}

// Partitions that are found in both may still have other rows: a compaction for space that found
// less than it was begun for makes the next one wait longer.
void Table::NoteReplaced(const sstable::CompactionPick& pick,
                         const sstable::CompactionResult& result) {
  constexpr double kReplacedMin = 0.05;
  // A few fragments say little about the table.
  if (result.input_rows == 0 || pick.bytes < sstable_bytes() / 16) return;
  const double gone =
      1 - static_cast<double>(result.output_rows) / static_cast<double>(result.input_rows);
  if (pick.reason == sstable::CompactionPick::Reason::kSpace && pick.replaced_bytes > 0) {
    const double found =
        gone * static_cast<double>(pick.bytes) / static_cast<double>(pick.replaced_bytes);
    const bool confirmed = found > 0.5 && disk_->space().IsShort();
    rows_replaced_ = confirmed ? 1 : std::clamp(rows_replaced_ * found, kReplacedMin, 1.0);
  } else if (gone > 0.25) {
    rows_replaced_ = 1;
  }
}

std::vector<sstable::CompactionPick> Table::DueCompactionsBeside(bool long_merge) const {
  if (stopping_ || pause_.has_value() || !damage_.ok() || !compacts_by_itself_) return {};
  // A pick would be refused and planned again at once while a requested compaction has the table or waits for it.
  if (parts_.empty() || compacting_.waiters() > 0 || compacting_.available() == 0) return {};
  sstable::PickerState state = PickerStateNow();
  state.has_long_merge = long_merge;
  MarkPaidPurge(&state.tables);
  return sstable::PickCompactions(state, strategy_);
}

uint64_t Table::ReplacedBytes() const {
  return sstable::ReplacedBytes(PickerStateNow(), strategy_);
}

void Table::AddRunningCompactions(std::vector<RunningCompaction>* out) const {
  for (const Merging& merging : merging_) {
    out->push_back({.id = base::StrCat(schema_->id.ToString(), "-", merging.first_input),
                    .table = schema_->id,
                    .read_bytes = std::min(merging.read_bytes.load(), merging.input_bytes),
                    .input_bytes = merging.input_bytes});
  }
}

uint64_t Table::CompactionBacklog() const {
  if (!damage_.ok() || parts_.empty()) return 0;
  sstable::PickerState state = PickerStateNow();
  std::erase_if(state.tables, [this](const auto& of) { return WaitsForRetry(of.generation); });
  return sstable::CompactionBacklog(state, strategy_) +
         (strategy_.enabled ? view_->shared_bytes : 0);
}

std::optional<base::MonotonicTime> Table::compaction_retry() const {
  if (failed_inputs_.empty() || deps_.clock.Now() >= compaction_retry_) return std::nullopt;
  return compaction_retry_;
}

bool Table::WaitsForRetry(uint64_t generation) const {
  if (linked_.contains(generation) && deps_.clock.Now() < linked_until_) return true;
  return failed_inputs_.contains(generation) && compaction_retry().has_value();
}

// Doing ------------------------------------------------------------------------------------------

void Table::Claim(const sstable::CompactionPick& pick) {
  compacting_now_.insert(pick.generations.begin(), pick.generations.end());
  if (pick.prompted) paid_purge_.reset();
}

Task<absl::Status> Table::Compact(sstable::CompactionPick pick) {
  absl::Status status = absl::CancelledError("the table is busy");
  auto turn = compacting_.TryAcquire(1);
  if (turn && !stopping_) {
    if (pick.reason == sstable::CompactionPick::Reason::kExpired) {
      status = co_await DropExpired(pick.generations);
    } else {
      status = co_await Merge(pick, MergeKind::kDue);
    }
    NoteCompaction(pick.generations, status);
  }
  for (const uint64_t generation : pick.generations) compacting_now_.erase(generation);
  co_return status;
}

Task<absl::Status> Table::CompactAll(bool always) {
  auto alone = co_await compacting_.Acquire(kCompactionsMax);
  if (stopping_) co_return absl::OkStatus();
  if (!damage_.ok()) co_return damage_;
  const auto may_shrink = [this](const Part& part) {
    return !part.whole || MayHaveDroppedCells(part) ||
           part.table->metadata().statistics.min_local_deletion_seconds != data::kNoExpiry;
  };
  // Each round that cannot take all runs leaves fewer of them.
  for (bool done = false;
       !done && (always || parts_.size() > 1 || std::ranges::any_of(parts_, may_shrink));) {
    std::vector<sstable::CompactionCandidate> tables = PickerStateNow().tables;
    if (tables.empty()) break;
    THOLOS_CO_ASSIGN_OR_RETURN(done, co_await MergeRequested(std::move(tables)));
  }
  co_return absl::OkStatus();
}

Task<absl::Status> Table::Cleanup() {
  if (dropped_bytes() == 0) co_return absl::OkStatus();
  const auto alone = co_await compacting_.Acquire(kCompactionsMax);
  if (stopping_) co_return absl::UnavailableError("storage: the table is closing");
  if (!damage_.ok()) co_return damage_;
  // The small ones make room for the large ones.
  std::vector<sstable::CompactionCandidate> tables = PickerStateNow().tables;
  std::ranges::stable_sort(tables, {}, &sstable::CompactionCandidate::bytes);
  for (const sstable::CompactionCandidate& table : tables)
    if (table.dropped_bytes > 0)
      THOLOS_CO_RETURN_IF_ERROR((co_await MergeRequested({table})).status());
  co_return absl::OkStatus();
}

// Returns whether the disk had room to merge all of them.
Task<absl::StatusOr<bool>> Table::MergeRequested(std::vector<sstable::CompactionCandidate> tables) {
  co_await disk_->Refresh();
  const auto reason = sstable::CompactionPick::Reason::kLevel;
  sstable::PickerState state = PickerStateNow();
  auto pick = sstable::PickFitting(reason, tables, state, strategy_);
  state.room_bytes = static_cast<uint64_t>(disk_->space().CompactionRoomMax()) / DiskFactor();
  if (!pick.has_value()) pick = sstable::PickFitting(reason, tables, state, strategy_);
  if (!pick.has_value()) {
    co_return absl::ResourceExhaustedError(base::StrCat(
        "the disk has no space to compact ", schema_->QualifiedName(), ": it has room for ",
        base::ShowBytes(state.room_bytes), ", and the largest SSTable has ",
        base::ShowBytes(std::ranges::max(tables, {}, &sstable::CompactionCandidate::bytes).bytes)));
  }
  const absl::Status merged = co_await Merge(*pick, MergeKind::kRequested);
  NoteCompaction(pick->generations, merged);
  if (!merged.ok()) co_return merged;
  co_return pick->generations.size() == tables.size();
}

// Which of the inputs is bad is not known; all of them wait.
void Table::NoteCompaction(const std::vector<uint64_t>& inputs, const absl::Status& status) {
  if (absl::IsCancelled(status)) return;
  if (status.ok()) {
    for (const uint64_t generation : inputs) failed_inputs_.erase(generation);
    if (failed_inputs_.empty()) compaction_failures_ = 0;
    return;
  }
  NoteCorruption(status);
  const absl::Duration delay = base::Backoff(
      kRetryDelay, absl::IsDataLoss(status) ? kRetryDelayMax : kRetryDelay, ++compaction_failures_);
  failed_inputs_.insert(inputs.begin(), inputs.end());
  std::erase_if(failed_inputs_, [this](uint64_t generation) {
    return std::ranges::count(parts_, generation, &Part::generation) == 0;
  });
  compaction_retry_ = deps_.clock.Now() + delay;
  deps_.metrics.failed_compactions.Add();
  deps_.log.Error("storage",
                  base::StrCat("compaction of ", schema_->QualifiedName(), ", tried again in ",
                               absl::FormatDuration(delay), ": ", base::ToStd(status.message())));
}

data::Timestamp Table::NewestOf(const std::vector<uint64_t>& generations) const {
  data::Timestamp newest = data::kNoTimestamp;
  for (const Part& part : parts_) {
    if (!absl::c_linear_search(generations, part.generation())) continue;
    newest = std::max(newest, part.table->metadata().statistics.max_timestamp);
  }
  return newest;
}

// The picker has asked the same, but something may have been written since.
bool Table::MayDrop(const std::vector<uint64_t>& generations) const {
  sstable::PickerState state = PickerStateNow();
  state.memtable_min_timestamp =
      std::min(state.memtable_min_timestamp, purge_guard_.min_timestamp_under_way());
  return std::ranges::all_of(state.tables, [&](const sstable::CompactionCandidate& table) {
    return !absl::c_linear_search(generations, table.generation) ||
           sstable::MayDropUnread(table, state);
  });
}

Task<absl::Status> Table::DropExpired(std::vector<uint64_t> generations) {
  const PurgeGuard::Installing installing(purge_guard_, NewestOf(generations));
  if (!MayDrop(generations)) co_return absl::CancelledError("something as old was written");
  THOLOS_COSTLY_CHECK(std::ranges::all_of(parts_, [&](const Part& part) {
    const sstable::TableStatistics& statistics = part.table->metadata().statistics;
    return !absl::c_linear_search(generations, part.generation()) || statistics.tombstones == 0 ||
           statistics.max_local_deletion_seconds <
               GcBeforeSeconds({part.live.held.front().first, part.live.held.back().last});
  })) << "a dropped file has tombstones beyond the horizon";
  THOLOS_CO_RETURN_IF_ERROR(
      co_await files_->Install({.shard = options_.shard, .removed = generations}));
  Remove(generations);
  Publish();
  deps_.metrics.expired_sstables.Add(generations.size());
  co_return absl::OkStatus();
}

}  // namespace tholos::storage
