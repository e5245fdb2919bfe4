// SELECT with ORDER BY over the partitions of an IN list: a merge that reads about as many rows as it returns.
//
// The first round reads a few rows of each partition. A partition whose last row so far lies inside the page may have more for it.
// The next round reads only those, with four times the limit. It reads them from the page's start again, because the rows of one
// partition must come from one read.
//
//   LIMIT 3     round 1     round 2
//   a           1           1 2 9 12     After round 1 the page ends at 7, and after round 2 at 4.
//   b           4           4 8
//   c           7           not read
//   d, e, ...   10, 11      not read
//
// A round reads at most four rows for each of the page. With the paging state, a later page seeks to its start in every partition.
// A group can begin before that start, so pages of groups read each partition from its beginning.
#include <algorithm>
#include <numeric>
#include <span>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "cql/statements/grouper.h"
#include "cql/statements/select_plan.h"

namespace tholos::cql {

class SelectPlan::SortedRead {
 public:
  SortedRead(const SelectPlan& plan, Reading& reading, size_t rows_max)
      : plan_(plan),
        reading_(reading),
        reader_(reading.reader),
        options_(reading.reader.options()),
        sorted_(*reading.answer.sorted()),
        rows_max_(static_cast<uint32_t>(std::min<size_t>(rows_max, kNoLimit))),
        selected_(options_.slices),
        per_partition_limit_(options_.per_partition_limit.value_or(kNoLimit)),
        static_rows_alone_(options_.static_rows_alone),
        keys_(std::exchange(options_.keys, {})),
        all_(keys_.size()) {
    std::iota(all_.begin(), all_.end(), 0);
    options_.first_bytes = reading.answer.BytesToRead();
  }
  SortedRead(const SortedRead&) = delete;
  // The reader reports the partitions that it has passed.
  ~SortedRead() {
    options_.keys = std::move(keys_);
    reader_.state().key_index = static_cast<uint32_t>(options_.keys.size());
  }

  base::Task<absl::Status> Run() {
    if (plan_.makes_groups()) {
      plan_.PlanEstimates(reading_, std::min(per_partition_limit_, rows_max_));
      // The grouper would count the groups of earlier pages as they are now.
      if (sorted_.start().has_value()) options_.per_partition_limit.reset();
      grouper_.emplace(plan_.MakeGrouper(reading_));
      THOLOS_CO_RETURN_IF_ERROR(grouper_->Start(std::move(reading_.evaluation), reading_.request));
      options_.rewindable = &*grouper_;
    } else {
      projection_ = plan_.PlanProjection(reading_);
      options_.rewindable = &reading_.answer;
    }
    // Rows that were deleted between two rounds leave a gap, which a single round cannot have.
    for (bool first = true; first || sorted_.has_lost_rows(); first = false) {
      sorted_.Clear();
      THOLOS_CO_RETURN_IF_ERROR(co_await (grouper_ ? ReadGroups() : ReadRows(/*in_rounds=*/first)));
    }
    co_return absl::OkStatus();
  }

 private:
  static constexpr uint32_t kNoLimit = UINT32_MAX;
  using Next = RowReader::Next;

  base::Task<absl::Status> ReadGroups() {
    THOLOS_CO_RETURN_IF_ERROR(co_await ReadPartitions(all_, selected_));
    co_return grouper_->Finish();
  }

  base::Task<absl::Status> ReadRows(bool in_rounds) {
    const std::optional<SortedRows::Key>& start = sorted_.start();
    has_rows_.assign(keys_.size(), false);
    options_.static_rows_alone = static_rows_alone_;
    // A partition that has only rows before the start would look like a static row alone.
    const bool cuts_slices = start.has_value() && (options_.reversed || !start->is_static_row());
    if (cuts_slices) options_.static_rows_alone = false;
    THOLOS_CO_RETURN_IF_ERROR(co_await (options_.moving ? ReadMovingRows() : Merge(in_rounds)));
    if (!cuts_slices || !options_.reversed || !static_rows_alone_ || sorted_.end().has_value() ||
        std::ranges::count(options_.table->columns, data::ColumnKind::kStatic,
                           &data::ColumnSchema::kind) == 0)
      co_return absl::OkStatus();
    options_.static_rows_alone = only_static_rows_ = true;
    SetLimit(1, 1);
    const absl::Status read = co_await ReadPartitions(all_, selected_);
    only_static_rows_ = false;
    co_return read;
  }

  base::Task<absl::Status> Merge(bool in_rounds) {
    const uint32_t most = std::min(per_partition_limit_, rows_max_);
    // With a filter, a few rows can cost as much as all.
    uint64_t each = in_rounds && options_.filters.empty() && rows_max_ != kNoLimit
                        ? 1 + (uint64_t{2} * rows_max_ / keys_.size())
                        : most;
    for (std::vector<size_t> partitions = all_; !partitions.empty(); each *= 4) {
      SetLimit(static_cast<uint32_t>(std::min<uint64_t>(each, most)), most);
      THOLOS_CO_RETURN_IF_ERROR(co_await ReadFromStart(partitions));
      if (reading_.request.services->faults.Has("merge_has_one_round")) break;
      partitions = sorted_.TakeUnfinished();
    }
    co_return absl::OkStatus();
  }

  // MovingRows takes each row once, and needs all keys. So a view has one round, with the widest slices of any partition.
  base::Task<absl::Status> ReadMovingRows() {
    // Those slices can hold rows of earlier pages.
    const uint32_t each = sorted_.start().has_value() ? kNoLimit : per_partition_limit_;
    SetLimit(each, each);
    plan_.PlanEstimates(reading_,
                        std::min<uint64_t>(per_partition_limit_, uint64_t{rows_max_} + 1));
    const Slices slices = sorted_.SlicesBehindStart(selected_, keys_.size());
    co_return slices.empty() ? absl::OkStatus() : co_await ReadPartitions(all_, slices);
  }

  // The partitions before the start's, that one, and those behind it each have their own slices.
  base::Task<absl::Status> ReadFromStart(std::span<const size_t> partitions) {
    const std::optional<SortedRows::Key>& start = sorted_.start();
    const auto side_of = [&start](size_t key) {
      return start.has_value() ? key <=> start->key_index : std::strong_ordering::equal;
    };
    while (!partitions.empty()) {
      const auto side = side_of(partitions.front());
      const auto run = partitions.first(std::ranges::count(partitions, side, side_of));
      const Slices slices = sorted_.SlicesBehindStart(selected_, run.front());
      if (!slices.empty()) THOLOS_CO_RETURN_IF_ERROR(co_await ReadPartitions(run, slices));
      partitions = partitions.subspan(run.size());
    }
    co_return absl::OkStatus();
  }

  // No partition can have more than `most` rows in the page.
  void SetLimit(uint32_t each, uint32_t most) {
    options_.per_partition_limit = each;
    provisional_limit_ = each < most ? each : kNoLimit;
    plan_.PlanEstimates(reading_, each);
  }

  base::Task<absl::Status> ReadPartitions(std::span<const size_t> partitions,
                                          const Slices& slices) {
    partitions_ = partitions;
    for (const size_t i : partitions) options_.keys.push_back(std::move(keys_[i]));
    options_.slices = slices == Slices(1) ? Slices() : slices;
    reader_.Restart();
    const absl::Status read = co_await ReadToTheEnd();
    for (size_t i = 0; i < partitions.size(); ++i)
      keys_[partitions[i]] = std::move(options_.keys[i]);
    options_.keys.clear();
    co_return read;
  }

  base::Task<absl::Status> ReadToTheEnd() {
    Answer& answer = reading_.answer;
    const auto take = [this](const RowView& view) {
      return grouper_ ? grouper_->Take(view) : TakeRow(view);
    };
    // A read that ends at its row limit would break up its batch.
    const uint32_t each = options_.per_partition_limit.value_or(kNoLimit);
    const uint32_t rows =
        each == kNoLimit ? kPageRowsDefault : std::max(kPageRowsDefault, each + 1);
    while (!reader_.done()) {
      THOLOS_CO_RETURN_IF_ERROR(answer.HoldRows());
      THOLOS_CO_RETURN_IF_ERROR((co_await reader_.Read(rows, take)).status());
      THOLOS_CO_RETURN_IF_ERROR(grouper_ ? grouper_->status() : status_);
      if (answer.IsFull()) THOLOS_CO_RETURN_IF_ERROR((co_await answer.MayGrow()).status());
    }
    co_return absl::OkStatus();
  }

  Next TakeRow(const RowView& view) {
    const size_t key = partitions_[reader_.state().key_index];
    const bool is_row = view.clustering != nullptr;
    if (only_static_rows_ && (is_row || has_rows_[key])) return Next::kSkipPartition;
    has_rows_[key] = is_row;
    status_ = plan_.AppendRow(reading_, projection_, view);
    if (!status_.ok()) return Next::kStop;
    const bool ends_read = is_row && reader_.state().partition_rows == provisional_limit_;
    if (!reading_.answer.Added({key, reader_.clustering(), ends_read})) return Next::kSkipPartition;
    return reading_.answer.StopsReader(reader_.isolates()) ? Next::kStop : Next::kMore;
  }

  const SelectPlan& plan_;
  Reading& reading_;
  RowReader& reader_;
  RowReaderOptions& options_;
  SortedRows& sorted_;
  const uint32_t rows_max_;
  // These are the statement's. The reader's options have those of the present read.
  const Slices selected_;
  const uint32_t per_partition_limit_;
  const bool static_rows_alone_;
  decltype(RowReaderOptions::keys) keys_;
  std::vector<size_t> all_;
  std::optional<Grouper> grouper_;
  const Projection* projection_ = nullptr;

  std::span<const size_t> partitions_;  // The reader has their keys.
  uint32_t provisional_limit_ = kNoLimit;
  bool only_static_rows_ = false;
  std::vector<bool> has_rows_;
  absl::Status status_;
};

base::Task<absl::Status> SelectPlan::ReadSorted(ReadingPtr reading) const {
  PlanColumns(*reading);
  SortedRows& sorted = *reading->answer.sorted();
  PagingState state = reading->reader.state();
  const size_t rows_max =
      std::min<uint64_t>(reading->answer.rows_max(), state.remaining.value_or(UINT64_MAX));
  if (rows_max == 0) co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR(sorted.Begin(state, rows_max));
  const RowReaderOptions& options = reading->reader.options();
  // A partition's only group must not come again after its first row was deleted.
  const bool has_one_group = spec_.grouping && spec_.grouping->is_by_partition();
  if (const std::optional<uint32_t> each = has_one_group ? 1 : options.per_partition_limit)
    THOLOS_CO_RETURN_IF_ERROR(sorted.LimitEach(state, options.keys.size(), *each));
  {
    SortedRead read(*this, *reading, rows_max);
    THOLOS_CO_RETURN_IF_ERROR(co_await read.Run());
  }
  sorted.MoveTo(reading->out);
  if (state.remaining) *state.remaining -= sorted.size();
  if (const std::optional<SortedRows::Key>& end = sorted.end();
      end && state.remaining != uint64_t{0}) {
    state.key_index = end->key_index;
    state.after = data::Position{options.keys[end->key_index]};
    state.rows_given = sorted.rows_given();
    if (!end->is_static_row()) state.after->clustering = end->clustering;
    reading->out->paging_state = EncodePagingState(state, paging_seed());
  }
  if (!makes_groups()) NoteRowsRead(*reading);
  Report(*reading);
  co_return absl::OkStatus();
}

}  // namespace tholos::cql
