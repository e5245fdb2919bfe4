// Healing drops no last copy of a write, and keeps what it does drop in a snapshot.
#include "backup/testing/memory_stores.h"
#include "node/node_options.h"
#include "rpc/verbs/progress.h"
#include "rpc/verbs/repair.h"
#include "tests/sim/scenarios/healing_story.h"

namespace tholos::sim {
namespace {

using enum coordinator::ConsistencyLevel;

constexpr char kIncrement[] = "UPDATE t.counts SET n = n + 1 WHERE p = 1";

TEST(LastCopy, ACounterKeepsAnIncrementFromAClockThatIsBehindThePass) {
  const auto count_after_damage = [](base::SeededBugs faults) {
    HealingStory story(/*seed=*/15, 3, 3, faults);
    EXPECT_TRUE(story.Start() && story.CreateTable("rows", "p bigint PRIMARY KEY, n counter"));
    const std::string increment = "UPDATE t.rows SET n = n + 1 WHERE p = 1";
    EXPECT_EQ(story.Run(2, increment, kAll), absl::OkStatus());
    story.CompactedBytes(2);
    story.simulation().RunFor(absl::Minutes(5));
    EXPECT_TRUE(story.Repair(0).ok());
    story.StepClocks(-absl::Minutes(3));
    story.simulation().RunFor(absl::Seconds(10));
    story.Block({rpc::Verb::kWrite, rpc::kRepairVerb});
    EXPECT_EQ(story.Run(2, increment, kOne), absl::OkStatus());
    story.Kill(2);
    LoseFiles(story, 2, ".sst");
    EXPECT_TRUE(story.Boot(2));
    story.Block({});
    story.simulation().RunFor(absl::Minutes(2));
    return story.Numbers(2, "SELECT n FROM t.rows");
  };
  EXPECT_THAT(count_after_damage({}), testing::ElementsAre(2));
  EXPECT_THAT(count_after_damage({"arrivals_forgotten"}), testing::IsEmpty());
}

// Nodes 0 and 1 count as intact, but have lost the backfill and the pass that saw it.
TEST(LastCopy, ABackfillSurvivesRollbacksThatNobodyNotices) {
  const auto rows_after_damage = [](base::SeededBugs faults) {
    HealingStory story(/*seed=*/3, 3, 3, faults);
    EXPECT_TRUE(story.Create());
    for (int p = 0; p < 20; ++p) story.Insert(p, 0, kAll);
    story.CompactedBytes(2);
    EXPECT_TRUE(story.Repair(2).ok());
    story.simulation().RunFor(absl::Seconds(10));
    story.Block({rpc::kProgressVerb});
    const year::DirectoryCopy copies[] = {story.Copy(0), story.Copy(1)};
    EXPECT_TRUE(
        story.Run(2, "INSERT INTO t.rows (p, c) VALUES (7, 1) USING TIMESTAMP 5", kAll).ok());
    EXPECT_TRUE(story.Repair(2).ok());
    story.simulation().RunFor(absl::Minutes(2));
    for (const int n : {0, 1, 2}) story.cluster().Kill(n);
    story.simulation().RunFor(absl::Seconds(1));
    for (const int n : {0, 1})
      year::ReplaceDirectory(story.cluster().machine(n).files().image(),
                             story.cluster().DataDirectory(n), copies[n]);
    LoseFiles(story, 2, ".sst");
    story.Block({});
    for (const int n : {0, 1, 2}) story.cluster().Boot(n);
    story.simulation().RunFor(absl::Minutes(2));
    EXPECT_FALSE(story.Logged(0, "has lost writes") || story.Logged(1, "has lost writes"));
    return story.Numbers(2, "SELECT c FROM t.rows WHERE p = 7");
  };
  EXPECT_THAT(rows_after_damage({}), testing::ElementsAre(0, 1));
  EXPECT_THAT(rows_after_damage({"arrivals_seen_once"}), testing::ElementsAre(0));
}

TEST(LastCopy, AnArrivalGoesAfterTwoRoundsOfPasses) {
  HealingStory story;
  ASSERT_TRUE(story.Create());
  ASSERT_TRUE(story.Run(2, "INSERT INTO t.rows (p, c) VALUES (7, 1) USING TIMESTAMP 5", kAll).ok());
  // The scheduler checks an idle table every ten minutes.
  story.simulation().RunFor(absl::Minutes(11));
  for (const size_t arrivals : {1, 0}) {
    ASSERT_TRUE(story.Repair(2).ok());
    story.simulation().RunFor(absl::Minutes(11));
    EXPECT_THAT(story.cluster().node(2)->repair().ledger().Peek(story.Rows()).arrivals,
                testing::SizeIs(arrivals));
  }
}

// Starts a pass on node 2 when it has recorded the first arrival of `table`. Returns whether that pass leaves an arrival in force.
bool OutlastsAPass(HealingStory& story, const data::TableId& table, const bool& done) {
  repair::Service& repair = story.cluster().node(2)->repair();
  const auto arrivals = [&] { return repair.ledger().Peek(table).arrivals; };
  EXPECT_TRUE(story.Await([&] { return !arrivals().empty(); }, absl::Seconds(5), "an arrival"));
  EXPECT_FALSE(done);
  const int64_t pass = story.cluster().machine(2).clock().WallSeconds() + 20;
  repair.state().NotePass(table, pass);
  EXPECT_TRUE(story.Await([&] { return done; }, absl::Seconds(5), "the write"));
  return std::ranges::any_of(arrivals(),
                             [pass](const auto& each) { return each.after_seconds >= pass; });
}

TEST(LastCopy, AWriteIsRecordedAgainIfAPassBeginsBeforeItIsReadable) {
  for (const std::string write : {"INSERT INTO t.rows (p, c) VALUES (1, 1)", kIncrement}) {
    HealingStory story;
    ASSERT_TRUE(story.Create() && story.CreateTable("counts", "p bigint PRIMARY KEY, n counter"));
    node::Node& node = *story.cluster().node(2);
    const data::TableId table =
        node.cluster()->schema().FindTable("t", write == kIncrement ? "counts" : "rows")->id;
    // The latest pass and the floor stay in the future, and the pass clock falls.
    node.repair().state().NotePass(table, story.cluster().machine(2).clock().WallSeconds() + 9000);
    story.simulation().RunFor(absl::Seconds(20));
    bool done = false;
    story.cluster().Query(2, write, AtLevel(kAll), absl::Seconds(5),
                          [&done](const auto& result) { done = result.ok(); });
    EXPECT_TRUE(OutlastsAPass(story, table, done)) << write;
  }
}

base::Task<void> RestoreSnapshot(storage::Engine& engine, data::TableId table, bool* done) {
  *done = (co_await engine.RestoreSnapshot(table, "copy")).ok();
}

TEST(LastCopy, AFileIsRecordedAgainIfAPassBeginsBeforeItIsReadable) {
  HealingStory story;
  ASSERT_TRUE(story.Create());
  story.Insert(1, 1, kAll);
  storage::Engine& engine = story.cluster().node(2)->engine();
  ASSERT_TRUE(story.On(2, engine.Snapshot(story.Rows(), "copy")).ok());
  bool done = false;
  story.cluster().machine(2).Spawn(RestoreSnapshot(engine, story.Rows(), &done));
  EXPECT_TRUE(OutlastsAPass(story, story.Rows(), done));
}

TEST(LastCopy, WhatAPassHasSeenOrBroughtSurvivesAPowerFailureWithPeriodicSync) {
  for (const bool missed : {true, false}) {
    HealingStory story;
    ASSERT_TRUE(story.Create());
    story.Kill(2);
    story.cluster().Configure([](int, node::NodeOptions& options) {
      options.engine.commitlog_sync = storage::CommitLogSync::kPeriodic;
      options.engine.commitlog_sync_period = absl::Minutes(10);
    });
    if (!missed) ASSERT_TRUE(story.Boot(2));
    for (int p = 0; p < 100; ++p) story.Insert(p, 0, missed ? kQuorum : kAll);
    if (missed) ASSERT_TRUE(story.Boot(2));
    ASSERT_TRUE(story.Repair(0).ok());
    story.cluster().PowerLoss(2);
    story.Block({rpc::kRepairVerb});
    ASSERT_TRUE(story.Boot(2));
    EXPECT_TRUE(story.cluster().SameContents("t", "rows")) << missed;
  }
}

TEST(LastCopy, NoReplicaDropsAValueBeforeItsHolderHasASnapshot) {
  HealingStory story(/*seed=*/30);
  ASSERT_TRUE(story.Create());
  story.Insert(1, 1, kAll);
  story.simulation().RunFor(absl::Seconds(5));
  const year::DirectoryCopy copy = story.Copy(2);
  story.DeleteAndPurge("p = 1");
  // The intact replicas get tombstones too, because they have an older version.
  ASSERT_TRUE(
      story.Run(0, "INSERT INTO t.rows (p, c, v) VALUES (1, 1, 'old') USING TIMESTAMP 5", kAll)
          .ok());
  story.Block({rpc::kRepairVerb});
  ASSERT_TRUE(story.RollBack(2, copy));
  story.cluster().machine(2).files().FailNext({base::sim::DiskOp::kExists, "before-repair"});
  story.Block({});
  story.simulation().RunFor(absl::Minutes(2));
  EXPECT_THAT(story.Numbers(2, "SELECT p FROM t.rows"), testing::IsEmpty());
  EXPECT_EQ(story.Snapshots(2), 1);
}

// Some of node 2's ranges wait for node 3, so it drops values twice for one loss.
TEST(LastCopy, ALaterDropHasASnapshotForSevenDaysToo) {
  for (const bool removed : {true, false}) {
    backup::MemoryStores stores(/*seed=*/1);
    HealingStory story(/*seed=*/30, /*nodes=*/4);
    story.cluster().Configure(
        [&stores](int, node::NodeOptions& options) { options.backup.stores = &stores; });
    ASSERT_TRUE(story.Create());
    std::string keys = "0";
    for (int p = 1; p < 40; ++p) {
      story.Insert(p, 1, kAll);
      base::StrAppend(&keys, ", ", p);
    }
    story.simulation().RunFor(absl::Seconds(5));
    const year::DirectoryCopy copy = story.Copy(2);
    story.DeleteAndPurge("p IN (" + keys + ")");
    story.Kill(3);
    story.Kill(2);
    year::ReplaceDirectory(story.cluster().machine(2).files().image(),
                           story.cluster().DataDirectory(2), copy);
    story.cluster().Boot(2);
    story.simulation().RunFor(absl::Minutes(1));
    storage::Engine& engine = story.cluster().node(2)->engine();
    const auto first = story.On(2, engine.ListSnapshots()).value();
    ASSERT_EQ(first.size(), 1);
    if (removed) {
      ASSERT_TRUE(story.On(2, engine.RemoveSnapshot(story.Rows(), first[0].snapshot.name)).ok());
    } else {
      story.StepClocks(absl::Hours(3 * 24));
    }
    ASSERT_TRUE(story.Boot(3));
    story.simulation().RunFor(absl::Minutes(2));
    EXPECT_THAT(story.Numbers(2, "SELECT p FROM t.rows"), testing::IsEmpty());
    story.StepClocks(absl::Hours(7 * 24) - absl::Minutes(10));
    story.Kill(2);  // Only after a restart do the steps count as the age of a snapshot.
    ASSERT_TRUE(story.Boot(2));
    story.simulation().RunFor(absl::Minutes(5));
    EXPECT_EQ(story.Snapshots(2), 1) << removed;
  }
}

}  // namespace
}  // namespace tholos::sim
