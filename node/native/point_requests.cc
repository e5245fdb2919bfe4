// The short paths of a connection, for prepared reads and writes of one row.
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
struct PlainExecute : cql::PointWrite {
  absl::InlinedVector<std::string_view, 16> values;
  std::string_view result_metadata_id;
  bool skip_metadata = false;
};

namespace {

// False unless the body is a valid EXECUTE that a cql::PointWrite can express.
bool ParsePlainExecute(uint8_t version, std::string_view body, PlainExecute* out) {
  namespace protocol = cql::protocol;
  constexpr uint32_t kPlainFlags = protocol::kQueryValues | protocol::kQuerySkipMetadata |
                                   protocol::kQueryPageSize | protocol::kQuerySerialConsistency |
                                   protocol::kQueryTimestamp;
  base::Reader in(body);
  out->query.id = protocol::ReadShortBytes(in);
  if (version >= 5) out->result_metadata_id = protocol::ReadShortBytes(in);
  const auto consistency = coordinator::ConsistencyFromNumber(protocol::ReadShort(in));
  const uint32_t flags = protocol::ReadQueryFlags(version, in);
  if (!consistency.ok() || (flags & ~kPlainFlags) != 0) return false;
  out->query.consistency = *consistency;
  out->skip_metadata = (flags & protocol::kQuerySkipMetadata) != 0;
  const size_t count = (flags & protocol::kQueryValues) != 0 ? protocol::ReadShort(in) : 0;
  if (count > PlainExecute::kValuesMax) return false;
  for (size_t i = 0; i < count; ++i) {
    const int32_t length = protocol::ReadInt(in);
    if (length < -2 || (length == -2 && version < 4)) return false;
    if (length < 0) (length == -1 ? out->nulls : out->unset) |= uint64_t{1} << i;
    out->values.push_back(in.Raw(static_cast<size_t>(std::max(length, 0))));
  }
  out->query.values = out->values;
  if ((flags & protocol::kQueryPageSize) != 0)
    out->query.page_size = static_cast<uint32_t>(std::max(protocol::ReadInt(in), 0));
  if ((flags & protocol::kQuerySerialConsistency) != 0) {
    const auto serial = coordinator::ConsistencyFromNumber(protocol::ReadShort(in));
    if (!serial.ok() || !coordinator::IsSerial(*serial)) return false;
  }
  if ((flags & protocol::kQueryTimestamp) != 0) out->timestamp = protocol::ReadLong(in);
  return in.AtEnd() && out->timestamp != data::kNoTimestamp;
}

}  // namespace

bool Connection::TakeShortPath(const cql::protocol::FrameHeader& header, std::string_view body) {
  // The results of this turn are not in the shard's budget yet, so they are bounded here.
  if (header.opcode != cql::protocol::Opcode::kExecute || header.flags != 0 ||
      state_ != State::kReady || !waiting_.empty() || write_blocked_ ||
      output_bytes() > std::min(kSmallBytes, server_options_.output_bytes_max) ||
      server_.budget().crowded() || server_.refuses_statements()) {
    return false;
  }
  PlainExecute execute;
  if (!ParsePlainExecute(header.version, body, &execute)) return false;
  if ((execute.nulls | execute.unset) == 0 && AnswerAtOnce(header, execute)) return true;
  if (server_.point_writes() == nullptr || body.size() > kSmallBytes) return false;
  execute.deadline = last_read_ + server_options_.request_timeout;
  auto writing = server_.point_writes()->StartWrite(execute, identity_);
  if (!writing.has_value()) return false;
  Ticket ticket;
  if (Admit(header, body.size(), &ticket)) server_.Begin(AwaitWrite(ticket, *std::move(writing)));
  return true;
}

base::Task<void> Connection::AwaitWrite(Ticket ticket, base::Task<absl::Status> writing) {
  server_.metrics().requests->Add();
  server_.metrics().point_writes->Add();
  if (shown_ != nullptr) shown_->CountRequest();
  const absl::Status status = co_await std::move(writing);
  if (!status.ok()) {
    AnswerError(ticket.version, ticket.stream, status);
  } else if (!closed()) {
    cql::protocol::ResponseFrame frame(ticket.version, ticket.stream, &frames_);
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
