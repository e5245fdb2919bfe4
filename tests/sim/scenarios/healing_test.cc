// Repair on whole clusters: what it moves, what it lets compaction purge, and what it restores.
#include "backup/testing/memory_stores.h"
#include "cluster/fresh_start.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "repair/service.h"
#include "rpc/verbs/progress.h"
#include "rpc/verbs/repair.h"
#include "rpc/verbs/repair_source.h"
#include "tests/sim/scenarios/healing_story.h"
#include "tests/sim/year/disks.h"

namespace tholos::sim {
namespace {

using ::testing::HasSubstr;
using enum coordinator::ConsistencyLevel;

TEST(Healing, OnlyTheRowsThatDifferTravelAlsoInsideAPartition) {
  for (const int initiator : {0, 2}) {
    HealingStory story;
    ASSERT_TRUE(story.Create());
    for (int c = 0; c < 400; ++c) story.Insert(1, 2 * c, kAll);
    story.Kill(2);
    for (int c = 0; c < 20; ++c) story.Insert(1, 40 * c + 1);
    EXPECT_THAT(story.Repair(0).status().message(), HasSubstr("10.0.0.3:7000 is down"));
    ASSERT_TRUE(story.Boot(2));
    EXPECT_EQ(story.Repair(initiator, {.preview = true}).value().repaired, 1);
    const repair::Totals first = story.Repair(initiator).value();
    EXPECT_EQ(first.rows, 420);
    EXPECT_GT(first.bytes_moved, 20 * 500);
    EXPECT_LT(first.bytes_moved, 20 * 500 * 3 / 2);
    EXPECT_EQ(story.Repair(initiator).value().rows, 0) << "nothing was written since";
    EXPECT_EQ(story.Repair(initiator, {.full = true}).value().repaired, 0);
  }
}

TEST(Healing, APassReadsWhatWasWrittenSinceTheLastOneThroughCompactions) {
  HealingStory story;
  ASSERT_TRUE(story.Create());
  for (int p = 0; p < 100; ++p) story.Insert(p, 0, kAll);
  EXPECT_EQ(story.Repair(0).value().rows, 100);
  for (int p = 0; p < 3; ++p) story.Insert(p, 1, kAll);
  for (const int n : {0, 1, 2}) story.CompactedBytes(n);
  EXPECT_EQ(story.Repair(1).value().rows, 6);
}

TEST(Healing, ATombstoneStaysUntilAllReplicasHaveItAndThenGoes) {
  HealingStory story(/*seed=*/30);
  ASSERT_TRUE(story.Create());
  story.Insert(1, 1, kAll);
  story.Kill(2);
  ASSERT_TRUE(story.Run(0, "DELETE FROM t.rows WHERE p = 1").ok());
  story.simulation().RunFor(absl::Minutes(3));
  EXPECT_GT(story.CompactedBytes(0), 0);
  EXPECT_TRUE(story.Status(0).overdue);
  EXPECT_THAT(story.Status(0).problem, HasSubstr("10.0.0.3:7000 is down"));
  EXPECT_EQ(story.cluster().Counter(0, "tholos_repair_overdue_tables"), 1);

  ASSERT_TRUE(story.Boot(2));
  story.simulation().RunFor(absl::Seconds(20));
  for (const int n : {0, 1, 2}) EXPECT_EQ(story.CompactedBytes(n), 0);
  EXPECT_FALSE(story.Status(0).overdue);
}

TEST(Healing, TombstoneGcSetsWhenARepairedTombstoneGoes) {
  const auto stays = [](const std::string& options, bool repairs) {
    HealingStory story(/*seed=*/15);
    EXPECT_TRUE(story.Create(options));
    EXPECT_TRUE(story.Run(0, "DELETE FROM t.rows WHERE p = 1", kAll).ok());
    story.simulation().RunFor(absl::Seconds(70));
    if (repairs) EXPECT_TRUE(story.Repair(0).ok());
    return story.CompactedBytes(0) > 0;
  };
  const std::string repair = "tombstone_gc = {'mode': 'repair', 'propagation_delay_in_seconds': 5}";
  EXPECT_FALSE(stays(repair, true));
  EXPECT_TRUE(stays(repair, false));
  EXPECT_TRUE(stays("tombstone_gc = {'mode': 'timeout'}", true));
  EXPECT_FALSE(stays("tombstone_gc = {'mode': 'immediate'}", false));
  EXPECT_TRUE(stays("gc_grace_seconds = 0 AND tombstone_gc = {'mode': 'disabled'}", true));
}

TEST(Healing, ALossOnAllReplicasIsReportedAndOneOnSomeIsRestored) {
  for (const int losers : {1, 2}) {
    HealingStory story(3, 2, 2);
    ASSERT_TRUE(story.Create());
    for (int p = 0; p < 20; ++p) story.Insert(p, 0, kAll);
    for (int n = 0; n < losers; ++n) story.CompactedBytes(n);
    for (int n = 0; n < losers; ++n) {
      story.Kill(n);
      LoseFiles(story, n, ".sst");
    }
    if (losers == 2) story.cluster().Boot(1);
    ASSERT_TRUE(story.Boot(0));
    story.simulation().RunFor(absl::Seconds(45));
    EXPECT_EQ(story.Numbers(0, "SELECT p FROM t.rows").size(), losers == 1 ? 20 : 0);
    EXPECT_EQ(story.Status(0).problem.starts_with("rows may be lost"), losers == 2);
    EXPECT_EQ(story.cluster().Counter(0, "tholos_repair_unrecoverable_tables"), losers - 1);
  }
}

TEST(Healing, AnEmptyLedgerMakesANodeRestoreATableWhoseDirectoryIsGone) {
  HealingStory story;
  ASSERT_TRUE(story.Create());
  for (int p = 0; p < 20; ++p) story.Insert(p, 0, kAll);
  story.CompactedBytes(2);
  story.Kill(2);
  LoseFiles(story, 2, "");
  ASSERT_TRUE(story.Boot(2));
  story.simulation().RunFor(absl::Seconds(45));
  story.cluster().network().Isolate("n2");
  EXPECT_EQ(story.Numbers(2, "SELECT p FROM t.rows", kOne).size(), 20);
}

// Node 2 is down from before the copy, so only node 1 can know that node 0 was rolled back.
TEST(Healing, ANodeVotesOnlyWhenAPeerCanVouchForItsDisk) {
  const auto grants_twice = [](base::SeededBugs faults) {
    HealingStory story(3, 3, 3, faults);
    const std::string lock = "INSERT INTO t.rows (p, c) VALUES (1, 1) IF NOT EXISTS";
    EXPECT_TRUE(story.Create());
    EXPECT_TRUE(story.Run(0, "DELETE FROM t.rows WHERE p = 2 AND c = 2 IF EXISTS").ok());
    story.Kill(2);
    story.Kill(0);
    base::sim::DiskImage& disk = story.cluster().machine(0).files().image();
    const year::DirectoryCopy copy = year::CopyDirectory(disk, story.cluster().DataDirectory(0));
    story.cluster().Boot(0);
    story.simulation().RunFor(absl::Seconds(10));
    EXPECT_EQ(story.Run(0, lock), absl::OkStatus()) << "node 1 has run all the time";
    story.simulation().RunFor(absl::Seconds(5));
    story.Kill(0);
    story.Kill(1);
    year::ReplaceDirectory(disk, story.cluster().DataDirectory(0), copy);
    for (const int n : {0, 2}) story.cluster().Boot(n);
    story.simulation().RunFor(absl::Seconds(10));
    return story.Run(0, lock).ok();
  };
  EXPECT_FALSE(grants_twice({}));
  EXPECT_TRUE(grants_twice({"stale_witness_trusted"}));
}

TEST(Healing, RestoringResumesAfterARestartAndItsSnapshotExpires) {
  backup::MemoryStores stores(/*seed=*/1);
  HealingStory story(/*seed=*/30);
  story.cluster().Configure(
      [&stores](int, node::NodeOptions& options) { options.backup.stores = &stores; });
  ASSERT_TRUE(story.Create());
  story.Insert(1, 1, kAll);
  const year::DirectoryCopy copy = story.Copy(2);
  story.Insert(2, 1, kAll);
  ASSERT_TRUE(story.Run(0, "DELETE FROM t.rows WHERE p = 1", kAll).ok());
  story.simulation().RunFor(absl::Minutes(3));
  for (const int n : {0, 1}) story.CompactedBytes(n);
  ASSERT_TRUE(story.RollBack(2, copy));
  story.Kill(2);
  ASSERT_TRUE(story.Boot(2));
  EXPECT_FALSE(story.Status(2).gaps.empty());
  story.simulation().RunFor(absl::Minutes(1));
  EXPECT_THAT(story.Numbers(2, "SELECT p FROM t.rows"), testing::ElementsAre(2));
  EXPECT_EQ(story.Snapshots(2), 1);
  for (const int n : {0, 1, 2}) story.cluster().wall_clocks().Step(n, absl::Hours(8 * 24));
  story.Kill(2);  // Only after a restart does the step count as the age of a snapshot.
  ASSERT_TRUE(story.Boot(2));
  story.simulation().RunFor(absl::Minutes(5));
  EXPECT_EQ(story.Snapshots(2), 0);
}

// The partition heals, and reads reach both replicas before they have compared their marks.
TEST(Healing, NoReadRepairsADeletedRowOntoAPeerThatKnowsOfTheRollback) {
  const auto comes_back = [](base::SeededBugs faults, int coordinator, int later_grace_seconds) {
    HealingStory story(/*seed=*/30, 2, 2, faults);
    EXPECT_TRUE(story.Create());
    story.Insert(1, 1, kAll);
    const year::DirectoryCopy copy = story.Copy(1);
    story.DeleteAndPurge("p = 1");
    EXPECT_TRUE(story.Execute(
        base::StrCat("ALTER TABLE t.rows WITH gc_grace_seconds = ", later_grace_seconds)));
    story.Block({rpc::kProgressVerb});
    EXPECT_TRUE(story.RollBack(1, copy));
    const bool was_read = story.Run(coordinator, "SELECT p FROM t.rows WHERE p = 1").ok();
    story.Block({});
    story.simulation().RunFor(absl::Minutes(2));
    const bool has_row = !story.Numbers(0, "SELECT p FROM t.rows").empty();
    EXPECT_EQ(was_read, has_row);
    return has_row;
  };
  for (const int coordinator : {0, 1}) {
    for (const int later_grace_seconds : {60, 864'000}) {
      EXPECT_FALSE(comes_back({}, coordinator, later_grace_seconds));
      EXPECT_TRUE(comes_back({"repair_source_unchecked"}, coordinator, later_grace_seconds));
    }
  }
}

TEST(Healing, OldValuesAreRepairedOntoASpareWithoutTheReplicaThatItReplaces) {
  HealingStory story;
  ASSERT_TRUE(story.Create());
  story.Block({rpc::Verb::kWrite});
  ASSERT_EQ(story.Run(0, "INSERT INTO t.rows (p, c) VALUES (1, 1) USING TIMESTAMP 5", kOne),
            absl::OkStatus());
  // The replica that is read goes silent after its answer.
  story.cluster().network().SetFilter([read = std::string()](const auto& sent) mutable {
    if (read.empty() && sent.verb == rpc::Verb::kReadDigest) read = sent.to;
    const bool repairs =
        sent.verb == rpc::Verb::kRepairWrite || sent.verb == rpc::kRepairSourceVerb;
    return sent.verb == rpc::Verb::kHint || (repairs && sent.to == read) ? absl::InfiniteDuration()
                                                                         : absl::ZeroDuration();
  });
  EXPECT_EQ(story.Run(0, "SELECT p FROM t.rows WHERE p = 1"), absl::OkStatus());
}

// Node 1 lacks a row and takes no read repair, so the read turns to node 2 with the whole partition.
TEST(Healing, AReplicaThatIsBeingRestoredIsNoSpareForOldRows) {
  const auto rows_after_healing = [](base::SeededBugs faults) {
    HealingStory story(/*seed=*/30, 3, 3, faults);
    EXPECT_TRUE(story.Create());
    for (int c = 0; c < 100; ++c) story.Insert(1, c, kAll);
    const year::DirectoryCopy copy = story.Copy(2);
    story.DeleteAndPurge("p = 1 AND c IN (20, 35, 50, 65, 80)");
    story.Block({rpc::kRepairVerb, rpc::Verb::kWrite});
    EXPECT_TRUE(story.RollBack(2, copy));
    story.Insert(1, 100, kOne);
    story.cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      const bool is_lost = sent.verb == rpc::kRepairVerb || sent.verb == rpc::Verb::kHint ||
                           (sent.verb == rpc::Verb::kRepairWrite && sent.to == "n1");
      return is_lost ? absl::InfiniteDuration() : absl::ZeroDuration();
    });
    EXPECT_EQ(story.Run(0, "SELECT * FROM t.rows WHERE p = 1").ok(),
              faults.Has("restoring_replica_repaired"));
    story.Block({});
    story.simulation().RunFor(absl::Minutes(2));
    return story.Numbers(0, "SELECT c FROM t.rows").size();
  };
  EXPECT_EQ(rows_after_healing({}), 96);
  EXPECT_GT(rows_after_healing({"restoring_replica_repaired"}), 96);
}

TEST(Healing, NoPassRunsBeforeAReturningReplicaHasToldOfARollback) {
  HealingStory story(/*seed=*/30, 2, 2);
  ASSERT_TRUE(story.Create());
  story.Insert(1, 1, kAll);
  const year::DirectoryCopy copy = story.Copy(1);
  ASSERT_TRUE(story.Run(0, "DELETE FROM t.rows WHERE p = 1", kAll).ok());
  story.simulation().RunFor(absl::Minutes(3));
  story.CompactedBytes(0);
  story.cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
    return sent.verb == rpc::kProgressVerb ? absl::InfiniteDuration() : absl::ZeroDuration();
  });
  ASSERT_TRUE(story.RollBack(1, copy));
  story.simulation().RunFor(absl::Seconds(30));
  story.cluster().network().SetFilter(nullptr);
  story.simulation().RunFor(absl::Minutes(2));
  EXPECT_THAT(story.Numbers(0, "SELECT p FROM t.rows"), testing::IsEmpty());
}

TEST(Healing, ABackdatedRowStaysDeletedUnlessTheLedgerIsLostToo) {
  for (const bool has_ledger : {true, false}) {
    HealingStory story(/*seed=*/30);
    ASSERT_TRUE(story.Create());
    story.simulation().RunFor(absl::Minutes(1));
    ASSERT_TRUE(
        story.Run(0, "INSERT INTO t.rows (p, c) VALUES (1, 1) USING TIMESTAMP 5", kAll).ok());
    year::DirectoryCopy copy = story.Copy(2);
    if (!has_ledger) copy.erase(story.cluster().DataDirectory(2) + "/repair.ledger");
    story.DeleteAndPurge("p = 1");
    ASSERT_TRUE(story.RollBack(2, copy));
    story.simulation().RunFor(absl::Minutes(1));
    EXPECT_EQ(story.Numbers(2, "SELECT p FROM t.rows").empty(), has_ledger);
    EXPECT_NE(story.Logged(2, "they may have been deleted"), has_ledger);
  }
}

TEST(Healing, ARowStaysDeletedAfterAPassWithClocksThatWereBehind) {
  const auto returns = [](bool corrected, base::SeededBugs faults) {
    HealingStory story(/*seed=*/30, 3, 3, faults);
    EXPECT_TRUE(story.Create());
    story.Insert(1, 1, kAll);
    story.simulation().RunFor(absl::Seconds(5));
    const year::DirectoryCopy copy = story.Copy(2);
    story.DeleteAndPurge("p = 1");
    story.StepClocks(-absl::Hours(1200));
    story.simulation().RunFor(absl::Minutes(1));
    story.Kill(2);
    if (corrected) story.StepClocks(absl::Hours(1200));
    year::ReplaceDirectory(story.cluster().machine(2).files().image(),
                           story.cluster().DataDirectory(2), copy);
    EXPECT_TRUE(story.Boot(2));
    story.simulation().RunFor(absl::Minutes(1));
    return !story.Numbers(2, "SELECT p FROM t.rows").empty();
  };
  EXPECT_FALSE(returns(true, {}));
  EXPECT_FALSE(returns(false, {}));
  EXPECT_TRUE(returns(true, {"clock_starts_ignored"}));
}

// The lost marks move the first start's mark ahead of its pass clock, as after a fall.
TEST(Healing, ARowStaysDeletedIfARolledBackNodeStartsTwiceWithClocksBehind) {
  HealingStory story(/*seed=*/30);
  ASSERT_TRUE(story.Create());
  story.Insert(1, 1, kAll);
  story.simulation().RunFor(absl::Seconds(5));
  const year::DirectoryCopy copy = story.Copy(2);
  story.DeleteAndPurge("p = 1");
  story.Insert(2, 1, kAll);
  story.simulation().RunFor(absl::Seconds(5));
  story.StepClocks(-absl::Hours(1200));
  story.Block({rpc::kRepairVerb});
  ASSERT_TRUE(story.RollBack(2, copy));
  story.simulation().RunFor(absl::Seconds(10));
  story.Kill(2);
  ASSERT_TRUE(story.Boot(2));
  story.Block({});
  story.simulation().RunFor(absl::Minutes(2));
  EXPECT_THAT(story.Numbers(2, "SELECT p FROM t.rows"), testing::ElementsAre(2));
}

// By its local time the tombstone could be purged after the next pass, which is too close to the write to prove anything.
TEST(Healing, ARowStaysDeletedIfClocksWereFarBehindTheTimestampOfItsDeletion) {
  HealingStory story(/*seed=*/15);
  story.cluster().Configure([](int, node::NodeOptions& options) {
    options.coordinator.timestamp_ahead_max = absl::InfiniteDuration();
  });
  ASSERT_TRUE(story.Create());
  story.Insert(1, 1, kAll);
  const uint64_t written = story.Numbers(0, "SELECT writetime(v) FROM t.rows").at(0);
  story.simulation().RunFor(absl::Seconds(2));
  const year::DirectoryCopy copy = story.Copy(2);
  story.StepClocks(-absl::Hours(1200));
  ASSERT_TRUE(
      story
          .Run(0, base::StrCat("DELETE FROM t.rows USING TIMESTAMP ", written + 1, " WHERE p = 1"),
               kAll)
          .ok());
  story.StepClocks(absl::Hours(1200));
  story.simulation().RunFor(absl::Seconds(20));
  ASSERT_TRUE(story.Repair(0).ok());
  for (const int n : {0, 1}) story.CompactedBytes(n);
  ASSERT_TRUE(story.RollBack(2, copy));
  story.simulation().RunFor(absl::Minutes(1));
  EXPECT_THAT(story.Numbers(2, "SELECT p FROM t.rows"), testing::IsEmpty());
}

TEST(Healing, ARowStaysDeletedWhenAnotherOfItsBatchReachesTheRestoringNode) {
  HealingStory story(/*seed=*/30);
  ASSERT_TRUE(story.Create());
  story.Insert(1, 1, kAll);
  const uint64_t time = story.Numbers(0, "SELECT writetime(v) FROM t.rows").at(0);
  story.simulation().RunFor(absl::Seconds(5));
  const year::DirectoryCopy copy = story.Copy(2);
  story.DeleteAndPurge("p = 1 AND c = 1");
  story.Block({rpc::kRepairVerb, rpc::Verb::kWrite});
  ASSERT_TRUE(story.RollBack(2, copy));
  ASSERT_TRUE(
      story
          .Run(2, base::StrCat("INSERT INTO t.rows (p, c) VALUES (1, 2) USING TIMESTAMP ", time),
               kOne)
          .ok());
  story.Block({});
  story.simulation().RunFor(absl::Minutes(2));
  EXPECT_THAT(story.Numbers(2, "SELECT c FROM t.rows"), testing::ElementsAre(2));
}

TEST(Healing, ARowStaysDeletedIfAPeerWasDownSinceTheStartBeforeTheCopy) {
  for (const bool vouched : {true, false}) {
    HealingStory story(/*seed=*/30);
    ASSERT_TRUE(story.Create());
    story.Kill(1);
    story.Kill(2);
    if (!vouched) {
      story.Kill(0);
      story.cluster().Boot(0);
    }
    story.cluster().Boot(2);
    story.simulation().RunFor(absl::Seconds(20));
    story.Insert(1, 1);
    const year::DirectoryCopy copy = story.Copy(2);
    ASSERT_TRUE(story.Boot(1));
    story.DeleteAndPurge("p = 1");
    ASSERT_TRUE(story.RollBack(2, copy));
    story.simulation().RunFor(absl::Minutes(1));
    EXPECT_THAT(story.Numbers(2, "SELECT p FROM t.rows"), testing::IsEmpty()) << vouched;
  }
}

// The node has forgotten the passes, and its clock does not show that the write is older than they are.
TEST(Healing, ANodeThatIsRolledBackWithItsClockKeepsItsNewWrites) {
  for (const bool seeded : {false, true}) {
    HealingStory story(/*seed=*/30, 3, 3, {seeded ? "clock_starts_ignored" : ""});
    ASSERT_TRUE(story.Create());
    story.simulation().RunFor(absl::Seconds(5));
    const year::DirectoryCopy copy = story.Copy(2);
    story.DeleteAndPurge("p = 9");
    story.Block({rpc::kRepairVerb, rpc::Verb::kWrite});
    story.StepClocks(-absl::Minutes(3));
    ASSERT_TRUE(story.RollBack(2, copy));
    const int64_t now = story.cluster().machine(2).clock().WallMicros();
    ASSERT_TRUE(
        story
            .Run(2, base::StrCat("INSERT INTO t.rows (p, c) VALUES (1, 1) USING TIMESTAMP ", now),
                 kOne)
            .ok());
    story.Block({});
    story.simulation().RunFor(absl::Minutes(2));
    EXPECT_EQ(story.Numbers(2, "SELECT p FROM t.rows").empty(), seeded);
  }
}

TEST(Healing, ARowStaysDeletedIfItWasWrittenSoonAfterClocksWereAhead) {
  enum class Restart : uint8_t { kNone, kWhileAhead, kAfterwards };
  for (const std::vector<int>& nodes : {std::vector{2}, std::vector{0, 1, 2}}) {
    for (const Restart restart : {Restart::kNone, Restart::kWhileAhead, Restart::kAfterwards}) {
      HealingStory story(/*seed=*/30);
      ASSERT_TRUE(story.Create());
      story.simulation().RunFor(absl::Seconds(5));
      story.Insert(1, 0, kAll);  // Its progress mark comes after the step.
      for (const int n : nodes) story.cluster().wall_clocks().Step(n, absl::Hours(50));
      if (restart == Restart::kWhileAhead) {
        story.Kill(2);
        story.cluster().Boot(2);
      }

      story.simulation().RunFor(absl::Seconds(20));
      // As after a start with a large ledger.
      if (restart == Restart::kWhileAhead)
        story.cluster().node(2)->repair().state().NotePass(
            story.Rows(), story.cluster().machine(2).clock().WallSeconds());
      for (const int n : nodes) story.cluster().wall_clocks().Step(n, -absl::Hours(50));
      if (restart == Restart::kAfterwards) {
        story.Kill(2);
        ASSERT_TRUE(story.Boot(2));
      }
      story.Block({rpc::kRepairVerb});
      story.simulation().RunFor(absl::Minutes(2));
      story.Insert(1, 1, kAll);
      story.simulation().RunFor(absl::Seconds(5));
      const year::DirectoryCopy copy = story.Copy(2);
      story.Block({});
      story.DeleteAndPurge("p = 1");
      ASSERT_TRUE(story.RollBack(2, copy));
      story.simulation().RunFor(absl::Minutes(2));
      EXPECT_THAT(story.Numbers(2, "SELECT p FROM t.rows"), testing::IsEmpty())
          << nodes.size() << " clocks, restart " << static_cast<int>(restart);
    }
  }
}

TEST(Healing, ThePassClockFallsAfterAnHourAndStaysDown) {
  HealingStory story(/*seed=*/15);
  ASSERT_TRUE(story.Create());
  const auto pass_clock = [&story] {
    return story.cluster().node(2)->repair().state().PassClock(story.Rows());
  };
  story.simulation().RunFor(absl::Seconds(5));
  ASSERT_TRUE(story.Repair(0).ok());
  const int64_t high = pass_clock();
  story.StepClocks(-absl::Hours(48));
  story.simulation().RunFor(absl::Minutes(1));
  ASSERT_TRUE(story.Repair(0).ok());
  story.simulation().RunFor(absl::Minutes(58));
  EXPECT_EQ(pass_clock(), high);
  story.simulation().RunFor(absl::Minutes(4));
  EXPECT_LT(pass_clock(), high);
  story.Kill(2);
  ASSERT_TRUE(story.Boot(2));
  EXPECT_LT(pass_clock(), high - 3600);
}

TEST(Healing, PaxosStateThatAQuorumHasLostIsReported) {
  for (const int losers : {1, 2}) {
    HealingStory story;
    ASSERT_TRUE(story.Create());
    ASSERT_TRUE(story.Run(0, "INSERT INTO t.rows (p, c) VALUES (1, 1) IF NOT EXISTS").ok());
    story.simulation().RunFor(absl::Seconds(5));
    for (int n = 0; n < losers; ++n) story.CompactedBytes(n);
    for (int n = 0; n < losers; ++n) {
      story.Kill(n);
      LoseFiles(story, n, ".sst", "/t.tholos_decisions-");
    }
    story.Block({rpc::kRepairVerb});
    for (int n = 0; n < losers; ++n) story.cluster().Boot(n);
    story.simulation().RunFor(absl::Seconds(15));
    story.Block({});
    story.simulation().RunFor(absl::Minutes(2));
    EXPECT_EQ(story.Logged(0, "may be applied only in part"), losers == 2);
    EXPECT_EQ(story.cluster().Counter(0, "tholos_repair_unrecoverable_tables"), losers - 1);
    ASSERT_TRUE(story
                    .On(0, story.cluster().node(0)->repair().scrubber().Scrub(
                               story.Rows(), true, repair::Scrubber::Action::kDiscard))
                    .ok());
    story.simulation().RunFor(absl::Seconds(5));
    EXPECT_EQ(story.cluster().Counter(0, "tholos_repair_unrecoverable_tables"), 0);
  }
}

TEST(Healing, ARowStaysDeletedIfTheCopyHadNoPassSinceItsWrite) {
  HealingStory story(/*seed=*/15);
  ASSERT_TRUE(story.Create());
  story.Insert(1, 1, kAll);
  story.simulation().RunFor(absl::Minutes(1));
  const std::string time = base::StrCat(story.Numbers(0, "SELECT writetime(v) FROM t.rows").at(0));
  ASSERT_TRUE(story.Repair(0, {.preview = true}).ok());
  ASSERT_TRUE(
      story.Run(0, "INSERT INTO t.rows (p, c) VALUES (1, 2) USING TIMESTAMP " + time, kAll).ok());
  const year::DirectoryCopy copy = story.Copy(2);
  ASSERT_TRUE(story.Run(0, "DELETE FROM t.rows WHERE p = 1", kAll).ok());
  story.simulation().RunFor(absl::Minutes(3));
  ASSERT_TRUE(story.Repair(0).ok());
  for (const int n : {0, 1}) ASSERT_EQ(story.CompactedBytes(n), 0);
  ASSERT_TRUE(story.RollBack(2, copy));
  story.simulation().RunFor(absl::Minutes(1));
  EXPECT_THAT(story.Numbers(2, "SELECT p FROM t.rows"), testing::IsEmpty());
}

TEST(Healing, AWriteThatArrivesAfterItsHintWasDroppedReachesAllReplicas) {
  SimCluster cluster({.seed = 30,
                      .places = std::vector<Place>(3),
                      .configure = [](int, node::NodeOptions& options) {
                        options.coordinator.hints.stores = false;
                        options.repair.interval = absl::Hours(24);
                      }});
  for (const int n : {0, 1, 2}) cluster.Boot(n);
  cluster.simulation().RunFor(absl::Seconds(30));
  for (const char* statement :
       {"CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}",
        "CREATE TABLE t.rows (p bigint PRIMARY KEY)"})
    ASSERT_TRUE(cluster.QueryAndWait(0, statement, {}).ok());
  cluster.simulation().RunFor(absl::Seconds(30));
  cluster.network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
    if (sent.verb != rpc::Verb::kWrite) return absl::ZeroDuration();
    return sent.to == "n1" ? absl::Seconds(20) : absl::InfiniteDuration();
  });
  for (int p = 0; p < 20; ++p)
    cluster.Query(0, base::StrCat("INSERT INTO t.rows (p) VALUES (", p, ")"), {}, absl::Seconds(1),
                  [](const auto&) {});
  cluster.simulation().RunFor(absl::Minutes(1));
  EXPECT_EQ(cluster.Counter(0, "tholos_repair_needed_ranges"), 0);
  cluster.Kill(1);
  cluster.simulation().RunFor(absl::Seconds(30));
  const auto read = cluster.QueryAndWait(2, "SELECT p FROM t.rows", AtLevel(kOne));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(RowsOf(*read).rows.size(), 20);
}

TEST(Healing, ATableThatWasNeverRepairedBecomesOverdue) {
  HealingStory story(/*seed=*/30);
  ASSERT_TRUE(story.Start());
  story.simulation().RunFor(absl::Seconds(10));
  story.Kill(2);
  ASSERT_TRUE(story.Run(0, "CREATE TABLE t.rows (p bigint PRIMARY KEY)").ok());
  EXPECT_FALSE(story.Status(0).overdue);
  story.simulation().RunFor(absl::Minutes(3));
  EXPECT_TRUE(story.Status(0).overdue);
}

TEST(Healing, AFailedSaveOfTheLedgerIsLoggedAndRetried) {
  HealingStory story;
  ASSERT_TRUE(story.Create());
  story.cluster().machine(1).files().FailNext({base::sim::DiskOp::kWrite, "repair.ledger"});
  ASSERT_TRUE(story.Repair(0).ok());
  EXPECT_TRUE(story.Logged(1, "repair.ledger could not be saved"));
  story.simulation().RunFor(absl::Minutes(1));
  EXPECT_THAT(story.Status(1).problem, testing::Not(HasSubstr("repair.ledger")));
}

TEST(Healing, AScrubThatTheDiskDefeatsIsNotOk) {
  HealingStory story;
  ASSERT_TRUE(story.Create());
  story.Insert(1, 1, kAll);
  story.CompactedBytes(0);
  story.simulation().RunFor(absl::Seconds(70));
  story.cluster().machine(0).files().faults().read_errors = 1;
  for (const int n : {0, 1, 2}) story.cluster().wall_clocks().Step(n, absl::Hours(8 * 24));
  story.simulation().RunFor(absl::Seconds(70));
  EXPECT_THAT(story.Status(0).problem, HasSubstr("the disk fails"));
  story.cluster().machine(0).files().faults().read_errors = 0;
  story.simulation().RunFor(absl::Minutes(2));
  EXPECT_THAT(story.Status(0).problem, testing::Not(HasSubstr("the disk fails")));
}

TEST(Healing, PassesThatFailedBeforeALossDoNotDelayItsRestoring) {
  HealingStory story(/*seed=*/30);
  ASSERT_TRUE(story.Create());
  for (int p = 0; p < 20; ++p) story.Insert(p, 0, kAll);
  story.CompactedBytes(2);
  story.cluster().machine(2).files().faults().read_errors = 1;
  story.simulation().RunFor(absl::Minutes(4));
  story.cluster().machine(2).files().faults().read_errors = 0;
  node::Node& node = *story.cluster().node(2);
  const ring::ClusterState::Ptr state = node.cluster();
  ASSERT_TRUE(story
                  .On(2, node.repair().RecordLoss(state, *state->schema().FindTable(story.Rows()),
                                                  {sstable::TokenInterval::All()}))
                  .ok());
  story.simulation().RunFor(absl::Seconds(4));
  EXPECT_THAT(node.repair().ledger().Peek(story.Rows()).gap.Unfilled(), testing::IsEmpty());
}

TEST(Healing, ANodeWhoseClockIsKnownToBeAheadExpiresNoValue) {
  HealingStory story(/*seed=*/15);
  ASSERT_TRUE(story.Create("default_time_to_live = 3600"));
  story.Insert(1, 1, kAll);
  story.cluster().wall_clocks().Step(2, absl::Hours(48));
  story.simulation().RunFor(absl::Seconds(10));
  EXPECT_EQ(story.Numbers(2, "SELECT p FROM t.rows").size(), 1);
  EXPECT_EQ(story.Numbers(2, "SELECT p FROM t.rows WHERE p = 1 AND c = 1", kOne).size(), 1);
}

TEST(Healing, RolledBackNodesReportTheWritesThatOnlyAForkedNodeHas) {
  HealingStory story;
  ASSERT_TRUE(story.Create());
  story.simulation().RunFor(absl::Seconds(10));
  const std::vector<year::DirectoryCopy> copies = {story.Copy(0), story.Copy(1)};
  ASSERT_TRUE(story.Execute("ALTER TABLE t.rows ADD lost int"));
  story.Insert(1, 1, kAll);
  story.simulation().RunFor(absl::Seconds(10));
  for (const int n : {2, 1, 0}) story.Kill(n);
  for (const int n : {0, 1}) {
    year::ReplaceDirectory(story.cluster().machine(n).files().image(),
                           story.cluster().DataDirectory(n), copies[n]);
    story.cluster().Boot(n);
  }
  story.simulation().RunFor(absl::Seconds(20));
  ASSERT_EQ(story.Run(0, "ALTER TABLE t.rows ADD other int"), absl::OkStatus());
  story.cluster().Boot(2);
  story.simulation().RunFor(absl::Seconds(10));
  EXPECT_FALSE(story.cluster().serving(2));
  EXPECT_THAT(story.Status(0).problem, HasSubstr("rows may be lost"));
}

TEST(Healing, ARowThatAReplicaCannotStoreIsNamed) {
  HealingStory story;
  ASSERT_TRUE(story.Create());
  story.Kill(2);
  ASSERT_TRUE(
      story.Run(0, "INSERT INTO t.rows (p, c, v) VALUES (77, 1, '" + std::string(9000, 'v') + "')")
          .ok());
  story.cluster().Configure(
      [](int, node::NodeOptions& options) { options.engine.mutation_bytes_max = 8000; });
  ASSERT_TRUE(story.Boot(2));
  EXPECT_THAT(story.Repair(0).status().message(), HasSubstr("partition (77)"));
}

TEST(Healing, TimestampsReturnToTheClockOnRequest) {
  HealingStory story(3, 1, 1);
  ASSERT_TRUE(story.Create());
  story.cluster().wall_clocks().Step(0, absl::Hours(1));
  story.Insert(1, 1);
  story.cluster().wall_clocks().Step(0, -absl::Hours(1));
  const std::string path = story.cluster().DataDirectory(0) + "/reset-timestamps";
  ASSERT_TRUE(
      story.On(0, base::WriteFileAtomically(story.cluster().machine(0).files(), path, "")).ok());
  story.Kill(0);
  ASSERT_TRUE(story.Boot(0));
  story.Insert(1, 2);
  const std::vector<uint64_t> times =
      story.Numbers(0, "SELECT writetime(v) FROM t.rows WHERE p = 1");
  EXPECT_GT(times.at(0), times.at(1));
  EXPECT_EQ(story.Status(0).problem, "");
}

TEST(Healing, AFactorOfOneWaitsForNothing) {
  HealingStory story(3, 1, 1);
  ASSERT_TRUE(story.Create());
  ASSERT_TRUE(story.Run(0, "DELETE FROM t.rows WHERE p = 1").ok());
  story.simulation().RunFor(absl::Seconds(70));
  EXPECT_EQ(story.CompactedBytes(0), 0);
}

TEST(Healing, ExpiredFilesGoWhileANodeIsDown) {
  HealingStory story;
  ASSERT_TRUE(story.Create("gc_grace_seconds = 10 AND default_time_to_live = 10"));
  story.Kill(2);
  story.Insert(1, 1);
  ASSERT_TRUE(story.On(0, story.cluster().node(0)->engine().Flush(story.Rows())).ok());
  story.simulation().RunFor(absl::Minutes(3));
  EXPECT_EQ(story.On(0, story.cluster().node(0)->engine().Stats(story.Rows()))->sstables, 0);
}

}  // namespace
}  // namespace tholos::sim
