// Nodes that are half alive, readiness, the check before a stop, and the hold of the format level.
#include <optional>

#include "cluster/metadata_log.h"
#include "gmock/gmock.h"
#include "node/health/health.h"
#include "node/health/stop_check.h"
#include "node/node_options.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class Ward : public CqlStory {
 public:
  explicit Ward(const char* bug = "", std::vector<Place> places = std::vector<Place>(3),
                uint32_t first_level = 0)
      : CqlStory(std::move(places), "{'class': 'NetworkTopologyStrategy', 'replication_factor': 3}",
                 {.seed = 3, .faults = {bug}}),
        level(first_level) {
    cluster().Configure([this](int, node::NodeOptions& options) {
      options.known_format_level = level;
      options.restart = [this] { ++restarts; };
    });
    EXPECT_TRUE(Start());
    for (const char* statement : {"CREATE TABLE t.t (k bigint PRIMARY KEY, v bigint)",
                                  "CREATE TABLE t.c (k bigint PRIMARY KEY, n counter)",
                                  "CREATE MATERIALIZED VIEW t.by_v AS SELECT * FROM t.t WHERE v IS "
                                  "NOT NULL AND k IS NOT NULL PRIMARY KEY (v, k)",
                                  "INSERT INTO t.t (k) VALUES (0) IF NOT EXISTS"})
      EXPECT_EQ(Run(0, statement), absl::OkStatus());
    Pass(20);
  }

  void Pass(double seconds) { simulation().RunFor(absl::Seconds(seconds)); }
  base::sim::DiskFaults& disk(int n) { return cluster().machine(n).files().faults(); }
  void Stall(int n, double seconds) { disk(n) = {.stalls = 1, .stall = absl::Seconds(seconds)}; }
  // Returns whether one of them withdrew.
  bool Hang(const std::vector<int>& nodes, double seconds) {
    bool withdrew = false;
    for (; seconds > 0; Pass(0.25)) {
      for (const int n : nodes) Stall(n, seconds);
      for (const int n : nodes) withdrew |= Withdrawn(n);
      seconds -= 0.25;
    }
    for (const int n : nodes) disk(n) = {};
    return withdrew;
  }
  bool Withdrawn(int n) { return cluster().node(n)->liveness().has_withdrawn(); }
  bool Uses(int n, int other) {
    return cluster().node(n)->liveness().IsAlive(cluster().node(other)->id());
  }
  std::string WhyNotReady(int n) { return cluster().node(n)->health().readiness.verdict().reason; }
  uint32_t LevelInForce() { return cluster().node(0)->cluster()->transition().format_level; }
  void Restart(int n) {
    cluster().Kill(n);
    EXPECT_TRUE(Boot(n));
    Pass(10);
  }

  // The longest time that any kind of request takes through these nodes. A failure takes for ever.
  absl::Duration Slowest(const std::vector<int>& nodes) {
    absl::Duration slowest;
    for (size_t i = 0; i < 8; ++i) {
      const std::string k = base::StrCat(++key_);
      for (const std::string& statement :
           {base::StrCat("UPDATE t.t SET v = ", k, " WHERE k = ", k),
            "SELECT * FROM t.t WHERE k = " + k, "SELECT * FROM t.by_v WHERE v = " + k,
            base::StrCat("BEGIN BATCH INSERT INTO t.t (k) VALUES (", k,
                         "); INSERT INTO t.t (k) VALUES (-", k, ") APPLY BATCH"),
            base::StrCat("UPDATE t.t SET v = 0 WHERE k = ", k, " IF EXISTS"),
            "UPDATE t.c SET n = n + 1 WHERE k = " + k}) {
        const base::MonotonicTime began = simulation().now();
        if (!Run(nodes[i % nodes.size()], statement).ok()) return absl::InfiniteDuration();
        slowest = std::max(slowest, simulation().now() - began);
      }
    }
    return slowest;
  }

  template <typename T>
  T On(int n, base::Task<T> task) {
    std::optional<T> result;
    cluster().machine(n).Spawn([](base::Task<T> work, std::optional<T>* out) -> base::Task<void> {
      *out = co_await std::move(work);
    }(std::move(task), &result));
    simulation().RunUntil([&] { return result.has_value(); }, absl::Minutes(1));
    return result.value();
  }

  // What node 0 says would fail.
  std::vector<std::string> Losses(const std::vector<ring::NodeId>& stopping) {
    const auto check =
        On(0, node::CheckStop(cluster().node(0)->health(), {stopping.begin(), stopping.end()},
                              {Level::kOne, Level::kQuorum, Level::kLocalQuorum}));
    std::vector<std::string> losses;
    for (const auto& loss : check.value().losses)
      if (loss.keyspace == "t")
        losses.push_back(base::StrCat(coordinator::ConsistencyName(loss.level),
                                      loss.datacenter.empty() ? "" : " ", loss.datacenter));
    if (check->loses_majority) losses.emplace_back("metadata");
    return losses;
  }
  ring::NodeId id(int n) { return cluster().node(n)->id(); }

  uint32_t level;  // of the release that nodes start with
  int restarts = 0;

 private:
  int key_ = 0;
};

std::vector<Place> TwoDatacenters() { return {{"a"}, {"a"}, {"a"}, {"b"}, {"b"}, {"b"}}; }

TEST(SickNode, NoRequestWaitsForItEvenIfItReportsNothing) {
  Ward ward("sick_disk_not_reported");
  ward.Stall(2, 3600);
  EXPECT_LT(ward.Slowest({0, 1}), absl::Milliseconds(500));
  for (const char* bug : {"repair_awaits_its_replica", "batch_awaits_its_guards"}) {
    Ward faulty(bug);
    faulty.Stall(2, 3600);
    EXPECT_GT(faulty.Slowest({0, 1}), absl::Milliseconds(500)) << bug;
  }
}

TEST(SickNode, ACrawlingDiskDelaysNobodyAndStillCountsForAll) {
  Ward ward;
  ward.Stall(2, 0.1);
  ward.Pass(7);
  ward.Slowest({2});  // A node that has been idle first writes its timestamp ceiling.
  EXPECT_LT(ward.Slowest({0, 1, 2}), absl::Milliseconds(50));
  EXPECT_TRUE(ward.Run(0, "INSERT INTO t.t (k) VALUES (0)", Ward::Level::kAll).ok());
  ward.disk(2) = {};
  ward.Pass(8);
  EXPECT_THAT(*ward.cluster().node(0)->liveness().Avoided(), IsEmpty());
}

TEST(SickNode, TheSchemaChangesWhileTheLeadersDiskHangs) {
  for (int sick = 0; sick < 3; ++sick) {
    Ward ward;
    ward.Stall(sick, 3600);
    ward.Pass(6);
    EXPECT_EQ(ward.Run((sick + 1) % 3, "CREATE TABLE t.u (k int PRIMARY KEY)"), absl::OkStatus());
    EXPECT_FALSE(ward.cluster().node(sick)->metadata().log().is_leader());
    EXPECT_THAT(ward.WhyNotReady(sick), HasSubstr("disk"));
    EXPECT_EQ(ward.WhyNotReady((sick + 1) % 3), "");
  }
}

TEST(SickNode, ReturnsByItselfAndLaterAfterEachRelapse) {
  Ward ward;
  EXPECT_FALSE(ward.Hang({2}, 2.5));
  ward.Pass(5);
  for (const int probation : {5, 10, 20}) {
    EXPECT_TRUE(ward.Hang({2}, 8));
    ward.Pass(probation - 1);
    EXPECT_FALSE(ward.Uses(0, 2));
    ward.Pass(4);
    EXPECT_TRUE(ward.Uses(0, 2));
    EXPECT_EQ(ward.WhyNotReady(2), "");
  }
  // With another node gone, it does not wait out its probation.
  EXPECT_TRUE(ward.Hang({2}, 8));
  ward.cluster().Kill(1);
  ward.Pass(32);
  EXPECT_TRUE(ward.Uses(0, 2));
}

TEST(SickNode, NobodyWithdrawsIfMostDisksHang) {
  EXPECT_FALSE(Ward().Hang({0, 1, 2}, 30));
  EXPECT_FALSE(Ward().Hang({0, 1}, 30));
  EXPECT_FALSE(Ward("", TwoDatacenters()).Hang({3, 4, 5}, 30));
  EXPECT_FALSE(Ward("", {{"a"}, {"a"}, {"a"}, {"b"}, {"b"}}).Hang({3, 4}, 30));
  EXPECT_TRUE(Ward("withdraws_with_all_others").Hang({0, 1, 2}, 30));
}

TEST(SickNode, AFailedCommitLogAsksForARestartOnceTheDiskWorks) {
  Ward ward;
  ward.disk(2).write_errors = 1;
  EXPECT_LT(ward.Slowest({0, 1}), absl::Milliseconds(500));
  ward.Pass(100);
  ward.disk(2) = {};
  ward.Pass(30);
  EXPECT_EQ(ward.restarts, 0);
  ward.Pass(100);
  EXPECT_EQ(ward.restarts, 1);
  EXPECT_FALSE(ward.Uses(0, 2));
}

TEST(SickNode, APeerThatOnlyOthersReachIsDown) {
  Ward ward;
  ward.cluster().network().Cut("n1", "n2");
  ward.Pass(30);
  EXPECT_FALSE(ward.Uses(1, 2));
  EXPECT_TRUE(ward.Uses(0, 2));
  EXPECT_LT(ward.Slowest({0, 1, 2}), absl::Milliseconds(100));
  EXPECT_THAT(ward.Losses({ward.id(0)}), testing::Contains("QUORUM"));
}

TEST(SickNode, AnIndexReadLeavesASilentReplica) {
  for (const int silent : {1, 2}) {
    Ward ward;
    ASSERT_TRUE(ward.Run(0, "CREATE INDEX ON t.t (v)").ok());
    ward.Pass(10);
    ward.cluster().machine(silent).Freeze();
    const base::MonotonicTime began = ward.simulation().now();
    EXPECT_EQ(ward.Run(0, "SELECT k FROM t.t WHERE v = 1"), absl::OkStatus());
    EXPECT_LT(ward.simulation().now() - began, absl::Seconds(2));
  }
}

// It reaches all of its peers, as when its name still has its old address.
bool IsReadyWhileAPeerCannotCall(const char* bug) {
  Ward ward(bug);
  ward.cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
    const bool is_gossip = sent.verb == rpc::Verb::kEcho || sent.verb == rpc::Verb::kGossipSyn;
    return sent.from == "n1" && sent.to == "n2" && !sent.answer && is_gossip
               ? absl::InfiniteDuration()
               : absl::ZeroDuration();
  });
  ward.cluster().Kill(2);
  ward.cluster().Boot(2);
  const auto is_ready = [&] { return ward.cluster().serving(2) && ward.WhyNotReady(2).empty(); };
  ward.simulation().RunUntil(is_ready, absl::Seconds(40));
  const bool was_ready = is_ready();
  EXPECT_EQ(ward.WhyNotReady(0) + ward.WhyNotReady(1), "");
  ward.cluster().network().SetFilter(nullptr);
  ward.Pass(5);
  EXPECT_TRUE(is_ready());
  return was_ready;
}

TEST(Readiness, NeedsEveryLivePeer) {
  EXPECT_FALSE(IsReadyWhileAPeerCannotCall(""));
  EXPECT_TRUE(IsReadyWhileAPeerCannotCall("ready_before_it_is_used"));
}

TEST(Readiness, NeedsNeitherADeadPeerNorADatacenterThatIsCutOff) {
  Ward ward("", TwoDatacenters());
  ward.cluster().CutDatacenters(0, 1);
  ward.cluster().PowerLoss(1);
  ward.cluster().Kill(2);
  ward.cluster().Boot(2);
  ASSERT_TRUE(ward.Await([&] { return ward.cluster().serving(2); }, absl::Minutes(1), "the start"));
  for (const int seconds : {5, 60}) {
    ward.Pass(seconds);
    for (const int n : {0, 2, 3, 4, 5}) EXPECT_EQ(ward.WhyNotReady(n), "") << n;
  }
  Ward pair("", std::vector<Place>(2));
  pair.Kill(1);
  EXPECT_EQ(pair.WhyNotReady(0), "");
}

TEST(StopCheck, NamesTheLevelsThatWouldFail) {
  Ward ward("", TwoDatacenters());
  EXPECT_THAT(ward.Losses({ward.id(0), ward.id(3)}), IsEmpty());
  EXPECT_THAT(ward.Losses({ward.id(4), ward.id(5)}), ElementsAre("LOCAL_QUORUM b"));
  EXPECT_THAT(ward.Losses({ward.id(1), ward.id(3), ward.id(4), ward.id(5)}),
              ElementsAre("QUORUM", "LOCAL_QUORUM b", "metadata"));
}

TEST(StopCheck, CountsALocalLevelThatSimpleStrategyAlwaysMeets) {
  Ward ward("", {{"a"}, {"a"}, {"a"}, {"b"}});
  ASSERT_TRUE(ward.Run(0,
                       "CREATE KEYSPACE s WITH replication = {'class': 'SimpleStrategy', "
                       "'replication_factor': 3}")
                  .ok());
  const auto check = ward.On(0, node::CheckStop(ward.cluster().node(0)->health(), {ward.id(1)},
                                                {coordinator::ConsistencyLevel::kLocalQuorum}));
  std::vector<std::string> losses;
  for (const auto& loss : check.value().losses)
    losses.push_back(loss.keyspace + " " + loss.datacenter);
  EXPECT_THAT(losses, ElementsAre("s a"));
}

TEST(StopCheck, KnowsOfADeathBeforeGossipDoes) {
  Ward ward;
  const ring::NodeId dead = ward.id(2);
  ward.cluster().machine(2).Freeze();
  EXPECT_THAT(ward.Losses({ward.id(1)}),
              ElementsAre("QUORUM", "LOCAL_QUORUM datacenter1", "metadata"));
  EXPECT_THAT(ward.Losses({dead}), IsEmpty());
}

TEST(FormatHold, KeepsTheLevelUntilItIsFinalized) {
  const uint32_t old = cluster::kFormatLevel - 1;
  Ward ward("", std::vector<Place>(3), old);
  const auto hold = [&](int n) -> node::FormatHold& {
    return ward.cluster().node(n)->health().hold;
  };
  ward.level = cluster::kFormatLevel;
  ward.Restart(0);
  ward.Kill(2);
  EXPECT_EQ(ward.On(0, hold(0).Hold()), absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(ward.On(0, hold(0).Finalize())));
  ASSERT_TRUE(ward.Boot(2));
  EXPECT_THAT(ward.On(0, hold(0).Finalize()).ToString(), HasSubstr("another release"));
  ward.Restart(1);
  EXPECT_TRUE(hold(2).holds_back());
  EXPECT_EQ(ward.LevelInForce(), old);
  EXPECT_EQ(ward.On(1, hold(1).Finalize()), absl::OkStatus());
  ward.Restart(2);
  EXPECT_EQ(ward.LevelInForce(), cluster::kFormatLevel);
}

TEST(FormatHold, OutlastsRestarts) {
  for (const bool bug : {false, true}) {
    Ward ward(bug ? "hold_ends_with_restart" : "", std::vector<Place>(3),
              cluster::kFormatLevel - 1);
    EXPECT_TRUE(ward.On(0, ward.cluster().node(0)->health().hold.Hold()).ok());
    ward.level = cluster::kFormatLevel;
    for (int n = 0; n < 3; ++n) ward.Restart(n);
    EXPECT_EQ(ward.LevelInForce() == cluster::kFormatLevel, bug);
  }
}

}  // namespace
}  // namespace tholos::sim
