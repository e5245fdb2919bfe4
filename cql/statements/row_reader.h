// Reads the rows of a SELECT, one coordinator page after another, and stops when asked to: the
// partitions of IN lists in turn or a range of tokens, with filters, LIMIT and PER PARTITION LIMIT.
//
// The reader keeps its place as a PagingState, moved forward with each row that was considered, so
// that it can stop behind any row and another reader goes on from there.
//
// PER PARTITION LIMIT goes down to the replicas, except with filters (which come after the read). A
// replica counts from where it is asked to start, so in the middle of a partition it may give more
// than is left of the limit; the reader counts itself.
//
// With filters or groups, nobody knows how many rows the answer needs. The first reads follow an estimate, and later ones grow
// geometrically, so the rows that are read stay within a constant factor of those that are needed.
//
// Two reads of one partition could see half of a write. So if the caller wants more of a partition than a read has
// brought, an isolating reader takes those rows back and reads the partition again with higher limits.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "coordinator/coordinator.h"
#include "cql/analysis/clustering.h"
#include "cql/analysis/restrictions.h"
#include "cql/paging.h"
#include "cql/plan.h"
#include "cql/statements/filtered_read.h"
#include "cql/statements/moving_rows.h"
#include "data/read.h"

namespace tholos::cql {

// What takes rows, and can give back those of a partition.
class RewindableTaker {
 public:
  // The next rows are the first that it gets of their partition.
  virtual absl::Status Mark() = 0;
  // Forgets the rows since the mark.
  virtual void Rewind() = 0;

 protected:
  ~RewindableTaker() = default;
};

struct RowReaderOptions {
  TablePtr table;
  bool by_key = false;  // the partitions of `keys`, else of `range`
  absl::InlinedVector<data::DecoratedKey, 1> keys;
  data::TokenRange range;
  Slices slices;  // empty: all rows
  bool reversed = false;
  std::vector<BoundFilter> filters;
  // Only what this finds; of a range whatever the slices are.
  std::optional<coordinator::IndexCondition> index;
  // If set, the replicas apply filters to the range and return only some columns.
  std::optional<FilteredRead> at_replicas;
  // Everything may be read instead, while the index is not there yet.
  bool may_scan = false;
  std::optional<uint32_t> per_partition_limit;
  // If not 0, Read is given a number of matching rows or of groups, and each is expected to take so many rows.
  uint32_t rows_per_result = 0;
  // A partition is expected to be done with after so many rows. Reads ask for no more, and the reader raises it when it is too few.
  uint32_t partition_rows = UINT32_MAX;
  // A partition without rows, but with a static row, gives a row: not if clustering columns are
  // restricted.
  bool static_rows_alone = true;
  // Whether anybody looks at RowView::clustering.
  bool decode_clustering = true;
  // Rows count against the limits (state.remaining, per_partition_limit); else the taker counts.
  bool counts_rows = true;
  // If set, the taker and the filters use no other static or regular column, and replicas need not send their values.
  std::optional<data::ReadCommand::Columns> columns;
  std::vector<data::ElementSlice> elements;  // ReadCommand::elements
  // The taker also accepts RowView::cells instead of RowView::row. There must be no filter.
  bool takes_encoded_rows = false;
  // If set, the taker appends its rows here, and the reader reserves memory for each page.
  std::string* output = nullptr;
  // Set for a materialized view whose rows can move. The taker then gets some rows out of order.
  MovingRows* moving = nullptr;
  // The rows of each partition of `keys` come from one read, up to data::kIsolatedBytesMax. It has no effect with an index.
  bool isolates = false;
  // Without it, an isolating reader asks for all rows at once.
  RewindableTaker* rewindable = nullptr;
  // The bytes_limit of its first read of a partition.
  uint64_t first_bytes = data::kIsolatedBytesMax;
};

class RowReader {
 public:
  // Long loops read the clock after this many rows.
  static constexpr uint64_t kRowsBetweenChecks = 128;

  explicit RowReader(Request& request) : request_(request) {}
  RowReader(const RowReader&) = delete;
  // Adds to Request::work, also after an error.
  ~RowReader();

  // To be set before the first Read; `state` is where it starts.
  RowReaderOptions& options() { return options_; }

  // What is said of a row.
  enum class Next : uint8_t {
    kMore,
    kStop,           // the row was the last of this page
    kStopBefore,     // the row before it was: the next page begins with this one
    kSkipPartition,  // go on behind the row's partition
  };
  using Taker = absl::FunctionRef<Next(const RowView&)>;

  // Reads one page of at most `rows` rows (of the first partitions of an IN list, one each, side by
  // side, which share the bytes of one page) and calls `take` for the rows that count. False when
  // there are no more. A partition with more than its share is read on alone by the next call.
  base::Task<absl::StatusOr<bool>> Read(uint32_t rows, Taker take);

  // Begins again at the first key. The keys, slices and limits of the options may have changed.
  void Restart();

  // For a taker: the encoded clustering key of its row. It is empty for a static row alone.
  std::string_view clustering() const { return clustering_; }
  // Nothing is left to read.
  bool done() const { return done_; }
  bool isolates() const { return options_.isolates && !options_.index.has_value(); }
  // All of the largest isolated read was taken, so further rows of its partition would be of a later state.
  bool is_at_isolation_limit() const {
    return ran_out_ && !mark_.has_value() && !PartitionIsFull();
  }
  // Rows looked at so far, filtered ones included.
  uint64_t considered() const { return considered_; }
  // Tombstones that were read beside them (coordinator::ReadPage).
  uint64_t tombstones() const { return tombstones_; }
  // The partition among `keys` that had the most of them.
  const data::DecoratedKey& key_of_most_tombstones() const { return most_tombstones_.second; }
  // Rows that have passed the filters, also those that the replicas have found beyond the last one that was taken.
  uint64_t matches() const {
    return std::max(matched_, options_.at_replicas ? options_.at_replicas->matches() : 0);
  }
  void AddTombstones(uint64_t count) { tombstones_ += count; }
  const PagingState& state() const { return state_; }
  PagingState& state() { return state_; }

 private:
  static constexpr size_t kPartitionsAtATimeMax = coordinator::Coordinator::kReadsAtOnceMax;
  // kStoppedBehind: the taker has had the row at which it stopped.
  enum class Taken : uint8_t { kToTheEnd, kStoppedBehind, kStoppedBefore, kSkipped, kPaused };
  // `ahead`: for the partition so many places behind the current one in the IN list.
  data::ReadCommand NextCommand(size_t ahead = 0) const;
  uint32_t RowsFor(uint32_t results) const;
  uint32_t RowLimit(uint32_t rows) const;
  bool ReplicasCountRows() const {
    return options_.per_partition_limit && options_.filters.empty() && options_.counts_rows;
  }
  uint32_t PartitionLimit() const;
  void RaisePartitionRows();
  bool IsCutAtEstimate() const;
  absl::Status MarkIfPart(const coordinator::ReadPage& page);
  void Rewind();
  size_t PartitionsAtATime(uint32_t rows) const;
  base::Task<coordinator::ReadPages> FetchMany(size_t partitions);
  base::Task<absl::StatusOr<coordinator::ReadPage>> Fetch(data::ReadCommand command);
  base::Task<absl::StatusOr<coordinator::ReadPage>> Find(data::ReadCommand command);
  base::Task<absl::StatusOr<coordinator::ReadPage>> FetchFiltered(uint32_t results);
  absl::StatusOr<bool> TakePage(coordinator::ReadPage&& page, Taker take);
  base::Task<absl::StatusOr<bool>> TakeLargePage(coordinator::ReadPage page, Taker take);
  void BeginPage(const coordinator::ReadPage& page);
  base::Task<absl::Status> TakeAhead(std::vector<absl::StatusOr<coordinator::ReadPage>> pages,
                                     Taker take);
  // `Rows` is one of page_rows.h.
  template <typename Rows>
  absl::StatusOr<bool> TakeRows(Rows& rows, std::optional<data::Position>& next, Taker take);
  template <typename Rows>
  absl::StatusOr<Taken> TakePartition(Rows& rows, Taker take);
  coordinator::RequestOptions Routing() const;
  // Not the rest of a partition that is too large for it.
  bool ReadsIsolated() const { return isolates() && !beyond_isolation_; }
  Next TakeRow(const RowView& view, Taker take);
  Next TakeMovingRow(const data::DecoratedKey& key, std::string_view clustering,
                     const RowView& view, Taker take);
  // False: the taker has stopped. The place stays, so the next read finds the other rows again.
  absl::StatusOr<bool> TakeLateRows(const coordinator::ReadPage& page, Taker take);
  Taken TakeStaticRow(const data::DecoratedKey& key, bool continued, const RowView& view,
                      Taker take);
  // A timeout, with what was read before it.
  absl::Status TooLate(const absl::Status& timeout) const;
  void EndOfTarget();
  bool PartitionIsFull() const {
    return options_.per_partition_limit && state_.partition_rows >= *options_.per_partition_limit;
  }

  Request& request_;
  RowReaderOptions options_;
  PagingState state_;
  uint64_t considered_ = 0;
  uint64_t matched_ = 0;
  uint64_t tombstones_ = 0;
  uint64_t key_tombstones_ = 0;  // of the current key
  std::pair<uint64_t, data::DecoratedKey> most_tombstones_;
  uint32_t row_limit_ = 0;  // of the present read
  uint32_t page_partition_rows_ =
      0;  // The present page has had so many rows of the present partition.
  bool done_ = false;
  uint64_t check_at_ =
      UINT64_MAX;        // With so many rows considered, a large page pauses if the slice is over.
  bool paused_ = false;  // The page stands at a live row that was not taken yet.
  // For an IN list these say how many partitions are read side by side, and whether the present one
  // must first be read on alone.
  size_t at_a_time_ = kPartitionsAtATimeMax;
  bool alone_ = false;
  uint64_t targets_ended_ = 0;
  // The least limits of the next isolated read of the present partition.
  struct Limits {
    uint32_t rows = 0;
    uint64_t bytes = 0;
  };
  Limits raised_;
  // The state before a read that ends inside the present partition, if a larger one is possible.
  struct Mark {
    PagingState state;
    uint64_t considered = 0;
    uint64_t matched = 0;
    uint64_t tombstones = 0;
    uint64_t key_tombstones = 0;
    Limits larger;
  };
  std::optional<Mark> mark_;
  bool ran_out_ = false;  // The taker has had all rows of such a read, and has not stopped.
  bool beyond_isolation_ = false;
  // The present row's key.
  std::string_view clustering_;
  std::vector<std::string> partition_values_;
  std::vector<std::string> clustering_values_;
};

}  // namespace tholos::cql
