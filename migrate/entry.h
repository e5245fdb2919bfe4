// What Data.db consists of, in Cassandra's terms. The file is a sequence of
//
//   kPartition  [kStaticRow]  {kRow | kMarker}...  kPartitionEnd
//
// All views point into the reader's buffer. Values are not validated.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "data/partition.h"

namespace tholos::migrate {

struct EntryCell {
  uint32_t column = 0;  // index into Header::columns
  // A set's element, a map's key, a list's timeuuid, or a field's index in 2 bytes.
  std::optional<std::string_view> path;
  data::Timestamp timestamp = data::kNoTimestamp;
  bool tombstone = false;
  int32_t ttl_seconds = 0;
  int64_t local_seconds = data::kNoExpiry;  // when it expires, or when it was deleted
  std::string_view value;
};

struct Entry {
  enum class Kind : uint8_t { kPartition, kStaticRow, kRow, kMarker, kPartitionEnd };

  Kind kind = Kind::kPartitionEnd;
  std::string_view key;  // of kPartition
  // Of a marker, and of a row in a compact table, this may be a prefix.
  std::vector<std::string_view> clustering;
  // A marker stands before all rows with its prefix, or after them.
  bool after_prefix = false;
  // Of the partition or the row. Of a marker, the range tombstone that begins there, if any.
  data::Deletion deletion;
  // Only rows of materialized views have one.
  data::Deletion shadowable_deletion;
  data::Liveness liveness;
  std::vector<data::ComplexDeletion> complex_deletions;  // with indexes into Header::columns
  std::vector<EntryCell> cells;
};

}  // namespace tholos::migrate
