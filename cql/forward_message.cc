#include "cql/forward_message.h"

#include <memory>
#include <utility>

#include "base/coding.h"
#include "base/error_cause.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/uuid_coding.h"
#include "data/codec.h"

namespace tholos::cql {
namespace {

enum class ValueTag : uint8_t { kNull, kBytes, kUnset };
enum class RowsTag : uint8_t { kNone, kOfPlan, kWithColumns };

void PutOptional(std::string* out, const std::optional<int64_t>& number) {
  base::PutU8(out, number.has_value() ? 1 : 0);
  if (number.has_value()) base::PutSignedVarint(out, *number);
}

void PutOptional(std::string* out, const std::optional<base::Uuid>& id) {
  base::PutU8(out, id.has_value() ? 1 : 0);
  if (id.has_value()) base::PutUuid(out, *id);
}

template <typename Enum>
Enum TakeUpTo(base::Reader* in, Enum last) {
  const uint8_t number = in->U8();
  if (number <= static_cast<uint8_t>(last)) return static_cast<Enum>(number);
  in->Fail();
  return last;
}

bool TakeFlag(base::Reader* in) { return TakeUpTo(in, true); }

void PutStatement(std::string* out, const ForwardedStatement& statement) {
  base::PutBytes(out, statement.id);
  base::PutBytes(out, statement.keyspace);
  base::PutBytes(out, statement.text);
  base::PutVarint(out, statement.values.size());
  for (const BoundValue& bound : statement.values) {
    if (bound.unset || !bound.value.has_value()) {
      base::PutU8(out, std::to_underlying(bound.unset ? ValueTag::kUnset : ValueTag::kNull));
    } else {
      base::PutU8(out, std::to_underlying(ValueTag::kBytes));
      base::PutBytes(out, *bound.value);
    }
  }
}

ForwardedStatement TakeStatement(base::Reader* in) {
  ForwardedStatement statement{std::string(in->Bytes()), std::string(in->Bytes()),
                               std::string(in->Bytes())};
  for (size_t left = in->Count(1); left > 0 && in->ok(); --left) {
    BoundValue& bound = statement.values.emplace_back();
    const ValueTag tag = TakeUpTo(in, ValueTag::kUnset);
    bound.unset = tag == ValueTag::kUnset;
    if (tag == ValueTag::kBytes) bound.value = in->Bytes();
  }
  return statement;
}

void PutRows(std::string* out, const RowsResult& rows) {
  base::PutU8(
      out, std::to_underlying(rows.columns == nullptr ? RowsTag::kOfPlan : RowsTag::kWithColumns));
  base::PutFixed32(out, rows.row_count);
  base::PutBytes(out, rows.rows);
  if (rows.columns == nullptr) return;
  base::PutVarint(out, rows.columns->size());
  for (const ResultColumn& column : *rows.columns) {
    base::PutBytes(out, column.keyspace);
    base::PutBytes(out, column.table);
    base::PutBytes(out, column.name);
    column.type.AppendTo(out);
  }
}

std::optional<RowsResult> TakeRows(base::Reader* in) {
  const RowsTag tag = TakeUpTo(in, RowsTag::kWithColumns);
  if (tag == RowsTag::kNone) return std::nullopt;
  RowsResult rows{.row_count = in->Fixed32(), .rows = std::string(in->Bytes())};
  if (tag == RowsTag::kOfPlan) return rows;
  std::vector<ResultColumn> columns;
  for (size_t left = in->Count(4); left > 0 && in->ok(); --left)
    columns.push_back({std::string(in->Bytes()), std::string(in->Bytes()), std::string(in->Bytes()),
                       data::DataType::TakeFrom(in)});
  rows.columns = std::make_shared<const std::vector<ResultColumn>>(std::move(columns));
  return rows;
}

}  // namespace

std::string Encode(const ForwardMessage& message) {
  std::string out;
  base::PutFixed64(&out, message.schema_digest);
  base::PutU8(&out, message.batch.has_value() ? 1 : 0);
  if (message.batch.has_value()) base::PutU8(&out, static_cast<uint8_t>(*message.batch));
  base::PutVarint(&out, message.statements.size());
  for (const ForwardedStatement& statement : message.statements) PutStatement(&out, statement);
  base::PutBytes(&out, message.who.role);
  base::PutU8(&out, message.who.is_node ? 1 : 0);
  PutOptional(&out, message.who.login_granted);
  base::PutU8(&out, static_cast<uint8_t>(message.consistency));
  base::PutU8(&out, static_cast<uint8_t>(message.serial));
  PutOptional(&out, message.timestamp);
  PutOptional(&out, message.now_seconds);
  PutOptional(&out, message.id);
  PutOptional(&out, message.connection_note);
  base::PutFixed32(&out, message.attempt);
  PutOptional(&out, message.note);
  base::PutU8(&out, message.returns_writes ? 1 : 0);
  return out;
}

absl::StatusOr<ForwardMessage> DecodeForwardMessage(std::string_view bytes) {
  base::Reader in(bytes);
  ForwardMessage message{.schema_digest = in.Fixed64()};
  if (TakeFlag(&in)) message.batch = TakeUpTo(&in, BatchType::kCounter);
  const size_t statements = in.Count(4);
  if (statements == 0 || (statements > 1 && !message.batch.has_value())) in.Fail();
  while (in.ok() && message.statements.size() < statements)
    message.statements.push_back(TakeStatement(&in));
  message.who = {std::string(in.Bytes()), TakeFlag(&in)};
  if (TakeFlag(&in)) message.who.login_granted = in.SignedVarint();
  message.consistency = TakeUpTo(&in, coordinator::ConsistencyLevel::kLocalOne);
  message.serial = TakeUpTo(&in, coordinator::ConsistencyLevel::kLocalOne);
  if (TakeFlag(&in)) message.timestamp = in.SignedVarint();
  if (TakeFlag(&in)) message.now_seconds = in.SignedVarint();
  if (TakeFlag(&in)) message.id = base::TakeUuid(&in);
  if (TakeFlag(&in)) message.connection_note = base::TakeUuid(&in);
  message.attempt = in.Fixed32();
  if (TakeFlag(&in)) message.note = base::TakeUuid(&in);
  message.returns_writes = TakeFlag(&in);
  if (!in.AtEnd() || !coordinator::IsSerial(message.serial))
    return absl::DataLossError("malformed forwarded statement");
  return message;
}

std::string Encode(const ForwardReply& reply) {
  std::string out;
  for (const bool flag : {reply.is_final, reply.has_waited, reply.has_effect})
    base::PutU8(&out, flag ? 1 : 0);
  if (reply.rows.has_value()) {
    PutRows(&out, *reply.rows);
  } else {
    base::PutU8(&out, std::to_underlying(RowsTag::kNone));
  }
  base::PutVarint(&out, reply.warnings.size());
  for (const std::string& warning : reply.warnings) base::PutBytes(&out, warning);
  base::PutVarint(&out, reply.writes.size());
  for (const data::Mutation& write : reply.writes)
    base::PutBytes(&out, data::EncodeMutation(write));
  base::PutU8(&out, static_cast<uint8_t>(base::CauseOf(reply.status)));
  base::EncodeStatus(reply.status, &out);
  return out;
}

absl::StatusOr<ForwardReply> DecodeForwardReply(std::string_view bytes) {
  base::Reader in(bytes);
  ForwardReply reply{.is_final = TakeFlag(&in),
                     .has_waited = TakeFlag(&in),
                     .has_effect = TakeFlag(&in),
                     .rows = TakeRows(&in)};
  for (size_t left = in.Count(1); left > 0 && in.ok(); --left)
    reply.warnings.emplace_back(in.Bytes());
  for (size_t left = in.Count(1); left > 0 && in.ok(); --left) {
    THOLOS_ASSIGN_OR_RETURN(reply.writes.emplace_back(), data::DecodeMutation(in.Bytes()));
  }
  const auto cause = static_cast<base::ErrorCause>(in.U8());
  std::string_view rest = in.rest();
  if (!in.ok() || !base::DecodeStatus(&rest, &reply.status).ok() || !rest.empty())
    return absl::DataLossError("malformed reply to a forwarded statement");
  reply.status = base::WithCause(cause, std::move(reply.status));
  return reply;
}

}  // namespace tholos::cql
