#include "sstable/clustering_bounds.h"

#include "base/sim/test_world.h"
#include "gtest/gtest.h"
#include "sstable/statistics.h"

namespace tholos::sstable {
namespace {

TEST(ClusteringBounds, HoldEveryKeyWhateverItsLengthAndOrder) {
  base::RandomStream random(base::sim::SeedFromEnvironment());
  for (int round = 0; round < 500; ++round) {
    std::vector<std::string> keys;
    for (int i = 0; i < 4; ++i) {
      std::string& key =
          keys.emplace_back(ClusteringBounds::kKeyBytesMax - 2, round % 2 == 0 ? 'k' : '\xFF');
      for (uint64_t more = random.Below(5); more > 0; --more)
        key.push_back("\0a\xFF"[random.Below(3)]);
    }
    ClusteringBounds forward;
    ClusteringBounds backward;
    for (size_t i = 0; i < keys.size(); ++i) {
      forward.Add(keys[i]);
      backward.Add(keys[keys.size() - 1 - i]);
    }
    ASSERT_EQ(forward, backward);
    for (const std::string& key : keys) ASSERT_TRUE(forward.Overlaps({{key, data::Behind(key)}}));
    if (round % 3 == 0) forward.marks = 1 + random.Below(1000);
    if (round % 6 == 0) forward.row_keys = forward.keys;
    const TableStatistics statistics{.bounds = forward};
    ASSERT_EQ(DecodeStatistics(EncodeStatistics(statistics)).value(), statistics);
  }
}

TEST(ClusteringBounds, OverlapOnlySlicesThatReachThem) {
  ClusteringBounds bounds;
  EXPECT_FALSE(bounds.Overlaps({}));
  bounds.Add("d");
  bounds.Add("f");
  EXPECT_TRUE(bounds.Overlaps({}));
  EXPECT_TRUE(bounds.Overlaps({{"a", "b"}, {"f", "g"}}));
  EXPECT_FALSE(bounds.Overlaps({{"a", "d"}, {"g", ""}}));
  bounds.AddOpenEnd();
  EXPECT_TRUE(bounds.Overlaps({{"a", "d"}, {"g", ""}}));
}

TEST(ClusteringBounds, StatisticsWithoutThemKeepTheVersionThatOlderReleasesRead) {
  EXPECT_EQ(EncodeStatistics({})[0], 2);
  EXPECT_EQ(EncodeStatistics({.bounds = ClusteringBounds()})[0], 3);
}

}  // namespace
}  // namespace tholos::sstable
