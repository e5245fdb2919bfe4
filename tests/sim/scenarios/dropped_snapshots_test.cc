// The snapshots of a table that is being dropped stay visible to a restore.
#include "backup/service.h"
#include "backup/testing/memory_stores.h"
#include "gtest/gtest.h"
#include "node/node_options.h"
#include "storage/directories.h"
#include "tests/sim/scenarios/healing_story.h"

namespace tholos::sim {
namespace {

struct Sightings {
  bool ends = false;
  int lists = 0;
  int lists_without = 0;
  int steps_without = 0;
};

base::Task<void> ListAgainAndAgain(backup::Snapshots& snapshots, std::shared_ptr<Sightings> seen) {
  while (!seen->ends) {
    const auto all = co_await snapshots.List();
    ++seen->lists;
    if (!all.ok() || std::ranges::count(*all, "monday", &backup::LocalSnapshot::name) == 0)
      ++seen->lists_without;
  }
}

TEST(DroppedSnapshots, AreListedAndReadableAtEveryStepOfTheDrop) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    backup::MemoryStores stores(seed);
    HealingStory story(seed, 1, 1);
    story.cluster().Configure(
        [&stores](int, node::NodeOptions& options) { options.backup.stores = &stores; });
    ASSERT_TRUE(story.Create());
    story.Insert(1, 1);
    node::Node& node = *story.cluster().node(0);
    ASSERT_TRUE(story.On(0, node.engine().Snapshot(story.Rows(), "monday")).ok());
    const std::string tables = storage::TablesDirectory(story.cluster().DataDirectory(0)) + "/";
    const std::string name =
        storage::TableDirectoryName(*node.cluster()->schema().FindTable("t", "rows"));
    const std::string live = tables + name + "/snapshots/monday";
    const std::string kept = tables + storage::KeptSnapshotsName(name) + "/monday";
    const base::sim::DiskImage& disk = story.cluster().machine(0).files().image();

    const auto seen = std::make_shared<Sightings>();
    story.cluster().machine(0).Spawn(ListAgainAndAgain(node.backup().snapshots(), seen));
    story.cluster().Query(0, "DROP TABLE t.rows", {}, absl::Seconds(5),
                          [seen](const auto& result) { seen->ends = result.ok(); });
    story.simulation().RunUntil(
        [&] {
          if (!disk.Exists(live) && !disk.Exists(kept)) ++seen->steps_without;
          return seen->ends;
        },
        absl::Seconds(5));
    ASSERT_TRUE(seen->ends) << seed;
    story.simulation().RunFor(absl::Seconds(1));
    EXPECT_TRUE(disk.Exists(kept)) << seed;
    EXPECT_GT(seen->lists, 1) << seed;
    EXPECT_EQ(seen->lists_without, 0) << seed;
    EXPECT_EQ(seen->steps_without, 0) << seed;
  }
}

}  // namespace
}  // namespace tholos::sim
