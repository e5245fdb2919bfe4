#include "cli/load/row_batches.h"

#include <algorithm>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cli {
namespace {

// The window of a table with the key (int, decimal).
class RowBatchesTest : public ::testing::Test {
 protected:
  void Add(const data::Value& partition, const std::string& clustering, size_t bytes = 10) {
    LoadRow row{.values = std::string(bytes, 'v'), .number = window_.size()};
    keys_.Set({*decimal_.FromText(clustering), partition}, &row);
    window_.push_back(std::move(row));
  }
  static std::vector<uint64_t> NumbersOf(const std::vector<LoadRow*>& rows) {
    std::vector<uint64_t> numbers;
    numbers.reserve(rows.size());
    for (const LoadRow* row : rows) numbers.push_back(row->number);
    return numbers;
  }

  const data::DataType decimal_{data::TypeId::kDecimal};
  const RowKeys keys_{{{1, data::DataType(data::TypeId::kInt)}}, {{0, decimal_}}};
  std::vector<LoadRow> window_;
};

TEST_F(RowBatchesTest, BatchesFollowTheTokensWithinTheirBounds) {
  for (int i = 0; i < 1000; ++i) Add(data::EncodeInt(i % 50), std::to_string(i));
  const size_t row_bytes = BatchedBytes(window_[0], 2);
  for (const BatchBounds bounds : {BatchBounds{20, 1 << 20}, BatchBounds{999, 20 * row_bytes}}) {
    const BatchPlan plan = PlanBatches(window_, 2, bounds);
    EXPECT_TRUE(plan.singles.empty());
    std::vector<data::Token> tokens;
    for (const std::vector<LoadRow*>& batch : plan.batches) {
      ASSERT_EQ(batch.size(), 20U);
      const auto partition = static_cast<int32_t>(batch[0]->number % 50);
      tokens.push_back(data::TokenOf(data::EncodeInt(partition)));
      EXPECT_EQ(std::ranges::count(batch, tokens.back(), &LoadRow::token), 20);
    }
    EXPECT_EQ(tokens.size(), 50U);
    EXPECT_TRUE(std::ranges::is_sorted(tokens));
  }
}

TEST_F(RowBatchesTest, RepeatedKeysLargeRowsAndNullKeysGoSinglyInFileOrder) {
  Add(data::EncodeInt(1), "2");
  Add(data::EncodeInt(1), "1.0");
  Add(data::EncodeInt(1), "3", 2000);
  Add(data::EncodeInt(1), "1.00");
  Add(std::nullopt, "1");
  Add(data::EncodeInt(1), "3");
  Add(data::EncodeInt(1), "2");
  const BatchPlan plan = PlanBatches(window_, 2, {100, 1000});
  ASSERT_EQ(plan.batches.size(), 1U);
  EXPECT_THAT(NumbersOf(plan.batches[0]), testing::ElementsAre(1, 0));
  EXPECT_THAT(NumbersOf(plan.singles), testing::ElementsAre(2, 3, 4, 5, 6));
}

}  // namespace
}  // namespace tholos::cli
