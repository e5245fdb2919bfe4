#include "data/scan/scan.h"

#include <cmath>
#include <initializer_list>
#include <limits>

#include "data/scan/body_reader.h"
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

void ExpectWholeMessagesOnly(const ScanCommand& command, const ScanResult& result) {
  const std::string asked = EncodeScanCommand(command);
  const std::string answered = EncodeScanResult(result);
  EXPECT_EQ(EncodeScanCommand(DecodeScanCommand(asked).value()), asked);
  EXPECT_EQ(EncodeScanResult(DecodeScanResult(command, answered).value()), answered);
  for (size_t size = 0; size < asked.size(); ++size)
    EXPECT_FALSE(DecodeScanCommand(asked.substr(0, size)).ok()) << size;
  for (size_t size = 0; size < answered.size(); ++size)
    EXPECT_FALSE(DecodeScanResult(command, answered.substr(0, size)).ok()) << size;
}

TEST(ScanCodec, KeepsWholeMessagesAndRejectsCutOnes) {
  const ScanColumn column{3, DataType(TypeId::kDouble)};
  ScanCommand command{.range = {-5, 9},
                      .filters = {{column, ScanFilter::kLess, {EncodeDouble(1)}}},
                      .aggregates = {{ScanAggregate::Kind::kSum, column}},
                      .output = ScanOutput::kByPartition};
  ExpectWholeMessagesOnly(
      command, {.groups = {{{2, "k"}, {{2, -7, ExactSumOf({-0.1, 1e-30}), {}}}}}, .end = 4});
  EXPECT_FALSE(DecodeScanResult(command, EncodeScanResult({.end = 10})).ok());

  command.output = ScanOutput::kByValue;
  command.group_by = {column};
  command.groups_after = "key";
  ExpectWholeMessagesOnly(command, {.end = 4, .too_large = true});

  const Partition partition{.key = DecoratedKey::Of("k"),
                            .rows = {{.cells = {Cell::Value(3, 1, EncodeDouble(0))}}}};
  const ScanResult rows{.partitions = {partition}, .scanned_rows = 7};
  EXPECT_FALSE(DecodeScanResult(command, EncodeScanResult(rows)).ok());
  ExpectWholeMessagesOnly(
      {.filters = command.filters, .output = ScanOutput::kRows, .projection = {3, 200}}, rows);
}

// The first nodes of format level 9 reject all flags above 3.
TEST(ScanCodec, LaterOutputsHaveLaterFlags) {
  constexpr size_t kFlagsAt = 1 + 16 + 3;
  const auto flags = [](ScanOutput output) {
    return EncodeScanCommand({.range = {1, 2}, .output = output, .wants_digest = true})[kFlagsAt];
  };
  EXPECT_EQ(flags(ScanOutput::kTotal), 2);
  EXPECT_EQ(flags(ScanOutput::kByPartition), 3);
  EXPECT_EQ(flags(ScanOutput::kByValue), 6);
  EXPECT_EQ(flags(ScanOutput::kRows), 10);
}

TEST(BodyReader, ReadsVarintsOfEveryLengthAndRejectsCutOnes) {
  for (int shift = 0; shift < 64; ++shift) {
    const uint64_t value = 0xDEAD'BEEF'8BAD'F00D >> shift;
    std::string bytes;
    base::PutVarint(&bytes, value);
    BodyReader cut(std::string_view(bytes).substr(0, bytes.size() - 1));
    cut.Varint();
    EXPECT_FALSE(cut.ok()) << shift;
    EXPECT_EQ(BodyReader(bytes).Varint(), value) << shift;
    base::PutBytes(&bytes, "more than eight bytes");
    BodyReader in(bytes);
    EXPECT_EQ(in.Varint(), value) << shift;
    EXPECT_EQ(in.Bytes(), "more than eight bytes") << shift;
  }
}

}  // namespace
}  // namespace tholos::data
