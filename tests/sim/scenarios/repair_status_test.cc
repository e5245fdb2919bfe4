// What `repair status` reports as a table's problem.
#include "cluster/metadata_log.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "rpc/verbs/repair.h"
#include "tests/sim/scenarios/healing_story.h"

namespace tholos::sim {
namespace {

TEST(RepairStatus, AFailedPassIsNoProblemOnceItsTokensHaveMovedAway) {
  HealingStory story(30, 4, 3);
  ASSERT_TRUE(story.Create());
  story.Insert(1, 1, CqlStory::Level::kAll);
  story.Block({rpc::kRepairVerb});
  story.simulation().RunFor(absl::Minutes(10));
  ASSERT_THAT(story.Status(0).problem, testing::HasSubstr("no answer in time"));
  story.Block({});
  ASSERT_TRUE(story.Execute(
      "ALTER KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}"));
  const auto is_changing = [&story](int n) {
    return story.cluster().node(n)->metadata().metadata()->ring_change.has_value();
  };
  ASSERT_TRUE(
      story.Await([&] { return std::ranges::none_of(story.cluster().InUse(), is_changing); },
                  absl::Minutes(2), "the end of the ring change"));
  // The calls that were blocked have timed out by then.
  story.simulation().RunFor(absl::Seconds(21));
  while (absl::IsAborted(story.Repair(0).status())) story.simulation().RunFor(absl::Seconds(1));
  for (const int n : story.cluster().InUse()) EXPECT_EQ(story.Status(n).problem, "") << n;
}

// The passes from before the crash have later times than the crash itself.
bool IsRepairedAfterACrashWithClocksBehind(bool is_corrected, const char* bug) {
  SimCluster cluster({.seed = 30,
                      .places = std::vector<Place>(3),
                      .faults = {bug},
                      .configure = [](int, node::NodeOptions& options) {
                        options.repair.interval = absl::Hours(24);
                      }});
  const auto pass = [&cluster](int seconds) {
    cluster.simulation().RunFor(absl::Seconds(seconds));
  };
  const auto step_clocks = [&cluster](absl::Duration step) {
    for (const int n : {0, 1, 2}) cluster.wall_clocks().Step(n, step);
  };
  for (const int n : {0, 1, 2}) cluster.Boot(n);
  pass(30);
  for (const char* statement :
       {"CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}",
        "CREATE TABLE t.rows (p bigint PRIMARY KEY)"})
    EXPECT_TRUE(cluster.QueryAndWait(0, statement, {}).ok());
  pass(60);
  bool repairs = false;
  cluster.network().SetFilter([&repairs](const rpc::SimNetwork::Sent& sent) {
    const bool is_lost = sent.verb == rpc::Verb::kHint || sent.verb == rpc::Verb::kWrite ||
                         (sent.verb == rpc::kRepairVerb && !repairs);
    return is_lost ? absl::InfiniteDuration() : absl::ZeroDuration();
  });
  EXPECT_TRUE(
      cluster.QueryAndWait(0, "INSERT INTO t.rows (p) VALUES (1)", AtLevel(CqlStory::Level::kOne))
          .ok());
  step_clocks(-absl::Minutes(4));
  cluster.Kill(0);
  cluster.Boot(0);
  pass(30);
  if (is_corrected) step_clocks(absl::Minutes(4));
  pass(is_corrected ? 30 : 240);
  repairs = true;
  pass(120);
  cluster.Kill(0);
  pass(30);
  const auto read = cluster.QueryAndWait(1, "SELECT p FROM t.rows", AtLevel(CqlStory::Level::kOne));
  EXPECT_TRUE(read.ok()) << read.status();
  return read.ok() && RowsOf(*read).rows.size() == 1;
}

TEST(RepairStatus, APassFollowsACrashWhileTheClocksWereBehind) {
  for (const bool is_corrected : {true, false}) {
    EXPECT_TRUE(IsRepairedAfterACrashWithClocksBehind(is_corrected, "")) << is_corrected;
    EXPECT_FALSE(IsRepairedAfterACrashWithClocksBehind(is_corrected, "early_crash_forgotten"))
        << is_corrected;
  }
}

}  // namespace
}  // namespace tholos::sim
