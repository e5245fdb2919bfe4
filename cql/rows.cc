#include "cql/rows.h"

#include <algorithm>

#include "base/check.h"
#include "base/errors.h"
#include "base/strings.h"

namespace tholos::cql {

bool IsWellFormed(const RowsResult& result) {
  std::string_view rest = result.rows;
  for (uint64_t left = uint64_t{result.row_count} * result.columns->size(); left > 0; --left) {
    if (rest.size() < sizeof(uint32_t)) return false;
    const uint32_t length = base::LoadBigEndian32(&rest.front());
    const size_t size = sizeof(uint32_t) + (length == UINT32_MAX ? 0 : size_t{length});
    if (size > rest.size()) return false;
    rest.remove_prefix(size);
  }
  return rest.empty();
}

void AddRow(const std::vector<data::Value>& row, RowsResult* out) {
  THOLOS_CHECK(row.size() == out->columns->size()) << row.size();
  for (const data::Value& value : row) AppendValue(value, &out->rows);
  ++out->row_count;
}

std::optional<std::string_view> RowsReader::Next() {
  THOLOS_CHECK(rest_.size() >= 4);
  const uint32_t length = base::LoadBigEndian32(rest_.data());
  rest_.remove_prefix(4);
  if (length == 0xFFFFFFFFu) return std::nullopt;
  THOLOS_CHECK(rest_.size() >= length);
  const std::string_view value = rest_.substr(0, length);
  rest_.remove_prefix(length);
  return value;
}

std::vector<std::vector<data::Value>> DecodeRows(const RowsResult& result) {
  std::vector<std::vector<data::Value>> rows(result.row_count);
  RowsReader reader(result);
  for (std::vector<data::Value>& row : rows) {
    row.reserve(result.columns->size());
    for (size_t i = 0; i < result.columns->size(); ++i) row.emplace_back(reader.Next());
  }
  return rows;
}

absl::Status KeepColumns(const ResultReceiver::Columns& first, RowsResult* page) {
  if (first == page->columns || *first == *page->columns) return absl::OkStatus();
  std::vector<size_t> positions;
  for (const ResultColumn& column : *first) {
    const auto found = std::ranges::find(*page->columns, column);
    if (found == page->columns->end())
      return base::InvalidRequest(base::StrCat(
          "column ", column.name, " was dropped or changed while the query ran: run it again"));
    positions.push_back(found - page->columns->begin());
  }
  std::string rows;
  for (const std::vector<data::Value>& row : DecodeRows(*page))
    for (const size_t position : positions) AppendValue(row[position], &rows);
  page->rows = std::move(rows);
  page->columns = first;
  return absl::OkStatus();
}

}  // namespace tholos::cql
