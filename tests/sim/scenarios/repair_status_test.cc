// What `repair status` reports as a table's problem.
#include "cluster/metadata_log.h"
#include "gmock/gmock.h"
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

}  // namespace
}  // namespace tholos::sim
