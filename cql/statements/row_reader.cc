#include "cql/statements/row_reader.h"

#include <algorithm>
#include <utility>

#include "base/async/when_all.h"
#include "base/errors.h"
#include "base/short_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/statements/page_rows.h"
#include "cql/statistics/shard_statistics.h"
#include "cql/system_tables.h"

namespace tholos::cql {
namespace {

// Rows of a read that may all be filtered out.
constexpr uint32_t kFilteredFetchRows = 1000;
constexpr uint32_t kIndexedFetchRows = 200;
// Fewer rows than these cost little beside the read itself.
constexpr uint64_t kFewRows = 16;
// A scan reads whole partitions, so up to this many rows an ordinary read is cheaper.
constexpr uint32_t kRowsBeforeScan = 256;
constexpr size_t kSlicesAtATime = 4096;
constexpr uint64_t kPartitionRowsGuess = 16;

bool IsTimeout(const absl::Status& status) {
  const auto error = base::GetRequestError(status);
  return error.has_value() && error->kind == base::RequestErrorKind::kTimeout;
}

// Functions and filters can make a row costly.
uint64_t RowsBetweenChecks(const RowReaderOptions& options) {
  return RowReader::kRowsBetweenChecks / (options.takes_encoded_rows ? 1 : 8);
}

// OK while somebody waits for the rows.
absl::Status CheckInTime(const Request& request) {
  if (request.services->clock.Now() < request.routing.deadline && !base::StatementIsCancelled())
    return absl::OkStatus();
  return base::MakeRequestError(
      {.kind = base::RequestErrorKind::kTimeout,
       .consistency = std::string(coordinator::ConsistencyName(request.routing.consistency))},
      "the deadline passed before all rows were read");
}

bool IsLarge(const coordinator::ReadPage& page, const RowReaderOptions& options) {
  return page.live_rows() > RowsBetweenChecks(options);
}

bool HasLiveCell(const data::Row& row, int64_t now_seconds) {
  return std::any_of(row.cells.begin(), row.cells.end(),
                     [now_seconds](const data::Cell& cell) { return cell.LiveAt(now_seconds); });
}

}  // namespace

data::ReadCommand RowReader::NextCommand(size_t ahead) const {
  data::ReadCommand command;
  command.table = options_.table->id;
  command.range = options_.range;
  if (options_.by_key) command.key = options_.keys[state_.key_index + ahead];
  command.slices = options_.slices;
  command.reversed = options_.reversed;
  command.after = state_.after;
  command.now_seconds = request_.wall_seconds();
  command.columns = options_.columns;
  command.elements = options_.elements;
  command.row_limit = row_limit_;
  if (ReadsIsolated()) command.bytes_limit = std::max(options_.first_bytes, raised_.bytes);
  command.per_partition_limit = PartitionLimit();
  return command;
}

// How many rows to read for so many results, over all partitions.
uint32_t RowReader::RowsFor(uint32_t results) const {
  if (options_.rows_per_result == 0) return results;
  const uint32_t most = !options_.counts_rows ? kPageRowsDefault
                        : options_.index      ? kIndexedFetchRows
                                              : kFilteredFetchRows;
  const uint64_t expected =
      std::max({uint64_t{results} * options_.rows_per_result, considered_, kFewRows});
  return std::max(results, static_cast<uint32_t>(std::min<uint64_t>(expected, most)));
}

uint32_t RowReader::RowLimit(uint32_t rows) const {
  if (options_.by_key && !ReplicasCountRows()) rows = std::min(rows, options_.partition_rows);
  if (!ReadsIsolated()) return rows;
  return options_.rewindable ? std::max(rows, raised_.rows) : UINT32_MAX;
}

// For one partition, the estimate is the row limit, so that its page says whether there is more.
uint32_t RowReader::PartitionLimit() const {
  if (ReplicasCountRows()) return *options_.per_partition_limit;
  return options_.by_key || options_.moving ? UINT32_MAX : options_.partition_rows;
}

void RowReader::RaisePartitionRows() {
  options_.partition_rows =
      static_cast<uint32_t>(std::min<uint64_t>(uint64_t{4} * options_.partition_rows, UINT32_MAX));
}

// The page may lack later rows of the partition that was just taken, and they are wanted.
bool RowReader::IsCutAtEstimate() const {
  return page_partition_rows_ >= PartitionLimit() && !PartitionIsFull() && state_.after &&
         state_.after->clustering && !request_.services->faults.Has("estimate_taken_for_limit");
}

// `page` is about to be taken.
absl::Status RowReader::MarkIfPart(const coordinator::ReadPage& page) {
  mark_.reset();
  if (!page.ends_inside_partition() || !ReadsIsolated() || options_.rewindable == nullptr)
    return absl::OkStatus();
  Limits larger{row_limit_, std::max(options_.first_bytes, raised_.bytes)};
  if (page.live_rows() >= larger.rows) {
    larger.rows = static_cast<uint32_t>(std::min<uint64_t>(4 * page.live_rows(), UINT32_MAX));
  } else if (larger.bytes < data::kIsolatedBytesMax) {
    larger.bytes = std::min(3 * larger.bytes, data::kIsolatedBytesMax);
  } else {
    return absl::OkStatus();
  }
  THOLOS_RETURN_IF_ERROR(options_.rewindable->Mark());
  mark_ = {state_, considered_, matched_, tombstones_, key_tombstones_, larger};
  return absl::OkStatus();
}

void RowReader::Rewind() {
  if (!mark_.has_value()) {
    beyond_isolation_ = true;
    return;
  }
  // A filter that few rows pass needs many more of them.
  if (Limits& larger = mark_->larger;
      4 * (matched_ - mark_->matched) < considered_ - mark_->considered) {
    larger.rows = static_cast<uint32_t>(std::min<uint64_t>(uint64_t{4} * larger.rows, UINT32_MAX));
    larger.bytes = std::min(3 * larger.bytes, data::kIsolatedBytesMax);
  }
  options_.rewindable->Rewind();
  state_ = std::move(mark_->state);
  considered_ = mark_->considered;
  matched_ = mark_->matched;
  tombstones_ = mark_->tombstones;
  key_tombstones_ = mark_->key_tombstones;
  raised_ = mark_->larger;
  mark_.reset();
}

coordinator::RequestOptions RowReader::Routing() const {
  coordinator::RequestOptions routing = request_.routing;
  routing.encoded = true;
  routing.isolated = ReadsIsolated();
  if (options_.moving) routing.moves_since = options_.moving->began();
  return routing;
}

size_t RowReader::PartitionsAtATime(uint32_t rows) const {
  if (!options_.by_key || state_.after || alone_) return 1;
  const uint64_t guess =
      options_.table->clustering_size() == 0
          ? 1
          : std::min<uint64_t>({kPartitionRowsGuess, row_limit_, PartitionLimit()});
  const uint64_t rows_each =
      targets_ended_ == 0 ? guess : std::max<uint64_t>(1, considered_ / targets_ended_);
  // Each read has a copy of the slices.
  const size_t useful =
      std::min<size_t>(rows / rows_each, kSlicesAtATime / (options_.slices.size() + 1));
  return std::min({at_a_time_, options_.keys.size() - state_.key_index,
                   std::max(useful, coordinator::Coordinator::kReadsAtOnceMin)});
}

base::Task<coordinator::ReadPages> RowReader::FetchMany(size_t partitions) {
  if (!options_.index && !HasOwnReader(*options_.table)) {
    std::vector<coordinator::KeyRead> reads;
    reads.reserve(partitions);
    for (size_t i = 0; i < partitions; ++i) reads.push_back({NextCommand(i)});
    return request_.services->coordinator.ReadMany(std::move(reads), Routing());
  }
  partitions = std::min(partitions, coordinator::Coordinator::kReadsAtOnceMin);
  std::vector<base::Task<absl::StatusOr<coordinator::ReadPage>>> reads;
  for (size_t i = 0; i < partitions; ++i) {
    data::ReadCommand command = NextCommand(i);
    command.bytes_limit = command.bytes_max = command.bytes_limit / partitions;
    reads.push_back(Fetch(std::move(command)));
  }
  return base::WhenAll(std::move(reads));
}

base::Task<absl::StatusOr<coordinator::ReadPage>> RowReader::Fetch(data::ReadCommand command) {
  if (HasOwnReader(*options_.table)) {
    return ReadSystemTable(*options_.table, request_, std::move(command));
  }
  if (options_.index) return Find(std::move(command));
  return request_.services->coordinator.Read(std::move(command), Routing());
}

base::Task<absl::StatusOr<coordinator::ReadPage>> RowReader::Find(data::ReadCommand command) {
  coordinator::Coordinator& coordinator = request_.services->coordinator;
  auto page = co_await coordinator.Find(*options_.index, command, Routing());
  const auto error = base::GetRequestError(page.status());
  const bool failed = error.has_value() && error->kind == base::RequestErrorKind::kFailure;
  if (!failed || !options_.may_scan) co_return page;
  options_.index.reset();
  options_.rows_per_result = kFilteredFetchRows;
  command.row_limit = std::max(command.row_limit, kFilteredFetchRows);
  co_return co_await coordinator.Read(std::move(command), Routing());
}

base::Task<absl::StatusOr<coordinator::ReadPage>> RowReader::FetchFiltered(uint32_t results) {
  data::ReadCommand command = NextCommand();
  const bool needs_few_of_each =
      command.per_partition_limit <= kRowsBeforeScan && considered_ <= kFewRows * matched_;
  if (row_limit_ <= kRowsBeforeScan || needs_few_of_each) return Fetch(std::move(command));
  const bool all_match =
      options_.counts_rows && options_.at_replicas->filter_count() == options_.filters.size();
  const uint32_t wanted = all_match ? results : row_limit_;
  return options_.at_replicas->Fetch(request_, std::move(command), wanted, &considered_);
}

void RowReader::Restart() {
  state_ = {};
  raised_ = {};
  mark_.reset();
  key_tombstones_ = 0;
  done_ = alone_ = ran_out_ = beyond_isolation_ = false;
}

base::Task<absl::StatusOr<bool>> RowReader::Read(uint32_t rows, Taker take) {
  if (options_.by_key && state_.key_index >= options_.keys.size()) done_ = true;
  if (done_) co_return false;
  if (PartitionIsFull() && state_.after) {
    if (options_.by_key) {
      EndOfTarget();
      co_return !done_;
    }
    state_.after->clustering.reset();
  }
  if (considered_ + tombstones_ + targets_ended_ > 0) co_await base::YieldIfDue();
  if (const absl::Status late = CheckInTime(request_); !late.ok()) co_return TooLate(late);
  if (std::exchange(ran_out_, false)) Rewind();
  const uint32_t all_rows = RowsFor(rows);
  row_limit_ = RowLimit(all_rows);
  const size_t partitions = PartitionsAtATime(all_rows);
  if (partitions > 1) {
    at_a_time_ = std::min(2 * at_a_time_, kPartitionsAtATimeMax);
    const absl::Status taken = co_await TakeAhead(co_await FetchMany(partitions), take);
    if (!taken.ok()) co_return taken;
    co_return !done_;
  }
  absl::StatusOr<coordinator::ReadPage> page =
      co_await (options_.at_replicas ? FetchFiltered(rows) : Fetch(NextCommand()));
  if (IsTimeout(page.status())) co_return TooLate(page.status());
  if (!page.ok()) co_return page.status();
  THOLOS_CO_RETURN_IF_ERROR(MarkIfPart(*page));
  const absl::StatusOr<bool> whole = IsLarge(*page, options_)
                                         ? co_await TakeLargePage(*std::move(page), take)
                                         : TakePage(*std::move(page), take);
  if (!whole.ok()) co_return whole.status();
  alone_ = options_.by_key && !*whole;
  co_return !done_;
}

absl::Status RowReader::TooLate(const absl::Status& timeout) const {
  if (considered_ == 0 && tombstones_ == 0) return timeout;
  return base::MakeRequestError(
      *base::GetRequestError(timeout),
      base::StrCat(base::ToStd(timeout.message()), "; ", considered_, " rows and ", tombstones_,
                   " tombstones of ", options_.table->QualifiedName(), " were read until then",
                   request_.unpaged && options_.counts_rows ? ": set a page size" : ""));
}

// Up to a partition that has more than its share. What was read behind it is read again: to keep it
// would be to hold memory while that one waits for some.
base::Task<absl::Status> RowReader::TakeAhead(
    std::vector<absl::StatusOr<coordinator::ReadPage>> pages, Taker take) {
  uint64_t checked = considered_;
  if (options_.moving)
    options_.moving->DropOutdated(state_.key_index, request_.wall_seconds(), &pages);
  for (absl::StatusOr<coordinator::ReadPage>& page : pages) {
    if (IsTimeout(page.status())) co_return TooLate(page.status());
    if (!page.ok()) co_return page.status();
    if (considered_ >= checked + RowsBetweenChecks(options_)) {
      checked = considered_;
      co_await base::YieldIfDue();
    }
    const bool lacks_room = page->needed != 0 || (isolates() && page->ends_inside_partition() &&
                                                  page->live_rows() < row_limit_);
    if (!lacks_room) {
      THOLOS_CO_RETURN_IF_ERROR(MarkIfPart(*page));
      THOLOS_CO_ASSIGN_OR_RETURN(const bool whole,
                                 IsLarge(*page, options_)
                                     ? co_await TakeLargePage(*std::move(page), take)
                                     : TakePage(*std::move(page), take));
      if (whole) continue;
    }
    alone_ = true;
    at_a_time_ = std::max<size_t>(1, std::min(at_a_time_ / 4, pages.size() / 2));
    break;
  }
  co_return absl::OkStatus();
}

void RowReader::BeginPage(const coordinator::ReadPage& page) {
  tombstones_ += page.tombstones;
  key_tombstones_ += page.tombstones;
  if (options_.by_key && page.tombstones > 0 && key_tombstones_ >= most_tombstones_.first)
    most_tombstones_ = {key_tombstones_, options_.keys[state_.key_index]};
  page_partition_rows_ = 0;
  std::optional<data::Timestamp>& newest = request_.newest_read;
  newest = newest && page.newest ? std::max(newest, page.newest) : std::nullopt;
  if (std::string* const output = options_.output; output != nullptr && !page.encoded.empty()) {
    // A row grows by its partition key and by the lengths of its values. Most of a page may also be dead rows.
    constexpr size_t kRowBytesMax = 1024;
    const size_t bytes = output->size() + std::min(page.encoded.view().size() * 5 / 4,
                                                   page.encoded.live_rows * kRowBytesMax);
    if (bytes > output->capacity()) output->reserve(bytes);
  }
}

// True if the page was taken to its end, and was the last of its partition or range.
absl::StatusOr<bool> RowReader::TakePage(coordinator::ReadPage&& page, Taker take) {
  BeginPage(page);
  if (!page.moved.empty()) {
    if (absl::StatusOr<bool> more = TakeLateRows(page, take); !more.value_or(false)) return more;
  }
  if (page.encoded.empty()) {
    DecodedPageRows rows(page.partitions);
    return TakeRows(rows, page.next, take);
  }
  EncodedPageRows rows(page.encoded, request_.wall_seconds(), !options_.takes_encoded_rows);
  return TakeRows(rows, page.next, take);
}

base::Task<absl::StatusOr<bool>> RowReader::TakeLargePage(coordinator::ReadPage page, Taker take) {
  BeginPage(page);
  if (absl::StatusOr<bool> more = TakeLateRows(page, take); !more.value_or(false)) co_return more;
  DecodedPageRows decoded(page.partitions);
  std::optional<EncodedPageRows> encoded;
  if (!page.encoded.empty())
    encoded.emplace(page.encoded, request_.wall_seconds(), !options_.takes_encoded_rows);
  absl::StatusOr<bool> whole;
  check_at_ = considered_;
  do {
    if (paused_) {
      co_await base::NextSlice();
      if (const absl::Status late = CheckInTime(request_); !late.ok()) co_return TooLate(late);
    }
    whole = encoded ? TakeRows(*encoded, page.next, take) : TakeRows(decoded, page.next, take);
  } while (paused_);
  check_at_ = UINT64_MAX;
  co_return whole;
}

template <typename Rows>
absl::StatusOr<bool> RowReader::TakeRows(Rows& rows, std::optional<data::Position>& next,
                                         Taker take) {
  while (paused_ || rows.NextPartition()) {
    THOLOS_ASSIGN_OR_RETURN(const Taken taken, TakePartition(rows, take));
    if (taken == Taken::kPaused) return false;
    if (taken == Taken::kToTheEnd && IsCutAtEstimate()) {
      RaisePartitionRows();
      return false;
    }
    if (taken == Taken::kToTheEnd) continue;
    if (taken == Taken::kSkipped) {
      // Behind the partition, whether the page ends within it or not.
      if (next && next->key == rows.key()) next->clustering.reset();
      if (!options_.by_key) continue;
      EndOfTarget();
      return true;
    }
    const bool last = taken == Taken::kStoppedBehind && rows.AtEnd();
    // As in Cassandra, a full page carries a paging state even if no row follows.
    const bool more_keys = options_.by_key && state_.key_index + 1 < options_.keys.size();
    if (last && !next && more_keys) EndOfTarget();
    return false;
  }
  if (next && !(options_.by_key && PartitionIsFull())) {
    if (!state_.after || state_.after->key != next->key) state_.partition_rows = 0;
    if (next->clustering && !PartitionIsFull()) RaisePartitionRows();
    ran_out_ = ReadsIsolated() && next->clustering.has_value();
    state_.after = std::move(next);
    return false;
  }
  EndOfTarget();
  return true;
}

void RowReader::EndOfTarget() {
  key_tombstones_ = 0;
  raised_ = {};
  ran_out_ = beyond_isolation_ = false;
  ++targets_ended_;
  state_.after.reset();
  state_.partition_rows = 0;
  if (!options_.by_key || ++state_.key_index >= options_.keys.size()) done_ = true;
}

template <typename Rows>
absl::StatusOr<RowReader::Taken> RowReader::TakePartition(Rows& rows, Taker take) {
  const data::DecoratedKey& key = rows.key();
  const bool is_at_row = std::exchange(paused_, false);
  const bool continued = state_.after && state_.after->key == key;
  // A page of an index query can have one partition in several parts.
  if (continued && !state_.after->clustering) return Taken::kToTheEnd;
  if (!continued) state_.partition_rows = 0;
  if (!continued && !is_at_row) page_partition_rows_ = 0;
  THOLOS_RETURN_IF_ERROR(data::DecodePartitionKey(*options_.table, key.key, &partition_values_));
  RowView view{.token = key.token,
               .partition = &partition_values_,
               .static_row = rows.static_row(),
               .now_seconds = request_.wall_seconds()};
  if (!is_at_row && !rows.NextLiveRow()) return TakeStaticRow(key, continued, view, take);
  view.clustering = &clustering_values_;
  std::optional<std::string_view> last;
  Next next = Next::kMore;
  while (!PartitionIsFull()) {
    if (considered_ >= check_at_) {
      check_at_ = considered_ + RowsBetweenChecks(options_);
      paused_ = base::SliceIsOver();
      if (paused_) break;
    }
    if (options_.decode_clustering) {
      THOLOS_RETURN_IF_ERROR(
          data::DecodeClustering(*options_.table, rows.clustering(), &clustering_values_));
    }
    rows.Show(&view);
    clustering_ = rows.clustering();
    next =
        options_.moving ? TakeMovingRow(key, rows.clustering(), view, take) : TakeRow(view, take);
    if (next == Next::kStopBefore) break;
    last = rows.clustering();
    ++page_partition_rows_;
    if (next != Next::kMore || !rows.NextLiveRow()) break;
  }
  if (next == Next::kSkipPartition) {
    state_.after = data::Position{key, std::nullopt};
    return Taken::kSkipped;
  }
  if (last.has_value()) {
    if (!state_.after || !state_.after->clustering) state_.after = data::Position{{}, ""};
    state_.after->key.CopyFrom(key);
    base::AssignShort(*last, &*state_.after->clustering);
  }
  if (next == Next::kMore) return paused_ ? Taken::kPaused : Taken::kToTheEnd;
  return next == Next::kStop ? Taken::kStoppedBehind : Taken::kStoppedBefore;
}

// A partition without live rows.
RowReader::Taken RowReader::TakeStaticRow(const data::DecoratedKey& key, bool continued,
                                          const RowView& view, Taker take) {
  const bool alone = !continued && options_.static_rows_alone && view.static_row != nullptr &&
                     HasLiveCell(*view.static_row, view.now_seconds);
  clustering_ = {};
  const Next next = alone ? TakeRow(view, take) : Next::kMore;
  if (next == Next::kStopBefore) return Taken::kStoppedBefore;
  state_.after = data::Position{key, std::nullopt};
  if (next == Next::kSkipPartition) return Taken::kSkipped;
  return next == Next::kStop ? Taken::kStoppedBehind : Taken::kToTheEnd;
}

RowReader::Next RowReader::TakeRow(const RowView& view, Taker take) {
  ++considered_;
  const bool matches =
      std::all_of(options_.filters.begin(), options_.filters.end(),
                  [&view](const BoundFilter& filter) { return filter.Matches(view); });
  if (!matches) return Next::kMore;
  ++matched_;
  if (!options_.counts_rows) return take(view);
  ++state_.partition_rows;
  if (state_.remaining) --*state_.remaining;
  const Next next = take(view);
  return state_.remaining == uint64_t{0} ? Next::kStop : next;
}

RowReader::Next RowReader::TakeMovingRow(const data::DecoratedKey& key, std::string_view clustering,
                                         const RowView& view, Taker take) {
  const uint64_t id = options_.moving->IdOf(view);
  if (options_.moving->WasTaken(id)) return Next::kMore;
  const uint64_t matched = matched_;
  const Next next = TakeRow(view, take);
  if (matched_ > matched && next != Next::kStopBefore)
    options_.moving->NoteTaken(id, key, clustering);
  return next;
}

absl::StatusOr<bool> RowReader::TakeLateRows(const coordinator::ReadPage& page, Taker take) {
  for (const data::Partition& moved : page.moved) {
    if (PartitionIsFull() || !options_.moving->IsLate(moved, state_)) continue;
    const data::Row& row = moved.rows[0];
    THOLOS_ASSIGN_OR_RETURN(partition_values_,
                            data::DecodePartitionKey(*options_.table, moved.key.key));
    THOLOS_RETURN_IF_ERROR(
        data::DecodeClustering(*options_.table, row.clustering, &clustering_values_));
    const RowView view{.token = moved.key.token,
                       .partition = &partition_values_,
                       .clustering = &clustering_values_,
                       .row = &row,
                       .now_seconds = request_.wall_seconds()};
    clustering_ = row.clustering;
    if (TakeMovingRow(moved.key, row.clustering, view, take) != Next::kMore) return false;
  }
  return true;
}

RowReader::~RowReader() {
  ReadWork& work = request_.work;
  work.rows += considered_;
  work.tombstones += tombstones_;
  for (size_t i = 0; i < options_.keys.size() && i <= state_.key_index; ++i)
    NotePartitionRead(*request_.services, options_.table->id, options_.keys[i]);
  if (options_.by_key || options_.index) return;
  for (const BoundFilter& filter : options_.filters) {
    if (work.scanned_for == nullptr && !filter.columns.empty())
      work.scanned_for = filter.columns[0].column;
  }
  work.index_would_help =
      options_.filters.size() == 1 && 100 * matched_ <= considered_ && !options_.filters[0].lacks &&
      (options_.filters[0].op == Operator::kContains ||
       (options_.filters[0].op == Operator::kEqual && !options_.filters[0].element));
}

}  // namespace tholos::cql
