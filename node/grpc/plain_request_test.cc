#include "node/grpc/plain_request.h"

#include <gtest/gtest.h>

#include <random>

#include "cql/rows.h"
#include "node/grpc/convert.h"

namespace tholos::node {
namespace {

// Mostly what a client would send, and sometimes any field with any value.
class RandomRequests {
 public:
  std::string Execute() {
    v1::ExecuteRequest request;
    FillStatement(&request);
    FillOptions(&request);
    request.set_skip_columns(OneIn(2));
    if (OneIn(2)) request.set_result_id("result");
    if (OneIn(4)) request.set_page_size(OneIn(8) ? kPageSizeMax + 1 : Below(1000));
    if (OneIn(30)) request.set_paging_state("state");
    if (OneIn(30)) request.mutable_token_range()->set_last(5);
    return Damaged(request.SerializeAsString());
  }
  std::string Batch() {
    v1::BatchRequest request;
    request.set_kind(static_cast<v1::BatchRequest::Kind>(Below(OneIn(8) ? 4 : 2)));
    for (uint32_t i = Below(4); i > 0; --i) FillStatement(request.add_statements());
    FillOptions(&request);
    return Damaged(request.SerializeAsString());
  }

 private:
  uint32_t Below(uint32_t limit) { return random_() % limit; }
  bool OneIn(uint32_t count) { return Below(count) == 0; }

  void FillValue(v1::Value* value) {
    switch (Below(OneIn(10) ? 9 : 6)) {
      case 0:
        return value->set_int_(static_cast<int32_t>(random_()));
      case 1:
        return value->set_blob(std::string(Below(200), 'b'));
      case 2:
        return value->set_unset(true);
      case 3:
        return value->mutable_list()->add_values()->set_text("element");
      case 6:
        return value->set_literal("1");
      case 7:
        return value->set_name("name");
      case 8:
        return value->set_tinyint(1000);
      default:
        return;
    }
  }
  void FillStatement(auto* statement) {
    OneIn(30) ? statement->set_query("q") : statement->set_prepared_id(std::string(16, 'i'));
    const bool is_typed = OneIn(2);
    for (uint32_t i = Below(4); i > 0; --i) {
      is_typed != OneIn(30)
          ? FillValue(statement->add_values())
          : cql::AppendValue(std::string_view("raw"), statement->mutable_raw_values());
    }
    if (OneIn(4)) statement->set_prepared_text("text");
    if (!OneIn(4)) statement->set_parameters_id(random_());
  }
  void FillOptions(auto* request) {
    request->set_consistency(static_cast<v1::Consistency>(Below(13)));
    request->set_row_format(static_cast<v1::RowFormat>(Below(OneIn(8) ? 4 : 2)));
    if (OneIn(4)) request->set_serial_consistency(static_cast<v1::Consistency>(8 + Below(3)));
    if (OneIn(2)) request->set_timestamp(OneIn(20) ? INT64_MIN : static_cast<int32_t>(random_()));
    if (OneIn(2)) request->set_request_id(std::string(OneIn(20) ? 15 : 16, 'r'));
    if (OneIn(2)) request->set_request_time(static_cast<int32_t>(random_()));
    if (OneIn(2)) request->set_attempt(Below(35));
    if (OneIn(2)) request->set_keyspace("keyspace");
    request->set_tracing(OneIn(30));
  }
  // Changes stay within ASCII, because only the general path checks that the strings which it uses are UTF-8.
  std::string Damaged(std::string bytes) {
    if (OneIn(10) && !bytes.empty()) bytes[Below(bytes.size())] ^= static_cast<char>(1 << Below(7));
    return OneIn(20) ? bytes.substr(0, Below(bytes.size() + 1)) : bytes;
  }

  std::mt19937 random_{1};
};

void ExpectSameValues(const cql::PointStatement& plain,
                      const std::vector<cql::BoundValue>& general) {
  std::string values;
  for (size_t i = 0; i < general.size(); ++i) {
    general[i].unset ? cql::AppendLength(UINT32_MAX - 1, &values)
                     : cql::AppendValue(general[i].value, &values);
    EXPECT_TRUE(general[i].name.empty() && !general[i].is_literal);
    EXPECT_EQ(plain.kinds.empty() ? cql::GivenKind() : plain.kinds[i], general[i].kind);
  }
  EXPECT_EQ(plain.values, values);
}

void ExpectSameOptions(const cql::PointWrite& plain, const cql::QueryOptions& general) {
  EXPECT_EQ(plain.consistency, general.consistency);
  EXPECT_EQ(plain.timestamp, general.timestamp);
  EXPECT_EQ(plain.request_id, general.request_id);
  EXPECT_EQ(plain.request_time, general.request_time);
  EXPECT_TRUE(!general.tracing && general.paging_state.empty() && !general.tokens.has_value() &&
              !general.select_only);
}

// The query processor checks raw values itself.
bool IsAboutRawValues(const absl::Status& status) {
  return status.message().find("raw_values: value") != std::string::npos;
}

constexpr int kRandomRequests = 20'000;

TEST(PlainRequest, ReadsAnExecuteRequestAsProtobufDoes) {
  RandomRequests requests;
  PlainRequest plain;
  int plain_ones = 0;
  for (int i = 0; i < kRandomRequests; ++i) {
    const std::string bytes = requests.Execute();
    v1::ExecuteRequest request;
    if (!plain.ParseExecute(bytes)) continue;
    if (!request.ParseFromString(bytes)) {
      EXPECT_TRUE(std::ranges::any_of(bytes, [](char byte) { return (byte & 0x80) != 0; })) << i;
      continue;
    }
    const auto general = ToQueryOptions(request);
    if (IsAboutRawValues(general.status())) continue;
    ASSERT_TRUE(general.ok()) << general.status() << request.DebugString();
    ++plain_ones;
    const cql::PointWrite& write = plain.AsWrite({}, "");
    ASSERT_EQ(write.statements.size(), 1U);
    EXPECT_EQ(write.batch, std::nullopt);
    EXPECT_EQ(write.statements[0].id, request.prepared_id());
    EXPECT_EQ(write.statements[0].parameters_id, general->parameters_id);
    ExpectSameValues(write.statements[0], general->values);
    ExpectSameOptions(write, *general);
    EXPECT_EQ(plain.response_options().format, request.row_format());
    EXPECT_EQ(plain.response_options().skip_columns, request.skip_columns());
    EXPECT_EQ(plain.response_options().result_id, request.result_id());
  }
  EXPECT_GT(plain_ones, kRandomRequests / 3);
}

TEST(PlainRequest, ReadsABatchRequestAsProtobufDoes) {
  RandomRequests requests;
  PlainRequest plain;
  int plain_ones = 0;
  for (int i = 0; i < kRandomRequests; ++i) {
    const std::string bytes = requests.Batch();
    v1::BatchRequest request;
    if (!plain.ParseBatch(bytes) || !request.ParseFromString(bytes)) continue;
    const auto general = ToBatch(request);
    if (IsAboutRawValues(general.status())) continue;
    ASSERT_TRUE(general.ok()) << general.status() << request.DebugString();
    ++plain_ones;
    const cql::PointWrite& write = plain.AsWrite({}, "");
    EXPECT_EQ(write.batch, general->type);
    ASSERT_EQ(write.statements.size(), general->items.size());
    for (size_t j = 0; j < write.statements.size(); ++j) {
      EXPECT_EQ(write.statements[j].id, std::get<1>(general->items[j].statement));
      EXPECT_EQ(write.statements[j].parameters_id, general->items[j].parameters_id);
      ExpectSameValues(write.statements[j], general->items[j].values);
    }
    ExpectSameOptions(write, general->options);
  }
  EXPECT_GT(plain_ones, kRandomRequests / 3);
}

}  // namespace
}  // namespace tholos::node
