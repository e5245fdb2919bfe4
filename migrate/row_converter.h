// Turns the entries of one SSTable into keys, rows and range tombstones of a table here.
//
// Timestamps and TTLs are kept. The local deletion time of a tombstone, and the expiry of what has
// expired, are raised to the time of the import. Otherwise a tombstone that is older than the grace
// period and the repair horizon would be purged at once and skipped by repair:
//
//   import of node A   the tombstone of row r, deleted last year
//   compaction         purges it
//   import of node B   r itself, which B has not compacted yet: r is back
//
// A counter's shards become cells (data/counter.h) with the shard's clock as their timestamp, so the
// newest version of each shard wins, however often and from whichever replica it is imported. Clocks that are no
// times take a second step (counted_shards.h).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "data/source.h"
#include "migrate/column_mapping.h"
#include "migrate/entry.h"

namespace tholos::migrate {

// Every key and value is validated. An error says what is wrong, but not where. kInvalidArgument: only a key is wrong.
class RowConverter {
 public:
  // `header` and `table` outlive it.
  RowConverter(const Header& header, const data::TableSchema& table, ColumnMapping mapping,
               int64_t import_seconds);

  bool static_is_row() const { return mapping_.static_is_row; }

  // Cassandra adds up the versions of a local shard (counter_context.h), but here only the newest counts,
  // or a second import would count them again. That is the same if a node has one version of each.
  bool saw_local_shards() const { return saw_local_shards_; }

  absl::Status ConvertPartition(const Entry& entry, data::PartitionHeader* header) const;
  // Overwrites `row`, and reuses its memory.
  absl::Status ConvertRow(const Entry& entry, data::Row* row);
  absl::Status ConvertMarker(const Entry& entry, data::DeletionChange* change);
  // Why values of the last row were left out. Cassandra accepts some that drivers cannot decode.
  const std::vector<std::string>& invalid_values() const { return invalid_values_; }

 private:
  absl::Status ConvertClustering(const Entry& entry, std::string* key);
  absl::Status ConvertCell(const EntryCell& source, data::Row* row);
  absl::Status ConvertCounter(const EntryCell& source, data::ColumnId column, data::Row* row);
  data::Cell& NextCell(data::Row* row);
  data::Deletion Renewed(data::Deletion deletion) const;
  data::Liveness Renewed(data::Liveness liveness) const;

  const Header& header_;
  const data::TableSchema& table_;
  const ColumnMapping mapping_;
  const int64_t import_seconds_;
  std::vector<std::string> components_;
  std::vector<std::string> invalid_values_;
  bool saw_local_shards_ = false;
  size_t cells_ = 0;  // that the current row has so far
};

}  // namespace tholos::migrate
