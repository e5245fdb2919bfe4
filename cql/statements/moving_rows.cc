#include "cql/statements/moving_rows.h"

#include <algorithm>
#include <set>

#include "base/check.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "cql/statements/row_reader.h"
#include "data/partition_reader.h"

namespace tholos::cql {
namespace {

constexpr size_t kMovingBytesMax = 12 << 20;
constexpr size_t kTakenRowBytes = 12;

// Whether different partitions can have equal values here, such as 1.0 and 1.00.
bool IsAmbiguousKey(const data::ColumnSchema& column) {
  using enum data::TypeId;
  return column.kind == data::ColumnKind::kPartitionKey &&
         (!column.type.is_simple() ||
          std::ranges::count(std::array{kDecimal, kVarint, kFloat, kDouble, kBoolean},
                             column.type.id()) > 0);
}

}  // namespace

std::unique_ptr<MovingRows> MovingRows::For(const data::View& view, Input input) {
  if (!view.by_column.has_value()) return nullptr;
  const size_t column =
      std::ranges::find_if(
          view.sources, [&view](size_t source) { return !view.table->columns[source].is_key(); }) -
      view.sources.begin();
  if (column < view.shown->partition_key_size() && input.options.by_key &&
      input.options.keys.size() <= 1)
    return nullptr;
  return std::make_unique<MovingRows>(view, std::move(input), column);
}

MovingRows::MovingRows(const data::View& view, Input input, size_t column)
    : input_(std::move(input)),
      column_(column),
      keeps_key_bytes_(view.keeps_key_bytes ||
                       std::ranges::none_of(view.table->columns, IsAmbiguousKey)) {}

std::optional<size_t> MovingRows::KeyIndexOf(const data::DecoratedKey& key) {
  const RowReaderOptions& options = input_.options;
  if (!options.by_key)
    return options.range.Contains(key.token) ? std::optional<size_t>(0) : std::nullopt;
  if (key_indexes_.empty())
    for (size_t i = 0; i < options.keys.size(); ++i) key_indexes_.emplace(options.keys[i].key, i);
  const auto found = key_indexes_.find(key.key);
  return found == key_indexes_.end() ? std::nullopt : std::optional(found->second);
}

bool MovingRows::IsBefore(std::string_view a, std::string_view b) const {
  return input_.options.reversed ? b < a : a < b;
}

bool MovingRows::HasPassed(const PagingState& state, size_t key_index,
                           const data::Partition& moved) const {
  if (input_.options.by_key && key_index != state.key_index) return key_index < state.key_index;
  if (!state.after.has_value()) return false;
  if (moved.key != state.after->key) return moved.key < state.after->key;
  return !state.after->clustering.has_value() ||
         !IsBefore(*state.after->clustering, moved.rows[0].clustering);
}

bool MovingRows::IsLate(const data::Partition& moved, const PagingState& now) {
  const bool in_present =
      now.after.has_value() && now.after->clustering.has_value() && now.after->key == moved.key;
  if (overflowed_ || (input_.fixed_prefix.has_value() &&
                      (!in_present || column_ < input_.options.table->partition_key_size() +
                                                    *input_.fixed_prefix)))
    return false;
  const std::optional<size_t> index = KeyIndexOf(moved.key);
  const bool late =
      index.has_value() && HasPassed(now, *index, moved) && !HasPassed(input_.start, *index, moved);
  has_late_rows_ |= late;
  return late;
}

void MovingRows::DropOutdated(size_t first_key, int64_t now_seconds,
                              coordinator::ReadPages* pages) {
  std::map<size_t, std::set<std::string_view>> expected;
  for (size_t i = 0; i < pages->size() && (*pages)[i].ok(); ++i) {
    const coordinator::ReadPage& page = *(*pages)[i];
    std::set<std::string_view>& lacking = expected[first_key + i];
    for (data::PartitionReader rows(page.encoded, now_seconds);
         !lacking.empty() && rows.NextPartition();)
      while (rows.NextLiveRow()) lacking.erase(rows.clustering());
    if (!lacking.empty()) {
      pages->resize(i);
      return;
    }
    for (const data::Partition& moved : page.moved)
      if (const auto index = KeyIndexOf(moved.key))
        expected[*index].insert(moved.rows[0].clustering);
  }
}

uint64_t MovingRows::IdOf(const RowView& row) {
  id_bytes_.clear();
  size_t column = 0;
  for (const std::vector<std::string>* values : {row.partition, row.clustering})
    for (const std::string& value : *values)
      if (column++ != column_ || !keeps_key_bytes_) base::PutBytes(&id_bytes_, value);
  return base::ContentHash128(id_bytes_).low;
}

void MovingRows::NoteTaken(uint64_t id, const data::DecoratedKey& key,
                           std::string_view clustering) {
  if (overflowed_) return;
  const bool begins_partition = partitions_.empty() || partitions_.back().key != key;
  if (begins_partition) {
    if (column_ >= input_.options.table->partition_key_size()) taken_.clear();
    if (input_.output == nullptr) partitions_.clear();
    partitions_.push_back({KeyIndexOf(key).value_or(0), key});
  }
  taken_.insert(id);
  if (input_.output != nullptr) {
    rows_.push_back({partitions_.size() - 1, std::string(clustering),
                     rows_.empty() ? 0 : rows_.back().end, input_.output->size()});
    order_bytes_ += sizeof(OutputRow) + clustering.size() +
                    (begins_partition ? sizeof(Partition) + key.key.size() : 0);
  }
  overflowed_ = order_bytes_ + (kTakenRowBytes * taken_.size()) > kMovingBytesMax;
}

void MovingRows::Finish() {
  if (!has_late_rows_ || rows_.empty()) return;
  THOLOS_CHECK(overflowed_ || rows_.back().end == input_.output->size());
  std::ranges::stable_sort(rows_, [this](const OutputRow& a, const OutputRow& b) {
    const auto order = partitions_[a.partition] <=> partitions_[b.partition];
    return std::is_eq(order) ? IsBefore(a.clustering, b.clustering) : std::is_lt(order);
  });
  std::string sorted;
  for (const OutputRow& row : rows_) sorted.append(*input_.output, row.begin, row.end - row.begin);
  input_.output->replace(0, sorted.size(), sorted);
}

}  // namespace tholos::cql
