#include "node/grpc/convert.h"

#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/protocol/result.h"
#include "node/grpc/values.h"
#include "node/raw_values.h"

namespace tholos::node {

namespace pb = ::tholos::v1;

absl::StatusOr<coordinator::ConsistencyLevel> ToConsistency(int32_t number) {
  if (number == pb::CONSISTENCY_UNSPECIFIED) return coordinator::ConsistencyLevel::kQuorum;
  auto level = coordinator::ConsistencyFromNumber(static_cast<uint32_t>(number) - 1);
  if (level.ok()) return level;
  return base::InvalidRequest(
      base::StrCat("consistency: there is no level with the number ", number));
}

absl::StatusOr<cql::BoundValue> ToBoundValue(const pb::Value& value) {
  cql::BoundValue bound;
  bound.name = value.name();
  if (value.kind_case() == pb::Value::kUnset) {
    bound.unset = true;
    return bound;
  }
  THOLOS_ASSIGN_OR_RETURN(bound.value, ToBytes(value));
  bound.kind = ToKind(value);
  bound.is_literal = value.has_literal();
  return bound;
}

namespace {

// Into what is SERIAL as long as nothing is asked for.
absl::Status ToSerialConsistency(pb::Consistency consistency, coordinator::ConsistencyLevel* out) {
  if (consistency == pb::CONSISTENCY_UNSPECIFIED) return absl::OkStatus();
  THOLOS_ASSIGN_OR_RETURN(*out, ToConsistency(consistency));
  if (coordinator::IsSerial(*out)) return absl::OkStatus();
  return base::InvalidRequest(base::StrCat("serial_consistency: SERIAL or LOCAL_SERIAL, not ",
                                           coordinator::ConsistencyName(*out)));
}

absl::StatusOr<std::vector<cql::BoundValue>> ToBoundValues(
    const google::protobuf::RepeatedPtrField<pb::Value>& values, std::string_view raw) {
  if (!raw.empty()) {
    if (values.empty()) return FromRawValues(raw);
    return base::InvalidRequest("both values and raw_values");
  }
  std::vector<cql::BoundValue> bound;
  bound.reserve(values.size());
  for (const pb::Value& value : values) {
    absl::StatusOr<cql::BoundValue> one = ToBoundValue(value);
    if (!one.ok()) {
      return base::InvalidRequest(base::StrCat("value ", bound.size() + 1,
                                               value.name().empty() ? "" : " :", value.name(), ": ",
                                               base::ToStd(one.status().message())));
    }
    bound.push_back(*std::move(one));
  }
  return bound;
}

absl::StatusOr<uint32_t> ToAttempt(uint32_t attempt) {
  if (attempt <= kAttemptsMax) return attempt;
  return base::InvalidRequest(base::StrCat("attempt ", attempt, " is more than ", kAttemptsMax));
}

// A node that prepares the text cannot tell for which types raw values were encoded.
template <typename Statement>
absl::StatusOr<uint64_t> ToParametersId(const Statement& statement) {
  if (statement.parameters_id() == 0 && !statement.prepared_text().empty() &&
      !statement.raw_values().empty())
    return base::InvalidRequest("raw_values with prepared_text need parameters_id");
  return statement.parameters_id();
}

absl::StatusOr<cql::BatchItem> ToBatchItem(const pb::BatchStatement& statement) {
  THOLOS_ASSIGN_OR_RETURN(std::vector<cql::BoundValue> values,
                          ToBoundValues(statement.values(), statement.raw_values()));
  if (statement.has_prepared_id())
    return cql::BatchItem::OfPrepared(statement.prepared_id(), std::move(values));
  if (statement.has_query()) return cql::BatchItem::OfText(statement.query(), std::move(values));
  return base::InvalidRequest("a statement of a batch that is neither a query nor a prepared_id");
}

}  // namespace

absl::StatusOr<Batch> ToBatch(const pb::BatchRequest& request) {
  if (request.row_format() == pb::ROW_FORMAT_ARROW)
    return base::InvalidRequest("row_format: a batch cannot return rows in Arrow's format");
  Batch batch;
  switch (request.kind()) {
    case pb::BatchRequest::LOGGED:
      batch.type = cql::BatchType::kLogged;
      break;
    case pb::BatchRequest::UNLOGGED:
      batch.type = cql::BatchType::kUnlogged;
      break;
    case pb::BatchRequest::COUNTER:
      batch.type = cql::BatchType::kCounter;
      break;
    default:
      return base::InvalidRequest("a batch of a kind this server does not know");
  }
  THOLOS_ASSIGN_OR_RETURN(batch.options.consistency, ToConsistency(request.consistency()));
  THOLOS_RETURN_IF_ERROR(
      ToSerialConsistency(request.serial_consistency(), &batch.options.serial_consistency));
  batch.options.keyspace = request.keyspace();
  if (request.has_timestamp()) batch.options.timestamp = request.timestamp();
  batch.options.tracing = request.tracing();
  THOLOS_ASSIGN_OR_RETURN(batch.options.request_id, ToRequestId(request.request_id()));
  THOLOS_ASSIGN_OR_RETURN(batch.options.attempt, ToAttempt(request.attempt()));
  batch.options.request_time = request.request_time();
  batch.items.reserve(request.statements_size());
  for (const pb::BatchStatement& statement : request.statements()) {
    THOLOS_ASSIGN_OR_RETURN(cql::BatchItem item, ToBatchItem(statement));
    THOLOS_ASSIGN_OR_RETURN(item.parameters_id, ToParametersId(statement));
    batch.items.push_back(std::move(item));
  }
  return batch;
}

absl::StatusOr<cql::QueryOptions> ToQueryOptions(const pb::ExecuteRequest& request) {
  cql::QueryOptions options;
  auto consistency = ToConsistency(request.consistency());
  if (!consistency.ok()) return consistency.status();
  options.consistency = *consistency;
  THOLOS_RETURN_IF_ERROR(
      ToSerialConsistency(request.serial_consistency(), &options.serial_consistency));
  options.keyspace = request.keyspace();
  THOLOS_ASSIGN_OR_RETURN(options.values, ToBoundValues(request.values(), request.raw_values()));
  if (request.page_size() > kPageSizeMax) {
    return base::InvalidRequest(
        base::StrCat("page_size ", request.page_size(), " is more than ", kPageSizeMax));
  }
  if (request.page_size() != 0) options.page_size = request.page_size();
  options.paging_state = request.paging_state();
  if (request.has_timestamp()) options.timestamp = request.timestamp();
  options.tracing = request.tracing();
  THOLOS_ASSIGN_OR_RETURN(options.request_id, ToRequestId(request.request_id()));
  THOLOS_ASSIGN_OR_RETURN(options.attempt, ToAttempt(request.attempt()));
  options.request_time = request.request_time();
  THOLOS_ASSIGN_OR_RETURN(options.parameters_id, ToParametersId(request));
  options.select_only = request.row_format() == pb::ROW_FORMAT_ARROW;
  if (request.has_token_range()) {
    const pb::TokenRange& range = request.token_range();
    if (range.after() >= range.last())
      return base::InvalidRequest("token_range: after must be less than last");
    options.tokens = data::TokenRange{range.after(), range.last()};
  }
  return options;
}

void ToColumn(const cql::ResultColumn& column, pb::Column* out) {
  out->set_keyspace(column.keyspace);
  out->set_table(column.table);
  out->set_name(column.name);
  out->set_type(static_cast<uint32_t>(column.type.id()));
  out->set_type_name(std::string(column.type.name()));
  if (!column.type.is_simple()) ToType(column.type, out->mutable_parametrised());
}

void ToPrepareResponse(const cql::PreparedStatementInfo& info, pb::PrepareResponse* out) {
  out->set_id(info.id);
  out->set_parameters_id(info.parameters_id);
  out->set_applies_once(info.applies_once);
  out->set_splits_by_token(info.splits_by_token);
  out->set_result_id(cql::protocol::MetadataId(info.result_columns));
  for (const auto& column : info.parameters) ToColumn(column, out->add_parameters());
  for (const auto& column : info.result_columns) ToColumn(column, out->add_result_columns());
  for (uint16_t index : info.partition_key_indexes) out->add_partition_key_indexes(index);
}

}  // namespace tholos::node
