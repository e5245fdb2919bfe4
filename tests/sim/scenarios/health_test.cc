// Nodes that are half alive, readiness, the check before a stop, and the hold of the format level.
#include <optional>
#include <random>
#include <set>
#include <tuple>

#include "cluster/metadata_log.h"
#include "gmock/gmock.h"
#include "node/grpc/health_calls.h"
#include "node/health/health.h"
#include "node/health/stop_check.h"
#include "node/monitor/failure_log.h"
#include "node/node.h"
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
    cluster().Configure([this](int n, node::NodeOptions& options) {
      options.known_format_level = level;
      options.restart = [this] { ++restarts; };
      options.restart_for_operator = [this, n] { asked_to_restart.push_back(n); };
      options.remove_dead_after = remove_dead_after;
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
  // Each of these nodes asks at the same time to reserve its own stop. Returns those that got the lease.
  std::vector<int> Reserve(const std::vector<int>& nodes, uint32_t seconds, bool restart = false) {
    v1::ReserveStopRequest request;
    request.set_seconds(seconds);
    request.set_restart(restart);
    std::vector<int> granted;
    size_t answers = 0;
    const auto ask = [&](int n) -> base::Task<void> {
      v1::StopCheck check;
      EXPECT_EQ(co_await node::RunReserveStop(cluster().node(n)->health(), request, check),
                absl::OkStatus());
      if (check.granted()) granted.push_back(n);
      ++answers;
    };
    for (const int n : nodes) cluster().machine(n).Spawn(ask(n));
    simulation().RunUntil([&] { return answers == nodes.size(); }, absl::Minutes(1));
    return granted;
  }
  // Writes through node 0 until the commit log of every replica has needed new segments.
  void FillCommitLogs() {
    ASSERT_TRUE(Run(0, "CREATE TABLE IF NOT EXISTS t.b (k bigint PRIMARY KEY, v text)").ok());
    for (int i = 0; i < 100; ++i)
      ASSERT_EQ(Run(0, base::StrCat("INSERT INTO t.b (k, v) VALUES (", i, ", '",
                                    std::string(10'000, 'x'), "')")),
                absl::OkStatus());
  }
  ring::NodeId id(int n) { return cluster().node(n)->id(); }

  uint32_t level;  // of the release that nodes start with
  int restarts = 0;
  std::vector<int> asked_to_restart;
  absl::Duration remove_dead_after;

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

// Returns whether the stop check counts on the node.
bool CountsWithoutInodes(const char* bug) {
  Ward ward(bug);
  ward.FillCommitLogs();
  ward.disk(2).lacks_inodes = true;
  for (int i = 0; i < 3; ++i) ward.FillCommitLogs();
  ward.Pass(10);
  const bool counts = ward.Losses({ward.id(1)}).empty();
  EXPECT_EQ(ward.WhyNotReady(2).empty(), counts);
  EXPECT_EQ(ward.Uses(0, 2), counts);
  ward.disk(2) = {};
  ward.Pass(60);
  EXPECT_EQ(ward.WhyNotReady(2), "");
  EXPECT_THAT(ward.Losses({ward.id(1)}), IsEmpty());
  return counts;
}

TEST(SickNode, OneThatRejectsWritesWithdrawsAlthoughItsProbeSucceeds) {
  EXPECT_FALSE(CountsWithoutInodes(""));
  EXPECT_TRUE(CountsWithoutInodes("outcomes_ignored"));
}

TEST(SickNode, RefusedConnectionsCountWhileOtherNodesTakeThem) {
  Ward ward;
  ward.cluster().node(2)->failures().NoteRefusedConnection();
  ward.Pass(1);
  EXPECT_THAT(ward.WhyNotReady(2), HasSubstr("connections"));
  EXPECT_TRUE(ward.cluster().node(2)->health().readiness.CanCoordinate());
  EXPECT_TRUE(ward.Uses(0, 2));
  ward.Pass(31);
  EXPECT_EQ(ward.WhyNotReady(2), "");
  for (int n = 0; n < 3; ++n) ward.cluster().node(n)->failures().NoteRefusedConnection();
  ward.Pass(2);
  for (int n = 0; n < 3; ++n) EXPECT_EQ(ward.WhyNotReady(n), "");
}

// Returns the failures of requests that need every replica, while the third node has withdrawn.
int FailuresDuringProbation(const char* bug) {
  Ward ward(bug);
  for (const char* name : {"1", "2"}) {
    EXPECT_TRUE(
        ward.Run(0, base::StrCat(
                        "CREATE KEYSPACE r", name,
                        " WITH replication = {'class': 'SimpleStrategy', 'replication_factor': ",
                        name, "}"))
            .ok());
    EXPECT_TRUE(
        ward.Run(0, base::StrCat("CREATE TABLE r", name, ".t (k bigint PRIMARY KEY, v bigint)"))
            .ok());
    EXPECT_TRUE(
        ward.Run(0, base::StrCat("CREATE TABLE r", name, ".c (k bigint PRIMARY KEY, n counter)"))
            .ok());
    EXPECT_TRUE(
        ward.Run(0, base::StrCat("INSERT INTO r", name, ".t (k) VALUES (0) IF NOT EXISTS")).ok());
  }
  ward.Pass(10);
  for (int i = 0; i < 3; ++i) {
    ward.Pass(15);
    EXPECT_TRUE(ward.Hang({2}, 8));
  }
  ward.Pass(4);
  int failures = 0;
  for (int k = 0; k < 24; ++k) {
    const std::string keyspace = k % 2 == 0 ? "r1" : "r2";
    const std::string where = base::StrCat(" WHERE k = ", k);
    for (const std::string& statement :
         {base::StrCat("UPDATE ", keyspace, ".t SET v = 1", where),
          base::StrCat("UPDATE ", keyspace, ".t SET v = 2", where, " IF EXISTS"),
          base::StrCat("UPDATE ", keyspace, ".c SET n = n + 1", where),
          base::StrCat("SELECT * FROM ", keyspace, ".t", where),
          base::StrCat("SELECT count(*) FROM ", keyspace, ".t")})
      failures += ward.Run(0, statement).ok() ? 0 : 1;
  }
  EXPECT_TRUE(ward.Withdrawn(2));
  return failures;
}

TEST(SickNode, AWithdrawalCostsNoRequestItsLevel) {
  EXPECT_EQ(FailuresDuringProbation(""), 0);
  EXPECT_GT(FailuresDuringProbation("standby_never_used"), 0);
}

TEST(BrokenLink, TheSchemaChangesThroughANodeThatDoesNotReachTheLeader) {
  for (const size_t nodes : {3, 4}) {
    Ward ward("", std::vector<Place>(nodes));
    for (size_t round = 0; round < nodes - 1; ++round) {
      size_t leader = 0;
      while (!ward.cluster().node(static_cast<int>(leader))->metadata().log().is_leader()) ++leader;
      const auto other = static_cast<int>((leader + 1 + round) % nodes);
      const std::string leading = ward.cluster().name(static_cast<int>(leader));
      ward.cluster().network().Cut(leading, ward.cluster().name(other));
      ward.cluster().network().Cut(ward.cluster().name(other), leading);
      ward.Pass(30);
      const std::string create =
          base::StrCat("CREATE TABLE IF NOT EXISTS t.u", round, " (k int PRIMARY KEY)");
      for (int i = 0; i < 2; ++i)
        EXPECT_EQ(ward.Run(other, create), absl::OkStatus()) << nodes << " nodes";
      ward.cluster().network().HealAll();
      ward.Pass(20);
    }
  }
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

TEST(StopCheck, CountsTheReadsThatNeedANodeWhichHasWithdrawn) {
  Ward ward("", std::vector<Place>(6));
  ward.Kill(5);
  ward.Stall(4, 3600);
  ward.Pass(10);
  ASSERT_TRUE(ward.Withdrawn(4));
  EXPECT_THAT(ward.Losses({ward.id(4)}), testing::Contains("QUORUM"));
}

TEST(StopCheck, KnowsOfADeathBeforeGossipDoes) {
  Ward ward;
  const ring::NodeId dead = ward.id(2);
  ward.cluster().machine(2).Freeze();
  EXPECT_THAT(ward.Losses({ward.id(1)}),
              ElementsAre("QUORUM", "LOCAL_QUORUM datacenter1", "metadata"));
  EXPECT_THAT(ward.Losses({dead}), IsEmpty());
}

// The keyspace, the level, the coordinator and the statement of each request that succeeds.
using Successes = std::set<std::tuple<std::string, Ward::Level, int, std::string>>;

Successes Succeeding(Ward& ward, const std::vector<int>& coordinators) {
  using enum coordinator::ConsistencyLevel;
  Successes successes;
  for (const std::string keyspace : {"simple", "by_datacenter"}) {
    for (const Ward::Level level : {kOne, kQuorum, kLocalOne, kLocalQuorum}) {
      if (keyspace == "simple" && (level == kLocalOne || level == kLocalQuorum)) continue;
      for (size_t k = 0; k < 24; ++k) {
        const int n = coordinators[k % coordinators.size()];
        // The scan needs every range.
        const std::string statement =
            k < coordinators.size()
                ? "SELECT * FROM " + keyspace + ".t"
                : base::StrCat("INSERT INTO ", keyspace, ".t (k) VALUES (", k, ")");
        if (ward.Run(n, statement, level).ok()) successes.emplace(keyspace, level, n, statement);
      }
    }
  }
  return successes;
}

// The oracle is the requests themselves: what works before the stop fails after it exactly if the check has named it.
TEST(StopCheck, ForetellsWhatFailsWithAnyRacksAndReplication) {
  using enum coordinator::ConsistencyLevel;
  size_t failing = 0;
  size_t working = 0;
  for (uint32_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(base::StrCat("seed ", seed));
    std::mt19937 random(seed);
    const auto up_to = [&random](size_t most) { return 1 + (random() % most); };
    std::vector<Place> places;
    std::string factors;
    for (size_t left = up_to(2); left > 0; --left) {
      const size_t nodes = 2 + up_to(3);
      const size_t racks = up_to(3);
      for (size_t i = 0; i < nodes; ++i)
        places.push_back({base::StrCat("d", left), base::StrCat("r", up_to(racks))});
      base::StrAppend(&factors, ", 'd", left, "': ", up_to(nodes));
    }
    Ward ward("", places);
    for (const std::string& statement :
         {base::StrCat("CREATE KEYSPACE simple WITH replication = {'class': 'SimpleStrategy', "
                       "'replication_factor': ",
                       up_to(places.size()), "}"),
          "CREATE KEYSPACE by_datacenter WITH replication = {'class': 'NetworkTopologyStrategy'" +
              factors + "}",
          std::string("CREATE TABLE simple.t (k bigint PRIMARY KEY)"),
          std::string("CREATE TABLE by_datacenter.t (k bigint PRIMARY KEY)")})
      ASSERT_EQ(ward.Run(0, statement), absl::OkStatus());

    std::set<int> stopping;
    std::set<ring::NodeId> ids;
    for (size_t i = up_to(3); i > 0; --i)
      stopping.insert(static_cast<int>(up_to(places.size() - 1)));
    std::vector<int> staying;
    for (int n = 0; n < std::ssize(places); ++n) {
      if (stopping.contains(n)) {
        ids.insert(ward.id(n));
      } else {
        staying.push_back(n);
      }
    }
    const Successes before = Succeeding(ward, staying);
    const auto check = ward.On(0, node::CheckStop(ward.cluster().node(0)->health(), ids,
                                                  {kOne, kQuorum, kLocalOne, kLocalQuorum}));
    ASSERT_THAT(check.value().unavailable, IsEmpty());
    for (const int n : stopping) ward.cluster().Kill(n);
    ward.Pass(30);
    const Successes after = Succeeding(ward, staying);
    for (const auto& request : before) {
      const auto& [keyspace, level, n, statement] = request;
      const bool is_named = std::ranges::any_of(check->losses, [&](const auto& loss) {
        return loss.keyspace == keyspace && loss.level == level &&
               (loss.datacenter.empty() || loss.datacenter == places[n].datacenter);
      });
      if (!is_named || statement.starts_with("SELECT"))
        EXPECT_NE(after.contains(request), is_named)
            << statement << " at " << coordinator::ConsistencyName(level) << " on n" << n;
      ++(is_named ? failing : working);
    }
  }
  EXPECT_GT(std::min(failing, working), 100);
}

TEST(StopLease, OneOfManyGetsItAndHoldsItUntilItIsBack) {
  EXPECT_GT(Ward("stop_lease_shared").Reserve({0, 1, 2}, 600).size(), 1);
  Ward ward;
  std::vector<int> waiting = {0, 1, 2};
  while (!waiting.empty()) {
    const std::vector<int> granted = ward.Reserve(waiting, 600, /*restart=*/true);
    ASSERT_EQ(granted.size(), 1);
    ward.Pass(30);
    EXPECT_EQ(std::exchange(ward.asked_to_restart, {}), granted);
    EXPECT_THAT(ward.Reserve({0, 1, 2}, 600), IsEmpty());
    EXPECT_THAT(ward.Losses({ward.id((granted[0] + 1) % 3)}), testing::Contains("QUORUM"));
    ward.Restart(granted[0]);
    std::erase(waiting, granted[0]);
  }
  EXPECT_THAT(ward.asked_to_restart, IsEmpty());
}

TEST(StopLease, ExpiresAndCanBeReleased) {
  Ward ward;
  ASSERT_THAT(ward.Reserve({1}, 60), ElementsAre(1));
  ward.Pass(55);
  EXPECT_THAT(ward.Reserve({2}, 60), IsEmpty());
  ward.Pass(10);
  ASSERT_THAT(ward.Reserve({2}, 600), ElementsAre(2));
  EXPECT_EQ(ward.On(0, ward.cluster().node(0)->health().leases.Release()), absl::OkStatus());
  EXPECT_THAT(ward.Reserve({0}, 60), ElementsAre(0));
  EXPECT_THAT(ward.asked_to_restart, IsEmpty());
}

TEST(StopLease, SuspendsTheRemovalOfItsNode) {
  Ward ward("", std::vector<Place>(4));
  ward.remove_dead_after = absl::Minutes(1);
  for (int n = 0; n < 4; ++n) ward.Restart(n);
  ward.Pass(60);
  ASSERT_THAT(ward.Reserve({3}, 300), ElementsAre(3));
  ward.cluster().Kill(3);
  ward.Pass(345);
  EXPECT_EQ(ward.cluster().node(0)->cluster()->nodes().size(), 4);
  ward.Pass(120);
  EXPECT_EQ(ward.cluster().node(0)->cluster()->nodes().size(), 3);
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
