#include "migrate/dropped_columns.h"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "migrate/sstable_reader.h"

namespace tholos::migrate {
namespace {

// The primary key is (keyspace_name, table_name, column_name). DROP KEYSPACE and DROP TABLE delete a prefix of it.
class DroppedColumnRows {
 public:
  void Add(const Header& header, const Entry& entry) {
    if (entry.kind == Entry::Kind::kPartitionEnd) return;
    if (entry.kind == Entry::Kind::kPartition) keyspace_ = entry.key;
    Key key = {keyspace_};
    if (entry.kind != Entry::Kind::kPartition)
      key.insert(key.end(), entry.clustering.begin(), entry.clustering.end());
    if (!entry.deletion.live()) deleted_[key] = std::max(deleted_[key], entry.deletion.timestamp);
    if (entry.kind != Entry::Kind::kRow || key.size() != 3) return;
    for (const EntryCell& cell : entry.cells) {
      if (header.columns[cell.column].name != "dropped_time" || cell.value.size() != 8) continue;
      constexpr int64_t kMillisMax = std::numeric_limits<int64_t>::max() / 1000;
      const int64_t millis = std::clamp(data::DecodeBigint(cell.value), -kMillisMax, kMillisMax);
      drops_[key] = std::max(drops_[key], {cell.timestamp, millis * 1000});
    }
  }

  std::map<TableName, DropTimes> Live() {
    std::map<TableName, DropTimes> tables;
    for (const auto& [key, drop] : drops_) {
      if (drop.first > std::max({deleted_[{key[0]}], deleted_[{key[0], key[1]}], deleted_[key]}))
        tables[{key[0], key[1]}][key[2]] = drop.second;
    }
    return tables;
  }

 private:
  using Key = std::vector<std::string>;

  std::string keyspace_;
  std::map<Key, data::Timestamp> deleted_;
  std::map<Key, std::pair<data::Timestamp, data::Timestamp>> drops_;  // write time and value
};

}  // namespace

bool IsDroppedColumnsTable(const TableName& name) {
  return name == TableName{"system_schema", "dropped_columns"};
}

base::Task<absl::StatusOr<std::map<TableName, DropTimes>>> ReadDroppedColumns(
    base::FileSystem& fs, std::set<std::string> data_files) {
  DroppedColumnRows rows;
  for (const std::string& path : data_files) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto reader, co_await SSTableReader::Open(fs, path));
    while (true) {
      THOLOS_CO_ASSIGN_OR_RETURN(const Entry* entry, co_await reader->Next());
      if (entry == nullptr) break;
      rows.Add(reader->header(), *entry);
    }
  }
  co_return rows.Live();
}

}  // namespace tholos::migrate
