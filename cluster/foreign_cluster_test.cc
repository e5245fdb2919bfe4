// Two clusters with one name: a seed that lost its disk, and a stray node of a retired cluster.
#include "cluster/foreign_cluster.h"

#include <initializer_list>

#include "base/needs_operator.h"
#include "base/sim/test_world.h"
#include "cluster/testing_cluster.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cluster {
namespace {

using testing::Contains;
using testing::HasSubstr;

TEST(ForeignCluster, ALogIdTellsItsAge) {
  base::sim::TestWorld world;
  base::RandomStream random = world.random().Stream("ids");
  constexpr int64_t kFounded = 1'800'000'000'000'000;
  EXPECT_EQ(AgeOfLog(NewLogId(kFounded, random), "c", kFounded + 5'000'000), absl::Seconds(5));
  EXPECT_NE(NewLogId(kFounded, random), NewLogId(kFounded, random));
  EXPECT_EQ(AgeOfLog(base::Uuid::Random(random), "c", kFounded), std::nullopt);
  for (int i = 0; i < 200; ++i) {
    const std::string name = base::StrCat("cluster ", i);
    EXPECT_EQ(AgeOfLog(FirstReleaseLogId(name), name, kFounded), std::nullopt) << name;
  }
}

TEST(ForeignCluster, WhichClusterIsTheMistake) {
  const auto verdict = [](const std::function<void(AddressConflict&)>& change) {
    // One wiped node of three, to which a client has written.
    AddressConflict conflict{.own_age = absl::Minutes(10),
                             .own_members = 1,
                             .own_members_listed = 1,
                             .own_has_keyspaces = true,
                             .other_members = 3,
                             .other_members_running = 2,
                             .other_has_keyspaces = true};
    change(conflict);
    return IsFoundedByMistake(conflict);
  };
  EXPECT_TRUE(verdict([](auto&) {}));
  EXPECT_FALSE(verdict([](auto& c) { c.other_members_running = 1; })) << "a stray node";
  EXPECT_TRUE(verdict([](auto& c) { c.other_members_running = 1, c.own_has_keyspaces = false; }));
  EXPECT_FALSE(verdict([](auto& c) { c.other_members_running = 0, c.own_has_keyspaces = false; }));
  EXPECT_TRUE(verdict([](auto& c) { c.other_members_running = 1, c.other_members = 2; }));
  EXPECT_FALSE(verdict([](auto& c) { c.own_age = kEstablishedAfter; }));
  EXPECT_TRUE(verdict([](auto& c) { c.own_age = kEstablishedAfter, c.own_has_keyspaces = false; }));
  EXPECT_FALSE(verdict([](auto& c) { c.own_age.reset(); })) << "of an earlier release";
  EXPECT_FALSE(verdict([](auto& c) { c.other_has_keyspaces = false; }));
  EXPECT_TRUE(verdict([](auto& c) { c.own_members = 2; }));
  EXPECT_FALSE(verdict([](auto& c) { c.own_members = 3; })) << "one reused address";
  EXPECT_FALSE(verdict([](auto& c) { c.own_members = 2, c.other_age = absl::Minutes(5); }));
}

class TwoClusters : public testing::Test {
 protected:
  void FoundOldCluster(int nodes, std::initializer_list<int> seeds) {
    cluster_.seeds.clear();
    for (const int n : seeds) cluster_.seeds.push_back(TestingCluster::Address(n));
    for (int n = 1; n <= nodes; ++n) cluster_.Boot(n);
    ASSERT_LE(cluster_.Agree(static_cast<size_t>(nodes)), absl::Minutes(1));
    for (int i = 0; i < 10; ++i) {
      ASSERT_TRUE(cluster_.Change(nodes, CreateKeyspace(base::StrCat("old", i))).ok());
    }
    RunFor(absl::Seconds(10));
    old_log_ = LogOf(nodes);
  }
  void BootOn(int n, std::string directory) {
    cluster_.Kill(n);
    cluster_.directory = std::move(directory);
    cluster_.Boot(n);
  }
  void RunFor(absl::Duration time) { cluster_.simulation.RunFor(time); }
  base::Uuid LogOf(int n) { return cluster_[n].cluster->log().log().id(); }
  bool KnowsOf(int n, int other) {
    return cluster_[n].gossiper->state().Find(cluster_[other].id) != nullptr;
  }
  // kEpoch is fenced like the verbs that carry data.
  absl::Status Request(int from, int to) {
    std::optional<absl::Status> answer;
    cluster_.Node(from).Spawn(RunRequest(&cluster_[from], to, &answer));
    cluster_.simulation.RunUntil([&] { return answer.has_value(); }, absl::Minutes(1));
    return answer.value_or(absl::UnknownError("no answer"));
  }
  void ExpectStopped(int n) {
    EXPECT_THAT(cluster_[n].fatal_error.ToString(),
                HasSubstr(base::StrCat("empty directory with --replace n", n, ":7000 --seeds n")));
  }

  TestingCluster cluster_{base::sim::SeedFromEnvironment()};
  base::Uuid old_log_;

 private:
  static base::Task<void> RunRequest(TestingCluster::Process* process, int to,
                                     std::optional<absl::Status>* answer) {
    const auto answered = co_await process->transport.Call(
        {.to = TestingCluster::Address(to), .verb = rpc::Verb::kEpoch, .body = std::string(1, 0)},
        process->node.clock().Now() + absl::Seconds(5));
    *answer = answered.status();
  }
};

TEST_F(TwoClusters, AWipedOnlySeedStopsAndIsReplaced) {
  ASSERT_NO_FATAL_FAILURE(FoundOldCluster(3, {1}));
  BootOn(1, "/wiped");
  RunFor(absl::Seconds(5));
  ExpectStopped(1);
  EXPECT_FALSE(KnowsOf(1, 2) || KnowsOf(2, 1) || KnowsOf(3, 1));
  EXPECT_EQ(Request(2, 1).code(), absl::StatusCode::kUnavailable);
  EXPECT_TRUE(Request(2, 3).ok());

  const absl::Status reason = cluster_[1].fatal_error;
  BootOn(1, "/wiped");
  RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster_[1].started, base::ForOperator(reason)) << "a supervisor starts it again";

  cluster_.replace = "n1:7000";
  BootOn(1, "/empty");
  RunFor(absl::Seconds(30));
  ASSERT_TRUE(cluster_[1].started.ok()) << cluster_[1].started;
  EXPECT_EQ(LogOf(1), old_log_);
  EXPECT_TRUE(cluster_[2].cluster->metadata()->members.contains(cluster_[1].id));
  EXPECT_TRUE(cluster_[1].fatal_error.ok());
  EXPECT_TRUE(Request(2, 1).ok());
}

TEST_F(TwoClusters, WithTheSeededBugTheyMix) {
  cluster_.faults = {"foreign_nodes_accepted"};
  ASSERT_NO_FATAL_FAILURE(FoundOldCluster(3, {1}));
  BootOn(1, "/wiped");
  RunFor(absl::Seconds(30));
  EXPECT_TRUE(cluster_[1].fatal_error.ok());
  EXPECT_TRUE(KnowsOf(1, 2) && KnowsOf(2, 1));
  EXPECT_TRUE(Request(2, 1).ok());
}

TEST_F(TwoClusters, OldPeersThatReturnAfterAClientHasWrittenStopIt) {
  cluster_.log_entries_kept = 2;  // The old metadata is then read from a snapshot.
  ASSERT_NO_FATAL_FAILURE(FoundOldCluster(3, {1, 2, 3}));
  for (const int n : {2, 3}) cluster_.Kill(n);
  BootOn(1, "/wiped");
  RunFor(absl::Seconds(10));
  ASSERT_TRUE(cluster_.Change(1, CreateKeyspace("written")).ok());
  RunFor(absl::Minutes(10));
  for (const int n : {2, 3}) BootOn(n, "/data");
  RunFor(absl::Seconds(10));
  ExpectStopped(1);
  for (const int n : {2, 3}) {
    EXPECT_TRUE(cluster_[n].fatal_error.ok());
    EXPECT_FALSE(KnowsOf(n, 1) || KnowsOf(1, n));
    EXPECT_EQ(cluster_[n].installed->FindKeyspace("written"), nullptr);
  }
}

TEST_F(TwoClusters, AnEmptySeedDoesNotGiveWayToTheClusterThatLostIt) {
  ASSERT_NO_FATAL_FAILURE(FoundOldCluster(3, {1, 2, 3}));
  cluster_.network.Isolate("n1");
  BootOn(1, "/wiped");
  RunFor(absl::Minutes(2));
  ASSERT_TRUE(cluster_[1].started.ok());
  cluster_.network.HealAll();
  RunFor(absl::Seconds(10));
  ExpectStopped(1);
  EXPECT_NE(LogOf(1), old_log_);
}

TEST_F(TwoClusters, SeedsThatWereWipedTogetherAllStop) {
  ASSERT_NO_FATAL_FAILURE(FoundOldCluster(3, {1, 2}));
  cluster_.Kill(3);
  for (const int n : {1, 2}) BootOn(n, "/wiped");
  ASSERT_LE(cluster_.Agree(2), absl::Minutes(1));
  BootOn(3, "/data");
  RunFor(absl::Seconds(10));
  for (const int n : {1, 2}) ExpectStopped(n);
  EXPECT_TRUE(cluster_[3].fatal_error.ok());

  // Two of the three voters are lost, so a replacement needs one more command.
  cluster_.Kill(2);
  cluster_.replace = "n1:7000";
  BootOn(1, "/empty");
  RunFor(absl::Minutes(2));
  EXPECT_THAT(cluster_[1].started.ToString(), HasSubstr("metadata take-over --voters-are-lost"));
}

TEST_F(TwoClusters, AStrayNodeDoesNotHarmAClusterInUse) {
  ASSERT_NO_FATAL_FAILURE(FoundOldCluster(3, {1, 2}));
  cluster_.Kill(3);
  for (const int n : {1, 2}) BootOn(n, "/new");
  ASSERT_LE(cluster_.Agree(2), absl::Minutes(1));
  ASSERT_TRUE(cluster_.Change(1, CreateKeyspace("first")).ok());
  BootOn(3, "/data");
  RunFor(absl::Minutes(1));
  ASSERT_GT(cluster_[3].cluster->metadata()->epoch, cluster_[1].cluster->metadata()->epoch);
  for (const int n : {1, 2}) {
    EXPECT_TRUE(cluster_[n].fatal_error.ok());
    EXPECT_FALSE(KnowsOf(n, 3) || KnowsOf(3, n));
    EXPECT_EQ(Request(3, n).code(), absl::StatusCode::kUnavailable);
    EXPECT_THAT(cluster_.Node(n).log().lines(), Contains(HasSubstr("1 of its 3 nodes run")));
    EXPECT_TRUE(cluster_.Change(n, CreateKeyspace(base::StrCat("k", n)), absl::Seconds(1)).ok());
  }
}

TEST_F(TwoClusters, AClusterThatOnlyHasTheAddressAsASeedIsNoReasonToStop) {
  ASSERT_NO_FATAL_FAILURE(FoundOldCluster(2, {1, 3}));
  cluster_.seeds = {};
  BootOn(3, "/data");
  RunFor(absl::Minutes(1));
  EXPECT_TRUE(cluster_[3].started.ok() && cluster_[3].fatal_error.ok());
  EXPECT_FALSE(KnowsOf(3, 1) || KnowsOf(1, 3));
  EXPECT_THAT(cluster_.Node(3).log().lines(), Contains(HasSubstr("Check the seeds")));
}

TEST_F(TwoClusters, AReplacementNeverFoundsACluster) {
  cluster_.seeds = {TestingCluster::Address(1)};
  cluster_.replace = "n1:7000";
  cluster_.Boot(1);
  RunFor(absl::Minutes(2));
  EXPECT_THAT(cluster_[1].started.ToString(), HasSubstr("never founds a cluster"));
}

}  // namespace
}  // namespace tholos::cluster
