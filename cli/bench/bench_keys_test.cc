#include "cli/bench/bench_keys.h"

#include <gtest/gtest.h>

#include <vector>

namespace tholos::cli {
namespace {

TEST(BenchKeys, FillWritesEveryKeyOnce) {
  BenchKeys keys(FindBenchKind("fill"), 3, 1);
  std::vector<uint64_t> written;
  while (!keys.done()) written.push_back(keys.Next().key);
  EXPECT_EQ(written, (std::vector<uint64_t>{0, 1, 2}));
}

// Of a million keys, the exact distribution gives the first 6.5 % and the first thousand 50.2 %.
TEST(BenchKeys, YcsbKeysAreZipfianAndTheMixHasItsShareOfWrites) {
  constexpr int kDraws = 200'000;
  BenchKeys keys(FindBenchKind("ycsb-b"), 1'000'000, 1);
  double first = 0;
  double thousand = 0;
  double writes = 0;
  for (int i = 0; i < kDraws; ++i) {
    const BenchKeys::Operation operation = keys.Next();
    ASSERT_LT(operation.key, 1'000'000u);
    first += operation.key == 0 ? 1 : 0;
    thousand += operation.key < 1000 ? 1 : 0;
    writes += operation.is_write ? 1 : 0;
  }
  EXPECT_NEAR(first / kDraws, 0.065, 0.003);
  EXPECT_NEAR(thousand / kDraws, 0.502, 0.02);
  EXPECT_NEAR(writes / kDraws, 0.05, 0.003);
}

TEST(BenchKeys, ZipfianRanksStayWithinTinyTables) {
  for (const uint64_t count : {1, 2, 3}) {
    EXPECT_EQ(Zipfian(count).Rank(0), 0u);
    EXPECT_EQ(Zipfian(count).Rank(0.999999), count - 1);
  }
}

}  // namespace
}  // namespace tholos::cli
