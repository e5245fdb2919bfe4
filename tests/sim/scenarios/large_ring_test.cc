// Many nodes, and replicas that are far apart.
#include <numeric>
#include <set>

#include "cluster/metadata_log.h"
#include "data/codec.h"
#include "node/node_options.h"
#include "repair/service.h"
#include "tests/sim/scenarios/ring_story.h"

namespace tholos::sim {
namespace {

// Returns the tokens of the node's busiest shard, as a multiple of the mean.
double BusiestShard(const std::vector<ring::RangeReplicas>& ranges, const ring::NodeId& node,
                    base::Sharding sharding) {
  std::vector<double> owned(sharding.count);
  for (const ring::RangeReplicas& range : ranges) {
    if (std::ranges::count(range.replicas, node) == 0) continue;
    const sstable::TokenInterval tokens = sstable::IntervalOf(range.range);
    for (std::optional<data::Token> next = tokens.first; next.has_value();) {
      const data::Token first = *next;
      const int shard = sharding.ShardOf(first);
      next = sharding.FirstTokenOf((shard + 1) % sharding.count, first, tokens.last);
      owned[shard] += sstable::TokenInterval{first, next.value_or(tokens.last)}.width();
    }
  }
  return std::ranges::max(owned) * sharding.count / std::reduce(owned.begin(), owned.end());
}

TEST(LargeRing, NodesThatStartTogetherJoinInOneChangeAndLoadTheirShardsEvenly) {
  SimCluster nodes({.places = std::vector<Place>(24)});
  std::set<size_t> sizes;  // of the ring, as it grows
  for (int n = 0; n < nodes.size(); ++n) nodes.Boot(n);
  for (int step = 0; step < 400 && !nodes.AllUp(); ++step) {
    nodes.simulation().RunFor(absl::Milliseconds(100));
    if (!nodes.serving(0)) continue;
    const size_t size = std::ranges::count_if(
        nodes.node(0)->metadata().metadata()->members,
        [](const auto& member) { return !member.second.node.tokens.empty(); });
    if (size > 3) sizes.insert(size);
  }
  ASSERT_TRUE(nodes.AllUp());
  EXPECT_EQ(sizes, std::set<size_t>{24});

  ASSERT_TRUE(
      nodes.QueryAndWait(0, "CREATE KEYSPACE t WITH replication = " + RingStory::Simple(3)).ok());
  const auto ranges = nodes.node(0)->cluster()->Ranges("t").value();
  double with_slices = 0;
  for (int n = 0; n < nodes.size(); ++n) {
    EXPECT_LE(BusiestShard(ranges, nodes.node(n)->id(),
                           {32, nodes.machine(n).executor().sharding().bits}),
              1.15);
    with_slices = std::max(with_slices, BusiestShard(ranges, nodes.node(n)->id(), {32, 0}));
  }
  EXPECT_GT(with_slices, 2);
}

TEST(DistantRepair, NeedsFewRoundTripsAndStillFindsEveryDifference) {
  constexpr int kWideRows = 3000;
  RingStory story({"dc1", "dc2"}, RingStory::Spread(1, 1));
  SimCluster& nodes = story.cluster();
  story.Run("CREATE TABLE t.wide (k int, c int, s int STATIC, PRIMARY KEY (k, c))");
  for (int row = 0; row < kWideRows;) {
    std::string batch = "BEGIN UNLOGGED BATCH ";
    for (const int k = row / 50; row / 50 == k; ++row)
      base::StrAppend(&batch, "INSERT INTO t.wide (k, c, s) VALUES (", k, ", ", row, ", 1); ");
    story.Run(batch + "APPLY BATCH");
  }
  nodes.Configure([](int, node::NodeOptions& options) {
    options.coordinator.hints.stores = false;
    options.repair.page_bytes = 4 << 10;
    options.repair.throttled_page_bytes = 1 << 10;
  });
  const auto restart = [&](int n, const std::string& missed) {
    nodes.Kill(n);
    if (!missed.empty()) story.Run(missed, RingStory::Level::kOne);
    story.Pass(absl::Seconds(30));
    nodes.Boot(n);
    EXPECT_TRUE(story.AllUpAndResting());
  };
  restart(0, "");
  nodes.network().link(nodes.name(0), nodes.name(1)).delay_min = absl::Milliseconds(40);
  nodes.network().link(nodes.name(1), nodes.name(0)).delay_min = absl::Milliseconds(40);

  repair::Totals totals;
  const auto repair_all = [&]() -> base::Task<absl::Status> {
    const repair::JobRequest request{nodes.node(0)->cluster()->schema().FindTable("t", "wide")->id,
                                     {sstable::TokenInterval::All()},
                                     {},
                                     {.full = true}};
    totals = {};
    for (uint64_t job = 0;;) {
      const auto progress = co_await nodes.node(0)->repair().jobs().Poll(request, job);
      if (progress.ok()) totals += progress->totals;
      if (!progress.ok() || (job = progress->job) == 0) co_return progress.status();
    }
  };
  const base::MonotonicTime began = story.simulation().now();
  ASSERT_EQ(story.On(0, repair_all()), absl::OkStatus());
  EXPECT_LT(story.simulation().now() - began, 20 * absl::Milliseconds(80));
  EXPECT_EQ(totals.rows, uint64_t{kWideRows});

  for (const std::string missed :
       {"UPDATE t.wide SET s = 2 WHERE k = 7", "UPDATE t.wide SET s = 2 WHERE k = 8",
        "DELETE FROM t.wide WHERE k = 30 AND c = 1501"}) {
    restart(1, missed);
    EXPECT_NE(nodes.Contents(0, "t", "wide"), nodes.Contents(1, "t", "wide"));
    ASSERT_EQ(story.On(0, repair_all()), absl::OkStatus());
    EXPECT_TRUE(nodes.Contents(0, "t", "wide") == nodes.Contents(1, "t", "wide")) << missed;
  }
}

TEST(RepairDebt, IsAllOfASmallTableThatWasNeverRepaired) {
  RingStory story({"dc1", "dc1"}, RingStory::Simple(2));
  node::Node& node = *story.cluster().node(0);
  const data::TableId id = node.cluster()->schema().FindTable("t", "rows")->id;
  const auto check = [&]() -> base::Task<absl::Status> {
    const absl::Status flushed = co_await node.engine().Flush(id);
    const auto stored = static_cast<double>((co_await node.engine().Stats(id))->sstable_bytes);
    const auto tables = co_await node.repair().Status();
    const auto rows = std::ranges::find(tables, std::string("rows"), &repair::TableStatus::table);
    EXPECT_NEAR(static_cast<double>(rows->debt_bytes), stored, stored / 10);
    co_return flushed;
  };
  EXPECT_EQ(story.On(0, check()), absl::OkStatus());
}

}  // namespace
}  // namespace tholos::sim
