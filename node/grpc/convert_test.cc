#include "node/grpc/convert.h"

#include "base/errors.h"
#include "base/strings.h"
#include "cql/rows.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "node/grpc/plain_request.h"
#include "node/grpc/status.h"
#include "node/raw_values.h"

namespace tholos::node {
namespace {

namespace pb = ::tholos::v1;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr std::string_view kNull = "\xFF\xFF\xFF\xFF";
constexpr std::string_view kUnset = "\xFF\xFF\xFF\xFE";

std::string Raw(std::string_view value) {
  std::string out;
  cql::AppendValue(value, &out);
  return out;
}

TEST(RawValues, AreTakenApart) {
  const auto values =
      FromRawValues(Raw("abc") + std::string(kNull) + std::string(kUnset) + Raw(""));
  ASSERT_TRUE(values.ok()) << values.status();
  ASSERT_EQ(values->size(), 4u);
  EXPECT_EQ((*values)[0].value, "abc");
  EXPECT_FALSE((*values)[1].value.has_value());
  EXPECT_FALSE((*values)[1].unset);
  EXPECT_TRUE((*values)[2].unset);
  EXPECT_EQ((*values)[3].value, "");
}

TEST(RawValues, ThatAreCutShortAreRefused) {
  const std::string whole = Raw("abc") + Raw("de");
  for (size_t length = 0; length < whole.size(); ++length) {
    const auto values = FromRawValues(std::string_view(whole).substr(0, length));
    EXPECT_EQ(values.ok(), length == 0 || length == Raw("abc").size()) << length;
  }
  for (const std::string_view bad : {"\xFF\xFF\xFF\xFD", "\x80", "\x7F\xFF\xFF\xFF x"}) {
    const auto values = FromRawValues(bad);
    EXPECT_EQ(values.status().code(), absl::StatusCode::kInvalidArgument);
    EXPECT_THAT(std::string(values.status().message()), HasSubstr("raw_values: value 1"));
  }
}

TEST(Requests, HaveValuesInOneForm) {
  pb::ExecuteRequest request;
  request.set_raw_values(Raw("abc"));
  auto options = ToQueryOptions(request);
  ASSERT_TRUE(options.ok()) << options.status();
  EXPECT_EQ(options->values.size(), 1u);
  request.add_values()->set_int_(1);
  EXPECT_FALSE(ToQueryOptions(request).ok());
}

TEST(Requests, CarryTheirOptions) {
  pb::ExecuteRequest request;
  request.set_consistency(pb::CONSISTENCY_LOCAL_ONE);
  request.set_serial_consistency(pb::CONSISTENCY_LOCAL_SERIAL);
  request.set_keyspace("shop");
  request.set_page_size(7);
  request.set_paging_state("there");
  request.set_timestamp(-5);
  request.set_tracing(true);
  const auto options = ToQueryOptions(request);
  ASSERT_TRUE(options.ok()) << options.status();
  EXPECT_EQ(options->consistency, coordinator::ConsistencyLevel::kLocalOne);
  EXPECT_EQ(options->serial_consistency, coordinator::ConsistencyLevel::kLocalSerial);
  EXPECT_EQ(options->keyspace, "shop");
  EXPECT_EQ(options->page_size, 7u);
  EXPECT_EQ(options->paging_state, "there");
  EXPECT_EQ(options->timestamp, -5);
  EXPECT_TRUE(options->tracing);
}

TEST(Requests, TakeTheShortPathOnlyIfItKnowsAllTheirOptions) {
  PlainRequest parsed;
  std::string bytes;
  const auto starts = [&]<typename Request>(const Request& request) {
    bytes = request.SerializeAsString();
    return std::is_same_v<Request, pb::BatchRequest> ? parsed.ParseBatch(bytes)
                                                     : parsed.ParseExecute(bytes);
  };
  const cql::PointWrite& write = parsed.AsWrite(base::Deadline::Infinite(), "");
  pb::ExecuteRequest plain;
  plain.set_prepared_id("id");
  plain.set_raw_values(Raw("abc") + std::string(kUnset) + std::string(kNull) + Raw(""));
  plain.set_timestamp(5);
  plain.set_parameters_id(9);
  plain.set_request_id(std::string(16, 'x'));
  ASSERT_TRUE(starts(plain));
  EXPECT_EQ(write.statements[0].values, plain.raw_values());
  EXPECT_EQ(write.batch, std::nullopt);
  EXPECT_EQ(write.timestamp, 5);
  EXPECT_EQ(write.statements[0].parameters_id, 9U);
  EXPECT_TRUE(write.request_id.has_value());

  const std::vector<void (*)(pb::ExecuteRequest&)> changes = {
      [](pb::ExecuteRequest& r) { r.set_query("text"); },
      [](pb::ExecuteRequest& r) { r.set_tracing(true); },
      [](pb::ExecuteRequest& r) { r.add_values(); },
      [](pb::ExecuteRequest& r) { r.set_request_id("short"); },
      [](pb::ExecuteRequest& r) { r.set_attempt(33); },
      [](pb::ExecuteRequest& r) { r.set_timestamp(data::kNoTimestamp); },
      [](pb::ExecuteRequest& r) { r.set_serial_consistency(pb::CONSISTENCY_ONE); },
      [](pb::ExecuteRequest& r) { r.set_raw_values(Raw(std::string(64 << 10, 'v'))); }};
  for (const auto change : changes) {
    pb::ExecuteRequest request = plain;
    change(request);
    EXPECT_FALSE(starts(request)) << request.ShortDebugString();
  }

  pb::BatchRequest batch;
  batch.set_kind(pb::BatchRequest::UNLOGGED);
  for (const char* id : {"one", "two"}) batch.add_statements()->set_prepared_id(id);
  ASSERT_TRUE(starts(batch));
  EXPECT_EQ(write.batch, cql::BatchType::kUnlogged);
  EXPECT_EQ(write.statements[1].id, "two");
  batch.add_statements()->set_query("text");
  EXPECT_FALSE(starts(batch));
}

TEST(Batches, TakeBothFormsOfValues) {
  pb::BatchRequest request;
  request.set_kind(pb::BatchRequest::UNLOGGED);
  request.set_tracing(true);
  request.add_statements()->set_query("one");
  request.mutable_statements(0)->set_raw_values(Raw("abc") + std::string(kNull));
  request.add_statements()->set_prepared_id("two");
  request.mutable_statements(1)->add_values()->set_int_(1);
  auto batch = ToBatch(request);
  ASSERT_TRUE(batch.ok()) << batch.status();
  EXPECT_EQ(batch->type, cql::BatchType::kUnlogged);
  EXPECT_TRUE(batch->options.tracing);
  EXPECT_EQ(batch->items[0].values.size(), 2u);
  EXPECT_EQ(batch->items[1].values.size(), 1u);
  request.add_statements();
  EXPECT_FALSE(ToBatch(request).ok());
}

cql::QueryResult OneRow(std::string_view column) {
  const data::DataType type(data::TypeId::kText);
  cql::RowsResult rows;
  rows.columns = std::make_shared<const std::vector<cql::ResultColumn>>(
      std::vector<cql::ResultColumn>{{"k", "t", std::string(column), type}});
  cql::AddRow({data::Value("x")}, &rows);
  return {.result = std::move(rows)};
}

// The writer's bytes are those that Protobuf makes of the same message.
void ToExecuteResponse(const cql::QueryResult& result, const ResponseOptions& options,
                       pb::ExecuteResponse* out) {
  static ResponseWriter writer;
  std::string bytes;
  writer.Append(result, options, &bytes);
  ASSERT_TRUE(out->ParseFromString(bytes));
  EXPECT_TRUE(out->SerializeAsString() == bytes);
}

TEST(Results, HaveTheirRowsAtEverySizeInBothFormats) {
  for (size_t size = 0; size < 40'000;
       size += size % 16'384 < 200 || size % 16'384 > 16'300 ? 1 : 97) {
    cql::QueryResult result = OneRow("a");
    auto& rows = std::get<cql::RowsResult>(result.result);
    cql::AddRow({std::nullopt}, &rows);
    cql::AddRow({std::string(size, 't')}, &rows);
    rows.paging_state = "next";
    pb::ExecuteResponse typed;
    ToExecuteResponse(result, {}, &typed);
    ASSERT_EQ(typed.rows().rows_size(), 3);
    EXPECT_EQ(typed.rows().rows(1).values(0).kind_case(), pb::Value::KIND_NOT_SET);
    EXPECT_EQ(typed.rows().rows(2).values(0).text().size(), size);
    pb::ExecuteResponse raw;
    ToExecuteResponse(result, {.format = pb::ROW_FORMAT_RAW, .skip_columns = true}, &raw);
    EXPECT_TRUE(raw.rows().raw_rows() == rows.rows && raw.rows().columns().empty());
    EXPECT_EQ(raw.rows().row_count(), 3u);
    EXPECT_EQ(raw.rows().paging_state(), "next");
  }
}

TEST(ResultIds, LeaveOutColumnsThatTheClientHas) {
  pb::PrepareResponse prepared;
  ToPrepareResponse(
      {.id = "i", .result_columns = *std::get<cql::RowsResult>(OneRow("a").result).columns},
      &prepared);
  ASSERT_FALSE(prepared.result_id().empty());
  pb::ExecuteResponse same;
  ToExecuteResponse(OneRow("a"), {.result_id = prepared.result_id()}, &same);
  EXPECT_EQ(same.rows().columns_size(), 0);
  EXPECT_EQ(same.rows().result_id(), "");
  EXPECT_EQ(same.rows().rows(0).values(0).text(), "x");
  pb::ExecuteResponse other;
  ToExecuteResponse(OneRow("b"), {.result_id = prepared.result_id()}, &other);
  ASSERT_EQ(other.rows().columns_size(), 1);
  EXPECT_EQ(other.rows().columns(0).name(), "b");
  EXPECT_NE(other.rows().result_id(), prepared.result_id());
  pb::ExecuteResponse again;
  ToExecuteResponse(OneRow("b"), {.result_id = other.rows().result_id()}, &again);
  EXPECT_EQ(again.rows().columns_size(), 0);
}

TEST(Results, TellOfWarningsAndTraces) {
  cql::QueryResult result;
  result.warnings = {"slow"};
  base::Uuid id;
  id.bytes[3] = 7;
  result.tracing_id = id;
  pb::ExecuteResponse response;
  ToExecuteResponse(result, {}, &response);
  EXPECT_THAT(response.warnings(), ElementsAre("slow"));
  EXPECT_EQ(response.tracing_id(), id.AsBytes());
  EXPECT_EQ(response.result_case(), pb::ExecuteResponse::RESULT_NOT_SET);
}

pb::ErrorDetail DetailOf(const base::RequestError& error, std::string_view message = "m") {
  const rpc::GrpcStatus status = ToGrpcStatus(base::MakeRequestError(error, message));
  pb::RpcStatus details;
  EXPECT_TRUE(details.ParseFromString(status.details));
  EXPECT_EQ(details.code(), static_cast<int>(status.code));
  EXPECT_EQ(details.message(), message);
  pb::ErrorDetail detail;
  EXPECT_EQ(details.details_size(), 1);
  EXPECT_TRUE(details.details(0).UnpackTo(&detail));
  return detail;
}

TEST(Errors, OfReplicasTellWhatCame) {
  pb::ErrorDetail detail = DetailOf({.kind = base::RequestErrorKind::kUnavailable,
                                     .consistency = "ALL",
                                     .required = 3,
                                     .alive = 2});
  EXPECT_EQ(detail.kind(), pb::ErrorDetail::UNAVAILABLE);
  EXPECT_EQ(detail.required(), 3u);
  EXPECT_EQ(detail.alive(), 2u);
  EXPECT_EQ(detail.write_type(), "");

  detail = DetailOf({.kind = base::RequestErrorKind::kTimeout,
                     .write = true,
                     .consistency = "QUORUM",
                     .required = 2,
                     .received = 1});
  EXPECT_EQ(detail.kind(), pb::ErrorDetail::TIMEOUT);
  EXPECT_EQ(detail.write_type(), "SIMPLE");
  EXPECT_EQ(detail.received(), 1u);

  detail = DetailOf({.kind = base::RequestErrorKind::kTimeout,
                     .write = true,
                     .write_type = "CAS",
                     .contentions = 4});
  EXPECT_EQ(detail.write_type(), "CAS");
  EXPECT_EQ(detail.contentions(), 4u);

  detail = DetailOf({.kind = base::RequestErrorKind::kFailure,
                     .failures = 1,
                     .data_present = true,
                     .reasons = {{"10.0.0.1", base::ReplicaFailureCode::kTooManyTombstones}}});
  EXPECT_TRUE(detail.data_present());
  ASSERT_EQ(detail.reasons_size(), 1);
  EXPECT_EQ(detail.reasons(0).host(), "10.0.0.1");
  EXPECT_EQ(detail.reasons(0).code(), 1u);
}

TEST(Errors, OfStatementsTellWhereAndWhat) {
  pb::ErrorDetail detail =
      DetailOf({.kind = base::RequestErrorKind::kSyntax}, "line 2:17 expected FROM");
  EXPECT_EQ(detail.kind(), pb::ErrorDetail::SYNTAX);
  EXPECT_EQ(detail.line(), 2u);
  EXPECT_EQ(detail.column(), 17u);

  detail = DetailOf({.kind = base::RequestErrorKind::kAlreadyExists, .keyspace = "k", .name = "t"});
  EXPECT_EQ(detail.keyspace(), "k");
  EXPECT_EQ(detail.table(), "t");
  EXPECT_EQ(detail.line(), 0u);

  detail = DetailOf({.kind = base::RequestErrorKind::kUnprepared, .name = "\x01\x02"});
  EXPECT_EQ(detail.prepared_id(), "\x01\x02");
  EXPECT_EQ(detail.table(), "");
}

// With what gRPC adds to it, a client takes 8 KiB.
TEST(Errors, LongOnesFitIntoATrailer) {
  base::RequestError error{.kind = base::RequestErrorKind::kFailure, .failures = 64};
  for (size_t i = 0; i < base::kReplicaFailuresMax; ++i) {
    error.reasons.push_back({base::StrCat("2001:db8:1111:2222:3333:4444:5555:", i)});
  }
  std::string letters;
  while (letters.size() < 100'000) letters += "ž";
  for (const std::string& message : {std::string(100'000, 'x'), letters, "x" + letters}) {
    const rpc::GrpcStatus status = ToGrpcStatus(base::MakeRequestError(error, message));
    EXPECT_EQ(status.code, absl::StatusCode::kAborted);
    const size_t escaped = message[0] == 'x' && message[1] == 'x' ? 1 : 3;
    EXPECT_LE(status.message.size() * escaped, 2010u);
    EXPECT_GT(status.message.size() * escaped, 1900u);
    EXPECT_TRUE(status.message.ends_with("..."));
    EXPECT_LE(status.details.size(), 3000u);
    pb::RpcStatus details;
    ASSERT_TRUE(details.ParseFromString(status.details));
    EXPECT_EQ(details.message(), status.message);
    pb::ErrorDetail detail;
    ASSERT_TRUE(details.details(0).UnpackTo(&detail));
    EXPECT_EQ(detail.failures(), 64u);
    EXPECT_GT(detail.reasons_size(), 0);
  }
}

TEST(Errors, OfFunctionsAreInvalidRequests) {
  const pb::ErrorDetail detail = DetailOf({.kind = base::RequestErrorKind::kFunction,
                                           .keyspace = "system",
                                           .name = "_divide",
                                           .argument_types = {"int", "int"}});
  EXPECT_EQ(detail.kind(), pb::ErrorDetail::INVALID);
  EXPECT_EQ(detail.table(), "");
}

TEST(Errors, OfNoRequestHaveNoDetail) {
  const rpc::GrpcStatus status = ToGrpcStatus(absl::InternalError("x"));
  EXPECT_EQ(status.code, absl::StatusCode::kInternal);
  EXPECT_EQ(status.details, "");
}

}  // namespace
}  // namespace tholos::node
