// What needs a whole cluster, and a course of events that chance would not bring about.
#include <algorithm>
#include <set>

#include "base/strings.h"
#include "cluster/metadata_log.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "ring/token_balance.h"
#include "tests/sim/workloads/workload_base.h"

namespace tholos::sim {
namespace {

using coordinator::ConsistencyLevel;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class Story : public Workload {
 public:
  Story(int machines, int first, int copies)
      : Workload({.seed = 3, .is_scenario = true},
                 {.places = std::vector<Place>(static_cast<size_t>(machines)),
                  .first = first,
                  .replication = base::StrCat(
                      "{'class': 'SimpleStrategy', 'replication_factor': ", copies, "}")}) {}
  using Workload::Await, Workload::cluster, Workload::CreateTable, Workload::Execute,
      Workload::report, Workload::simulation, Workload::Start;

  Rows Select(int n, const std::string& statement, ConsistencyLevel level) {
    const auto result = cluster().QueryAndWait(n, statement, AtLevel(level));
    EXPECT_TRUE(result.ok()) << statement << ": " << result.status();
    return result.ok() ? RowsOf(*result) : Rows();
  }
  bool Rests() {
    const cluster::Metadata::Ptr now = NewestMetadata(cluster());
    return cluster().AllUp() && !now->ring_change.has_value() && now->turns.empty() &&
           now->members.size() == cluster().InUse().size();
  }
};

TEST(Stories, ANodeThatWasAwayLongerThanTombstonesStayIsHealed) {
  Story story(3, 3, 3);
  SimCluster& cluster = story.cluster();
  ASSERT_TRUE(story.Start() && story.CreateTable("rows", "k int PRIMARY KEY"));
  ASSERT_TRUE(
      cluster.QueryAndWait(0, "INSERT INTO t.rows (k) VALUES (1)", AtLevel(ConsistencyLevel::kAll))
          .ok());
  cluster.Kill(2);
  story.simulation().RunFor(absl::Seconds(20));
  ASSERT_TRUE(story.Execute("DELETE FROM t.rows WHERE k = 1"));
  story.simulation().RunFor(absl::Seconds(5));
  for (int n = 0; n < cluster.size(); ++n) cluster.wall_clocks().Step(n, absl::Hours(24 * 11));
  story.simulation().RunFor(absl::Seconds(5));
  int compacted = 0;
  for (const int n : {0, 1}) cluster.FlushAndCompact(n, true, [&compacted] { ++compacted; });
  ASSERT_TRUE(story.Await([&] { return compacted == 2; }, absl::Minutes(1), "compactions"));

  cluster.Boot(2);
  ASSERT_TRUE(story.Await([&] { return story.Rests(); }, absl::Minutes(2), "the start"));
  EXPECT_THAT(cluster.errors(), IsEmpty());
  EXPECT_THAT(story.Select(2, "SELECT k FROM t.rows", ConsistencyLevel::kAll).rows, IsEmpty());
}

base::Task<void> ProposeAt(node::Node* node, cluster::Change change) {
  const base::Deadline deadline = base::Loop::Current().clock().Now() + absl::Seconds(10);
  EXPECT_TRUE((co_await node->metadata().Propose(std::move(change), deadline)).ok());
}

TEST(Stories, SharesAreEvenedOutAfterNodesHaveGoneButNotAfterAMoveByHand) {
  Story story(8, 8, 2);
  SimCluster& cluster = story.cluster();
  ASSERT_TRUE(story.Start() && story.CreateTable("rows", "k int PRIMARY KEY"));
  for (int k = 0; k < 200; ++k)
    ASSERT_TRUE(story.Execute(base::StrCat("INSERT INTO t.rows (k) VALUES (", k, ")")));
  const auto spread = [&] {
    const ring::ClusterState::Ptr state = NewestMetadata(cluster)->State();
    std::multiset<double> shares;
    for (const auto& [id, node] : state->nodes()) shares.insert(*state->Ownership("t", id));
    return *shares.rbegin() / *shares.begin() - 1;
  };
  const auto propose = [&](cluster::Change change) {
    cluster.machine(0).Spawn(ProposeAt(cluster.node(0), std::move(change)));
    story.simulation().RunFor(absl::Seconds(30));
    EXPECT_TRUE(story.Await([&] { return story.Rests(); }, absl::Minutes(1), "rest"));
  };
  story.simulation().RunFor(absl::Seconds(20));

  cluster::Metadata::Ptr now = NewestMetadata(cluster);
  propose(cluster::Move{now->members_epoch, {{*MemberOf(*now, 1), {1, 2, 3}}}});
  EXPECT_GT(spread(), 1) << "tokens that somebody chose stay";
  propose(cluster::Leave{.node = *MemberOf(*now, 1), .in_turn = true});
  EXPECT_LE(spread(), ring::kSpreadMax);
  for (const int n : {7, 6, 5}) {
    propose(cluster::Leave{.node = *MemberOf(*now, n), .in_turn = true});
    EXPECT_LE(spread(), ring::kSpreadMax) << "without node " << n;
  }
  EXPECT_EQ(story.Select(0, "SELECT k FROM t.rows", ConsistencyLevel::kOne).rows.size(), 200);
}

TEST(Stories, ASearchByAVectorAsksEachNodeOnceAndGoesOnWithoutOne) {
  Story story(6, 0, 3);
  SimCluster& cluster = story.cluster();
  ASSERT_TRUE(story.Start() &&
              story.CreateTable("points", "k int PRIMARY KEY, v vector<float, 2>"));
  ASSERT_TRUE(
      story.Execute("CREATE CUSTOM INDEX ON t.points (v) USING 'sai' "
                    "WITH OPTIONS = {'similarity_function': 'euclidean'}"));
  story.simulation().RunFor(absl::Seconds(5));
  const auto nearest = [&](ConsistencyLevel level) {
    std::vector<int> keys;
    const Rows found =
        story.Select(0, "SELECT k FROM t.points ORDER BY v ANN OF [40.2, 1] LIMIT 5", level);
    for (const auto& row : found.rows) keys.push_back(data::DecodeInt(*row[0]));
    return keys;
  };
  const auto searches = [&] {
    std::vector<uint64_t> counts;
    for (const int n : cluster.InUse())
      counts.push_back(cluster.Counter(n, "tholos_storage_reads_total"));
    return counts;
  };
  constexpr ConsistencyLevel kLevels[] = {ConsistencyLevel::kOne, ConsistencyLevel::kQuorum,
                                          ConsistencyLevel::kAll};
  // While there are no rows to read, the reads of a node are the searches of its two shards.
  for (const ConsistencyLevel level : kLevels) {
    const std::vector<uint64_t> before = searches();
    EXPECT_THAT(nearest(level), IsEmpty());
    const std::vector<uint64_t> after = searches();
    EXPECT_NE(after, before);
    for (size_t n = 0; n < after.size(); ++n) EXPECT_LE(after[n] - before[n], 2) << "node " << n;
  }
  for (int k = 0; k < 100; ++k) {
    ASSERT_TRUE(
        story.Execute(base::StrCat("INSERT INTO t.points (k, v) VALUES (", k, ", [", k, ", 1])")));
  }
  story.simulation().RunFor(absl::Seconds(5));
  const std::vector<int> expected = {40, 41, 39, 42, 38};
  for (const ConsistencyLevel level : kLevels) EXPECT_EQ(nearest(level), expected);
  cluster.Kill(3);
  EXPECT_EQ(nearest(ConsistencyLevel::kQuorum), expected) << "before anybody knows";
}

}  // namespace
}  // namespace tholos::sim
