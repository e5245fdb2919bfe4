// The rows of the answer to a SELECT while they are read, and where it ends:
//
//   a page      at its rows or bytes, or once half of the request's time is over
//   not paged   with the last row; it takes room as it grows (unpaged_room.h)
//   in order    at its rows or bytes, once every partition has been read far enough (sorted_rows.h)
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/time.h"
#include "cql/plan.h"
#include "cql/statements/row_reader.h"
#include "cql/statements/sorted_rows.h"
#include "cql/statements/unpaged_room.h"
#include "data/schema/schema.h"

namespace tholos::cql {

class Answer final : public RewindableTaker {
 public:
  // All outlive it.
  Answer(const Request& request, const data::TableSchema& table, ResultOrder order,
         RowsResult* out);

  // The next row is appended here. If the answer is sorted, Added must follow.
  RowsResult* next() { return sorted_ ? &next_ : out_; }
  // False: the answer is sorted, and needs no later row of that partition.
  bool Added(const SortedRows::Origin& origin);
  // Null unless the statement has ORDER BY over several partitions.
  SortedRows* sorted() { return sorted_ ? &*sorted_ : nullptr; }

  size_t rows() const { return sorted_ ? sorted_->size() : out_->row_count; }
  // A sorted page never is, because what comes first in it may be read last.
  bool IsFull() const {
    return (unpaged_ || !sorted_) && (rows() >= rows_max_ || bytes() >= bytes_max_);
  }
  // The most rows that it may have.
  size_t rows_max() const { return rows_max_; }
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
  bool is_whole() const { return unpaged_ || sorted_; }
  bool InTime() const { return is_whole() || request_.services->clock.Now() < half_time_; }

  // What ended a page that has fewer rows than its page size; empty if it has them all.
  std::string WhyShort() const;

 private:
  size_t bytes() const { return sorted_ ? sorted_->bytes() : out_->rows.size(); }
  size_t PageBytesMax() const;
  bool GrowPage();
  bool TakesMoreAtOnce();

  const Request& request_;
  const bool unpaged_;
  const size_t rows_max_;
  size_t bytes_max_;
  const base::MonotonicTime half_time_;
  RowsResult* const out_;
  RowsResult next_;
  std::optional<SortedRows> sorted_;
  size_t marked_rows_ = 0;
  size_t marked_bytes_ = 0;
  std::shared_ptr<UnpagedRoom::Share> room_;
};

}  // namespace tholos::cql
