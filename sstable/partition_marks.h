// Partition marks: which partitions of an SSTable have a header (a tombstone or a static row), and which have range tombstones.
//
// Those matter to a read of any slice, but only of their own partition. A mark is a further key in the file's Bloom filter, so it
// takes 10 bits and is never missed. A false positive costs a needless read of the file.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "data/partition.h"
#include "data/slice.h"
#include "sstable/clustering_bounds.h"
#include "sstable/statistics.h"

namespace tholos::sstable {

class SSTable;

// It is given the contents of a file in their order. The results are hashes that the filter must have.
class MarkCollector {
 public:
  [[nodiscard]] std::optional<uint64_t> BeginPartition(uint64_t filter_hash, bool has_header);
  [[nodiscard]] std::optional<uint64_t> AddChange(const data::Deletion& deletion);
  // At least the first and the last row of each partition must be given.
  void AddRow(std::string_view clustering) { rows_.Add(clustering); }
  // A file without marks keeps the bounds that it has.
  void Finish(ClusteringBounds* bounds) const;

  uint64_t marks() const { return marks_; }

 private:
  uint64_t filter_hash_ = 0;
  bool has_ranges_ = false;
  uint64_t marks_ = 0;
  ClusteringBounds rows_;
};

// A copy of the file has at most so many marks.
uint64_t MarksAtMost(const TableStatistics& statistics);

// What a file may have of one partition. It refers to the file's statistics.
struct PartitionExtent {
  // A read of any slice needs the file.
  bool is_always_needed = false;
  // Otherwise, its rows and range tombstones lie here. Null: it has none.
  const data::Slice* keys = nullptr;
};
// It does no I/O, and does not ask whether the partition is in the file at all.
PartitionExtent ExtentOf(const SSTable& table, const data::DecoratedKey& key, uint64_t filter_hash);

}  // namespace tholos::sstable
