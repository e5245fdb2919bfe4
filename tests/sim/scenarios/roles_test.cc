// Roles and the need for logins, as facts of the metadata log.
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/errors.h"
#include "cluster/metadata_log.h"
#include "gmock/gmock.h"
#include "node/node_options.h"
#include "ring/features.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

using cluster::Access;
using cql::auth::Identity;
using testing::HasSubstr;

std::vector<Place> InThreeRacks(size_t nodes) {
  std::vector<Place> places(nodes);
  for (size_t n = 0; n < nodes; ++n) places[n].rack = base::StrCat("rack", n % 3);
  return places;
}

// A cluster that enforces permissions, with the table t.t.
class Secured : public CqlStory {
 public:
  explicit Secured(size_t nodes, RunOptions options = {.seed = 3}, uint32_t first_level = 0,
                   Access first_access = Access::kPermissions)
      : CqlStory(InThreeRacks(nodes),
                 "{'class': 'NetworkTopologyStrategy', 'replication_factor': 3}", options),
        level(first_level) {
    cluster().Configure([this](int, node::NodeOptions& of_node) {
      of_node.known_format_level = level;
      of_node.access = access;
      of_node.permissions_by_default = by_default;
    });
    EXPECT_TRUE(Start() && CreateTable("t", "k int PRIMARY KEY"));
    access = first_access;
    for (int n = 0; n < cluster().size(); ++n) Restart(n);
    Pass(5);
  }

  void Pass(double seconds) { simulation().RunFor(absl::Seconds(seconds)); }
  void Restart(int n) {
    cluster().Kill(n);
    EXPECT_TRUE(Boot(n));
  }
  bool Serves(int n) {
    return simulation().RunUntil([&] { return cluster().serving(n); }, absl::Seconds(20)) ==
           base::sim::Simulation::Outcome::kReached;
  }
  cluster::Metadata::Ptr Now() { return NewestMetadata(cluster()); }

  absl::StatusOr<cql::QueryResult> As(Identity who, int n, const std::string& statement) {
    cql::QueryOptions options = AtLevel(Level::kQuorum);
    options.who = std::move(who);
    return cluster().QueryAndWait(n, statement, std::move(options));
  }
  void Admin(int n, const std::string& statement) {
    EXPECT_EQ(As(Identity::Node(), n, statement).status(), absl::OkStatus()) << statement;
  }
  Rows Listed(int n, const std::string& statement) {
    const auto result = As(Identity::Node(), n, statement);
    EXPECT_EQ(result.status(), absl::OkStatus()) << statement;
    return result.ok() ? RowsOf(*result) : Rows();
  }

  // Sends the statement to all nodes at one instant. Returns how many of them refused the role.
  int Refusals(const std::string& role, const std::string& statement) {
    int refused = 0;
    int waiting = 0;
    for (int n = 0; n < cluster().size(); ++n) {
      cql::QueryOptions options = AtLevel(Level::kOne);
      options.who = Identity::Role(role);
      ++waiting;
      cluster().Query(n, statement, options, absl::Seconds(10), [&](const auto& result) {
        const auto error = base::GetRequestError(result.status());
        refused += error.has_value() && error->kind == base::RequestErrorKind::kUnauthorized;
        --waiting;
      });
    }
    EXPECT_TRUE(Await([&] { return waiting == 0; }, absl::Minutes(1), "the answers"));
    return refused;
  }

  uint32_t level = 0;
  bool by_default = false;
  std::optional<Access> access = Access::kOpen;  // of the nodes that start from now on
};

constexpr char kReadOfT[] = "SELECT * FROM t.t WHERE k = 1";

// Returns how many requests were decided by roles that a statement had already replaced.
int LateDecisions(uint64_t seed, const char* bug) {
  constexpr int kNodes = 5;
  const std::vector<std::pair<std::string, std::vector<std::string>>> ways = {
      {"REVOKE SELECT ON t.t FROM app", {"GRANT SELECT ON t.t TO app"}},
      {"REVOKE ALL ON KEYSPACE t FROM app", {"GRANT SELECT ON KEYSPACE t TO app"}},
      {"REVOKE readers FROM app", {"GRANT readers TO app"}},
      {"DROP ROLE team", {"CREATE ROLE team", "GRANT team TO app", "GRANT readers TO team"}},
      {"ALTER ROLE app WITH SUPERUSER = false", {"ALTER ROLE app WITH SUPERUSER = true"}}};
  Secured story(kNodes, {.seed = seed, .faults = {bug}});
  for (const char* statement :
       {"CREATE ROLE app", "CREATE ROLE readers", "GRANT SELECT ON t.t TO readers"})
    story.Admin(0, statement);
  story.cluster().SetLinkFaults({.slow_messages = 0.2, .duplicates = 0.05});
  base::RandomStream random(seed);
  const auto any_node = [&random] { return static_cast<int>(random.Below(kNodes)); };
  int late = 0;
  for (int round = 0; round < 20; ++round) {
    const auto& [revoke, grants] = ways[random.Below(ways.size())];
    for (const std::string& grant : grants) story.Admin(any_node(), grant);
    late += story.Refusals("app", kReadOfT);
    story.Admin(any_node(), revoke);
    late += kNodes - story.Refusals("app", kReadOfT);
  }
  return late;
}

TEST(RolesInTheLog, AChangeIsInForceOnEveryConnectedNodeWhenItReturns) {
  for (uint64_t seed = 1; seed <= 6; ++seed) EXPECT_EQ(LateDecisions(seed, ""), 0) << seed;
  EXPECT_GT(LateDecisions(1, "role_change_not_told"), 0);
}

// Returns how often a node that was down during a REVOKE let the role read, right after its start.
int ReadsAfterAStart(const char* bug) {
  constexpr int kNodes = 6;
  Secured story(kNodes, {.seed = 3, .faults = {bug}});
  story.Admin(0, "CREATE ROLE app");
  int reads = 0;
  for (int n = 1; n < kNodes; ++n) {
    story.Admin(0, "GRANT SELECT ON t.t TO app");
    story.Kill(n);
    // Some have missed so much that they need a snapshot.
    for (int i = 0; i < n % 2 * 120; ++i) story.Admin(0, base::StrCat("CREATE ROLE r", n, "_", i));
    story.Admin(0, "REVOKE SELECT ON t.t FROM app");
    story.cluster().SetLinkFaults({.delay_min = absl::Milliseconds(n * 20)});
    story.cluster().Boot(n);
    EXPECT_TRUE(story.Serves(n));
    reads += kNodes - story.Refusals("app", kReadOfT);
    story.Pass(20);
  }
  return reads;
}

TEST(RolesInTheLog, ANodeThatWasDownServesByTheNewRoles) {
  EXPECT_EQ(ReadsAfterAStart(""), 0);
  EXPECT_GT(ReadsAfterAStart("old_roles_after_start"), 0);
}

TEST(RolesInTheLog, ANodeThatStartsAloneAfterAPowerCutRemembersARevoke) {
  for (int alone = 0; alone < 4; ++alone) {
    Secured story(4);
    story.Admin(0, "CREATE ROLE app");
    story.Admin(0, "GRANT SELECT ON t.t TO app");
    story.Pass(10);
    story.Admin(0, "REVOKE SELECT ON t.t FROM app");
    for (int n = 0; n < 4; ++n) story.cluster().PowerLoss(n);
    story.cluster().Boot(alone);
    ASSERT_TRUE(story.Serves(alone));
    EXPECT_EQ(story.Refusals("app", kReadOfT), 1) << alone;
  }
}

TEST(RolesInTheLog, TheyChangeWhileAnyRackIsDown) {
  Secured story(6);
  for (int rack = 0; rack < 3; ++rack) {
    const int up = (rack + 1) % 3;
    const std::string role = base::StrCat("app", rack);
    story.cluster().Kill(rack);
    story.Kill(rack + 3);
    story.Admin(up, "CREATE ROLE " + role);
    story.Admin(up, "GRANT SELECT ON t.t TO " + role);
    EXPECT_EQ(story.As(Identity::Role(role), up + 3, kReadOfT).status(), absl::OkStatus());
    story.cluster().Boot(rack);
    ASSERT_TRUE(story.Boot(rack + 3));
    EXPECT_EQ(story.Refusals(role, kReadOfT), 0);
  }
}

TEST(RolesInTheLog, GrantsComeAndGoWithTheirTable) {
  Secured story(3);
  story.cluster().SetLinkFaults({.slow_messages = 0.3});
  story.Admin(0, "CREATE ROLE maker");
  story.Admin(0, "GRANT CREATE ON KEYSPACE t TO maker");
  for (int n = 0; n < 3; ++n) {
    EXPECT_TRUE(
        story.As(Identity::Role("maker"), n, "CREATE TABLE t.own (k int PRIMARY KEY)").ok());
    EXPECT_EQ(story.Refusals("maker", "INSERT INTO t.own (k) VALUES (1)"), 0);
    story.Admin(n, "DROP TABLE t.own");
    story.Admin((n + 1) % 3, "CREATE TABLE t.own (k int PRIMARY KEY)");
    EXPECT_EQ(story.Refusals("maker", "SELECT * FROM t.own"), 3);
    story.Admin(n, "DROP TABLE t.own");
  }
}

TEST(RolesInTheLog, OfSixThatCreateOneRoleOneSucceeds) {
  Secured story(3);
  std::vector<std::string> outcomes;
  cql::QueryOptions options;
  options.who = Identity::Node();
  for (int i = 0; i < 6; ++i)
    story.cluster().Query(
        i % 3, "CREATE ROLE x", options, absl::Seconds(10),
        [&](const auto& made) { outcomes.emplace_back(made.status().message()); });
  story.Pass(10);
  EXPECT_THAT(outcomes, testing::Contains("").Times(1));
  EXPECT_THAT(outcomes, testing::Contains(HasSubstr("already exists")).Times(5));
}

TEST(RolesInTheLog, ANodeThatWouldOpenTheClusterDoesNotStart) {
  Secured story(3);
  for (const Access less : {Access::kPasswords, Access::kOpen}) {
    story.access = less;
    story.cluster().Kill(2);
    story.cluster().Boot(2);
    ASSERT_FALSE(story.Serves(2));
    EXPECT_THAT(story.cluster().errors().back(), HasSubstr("tholos logins open"));
    // It hears of the command, although it was down.
    story.cluster().Kill(2);
    story.cluster().machine(0).Spawn([](node::Node* node, Access to) -> base::Task<void> {
      const base::Deadline deadline = base::Loop::Current().clock().Now() + absl::Seconds(10);
      EXPECT_TRUE((co_await node->metadata().Propose(cluster::SetAccess{to, {}}, deadline)).ok());
    }(story.cluster().node(0), less));
    story.Pass(10);
    ASSERT_TRUE(story.Boot(2));
  }
}

TEST(RolesInTheLog, AnUpgradeDoesNotBeginToEnforcePermissionsInSilence) {
  Secured story(3, {.seed = 3}, feature::kRoles.level - 1, Access::kPasswords);
  story.Admin(0, "CREATE ROLE app WITH LOGIN = true");
  story.level = 0;
  story.access = Access::kPermissions;
  story.by_default = true;
  story.cluster().Kill(2);
  story.cluster().Boot(2);
  ASSERT_FALSE(story.Serves(2));
  EXPECT_THAT(story.cluster().errors().back(), HasSubstr("could lock out roles such as app"));
  story.by_default = false;
  EXPECT_TRUE(story.Serves(2));
}

// So many roles that the move takes several entries. The leader dies after the first, and all nodes after the last.
TEST(RolesInTheLog, AnInterruptedMoveOfTheStoredTablesLosesNothing) {
  Secured story(3, {.seed = 3}, feature::kRoles.level - 1);
  for (const char* statement :
       {"CREATE ROLE app WITH LOGIN = true", "CREATE ROLE team", "GRANT team TO app",
        "GRANT SELECT ON t.t TO team", "CREATE SERVICE LEVEL slow WITH shares = 100",
        "ATTACH SERVICE LEVEL slow TO team"})
    story.Admin(0, statement);
  for (int first = 0; first < 1100; first += 20) {
    std::string batch = "BEGIN UNLOGGED BATCH ";
    for (int i = first; i < first + 20; ++i)
      base::StrAppend(&batch, "INSERT INTO system_auth.roles (role) VALUES ('r", i,
                      "'); INSERT INTO system_auth.role_permissions (role, resource, permissions) "
                      "VALUES ('r",
                      i, "', 'data/t', {'MODIFY'}); ");
    story.Admin(0, batch + "APPLY BATCH");
  }
  const auto listings = [&story](int n) {
    std::vector<std::vector<std::vector<data::Value>>> all;
    for (const char* list : {"LIST ROLES", "LIST ROLES OF app", "LIST ALL PERMISSIONS",
                             "LIST ALL SERVICE LEVELS", "LIST ALL ATTACHED SERVICE LEVELS"})
      all.push_back(story.Listed(n, list).rows);
    return all;
  };
  const auto before = listings(0);
  ASSERT_EQ(before[2].size(), 1101);

  story.level = 0;
  story.Restart(0);
  story.Restart(1);
  story.cluster().Kill(2);
  story.cluster().Boot(2);
  ASSERT_TRUE(
      story.Await([&] { return story.Now()->roles->move != 0; }, absl::Minutes(1), "a move"));
  ASSERT_FALSE(story.Now()->roles->in_log);
  int leader = 0;
  while (!story.cluster().node(leader)->metadata().log().is_leader()) ++leader;
  story.cluster().PowerLoss(leader);
  for (int second = 0; second < 60 && !story.Now()->roles->in_log; ++second) {
    EXPECT_EQ(story.Refusals("app", kReadOfT), 0);
    EXPECT_EQ(story.Refusals("r7", kReadOfT), 2);
    story.Pass(0.5);
  }
  ASSERT_TRUE(story.Now()->roles->in_log);
  for (const int n : {(leader + 1) % 3, (leader + 2) % 3}) {
    story.cluster().PowerLoss(n);
    story.cluster().Boot(n);
  }
  ASSERT_TRUE(story.Boot(leader));
  story.Pass(10);
  EXPECT_EQ(story.Now()->schema->FindKeyspace(cluster::kRolesKeyspace), nullptr);
  for (int n = 0; n < 3; ++n) EXPECT_TRUE(listings(n) == before) << n;
  story.Admin(1, "REVOKE team FROM app");
  EXPECT_EQ(story.Refusals("app", kReadOfT), 3);
}

}  // namespace
}  // namespace tholos::sim
