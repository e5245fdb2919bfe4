// The rows of the answer to a SELECT while they are read, and where it ends:
//
//   a page      at its rows or bytes, or once half of the request's time is over
//   not paged   with the last row; it takes room as it grows (unpaged_room.h)
//   in order    with the last row, too: the rows of several partitions are put in the order of their
//               clustering columns when all are there. There is no place in this order from which
//               another page could be read, so all must fit into one, or not be paged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/time.h"
#include "cql/plan.h"
#include "cql/statements/row_reader.h"
#include "cql/statements/unpaged_room.h"
#include "data/schema/schema.h"

namespace tholos::cql {

// ORDER BY over several partitions.
struct ResultOrder {
  std::vector<size_t>
      columns;            // places in the clustering key; none: the rows come as they are read
  bool reversed = false;  // the table's order, backwards
};

class Answer final : public RewindableTaker {
 public:
  // All outlive it.
  Answer(const Request& request, const data::TableSchema& table, const ResultOrder& order,
         RowsResult* out);

  // The next row is appended here, and then said to be there, with the clustering columns (of a
  // group: of its first row); a static row alone has none.
  RowsResult* next() { return sorts() ? &next_ : out_; }
  void Added(const std::vector<std::string>* clustering);

  size_t rows() const { return sorts() ? sorted_.size() : out_->row_count; }
  bool IsFull() const { return rows() >= rows_max_ || bytes() >= bytes_max_; }
  // Whether a reader must stop here. For one that isolates, a full answer grows if it can without waiting, because the rest would
  // come from another read. MayGrow then reserves what an unpaged answer has taken.
  bool StopsReader(bool isolates) { return IsFull() && !(isolates && TakesMoreAtOnce()); }
  // The bytes_limit with which one read of a partition is likely to fill it.
  uint64_t BytesToRead() const;
  absl::Status Mark() override;
  void Rewind() override;
  // This tells whether a full answer goes on all the same. kInvalid or kOverloaded means that it
  // has to, and cannot.
  base::Task<absl::StatusOr<bool>> MayGrow();
  // Call this before anything that may wait. It reserves the rows so far with the receiver, except those that are in the room
  // of unpaged results.
  absl::Status HoldRows() const;
  // The same where a page can end. False: it must, and is full now.
  absl::StatusOr<bool> MayReadOn();
  // Counts other memory of the statement with that of unpaged results, as UnpagedRoom::Share::Take.
  base::Task<absl::Status> Reserve(size_t bytes);
  // How many rows to ask for, where there are so many.
  uint32_t RowsWanted() const;
  // It ends with the last row only.
  bool is_whole() const { return unpaged_ || sorts(); }
  bool InTime() const { return is_whole() || request_.services->clock.Now() < half_time_; }

  // What ended a page that has fewer rows than its page size; empty if it has them all.
  std::string WhyShort() const;

  // After the last row. `limit`: of a sorted answer.
  absl::Status Finish(std::optional<uint64_t> limit);

 private:
  struct Row {
    std::vector<std::string> clustering;
    size_t number;  // in the order of reading
    std::string bytes;
  };
  bool sorts() const { return !order_.columns.empty(); }
  size_t bytes() const { return sorts() ? sorted_bytes_ : out_->rows.size(); }
  bool IsBefore(const Row& a, const Row& b) const;
  size_t PageBytesMax() const;
  bool GrowPage();
  bool TakesMoreAtOnce();

  const Request& request_;
  const data::TableSchema& table_;
  const ResultOrder& order_;
  const bool unpaged_;
  const size_t page_rows_;  // of a page
  const size_t rows_max_;
  size_t bytes_max_;
  const base::MonotonicTime half_time_;
  RowsResult* const out_;
  RowsResult next_;
  std::vector<Row> sorted_;
  size_t sorted_bytes_ = 0;
  size_t marked_rows_ = 0;
  size_t marked_bytes_ = 0;
  std::shared_ptr<UnpagedRoom::Share> room_;
};

}  // namespace tholos::cql
