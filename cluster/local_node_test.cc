#include "cluster/local_node.h"

#include <cstdio>
#include <optional>

#include "base/sim/sim_file_system.h"
#include "base/sim/test_world.h"
#include "base/strings.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cluster {
namespace {

using base::sim::TestWorld;
using testing::HasSubstr;

absl::StatusOr<LocalNode> Open(TestWorld& world, const std::string& cluster, int64_t seconds) {
  return world.Run(OpenLocalNode(world.node().files(), "/data", {cluster, "dc1", "rack1"},
                                 world.random(), seconds));
}

absl::Status Save(TestWorld& world, LocalNode node) {
  return world.Run(SaveLocalNode(world.node().files(), "/data", std::move(node)));
}

TEST(LocalNode, IsMadeOnceAndCountsItsLives) {
  TestWorld world;
  const auto first = Open(world, "c", 1000);
  ASSERT_TRUE(first.ok()) << first.status();
  EXPECT_EQ(first->generation, 1000);
  EXPECT_FALSE(first->id.IsNil());
  LocalNode with_tokens = *first;
  with_tokens.tokens = {-5, 0, 7};
  ASSERT_TRUE(Save(world, with_tokens).ok());
  world.PowerLossAndBoot();
  const auto second = Open(world, "c", 2000);
  EXPECT_EQ(second->id, first->id);
  EXPECT_EQ(second->tokens, with_tokens.tokens);
  EXPECT_EQ(second->generation, 2000);
  // The clock was set back; the second life in one second.
  EXPECT_EQ(Open(world, "c", 5)->generation, 2001);
  EXPECT_EQ(Open(world, "c", 2001)->generation, 2002);
}

TEST(LocalNode, StaysInItsDatacenterAndRackOnceItHasJoined) {
  TestWorld world;
  const auto open = [&](const std::string& datacenter, const std::string& rack) {
    return world.Run(OpenLocalNode(world.node().files(), "/data", {"c", datacenter, rack},
                                   world.random(), 1000));
  };
  ASSERT_TRUE(open("east", "r1").ok());
  auto node = open("west", "r2");
  ASSERT_TRUE(node.ok()) << node.status();
  EXPECT_EQ(node->place, (Place{"c", "west", "r2"}));
  node->tokens = {1};
  ASSERT_TRUE(Save(world, *node).ok());
  for (const auto& [datacenter, rack] :
       {std::pair("west", "r1"), std::pair("east", "r2"), std::pair("dc1", "rack1")}) {
    const absl::Status refused = open(datacenter, rack).status();
    EXPECT_EQ(refused.code(), absl::StatusCode::kFailedPrecondition);
    for (const char* named : {"west", "r2", datacenter, rack})
      EXPECT_THAT(std::string(refused.message()), HasSubstr(named));
  }
  EXPECT_EQ(open("west", "r2")->id, node->id);
}

TEST(LocalNode, WithoutAConfiguredPlaceItStaysWhereItIs) {
  TestWorld world;
  const auto open = [&](const std::string& datacenter, const std::string& rack) {
    return world.Run(OpenLocalNode(world.node().files(), "/data", {"c", datacenter, rack},
                                   world.random(), 1000));
  };
  EXPECT_EQ(open("", "")->place, (Place{"c", "datacenter1", "rack1"}));
  LocalNode node = *open("dc1", "r2");
  node.tokens = {1};
  ASSERT_TRUE(Save(world, node).ok());
  EXPECT_EQ(open("", "")->place, (Place{"c", "dc1", "r2"}));
  EXPECT_EQ(open("dc1", "")->place, (Place{"c", "dc1", "r2"}));
  EXPECT_EQ(open("datacenter1", "").status().code(), absl::StatusCode::kFailedPrecondition);
}

TEST(LocalNode, AFullDiskKeepsOnlyTheFirstStartBack) {
  TestWorld world;
  world.node().files().SetCapacity(0);
  EXPECT_EQ(Open(world, "c", 1000).status().code(), absl::StatusCode::kResourceExhausted);
  world.node().files().SetCapacity(1 << 20);
  const auto first = Open(world, "c", 1000);
  ASSERT_TRUE(first.ok()) << first.status();
  world.node().files().SetCapacity(0);
  const auto second = Open(world, "c", 2000);
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_EQ(second->id, first->id);
  EXPECT_EQ(second->generation, 2000);
  // Without a later clock nothing but the file tells the lives apart.
  EXPECT_EQ(Open(world, "c", 5).status().code(), absl::StatusCode::kResourceExhausted);
}

TEST(LocalNode, AnotherClustersDirectoryIsRefusedWithBothNames) {
  TestWorld world;
  ASSERT_TRUE(Open(world, "mine", 1).ok());
  const absl::Status status = Open(world, "theirs", 2).status();
  EXPECT_EQ(status.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_THAT(status.ToString(), HasSubstr("\"mine\""));
  EXPECT_THAT(status.ToString(), HasSubstr("\"theirs\""));
}

TEST(LocalNode, ALostNodeMetaIsNotReplacedByAnotherId) {
  TestWorld world;
  ASSERT_TRUE(Open(world, "c", 1).ok());
  ASSERT_TRUE(world.Run(world.node().files().MakeDirectories("/data/metadata")).ok());
  ASSERT_TRUE(
      world.Run(base::WriteFileAtomically(world.node().files(), "/data/metadata/log", "entries"))
          .ok());
  ASSERT_TRUE(world.Run(world.node().files().Remove("/data/node.meta")).ok());
  const absl::Status status = Open(world, "c", 2).status();
  EXPECT_EQ(status.code(), absl::StatusCode::kDataLoss);
  EXPECT_THAT(status.ToString(), HasSubstr("metadata"));
}

// A first start, tokens, a second start: a power loss at every disk operation of it. Afterwards the
// node starts, with the id and tokens that had been returned, and a larger generation than any that
// had been returned.
TEST(LocalNode, SurvivesAPowerLossAtEveryOperation) {
  struct Seen {
    std::optional<LocalNode> opened;
    bool saved = false;
    bool ended = false;
  };
  const auto script = [](TestWorld* world, Seen* seen) -> base::Task<void> {
    base::FileSystem& fs = world->node().files();
    const Place place{"c", "dc1", "rack1"};
    auto node = co_await OpenLocalNode(fs, "/data", place, world->random(), 100);
    if (!node.ok()) co_return;
    seen->opened = *node;
    node->tokens = {1, 2, 3};
    seen->saved = (co_await SaveLocalNode(fs, "/data", *node)).ok();
    node = co_await OpenLocalNode(fs, "/data", place, world->random(), 100);
    if (node.ok()) seen->opened = *node;
    seen->ended = true;
  };
  int crashes = 0;
  for (uint64_t n = 1; n < 1000; ++n) {
    TestWorld world(n);
    auto seen = std::make_unique<Seen>();
    world.node().files().CrashAtOperation(n);
    world.node().Spawn(script(&world, seen.get()));
    world.RunFor(absl::Seconds(1));
    if (seen->ended) break;
    ++crashes;
    world.node().files().CancelCrash();
    world.PowerLossAndBoot();
    const auto again = Open(world, "c", 50);
    ASSERT_TRUE(again.ok()) << "operation " << n << ": " << again.status();
    if (seen->opened.has_value()) {
      EXPECT_EQ(again->id, seen->opened->id) << n;
      EXPECT_GT(again->generation, seen->opened->generation) << n;
    }
    if (seen->saved) EXPECT_EQ(again->tokens.size(), 3u) << n;
  }
  EXPECT_GT(crashes, 10);
}

TEST(LocalNode, OneOfTheFirstReleaseIsKnownUntilItIsUpgraded) {
  TestWorld world;
  auto node = Open(world, "c", 1);
  ASSERT_TRUE(node.ok()) << node.status();
  EXPECT_FALSE(node->of_first_release);
  node->tokens = {1, 2};
  node->of_first_release = true;
  ASSERT_TRUE(Save(world, *node).ok());
  auto again = Open(world, "c", 2);
  EXPECT_TRUE(again->of_first_release) << "also after a start";
  EXPECT_TRUE(Open(world, "c", 3)->of_first_release);
  again->of_first_release = false;
  ASSERT_TRUE(Save(world, *again).ok());
  EXPECT_FALSE(Open(world, "c", 4)->of_first_release);
}

}  // namespace
}  // namespace tholos::cluster
