// SortedRows: one page of a SELECT with ORDER BY over several partitions. Rows arrive in any order, and it keeps the first ones.
//
// Rows are ordered by the clustering columns up to the last one that ORDER BY names, then by the partition's index in the IN list,
// and then as in their partition. A static row alone comes first, or last if the order is reversed.
//
// A page holds the rows behind its start, up to and including its end. The end is unknown until the page is full, and then only
// moves towards the start. So a row that was once behind the end is never needed again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "cql/analysis/clustering.h"
#include "cql/paging.h"
#include "cql/query_processor.h"
#include "data/schema/schema.h"

namespace tholos::cql {

struct ResultOrder {
  bool sorts() const { return columns > 0; }

  size_t columns = 0;  // The rows of several partitions are sorted by so many clustering columns.
  bool reversed = false;  // It is the table's order backwards.
};

class SortedRows {
 public:
  struct Key {
    bool is_static_row() const { return clustering.empty(); }
    std::string_view prefix() const { return std::string_view(clustering).substr(0, prefix_bytes); }

    std::string clustering;  // encoded
    uint32_t prefix_bytes = 0;
    uint32_t key_index = 0;
  };
  // Where a row, or the first row of a group, was read.
  struct Origin {
    size_t key_index = 0;
    std::string_view clustering;  // It is encoded and well formed, or empty for a static row alone.
    // The read of its partition ends here at a provisional limit.
    bool ends_read = false;
  };

  // `table` outlives it.
  SortedRows(const data::TableSchema& table, ResultOrder order) : table_(table), order_(order) {}

  // The page begins behind `state.after`, and has at most `rows_max` rows, which is positive. kInvalid for a malformed position.
  absl::Status Begin(const PagingState& state, size_t rows_max);
  // No partition gives more than `rows_max` rows over all pages. They are counted in the paging state, since the rows of earlier
  // pages may be gone by now. kInvalid if `state` counts other partitions.
  absl::Status LimitEach(const PagingState& state, size_t partitions, uint32_t rows_max);
  // Of earlier pages and this one. It is empty without LimitEach.
  const std::vector<uint32_t>& rows_given() const { return rows_given_; }
  const std::optional<Key>& start() const { return start_; }
  // Nothing: the page has all rows that were added behind its start.
  const std::optional<Key>& end() const { return end_; }
  // What lies behind the start in a partition, of `selected`, where no slice stands for all rows. Here it stands for none.
  Slices SlicesBehindStart(const Slices& selected, size_t key_index) const;

  // False: the row lies behind the end or its partition's limit, and so does the rest of its partition.
  bool Add(const Origin& origin, std::string bytes);
  size_t size() const { return size_; }
  // With the rows' keys.
  size_t bytes() const { return bytes_; }
  // Ends the page with the row that reaches so many bytes.
  void EndAtBytes(size_t bytes_max);

  void Mark() { marked_ = added_; }
  // Removes the rows that were added since the mark.
  void Rewind();
  // Returns the partitions, ascending, whose reads have ended before the page does. Their rows are removed, to be read again.
  std::vector<size_t> TakeUnfinished();
  // Rows were deleted before they were read again, so that the page is shorter than it has to be.
  bool has_lost_rows() const {
    return end_.has_value() && size_ < (ended_by_bytes_ ? 1 : rows_max_);
  }
  // Forgets the rows and the end.
  void Clear();

  // Afterwards size() and bytes() still describe the page.
  void MoveTo(RowsResult* out);

 private:
  struct Row {
    size_t counted_bytes() const { return key.clustering.size() + bytes.size(); }

    Key key;
    std::string bytes;
    uint64_t number = 0;  // in the order of arrival
    bool ends_read = false;
  };

  Key KeyOf(const Origin& origin) const;
  bool IsBefore(const Key& a, const Key& b) const;
  auto RowOrder() const {
    return [this](const Row& a, const Row& b) { return IsBefore(a.key, b.key); };
  }
  // Ends the page with its last row, after those that exceed a limit were dropped.
  void EndAtLimits(size_t bytes_max);
  // Takes the row out of the counts.
  void Forget(const Row& row);
  template <typename Predicate>
  void RemoveIf(Predicate is_removed);

  const data::TableSchema& table_;
  const ResultOrder order_;
  size_t rows_max_ = 0;
  uint32_t partition_rows_max_ = 0;
  std::vector<uint32_t> rows_given_;
  std::optional<Key> start_;
  bool start_lacks_columns_ = false;  // as a row of a compact table can
  std::optional<Key> end_;
  bool ended_by_bytes_ = false;
  // Once the page has an end, it is a heap with the last row in front. Until then it is in the order of arrival.
  std::vector<Row> rows_;
  size_t size_ = 0;
  size_t bytes_ = 0;
  uint64_t added_ = 0;
  uint64_t marked_ = 0;
};

}  // namespace tholos::cql
