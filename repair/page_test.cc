#include "repair/page.h"

#include <algorithm>

#include "data/codec.h"
#include "data/testing/random_data.h"
#include "gtest/gtest.h"

namespace tholos::repair {
namespace {

Page RandomPage(base::RandomStream& random) {
  Page page;
  for (const char* key : {"a", "b", "c", "d"}) {
    data::Partition partition = data::RandomPartition(random, key);
    data::ApplyDeletions(&partition);
    if (!partition.IsEmpty() && random.Chance(0.8)) page.Merge({std::move(partition)});
  }
  page.Hash(7);
  return page;
}

TEST(Page, TheItemsThatAReplicaLacksMakeItEqualToTheMerge) {
  base::RandomStream random(1);
  for (int round = 0; round < 500; ++round) {
    Page replica = RandomPage(random);
    Page merged = RandomPage(random);
    merged.Merge(replica.partitions);
    merged.Hash(7);
    replica.Merge(merged.Select(
        [&](uint64_t hash) { return std::ranges::count(replica.hashes, hash) == 0; }));
    replica.Hash(7);
    ASSERT_TRUE(replica.partitions == merged.partitions) << "round " << round;
    ASSERT_EQ(replica.checksum, merged.checksum);
  }
}

TEST(Page, TombstonesBeforeTheCutOffAreNotCompared) {
  Page page{.partitions = {{.key = data::DecoratedKey::Of("p"),
                            .rows = {{.clustering = "a", .deletion = {5, 99}},
                                     {.clustering = "b", .deletion = {5, 100}}}}}};
  page.Purge(100);
  ASSERT_EQ(page.partitions.at(0).rows.size(), 1);
  EXPECT_EQ(page.partitions[0].rows[0].clustering, "b");
}

TEST(Page, ATrimCutsARangeTombstone) {
  const data::DecoratedKey key = data::DecoratedKey::Of("p");
  Page page{.partitions = {{.key = key,
                            .range_tombstones = {{{"a", "z"}, {5, 100}}},
                            .rows = {{.clustering = "m", .liveness = data::Liveness::At(6)},
                                     {.clustering = "n", .liveness = data::Liveness::At(6)}}}}};
  page.Trim(data::Position{key, "m"});
  EXPECT_EQ(page.partitions.at(0).rows.size(), 1);
  EXPECT_EQ(page.partitions[0].range_tombstones.at(0).range.upper, data::Behind("m"));
}

TEST(Page, LargeUpdatesAreSplitAndLoseNothing) {
  base::RandomStream random(2);
  size_t most = 0;
  for (int round = 0; round < 300; ++round) {
    data::Partition update = data::RandomPartition(random, "p", {.rows_max = 20});
    data::ApplyDeletions(&update);
    std::vector<std::string> mutations;
    AppendMutations({}, update, 60, &mutations);
    data::Partition again{.key = update.key};
    for (const std::string& mutation : mutations)
      data::MergeInto(&again, data::DecodeMutation(mutation).value().update);
    ASSERT_TRUE(again == update) << "round " << round;
    most = std::max(most, mutations.size());
  }
  EXPECT_GT(most, 5);
}

}  // namespace
}  // namespace tholos::repair
