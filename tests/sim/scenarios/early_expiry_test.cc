// A value that arrives with an expiry before the horizon hides what it has overwritten until a pass has seen it.
#include "rpc/verbs/repair.h"
#include "tests/sim/scenarios/healing_story.h"

namespace tholos::sim {
namespace {

constexpr absl::Duration kFarBehind = absl::Hours(1200);

// All replicas have one row without a TTL, and a pass has seen it.
class OverwrittenRow : public HealingStory {
 public:
  explicit OverwrittenRow(bool seeded = false)
      : HealingStory(/*seed=*/15, 3, 3, {seeded ? "early_expiry_purged" : ""}) {
    EXPECT_TRUE(Create());
    EXPECT_EQ(
        Run(0, "UPDATE t.rows USING TIMESTAMP 5 SET v = 'old' WHERE p = 1 AND c = 1", Level::kAll),
        absl::OkStatus());
    EXPECT_TRUE(Repair(0).ok());
  }

  void Overwrite(Level level = Level::kQuorum, const std::string& condition = "") {
    EXPECT_EQ(
        Run(0, "UPDATE t.rows USING TTL 10 SET v = 'new' WHERE p = 1 AND c = 1" + condition, level),
        absl::OkStatus());
  }

  // Node 2 is down, and has missed the overwrite.
  bool ReturnsAfterCompaction() {
    simulation().RunFor(absl::Seconds(20));
    for (const int n : {0, 1}) CompactedBytes(n);
    EXPECT_TRUE(Boot(2));
    simulation().RunFor(absl::Minutes(1));
    EXPECT_TRUE(Repair(0).ok());
    for (const int n : {0, 1, 2}) CompactedBytes(n);
    return !Numbers(2, "SELECT p FROM t.rows").empty();
  }
};

TEST(EarlyExpiry, AValueFromClocksThatWereBehindIsPurgedOnlyAfterAPass) {
  for (const bool seeded : {false, true}) {
    for (const bool crashes : {false, true}) {
      OverwrittenRow story(seeded);
      story.Kill(2);
      story.StepClocks(-kFarBehind);
      story.Overwrite();
      if (crashes)
        for (const int n : {0, 1}) story.Kill(n);
      story.StepClocks(kFarBehind);
      if (crashes) {
        for (const int n : {0, 1}) story.cluster().Boot(n);
        story.simulation().RunFor(absl::Minutes(1));
      }
      EXPECT_EQ(story.ReturnsAfterCompaction(), seeded) << crashes;
      story.simulation().RunFor(absl::Minutes(2));
      ASSERT_TRUE(story.Repair(0).ok());
      EXPECT_EQ(story.CompactedBytes(0) > 0, seeded) << crashes;
    }
  }
}

TEST(EarlyExpiry, AConditionalWriteHidesTheOldValueToo) {
  for (const bool seeded : {false, true}) {
    OverwrittenRow story(seeded);
    story.Kill(2);
    story.StepClocks(-kFarBehind);
    story.Overwrite(coordinator::ConsistencyLevel::kQuorum, " IF v = 'old'");
    story.StepClocks(kFarBehind);
    EXPECT_EQ(story.ReturnsAfterCompaction(), seeded);
  }
}

TEST(EarlyExpiry, OneCoordinatorWhoseClockIsBehindBringsNoValueBack) {
  for (const bool seeded : {false, true}) {
    OverwrittenRow story(seeded);
    story.Kill(2);
    story.cluster().wall_clocks().Step(0, -absl::Minutes(10));
    story.Overwrite();
    story.cluster().wall_clocks().Step(0, absl::Minutes(10));
    EXPECT_EQ(story.ReturnsAfterCompaction(), seeded);
  }
}

// The write comes at each step of the pass, and reaches only node 0.
TEST(EarlyExpiry, APassThatMissesTheValueDoesNotLetItBePurged) {
  for (int delay_ms = 0; delay_ms < 2000; delay_ms += 200) {
    OverwrittenRow story;
    story.cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      if (sent.verb == rpc::Verb::kHint || sent.verb == rpc::Verb::kWrite)
        return absl::InfiniteDuration();
      return sent.verb == rpc::kRepairVerb ? absl::Milliseconds(100) : absl::ZeroDuration();
    });
    auto pass = story.cluster().node(1)->repair().jobs().Poll(
        {story.Rows(), {sstable::TokenInterval::All()}, {}, {}}, 0);
    story.cluster().machine(1).Spawn([](decltype(pass) running) -> base::Task<void> {
      const auto progress = co_await std::move(running);
      EXPECT_EQ(progress.status(), absl::OkStatus());
    }(std::move(pass)));
    story.simulation().RunFor(absl::Milliseconds(delay_ms));
    story.cluster().wall_clocks().Step(0, -absl::Minutes(10));
    story.Overwrite(coordinator::ConsistencyLevel::kOne);
    story.cluster().wall_clocks().Step(0, absl::Minutes(10));
    story.simulation().RunFor(absl::Seconds(30));
    story.Kill(2);
    EXPECT_FALSE(story.ReturnsAfterCompaction()) << delay_ms;
  }
}

// Node 2 misses the short TTL, and is down for longer than the grace period.
TEST(EarlyExpiry, AnExpiredFileThatHasOverwrittenALongerTtlWaitsForRepair) {
  for (const bool seeded : {false, true}) {
    HealingStory story(/*seed=*/15, 3, 3, {seeded ? "overwritten_expiry_ignored" : ""});
    ASSERT_TRUE(story.Create("gc_grace_seconds = 10 AND default_time_to_live = 2592000"));
    story.Insert(1, 1, coordinator::ConsistencyLevel::kAll);
    story.Kill(2);
    ASSERT_EQ(story.Run(0, "INSERT INTO t.rows (p, c, v) VALUES (1, 1, 'ended') USING TTL 8"),
              absl::OkStatus());
    for (const int n : {0, 1}) story.cluster().FlushAndCompact(n, false, [] {});
    story.simulation().RunFor(absl::Minutes(5));
    ASSERT_TRUE(story.Boot(2));
    ASSERT_TRUE(story.Repair(0).ok());
    EXPECT_EQ(story.Numbers(0, "SELECT p FROM t.rows").size(), seeded ? 1 : 0);
  }
}

TEST(EarlyExpiry, AHorizonInTheFutureStillAllowsNoPurging) {
  OverwrittenRow story;
  story.StepClocks(-kFarBehind);
  story.Overwrite();
  const auto all = sstable::TokenInterval::All();
  EXPECT_EQ(
      story.cluster().node(0)->repair().horizon().ReconciledUpTo(story.Rows(), all.first, all.last),
      repair::kNever);
}

TEST(EarlyExpiry, AReadRepairOfAnExpiredValueLeavesTheHorizon) {
  OverwrittenRow story;
  story.Overwrite(coordinator::ConsistencyLevel::kAll);
  story.simulation().RunFor(absl::Minutes(3));
  ASSERT_TRUE(story.Repair(0).ok());
  for (const int coordinator : {0, 1}) {
    ASSERT_EQ(story.CompactedBytes(0), 0);
    const auto horizon = story.Status(0).horizon_seconds;
    EXPECT_THAT(story.Numbers(coordinator, "SELECT p FROM t.rows WHERE p = 1"), testing::IsEmpty());
    ASSERT_GT(story.On(0, story.cluster().node(0)->engine().Stats(story.Rows()))->memtable_bytes,
              0);
    EXPECT_EQ(story.Status(0).horizon_seconds, horizon);
  }
}

}  // namespace
}  // namespace tholos::sim
