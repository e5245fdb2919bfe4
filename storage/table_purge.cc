// Flushes and compactions that reads prompt, by passing tombstones that could be purged (dead_reads.h).
#include <algorithm>
#include <utility>

#include "data/encoded_result.h"
#include "storage/table.h"

namespace tholos::storage {
namespace {

// The files, syncs and manifest of the smallest flush and compaction cost about as much as rewriting this many bytes.
constexpr uint64_t kPurgeFixedBytes = 1 << 20;
constexpr int kPurgesInVainMax = 12;

}  // namespace

PurgeableParts Table::NewPurgeableParts() const { return {views_->sharding(), GcBeforeSeconds()}; }

bool Table::NoteDeadParts(const PurgeableParts& passed) {
  const uint64_t parts = DeadReads::PartsOf(passed);
  return parts >= DeadReads::kPartsMin && dead_reads_.Count(parts, deps_.clock.Now()) &&
         views_->AddPurgeDemands(dead_reads_.Extrapolate(passed));
}

bool Table::NoteDeadParts(const data::EncodedResult& result) {
  const uint64_t parts = DeadReads::PartsOf(result);
  if (parts < DeadReads::kPartsMin || !dead_reads_.Count(parts, deps_.clock.Now())) return false;
  PurgeableParts passed = NewPurgeableParts();
  passed.Add(result);
  return views_->AddPurgeDemands(dead_reads_.Extrapolate(passed));
}

bool Table::NoteDeadPartsOfRow(const data::DecoratedKey& key, const data::RowState& state) {
  const uint64_t parts = DeadReads::PartsOf(state, deps_.clock.WallSeconds());
  if (parts < DeadReads::kPartsMin || !dead_reads_.Count(parts, deps_.clock.Now())) return false;
  PurgeableParts passed = NewPurgeableParts();
  for (const auto* row : {&state.row, &state.static_row})
    if (row->has_value()) passed.Add(key, **row);
  return views_->AddPurgeDemands(dead_reads_.Extrapolate(passed));
}

// These are the files with tombstones past their grace period, and the older ones that could hold them back. With `and_memtables`,
// all may hold tombstones back.
std::vector<const Table::Part*> Table::FilesToPurge(const PurgeDemand& where,
                                                    bool and_memtables) const {
  const int64_t gc_before = GcBeforeSeconds();
  const auto statistics_of = [](const Part* part) -> const sstable::TableStatistics& {
    return part->table->metadata().statistics;
  };
  const auto has_purgeable = [&](const Part* part) {
    return statistics_of(part).min_local_deletion_seconds < gc_before;
  };
  std::vector<const Part*> files;
  data::Timestamp newest = data::kNoTimestamp;
  for (const Part& part : parts_) {
    if (IsShared(part) || !part.contents.Overlaps(where.tokens) ||
        !where.MayBeIn([&](const data::DecoratedKey& key) { return part.table->MayContain(key); }))
      continue;
    files.push_back(&part);
    if (has_purgeable(&part)) newest = std::max(newest, statistics_of(&part).max_timestamp);
  }
  if (strategy_.window_micros > 0) {
    // Windows must stay apart, so they are rewritten one at a time.
    std::erase_if(files, std::not_fn(has_purgeable));
    std::ranges::stable_sort(files, {},
                             [&](const Part* of) { return statistics_of(of).min_timestamp; });
    files.resize(std::min<size_t>(files.size(), 1));
  } else if (!and_memtables) {
    std::erase_if(files, [&](const Part* of) { return statistics_of(of).min_timestamp > newest; });
  }
  return files;
}

bool Table::FollowPurgeDemand() {
  std::optional<PurgeDemand> more = views_->TakePurgeDemand(options_.shard);
  if (!more.has_value() || !compacts_by_itself_ || !strategy_.enabled) return false;
  purge_demand_.Add(*std::move(more));
  const bool flushes = active_->min_local_seconds() < GcBeforeSeconds() &&
                       purge_demand_.MayBeIn([this](const data::DecoratedKey& key) {
                         return active_->HasPartition(key);
                       });
  uint64_t bytes = kPurgeFixedBytes + (flushes ? active_bytes() : 0);
  for (const Part* part : FilesToPurge(purge_demand_, flushes)) bytes += part->bytes;
  if (purge_demand_.bytes >> purges_in_vain_ < bytes) return false;
  paid_purge_ = std::exchange(purge_demand_, {});
  flushes_for_purge_ = flushes;
  return true;
}

void Table::MarkPaidPurge(std::vector<sstable::CompactionCandidate>* candidates) const {
  if (!paid_purge_.has_value() || flushes_for_purge_ || !frozen_.empty()) return;
  const std::vector<const Part*> files = FilesToPurge(*paid_purge_, /*and_memtables=*/false);
  uint64_t bytes = 0;
  for (const Part* part : files) bytes += part->bytes;
  // Other compactions may have made the files far larger since.
  if (bytes / 2 > paid_purge_->bytes) return;
  for (sstable::CompactionCandidate& candidate : *candidates)
    candidate.slows_reads = std::ranges::count(files, candidate.generation, &Part::generation) > 0;
}

// Older data may hold the tombstones back again and again, so each purge in vain doubles what reads must spend before the next.
void Table::NotePurge(const sstable::CompactionResult& result) {
  const bool in_vain = result.newest_purged == data::kNoTimestamp;
  purges_in_vain_ = in_vain ? std::min(purges_in_vain_ + 1, kPurgesInVainMax) : 0;
  deps_.metrics.prompted_compactions.Add();
}

}  // namespace tholos::storage
