// PlainRequest: an ExecuteRequest or BatchRequest of prepared statements, read for the short paths of the query processor.
//
// It refers to the bytes of the request and builds no message. A request that is invalid, or has a field that only the general path
// knows, is not plain. That path (statement.h) then runs it, and reports its errors.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cql/point_writes.h"
#include "node/grpc/proto_wire.h"
#include "node/grpc/response_writer.h"

namespace tholos::node {

// A shard keeps one, whose memory serves request after request.
class PlainRequest {
 public:
  static constexpr size_t kBytesMax = 64 << 10;

  // False: it is not plain. The functions below require that it is, and that `request` still lives.
  bool ParseExecute(std::string_view request);
  bool ParseBatch(std::string_view request);

  // As QueryProcessor::ExecuteAtOnce.
  const cql::RowsResult* ReadAtOnce(cql::QueryProcessor& queries, const cql::auth::Identity& who);
  const ResponseOptions& response_options() const { return response_; }
  // For PointWrites::StartWrite.
  const cql::PointWrite& AsWrite(base::Deadline deadline, std::string_view client);

 private:
  // The numbers that fields have in one of the two requests.
  struct StatementFields;
  struct OptionFields;
  // Where a statement's typed values are, in `typed_values_` and `kinds_`.
  struct Typed {
    size_t statement;
    size_t first_byte;
    size_t first_kind;
  };

  void Begin();
  bool End();
  // These return false if the field is not theirs, or makes the request other than plain.
  bool TakeStatementField(const WireField& field, const StatementFields& numbers);
  bool TakeOption(const WireField& field, const OptionFields& numbers);
  bool TakeTypedValue(std::string_view encoded);
  bool EndStatement();

  std::vector<cql::PointStatement> statements_;
  bool has_prepared_text_ = false;  // of the last statement
  cql::PointWrite write_;
  uint32_t page_size_ = 0;
  ResponseOptions response_;
  std::vector<Typed> typed_;
  std::string typed_values_;
  std::vector<cql::GivenKind> kinds_;
  ScratchValue::Memory values_;
  std::vector<std::string_view> key_;
};

}  // namespace tholos::node
