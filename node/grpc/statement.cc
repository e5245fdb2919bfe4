#include "node/grpc/statement.h"

#include <map>
#include <optional>
#include <utility>

#include "base/error_cause.h"
#include "base/status_macros.h"
#include "cql/limits.h"
#include "cql/rows.h"
#include "data/schema/type_history.h"
#include "node/grpc/convert.h"
#include "node/grpc/request_size.h"
#include "node/grpc/status.h"

namespace tholos::node {
namespace {

// gRPC clients accept 4 MiB by default. The rest is for what surrounds a page.
constexpr size_t kResponseBytesMax = (4 << 20) - (4 << 10);

// A request that is parsed into more would hold its shard for milliseconds.
constexpr size_t kBackgroundBytes = 2 << 20;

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
template <typename Message>
base::Task<absl::StatusOr<cql::PreparedId>> PrepareTextOf(CallContext& context,
                                                          const Message& statement,
                                                          const std::string& keyspace,
                                                          const cql::StatementMemory& memory) {
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto info, co_await context.queries().Prepare(
                           statement.prepared_text(), {.keyspace = keyspace, .memory = memory}));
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

// Without a slot, only a read can be done.
ShortPath TryShortPath(CallContext& context, const ClientRequest& request,
                       const cql::auth::Identity& who, std::string_view client, bool has_slot) {
  PlainRequest& plain = context.plain_request();
  if (request.kind == RequestKind::kPrepare ||
      !(request.kind == RequestKind::kBatch ? plain.ParseBatch(request.bytes)
                                            : plain.ParseExecute(request.bytes)))
    return NoShortPath();
  if (const cql::RowsResult* const rows = plain.ReadAtOnce(context.queries(), who))
    return ShortRead{rows, &plain.response_options()};
  if (context.point_writes() == nullptr) return NoShortPath();
  if (!has_slot && !context.line().HasRoom()) return NoShortPath{.may_retry = true};
  std::vector<std::string> warnings;
  auto task =
      context.point_writes()->StartWrite(plain.AsWrite(request.deadline, client), who, &warnings);
  if (!task.has_value()) return NoShortPath();
  return ShortWrite{*std::move(task),
                    has_slot ? CallLine::Turn() : context.line().Take(std::ssize(request.bytes)),
                    std::move(warnings)};
}

}  // namespace

ShortPath TryShortPath(CallContext& context, const ClientRequest& request,
                       const cql::auth::Identity& who, std::string_view client) {
  return TryShortPath(context, request, who, client, /*has_slot=*/false);
}

base::Task<absl::Status> Statement::Run(const Caller& caller, base::Deadline deadline) {
  if (kind_ == RequestKind::kPrepare) co_return co_await Prepare(caller);
  // What waits is held once: it is parsed when its turn has come.
  CallLine& line = context_.line();
  CallLine::Turn turn =
      line.HasRoom() ? line.Take(request_bytes_) : co_await line.Await(request_bytes_, deadline);
  if (!turn) co_return NoTurn();
  admission_.RunIn(&turn);
  if (std::exchange(may_be_short_, false)) {
    ShortPath path = TryShortPath(context_, {kind_, request_, deadline}, caller.who, caller.host,
                                  /*has_slot=*/true);
    if (const auto* const read = std::get_if<ShortRead>(&path)) {
      result_.result = *read->rows;
      options_ = *read->options;
      admission_.AddAnswer(result_);
      co_return absl::OkStatus();
    }
    if (auto* const write = std::get_if<ShortWrite>(&path)) {
      result_.warnings = std::move(write->warnings);
      co_return co_await std::move(write->task);
    }
  }
  co_return co_await (kind_ == RequestKind::kBatch ? ExecuteBatch(caller, deadline)
                                                   : Execute(caller, deadline));
}

size_t Statement::EstimateResponse() const {
  const auto* const rows = std::get_if<cql::RowsResult>(&result_.result);
  return prepared_.size() + arrays_bytes_ + (rows == nullptr ? 0 : ResponseWriter::Estimate(*rows));
}

void Statement::AppendResponse(std::string* out) {
  out->append(prepared_);
  context_.responses().Append(result_, options_, out);
  result_ = {};
  ArrowArrays().Swap(&arrays_);
  options_.skip_columns = true;
  if (memory_.is_free()) return;
  // The client may be slow to take the page, so a large request waits in the form that it was admitted in.
  if (has_next_page()) request_ = execute_->SerializeAsString();
  execute_.reset();
  options_.result_id = {};
  memory_ = {};
}

template <typename Function>
base::Task<std::invoke_result_t<Function>> Statement::Decode(Function function) {
  if (memory_.charged() < kBackgroundBytes) co_return function();
  base::Loop& home = base::Loop::Current();
  co_await base::SwitchTo(context_.background());
  auto result = function();
  co_await base::SwitchTo(home);
  co_return result;
}

base::Task<absl::Status> Statement::Parse(google::protobuf::Message* message,
                                          base::Deadline deadline) {
  const std::string bytes = std::exchange(request_, {});
  if (bytes.size() > kUncountedRequestBytes) {
    cql::QueryProcessor& queries = context_.queries();
    THOLOS_CO_ASSIGN_OR_RETURN(
        memory_, co_await queries.Reserve(
                     ParsedBytesOf(bytes, *message->GetDescriptor(), queries.reserved_bytes_max()),
                     deadline));
  }
  co_return co_await Decode([&] { return ParseCountedRequest(bytes, message); });
}

base::Task<absl::Status> Statement::Prepare(const Caller& caller) {
  v1::PrepareRequest request;
  THOLOS_CO_RETURN_IF_ERROR(ParseRequest(std::exchange(request_, {}), &request));
  THOLOS_CO_ASSIGN_OR_RETURN(
      const auto info, co_await context_.queries().Prepare(
                           request.query(), {.keyspace = request.keyspace(), .who = caller.who}));
  v1::PrepareResponse response;
  ToPrepareResponse(info, &response);
  prepared_ = response.SerializeAsString();
  co_return absl::OkStatus();
}

// A page ends with the row that passes page_bytes_max. Returns the page size without that row if only then the page fits, or else 0.
uint32_t Statement::FittingPageSize(const cql::RowsResult& rows) {
  constexpr size_t kUsualPageBytes = kResponseBytesMax / 16 * 9;
  if (rows.row_count < 2 || rows.rows.size() < kUsualPageBytes) return 0;
  cql::RowsReader reader(rows);
  size_t before_last = 0;
  for (size_t i = 0; i < (rows.row_count - 1) * rows.columns->size(); ++i)
    before_last += 4 + reader.Next().value_or("").size();
  if (before_last > kResponseBytesMax) return 0;
  if (rows.rows.size() > kResponseBytesMax) return rows.row_count - 1;
  std::string response;
  context_.responses().Append(rows, {.format = options_.format}, &response);
  return response.size() > kResponseBytesMax ? rows.row_count - 1 : 0;
}

base::Task<absl::Status> Statement::Execute(const Caller& caller, base::Deadline deadline) {
  if (!execute_.has_value()) {
    THOLOS_CO_RETURN_IF_ERROR(co_await Parse(&execute_.emplace(), deadline));
  }
  if (!has_next_page()) {
    paging_state_ = execute_->paging_state();
    options_ = {execute_->row_format(), execute_->skip_columns(), execute_->result_id(), &arrays_};
  }
  const v1::ExecuteRequest& request = *execute_;
  THOLOS_CO_RETURN_IF_ERROR(CheckDatacenter(context_, request));
  bool may_prepare = !request.prepared_text().empty();
  std::optional<cql::PreparedId> id_of_text;
  for (uint32_t page_size = 0;;) {
    THOLOS_CO_ASSIGN_OR_RETURN(cql::QueryOptions options,
                               co_await Decode([&] { return ToQueryOptions(request); }));
    if (!request.has_prepared_id() && !request.has_query())
      co_return base::InvalidRequest("neither a query nor a prepared_id");
    SetCaller(deadline, caller, admission_, &options);
    options.memory = memory_;
    options.paging_state = paging_state_;
    if (page_size != 0) options.page_size = page_size;
    auto execution =
        request.has_query()
            ? context_.queries().Execute(request.query(), std::move(options))
            : context_.queries().ExecutePrepared(id_of_text ? *id_of_text : request.prepared_id(),
                                                 std::move(options));
    auto result = co_await std::move(execution);
    if (std::exchange(may_prepare, false) && IsUnpreparedError(result.status())) {
      THOLOS_CO_ASSIGN_OR_RETURN(
          id_of_text, co_await PrepareTextOf(context_, request, request.keyspace(), memory_));
      continue;
    }
    if (!result.ok()) co_return result.status();
    result_ = *std::move(result);
    auto* const rows = std::get_if<cql::RowsResult>(&result_.result);
    if (rows == nullptr) break;
    if (columns_ == nullptr) columns_ = rows->columns;
    THOLOS_CO_RETURN_IF_ERROR(cql::KeepColumns(columns_, rows));
    admission_.AddAnswer(result_);
    const bool may_shorten = rows->may_shorten && page_size == 0;
    if (request.row_format() != v1::ROW_FORMAT_ARROW) {
      page_size = may_shorten ? FittingPageSize(*rows) : 0;
      if (page_size != 0) continue;
      break;
    }
    const size_t bytes_max = may_shorten ? kResponseBytesMax : SIZE_MAX;
    THOLOS_CO_ASSIGN_OR_RETURN(ArrowPage converted,
                               co_await ToArrowPage(*rows, request.arrow_choices(), bytes_max));
    if (converted.rows < rows->row_count) {
      page_size = converted.rows;
      continue;
    }
    // The pages of a scan are usually ended by their bytes.
    std::erase_if(result_.warnings, [](const std::string& warning) {
      return warning.starts_with(cql::kShortPageWarning);
    });
    std::string().swap(rows->rows);
    admission_.ResizeAnswer(arrays_bytes_ = converted.bytes);
    arrays_ = std::move(converted.arrays);
    break;
  }
  const auto* const rows = std::get_if<cql::RowsResult>(&result_.result);
  paging_state_ = rows != nullptr ? rows->paging_state : "";
  co_return absl::OkStatus();
}

base::Task<absl::Status> Statement::ExecuteBatch(const Caller& caller, base::Deadline deadline) {
  v1::BatchRequest request;
  THOLOS_CO_RETURN_IF_ERROR(co_await Parse(&request, deadline));
  options_.format = request.row_format();
  THOLOS_CO_RETURN_IF_ERROR(CheckDatacenter(context_, request));
  // By prepared_id and parameters_id of the request.
  std::map<std::pair<std::string_view, uint64_t>, cql::PreparedId> prepared;
  const auto key_of = [](const v1::BatchStatement& statement) {
    return std::pair<std::string_view, uint64_t>(statement.prepared_id(),
                                                 statement.parameters_id());
  };
  for (;;) {
    THOLOS_CO_ASSIGN_OR_RETURN(Batch batch, co_await Decode([&] { return ToBatch(request); }));
    batch.options.memory = memory_;
    for (int i = 0; !prepared.empty() && i < request.statements_size(); ++i) {
      const auto found = prepared.find(key_of(request.statements(i)));
      if (found != prepared.end() && request.statements(i).has_prepared_id())
        batch.items[i].statement.emplace<1>(found->second);
    }
    SetCaller(deadline, caller, admission_, &batch.options);
    auto result = co_await context_.queries().ExecuteBatch(batch.type, std::move(batch.items),
                                                           std::move(batch.options));
    if (result.ok()) {
      admission_.AddAnswer(result_ = *std::move(result));
      co_return absl::OkStatus();
    }
    if (!prepared.empty() || !IsUnpreparedError(result.status())) co_return result.status();
    for (const v1::BatchStatement& statement : request.statements()) {
      if (statement.prepared_text().empty() || prepared.contains(key_of(statement))) continue;
      THOLOS_CO_ASSIGN_OR_RETURN(
          cql::PreparedId id,
          co_await PrepareTextOf(context_, statement, request.keyspace(), memory_));
      prepared.emplace(key_of(statement), std::move(id));
    }
    if (prepared.empty()) co_return result.status();
  }
}

}  // namespace tholos::node
