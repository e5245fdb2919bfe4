#include "cql/statements/select_plan.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "base/status_macros.h"
#include "coordinator/decide/read_error.h"
#include "cql/paging.h"
#include "cql/statements/grouper.h"
#include "cql/system_tables.h"
#include "cql/transaction/footprint.h"
#include "data/schema/transactional.h"

namespace tholos::cql {
namespace {

using RowsNext = RowReader::Next;

// A row or two.
constexpr size_t kRowsBytesExpected = 256;

constexpr size_t kShortKeysMax = 64;

bool LimitReached(const RowReader& reader) { return reader.state().remaining == uint64_t{0}; }

absl::StatusOr<std::optional<uint32_t>> Limit(const std::optional<Operand>& operand,
                                              std::string_view what, Request& request) {
  if (!operand) return std::optional<uint32_t>();
  THOLOS_ASSIGN_OR_RETURN(const Argument limit, operand->Take(request));
  if (limit.unset) return std::optional<uint32_t>();
  if (!limit.value) return base::InvalidRequest(base::StrCat("Invalid null value of ", what));
  const int32_t rows = data::DecodeInt(*limit.value);
  if (rows <= 0) return base::InvalidRequest(base::StrCat(what, " must be strictly positive"));
  return std::optional<uint32_t>(static_cast<uint32_t>(rows));
}

// A paging state may come from another statement on the table. This moves it into what `options`
// select, so that it can only skip rows. Returns false if it lies behind all of them.
absl::StatusOr<bool> FitToStatement(const RowReaderOptions& options, PagingState* state) {
  if (options.by_key && state->after) {
    const auto key = std::ranges::find(options.keys, state->after->key);
    state->key_index = static_cast<uint32_t>(key - options.keys.begin());
  }
  if (options.by_key ? state->key_index >= options.keys.size()
                     : !state->after && state->key_index > 0) {
    return base::InvalidRequest("the paging state belongs to other values of the partition key");
  }
  if (options.by_key || !state->after || options.range.Contains(state->after->key.token))
    return true;
  if (state->after->key.token > options.range.start) return false;
  *state = {.remaining = state->remaining};
  return true;
}

}  // namespace

SelectPlan::SelectPlan(Spec spec)
    : spec_(std::move(spec)),
      needs_(NeedsToSelect(spec_.viewed ? *spec_.viewed : *spec_.table)),
      is_ordered_(spec_.where.has_partition_keys() &&
                  data::TransactionalModeOf(*spec_.table) == "full"),
      projection_(Projection::Of(spec_.selection.PlainColumns())),
      group_rows_(GroupRowsOf(spec_)) {
  set_result_columns(spec_.selection.ResultColumns());
  key_markers_ = spec_.where.PartitionKeyMarkers();
}

bool SelectPlan::splits_by_token() const {
  return !spec_.where.has_partition_keys() && !spec_.limit && !spec_.nearest && !makes_groups() &&
         !spec_.order.sorts() && !HasOwnReader(*spec_.table);
}

// No coroutine: what waits are the reads.
base::Task<absl::Status> SelectPlan::Execute(Request& request) const {
  if (spec_.viewed && coordinator::IsSerial(request.routing.consistency))
    return base::Task<absl::Status>::Ready(base::InvalidRequest(
        "a materialized view cannot be read at SERIAL or LOCAL_SERIAL: read its table"));
  if (coordinator::IsSerial(request.routing.consistency) && spec_.where.has_partition_keys() &&
      !IsSystemTable(*spec_.table))
    return ReadSerially(request);
  if (coordinator::IsSerial(request.routing.consistency) && !IsSystemTable(*spec_.table))
    return base::Task<absl::Status>::Ready(base::InvalidRequest(
        "SERIAL and LOCAL_SERIAL read one partition: give its key, or read at QUORUM"));
  if (is_ordered_ && request.routing.consistency != coordinator::ConsistencyLevel::kAny)
    return ReadInTransaction(request);
  absl::StatusOr<ReadingPtr> reading = Begin(request);
  if (!reading.ok()) return base::Task<absl::Status>::Ready(reading.status());
  if (*reading == nullptr) return base::Task<absl::Status>::Ready(absl::OkStatus());
  // A page of a scan can be short, but many pages together would hold up the role's other requests.
  const RowReaderOptions& options = (*reading)->reader.options();
  const bool is_long = options.by_key ? options.keys.size() > kShortKeysMax : !options.index;
  if (is_long && !IsSystemTable(*spec_.table) && base::CurrentOwner().statement != 0)
    return ReadAsLong(*std::move(reading));
  return Read(*std::move(reading));
}

base::Task<absl::Status> SelectPlan::ReadAsLong(ReadingPtr reading) const {
  base::WorkOwner owner = base::CurrentOwner();
  owner.slices = base::WorkOwner::kShortSlices;
  const base::OwnerScope scope(owner);
  if (reading->request.receiver != nullptr) reading->request.receiver->OnLong();
  co_await base::Yield();
  co_return co_await Read(std::move(reading));
}

void SelectPlan::PlanMovingRows(Reading& reading) const {
  const data::ViewPtr view = reading.request.state->schema().FindView(spec_.table->id);
  if (view == nullptr) return;
  RowReaderOptions& options = reading.reader.options();
  MovingRows::Input input{options, reading.reader.state(), reading.request.services->clock.Now()};
  if (spec_.order.sorts()) input.start = {};  // Every page reads every partition.
  if (options.per_partition_limit) input.fixed_prefix = 0;
  if (spec_.grouping && !groups_by_value())
    input.fixed_prefix = spec_.grouping->clustering_prefix();
  if (spec_.distinct && makes_groups()) input.fixed_prefix = spec_.table->clustering_size();
  if (!makes_groups() && !spec_.order.sorts()) input.output = &reading.out->rows;
  reading.moving = MovingRows::For(*view, std::move(input));
  options.moving = reading.moving.get();
}

base::Task<absl::Status> SelectPlan::Read(ReadingPtr reading) const {
  if (spec_.viewed) PlanMovingRows(*reading);
  if (spec_.nearest) return ReadNearest(std::move(reading));
  RowReaderOptions& options = reading->reader.options();
  options.isolates = options.by_key && !spec_.viewed && !HasOwnReader(*spec_.table) &&
                     !(spec_.distinct && makes_groups()) &&
                     !reading->request.services->faults.Has("page_of_several_reads");
  PlanGroupRows(*reading);
  if (spec_.order.sorts()) return ReadSorted(std::move(reading));
  if (!makes_groups()) return ReadRows(std::move(reading));
  if (groups_by_value()) return GroupByValue(std::move(reading));
  data::ScanCommand scan;
  const bool needs_few_rows = reading->group_rows != GroupRows::kAll && options.filters.empty();
  if (!needs_few_rows && PlanScan(*reading, &scan))
    return ScanGroups(std::move(reading), std::move(scan));
  return ReadGroups(std::move(reading));
}

// An execution consumes its request, so each attempt gets a copy.
coordinator::Coordinator::StateRead SelectPlan::AttemptOf(const Request& original,
                                                          coordinator::ConsistencyLevel level,
                                                          Request& request) const {
  return [this, &original, level, &request](std::optional<data::Timestamp> now)
             -> base::Task<absl::StatusOr<std::optional<data::Timestamp>>> {
    request.result = {};  // An overtaken result may hold the memory that this attempt needs.
    Request attempt = original;
    THOLOS_CO_ASSIGN_OR_RETURN(ReadingPtr reading, Begin(attempt));
    attempt.wall_micros = now.value_or(original.wall_micros);
    attempt.routing.consistency = level;
    if (!spec_.nearest) attempt.newest_read = data::kNoTimestamp;
    if (reading != nullptr) THOLOS_CO_RETURN_IF_ERROR(co_await Read(std::move(reading)));
    request.result = std::move(attempt.result);
    request.work = attempt.work;
    co_return attempt.newest_read;
  };
}

base::Task<absl::Status> SelectPlan::ReadInTransaction(Request& request) const {
  using enum coordinator::ConsistencyLevel;
  const Request original = request;
  THOLOS_CO_ASSIGN_OR_RETURN(ReadingPtr probe, Begin(request));
  if (probe == nullptr) co_return absl::OkStatus();
  const auto& keys = probe->reader.options().keys;
  constexpr size_t kKeysMax = coordinator::Transaction::kPartitionsMax;
  if (keys.size() > kKeysMax)
    co_return base::InvalidRequest(base::StrCat(
        "a read of a table with transactional_mode = 'full' may name ", kKeysMax,
        " partitions, and this one names ", keys.size(), ": split it, or use 'mixed_reads'"));
  if (keys.empty()) co_return co_await Read(std::move(probe));
  Footprint footprint;
  for (const data::DecoratedKey& key : std::exchange(probe->reader.options().keys, {}))
    THOLOS_CO_RETURN_IF_ERROR(footprint.AddRead(spec_.table->id, key, {}).status());
  probe = nullptr;
  if (request.routing.consistency != kAll) request.routing.consistency = kQuorum;
  coordinator::Transaction transaction{
      .may_write = false, .read_page = AttemptOf(original, request.routing.consistency, request)};
  co_return coordinator::AsErrorOfRead(co_await footprint.Run(std::move(transaction), request));
}

base::Task<absl::Status> SelectPlan::ReadSerially(Request& request) const {
  const Request original = request;
  THOLOS_CO_ASSIGN_OR_RETURN(ReadingPtr probe, Begin(request));
  if (probe == nullptr) co_return absl::OkStatus();
  if (probe->reader.options().keys.empty()) co_return co_await Read(std::move(probe));
  const data::DecoratedKey key = std::exchange(probe->reader.options().keys, {}).front();
  probe = nullptr;
  const auto read =
      AttemptOf(original, coordinator::QuorumLevelOf(original.routing.consistency), request);
  co_return co_await request.services->coordinator.ReadOneState(spec_.table->id, key,
                                                                request.routing, read);
}

absl::StatusOr<SelectPlan::ReadingPtr> SelectPlan::Begin(Request& request) const {
  RowsResult& rows = request.result.result.emplace<RowsResult>();
  rows.columns = shared_result_columns();
  rows.rows.reserve(kRowsBytesExpected);
  rows.may_shorten = !spec_.nearest;
  THOLOS_ASSIGN_OR_RETURN(Evaluation evaluation, spec_.selection.Bind(request));
  auto reading = std::make_unique<Reading>(request, std::move(evaluation), spec_, &rows);
  PagingState& start = reading->reader.state();
  THOLOS_RETURN_IF_ERROR(Start(request, &start));
  RowReaderOptions& options = reading->reader.options();
  THOLOS_ASSIGN_OR_RETURN(const bool selects, SetReaderOptions(request, &options));
  if (!selects) {
    if (!makes_one_row()) return ReadingPtr();
    options.by_key = true;  // no key at all
    options.keys.clear();
    return reading;
  }
  if (request.paging_state.empty() || makes_one_row() || groups_by_value()) return reading;
  THOLOS_ASSIGN_OR_RETURN(const bool rows_left, FitToStatement(options, &start));
  return rows_left ? std::move(reading) : ReadingPtr();
}

// Where to begin: a LIMIT counts over all pages. Over one row of aggregates it says nothing.
absl::Status SelectPlan::Start(Request& request, PagingState* start) const {
  THOLOS_ASSIGN_OR_RETURN(const std::optional<uint32_t> limit,
                          Limit(spec_.limit, "LIMIT", request));
  if (makes_one_row()) return absl::OkStatus();
  if (!request.paging_state.empty() && !groups_by_value()) {
    THOLOS_ASSIGN_OR_RETURN(*start, DecodePagingState(request.paging_state, paging_seed()));
  }
  if (limit) start->remaining = std::min<uint64_t>(*limit, start->remaining.value_or(*limit));
  return absl::OkStatus();
}

absl::StatusOr<bool> SelectPlan::SetReaderOptions(Request& request,
                                                  RowReaderOptions* options) const {
  options->table = spec_.table;
  options->reversed = spec_.reversed;
  options->static_rows_alone = !spec_.where.restricts_clustering();
  options->decode_clustering = spec_.table->clustering_size() > 0;
  options->counts_rows = !makes_groups();
  THOLOS_ASSIGN_OR_RETURN(options->per_partition_limit,
                          Limit(spec_.per_partition_limit, "PER PARTITION LIMIT", request));
  if (spec_.distinct && !makes_groups()) options->per_partition_limit = 1;
  options->by_key = spec_.where.has_partition_keys();
  if (spec_.where.has_filters()) {
    THOLOS_ASSIGN_OR_RETURN(options->filters, spec_.where.Filters(request, spec_.may_filter));
    // What is decided of a partition is settled by reading it.
    const bool decides = options->by_key && coordinator::IsSerial(request.routing.consistency);
    if (!decides) options->index = spec_.where.Indexed(options->filters);
    options->may_scan = spec_.may_filter || options->by_key;
  }
  if (spec_.where.restricts_clustering()) {
    THOLOS_ASSIGN_OR_RETURN(options->slices, spec_.where.ClusteringSlices(request));
    if (options->slices.empty()) return false;
    if (options->slices.front() == data::Slice()) options->slices.clear();
  }
  std::optional<data::TokenRange> range;
  if (!options->by_key || spec_.where.has_token_bounds()) {
    THOLOS_ASSIGN_OR_RETURN(range, spec_.where.Tokens(request));
    if (!range) return false;
  }
  if (!options->by_key) {
    options->range = *range;
    return true;
  }
  if (!spec_.where.has_partition_in() && !range) {
    THOLOS_RETURN_IF_ERROR(spec_.where.PartitionKey(request, &options->keys.emplace_back()));
    return true;
  }
  THOLOS_ASSIGN_OR_RETURN(std::vector<data::DecoratedKey> keys, spec_.where.PartitionKeys(request));
  if (keys.size() > 1 && coordinator::IsSerial(request.routing.consistency)) {
    return base::InvalidRequest(
        "SERIAL/LOCAL_SERIAL consistency may only be requested for one partition at a time");
  }
  if (range) {
    std::erase_if(keys, [&](const data::DecoratedKey& key) { return !range->Contains(key.token); });
  }
  options->keys.assign(std::move_iterator(keys.begin()), std::move_iterator(keys.end()));
  return !options->keys.empty();
}

void SelectPlan::PlanColumns(Reading& reading) const {
  const Request& request = reading.request;
  // A serial read needs the newest timestamp of whole rows.
  if (spec_.all_columns || request.newest_read.has_value() || HasOwnReader(*spec_.table)) return;
  RowReaderOptions& options = reading.reader.options();
  CellNeeds needs;
  spec_.selection.AddNeeds(reading.evaluation, &needs);
  const auto add = [&needs](const std::vector<ColumnRef>& used) {
    for (const ColumnRef& column : used)
      if (!column.column->is_key()) needs.AddColumn(column.index);
  };
  if (spec_.grouping) add(spec_.grouping->value_columns());
  if (!request.services->faults.Has("filtered_elements_unread"))
    for (const BoundFilter& filter : options.filters) add(filter.columns);
  std::move(needs).MoveInto(*spec_.table, *request.state, &options.columns, &options.elements);
}

const Projection* SelectPlan::PlanProjection(Reading& reading) const {
  RowReaderOptions& options = reading.reader.options();
  options.takes_encoded_rows = projection_.has_value() && options.filters.empty();
  return options.takes_encoded_rows ? &*projection_ : nullptr;
}

absl::Status SelectPlan::AppendRow(Reading& reading, const Projection* projection,
                                   const RowView& view) const {
  if (projection != nullptr && view.row == nullptr) {
    projection->AppendRow(view, reading.answer.next());
    return absl::OkStatus();
  }
  reading.evaluation.view = &view;
  return spec_.selection.AppendRow(reading.evaluation, reading.answer.next());
}

base::Task<absl::Status> SelectPlan::ReadRows(ReadingPtr reading) const {
  PlanFilteredRead(*reading);
  PlanColumns(*reading);
  RowReader& reader = reading->reader;
  const Projection* const projection = PlanProjection(*reading);
  if (projection != nullptr) reader.options().output = &reading->out->rows;
  PlanEstimates(*reading, reader.options().per_partition_limit);
  Answer& answer = reading->answer;
  const QueryLimits& limits = reading->request.services->limits;
  reader.options().rewindable = &answer;
  reader.options().first_bytes = answer.BytesToRead();
  absl::Status status;
  const auto take = [&](const RowView& view) {
    status = AppendRow(*reading, projection, view);
    return !status.ok() || answer.StopsReader(reader.isolates()) ? RowsNext::kStop
                                                                 : RowsNext::kMore;
  };
  const auto exhausted = [&] { return reader.done() || LimitReached(reader); };
  // A page that has a row does not go on for ever to find others. Without any it does, as long as
  // there is time to answer: clients take an empty page for the last.
  const auto costs_enough = [&] {
    return !answer.is_whole() && answer.rows() > 0 &&
           (reader.is_at_isolation_limit() || reader.considered() >= limits.filtered_rows_max ||
            reader.tombstones() >= limits.tombstones_max);
  };
  // The first read reports a deadline that has passed. Empty pages would go on for ever.
  for (bool first = true; !exhausted() && !costs_enough() && (first || answer.InTime());
       first = false) {
    if (answer.IsFull()) {
      THOLOS_CO_ASSIGN_OR_RETURN(const bool grows, co_await answer.MayGrow());
      if (!grows) break;
    }
    THOLOS_CO_ASSIGN_OR_RETURN(const bool reads_on, answer.MayReadOn());
    if (!reads_on) break;
    const uint32_t wanted = answer.RowsWanted();
    const uint64_t allowed = reader.state().remaining.value_or(wanted);
    const auto rows = static_cast<uint32_t>(std::min<uint64_t>(wanted, allowed));
    absl::StatusOr<bool> more = co_await reader.Read(rows, take);
    if (!more.ok()) co_return more.status();
    if (!status.ok()) co_return status;
  }
  if (reading->request.unpaged && reader.isolates() && answer.IsFull())
    THOLOS_CO_RETURN_IF_ERROR((co_await answer.MayGrow()).status());
  if (!exhausted()) SetPagingState(*reading);
  if (reading->moving) reading->moving->Finish();
  NoteRowsRead(*reading);
  Report(*reading);
  co_return absl::OkStatus();
}

// It takes over the limit per partition, because the groups count, and not the rows.
Grouper SelectPlan::MakeGrouper(Reading& reading) const {
  return {{.selection = spec_.selection,
           .grouping = spec_.grouping,
           .first_row_only = reading.group_rows != GroupRows::kAll,
           .per_partition_limit =
               std::exchange(reading.reader.options().per_partition_limit, std::nullopt)},
          reading.reader,
          reading.answer};
}

base::Task<absl::Status> SelectPlan::ReadGroups(ReadingPtr reading) const {
  PlanFilteredRead(*reading);
  PlanColumns(*reading);
  RowReader& reader = reading->reader;
  Answer& answer = reading->answer;
  PlanEstimates(*reading, reader.options().per_partition_limit);
  Grouper grouper = MakeGrouper(*reading);
  THOLOS_CO_RETURN_IF_ERROR(grouper.Start(std::move(reading->evaluation), reading->request));
  if (spec_.grouping || reading->group_rows != GroupRows::kAll) {
    reader.options().rewindable = &grouper;
    reader.options().first_bytes = answer.BytesToRead();
  }
  const auto take = [&](const RowView& view) { return grouper.Take(view); };
  bool stopped = false;
  while (!reader.done() && !stopped) {
    THOLOS_CO_RETURN_IF_ERROR(answer.HoldRows());
    // The first row of one more group ends the last one.
    uint64_t groups = kPageRowsDefault;
    if (spec_.grouping)
      groups = std::min({groups, uint64_t{answer.RowsWanted()} + 1,
                         reader.state().remaining.value_or(groups) + 1});
    absl::StatusOr<bool> more = co_await reader.Read(static_cast<uint32_t>(groups), take);
    if (!more.ok()) co_return more.status();
    if (!grouper.status().ok()) co_return grouper.status();
    stopped = LimitReached(reader);
    if (!stopped && (grouper.full() || (reading->request.unpaged && answer.IsFull()))) {
      THOLOS_CO_ASSIGN_OR_RETURN(const bool grows, co_await answer.MayGrow());
      stopped = !grows || !answer.InTime();
    }
  }
  if (!stopped) THOLOS_CO_RETURN_IF_ERROR(grouper.Finish());
  if (stopped && !LimitReached(reader) && !reader.done()) {
    if (reading->group_rows == GroupRows::kLast) {
      // A position inside a partition would be misread in the statement's own order.
      THOLOS_CO_ASSIGN_OR_RETURN(std::string key,
                                 data::EncodePartitionKey(*spec_.table, grouper.partition()));
      reader.state().after = data::Position{data::DecoratedKey::Of(std::move(key))};
    }
    SetPagingState(*reading);
  }
  NoteRowsRead(*reading);
  Report(*reading);
  co_return absl::OkStatus();
}

// A position in a sorted result means something else to a statement with another order.
uint64_t SelectPlan::paging_seed() const {
  const ResultOrder& order = spec_.order;
  return PagingSeed(*spec_.table) + (2 * order.columns) + (order.sorts() && order.reversed ? 1 : 0);
}

void SelectPlan::SetPagingState(Reading& reading) const {
  reading.out->paging_state = EncodePagingState(reading.reader.state(), paging_seed());
}

}  // namespace tholos::cql
