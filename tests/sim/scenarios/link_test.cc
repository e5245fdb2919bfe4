// What crosses the link between two datacenters, and at whose expense.
#include "absl/strings/escaping.h"
#include "coordinator/coordinator_impl.h"
#include "coordinator/hints/hint_relay.h"
#include "data/codec.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "repair/service.h"
#include "tests/sim/scenarios/ring_story.h"

namespace tholos::sim {
namespace {

constexpr int kValueBytes = 10'000;
constexpr uint64_t kLinkRate = 1'000'000;

// Nodes 0 to 2 are in dc1, and 3 to 5 in dc2.
struct TwoSites : RingStory {
  explicit TwoSites(int remote_replicas, const base::SeededBugs& faults = {})
      : RingStory({"dc1", "dc1", "dc1", "dc2", "dc2", "dc2"}, Spread(3, remote_replicas), faults) {
    Run("CREATE TABLE t.big (k int PRIMARY KEY, v blob)");
    for (int a = 0; a < cluster().size(); ++a)
      for (int b = 0; b < cluster().size(); ++b)
        if (cluster().datacenter(a) != cluster().datacenter(b))
          cluster().network().link(cluster().name(a), cluster().name(b)).delay_min =
              absl::Milliseconds(40);
  }

  void Write(int count, absl::Duration pause = {}, int n = 0) {
    for (int i = 0; i < count; ++i) {
      std::string value;
      while (value.size() < kValueBytes) base::PutFixed64(&value, noise.Next());
      const std::string insert = base::StrCat("INSERT INTO t.big (k, v) VALUES (", rows++, ", 0x",
                                              absl::BytesToHexString(value), ")");
      EXPECT_EQ(cluster().QueryAndWait(n, insert, AtLevel(Level::kLocalQuorum)).status(),
                absl::OkStatus());
      Pass(pause);
    }
  }
  void RestartWithoutHints() {
    cluster().Configure(
        [](int, node::NodeOptions& options) { options.coordinator.hints.stores = false; });
    for (const int n : {0, 1, 2}) {
      cluster().Kill(n);
      cluster().Boot(n);
    }
    EXPECT_TRUE(AllUpAndResting());
  }
  void CutLink() {
    cluster().CutDatacenters(0, 1);
    cluster().CutDatacenters(1, 0);
  }
  void HealLink() {
    cluster().network().HealAll();
    EXPECT_TRUE(Until([this] { return cluster().AllUp(); }));
  }
  rpc::Bottleneck& link() { return cluster().bottleneck(0, 1); }
  // Returns the bytes that have crossed since the last call, for each byte of all rows.
  double Copies() {
    return static_cast<double>(std::exchange(link().carried_bytes, 0)) / rows / kValueBytes;
  }
  size_t RowsOn(int n) {
    size_t count = 0;
    const auto read = [&]() -> base::Task<absl::Status> {
      data::ReadCommand command{.table = Now()->schema->FindTable("t", "big")->id,
                                .bytes_limit = 64 << 20};
      count = (co_await cluster().node(n)->engine().Read(command, base::Deadline::Infinite()))
                  .value()
                  .partitions.size();
      co_return absl::OkStatus();
    };
    EXPECT_EQ(On(n, read()), absl::OkStatus());
    return count;
  }
  bool AllHaveAllRows() { return std::cmp_equal(RowsOn(3) + RowsOn(4) + RowsOn(5), 3 * rows); }
  // Returns the seconds until `done`, and checks the link's queue meanwhile.
  double SecondsUntil(absl::FunctionRef<bool()> done) {
    int steps = 0;
    int delayed = 0;
    for (; !done() && steps < 2000; ++steps) {
      Pass(absl::Milliseconds(100));
      if (link().free_at > simulation().now() + absl::Milliseconds(200)) ++delayed;
    }
    EXPECT_LE(delayed, steps / 10) << "requests wait behind the bulk traffic";
    return steps / 10.0;
  }
  bool HintsAreDelivered() { return cluster().Counter(0, "tholos_hints_bytes") == 0; }

  base::RandomStream noise{1};
  int rows = 0;
};

TEST(Link, ASlowMomentAddsNoTraffic) {
  TwoSites sites(3);
  sites.link() = {.bytes_per_second = kLinkRate / 5};
  sites.Write(400, absl::Milliseconds(20));
  sites.link().bytes_per_second = kLinkRate;
  sites.Write(600, absl::Milliseconds(20));
  sites.Pass(absl::Seconds(5));
  EXPECT_GT(sites.cluster().Counter(0, "tholos_coordinator_remote_spills_total"), 0U);
  EXPECT_TRUE(sites.AllHaveAllRows());
  EXPECT_LT(sites.Copies(), 1.1);
}

TEST(Link, HintsCrossOnceAndFillTheLinkWithoutAQueue) {
  TwoSites sites(3);
  sites.CutLink();
  sites.Write(1000, absl::Milliseconds(40));
  sites.link() = {.bytes_per_second = kLinkRate};
  sites.HealLink();
  EXPECT_LT(sites.SecondsUntil([&] { return sites.HintsAreDelivered(); }), 14);
  EXPECT_TRUE(sites.AllHaveAllRows());
  EXPECT_LT(sites.Copies(), 1.1);
}

TEST(Link, ARelayAnswersOnlyForReplicasThatHaveTheWrite) {
  TwoSites sites(3);
  const std::string insert = "INSERT INTO t.big (k) VALUES (1)";
  const auto write = [&](RingStory::Level level) {
    return sites.cluster().QueryAndWait(0, insert, AtLevel(level)).ok();
  };
  for (const int n : {3, 4, 5}) {
    EXPECT_TRUE(write(RingStory::Level::kAll));
    sites.cluster().network().Isolate(sites.cluster().name(n));
    EXPECT_FALSE(write(RingStory::Level::kAll));
    EXPECT_TRUE(write(RingStory::Level::kEachQuorum));
    sites.HealLink();
  }
}

TEST(Link, MalformedRelayedHintsAreRefused) {
  base::RandomStream random(7);
  for (int i = 0; i < 10'000; ++i) {
    std::string bytes(1, static_cast<char>(1 + (i % 255)));
    for (int words = i % 9; words > 0; --words) base::PutFixed64(&bytes, random.Next());
    const auto hints = coordinator::DecodeRelayedHints(bytes);
    EXPECT_TRUE(hints.ok() ? coordinator::EncodeRelayedHints(*hints) == bytes
                           : absl::IsDataLoss(hints.status()))
        << i;
  }
}

TEST(Link, AReplicaThatReturnsLateGetsHintsOfItsOwn) {
  TwoSites sites(3);
  for (const int n : {3, 4, 5}) sites.cluster().Kill(n);
  sites.Write(20, absl::Seconds(2));
  for (const int n : {3, 4}) sites.cluster().Boot(n);
  sites.Pass(absl::Seconds(40));
  EXPECT_EQ(sites.RowsOn(3), 20U);
  sites.cluster().Boot(5);
  sites.Pass(absl::Seconds(20));
  EXPECT_TRUE(sites.AllHaveAllRows() && sites.HintsAreDelivered());
}

TEST(Link, RepairCrossesOnce) {
  TwoSites sites(3);
  sites.RestartWithoutHints();
  sites.CutLink();
  sites.Write(400, absl::Milliseconds(100));
  std::set<ring::NodeId> listed;
  for (const auto& need : sites.cluster().node(0)->coordinator().repair_needs().List())
    listed.insert(need.node);
  EXPECT_EQ(listed, (std::set{sites.IdOf(3), sites.IdOf(4), sites.IdOf(5)}));
  sites.Copies();
  sites.HealLink();
  EXPECT_EQ(sites.On(0, sites.cluster().node(0)->repair().RepairSources(
                            sites.Now()->schema->FindTable("t", "big")->id, {data::TokenRange()},
                            false, [] { return false; })),
            absl::OkStatus());
  EXPECT_TRUE(sites.AllHaveAllRows());
  EXPECT_LT(sites.Copies(), 1.2);
}

TEST(Link, ANewDatacenterGetsOneCopyWithEveryWriteOfAQuorum) {
  for (const bool bug : {false, true}) {
    TwoSites sites(0, {bug ? "sources_not_merged" : ""});
    sites.RestartWithoutHints();
    sites.Write(bug ? 1 : 950);
    for (const int n : {0, 1, 2}) {
      sites.cluster().network().Cut(sites.cluster().name(n), sites.cluster().name((n + 1) % 3));
      sites.Write(20, {}, n);
      sites.HealLink();
    }
    sites.link() = {.bytes_per_second = kLinkRate};
    sites.Alter(RingStory::Spread(3, 3));
    EXPECT_LT(sites.SecondsUntil([&] { return !sites.Now()->ring_change.has_value(); }), 35);
    EXPECT_EQ(sites.AllHaveAllRows(), !bug);
    EXPECT_LT(sites.Copies(), bug ? 10 : 1.3);
  }
}

TEST(Link, ALimitHoldsUntilItIsLifted) {
  TwoSites sites(0);
  sites.Write(500);
  const auto limit = [&](uint64_t rate) {
    for (const int n : {0, 1, 2})
      sites.cluster().node(n)->coordinator().bulk_traffic().SetLimits(
          {.between_datacenters = rate});
  };
  limit(20'000);
  sites.Copies();
  sites.Alter(RingStory::Spread(3, 3));
  sites.Pass(absl::Seconds(30));
  EXPECT_THAT(sites.Copies(), testing::AllOf(testing::Gt(0.1), testing::Lt(0.5)));
  limit(0);
  EXPECT_LT(sites.SecondsUntil([&] { return !sites.Now()->ring_change.has_value(); }), 25);
  EXPECT_TRUE(sites.AllHaveAllRows());
}

TEST(Link, AReplacementStreamsFromItsOwnDatacenter) {
  TwoSites sites(3);
  sites.Write(500);
  sites.cluster().Retire(2);
  sites.Pass(absl::Seconds(30));
  sites.cluster().bottleneck(1, 0) = {};
  sites.cluster().Join(6, 2);
  ASSERT_TRUE(sites.AllUpAndResting());
  EXPECT_EQ(sites.RowsOn(6), 500U);
  EXPECT_LT(sites.cluster().bottleneck(1, 0).carried_bytes, 100U * kValueBytes);
}

TEST(Link, ARevocationReachesADatacenterThatMissedIt) {
  RingStory story({"dc1", "dc1", "dc1", "dc2"}, RingStory::Spread(3, 1));
  SimCluster& nodes = story.cluster();
  story.Run("CREATE ROLE client");
  story.Run("GRANT SELECT ON t.rows TO client");
  nodes.Configure([](int n, node::NodeOptions& options) {
    options.coordinator.hints.stores = false;
    if (n == 3) options.access = cluster::Access::kPermissions;
  });
  for (const int n : {0, 3}) {
    nodes.Kill(n);
    nodes.Boot(n);
    ASSERT_TRUE(story.AllUpAndResting());
  }
  cql::QueryOptions options = AtLevel(RingStory::Level::kLocalOne);
  options.who = cql::auth::Identity::Role("client");
  nodes.network().Isolate("n3");
  story.Pass(absl::Seconds(40));
  story.Run("REVOKE SELECT ON t.rows FROM client");
  EXPECT_TRUE(nodes.QueryAndWait(3, "SELECT * FROM t.rows", options).ok());
  nodes.network().HealAll();
  story.Pass(absl::Seconds(30));
  EXPECT_TRUE(
      absl::IsPermissionDenied(nodes.QueryAndWait(3, "SELECT * FROM t.rows", options).status()));
}

TEST(LocalSerial, IsJudgedByTheKeyspace) {
  RingStory story({"dc1", "dc2"}, RingStory::Spread(1, 0));
  story.Run("CREATE TABLE t.ordered (k int PRIMARY KEY) WITH transactional_mode = 'full'");
  cql::QueryOptions options = AtLevel(RingStory::Level::kLocalQuorum);
  options.serial_consistency = RingStory::Level::kLocalSerial;
  for (const absl::StatusCode code : {absl::StatusCode::kOk, absl::StatusCode::kInvalidArgument}) {
    for (const char* statement : {"INSERT INTO t.ordered (k) VALUES (1) IF NOT EXISTS",
                                  "BEGIN TRANSACTION DELETE FROM t.rows WHERE k = 1; DELETE FROM "
                                  "t.rows WHERE k = 2; COMMIT TRANSACTION"})
      EXPECT_EQ(story.cluster().QueryAndWait(0, statement, options).status().code(), code)
          << statement;
    story.Alter(RingStory::Spread(1, 1));
  }
}

TEST(PowerCut, ConfirmedDisksVoteWithoutTheThirdNode) {
  RingStory story({"dc1", "dc1", "dc1"}, RingStory::Simple(3));
  const std::string claim = "DELETE FROM t.rows WHERE k = 1 IF EXISTS";
  story.Run(claim);
  for (const int n : {0, 1, 2}) story.cluster().PowerLoss(n);
  for (const int n : {0, 1}) story.cluster().Boot(n);
  story.Pass(absl::Seconds(20));
  EXPECT_THAT(story.cluster().QueryAndWait(0, claim).status().ToString(),
              testing::HasSubstr("tholos repair confirm-disks"));
  for (const int n : {0, 1})
    EXPECT_EQ(story.On(n, story.cluster().node(n)->repair().ConfirmDisk()), absl::OkStatus());
  story.Run(claim, RingStory::Level::kQuorum);
  story.cluster().Kill(1);
  story.cluster().Boot(1);
  story.Pass(absl::Seconds(20));
  story.Run(claim, RingStory::Level::kQuorum);
}

}  // namespace
}  // namespace tholos::sim
