// One datacenter is healthy, and anything happens to two others (workload.h).
#include <map>

#include "base/strings.h"
#include "node/node_options.h"
#include "tests/sim/workloads/workload_base.h"

namespace tholos::sim {
namespace {

Topology ThreeTimesThree() {
  Topology topology{
      .places = {},
      .replication = "{'class': 'NetworkTopologyStrategy', 'dc0': 3, 'dc1': 3, 'dc2': 3}"};
  for (int n = 0; n < 9; ++n) topology.places.push_back({base::StrCat("dc", n % 3)});
  return topology;
}

// Node n is in datacenter n % 3, and the clients use datacenter 0.
class LocalLevels : public Workload {
 public:
  explicit LocalLevels(const RunOptions& options) : Workload(options, ThreeTimesThree()) {
    cluster().SetAddresses([this](int n) { return AddressOf(n); });
    cluster().Configure([this](int, node::NodeOptions& node) {
      // Two range reads fit, and a few writes.
      node.coordinator.in_flight_bytes_max = 640 << 10;
      if (has_roles_) node.access = cluster::Access::kPermissions;
      node.seeds = {AddressOf(0), AddressOf(1)};
    });
  }

  RunReport Run() {
    if (!SetUp()) return Finish();
    for (int round = 0; round < 4 && report().violations.empty(); ++round) {
      for (const int datacenter : {1, 2})
        if (auto step = planner().Next(
                "remote", {"slow", "slow", "cut", "deaf", "mute", "dead", "lossy", "well"}))
          Afflict(datacenter, *step);
      if (auto step = planner().Next("local", {"", "", "restart", "move"}))
        RestartAtHome(step->kind == "move", step->random);
      for (int i = 0; i < 6 && report().violations.empty(); ++i) SendRequests();
    }
    if (!report().violations.empty()) return Finish();
    for (const int datacenter : {1, 2}) Mend(datacenter);
    HealingBegins();
    if (AwaitHealed([] { return true; })) AwaitEqualReplicas("rows");
    return Finish();
  }

 private:
  using Level = coordinator::ConsistencyLevel;
  static constexpr absl::Duration kRequestTimeout = absl::Seconds(10);
  // Nothing that crosses a slow link is that quick.
  static constexpr absl::Duration kLatencyMax = absl::Milliseconds(900);

  base::Endpoint AddressOf(int n) { return {base::StrCat("10.0.", moves_[n], ".", n + 1), 7000}; }

  bool SetUp() {
    const bool made = Start() &&
                      CreateTable("rows", "k bigint PRIMARY KEY, v bigint, filler text") &&
                      CreateTable("claims", "k bigint PRIMARY KEY, v bigint") &&
                      CreateTable("counts", "k bigint PRIMARY KEY, v counter") &&
                      Execute("CREATE INDEX ON t.claims (v)") && Execute("CREATE ROLE client") &&
                      Execute("GRANT ALL ON KEYSPACE t TO client");
    simulation().RunFor(absl::Seconds(10));
    has_roles_ = true;
    if (made) RestartAtHome(false, random());
    return made;
  }

  template <typename Action>
  void OnLinksOf(int datacenter, Action action) {
    for (int here = 0; here < 9; here += 3) {
      for (int there = datacenter; there < 9; there += 3) {
        action(cluster().name(here), cluster().name(there));
        action(cluster().name(there), cluster().name(here));
      }
    }
  }

  void Mend(int datacenter) {
    cluster().bottleneck(0, datacenter) = cluster().bottleneck(datacenter, 0) = {};
    OnLinksOf(datacenter, [this](const std::string& from, const std::string& to) {
      cluster().network().Heal(from, to);
      cluster().network().link(from, to).loss = 0;
    });
    for (int n = datacenter; n < 9; n += 3)
      if (!cluster().machine(n).running()) cluster().Boot(n);
  }

  void Afflict(int datacenter, Planner::Step& step) {
    ++report().faults;
    Mend(datacenter);
    if (step.kind == "slow") {
      cluster().bottleneck(0, datacenter).bytes_per_second = 10'000 << step.random.Below(5);
      cluster().bottleneck(datacenter, 0).bytes_per_second = 10'000 << step.random.Below(5);
    }
    if (step.kind == "cut" || step.kind == "deaf") cluster().CutDatacenters(0, datacenter);
    if (step.kind == "cut" || step.kind == "mute") cluster().CutDatacenters(datacenter, 0);
    if (step.kind == "lossy")
      OnLinksOf(datacenter, [this](const std::string& from, const std::string& to) {
        cluster().network().link(from, to).loss = 0.3;
      });
    for (int n = datacenter; n < 9 && step.kind == "dead"; n += 3) cluster().PowerLoss(n);
  }

  // The datacenter is healthy again when its nodes serve and see each other.
  void RestartAtHome(bool moves, base::RandomStream& random) {
    // A crash loses the remote copies that are neither sent nor hints yet, and only repair brings those.
    simulation().RunFor(kRequestTimeout + absl::Seconds(1));
    for (int n = 0; n < 9; n += 3) {
      random.Chance(0.5) ? cluster().PowerLoss(n) : cluster().Kill(n);
      if (moves && random.Chance(0.7)) ++moves_[n];
    }
    for (int n = 0; n < 9; n += 3) cluster().Boot(n);
    Await([this] { return IsHomeUp(); }, absl::Seconds(30), "the restart of the local nodes");
    simulation().RunFor(absl::Seconds(2));
  }

  bool IsHomeUp() {
    for (int a = 0; a < 9; a += 3) {
      for (int b = 0; b < 9; b += 3) {
        if (!cluster().serving(a) || !cluster().serving(b) || cluster().node(a)->awaits_address() ||
            !cluster().node(a)->liveness().IsAlive(cluster().node(b)->id()))
          return false;
      }
    }
    return true;
  }

  void Must(int n, Level level, const std::string& statement,
            std::optional<uint64_t> expected = std::nullopt) {
    if (!report().violations.empty()) return;
    cql::QueryOptions options = AtLevel(level);
    options.serial_consistency = Level::kLocalSerial;
    options.who = cql::auth::Identity::Role("client");
    const base::MonotonicTime began = simulation().now();
    const auto result = cluster().QueryAndWait(n, statement, std::move(options));
    const absl::Duration took = simulation().now() - began;
    const std::string what = base::StrCat(cluster().name(n), " ", statement.substr(0, 70), ": ");
    ++(expected.has_value() ? report().reads : report().acknowledged);
    if (!result.ok()) {
      Violation(base::StrCat("a local request failed: ", what, result.status().message()));
    } else if (took > kLatencyMax) {
      Violation(base::StrCat("a local request was slow: ", what, absl::FormatDuration(took)));
    } else if (expected.has_value() &&
               (RowsOf(*result).rows.size() != 1 || BigintAt(RowsOf(*result), 0, 0) != expected)) {
      Violation(base::StrCat("a local request was wrong: ", what, *expected, " is missing"));
    }
  }

  void SendRequests() {
    using enum Level;
    const uint64_t k = ++rounds_;
    const auto any = [this] { return 3 * static_cast<int>(random().Below(3)); };
    const std::string where = base::StrCat(" WHERE k = ", k);
    for (int i = 0; i < 16; ++i)
      Must(0, i % 2 == 0 ? kLocalOne : kLocalQuorum,
           base::StrCat("UPDATE t.rows SET filler = '", std::string(12'000, 'x'), k,
                        "' WHERE k = 0"));
    Must(any(), kLocalQuorum,
         base::StrCat("BEGIN BATCH UPDATE t.rows SET v = ", k, where,
                      "; UPDATE t.rows SET v = 1 WHERE k = 0; APPLY BATCH"));
    Must(any(), kLocalQuorum, "SELECT v FROM t.rows" + where, k);
    Must(any(), kLocalOne, "SELECT v FROM t.rows LIMIT 3");
    Must(any(), kLocalQuorum, "UPDATE t.counts SET v = v + 1 WHERE k = 0");
    Must(any(), kLocalQuorum, "SELECT v FROM t.counts", k);
    Must(any(), kLocalQuorum, base::StrCat("UPDATE t.claims SET v = ", k, where, " IF v = null"));
    Must(any(), kLocalSerial, "SELECT v FROM t.claims" + where, k);
    Must(any(), kLocalQuorum, base::StrCat("SELECT k FROM t.claims WHERE v = ", k), k);
    Must(any(), kLocalQuorum, "SELECT count(*) FROM t.claims", k);
    simulation().RunFor(absl::Milliseconds(random().Below(2000)));
  }

  std::map<int, int> moves_;
  bool has_roles_ = false;
  uint64_t rounds_ = 0;
};

}  // namespace

RunReport RunLocalLevels(const RunOptions& options) { return LocalLevels(options).Run(); }

}  // namespace tholos::sim
