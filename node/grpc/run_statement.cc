// RunExecute and RunBatch of call_context.h.
#include <map>
#include <optional>
#include <utility>

#include "base/error_cause.h"
#include "base/status_macros.h"
#include "cql/limits.h"
#include "cql/rows.h"
#include "data/schema/type_history.h"
#include "node/grpc/call_context.h"

namespace tholos::node {
namespace {

// gRPC clients accept 4 MiB by default. The rest is for what surrounds a page.
constexpr size_t kResponseBytesMax = (4 << 20) - (4 << 10);

absl::Status NoTurn() {
  return base::Overloaded(
      "the node has more requests than it can start before this one's deadline: nothing was done");
}

void SetCaller(base::Deadline deadline, const Caller& caller, CallContext::Admission& admission,
               cql::QueryOptions* options) {
  options->deadline = deadline;
  options->client = caller.host;
  options->who = caller.who;
  options->receiver = &admission;
}

// A name or a load balancer can lead an attempt to any datacenter. Writes of the short path apply once wherever they arrive.
template <typename Request>
absl::Status CheckDatacenter(const CallContext& context, const Request& request) {
  const bool is_local = request.consistency() == v1::CONSISTENCY_LOCAL_QUORUM ||
                        request.consistency() == v1::CONSISTENCY_LOCAL_ONE;
  if (request.request_time() == 0 || !is_local) return absl::OkStatus();
  if (request.datacenter().empty())
    return base::InvalidRequest("at a local level, request_time needs the field datacenter");
  const ring::ClusterState::Ptr state = context.node().cluster();
  const ring::NodeInfo* self = state->Find(context.node().id());
  if (self != nullptr && self->datacenter == request.datacenter()) return absl::OkStatus();
  return base::WithCause(
      base::ErrorCause::kRequestId,
      base::MakeRequestError(
          {.kind = base::RequestErrorKind::kUnavailable,
           .consistency = "LOCAL_SERIAL",
           .required = 1},
          "this node is not in the datacenter that keeps the write's request id"));
}

bool IsUnpreparedError(const absl::Status& status) {
  const auto error = base::GetRequestError(status);
  return error.has_value() && error->kind == base::RequestErrorKind::kUnprepared;
}

// Returns the id to execute. That of the request may be from before a column got another type: it
// is then replaced if parameters_id shows that the values have today's types, and else kept, so that
// the execution ends with kUnprepared.
template <typename Statement>
base::Task<absl::StatusOr<cql::PreparedId>> PrepareTextOf(CallContext& context,
                                                          const Statement& statement,
                                                          const std::string& keyspace) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto info,
      co_await context.queries().Prepare(statement.prepared_text(), {.keyspace = keyspace}));
  if (info.id == statement.prepared_id()) co_return info.id;
  const auto history = context.node().cluster()->transition().type_history;
  for (const cql::ResultColumn& parameter : info.parameters) {
    if (history != nullptr && history->Has({parameter.keyspace, parameter.table}))
      co_return statement.parameters_id() == info.parameters_id ? info.id : statement.prepared_id();
  }
  if (history != nullptr && statement.parameters_id() != 0) co_return statement.prepared_id();
  co_return base::InvalidRequest(
      "prepared_text and keyspace are not those from which prepared_id was made");
}

// A page ends with the row that passes page_bytes_max. Returns the page size without that row if only then the page fits, or else 0.
uint32_t FittingPageSize(const cql::QueryResult& result, v1::RowFormat format) {
  constexpr size_t kUsualPageBytes = kResponseBytesMax / 16 * 9;
  const auto* rows = std::get_if<cql::RowsResult>(&result.result);
  if (rows == nullptr || !rows->may_shorten || rows->row_count < 2 ||
      rows->rows.size() < kUsualPageBytes)
    return 0;
  cql::RowsReader reader(*rows);
  size_t before_last = 0;
  for (size_t i = 0; i < (rows->row_count - 1) * rows->columns->size(); ++i)
    before_last += 4 + reader.Next().value_or("").size();
  if (before_last > kResponseBytesMax) return 0;
  if (rows->rows.size() > kResponseBytesMax) return rows->row_count - 1;
  v1::ExecuteResponse response;
  ToExecuteResponse(result, {.format = format}, &response);
  return response.ByteSizeLong() > kResponseBytesMax ? rows->row_count - 1 : 0;
}

}  // namespace

base::Task<absl::StatusOr<cql::QueryResult>> RunExecute(CallContext& context,
                                                        const v1::ExecuteRequest& request,
                                                        CallPage& page, base::Deadline deadline,
                                                        const Caller& caller,
                                                        CallContext::Admission& admission) {
  // What waits is held once: it is converted when its turn has come.
  auto turn = co_await context.line().Await(static_cast<int64_t>(request.ByteSizeLong()), deadline);
  if (!turn) co_return NoTurn();
  admission.RunIn(&turn);
  if (cql::PointWrites* const writes = context.point_writes()) {
    std::vector<std::string> warnings;
    if (auto writing =
            StartPointWrite(request, {*writes, deadline, caller.who, &warnings, caller.host})) {
      THOLOS_CO_RETURN_IF_ERROR(co_await *std::move(writing));
      co_return cql::QueryResult{.warnings = std::move(warnings)};
    }
  }
  THOLOS_CO_RETURN_IF_ERROR(CheckDatacenter(context, request));
  bool may_prepare = !request.prepared_text().empty();
  std::optional<cql::PreparedId> id_of_text;
  for (uint32_t page_size = 0;;) {
    THOLOS_CO_ASSIGN_OR_RETURN(cql::QueryOptions options, ToQueryOptions(request));
    if (!request.has_prepared_id() && !request.has_query())
      co_return base::InvalidRequest("neither a query nor a prepared_id");
    SetCaller(deadline, caller, admission, &options);
    options.paging_state = page.paging_state;
    if (page_size != 0) options.page_size = page_size;
    auto execution =
        request.has_query()
            ? context.queries().Execute(request.query(), std::move(options))
            : context.queries().ExecutePrepared(id_of_text ? *id_of_text : request.prepared_id(),
                                                std::move(options));
    auto result = co_await std::move(execution);
    if (std::exchange(may_prepare, false) && IsUnpreparedError(result.status())) {
      THOLOS_CO_ASSIGN_OR_RETURN(id_of_text,
                                 co_await PrepareTextOf(context, request, request.keyspace()));
      continue;
    }
    auto* const rows = result.ok() ? std::get_if<cql::RowsResult>(&result->result) : nullptr;
    if (rows == nullptr) co_return result;
    if (page.columns == nullptr) page.columns = rows->columns;
    THOLOS_CO_RETURN_IF_ERROR(cql::KeepColumns(page.columns, rows));
    admission.AddAnswer(*result);
    const bool may_shorten = rows->may_shorten && page_size == 0;
    if (request.row_format() != v1::ROW_FORMAT_ARROW) {
      page_size = may_shorten ? FittingPageSize(*result, request.row_format()) : 0;
      if (page_size != 0) continue;
      co_return result;
    }
    const size_t bytes_max = may_shorten ? kResponseBytesMax : SIZE_MAX;
    THOLOS_CO_ASSIGN_OR_RETURN(ArrowPage converted,
                               co_await ToArrowPage(*rows, request.arrow_choices(), bytes_max));
    if (converted.rows < rows->row_count) {
      page_size = converted.rows;
      continue;
    }
    // The pages of a scan are usually ended by their bytes.
    std::erase_if(result->warnings, [](const std::string& warning) {
      return warning.starts_with(cql::kShortPageWarning);
    });
    rows->rows = std::string();
    admission.ResizeAnswer(converted.bytes);
    page.arrays = std::move(converted.arrays);
    co_return result;
  }
}

base::Task<absl::StatusOr<cql::QueryResult>> RunBatch(CallContext& context,
                                                      const v1::BatchRequest& request,
                                                      base::Deadline deadline, const Caller& caller,
                                                      CallContext::Admission& admission) {
  auto turn = co_await context.line().Await(static_cast<int64_t>(request.ByteSizeLong()), deadline);
  if (!turn) co_return NoTurn();
  admission.RunIn(&turn);
  if (cql::PointWrites* const writes = context.point_writes()) {
    std::vector<std::string> warnings;
    if (auto writing =
            StartPointWrite(request, {*writes, deadline, caller.who, &warnings, caller.host})) {
      THOLOS_CO_RETURN_IF_ERROR(co_await *std::move(writing));
      co_return cql::QueryResult{.warnings = std::move(warnings)};
    }
  }
  THOLOS_CO_RETURN_IF_ERROR(CheckDatacenter(context, request));
  // By prepared_id and parameters_id of the request.
  std::map<std::pair<std::string_view, uint64_t>, cql::PreparedId> prepared;
  const auto key_of = [](const v1::BatchStatement& statement) {
    return std::pair<std::string_view, uint64_t>(statement.prepared_id(),
                                                 statement.parameters_id());
  };
  for (;;) {
    THOLOS_CO_ASSIGN_OR_RETURN(Batch batch, ToBatch(request));
    for (int i = 0; !prepared.empty() && i < request.statements_size(); ++i) {
      const auto found = prepared.find(key_of(request.statements(i)));
      if (found != prepared.end() && request.statements(i).has_prepared_id())
        batch.items[i].statement.emplace<1>(found->second);
    }
    SetCaller(deadline, caller, admission, &batch.options);
    auto result = co_await context.queries().ExecuteBatch(batch.type, std::move(batch.items),
                                                          std::move(batch.options));
    if (result.ok()) admission.AddAnswer(*result);
    if (!prepared.empty() || !IsUnpreparedError(result.status())) co_return result;
    for (const v1::BatchStatement& statement : request.statements()) {
      if (statement.prepared_text().empty() || prepared.contains(key_of(statement))) continue;
      THOLOS_CO_ASSIGN_OR_RETURN(cql::PreparedId id,
                                 co_await PrepareTextOf(context, statement, request.keyspace()));
      prepared.emplace(key_of(statement), std::move(id));
    }
    if (prepared.empty()) co_return result;
  }
}

}  // namespace tholos::node
