#include "cluster/raft/replicated_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <limits>
#include <string>

#include "cluster/raft/testing_cluster.h"

namespace tholos::cluster::raft {
namespace {

using base::sim::SeedFromEnvironment;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

TEST(ReplicatedLog, EntriesReachAllVotersInOneOrder) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.BootAll(3, {1, 2, 3});
  ASSERT_NE(cluster.WaitForLeader(), 0);
  for (int n = 1; n <= 3; ++n) {
    const auto index = cluster.Propose(n, base::StrCat("by ", n));
    ASSERT_TRUE(index.ok()) << index.status();
    EXPECT_EQ(cluster[n].machine.entries.at(*index - 1), base::StrCat("by ", n));
  }
  cluster.simulation.RunFor(absl::Seconds(1));
  EXPECT_THAT(cluster[1].machine.entries, ElementsAre("", "by 1", "by 2", "by 3"));
  EXPECT_EQ(cluster[2].machine.entries, cluster[1].machine.entries);
  EXPECT_EQ(cluster[3].machine.entries, cluster[1].machine.entries);
}

TEST(ReplicatedLog, AFirstLeaderIsFoundAtOnce) {
  absl::Duration worst;
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    TestingLogs cluster(seed);
    cluster.BootAll(3, {1, 2, 3});
    const base::MonotonicTime begin = cluster.simulation.now();
    ASSERT_NE(cluster.WaitForLeader(), 0);
    worst = std::max(worst, cluster.simulation.now() - begin);
  }
  std::printf("three nodes had a leader within %s\n", absl::FormatDuration(worst).c_str());
  EXPECT_LT(worst, absl::Seconds(4));
}

TEST(ReplicatedLog, ASingleVoterNeedsNobody) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.BootAll(1, {1});
  const auto index = cluster.Propose(1, "alone", absl::Seconds(1));
  ASSERT_TRUE(index.ok()) << index.status();
  cluster.Kill(1, /*power_loss=*/true);
  cluster.Boot(1);
  cluster.simulation.RunUntil([&] { return cluster[1].started.has_value(); }, absl::Minutes(1));
  ASSERT_TRUE(cluster[1].started->ok()) << *cluster[1].started;
  EXPECT_GE(cluster[1].applied_at_start, *index);
  EXPECT_THAT(cluster[1].machine.entries, Contains("alone"));
}

TEST(ReplicatedLog, WithoutAMajorityItSaysSoAtOnceAndAppendsNothing) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.BootAll(3, {1, 2, 3});
  ASSERT_NE(cluster.WaitForLeader(), 0);
  cluster.Kill(1);
  cluster.Kill(2);
  cluster.simulation.RunFor(absl::Seconds(5));
  const base::MonotonicTime begin = cluster.simulation.now();
  const auto index = cluster.Propose(3, "no");
  EXPECT_TRUE(absl::IsUnavailable(index.status())) << index.status();
  EXPECT_TRUE(absl::IsUnavailable(cluster.Read(3)));
  EXPECT_LT(cluster.simulation.now() - begin, absl::Milliseconds(1));
  cluster.Boot(1);
  ASSERT_NE(cluster.WaitForLeader(), 0);
  ASSERT_TRUE(cluster.Propose(3, "yes").ok());
  EXPECT_THAT(cluster[3].machine.entries, Contains("yes"));
  EXPECT_THAT(cluster[3].machine.entries, Not(Contains("no")));
}

TEST(ReplicatedLog, NodesThatAreNoVotersFollowByAsking) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.BootAll(4, {1, 2, 3});
  ASSERT_NE(cluster.WaitForLeader(), 0);
  EXPECT_FALSE(cluster[4].log->exists());
  const auto first = cluster.Propose(1, "first");
  ASSERT_TRUE(first.ok());
  ASSERT_TRUE(cluster.CatchUp(4, *first, 2).ok());
  EXPECT_EQ(cluster[4].log->id(), TestingLogs::Log());
  EXPECT_THAT(cluster[4].machine.entries, Contains("first"));
  // It may propose and read, too.
  const auto second = cluster.Propose(4, "second");
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_THAT(cluster[4].machine.entries, Contains("second"));
  ASSERT_TRUE(cluster.Propose(1, "third").ok());
  ASSERT_TRUE(cluster.Read(4).ok());
  EXPECT_THAT(cluster[4].machine.entries, Contains("third"));
  EXPECT_EQ(cluster[4].log->leader(), TestingLogs::Id(cluster.Leader()));
}

TEST(ReplicatedLog, WhoIsFarBehindGetsASnapshot) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.entries_kept = 10;
  cluster.BootAll(4, {1, 2, 3});
  const int leader = cluster.WaitForLeader();
  ASSERT_NE(leader, 0);
  const int away = leader % 3 + 1;
  cluster.Kill(away);
  uint64_t last = 0;
  for (int i = 0; i < 100; ++i) {
    const auto index = cluster.Propose(leader, base::StrCat("entry ", i));
    ASSERT_TRUE(index.ok()) << index.status();
    last = *index;
  }
  cluster.Boot(away);
  cluster.simulation.RunUntil(
      [&] { return cluster[away].log != nullptr && cluster[away].log->applied() >= last; },
      absl::Minutes(1));
  EXPECT_EQ(cluster[away].machine.entries, cluster[leader].machine.entries);
  EXPECT_GE(cluster[away].machine.restored, 1);
  ASSERT_TRUE(cluster.CatchUp(4, last, leader).ok());
  EXPECT_EQ(cluster[4].machine.entries, cluster[leader].machine.entries);
  // All of it is there again after a power loss.
  cluster.Kill(4, /*power_loss=*/true);
  cluster.Boot(4);
  cluster.simulation.RunFor(absl::Seconds(1));
  EXPECT_EQ(cluster[4].applied_at_start, last);
}

// After a restart, the leader's failure detector has not heard of anybody.
TEST(ReplicatedLog, NoVoterIsRemovedWhomTheMajorityNeeds) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.BootAll(3, {1, 2, 3});
  const int leader = cluster.WaitForLeader();
  ASSERT_NE(leader, 0);
  const int live = leader == 1 ? 2 : 1;
  const int dead = 6 - leader - live;
  cluster.Kill(dead);
  cluster.cut_off.insert(live);
  cluster.simulation.RunFor(absl::Seconds(2));
  ASSERT_EQ(cluster.Step(leader, {leader, dead}).code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(cluster.Step(leader, {leader}), absl::OkStatus());
  EXPECT_THAT(cluster[leader].log->voters(), Contains(TestingLogs::Id(live)));
  EXPECT_TRUE(cluster.Propose(leader, "afterwards").ok());
}

TEST(ReplicatedLog, VotersChangeStepByStep) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.BootAll(5, {1, 2, 3});
  ASSERT_NE(cluster.WaitForLeader(), 0);
  for (const int n : {4, 5}) ASSERT_TRUE(cluster.CatchUp(n, 1, 1).ok());
  const std::vector<int> wanted = {3, 4, 5};
  for (int i = 0; i < 20; ++i) {
    const int leader = cluster.WaitForLeader();
    ASSERT_NE(leader, 0);
    if (cluster[leader].log->voters() == TestingLogs::Ids(wanted)) break;
    const absl::Status stepped = cluster.Step(leader, wanted);
    EXPECT_TRUE(stepped.ok() || absl::IsFailedPrecondition(stepped)) << stepped;
  }
  const int leader = cluster.WaitForLeader();
  EXPECT_EQ(cluster[leader].log->voters(), TestingLogs::Ids(wanted));
  EXPECT_GE(leader, 3);
  ASSERT_TRUE(cluster.Propose(leader, "with the new ones").ok());
  // Those that are none any more are left alone, and leave the others alone.
  cluster.simulation.RunFor(absl::Seconds(10));
  EXPECT_EQ(cluster.Leader(), leader);
  const uint64_t sent = cluster.network.counts().sent;
  cluster.simulation.RunFor(absl::Seconds(10));
  const double per_second = static_cast<double>(cluster.network.counts().sent - sent) / 10;
  std::printf("three idle voters and two others: %.1f messages a second\n", per_second);
  EXPECT_LE(per_second, 21);
}

// Links take 10 ms each way, disks next to nothing.
TEST(ReplicatedLog, AnEntryCostsOneRoundTripOnTheLeader) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.network.defaults().delay_min = absl::Milliseconds(10);
  cluster.network.defaults().delay_mean_above_min = absl::ZeroDuration();
  for (const int n : {1, 2, 3}) {
    base::sim::DiskFaults& disk = cluster.Node(n).files().faults();
    disk.sync = disk.write = {absl::Microseconds(10), absl::ZeroDuration()};
  }
  cluster.BootAll(3, {1, 2, 3});
  const int leader = cluster.WaitForLeader();
  cluster.simulation.RunFor(absl::Seconds(1));
  const auto took = [&](int n, auto act) {
    const base::MonotonicTime begin = cluster.simulation.now();
    EXPECT_TRUE(act(n));
    return cluster.simulation.now() - begin;
  };
  const auto propose = [&](int n) { return cluster.Propose(n, "x").ok(); };
  const auto read = [&](int n) { return cluster.Read(n).ok(); };
  EXPECT_LT(took(leader, propose), absl::Milliseconds(21));
  EXPECT_LT(took(leader % 3 + 1, propose), absl::Milliseconds(41));
  EXPECT_LT(took(leader, read), absl::Milliseconds(21));
  EXPECT_LT(took(leader % 3 + 1, read), absl::Milliseconds(41));
  // The others have heard of the commit without a heartbeat.
  cluster.simulation.RunFor(absl::Milliseconds(1));
  for (const int n : {1, 2, 3}) {
    EXPECT_EQ(cluster[n].log->applied(), cluster[leader].log->applied()) << n;
  }
}

TEST(ReplicatedLog, AKilledLeaderIsReplacedWithinSeconds) {
  absl::Duration worst;
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    TestingLogs cluster(seed);
    cluster.BootAll(3, {1, 2, 3});
    const int leader = cluster.WaitForLeader();
    cluster.simulation.RunFor(absl::Seconds(1));
    cluster.Kill(leader);
    const base::MonotonicTime begin = cluster.simulation.now();
    // Whether the one that was lost had it is not known.
    while (!cluster.Propose(leader % 3 + 1, "on", absl::Seconds(1)).ok()) {
    }
    worst = std::max(worst, cluster.simulation.now() - begin);
  }
  std::printf("after a leader was killed, an entry took %s at most\n",
              absl::FormatDuration(worst).c_str());
  EXPECT_LT(worst, absl::Seconds(5));
}

TEST(ReplicatedLog, AStoppedLeaderHandsItsPlaceOver) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.BootAll(3, {1, 2, 3});
  const int leader = cluster.WaitForLeader();
  cluster.simulation.RunFor(absl::Seconds(1));
  const base::MonotonicTime begin = cluster.simulation.now();
  cluster.Stop(leader);
  const int next = cluster.WaitForLeader();
  EXPECT_NE(next, leader);
  EXPECT_LT(cluster.simulation.now() - begin, absl::Milliseconds(50));
}

TEST(ReplicatedLog, AMajorityThatIsLostForGoodIsReplacedByOne) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.BootAll(4, {1, 2, 3});
  ASSERT_NE(cluster.WaitForLeader(), 0);
  const auto index = cluster.Propose(3, "kept");
  ASSERT_TRUE(index.ok());
  ASSERT_TRUE(cluster.CatchUp(4, *index, 3).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(cluster.Run(3, cluster[3].log->TakeOverAlone())));
  cluster.Kill(1);
  cluster.Kill(2);
  cluster.simulation.RunFor(absl::Seconds(5));
  ASSERT_TRUE(cluster.Run(3, cluster[3].log->TakeOverAlone()).ok());
  EXPECT_EQ(cluster.WaitForLeader(), 3);
  ASSERT_TRUE(cluster.Propose(3, "alone").ok());
  EXPECT_THAT(cluster[3].machine.entries, Contains("kept"));
  ASSERT_TRUE(cluster.CatchUp(4, cluster[3].log->applied(), 3).ok());
  ASSERT_TRUE(cluster.Step(3, {3, 4}).ok());
  EXPECT_EQ(cluster.Propose(4, "again").status(), absl::OkStatus());
}

TEST(ReplicatedLog, AnotherLogIsRefusedWithOneLine) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.Boot(1);
  cluster.Boot(2);
  ASSERT_TRUE(
      cluster
          .Run(1, TestingLogs::FoundOn(&cluster[1], TestingLogs::Log(1), TestingLogs::Ids({1, 2})))
          .ok());
  ASSERT_TRUE(
      cluster
          .Run(2, TestingLogs::FoundOn(&cluster[2], TestingLogs::Log(2), TestingLogs::Ids({1, 2})))
          .ok());
  cluster.simulation.RunFor(absl::Seconds(20));
  EXPECT_EQ(cluster.Leader(), 0);
  int lines = 0;
  for (const std::string& line : cluster.Node(1).log().lines()) {
    lines += line.find("is refused") != std::string::npos;
  }
  EXPECT_EQ(lines, 1);
  EXPECT_TRUE(absl::IsFailedPrecondition(cluster.CatchUp(1, 5, 2)));
  // Whoever gives its log up can have the other one.
  ASSERT_TRUE(cluster.Run(2, cluster[2].log->Forget()).ok());
  EXPECT_FALSE(cluster[2].log->exists());
  cluster.Kill(2);
  cluster.Boot(2);
  cluster.simulation.RunFor(absl::Seconds(1));
  EXPECT_FALSE(cluster[2].log->exists());
  ASSERT_TRUE(cluster.CatchUp(2, 0, 1).ok());
  ASSERT_NE(cluster.WaitForLeader(), 0);
  EXPECT_TRUE(cluster.Propose(2, "together").ok());
}

// It comes back with what it has, says why it cannot do more, and goes on when there is room.
TEST(ReplicatedLog, ANodeStartsOnAFullDisk) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.entries_kept = 5;  // so that there is a snapshot, too
  cluster.BootAll(1, {1});
  for (int i = 0; i < 12; ++i) ASSERT_TRUE(cluster.Propose(1, base::StrCat("entry ", i)).ok());
  const uint64_t applied = cluster[1].log->applied();
  for (const bool power_loss : {false, true}) {
    cluster.Kill(1, power_loss);
    cluster.Node(1).files().SetCapacity(0);
    cluster.Boot(1);
    cluster.simulation.RunFor(absl::Seconds(5));
    ASSERT_TRUE(cluster[1].started.has_value());
    ASSERT_TRUE(cluster[1].started->ok()) << *cluster[1].started;
    EXPECT_EQ(cluster[1].log->applied(), applied);
    EXPECT_FALSE(cluster.Propose(1, "no room", absl::Seconds(2)).ok());
    EXPECT_THAT(cluster.Node(1).log().lines(), Contains(HasSubstr("cannot be written")));
  }
  cluster.Node(1).files().SetCapacity(std::numeric_limits<uint64_t>::max());
  EXPECT_TRUE(cluster.Propose(1, "room").ok());
  EXPECT_THAT(cluster[1].machine.entries, Contains("entry 11"));
  EXPECT_THAT(cluster[1].machine.entries, Contains("room"));
}

TEST(ReplicatedLog, ADiskThatFailsForAWhileCostsNothing) {
  TestingLogs cluster(SeedFromEnvironment());
  cluster.BootAll(1, {1});
  ASSERT_TRUE(cluster.Propose(1, "before").ok());
  cluster.Node(1).files().faults().sync_errors = 1;
  const auto during = cluster.Propose(1, "during", absl::Seconds(3));
  EXPECT_FALSE(during.ok());
  cluster.Node(1).files().faults().sync_errors = 0;
  ASSERT_TRUE(cluster.Propose(1, "after").ok());
  EXPECT_THAT(cluster[1].machine.entries, Contains("before"));
  EXPECT_THAT(cluster.Node(1).log().lines(), Contains(HasSubstr("cannot be written")));
}

}  // namespace
}  // namespace tholos::cluster::raft
