#include "cli/load/row_batches.h"

#include <algorithm>
#include <optional>
#include <unordered_map>
#include <utility>

#include "absl/status/statusor.h"
#include "base/checksum.h"

namespace tholos::cli {
namespace {

// Returns the bytes that a node makes of a key column's value, or nothing for null or a malformed one.
data::Value NormalKeyValue(const RowKeys::Column& column, const std::vector<data::Value>& values) {
  const data::Value& value = values[column.index];
  if (!value.has_value() || column.type.is_simple()) return value;
  absl::StatusOr<std::string> normal = column.type.Normalize(*value);
  return normal.ok() ? data::Value(*std::move(normal)) : std::nullopt;
}

// Rows with different static values overwrite each other throughout their partition, so they all get one key.
void JoinRowsWithDifferentStatics(std::vector<LoadRow>& window) {
  std::unordered_map<std::string_view, uint64_t> statics;  // 0: they differ
  for (const LoadRow& row : window) {
    if (row.statics == 0) continue;
    uint64_t& known = statics.try_emplace(row.partition, row.statics).first->second;
    if (known != row.statics) known = 0;
  }
  if (statics.empty()) return;
  for (LoadRow& row : window)
    if (const auto known = statics.find(row.partition);
        known != statics.end() && known->second == 0)
      row.key = row.partition;
}

// The token is copied so that most comparisons of a sort do not follow the pointer.
struct RowByToken {
  data::Token token;
  LoadRow* row;

  bool operator<(const RowByToken& other) const {
    if (token != other.token) return token < other.token;
    const int order = row->key.compare(other.row->key);
    return order != 0 ? order < 0 : row < other.row;
  }
};

}  // namespace

void RowKeys::Set(const std::vector<data::Value>& values, LoadRow* row) const {
  std::string key;
  for (const Column& column : partition_) {
    const data::Value value = NormalKeyValue(column, values);
    if (!value.has_value()) return;
    if (partition_.size() == 1) {
      key = *value;
      break;
    }
    // This is the format of data::EncodePartitionKey.
    key += static_cast<char>(value->size() >> 8);
    key += static_cast<char>(value->size());
    key += *value;
    key += '\0';
  }
  if (key.empty()) return;
  const data::Token token = data::TokenOf(key);
  row->token = token;
  for (const Column& column : statics_) {
    const data::Value& value = values[column.index];
    if (value.has_value()) row->statics = base::Checksum64(*value, row->statics + column.index) | 1;
  }
  if (!statics_.empty()) row->partition = key;
  for (const Column& column : clustering_) {
    const data::Value value = NormalKeyValue(column, values);
    if (!value.has_value() || !column.type.Validate(*value).ok()) return;
    // Different bytes can be one clustering key, as with the decimals 1.0 and 1.00.
    if (!value->empty()) column.type.AppendComparable(*value, /*descending=*/false, &key);
  }
  row->key = std::move(key);
}

size_t BatchedBytes(const LoadRow& row, size_t columns) {
  // A node adds 12 bytes for the row and for each cell, where the values have 4 for each length. It also adds
  // some for each element of a collection, which the margin below its limit has to cover.
  return row.values.size() + 8 * columns + 12;
}

BatchPlan PlanBatches(std::vector<LoadRow>& window, size_t columns, BatchBounds bounds) {
  JoinRowsWithDifferentStatics(window);
  std::vector<RowByToken> sorted;
  sorted.reserve(window.size());
  for (LoadRow& row : window) sorted.push_back({row.token, &row});
  std::sort(sorted.begin(), sorted.end());

  BatchPlan plan;
  std::vector<LoadRow*> batch;
  size_t batch_bytes = 0;
  const auto end_batch = [&] {
    if (batch.size() == 1) plan.singles.push_back(batch[0]);
    if (batch.size() > 1) plan.batches.push_back(batch);
    batch.clear();
    batch_bytes = 0;
  };
  const LoadRow* previous = nullptr;
  for (const auto& [token, row] : sorted) {
    const bool repeats =
        previous != nullptr && previous->token == token && previous->key == row->key;
    previous = row;
    const size_t bytes = BatchedBytes(*row, columns);
    if (repeats || row->key.empty() || row->only_statics || bytes > bounds.bytes_max) {
      plan.singles.push_back(row);
      continue;
    }
    if (batch.size() >= bounds.rows_max || batch_bytes + bytes > bounds.bytes_max) end_batch();
    batch.push_back(row);
    batch_bytes += bytes;
  }
  end_batch();
  std::sort(plan.singles.begin(), plan.singles.end());
  return plan;
}

}  // namespace tholos::cli
