#include "cql/protocol/request.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "base/coding.h"
#include "base/strings.h"
#include "cql/protocol/wire.h"

namespace tholos::cql::protocol {
namespace {

constexpr uint32_t kPrepareKeyspace = 0x01;

StartupRequest ReadStartup(base::Reader& in) {
  StartupRequest startup;
  for (auto& [key, value] : ReadStringMap(in)) {
    startup.options[absl::AsciiStrToUpper(key)] = value;
  }
  return startup;
}

PrepareRequest ReadPrepare(uint8_t version, base::Reader& in) {
  PrepareRequest prepare;
  prepare.query = ReadLongString(in);
  if (version >= 5) {
    const auto flags = static_cast<uint32_t>(ReadInt(in));
    if ((flags & kPrepareKeyspace) != 0) prepare.keyspace = ReadString(in);
  }
  return prepare;
}

QueryRequest ReadQuery(uint8_t version, base::Reader& in) {
  QueryRequest query;
  query.query = ReadLongString(in);
  query.parameters = ReadQueryParameters(version, in);
  return query;
}

ExecuteRequest ReadExecute(uint8_t version, base::Reader& in) {
  ExecuteRequest execute;
  execute.id = ReadShortBytes(in);
  if (version >= 5) execute.result_metadata_id = ReadShortBytes(in);
  execute.parameters = ReadQueryParameters(version, in);
  return execute;
}

// What it has under kRequestIdKey; the rest is skipped.
std::string ReadCustomPayload(base::Reader& in) {
  std::string request_id;
  const size_t count = ReadShort(in);
  for (size_t i = 0; i < count && in.ok(); ++i) {
    const bool is_id = ReadString(in) == kRequestIdKey;
    const auto value = ReadBytes(in);
    if (is_id && value) request_id = std::string(*value);
  }
  return request_id;
}

void SetRequestId(std::string id, Request* request) {
  if (auto* query = std::get_if<QueryRequest>(request)) {
    query->parameters.request_id = std::move(id);
  } else if (auto* execute = std::get_if<ExecuteRequest>(request)) {
    execute->parameters.request_id = std::move(id);
  } else if (auto* batch = std::get_if<BatchRequest>(request)) {
    batch->parameters.request_id = std::move(id);
  }
}

struct Encoder {
  uint8_t version;
  std::string* out;

  Opcode operator()(const StartupRequest& request) const {
    PutShort(out, static_cast<uint16_t>(request.options.size()));
    for (const auto& [key, value] : request.options) {
      PutString(out, key);
      PutString(out, value);
    }
    return Opcode::kStartup;
  }
  Opcode operator()(const OptionsRequest&) const { return Opcode::kOptions; }
  Opcode operator()(const AuthResponseRequest& request) const {
    PutBytesValue(out, request.token);
    return Opcode::kAuthResponse;
  }
  Opcode operator()(const RegisterRequest& request) const {
    PutStringList(out, request.event_types);
    return Opcode::kRegister;
  }
  Opcode operator()(const PrepareRequest& request) const {
    PutLongString(out, request.query);
    if (version >= 5) {
      base::PutBigEndian32(out, request.keyspace.empty() ? 0 : kPrepareKeyspace);
      if (!request.keyspace.empty()) PutString(out, request.keyspace);
    }
    return Opcode::kPrepare;
  }
  Opcode operator()(const QueryRequest& request) const {
    PutLongString(out, request.query);
    PutQueryParameters(version, request.parameters, out);
    return Opcode::kQuery;
  }
  Opcode operator()(const ExecuteRequest& request) const {
    PutShortBytes(out, request.id);
    if (version >= 5) PutShortBytes(out, request.result_metadata_id);
    PutQueryParameters(version, request.parameters, out);
    return Opcode::kExecute;
  }
  Opcode operator()(const BatchRequest& request) const {
    EncodeBatch(version, request, out);
    return Opcode::kBatch;
  }
};

}  // namespace

size_t CountBatchValues(const FrameHeader& header, std::string_view body) {
  base::Reader in(body);
  if ((header.flags & kFlagCustomPayload) != 0 && header.version >= 4) ReadCustomPayload(in);
  in.U8();
  size_t count = 0;
  for (size_t statements = ReadShort(in); statements > 0 && in.ok(); --statements) {
    in.U8() == 1 ? ReadShortBytes(in) : ReadLongString(in);
    const size_t values = ReadShort(in);
    count += values;
    for (size_t i = 0; i < values && in.ok(); ++i) ReadBytes(in);
  }
  return count;
}

absl::StatusOr<Request> DecodeRequest(const FrameHeader& header, std::string_view body) {
  base::Reader in(body);
  std::string request_id;
  if ((header.flags & kFlagCustomPayload) != 0 && header.version >= 4)
    request_id = ReadCustomPayload(in);
  Request request;
  switch (header.opcode) {
    case Opcode::kStartup:
      request = ReadStartup(in);
      break;
    case Opcode::kOptions:
      request = OptionsRequest{};
      break;
    case Opcode::kAuthResponse:
      request = AuthResponseRequest{std::string(ReadBytes(in).value_or(std::string_view()))};
      break;
    case Opcode::kRegister:
      request = RegisterRequest{ReadStringList(in)};
      break;
    case Opcode::kPrepare:
      request = ReadPrepare(header.version, in);
      break;
    case Opcode::kQuery:
      request = ReadQuery(header.version, in);
      break;
    case Opcode::kExecute:
      request = ReadExecute(header.version, in);
      break;
    case Opcode::kBatch: {
      if (!in.ok()) return in.status("custom payload");
      auto batch = DecodeBatch(header.version, in.rest());
      if (!batch.ok()) return batch.status();
      request = *std::move(batch);
      SetRequestId(std::move(request_id), &request);
      return request;
    }
    default:
      return absl::DataLossError(base::ToAbsl(
          base::StrCat("Unknown opcode ", static_cast<int>(header.opcode), " in a request")));
  }
  if (!in.ok()) return in.status("request");
  if (!request_id.empty()) SetRequestId(std::move(request_id), &request);
  return request;
}

void EncodeRequest(uint8_t version, int16_t stream, uint8_t flags, const Request& request,
                   std::string* out) {
  const size_t start = out->size();
  out->resize(start + kFrameHeaderBytes);
  FrameHeader header;
  header.version = version;
  header.flags = flags;
  header.stream = stream;
  header.opcode = std::visit(Encoder{version, out}, request);
  header.length = static_cast<uint32_t>(out->size() - start - kFrameHeaderBytes);
  EncodeFrameHeader(header, out->data() + start);
}

}  // namespace tholos::cql::protocol
