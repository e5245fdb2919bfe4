#include "cql/statements/sorted_rows.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/errors.h"
#include "data/key_parts.h"

namespace tholos::cql {

absl::Status SortedRows::Begin(const PagingState& state, size_t rows_max) {
  THOLOS_CHECK(rows_max > 0);
  rows_max_ = rows_max;
  if (!state.after.has_value()) return absl::OkStatus();
  const std::string clustering = state.after->clustering.value_or("");
  const auto prefix = data::PrefixOfClustering(table_, clustering, order_.columns);
  if (!prefix.ok()) return base::InvalidRequest("the paging state has a malformed clustering key");
  start_ = Key{clustering, static_cast<uint32_t>(prefix->bytes), state.key_index};
  start_lacks_columns_ = prefix->columns < order_.columns;
  return absl::OkStatus();
}

absl::Status SortedRows::LimitEach(const PagingState& state, size_t partitions, uint32_t rows_max) {
  if (!state.rows_given.empty() && state.rows_given.size() != partitions)
    return base::InvalidRequest("the paging state belongs to other values of the partition key");
  partition_rows_max_ = rows_max;
  rows_given_ = state.rows_given;
  rows_given_.resize(partitions);
  return absl::OkStatus();
}

SortedRows::Key SortedRows::KeyOf(const Origin& origin) const {
  const auto prefix = data::PrefixOfClustering(table_, origin.clustering, order_.columns);
  THOLOS_CHECK(prefix.ok()) << "a clustering key that was decoded: " << prefix.status();
  return {std::string(origin.clustering), static_cast<uint32_t>(prefix->bytes),
          static_cast<uint32_t>(origin.key_index)};
}

bool SortedRows::IsBefore(const Key& a, const Key& b) const {
  int order = a.prefix().compare(b.prefix());
  if (order == 0 && a.key_index != b.key_index) return a.key_index < b.key_index;
  if (order == 0) order = a.clustering.compare(b.clustering);
  return order_.reversed ? order > 0 : order < 0;
}

// Of the rows that tie with the start, earlier partitions have given all, and later ones none.
Slices SortedRows::SlicesBehindStart(const Slices& selected, size_t key_index) const {
  Slices all = selected.empty() ? Slices(1) : selected;
  if (!start_.has_value()) return all;
  if (start_->is_static_row()) return order_.reversed ? Slices() : all;
  if (key_index == start_->key_index)
    return data::SlicesBehind(all, start_->clustering, order_.reversed);
  const std::string prefix(start_->prefix());
  const std::string behind_ties = start_lacks_columns_ ? data::Behind(prefix) : prefix + '\xFF';
  const bool has_given_ties = key_index < start_->key_index;
  if (order_.reversed) return Intersect(all, {{.upper = has_given_ties ? prefix : behind_ties}});
  return Intersect(all, {{.lower = has_given_ties ? behind_ties : prefix}});
}

bool SortedRows::Add(const Origin& origin, std::string bytes) {
  Key key = KeyOf(origin);
  if (end_.has_value() && IsBefore(*end_, key)) return false;
  if (start_.has_value() && !IsBefore(*start_, key)) return true;
  if (!rows_given_.empty()) {
    if (rows_given_[key.key_index] >= partition_rows_max_) return false;
    ++rows_given_[key.key_index];
  }
  bytes_ += rows_.emplace_back(std::move(key), std::move(bytes), added_++, origin.ends_read)
                .counted_bytes();
  if (end_.has_value()) std::ranges::push_heap(rows_, RowOrder());
  if (++size_ >= rows_max_) EndAtLimits(SIZE_MAX);
  return true;
}

void SortedRows::Forget(const Row& row) {
  --size_;
  bytes_ -= row.counted_bytes();
  if (!rows_given_.empty()) --rows_given_[row.key.key_index];
}

void SortedRows::EndAtLimits(size_t bytes_max) {
  if (!end_.has_value()) std::ranges::make_heap(rows_, RowOrder());
  while (size_ > rows_max_ || (size_ > 1 && bytes_ - rows_.front().counted_bytes() >= bytes_max)) {
    std::ranges::pop_heap(rows_, RowOrder());
    Forget(rows_.back());
    rows_.pop_back();
  }
  end_ = rows_.front().key;
}

void SortedRows::EndAtBytes(size_t bytes_max) {
  EndAtLimits(bytes_max);
  ended_by_bytes_ = true;
}

template <typename Predicate>
void SortedRows::RemoveIf(Predicate is_removed) {
  for (const Row& row : rows_)
    if (is_removed(row)) Forget(row);
  std::erase_if(rows_, is_removed);
  if (end_.has_value()) std::ranges::make_heap(rows_, RowOrder());
}

void SortedRows::Rewind() {
  const auto is_later = [this](const Row& row) { return row.number >= marked_; };
  if (end_.has_value()) return RemoveIf(is_later);
  for (; !rows_.empty() && is_later(rows_.back()); rows_.pop_back()) Forget(rows_.back());
}

std::vector<size_t> SortedRows::TakeUnfinished() {
  std::vector<size_t> unfinished;
  for (const Row& row : rows_) {
    if (row.ends_read && (!end_.has_value() || IsBefore(row.key, *end_)))
      unfinished.push_back(row.key.key_index);
  }
  if (unfinished.empty()) return unfinished;
  std::ranges::sort(unfinished);
  RemoveIf([&](const Row& row) {
    return std::ranges::binary_search(unfinished, size_t{row.key.key_index});
  });
  return unfinished;
}

void SortedRows::Clear() {
  for (const Row& row : rows_) Forget(row);
  rows_.clear();
  end_.reset();
  ended_by_bytes_ = false;
}

void SortedRows::MoveTo(RowsResult* out) {
  std::ranges::sort(rows_, RowOrder());
  out->rows.reserve(bytes_);
  for (const Row& row : std::exchange(rows_, {})) out->rows += row.bytes;
  out->row_count = static_cast<uint32_t>(size_);
}

}  // namespace tholos::cql
