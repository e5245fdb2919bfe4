#include "cql/statements/write_plan.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/async/when_all.h"
#include "base/check.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "cql/analysis/timeout.h"
#include "cql/statements/conditional_write.h"
#include "cql/statements/insert_json.h"
#include "cql/statistics/shard_statistics.h"
#include "cql/transaction/ordered_write.h"
#include "data/counter.h"
#include "data/pages.h"
#include "data/read.h"
#include "data/schema/compact.h"
#include "data/schema/transactional.h"

namespace tholos::cql {
namespace {

// Partitions of one statement that are written at a time.
constexpr size_t kConcurrentWrites = 64;
// They are fewer if their mutations would be larger than this.
constexpr size_t kConcurrentWriteBytes = 4 << 20;

constexpr char kNoTtl[] = "Cannot provide custom TTL for counter updates";
constexpr char kNoTimestampGiven[] = "Cannot provide custom timestamp for counter updates";

absl::StatusOr<std::optional<Operand>> AnalyzeParameter(const std::optional<Term>& term,
                                                        std::string_view name, data::TypeId type,
                                                        const data::TableSchema& table,
                                                        AnalysisContext* context) {
  if (!term.has_value()) return std::optional<Operand>();
  THOLOS_ASSIGN_OR_RETURN(Operand operand, AnalyzeInteger(*term, name, type, table, context));
  return std::optional<Operand>(std::move(operand));
}

absl::StatusOr<int32_t> CheckTtl(int32_t ttl) {
  if (ttl < 0) {
    return base::InvalidRequest(base::StrCat("A TTL must be greater or equal to 0, but was ", ttl));
  }
  if (ttl > kTtlSecondsMax) {
    return base::InvalidRequest(
        base::StrCat("ttl is too large. requested (", ttl, ") maximum (", kTtlSecondsMax, ")"));
  }
  return ttl;
}

}  // namespace

absl::StatusOr<std::optional<int64_t>> TakeTimestamp(const Operand& operand, Request& request) {
  KeptBytes kept;
  ArgumentView argument;
  THOLOS_RETURN_IF_ERROR(operand.View(request, kept, &argument));
  if (argument.unset) return std::optional<int64_t>();
  if (!argument.value) return base::InvalidRequest("Invalid null value of timestamp");
  if (argument.value->empty()) return base::InvalidRequest("Invalid empty value of timestamp");
  const int64_t timestamp = data::DecodeBigint(*argument.value);
  if (timestamp == data::kNoTimestamp) {
    return base::InvalidRequest(base::StrCat("Out of bound timestamp, must be in [",
                                             data::kNoTimestamp + 1, ", ",
                                             std::numeric_limits<int64_t>::max(), "]"));
  }
  return std::optional<int64_t>(timestamp);
}

absl::StatusOr<WriteParameters> WriteParameters::Analyze(const UpdateParameters& parameters,
                                                         const data::TableSchema& table,
                                                         AnalysisContext* context) {
  if (data::IsCounterTable(table)) {
    if (parameters.ttl) return ErrorAt(parameters.ttl->position(), kNoTtl);
    if (parameters.timestamp) return ErrorAt(parameters.timestamp->position(), kNoTimestampGiven);
  }
  THOLOS_RETURN_IF_ERROR(AnalyzeTimeout(parameters.timeout, table, context));
  WriteParameters result;
  THOLOS_ASSIGN_OR_RETURN(
      result.timestamp,
      AnalyzeParameter(parameters.timestamp, "[timestamp]", data::TypeId::kBigint, table, context));
  THOLOS_ASSIGN_OR_RETURN(
      result.ttl, AnalyzeParameter(parameters.ttl, "[ttl]", data::TypeId::kInt, table, context));
  return result;
}

absl::Status CheckModifiedKeys(const Restrictions& keys, Position where, bool needs_clustering,
                               std::string_view statement) {
  if (const data::ColumnSchema* open = keys.FirstOpenPartitionColumn()) {
    return ErrorAt(where, "Some partition key parts are missing: ", open->name);
  }
  if (keys.has_token_bounds()) {
    return ErrorAt(where, "The token function cannot be used in WHERE clauses for ", statement,
                   " statements");
  }
  if (const Relation* other = keys.first_filter()) {
    return ErrorAt(other->position,
                   "Non PRIMARY KEY columns found in where clause: ", other->columns[0].name);
  }
  if (needs_clustering && keys.has_clustering_bounds()) {
    return ErrorAt(where, "Slice restrictions are not supported on the clustering columns in ",
                   statement, " statements");
  }
  const data::ColumnSchema* open = keys.FirstOpenClusteringColumn();
  if (needs_clustering && open != nullptr) {
    return ErrorAt(where, "Some clustering keys are missing: ", open->name);
  }
  // A condition that only a filter could keep, as of a clustering column behind an open one.
  return keys.needs_filtering();
}

absl::Status CheckConditional(const data::TableSchema& table, const UpdateParameters& parameters,
                              Position where) {
  const bool counters = std::ranges::any_of(table.columns, [](const data::ColumnSchema& column) {
    return column.type.id() == data::TypeId::kCounter;
  });
  if (counters) return ErrorAt(where, "Conditional updates are not supported on counter tables");
  if (parameters.timestamp) {
    return ErrorAt(where, "Cannot provide custom timestamp for conditional updates");
  }
  return absl::OkStatus();
}

PlanPtr WritePlan::Of(Spec spec, AnalysisContext* context) {
  // The result of a condition on existence has all columns.
  const bool shows_all =
      !spec.conditions.empty() && spec.conditions.kind != Conditions::Kind::kColumns;
  context->CountWrite(spec.operations.size() + (shows_all ? spec.table->columns.size() : 0));
  return std::make_shared<WritePlan>(std::move(spec));
}

WritePlan::WritePlan(Spec spec)
    : spec_(std::move(spec)),
      needs_(auth::ToWrite(spec_.table->keyspace, spec_.table->name, !spec_.conditions.empty())),
      counts_(data::IsCounterTable(*spec_.table)),
      ordered_(data::IsTransactional(*spec_.table)),
      constraints_(*spec_.table) {
  key_markers_ = spec_.keys.PartitionKeyMarkers();
  // By column; those of one column in the order of the text.
  std::vector<std::pair<data::ColumnId, size_t>> order;
  for (size_t i = 0; i < spec_.operations.size(); ++i) {
    order.emplace_back(spec_.operations[i].column, i);
  }
  std::sort(order.begin(), order.end());
  // A column that is named twice, as in DELETE v, v, would have two cells.
  const auto same_column = [](const auto& a, const auto& b) { return a.first == b.first; };
  sorts_parts_ = std::adjacent_find(order.begin(), order.end(), same_column) != order.end();
  std::vector<ColumnOperation> sorted;
  sorted.reserve(order.size());
  for (const auto& [column, place] : order) sorted.push_back(std::move(spec_.operations[place]));
  spec_.operations = std::move(sorted);
  for (const ColumnOperation& operation : spec_.operations) {
    needs_read_ = needs_read_ || operation.needs_read();
    sorts_parts_ = sorts_parts_ || operation.type.multi_cell();
    has_static_operations_ |= operation.is_static;
  }
  may_wait_ = needs_read_ || spec_.keys.has_partition_in() || spec_.keys.has_clustering_in();
  if (spec_.rows != Rows::kNone && spec_.rows != Rows::kRange)
    key_operands_ = spec_.keys.PrimaryKeyOperands();
  const auto needs_copies = [](const std::optional<Operand>& operand) {
    return operand.has_value() && operand->needs_copied_values();
  };
  needs_copied_values_ =
      key_operands_.empty() || spec_.json.has_value() || needs_copies(spec_.parameters.ttl) ||
      needs_copies(spec_.parameters.timestamp) ||
      std::ranges::any_of(key_operands_, &Operand::needs_copied_values) ||
      std::ranges::any_of(spec_.operations, [](const ColumnOperation& operation) {
        return operation.key.needs_copied_values() || operation.value.needs_copied_values();
      });
  if (!spec_.conditions.empty()) answer_.emplace(std::vector<const WritePlan*>{this}, false);
}

absl::StatusOr<WriteStamp> WritePlan::MakeStamp(Request& request) const {
  WriteStamp stamp;
  stamp.now_seconds = request.wall_seconds();
  stamp.ttl_seconds = spec_.table->default_ttl_seconds;
  if (spec_.parameters.ttl.has_value()) {
    KeptBytes kept;
    ArgumentView ttl;
    THOLOS_RETURN_IF_ERROR(spec_.parameters.ttl->View(request, kept, &ttl));
    if (!ttl.unset) {
      THOLOS_ASSIGN_OR_RETURN(stamp.ttl_seconds,
                              CheckTtl(ttl.value.has_value() ? data::DecodeInt(*ttl.value) : 0));
    }
  }
  if (stamp.ttl_seconds != 0 && !request.now_seconds.has_value())
    THOLOS_RETURN_IF_ERROR(request.services->coordinator.CheckClock());
  return stamp;
}

absl::StatusOr<data::Timestamp> WritePlan::MakeTimestamp(Request& request) const {
  std::optional<int64_t> given = request.timestamp;
  if (spec_.parameters.timestamp.has_value()) {
    THOLOS_ASSIGN_OR_RETURN(const std::optional<int64_t> timestamp,
                            TakeTimestamp(*spec_.parameters.timestamp, request));
    if (timestamp) given = timestamp;
  }
  if (given) return *given;
  THOLOS_ASSIGN_OR_RETURN(const data::Timestamp next,
                          request.services->coordinator.NextTimestamp());
  if (request.one_timestamp) request.timestamp = next;
  return next;
}

absl::StatusOr<WritePlan::Targets> WritePlan::TakeTargets(Request& request) const {
  if (spec_.json) {
    THOLOS_RETURN_IF_ERROR(TakeJson(*spec_.json, *spec_.table, spec_.json_default_unset, &request));
  }
  Targets targets;
  THOLOS_ASSIGN_OR_RETURN(targets.partitions, spec_.keys.PartitionKeys(request));
  if (spec_.rows == Rows::kCells || spec_.rows == Rows::kInserted || spec_.rows == Rows::kDeleted) {
    THOLOS_ASSIGN_OR_RETURN(targets.rows, spec_.keys.ClusteringKeys(request));
  }
  return targets;
}

absl::StatusOr<WritePlan::Bound> WritePlan::Bind(Request& request) const {
  THOLOS_ASSIGN_OR_RETURN(Targets targets, TakeTargets(request));
  return Bind(std::move(targets), request);
}

absl::StatusOr<WritePlan::Bound> WritePlan::Bind(Targets targets, Request& request) const {
  Bound bound;
  bound.targets = std::move(targets);
  THOLOS_ASSIGN_OR_RETURN(bound.stamp, MakeStamp(request));
  if (spec_.rows == Rows::kRange) {
    THOLOS_ASSIGN_OR_RETURN(bound.ranges, spec_.keys.ClusteringSlices(request));
  }
  bound.operations.reserve(spec_.operations.size());
  for (const ColumnOperation& operation : spec_.operations) {
    THOLOS_RETURN_IF_ERROR(bound.operations.emplace_back(operation).Bind(request, bound.values));
  }
  return bound;
}

base::Task<absl::StatusOr<WritePlan::Before>> WritePlan::Read(const Targets& targets,
                                                              Request& request) const {
  if (request.routing.consistency == coordinator::ConsistencyLevel::kAny) {
    co_return base::InvalidRequest(
        "Write operation require a read but consistency ANY is not supported on reads");
  }
  // The rows outlive the memory that their pages were charged, so only the columns that are needed stay.
  const auto needed_of = [this](const data::Row& row) {
    data::Row kept;
    for (const data::Cell& cell : row.cells)
      if (std::ranges::any_of(operations(), [&cell](const ColumnOperation& each) {
            return each.needs_read() && each.column == cell.column;
          }))
        kept.cells.push_back(cell);
    return kept;
  };
  Before before;
  for (const data::DecoratedKey& key : targets.partitions) {
    data::ReadCommand command;
    command.table = spec_.table->id;
    command.key = key;
    command.now_seconds = request.wall_seconds();
    for (const std::string& row : targets.rows) {
      command.slices.push_back({row, data::Behind(row)});
    }
    if (command.slices.empty()) command.row_limit = 1;  // the static row
    for (data::Pages pages(request.services->coordinator, std::move(command), request.routing);
         pages.more();) {
      THOLOS_CO_ASSIGN_OR_RETURN(coordinator::ReadPage page, co_await pages.Next());
      for (data::Partition& partition : page.partitions) {
        if (partition.static_row) {
          before.insert_or_assign({key, std::nullopt}, needed_of(*partition.static_row));
        }
        for (const data::Row& row : partition.rows) {
          before.insert_or_assign({key, row.clustering}, needed_of(row));
        }
      }
      if (targets.rows.empty()) break;
    }
  }
  co_return before;
}

base::Task<absl::StatusOr<WritePlan::Before>> WritePlan::ChargeAndRead(Bound* bound,
                                                                       size_t partitions,
                                                                       Request& request) const {
  THOLOS_CO_ASSIGN_OR_RETURN(const size_t bytes, CountExpansion(*bound, partitions, request));
  // A string that grows may have twice its bytes.
  THOLOS_CO_RETURN_IF_ERROR(co_await request.Charge(
      (2 * bytes) + (bound->targets.partitions.size() * sizeof(data::DecoratedKey))));
  Before before;
  if (needs_read_) {
    THOLOS_CO_ASSIGN_OR_RETURN(before, co_await Read(bound->targets, request));
  }
  THOLOS_CO_ASSIGN_OR_RETURN(bound->stamp.timestamp, MakeTimestamp(request));
  co_return before;
}

base::Task<absl::Status> WritePlan::ReadAndAddMutations(Request& request,
                                                        WriteBuffers& buffers) const {
  THOLOS_CO_ASSIGN_OR_RETURN(Bound bound, Bind(request));
  const std::vector<data::DecoratedKey>& keys = bound.targets.partitions;
  THOLOS_CO_ASSIGN_OR_RETURN(const Before before,
                             co_await ChargeAndRead(&bound, keys.size(), request));
  co_return AddPartitions(bound, keys, before, request, buffers);
}

bool WritePlan::IsIdempotent(const Request& request) const {
  using enum ColumnOperation::Kind;
  // A second execution that reads a list would find, and might remove, what the first has added.
  if (request.repeatable.has_value() && !needs_read_) return true;
  // An assignment to a collection removes only older elements, so not those of a first execution with the same timestamp.
  const bool same_timestamp = request.timestamp.has_value() || has_timestamp();
  const auto accumulates = [same_timestamp](const ColumnOperation& operation) {
    if (!operation.type.is_collection() || !operation.type.multi_cell()) return false;
    const bool is_list = operation.type.id() == data::TypeId::kList;
    const bool adds = operation.kind == kAppend || operation.kind == kPrepend ||
                      (operation.kind == kAssign && same_timestamp);
    if (adds) return is_list || operation.value.is_volatile();
    return operation.key.is_volatile() ||
           (is_list && (operation.kind == kDeleteElement || operation.kind == kSetElement));
  };
  return !has_volatile_partition() && !spec_.keys.has_volatile_clustering() &&
         std::ranges::none_of(spec_.operations, accumulates);
}

base::Task<absl::Status> WritePlan::Execute(Request& request) const {
  if (!spec_.conditions.empty()) return Decide(request);
  if (NeedsOrder(request)) return WriteOrdered(request);
  if (counts_) request.timestamp.reset();
  request.effects.id_is_optional = counts_ && request.has_request_time;
  return may_wait_ ? WriteAll(request) : WriteOne(request);
}

base::Task<absl::Status> WritePlan::WriteOrdered(Request& request) const {
  OrderedWrite write(ordered_);
  THOLOS_CO_RETURN_IF_ERROR(write.Add(*this, request));
  co_return co_await write.Run(request);
}

base::Task<absl::Status> WritePlan::Decide(Request& request) const {
  ConditionalWrite write(*answer_);
  THOLOS_CO_RETURN_IF_ERROR(write.Add(*this, request));
  co_return co_await write.Run(request);
}

base::Task<absl::Status> WritePlan::Write(data::EncodedMutation mutation, Request& request) const {
  coordinator::Coordinator& coordinator = request.services->coordinator;
  NotePartitionWrite(*request.services, mutation.table, mutation.key);
  request.effects.sent = write_type();
  return counts_ ? coordinator.Count(mutation.Decode(), request.id, request.routing)
                 : coordinator.WriteEncoded(std::move(mutation), request.routing);
}

// No coroutine: nothing here waits.
base::Task<absl::Status> WritePlan::WriteOne(Request& request) const {
  WriteBuffers buffers;
  absl::Status made = AddMutations(request, buffers);
  if (!made.ok() || buffers.mutations.size() == 0) {
    return base::Task<absl::Status>::Ready(std::move(made));
  }
  THOLOS_CHECK(buffers.mutations.size() == 1);
  return Write(buffers.mutations.Take(0), request);
}

base::Task<absl::Status> JoinWrites(std::vector<base::Task<absl::Status>> writes,
                                    Request& request) {
  absl::Status outcome;
  for (const absl::Status& status : co_await base::WhenAll(std::move(writes))) {
    request.effects.Note(status);
    outcome.Update(status);
  }
  co_return outcome;
}

// The mutations are made a few at a time, just before they are written.
base::Task<absl::Status> WritePlan::WriteAll(Request& request) const {
  THOLOS_CO_ASSIGN_OR_RETURN(Bound bound, Bind(request));
  const std::span<const data::DecoratedKey> keys = bound.targets.partitions;
  const size_t at_once =
      std::clamp<size_t>(kConcurrentWriteBytes / BytesOfPartition(bound), 1, kConcurrentWrites);
  THOLOS_CO_ASSIGN_OR_RETURN(
      const Before before, co_await ChargeAndRead(&bound, std::min(at_once, keys.size()), request));
  WriteBuffers buffers;
  data::MutationBuilder& mutations = buffers.mutations;
  // An error that depends on the partition must come before the first write.
  if (needs_read_ || !constraints_.empty()) {
    for (size_t i = at_once; i < keys.size(); ++i) {
      THOLOS_CO_RETURN_IF_ERROR(AddPartitions(bound, keys.subspan(i, 1), before, request, buffers));
      mutations.Clear();
      co_await base::YieldIfDue();
    }
  }
  for (size_t first = 0; first < keys.size(); first += at_once) {
    const auto some = keys.subspan(first, std::min(at_once, keys.size() - first));
    THOLOS_CO_RETURN_IF_ERROR(AddPartitions(bound, some, before, request, buffers));
    std::vector<base::Task<absl::Status>> writes;
    for (size_t i = 0; i < mutations.size(); ++i)
      writes.push_back(Write(mutations.Take(i), request));
    mutations.Clear();
    THOLOS_CO_RETURN_IF_ERROR(co_await JoinWrites(std::move(writes), request));
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::cql
