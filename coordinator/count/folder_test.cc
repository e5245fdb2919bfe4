#include "coordinator/count/folder.h"

#include <gtest/gtest.h>

#include "coordinator/system_schema.h"
#include "coordinator/testing/test_cluster.h"
#include "data/counter.h"

namespace tholos::coordinator {
namespace {

// One counter on three replicas, and what an operator or a bad day does to them.
class FoldedCounter {
 public:
  static constexpr int kNodes = 3;
  // The fold, a shard of each replica and of the request ids, and as many that the last cut folded
  // after their last increment, which the next fold removes.
  static constexpr size_t kCellsMax = 1 + 2 * (kNodes + 1);

  explicit FoldedCounter(TestClusterOptions options = {}) : cluster(std::move(options)) {}

  absl::Status Add(int node, int64_t delta, ConsistencyLevel level = ConsistencyLevel::kAll,
                   std::optional<base::Uuid> request = {}) {
    data::Mutation mutation{.table = TestCluster::kTable,
                            .update = {.key = data::DecoratedKey::Of("p")}};
    mutation.update.rows.push_back(
        {.clustering = "c", .cells = {data::EncodeIncrement(0, 0, delta, 1)}});
    return cluster.Run(node, [&] {
      return cluster.coordinator(node).Count(
          std::move(mutation), request,
          {.consistency = level,
           .deadline = cluster.sim_node(node).clock().Now() + absl::Seconds(2)});
    });
  }
  void AddOneAtEach() {
    for (int node = 0; node < kNodes; ++node) ASSERT_TRUE(Add(node, 1).ok());
  }

  std::optional<int64_t> Value() {
    const auto page = cluster.Read(0, ReadAll("p"), ConsistencyLevel::kAll);
    EXPECT_TRUE(page.ok()) << page.status();
    if (!page.ok() || page->partitions.empty()) return std::nullopt;
    return data::CounterValue(page->partitions[0].rows.at(0).CellsOf(0)).value();
  }
  data::Partition Stored(int node) {
    auto partitions = cluster.ReadReplica(node, ReadAll("p")).partitions;
    return partitions.empty() ? data::Partition{.key = data::DecoratedKey::Of("p")} : partitions[0];
  }
  size_t Cells(int node) { return Stored(node).rows.at(0).cells.size(); }
  bool IsFolded(int node) {
    return data::FoldedCut(Stored(node).rows.at(0).cells) != data::kNoTimestamp;
  }

  void Restart(int node) {
    cluster.PowerLoss(node);
    cluster.Boot(node);
    if (state_ != nullptr) cluster.Become(state_, {node});
  }
  // The node keeps only `old` of the counter.
  void Lose(int node, const data::Partition& old) {
    Empty(node, TestCluster::kTable);
    if (!old.IsEmpty()) cluster.Apply(node, {TestCluster::kTable, old});
  }
  // The node's disk is put back: it also forgets its cut and its timestamps.
  void Restore(int node, const data::Partition& old) {
    Lose(node, old);
    Empty(node, ClockTable().id);
    Restart(node);
  }
  void ChangeRing() {
    const ring::ClusterState::Ptr first = cluster.state();
    std::vector<ring::NodeInfo> nodes;
    for (const auto& [id, node] : first->nodes()) nodes.push_back(node);
    ++epoch_;
    state_ =
        ring::ClusterState::Make(epoch_, std::move(nodes), first->schema_ptr(), {.epoch = epoch_});
    cluster.Become(state_, {0, 1, 2});
  }
  void Settle() { cluster.RunFor(absl::Seconds(2)); }

  TestCluster cluster;

 private:
  void Empty(int node, const data::TableId& table) {
    ASSERT_TRUE(
        cluster.Run(node, [&] { return cluster.engine(node).Truncate(table, std::nullopt); }).ok());
  }

  uint64_t epoch_ = 1;
  ring::ClusterState::Ptr state_;
};

std::optional<int64_t> CountAfterLosingFifty(base::SeededBugs faults, bool restart) {
  FoldedCounter counter({.coordinator = {.faults = faults}});
  EXPECT_TRUE(counter.Add(2, 10).ok());
  const data::Partition old = counter.Stored(2);
  EXPECT_TRUE(counter.Add(2, 50).ok());
  if (restart) {
    counter.Restore(2, old);
  } else {
    counter.Lose(2, old);
    counter.ChangeRing();
  }
  EXPECT_TRUE(counter.Add(2, 1).ok());
  return counter.Value();
}

TEST(FolderTest, ALeaderWithAnOldDiskErasesNothing) {
  EXPECT_EQ(CountAfterLosingFifty({}, /*restart=*/true), 61);
  EXPECT_EQ(CountAfterLosingFifty({"shards_outlive_restart"}, /*restart=*/true), 11);
}

TEST(FolderTest, ALeaderThatGetsItsRangeBackErasesNothing) {
  EXPECT_EQ(CountAfterLosingFifty({}, /*restart=*/false), 61);
  EXPECT_EQ(CountAfterLosingFifty({"shards_outlive_ring"}, /*restart=*/false), 11);
}

TEST(FolderTest, ALeaderThatIsResumedWithItsMemoryErasesNothing) {
  FoldedCounter counter;
  ASSERT_TRUE(counter.Add(2, 10).ok());
  const data::Partition old = counter.Stored(2);
  ASSERT_TRUE(counter.Add(2, 50).ok());
  counter.Lose(2, old);
  counter.cluster.sim_node(2).clock().StepWall(absl::Seconds(5));
  ASSERT_TRUE(counter.Add(2, 1).ok());
  EXPECT_EQ(counter.Value(), 61);
}

TEST(FolderTest, RingChangesAndRestartsLeaveFewCells) {
  FoldedCounter counter;
  for (int round = 1; round <= 20; ++round) {
    round % 2 == 0 ? counter.ChangeRing() : counter.Restart(round % 3);
    counter.AddOneAtEach();
    counter.Settle();
    ASSERT_EQ(counter.Value(), 3 * round);
    for (int node = 0; node < 3; ++node) ASSERT_LE(counter.Cells(node), 7U) << round;
  }
}

TEST(FolderTest, FoldingEndsWhenNothingHappens) {
  FoldedCounter counter;
  const auto folds_after_load = [&] {
    for (int i = 0; i < 3; ++i) {
      counter.AddOneAtEach();
      counter.Settle();
    }
    double folds = 0;
    for (int node = 0; node < 3; ++node)
      folds += counter.cluster.Metric(node, "tholos_coordinator_shard_folds_total");
    return folds;
  };
  EXPECT_EQ(folds_after_load(), 0);
  counter.ChangeRing();
  const double folds = folds_after_load();
  EXPECT_GT(folds, 0);
  EXPECT_EQ(folds_after_load(), folds);
}

// The node has forgotten the fold and the cut, and its clock shows a time before both.
TEST(FolderTest, ANodeFromBeforeTheFoldCountsOn) {
  FoldedCounter counter;
  counter.AddOneAtEach();
  const data::Partition old = counter.Stored(2);
  counter.ChangeRing();
  counter.AddOneAtEach();
  counter.Settle();
  ASSERT_TRUE(counter.IsFolded(0));
  counter.cluster.sim_node(2).clock().StepWall(-absl::Minutes(10));
  counter.Restore(2, old);
  ASSERT_TRUE(counter.Add(2, 1).ok());
  EXPECT_EQ(counter.Value(), 7);
}

// The leader has lost its commit log, so only its hints have the last increment.
TEST(FolderTest, AFoldWaitsForHints) {
  FoldedCounter counter;
  counter.AddOneAtEach();
  const data::Partition old = counter.Stored(2);
  counter.cluster.SetAlive({2});
  ASSERT_TRUE(counter.Add(2, 100, ConsistencyLevel::kOne).ok());
  counter.Settle();
  counter.Restore(2, old);
  counter.ChangeRing();
  counter.cluster.SetAlive({0, 1, 2});
  counter.AddOneAtEach();
  counter.cluster.RunFor(absl::Seconds(50));
  EXPECT_TRUE(counter.IsFolded(0));
  EXPECT_EQ(counter.Value(), 106);
}

// Folds run beside the increments. Old states come back as hints, repairs and streams bring them.
TEST(FolderTest, NoHistoryLosesOrDoublesAnIncrement) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    FoldedCounter counter({.seed = seed});
    base::RandomStream random(seed);
    std::vector<data::Partition> past{counter.Stored(0)};
    int64_t sum = 0;
    for (int step = 0; step < 80; ++step) {
      const auto node = static_cast<int>(random.Below(3));
      const data::Partition old = past[random.Below(past.size())];
      const uint64_t choice = random.Below(16);
      if (choice == 0) {
        counter.ChangeRing();
      } else if (choice == 1) {
        counter.Settle();
        counter.cluster.sim_node(node).clock().StepWall(-absl::Seconds(random.Between(0, 5)));
        counter.Restore(node, old);
      } else if (choice == 2 && !old.IsEmpty()) {
        counter.cluster.Apply(node, {TestCluster::kTable, old});
      } else if (choice == 3) {
        const data::Timestamp newest = replica::LargestTimestamp(counter.Stored(node));
        if (sum == 0) continue;
        ASSERT_TRUE(
            counter.cluster.Write(node, DeleteRow("p", "c", newest), ConsistencyLevel::kAll).ok());
        sum = 0;
      } else {
        const int64_t delta = random.Between(1, 1000);
        const auto id = choice < 8 ? std::optional(base::Uuid::Random(random)) : std::nullopt;
        ASSERT_TRUE(counter.Add(node, delta, ConsistencyLevel::kAll, id).ok());
        sum += delta;
      }
      past.push_back(counter.Stored(node));
      ASSERT_EQ(counter.Value().value_or(0), sum) << "seed " << seed << ", step " << step;
    }
    counter.cluster.RunFor(absl::Seconds(30));
    counter.AddOneAtEach();
    counter.cluster.RunFor(absl::Seconds(30));
    EXPECT_EQ(counter.Value(), sum + 3) << seed;
    EXPECT_LE(counter.Cells(0), FoldedCounter::kCellsMax) << seed;
  }
}

TEST(FolderTest, ReportsAreChecked) {
  const CutReport report{.cut = 5, .wall_micros = 6, .epoch = 7, .quiet = true};
  const std::string bytes = EncodeCutReport(report);
  EXPECT_EQ(DecodeCutReport(bytes).value(), report);
  EXPECT_TRUE(absl::IsDataLoss(DecodeCutReport(bytes.substr(1)).status()));
  EXPECT_TRUE(absl::IsDataLoss(DecodeCutReport(bytes + "x").status()));
  EXPECT_TRUE(absl::IsDataLoss(DecodeCutReport(EncodeCutReport({.cut = -1})).status()));
}

}  // namespace
}  // namespace tholos::coordinator
