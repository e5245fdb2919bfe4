#include "data/scan/scan.h"

#include <cmath>
#include <initializer_list>
#include <limits>

#include "gtest/gtest.h"

namespace tholos::data {
namespace {

ExactSum ExactSumOf(std::initializer_list<double> terms) {
  ExactSum sum;
  for (const double term : terms) sum.Add(term);
  return sum;
}

TEST(ExactSum, RoundsOnceToTheNearestDouble) {
  constexpr double kMax = std::numeric_limits<double>::max();
  constexpr double kTiny = std::numeric_limits<double>::denorm_min();
  EXPECT_EQ(ExactSumOf({}).Sum(), 0);
  EXPECT_EQ(ExactSumOf({1e300, -1.5, -1e300}).Sum(), -1.5);
  EXPECT_EQ(ExactSumOf({0x1p53, 1}).Sum(), 0x1p53);
  EXPECT_EQ(ExactSumOf({0x1p53, 1, kTiny}).Sum(), 0x1p53 + 2);
  EXPECT_EQ(ExactSumOf({-kTiny, -kTiny}).Sum(), -2 * kTiny);
  EXPECT_EQ(ExactSumOf({kMax, kMax, -kMax}).Sum(), kMax);
  EXPECT_EQ(ExactSumOf({kMax, kMax}).Sum(), HUGE_VAL);
  EXPECT_EQ(ExactSumOf({kMax, kMax}).Average(2), kMax);
  EXPECT_TRUE(std::isnan(ExactSumOf({HUGE_VAL, 1, -HUGE_VAL}).Sum()));
}

TEST(ScanCodec, KeepsWholeMessagesAndRejectsCutOnes) {
  const ScanColumn column{3, DataType(TypeId::kDouble)};
  const ScanCommand command{.range = {-5, 9},
                            .filters = {{column, ScanFilter::kLess, {EncodeDouble(1)}}},
                            .aggregates = {{ScanAggregate::Kind::kSum, column}},
                            .by_partition = true};
  const ScanResult result{.groups = {{{2, "k"}, {{2, -7, ExactSumOf({-0.1, 1e-30}), {}}}}},
                          .end = 4};
  const std::string asked = EncodeScanCommand(command);
  const std::string answered = EncodeScanResult(result);
  EXPECT_EQ(EncodeScanCommand(DecodeScanCommand(asked).value()), asked);
  EXPECT_EQ(EncodeScanResult(DecodeScanResult(command, answered).value()), answered);
  for (size_t size = 0; size < asked.size(); ++size)
    EXPECT_FALSE(DecodeScanCommand(asked.substr(0, size)).ok()) << size;
  for (size_t size = 0; size < answered.size(); ++size)
    EXPECT_FALSE(DecodeScanResult(command, answered.substr(0, size)).ok()) << size;
  EXPECT_FALSE(DecodeScanResult(command, EncodeScanResult({.end = 10})).ok());
}

}  // namespace
}  // namespace tholos::data
