// The short paths of a connection, for prepared reads of one row, and for prepared writes and their batches.
//
// A read is answered while its frame is parsed, and takes no slot and no coroutine. A write needs no room for its answer.
// Whatever is unusual about the frame, the connection or the statement leaves the request to requests.cc.
#include <utility>

#include "absl/container/inlined_vector.h"
#include "cql/protocol/query_parameters.h"
#include "cql/protocol/result.h"
#include "cql/protocol/wire.h"
#include "data/partition.h"
#include "node/native/connection.h"
#include "node/native/shard_server.h"

namespace tholos::node::native {

// Its query refers to `values`.
struct PlainExecute {
  cql::PointQuery query;
  // Only as many as a point read can have. `all_values` is false if there are more, or one is null or unset.
  absl::InlinedVector<std::string_view, 16> values;
  bool all_values = true;
  std::string_view result_metadata_id;
  bool skip_metadata = false;
  cql::PointStatement statement;
  cql::PointWrite write;
};

namespace {

namespace protocol = cql::protocol;
constexpr uint32_t kWriteFlags = protocol::kQuerySerialConsistency | protocol::kQueryTimestamp;

// Returns them as cql::PointStatement::values. `visit` sees each, and nothing for null and unset.
std::string_view TakeValues(uint8_t version, base::Reader& in, auto visit) {
  const size_t count = protocol::ReadShort(in);
  const std::string_view rest = in.rest();
  size_t at = 0;
  for (size_t i = 0; i < count; ++i) {
    const bool is_cut = rest.size() < at + sizeof(int32_t);
    const auto length = static_cast<int32_t>(is_cut ? 0 : base::LoadBigEndian32(&rest[at]));
    at += sizeof(int32_t) + static_cast<size_t>(std::max(length, 0));
    if (at > rest.size() || length < (version < 4 ? -1 : -2)) {
      in.Fail();
      break;
    }
    visit(length < 0 ? std::nullopt : std::optional(rest.substr(at - length, length)));
  }
  return in.Raw(at);
}

// The end of an EXECUTE or a BATCH.
bool TakeWriteOptions(uint16_t consistency, uint32_t flags, base::Reader& in,
                      cql::PointWrite* out) {
  const auto level = coordinator::ConsistencyFromNumber(consistency);
  if (!level.ok()) return false;
  out->consistency = *level;
  if ((flags & protocol::kQuerySerialConsistency) != 0) {
    const auto serial = coordinator::ConsistencyFromNumber(protocol::ReadShort(in));
    if (!serial.ok() || !coordinator::IsSerial(*serial)) return false;
  }
  if ((flags & protocol::kQueryTimestamp) != 0) out->timestamp = protocol::ReadLong(in);
  // Prepared statements have their own.
  if ((flags & protocol::kQueryKeyspace) != 0) protocol::ReadString(in);
  return in.AtEnd() && out->timestamp != data::kNoTimestamp;
}

// False unless the body is a valid EXECUTE that a cql::PointWrite can express.
bool ParsePlainExecute(uint8_t version, std::string_view body, PlainExecute* out) {
  constexpr size_t kReadValuesMax = 64;
  constexpr uint32_t kPlainFlags = kWriteFlags | protocol::kQueryValues |
                                   protocol::kQuerySkipMetadata | protocol::kQueryPageSize;
  base::Reader in(body);
  out->query.id = out->statement.id = protocol::ReadShortBytes(in);
  if (version >= 5) out->result_metadata_id = protocol::ReadShortBytes(in);
  const uint16_t consistency = protocol::ReadShort(in);
  const uint32_t flags = protocol::ReadQueryFlags(version, in);
  if ((flags & ~kPlainFlags) != 0) return false;
  out->skip_metadata = (flags & protocol::kQuerySkipMetadata) != 0;
  if ((flags & protocol::kQueryValues) != 0) {
    out->statement.values = TakeValues(version, in, [out](std::optional<std::string_view> value) {
      out->all_values &= value.has_value() && out->values.size() < kReadValuesMax;
      if (out->all_values) out->values.push_back(*value);
    });
  }
  out->query.values = out->values;
  out->write.statements = {&out->statement, 1};
  if ((flags & protocol::kQueryPageSize) != 0)
    out->query.page_size = static_cast<uint32_t>(std::max(protocol::ReadInt(in), 0));
  if (!TakeWriteOptions(consistency, flags, in, &out->write)) return false;
  out->query.consistency = out->write.consistency;
  return true;
}

using BatchStatements = absl::InlinedVector<cql::PointStatement, 32>;

// The same for a BATCH of prepared statements (cql/protocol/request_batch.cc).
bool ParsePlainBatch(uint8_t version, std::string_view body, BatchStatements* statements,
                     cql::PointWrite* out) {
  constexpr uint8_t kPrepared = 1;
  base::Reader in(body);
  const uint8_t type = in.U8();
  if (type > static_cast<uint8_t>(cql::BatchType::kCounter)) return false;
  out->batch = static_cast<cql::BatchType>(type);
  for (size_t left = protocol::ReadShort(in); left > 0; --left) {
    if (in.U8() != kPrepared) return false;
    const std::string_view id = protocol::ReadShortBytes(in);
    statements->push_back({id, TakeValues(version, in, [](const auto&) {})});
  }
  out->statements = *statements;
  const uint16_t consistency = protocol::ReadShort(in);
  const uint32_t flags = protocol::ReadQueryFlags(version, in);
  const uint32_t known = kWriteFlags | (version >= 5 ? protocol::kQueryKeyspace : 0);
  return (flags & ~known) == 0 && TakeWriteOptions(consistency, flags, in, out);
}

}  // namespace

bool Connection::TakeShortPath(const cql::protocol::FrameHeader& header, std::string_view body) {
  // The results of this turn are not in the shard's budget yet, so they are bounded here.
  const bool is_batch = header.opcode == protocol::Opcode::kBatch;
  if ((!is_batch && header.opcode != protocol::Opcode::kExecute) || header.flags != 0 ||
      state_ != State::kReady || (!waiting_.empty() && !LetsPass()) || write_blocked_ ||
      output_bytes() > std::min(kSmallBytes, server_options_.output_bytes_max) || share_.crowds() ||
      server_.refuses_statements()) {
    return false;
  }
  if (is_batch) {
    BatchStatements statements;
    cql::PointWrite write;
    return body.size() <= kSmallBytes &&
           ParsePlainBatch(header.version, body, &statements, &write) &&
           StartWrite(header, body.size(), &write);
  }
  PlainExecute execute;
  if (!ParsePlainExecute(header.version, body, &execute)) return false;
  return (execute.all_values && AnswerAtOnce(header, execute)) ||
         StartWrite(header, body.size(), &execute.write);
}

bool Connection::StartWrite(const cql::protocol::FrameHeader& header, size_t bytes,
                            cql::PointWrite* write) {
  if (server_.point_writes() == nullptr || bytes > kSmallBytes) return false;
  write->deadline = last_read_ + server_options_.request_timeout;
  write->client = host_;
  std::vector<std::string> warnings;
  auto writing = server_.point_writes()->StartWrite(*write, identity_, &warnings);
  if (!writing.has_value()) return false;
  Ticket ticket;
  if (Admit(header, bytes, &ticket))
    server_.Begin(AwaitWrite(ticket, *std::move(writing), std::move(warnings)));
  return true;
}

base::Task<void> Connection::AwaitWrite(Ticket ticket, base::Task<absl::Status> writing,
                                        std::vector<std::string> warnings) {
  server_.metrics().requests->Add();
  server_.metrics().point_writes->Add();
  if (shown_ != nullptr) shown_->CountRequest();
  const absl::Status status = co_await std::move(writing);
  if (!status.ok()) {
    AnswerError(ticket.version, ticket.stream, status);
  } else if (!closed()) {
    cql::protocol::ResponseFrame frame(ticket.version, ticket.stream, &frames_);
    frame.PutWarnings(warnings);
    cql::protocol::PutVoid(&frames_);
    frame.Finish(cql::protocol::Opcode::kResult,
                 segmented_ ? cql::protocol::Compression::kNone : compression_);
    ScheduleFlush();
  }
  Finish(ticket);
}

bool Connection::AnswerAtOnce(const cql::protocol::FrameHeader& header,
                              const PlainExecute& execute) {
  using cql::protocol::MetadataForm;
  const cql::RowsResult* rows = server_.deps().queries.ExecuteAtOnce(execute.query, identity_);
  if (rows == nullptr) return false;
  const cql::protocol::ColumnSpecs& specs =
      server_.column_specs().Get(header.version, rows->columns);
  const std::string_view known =
      header.version >= 5 ? execute.result_metadata_id : server_.OnlyMetadataId(execute.query.id);
  if (known != specs.id) return false;
  server_.metrics().requests->Add();
  server_.metrics().answered_at_once->Add();
  if (share_.account().is_long && long_in_flight_ == 0) SetLong(false);
  if (shown_ != nullptr) shown_->CountRequest();
  cql::protocol::ResponseFrame frame(header.version, header.stream, &frames_);
  cql::protocol::PutRows(
      *rows, specs, execute.skip_metadata ? MetadataForm::kNone : MetadataForm::kFull, &frames_);
  frame.Finish(cql::protocol::Opcode::kResult,
               segmented_ ? cql::protocol::Compression::kNone : compression_);
  ScheduleFlush();
  return true;
}

}  // namespace tholos::node::native
