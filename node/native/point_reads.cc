// The part of a connection that answers reads of one row while it parses their frames.
//
// Such a read takes no slot and no coroutine, and its values stay in the input buffer. Whatever is unusual
// about the frame, the connection or the statement leaves the request to requests.cc.
#include <array>

#include "cql/protocol/query_parameters.h"
#include "cql/protocol/result.h"
#include "cql/protocol/wire.h"
#include "data/partition.h"
#include "node/native/connection.h"
#include "node/native/shard_server.h"

namespace tholos::node::native {
namespace {

struct PlainExecute {
  static constexpr size_t kValuesMax = 8;
  cql::PointQuery query;  // refers to `values`
  std::array<std::string_view, kValuesMax> values;
  std::string_view result_metadata_id;
  bool skip_metadata = false;
};

// False unless the body is a valid EXECUTE that a cql::PointQuery can express.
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
    if (length < 0) return false;
    out->values[i] = in.Raw(static_cast<size_t>(length));
  }
  out->query.values = std::span(out->values).first(count);
  if ((flags & protocol::kQueryPageSize) != 0)
    out->query.page_size = static_cast<uint32_t>(std::max(protocol::ReadInt(in), 0));
  if ((flags & protocol::kQuerySerialConsistency) != 0) {
    const auto serial = coordinator::ConsistencyFromNumber(protocol::ReadShort(in));
    if (!serial.ok() || !coordinator::IsSerial(*serial)) return false;
  }
  if ((flags & protocol::kQueryTimestamp) != 0 && protocol::ReadLong(in) == data::kNoTimestamp)
    return false;
  return in.AtEnd();
}

}  // namespace

bool Connection::AnswerAtOnce(const cql::protocol::FrameHeader& header, std::string_view body) {
  using cql::protocol::MetadataForm;
  // The results of this turn are not in the shard's budget yet, so they are bounded here.
  if (header.opcode != cql::protocol::Opcode::kExecute || header.flags != 0 ||
      state_ != State::kReady || !waiting_.empty() || write_blocked_ ||
      output_bytes() > std::min(kSmallBytes, server_options_.output_bytes_max) ||
      server_.budget().crowded()) {
    return false;
  }
  PlainExecute execute;
  if (!ParsePlainExecute(header.version, body, &execute)) return false;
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
