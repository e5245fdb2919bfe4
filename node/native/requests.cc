// The part of a connection that runs requests: admission, options, the query processor, answers.
#include <algorithm>
#include <utility>

#include "base/errors.h"
#include "base/strings.h"
#include "coordinator/requests.h"
#include "cql/protocol/error.h"
#include "cql/protocol/result.h"
#include "node/native/connection.h"
#include "node/native/peer.h"
#include "node/native/shard_server.h"

namespace tholos::node::native {

using cql::protocol::BatchRequest;
using cql::protocol::Compression;
using cql::protocol::ExecuteRequest;
using cql::protocol::FrameHeader;
using cql::protocol::MetadataForm;
using cql::protocol::Opcode;
using cql::protocol::PrepareRequest;
using cql::protocol::QueryRequest;
using cql::protocol::ResponseFrame;

namespace {

// A decoded value can take thirty times its bytes, so a larger batch is decoded only when it has the memory.
constexpr size_t kLargeBatchBytes = 32 << 10;

std::string_view OpcodeName(Opcode opcode) {
  switch (opcode) {
    case Opcode::kStartup:
      return "STARTUP";
    case Opcode::kOptions:
      return "OPTIONS";
    case Opcode::kAuthResponse:
      return "AUTH_RESPONSE";
    case Opcode::kRegister:
      return "REGISTER";
    case Opcode::kPrepare:
      return "PREPARE";
    case Opcode::kQuery:
      return "QUERY";
    case Opcode::kExecute:
      return "EXECUTE";
    case Opcode::kBatch:
      return "BATCH";
    default:
      return "a response";
  }
}

// The overhead of every request covers a few.
size_t BytesOfManyValues(const cql::protocol::Request& request) {
  constexpr size_t kFewValues = 64;
  const auto* const query = std::get_if<QueryRequest>(&request);
  const auto* const execute = std::get_if<ExecuteRequest>(&request);
  const size_t values = query != nullptr     ? query->parameters.values.size()
                        : execute != nullptr ? execute->parameters.values.size()
                                             : 0;
  return values > kFewValues ? values * sizeof(cql::BoundValue) : 0;
}

// A protocol error, as a request that cannot be read.
absl::Status UnknownLevel(uint16_t number) {
  return absl::DataLossError(
      base::ToAbsl(base::StrCat("Unknown code ", number, " for a consistency level")));
}

}  // namespace

void Connection::OnFrame(const FrameHeader& header, std::string_view body) {
  using namespace cql::protocol;
  if (TakeShortPath(header, body)) return;
  if (header.opcode == Opcode::kBatch && body.size() > kLargeBatchBytes &&
      state_ == State::kReady) {
    if (server_.refuses_statements())
      return AnswerError(header.version, header.stream, coordinator::Stopping());
    if (Ticket ticket; Admit(header, body.size(), &ticket))
      server_.Begin(RunLargeBatch(ticket, header, std::string(body)));
    return;
  }
  auto request = DecodeRequest(header, body);
  if (!request.ok()) {
    server_.metrics().protocol_errors->Add();
    return AnswerError(header.version, header.stream, request.status());
  }
  if (std::holds_alternative<OptionsRequest>(*request)) return OnOptions(header);
  const bool expected = header.opcode == Opcode::kStartup        ? state_ == State::kNew
                        : header.opcode == Opcode::kAuthResponse ? state_ == State::kAuthenticating
                                                                 : state_ == State::kReady;
  if (!expected) {
    AnswerError(header.version, header.stream,
                absl::DataLossError(base::ToAbsl(
                    base::StrCat("Unexpected message ", OpcodeName(header.opcode), ", expecting ",
                                 state_ == State::kNew              ? "STARTUP or OPTIONS"
                                 : state_ == State::kAuthenticating ? "AUTH_RESPONSE"
                                                                    : "a query"))));
    return Drain();
  }
  if (auto* startup = std::get_if<StartupRequest>(&*request)) {
    return OnStartup(header, std::move(*startup));
  }
  if (auto* registration = std::get_if<RegisterRequest>(&*request)) {
    return OnRegister(header, std::move(*registration));
  }
  // Drivers turn an error of PREPARE into one of the application, and PREPARE has no effect.
  if (server_.refuses_statements() && state_ == State::kReady && header.opcode != Opcode::kPrepare)
    return AnswerError(header.version, header.stream, coordinator::Stopping());
  Ticket ticket;
  if (!Admit(header, body.size() + BytesOfManyValues(*request), &ticket)) return;
  Start(ticket, *std::move(request));
}

bool Connection::Admit(const FrameHeader& header, size_t bytes, Ticket* ticket) {
  ticket->stream = header.stream;
  ticket->version = header.version;
  ticket->tracing = (header.flags & cql::protocol::kFlagTracing) != 0;
  ticket->bytes = server_.budget().ChargeOfRequest(bytes) + kRequestOverhead;
  // The request takes the place of its frame.
  counted_ -= counted_frame_;
  share_.Take(-std::exchange(counted_frame_, 0));
  // Time waited for room for the answer counts.
  ticket->deadline = last_read_ + server_options_.request_timeout;
  ticket->expected = AnswerSizes::kUnknownWrite;
  const bool small = ticket->bytes <= kSmallBytes;
  if (!share_.Fits(ticket->bytes, small ? ShardBytes::Part::kAll : ShardBytes::Part::kShared) &&
      !(small && server_.budget().FitsBesideReserve(ticket->bytes))) {
    server_.metrics().overloaded->Add();
    AnswerError(header.version, header.stream,
                base::Overloaded("too many bytes of requests and answers on this node"));
    return false;
  }
  share_.Take(ticket->bytes);
  server_.TakeSlot(share_, ticket->bytes);
  bytes_in_work_ += ticket->bytes;
  ++in_flight_;
  typical_bytes_ += (static_cast<int64_t>(bytes) - typical_bytes_) / 8;
  return true;
}

void Connection::Finish(const Ticket& ticket) {
  CountBytes();
  server_.GiveBytes(share_, ticket.bytes + ticket.charge);
  server_.GiveSlot(share_, ticket.bytes);
  bytes_in_work_ -= ticket.bytes;
  if (ticket.charge > 0) expected_ -= ticket.expected;
  if (ticket.charge > 0 && ticket.expected > kSmallBytes) --large_in_flight_;
  --in_flight_;
  // Between two pages of a scan the connection stays long.
  if (ticket.is_long) {
    --long_in_flight_;
  } else if (long_in_flight_ == 0 && share_.account().is_long) {
    SetLong(false);
  }
  if (closed()) {
    if (in_flight_ == 0) server_.OnClosed(*this);
    return;
  }
  if (draining_ && in_flight_ == 0) ScheduleFlush();
  BeginWaiting();
  // What was held up by this request.
  if (readable_ && !ReadingPaused()) server_.ScheduleRead(id_);
}

void Connection::Start(Ticket ticket, cql::protocol::Request request) {
  server_.metrics().requests->Add();
  if (shown_ != nullptr) shown_->CountRequest();
  if (auto* execute = std::get_if<ExecuteRequest>(&request)) {
    Expect(execute->id, &ticket);
    server_.Begin(Run(ticket, std::move(*execute)));
  } else if (auto* query = std::get_if<QueryRequest>(&request)) {
    ExpectOfText(query->query, &ticket);
    server_.Begin(Run(ticket, std::move(*query)));
  } else if (auto* prepare = std::get_if<PrepareRequest>(&request)) {
    server_.Begin(Run(ticket, std::move(*prepare)));
  } else if (auto* batch = std::get_if<BatchRequest>(&request)) {
    server_.Begin(Run(ticket, std::move(*batch)));
  } else {
    server_.Begin(
        Authenticate(ticket, std::get<cql::protocol::AuthResponseRequest>(std::move(request))));
  }
}

absl::StatusOr<cql::QueryOptions> Connection::ToOptions(Receiver& receiver,
                                                        cql::protocol::QueryParameters parameters) {
  Ticket& ticket = receiver.ticket;
  cql::QueryOptions options;
  options.receiver = &receiver;
  options.connection = driver_;
  auto consistency = coordinator::ConsistencyFromNumber(parameters.consistency);
  if (!consistency.ok()) return UnknownLevel(parameters.consistency);
  options.consistency = *consistency;
  if (parameters.serial_consistency.has_value()) {
    const auto serial = coordinator::ConsistencyFromNumber(*parameters.serial_consistency);
    if (!serial.ok()) return UnknownLevel(*parameters.serial_consistency);
    if (!coordinator::IsSerial(*serial)) {
      return base::InvalidRequest(
          "Invalid consistency for conditional update. Must be one of SERIAL or LOCAL_SERIAL");
    }
    options.serial_consistency = *serial;
  }
  if (parameters.now_in_seconds.has_value()) options.now_seconds = *parameters.now_in_seconds;
  options.deadline = ticket.deadline;
  options.keyspace = parameters.keyspace.empty() ? keyspace_ : std::move(parameters.keyspace);
  options.values = std::move(parameters.values);
  const int32_t page_size = parameters.page_size.value_or(0);
  // A client that names no page size wants all rows at once.
  options.unpaged = page_size <= 0;
  options.page_memory = [this, &ticket](size_t bytes) {
    return GrowPage(&ticket, static_cast<int64_t>(bytes));
  };
  if (page_size > 0) options.page_size = static_cast<uint32_t>(page_size);
  options.paging_state = std::move(parameters.paging_state);
  options.timestamp = parameters.timestamp;
  if (!parameters.request_id.empty()) {
    const auto id = base::Uuid::FromBytes(parameters.request_id);
    if (!id.ok()) {
      return base::InvalidRequest(base::StrCat("custom payload ", cql::protocol::kRequestIdKey,
                                               " has ", parameters.request_id.size(),
                                               " bytes, a UUID has 16"));
    }
    options.request_id = *id;
  }
  options.tracing = ticket.tracing;
  options.client = host_;
  options.who = identity_;
  return options;
}

base::Task<void> Connection::Run(Ticket ticket, PrepareRequest request) {
  if (!Begins(&ticket) && !co_await WaitForRoom(&ticket)) co_return Finish(ticket);
  cql::PrepareOptions options;
  options.keyspace = request.keyspace.empty() ? keyspace_ : std::move(request.keyspace);
  options.tracing = ticket.tracing;
  options.client = host_;
  options.who = identity_;
  auto info = co_await server_.deps().queries.Prepare(std::move(request.query), std::move(options));
  if (!info.ok()) {
    AnswerError(ticket.version, ticket.stream, info.status());
  } else if (!closed()) {
    const std::string metadata = cql::protocol::MetadataId(info->result_columns);
    server_.prepared().Record(info->id, metadata);
    if (told_.contains(info->id) ||
        (ticket.version < 5 && server_.OnlyMetadataId(info->id) != metadata)) {
      ToldOf(info->id) = {metadata, {}};
    }
    ResponseFrame frame(ticket.version, ticket.stream, &frames_);
    if (info->tracing_id.has_value()) frame.PutTracingId(*info->tracing_id);
    cql::protocol::PutPrepared(ticket.version, *info, &frames_);
    frame.Finish(Opcode::kResult, segmented_ ? Compression::kNone : compression_);
    ScheduleFlush();
  }
  Finish(ticket);
}

base::Task<void> Connection::Run(Ticket ticket, QueryRequest request) {
  if (!Begins(&ticket) && !co_await WaitForRoom(&ticket)) co_return Finish(ticket);
  Receiver receiver(*this, ticket);
  auto options = ToOptions(receiver, std::move(request.parameters));
  if (options.ok()) {
    Answer(ticket,
           co_await server_.deps().queries.Execute(std::move(request.query), *std::move(options)),
           nullptr);
  } else {
    AnswerError(ticket.version, ticket.stream, options.status());
  }
  Finish(ticket);
}

base::Task<void> Connection::Run(Ticket ticket, ExecuteRequest request) {
  if (!Begins(&ticket) && !co_await WaitForRoom(&ticket)) co_return Finish(ticket);
  Receiver receiver(*this, ticket, &request);
  auto options = ToOptions(receiver, std::move(request.parameters));
  if (options.ok()) {
    Answer(ticket, co_await server_.deps().queries.ExecutePrepared(request.id, *std::move(options)),
           &request);
  } else {
    AnswerError(ticket.version, ticket.stream, options.status());
  }
  Finish(ticket);
}

base::Task<void> Connection::RunLargeBatch(Ticket ticket, FrameHeader header, std::string body) {
  server_.metrics().requests->Add();
  if (shown_ != nullptr) shown_->CountRequest();
  const size_t bytes = cql::protocol::CountBatchValues(header, body) * sizeof(cql::BoundValue);
  auto memory = co_await server_.deps().queries.Reserve(bytes, ticket.deadline);
  auto request = memory.ok() ? DecodeRequest(header, body) : memory.status();
  std::string().swap(body);
  if (request.ok())
    co_return co_await Run(ticket, std::get<BatchRequest>(*std::move(request)), *std::move(memory));
  if (memory.ok()) server_.metrics().protocol_errors->Add();
  AnswerError(ticket.version, ticket.stream, request.status());
  Finish(ticket);
}

base::Task<void> Connection::Run(Ticket ticket, BatchRequest request, cql::StatementMemory memory) {
  if (!Begins(&ticket) && !co_await WaitForRoom(&ticket)) co_return Finish(ticket);
  Receiver receiver(*this, ticket);
  auto options = ToOptions(receiver, std::move(request.parameters));
  if (options.ok()) {
    options->memory = std::move(memory);
    std::vector<cql::BatchItem> items;
    items.reserve(request.items.size());
    for (BatchRequest::Item& item : request.items) {
      items.push_back(
          item.prepared
              ? cql::BatchItem::OfPrepared(std::move(item.statement), std::move(item.values))
              : cql::BatchItem::OfText(std::move(item.statement), std::move(item.values)));
    }
    Answer(ticket,
           co_await server_.deps().queries.ExecuteBatch(static_cast<cql::BatchType>(request.type),
                                                        std::move(items), *std::move(options)),
           nullptr);
  } else {
    AnswerError(ticket.version, ticket.stream, options.status());
  }
  Finish(ticket);
}

void Connection::Answer(const Ticket& ticket, absl::StatusOr<cql::QueryResult> result,
                        const ExecuteRequest* execute) {
  if (ticket.statement != 0) Learn(ticket, result);
  if (closed()) return;
  if (!result.ok()) return AnswerError(ticket.version, ticket.stream, result.status());
  PutResult(ticket, *result, execute);
  ScheduleFlush();
}

absl::Status Connection::Receiver::CheckColumns(const Columns& columns) {
  if (execute == nullptr || !connection.MustPrepareAgain(ticket, columns, *execute))
    return absl::OkStatus();
  return base::MakeRequestError(
      {.kind = base::RequestErrorKind::kUnprepared, .name = execute->id},
      "the columns of the statement's results have changed: prepare it again");
}

// The client knows columns that are not these any more, and has not prepared again on this connection
// since it was told so: what it had sent by then is answered like the first, as by Cassandra.
// An answer that names its columns could tell it; but some drivers take new ones from PREPARE alone.
bool Connection::MustPrepareAgain(const Ticket& ticket, const Receiver::Columns& columns,
                                  const ExecuteRequest& execute) {
  const std::string& now = server_.column_specs().Get(ticket.version, columns).id;
  const std::string& known =
      ticket.version < 5 ? server_.OnlyMetadataId(execute.id) : execute.result_metadata_id;
  if (known == now || known == server_.no_columns_id()) return false;
  const base::MonotonicTime time = server_.deps().clock.Now();
  Told& told = ToldOf(execute.id);
  if (told.metadata != now) told = {now, time + kPrepareSpan};
  if (time >= told.prepares_until) return false;
  server_.prepared().NoteRefusal(execute.id, now, time);
  return true;
}

// Then an execution that was under way needs the columns, but nothing new to be learnt from it: gocql
// fails when it learns from both at once. That needs a second refusal, on any connection, which makes
// it prepare once more.
bool Connection::LearntByPrepare(const cql::PreparedId& id, const std::string& metadata) const {
  const auto told = told_.find(id);
  return told != told_.end() && told->second.metadata == metadata &&
         told->second.prepares_until == base::MonotonicTime{} &&
         server_.prepared().RefusedRepeatedly(id, metadata,
                                              server_.deps().clock.Now() - kPrepareSpan);
}

Connection::Told& Connection::ToldOf(const cql::PreparedId& id) {
  if (told_.size() >= kToldMax) told_.clear();
  return told_[id];
}

void Connection::PutResult(const Ticket& ticket, cql::QueryResult& result,
                           const ExecuteRequest* execute) {
  ResponseFrame frame(ticket.version, ticket.stream, &frames_);
  if (result.tracing_id.has_value()) frame.PutTracingId(*result.tracing_id);
  frame.PutWarnings(result.warnings);
  if (auto* rows = std::get_if<cql::RowsResult>(&result.result)) {
    PutRows(ticket, *rows, execute);
  } else if (auto* keyspace = std::get_if<cql::SetKeyspaceResult>(&result.result)) {
    cql::protocol::PutSetKeyspace(keyspace->keyspace, &frames_);
    keyspace_ = std::move(keyspace->keyspace);
    if (shown_ != nullptr) shown_->SetKeyspace(keyspace_);
  } else if (auto* change = std::get_if<cql::SchemaChangeResult>(&result.result)) {
    cql::protocol::PutSchemaChangeResult(*change, &frames_);
  } else {
    cql::protocol::PutVoid(&frames_);
  }
  frame.Finish(Opcode::kResult, segmented_ ? Compression::kNone : compression_);
}

void Connection::PutRows(const Ticket& ticket, const cql::RowsResult& rows,
                         const ExecuteRequest* execute) {
  if (execute == nullptr) {
    return cql::protocol::PutRows(rows,
                                  cql::protocol::EncodeColumnSpecs(ticket.version, *rows.columns),
                                  MetadataForm::kFull, &frames_);
  }
  const cql::protocol::ColumnSpecs& specs =
      server_.column_specs().Get(ticket.version, rows.columns);
  MetadataForm form = MetadataForm::kFull;
  if (ticket.version >= 5) {
    if (execute->result_metadata_id == specs.id) {
      if (execute->parameters.skip_metadata) form = MetadataForm::kNone;
    } else if (execute->result_metadata_id != server_.no_columns_id() &&
               !LearntByPrepare(execute->id, specs.id)) {
      // A statement without columns of its own (a conditional write) tells them every time.
      form = MetadataForm::kChanged;
    }
  } else if (execute->parameters.skip_metadata && server_.OnlyMetadataId(execute->id) == specs.id) {
    form = MetadataForm::kNone;
  }
  cql::protocol::PutRows(rows, specs, form, &frames_);
}

}  // namespace tholos::node::native
