#include "node/grpc/plain_request.h"

#include <span>

#include "cql/rows.h"
#include "data/partition.h"
#include "node/grpc/convert.h"
#include "node/grpc/values.h"
#include "node/raw_values.h"

namespace tholos::node {

struct PlainRequest::StatementFields {
  template <typename Message>
  static constexpr StatementFields Of() {
    return {BytesTag(Message::kPreparedIdFieldNumber), BytesTag(Message::kValuesFieldNumber),
            BytesTag(Message::kRawValuesFieldNumber), BytesTag(Message::kPreparedTextFieldNumber),
            Fixed64Tag(Message::kParametersIdFieldNumber)};
  }
  uint64_t prepared_id, values, raw_values, prepared_text, parameters_id;
};

struct PlainRequest::OptionFields {
  template <typename Message>
  static constexpr OptionFields Of() {
    return {VarintTag(Message::kConsistencyFieldNumber),
            VarintTag(Message::kRowFormatFieldNumber),
            VarintTag(Message::kTimestampFieldNumber),
            VarintTag(Message::kSerialConsistencyFieldNumber),
            BytesTag(Message::kRequestIdFieldNumber),
            VarintTag(Message::kRequestTimeFieldNumber),
            VarintTag(Message::kAttemptFieldNumber),
            BytesTag(Message::kKeyspaceFieldNumber),
            BytesTag(Message::kDatacenterFieldNumber)};
  }
  uint64_t consistency, row_format, timestamp, serial_consistency, request_id, request_time,
      attempt, keyspace, datacenter;
};

namespace {

int64_t FromZigZag(uint64_t number) { return static_cast<int64_t>((number >> 1) ^ -(number & 1)); }

}  // namespace

void PlainRequest::Begin() {
  statements_.clear();
  write_ = {};
  page_size_ = 0;
  response_ = {};
  typed_.clear();
  typed_values_.clear();
  kinds_.clear();
}

bool PlainRequest::ParseExecute(std::string_view request) {
  using Request = v1::ExecuteRequest;
  if (request.size() > kBytesMax) return false;
  Begin();
  statements_.emplace_back();
  has_prepared_text_ = false;
  base::Reader in(request);
  for (WireField field; ReadWireField(in, &field);) {
    if (field.tag == VarintTag(Request::kSkipColumnsFieldNumber)) {
      response_.skip_columns = field.number != 0;
    } else if (field.tag == BytesTag(Request::kResultIdFieldNumber)) {
      response_.result_id = field.bytes;
    } else if (field.tag == VarintTag(Request::kPageSizeFieldNumber)) {
      page_size_ = static_cast<uint32_t>(field.number);
    } else if (!TakeStatementField(field, StatementFields::Of<Request>()) &&
               !TakeOption(field, OptionFields::Of<Request>())) {
      return false;
    }
  }
  return in.ok() && page_size_ <= kPageSizeMax && EndStatement() && End();
}

bool PlainRequest::ParseBatch(std::string_view request) {
  using Request = v1::BatchRequest;
  if (request.size() > kBytesMax) return false;
  Begin();
  write_.batch = cql::BatchType::kLogged;
  base::Reader in(request);
  for (WireField field; ReadWireField(in, &field);) {
    if (field.tag == BytesTag(Request::kStatementsFieldNumber)) {
      statements_.emplace_back();
      has_prepared_text_ = false;
      base::Reader statement(field.bytes);
      for (WireField part; ReadWireField(statement, &part);)
        if (!TakeStatementField(part, StatementFields::Of<v1::BatchStatement>())) return false;
      if (!statement.ok() || !EndStatement()) return false;
    } else if (field.tag == VarintTag(Request::kKindFieldNumber) &&
               field.number <= Request::UNLOGGED) {
      write_.batch =
          field.number == Request::LOGGED ? cql::BatchType::kLogged : cql::BatchType::kUnlogged;
    } else if (!TakeOption(field, OptionFields::Of<Request>())) {
      return false;
    }
  }
  return in.ok() && End();
}

inline bool PlainRequest::TakeStatementField(const WireField& field,
                                             const StatementFields& numbers) {
  cql::PointStatement& statement = statements_.back();
  if (field.tag == numbers.prepared_id) {
    statement.id = field.bytes;
  } else if (field.tag == numbers.raw_values) {
    statement.values = field.bytes;
  } else if (field.tag == numbers.parameters_id) {
    statement.parameters_id = field.number;
  } else if (field.tag == numbers.prepared_text) {
    has_prepared_text_ = !field.bytes.empty();
  } else {
    return field.tag == numbers.values && TakeTypedValue(field.bytes);
  }
  return true;
}

inline bool PlainRequest::TakeOption(const WireField& field, const OptionFields& numbers) {
  if (field.tag == numbers.consistency) {
    const auto level = ToConsistency(static_cast<int32_t>(field.number));
    if (level.ok()) write_.consistency = *level;
    return level.ok();
  }
  if (field.tag == numbers.row_format) {
    response_.format =
        field.number == v1::ROW_FORMAT_RAW ? v1::ROW_FORMAT_RAW : v1::ROW_FORMAT_TYPED;
    return field.number <= v1::ROW_FORMAT_RAW;
  }
  if (field.tag == numbers.timestamp) {
    write_.timestamp = FromZigZag(field.number);
    return write_.timestamp != data::kNoTimestamp;
  }
  if (field.tag == numbers.request_id) {
    const auto id = ToRequestId(field.bytes);
    if (id.ok()) write_.request_id = *id;
    return id.ok();
  }
  if (field.tag == numbers.request_time) {
    write_.request_time = FromZigZag(field.number);
    return true;
  }
  if (field.tag == numbers.serial_consistency) {
    return field.number == v1::CONSISTENCY_UNSPECIFIED || field.number == v1::CONSISTENCY_SERIAL ||
           field.number == v1::CONSISTENCY_LOCAL_SERIAL;
  }
  if (field.tag == numbers.attempt) return field.number <= kAttemptsMax;
  // A prepared statement has its own keyspace, and these writes apply once in any datacenter.
  return field.tag == numbers.keyspace || field.tag == numbers.datacenter;
}

bool PlainRequest::TakeTypedValue(std::string_view encoded) {
  constexpr uint32_t kUnsetLength = UINT32_MAX - 1;
  const ScratchValue value(values_, encoded.size());
  if (!value->ParseFromArray(encoded.data(), static_cast<int>(encoded.size())) ||
      !value->name().empty() || value->has_literal())
    return false;
  if (typed_.empty() || typed_.back().statement != statements_.size() - 1)
    typed_.push_back({statements_.size() - 1, typed_values_.size(), kinds_.size()});
  kinds_.push_back(ToKind(*value));
  if (value->has_unset()) {
    cql::AppendLength(kUnsetLength, &typed_values_);
    return true;
  }
  const absl::StatusOr<data::Value> bytes = ToBytes(*value);
  if (bytes.ok()) cql::AppendValue(*bytes, &typed_values_);
  return bytes.ok();
}

bool PlainRequest::EndStatement() {
  const cql::PointStatement& statement = statements_.back();
  const bool is_typed = !typed_.empty() && typed_.back().statement == statements_.size() - 1;
  if (statement.values.empty()) return !statement.id.empty();
  return !statement.id.empty() && !is_typed &&
         (!has_prepared_text_ || statement.parameters_id != 0);
}

// The typed values do not move any more.
bool PlainRequest::End() {
  std::string_view values = typed_values_;
  std::span<const cql::GivenKind> kinds = kinds_;
  for (auto each = typed_.rbegin(); each != typed_.rend(); ++each) {
    statements_[each->statement].values = values.substr(each->first_byte);
    statements_[each->statement].kinds = kinds.subspan(each->first_kind);
    values = values.substr(0, each->first_byte);
    kinds = kinds.first(each->first_kind);
  }
  write_.statements = statements_;
  return true;
}

const cql::RowsResult* PlainRequest::ReadAtOnce(cql::QueryProcessor& queries,
                                                const cql::auth::Identity& who) {
  constexpr size_t kKeyColumnsMax = 64;
  if (write_.batch.has_value()) return nullptr;
  const cql::PointStatement& statement = statements_[0];
  key_.clear();
  for (base::Reader in(statement.values); !in.AtEnd();) {
    // The lengths of null and unset are beyond any request.
    const std::string_view prefix = in.Raw(sizeof(uint32_t));
    if (in.ok()) key_.push_back(in.Raw(base::LoadBigEndian32(prefix.begin())));
    if (!in.ok() || key_.size() > kKeyColumnsMax) return nullptr;
  }
  return queries.ExecuteAtOnce({statement.id, key_, write_.consistency, page_size_,
                                statement.parameters_id, statement.kinds},
                               who);
}

const cql::PointWrite& PlainRequest::AsWrite(base::Deadline deadline, std::string_view client) {
  write_.deadline = deadline;
  write_.client = client;
  return write_;
}

}  // namespace tholos::node
