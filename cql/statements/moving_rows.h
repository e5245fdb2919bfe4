// MovingRows lets one page of a SELECT on a materialized view have each row once, although keys change between its reads. It remembers
// the rows that were taken, picks those that have moved into the part that was read, and puts them into their place in the result.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "base/time.h"
#include "coordinator/coordinator.h"
#include "cql/analysis/row_view.h"
#include "cql/paging.h"
#include "data/schema/views.h"

namespace tholos::cql {

struct RowReaderOptions;

class MovingRows {
 public:
  struct Input {
    const RowReaderOptions& options;
    PagingState start;
    base::MonotonicTime began;
    // If set, the statement cannot return to an earlier partition, or to other values of so many clustering columns.
    std::optional<size_t> fixed_prefix = std::nullopt;
    std::string* output =
        nullptr;  // If set, each row that is taken is appended here, and Finish sorts them.
  };
  // Returns null if no row can move within what the statement reads.
  static std::unique_ptr<MovingRows> For(const data::View& view, Input input);
  // `column` is the index of the changing one in the view's primary key.
  MovingRows(const data::View& view, Input input, size_t column);

  base::MonotonicTime began() const { return input_.began; }

  // Whether this element of ReadPage::moved belongs to the page, and lies before `now`.
  bool IsLate(const data::Partition& moved, const PagingState& now);
  // `pages` are of the keys from `first_key` on, and were read side by side. Drops them from the first that lacks a row which has moved there.
  void DropOutdated(size_t first_key, int64_t now_seconds, coordinator::ReadPages* pages);

  uint64_t IdOf(const RowView& row);
  bool WasTaken(uint64_t id) const { return taken_.contains(id); }
  void NoteTaken(uint64_t id, const data::DecoratedKey& key, std::string_view clustering);
  // After the last row.
  void Finish();
  // It has stopped remembering rows, so some may have been missed or repeated.
  bool overflowed() const { return overflowed_; }

 private:
  struct Partition {
    size_t key_index = 0;
    data::DecoratedKey key;
    friend auto operator<=>(const Partition&, const Partition&) = default;
  };
  struct OutputRow {
    size_t partition = 0;  // in partitions_
    std::string clustering;
    size_t begin = 0;
    size_t end = 0;
  };
  // Returns 0 in a scan, and nothing if the statement does not read this partition.
  std::optional<size_t> KeyIndexOf(const data::DecoratedKey& key);
  bool HasPassed(const PagingState& state, size_t key_index, const data::Partition& moved) const;
  bool IsBefore(std::string_view a, std::string_view b) const;

  const Input input_;
  const size_t column_;
  const bool
      keeps_key_bytes_;  // If not, two rows of the table can differ here by the changing column alone.
  absl::flat_hash_map<std::string_view, size_t> key_indexes_;
  absl::btree_set<uint64_t> taken_;
  bool overflowed_ = false;
  bool has_late_rows_ = false;
  std::string id_bytes_;
  std::vector<Partition> partitions_;  // Without an output, it has only the last.
  std::vector<OutputRow> rows_;
  size_t order_bytes_ = 0;  // of these two
};

}  // namespace tholos::cql
