#include "sstable/partition_marks.h"

#include <algorithm>
#include <utility>

#include "sstable/reader.h"

namespace tholos::sstable {
namespace {

// The upper half of the hash stays, so that a partition and its marks share a cache line of the filter.
constexpr uint64_t kHeaderMark = 0x5BD1E995;
constexpr uint64_t kRangesMark = 0x27D4EB2F;

}  // namespace

std::optional<uint64_t> MarkCollector::BeginPartition(uint64_t filter_hash, bool has_header) {
  filter_hash_ = filter_hash;
  has_ranges_ = false;
  if (!has_header) return std::nullopt;
  ++marks_;
  return filter_hash_ ^ kHeaderMark;
}

std::optional<uint64_t> MarkCollector::AddChange(const data::Deletion& deletion) {
  if (deletion.live() || std::exchange(has_ranges_, true)) return std::nullopt;
  ++marks_;
  return filter_hash_ ^ kRangesMark;
}

void MarkCollector::Finish(ClusteringBounds* bounds) const {
  bounds->marks = marks_;
  if (marks_ > 0) bounds->row_keys = rows_.keys;
}

uint64_t MarksAtMost(const TableStatistics& statistics) {
  const std::optional<ClusteringBounds>& bounds = statistics.bounds;
  if (bounds.has_value() && bounds->marks > 0) return bounds->marks;
  return (!bounds.has_value() || bounds->has_headers ? statistics.partitions : 0) +
         std::min(statistics.range_tombstones, statistics.partitions);
}

PartitionExtent ExtentOf(const SSTable& table, const data::DecoratedKey& key,
                         uint64_t filter_hash) {
  const TableStatistics& statistics = table.metadata().statistics;
  if (!statistics.bounds.has_value()) return {.is_always_needed = true};
  const ClusteringBounds& bounds = *statistics.bounds;
  const auto may_have = [&](uint64_t mark) {
    return bounds.marks == 0 || table.MayContain(key, filter_hash ^ mark);
  };
  if (bounds.has_headers && may_have(kHeaderMark)) return {.is_always_needed = true};
  const std::optional<data::Slice>& keys =
      statistics.range_tombstones == 0 || may_have(kRangesMark) ? bounds.keys : bounds.row_keys;
  return {.keys = keys.has_value() ? &*keys : nullptr};
}

}  // namespace tholos::sstable
