#include "watch/row_format.h"

#include <algorithm>
#include <limits>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/rows.h"

namespace tholos::watch {
namespace {

void SetExpiry(const data::Row& row, int64_t now_seconds, Change* change) {
  int64_t first = data::kNoExpiry;
  int64_t last = row.liveness.LiveAt(now_seconds) ? row.liveness.expires_at : 0;
  for (const data::Cell& cell : row.cells) {
    if (!cell.LiveAt(now_seconds)) continue;
    const int64_t expiry = cell.expiring() ? cell.local_seconds : data::kNoExpiry;
    first = std::min(first, expiry);
    last = std::max(last, expiry);
  }
  first = std::min(first, last);
  change->first_expiry = first == data::kNoExpiry ? 0 : first;
  change->row_expiry = last == data::kNoExpiry ? 0 : last;
}

// A bound is a clustering prefix, followed by 0xFF or 0x00 if it lies after the prefix's rows (data/key.h).
bool DecodeBound(const data::TableSchema& table, std::string_view bytes, bool is_end,
                 RangeBound* bound) {
  if (bytes.empty()) return true;
  for (size_t suffix = 0; suffix <= 2 && suffix < bytes.size(); ++suffix) {
    const size_t size = bytes.size() - suffix;
    if (suffix > 0 && bytes[size] != '\xFF' && bytes[size] != '\0') return false;
    auto values = data::DecodeClustering(table, bytes.substr(0, size));
    if (!values.ok()) continue;
    const bool after =
        suffix > 0 && (bytes[size] == '\xFF' || values->size() == table.clustering_size());
    *bound = {*std::move(values), after == is_end};
    return true;
  }
  return false;
}

}  // namespace

absl::StatusOr<RowFormat> RowFormat::Of(std::shared_ptr<const data::TableSchema> table,
                                        const std::vector<std::string>& names,
                                        uint32_t row_bytes_max) {
  RowFormat format;
  format.row_bytes_max_ = row_bytes_max == 0 ? std::numeric_limits<size_t>::max() : row_bytes_max;
  auto columns = std::make_shared<Columns>();
  const auto add = [&](const data::ColumnSchema& column) {
    format.sources_.push_back(cql::ColumnRef::Of(*table, column));
    columns->all.push_back({table->keyspace, table->name, column.name, column.type});
    if (column.kind == data::ColumnKind::kStatic) columns->static_columns.push_back(column.name);
  };
  for (const data::ColumnSchema& column : table->columns) {
    if (column.is_key() || (names.empty() && column.kind == data::ColumnKind::kStatic)) add(column);
  }
  for (const data::ColumnSchema& column : table->columns) {
    if (names.empty() && column.kind == data::ColumnKind::kRegular) add(column);
  }
  for (const std::string& name : names) {
    const data::ColumnSchema* column = table->Find(name);
    if (column == nullptr)
      return base::InvalidRequest(
          base::StrCat(table->QualifiedName(), " no longer has the column ", name));
    if (std::ranges::count(columns->all, name, &cql::ResultColumn::name) == 0) add(*column);
  }
  columns->partition_key_size = table->partition_key_size();
  columns->clustering_key_size = table->clustering_size();
  format.columns_ = std::move(columns);
  format.table_ = std::move(table);
  return format;
}

absl::StatusOr<Change> RowFormat::Render(Change::Kind kind, const data::Partition& partition,
                                         const data::Row* row, int64_t now_seconds) const {
  THOLOS_ASSIGN_OR_RETURN(const auto key, data::DecodePartitionKey(*table_, partition.key.key));
  THOLOS_ASSIGN_OR_RETURN(const auto clustering,
                          data::DecodeClustering(*table_, row == nullptr ? "" : row->clustering));
  const data::Row* statics = partition.static_row.has_value() ? &*partition.static_row : nullptr;
  const cql::RowView view{
      partition.key.token, &key, row == nullptr ? nullptr : &clustering, statics, row, now_seconds};
  std::string values;
  std::string scratch;
  const size_t key_size = columns_->partition_key_size + columns_->clustering_key_size;
  size_t key_bytes = 0;
  bool too_large = (statics != nullptr && statics->IsEmpty()) ||
                   (row != nullptr && kind != Change::Kind::kDelete && row->IsEmpty());
  for (size_t i = 0; i < sources_.size(); ++i) {
    const std::optional<std::string_view> value = sources_[i].ValueIn(view, &scratch);
    too_large |=
        i >= key_size && value.has_value() && values.size() + value->size() > row_bytes_max_;
    if (too_large && i >= key_size) break;
    value.has_value() ? cql::AppendValue(*value, &values) : cql::AppendNull(&values);
    if (i < key_size) key_bytes = values.size();
  }
  Change change{.kind = too_large ? Change::Kind::kTooLarge : kind};
  if (too_large) {
    values = std::string(values, 0, key_bytes);
    for (size_t i = key_size; i < sources_.size(); ++i) cql::AppendNull(&values);
  } else if (const data::Row* own = row == nullptr ? statics : row) {
    SetExpiry(*own, now_seconds, &change);
  }
  change.row = std::make_shared<const std::string>(std::move(values));
  return change;
}

absl::Status RowFormat::Shorten(int64_t now_seconds, coordinator::ReadPage* page) const {
  size_t left = 512 << 10;
  for (auto partition = page->partitions.begin(); partition != page->partitions.end();
       ++partition) {
    if (partition->rows.size() <= 1) continue;
    THOLOS_ASSIGN_OR_RETURN(const Change shared,
                            Render(Change::Kind::kStatic, *partition, nullptr, now_seconds));
    if (const size_t fitting = 1 + left / shared.row->size(); fitting < partition->rows.size()) {
      partition->rows.resize(fitting);
      page->next = data::Position{partition->key, partition->rows.back().clustering};
      page->partitions.erase(partition + 1, page->partitions.end());
      break;
    }
    left -= (partition->rows.size() - 1) * shared.row->size();
  }
  return absl::OkStatus();
}

bool RowFormat::SetBounds(const data::Slice& rows, Change* change) const {
  return DecodeBound(*table_, rows.lower, /*is_end=*/false, &change->start) &&
         DecodeBound(*table_, rows.upper, /*is_end=*/true, &change->end);
}

}  // namespace tholos::watch
