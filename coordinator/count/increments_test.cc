#include "coordinator/count/increments.h"

#include <gtest/gtest.h>

#include "base/strings.h"
#include "data/counter.h"
#include "replica/timestamp_source.h"

namespace tholos::coordinator {
namespace {

const data::DecoratedKey kKey = data::DecoratedKey::Of("p");
const ShardOwner kOwner{*base::Uuid::Parse("123e4567-e89b-42d3-a456-426614174000"), 7};
const base::Uuid kHost = data::ShardHost(kOwner.id, kOwner.birth);

data::Row Adding(std::string clustering, std::vector<std::pair<data::ColumnId, int64_t>> deltas) {
  data::Row row{.clustering = std::move(clustering)};
  uint32_t number = 0;
  for (const auto& [column, delta] : deltas)
    row.cells.push_back(data::EncodeIncrement(column, number++, delta, 5));
  return row;
}

// "row.column=count@clock" of every shard.
std::vector<std::string> Show(const data::Partition& partition) {
  std::vector<std::string> shown;
  const auto show = [&shown](std::string_view name, const data::Row& row) {
    for (const data::Cell& cell : row.cells) {
      const auto shard = data::DecodeCounterShard(cell);
      EXPECT_TRUE(shard.ok()) << shard.status();
      shown.push_back(base::StrCat(name, ".", cell.column, "=", shard->count, "@", shard->clock));
    }
  };
  if (partition.static_row) show("*", *partition.static_row);
  for (const data::Row& row : partition.rows) show(row.clustering, row);
  return shown;
}

TEST(IncrementsTest, AreSummedByRowAndColumnAndAddedToWhatIsThere) {
  Increments increments(data::TableId(), kKey);
  data::Partition first{.key = kKey, .static_row = Adding("", {{9, 1}})};
  first.rows = {Adding("a", {{1, 2}, {2, 3}}), Adding("c", {{1, 4}})};
  data::Partition second{.key = kKey};
  second.rows = {Adding("a", {{1, 10}}), Adding("b", {{1, -1}})};
  ASSERT_TRUE(increments.Add(first).ok());
  ASSERT_TRUE(increments.Add(second).ok());
  EXPECT_EQ(increments.size(), 5U);

  const data::ReadCommand read = increments.Read(100);
  EXPECT_EQ(read.slices,
            (std::vector<data::Slice>{
                {"a", data::Behind("a")}, {"b", data::Behind("b")}, {"c", data::Behind("c")}}));

  // What is there: 100 at a later clock in a, and a deletion over b and c.
  data::Partition before{.key = kKey};
  before.range_tombstones = {{{"b", ""}, {900, 1}}};
  before.rows = {data::Row{.clustering = "a"}};
  before.rows[0].cells = {data::EncodeCounterShard(1, {kHost, 800, 100})};
  const auto shards = increments.Count(before, kOwner, {.now = 50});
  ASSERT_TRUE(shards.ok()) << shards.status();
  EXPECT_EQ(Show(shards->update), (std::vector<std::string>{"*.9=1@50", "a.1=112@801", "a.2=3@50",
                                                            "b.1=-1@901", "c.1=4@901"}));
}

TEST(IncrementsTest, OfTheStaticRowReadNoOther) {
  Increments increments(data::TableId(), kKey);
  ASSERT_TRUE(increments.Add({.key = kKey, .static_row = Adding("", {{9, 1}})}).ok());
  EXPECT_EQ(increments.Read(100).slices, (std::vector<data::Slice>{{"", data::Behind("")}}));
}

TEST(IncrementsTest, TakeNothingElse) {
  Increments increments(data::TableId(), kKey);
  data::Partition update{.key = kKey, .static_row = Adding("", {{9, 1}})};
  update.rows = {data::Row{.clustering = "a"}};
  update.rows[0].cells = {data::Cell::Value(1, 5, "x")};
  EXPECT_TRUE(absl::IsDataLoss(increments.Add(update)));
  EXPECT_EQ(increments.size(), 0U);
}

TEST(IncrementsTest, AreSplitFromWhatIsWrittenAsItIs) {
  data::Mutation mutation{.table = data::TableId(), .update = {.key = kKey}};
  mutation.update.rows = {Adding("a", {{1, 2}}), data::Row{.clustering = "b", .deletion = {7, 1}}};
  mutation.update.rows[0].cells.push_back(data::EncodeCounterShard(2, {kHost, 5, 5}));
  const CountedParts parts = SplitCounted(mutation);
  ASSERT_EQ(parts.increments.update.rows.size(), 1U);
  EXPECT_EQ(parts.increments.update.rows[0], Adding("a", {{1, 2}}));
  ASSERT_EQ(parts.others.update.rows.size(), 2U);
  EXPECT_EQ(parts.others.update.rows[0].cells.size(), 1U);
  EXPECT_EQ(parts.others.update.rows[1].deletion.timestamp, 7);
}

data::Partition WithShards(const std::vector<data::CounterShard>& shards) {
  data::Partition partition{.key = kKey};
  for (const data::CounterShard& shard : shards) {
    data::Row row{.clustering = "a", .cells = {data::EncodeCounterShard(1, shard)}};
    data::MergeInto(&partition, {.key = kKey, .rows = {row}});
  }
  return partition;
}

data::Partition AddOne(const data::Partition& before, const ShardOwner& owner, ShardClock clock) {
  Increments increments(data::TableId(), kKey);
  EXPECT_TRUE(increments.Add({.key = kKey, .rows = {Adding("a", {{1, 1}})}}).ok());
  return increments.Count(before, owner, clock).value().update;
}

TEST(IncrementsTest, DoNotContinueAShardThatIsFolded) {
  const base::Uuid later = data::ShardHost(kOwner.id, 200);
  data::Partition there = WithShards({{kHost, 150, 10}, {later, 300, 5}});
  data::Row fold{.clustering = "a"};
  ASSERT_TRUE(data::FoldShards(there.rows[0].cells, 100, 1, &fold).ok());
  data::MergeInto(&there, {.key = kKey, .rows = {fold}});
  data::MergeInto(&there, AddOne(there, kOwner, {.now = 50}));
  EXPECT_EQ(data::CounterValue(there.rows[0].cells).value(), 16);
}

TEST(IncrementsTest, AreNewerThanEveryCutUnlessThereIsOneReplica) {
  const data::Partition there = WithShards({{kHost, 60, 10}});
  const ShardOwner owner{kOwner.id, 900};
  EXPECT_EQ(Show(AddOne(there, owner, {.now = 50}))[0], "a.1=1@900");
  EXPECT_EQ(Show(AddOne(there, owner, {.now = 50, .only_replica = true}))[0], "a.1=1@61");
}

TEST(IncrementsTest, FindRowsWithMoreShardsThanReplicas) {
  const auto born = [](data::Timestamp birth) { return data::ShardHost(kOwner.id, birth); };
  data::Partition there = WithShards({{born(10), 15, 1}, {born(20), 25, 1}, {base::Uuid(), 26, 1}});
  const auto crowded = [&](data::Timestamp birth, size_t replicas) {
    return FindCrowdedRows(there, AddOne(there, {kOwner.id, birth}, {.now = 50}), replicas).value();
  };
  EXPECT_TRUE(crowded(20, 2).empty());
  EXPECT_TRUE(crowded(30, 3).empty());
  EXPECT_EQ(crowded(30, 1), (std::vector<CrowdedRow>{{"a", 10}}));
  // A fold below a deletion would be deleted at once.
  there.deletion = {12, 1};
  EXPECT_EQ(crowded(30, 1), (std::vector<CrowdedRow>{{"a", 12}}));
}

}  // namespace
}  // namespace tholos::coordinator
