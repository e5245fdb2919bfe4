// What an SSTable knows about its contents without reading them.
//
// Section layout: version u8 (4); varints partitions, rows, cells, tombstones, range_tombstones;
// signed varints min_timestamp, max_timestamp, min_local_deletion_seconds,
// max_local_deletion_seconds; varint raw_data_bytes; first key, last key: token as u64, key as
// bytes; partition_bytes, partition_cells (size_histogram.h); clustering bounds: flags u8 (0x01 headers, 0x02
// keys, 0x04 marks, 0x08 row keys), [lower, upper as bytes], [marks as varint], [lower, upper of the rows]. Then merged_expiry
// (signed varint). Version 3 ends before that, version 2 before the bounds, and version 1 with the keys.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "data/mutation_view.h"
#include "data/partition.h"
#include "data/source.h"
#include "sstable/clustering_bounds.h"
#include "sstable/drop_times.h"
#include "sstable/size_histogram.h"

namespace tholos::sstable {

struct TableStatistics {
  uint64_t partitions = 0;
  uint64_t rows = 0;        // static rows not among them
  uint64_t cells = 0;       // tombstones and cells of static rows included
  uint64_t tombstones = 0;  // of partitions, ranges, rows, columns (complex deletions) and cells
  uint64_t range_tombstones = 0;  // places from which on one is in effect
  // Over all cells, liveness and tombstones; min > max if there are none.
  data::Timestamp min_timestamp = std::numeric_limits<data::Timestamp>::max();
  data::Timestamp max_timestamp = std::numeric_limits<data::Timestamp>::min();
  // The earliest wall second of a tombstone or expiry: before it (plus gc_grace) nothing here can
  // be purged. kNoExpiry if there is none.
  int64_t min_local_deletion_seconds = data::kNoExpiry;
  // The latest: after it (plus gc_grace) everything here can be. kNoExpiry if something lives for
  // ever.
  int64_t max_local_deletion_seconds = std::numeric_limits<int64_t>::min();
  // This says how many tombstones, expiring values and expiring liveness marks may go when.
  DropTimes drop_times;
  uint64_t raw_data_bytes = 0;  // data blocks before compression
  data::DecoratedKey first_key;
  data::DecoratedKey last_key;
  // These count, for each partition, the bytes of the keys and values of its entries before
  // compression, and its cells as above. They are empty if the table was written by a release that
  // did not keep them.
  SizeHistogram partition_bytes;
  SizeHistogram partition_cells;
  // They are collected only if this has a value from the start (WriterOptions::clustering_bounds).
  std::optional<ClusteringBounds> bounds;
  // The latest expiry of any value that was written to the file's memtables, also of those that were overwritten since; kNoExpiry if
  // one had no TTL. Without it, that is not known. It needs `bounds`, and the contents do not show it.
  std::optional<int64_t> merged_expiry;
  // These belong to the partition that was added last; it is counted by the next one, or by End.
  uint64_t open_bytes = 0;
  uint64_t cells_before = 0;

  uint64_t filter_keys() const { return partitions + (bounds.has_value() ? bounds->marks : 0); }

  void Add(const data::PartitionHeader& partition);
  void Add(const data::Row& row);
  // The same of a row where it stands encoded.
  void Add(const data::RowView& row);
  // A partition that has only rows; first_key and last_key are the caller's to set.
  void AddBarePartition() {
    EndPartition();
    ++partitions;
  }
  // Each entry must be counted here, after the header or row that it holds has been added.
  void AddEntry(size_t bytes) { open_bytes += bytes; }
  // Behind everything.
  void End() {
    EndPartition();
    cells_before = 0;
  }
  // At least the first and the last key of each partition's rows and changes must be given here.
  void AddClustering(std::string_view clustering) {
    if (bounds.has_value()) bounds->Add(clustering);
  }
  // The deletion that is in effect behind a partition's last entry.
  void AddFinalDeletion(const data::Deletion& deletion) {
    if (bounds.has_value() && !deletion.live()) bounds->AddOpenEnd();
  }
  // A change of the deletion in effect; to none it adds nothing.
  void AddRange(const data::Deletion& deletion);
  friend bool operator==(const TableStatistics&, const TableStatistics&) = default;

 private:
  void EndPartition();
  template <typename AnyRow>
  void AddContents(const AnyRow& row);
  void AddDeletion(const data::Deletion& deletion);
  void AddThing(data::Timestamp timestamp, int64_t local_seconds, uint64_t count = 1);
};

std::string EncodeStatistics(const TableStatistics& statistics);
absl::StatusOr<TableStatistics> DecodeStatistics(std::string_view bytes);

// A finished table: a regular value, usable on any thread.
struct TableMetadata {
  data::TableId table;
  uint64_t generation = 0;
  uint64_t file_id = 0;
  uint64_t file_bytes = 0;
  uint64_t digest = 0;  // of all bytes before the footer
  TableStatistics statistics;
  friend bool operator==(const TableMetadata&, const TableMetadata&) = default;
};

}  // namespace tholos::sstable
