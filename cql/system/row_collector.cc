#include "cql/system/row_collector.h"

#include <algorithm>

#include "base/async/loop.h"
#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "data/key.h"
#include "data/types/elements.h"
#include "data/types/type_parser.h"

namespace tholos::cql {
namespace {

using data::ColumnKind;

data::DataType Parsed(std::string_view type) {
  auto parsed = data::ParseType(type);
  THOLOS_CHECK(parsed.ok()) << type << ": " << parsed.status();
  return *std::move(parsed);
}

}  // namespace

SystemTablePtr MakeSystemTable(std::string_view keyspace, std::string_view name, Readers readers,
                               SystemKeys keys, std::initializer_list<SystemColumn> columns,
                               std::string_view comment) {
  SystemTable table;
  table.readers = readers;
  table.keyspace = keyspace;
  table.name = name;
  table.comment = comment;
  table.gc_grace_seconds = 0;
  const base::Hash128 hash = base::ContentHash128(table.QualifiedName());
  std::string id;
  base::PutBigEndian64(&id, hash.high);
  base::PutBigEndian64(&id, hash.low);
  table.id = *base::Uuid::FromBytes(id);
  size_t place = 0;
  for (const SystemColumn& column : columns) {
    const ColumnKind kind = place < keys.partition                     ? ColumnKind::kPartitionKey
                            : place < keys.partition + keys.clustering ? ColumnKind::kClustering
                                                                       : ColumnKind::kRegular;
    table.columns.push_back({.name = std::string(column.name),
                             .type = Parsed(column.type),
                             .kind = kind,
                             .id = kind == ColumnKind::kRegular ? table.next_column_id++ : 0});
    ++place;
  }
  return std::make_shared<const SystemTable>(std::move(table));
}

void RowCollector::Add(const Fields& fields) {
  std::vector<std::string> partition;
  std::vector<std::string> clustering;
  data::Row row;
  row.liveness = data::Liveness::At(0);
  uint64_t bytes = 0;
  for (const data::ColumnSchema& column : table_.columns) {
    const auto field = fields.find(column.name);
    if (field == fields.end()) continue;
    if (column.kind == ColumnKind::kPartitionKey) {
      partition.push_back(field->second);
    } else if (column.kind == ColumnKind::kClustering) {
      clustering.push_back(field->second);
    } else {
      row.cells.push_back(data::Cell::Value(column.id, 0, field->second));
      bytes += field->second.size();
    }
  }
  const auto key = data::EncodePartitionKey(table_, partition);
  const auto encoded = data::EncodeClustering(table_, clustering);
  // Names come from a schema that has been checked; what a key cannot hold is left out.
  if (!key.ok() || !encoded.ok()) return;
  const data::DecoratedKey decorated = data::DecoratedKey::Of(*key);
  if (!selection_.Selects(decorated) || !selection_.Selects(decorated, *encoded)) return;
  row.clustering = *encoded;
  if (!rows_[decorated].insert_or_assign(*encoded, std::move(row)).second) return;
  ++row_count_;
  bytes_ += bytes + encoded->size();
}

// Rows beyond a limit for each partition do not count for the page, so such a read takes all.
bool RowCollector::IsFull() const {
  return command_.per_partition_limit == UINT32_MAX &&
         (row_count_ > command_.row_limit || bytes_ > command_.bytes_limit);
}

base::Task<void> RowCollector::AddGroups(std::vector<Group> groups) {
  THOLOS_CHECK(rows_.empty());
  // By partition, and then by the prefix of the clustering key.
  std::map<data::DecoratedKey, std::multimap<std::string, const Group*>> ordered;
  for (const Group& group : groups) {
    const auto key = data::EncodePartitionKey(table_, {std::string(group.keyspace)});
    const auto prefix = data::EncodeClustering(table_, {std::string(group.name)});
    if (key.ok() && prefix.ok()) ordered[data::DecoratedKey::Of(*key)].emplace(*prefix, &group);
  }
  for (const auto& [key, of_key] : ordered) {
    if (!selection_.Selects(key)) continue;
    const std::vector<data::Slice> slices = selection_.SlicesOf(key);
    std::vector<const Group*> selected;
    auto slice = slices.begin();
    for (const auto& [prefix, group] : of_key) {
      while (slice != slices.end() && !slice->upper.empty() && slice->upper <= prefix) ++slice;
      if (slice != slices.end() && slice->lower < prefix + '\xFF') selected.push_back(group);
    }
    if (selection_.reversed) std::ranges::reverse(selected);
    for (const Group* group : selected) {
      is_cut_ = IsFull();
      if (is_cut_) co_return;
      group->add();
      co_await base::YieldIfDue();
    }
  }
}

std::vector<data::Partition> RowCollector::Take() {
  std::vector<data::Partition> partitions;
  for (auto& [key, rows] : rows_) {
    data::Partition& partition = partitions.emplace_back();
    partition.key = key;
    for (auto& [clustering, row] : rows) partition.rows.push_back(std::move(row));
  }
  return partitions;
}

std::string RowCollector::TextSet(const std::vector<std::string>& elements) {
  return data::EncodeSet(Parsed("frozen<set<text>>"), {elements.begin(), elements.end()});
}

std::string RowCollector::TextList(const std::vector<std::string>& elements) {
  return data::EncodeList({elements.begin(), elements.end()});
}

std::string RowCollector::TextMap(const std::map<std::string, std::string>& entries) {
  return data::EncodeMap(Parsed("frozen<map<text, text>>"), {entries.begin(), entries.end()});
}

}  // namespace tholos::cql
