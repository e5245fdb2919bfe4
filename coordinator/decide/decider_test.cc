#include "coordinator/decide/decider.h"

#include "absl/strings/str_cat.h"
#include "coordinator/testing/test_cluster.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::coordinator {
namespace {

using testing::ElementsAre;

std::string ValueIn(const data::Partition& found, const std::string& clustering) {
  for (const data::Row& row : found.rows) {
    if (row.clustering != clustering) continue;
    const data::Cell* cell = row.Find(0);
    return cell == nullptr ? "" : cell->value;
  }
  return "";
}

// Writes `next` if the row's value is `expected`.
Conditional Change(const std::string& key, const std::string& expected, const std::string& next) {
  return {
      .read = ReadAll(key),
      .decide = [=](const data::Partition& found,
                    data::Timestamp timestamp) -> absl::StatusOr<std::optional<data::Mutation>> {
        if (ValueIn(found, "c") != expected) return std::nullopt;
        return PutRow(key, "c", timestamp, next);
      }};
}

absl::StatusOr<bool> Decide(TestCluster& cluster, int node, Conditional conditional,
                            absl::Duration timeout = absl::Seconds(2)) {
  const base::Deadline deadline = cluster.sim_node(node).clock().Now() + timeout;
  return cluster.Run(node, [&] {
    return cluster.coordinator(node).Decide(std::move(conditional),
                                            {ConsistencyLevel::kQuorum, deadline});
  });
}

TEST(Decider, WritesOnlyIfTheConditionHolds) {
  TestCluster cluster;
  EXPECT_THAT(Decide(cluster, 0, Change("p", "", "a")), absl::StatusOr<bool>(true));
  EXPECT_THAT(Decide(cluster, 1, Change("p", "", "b")), absl::StatusOr<bool>(false));
  EXPECT_THAT(Decide(cluster, 2, Change("p", "a", "c")), absl::StatusOr<bool>(true));
  for (const ConsistencyLevel level : {ConsistencyLevel::kQuorum, ConsistencyLevel::kSerial})
    EXPECT_THAT(Show(cluster.Read(1, ReadAll("p"), level)), ElementsAre("p/c=c"));
}

TEST(Decider, AReplicaThatIsAwayDoesNotMatter) {
  TestCluster cluster;
  cluster.Kill(2);
  cluster.SetAlive({0, 1});
  EXPECT_THAT(Decide(cluster, 0, Change("p", "", "a")), absl::StatusOr<bool>(true));
  cluster.Boot(2);
  cluster.Kill(0);
  cluster.SetAlive({1, 2});
  EXPECT_THAT(Decide(cluster, 2, Change("p", "", "b")), absl::StatusOr<bool>(false));
  EXPECT_THAT(Show(cluster.Read(2, ReadAll("p"), ConsistencyLevel::kSerial)), ElementsAre("p/c=a"));
  cluster.Kill(1);
  cluster.SetAlive({2});
  const auto alone = Decide(cluster, 2, Change("p", "a", "b"));
  EXPECT_EQ(base::GetRequestError(alone.status())->kind, base::RequestErrorKind::kUnavailable);
}

// Many clients of all nodes count up one row: each must see what the one before it has left.
TEST(Decider, ManyWhoCompeteFollowEachOther) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    TestCluster cluster({.seed = seed});
    constexpr int kClients = 30;
    auto results = std::make_shared<std::vector<absl::StatusOr<bool>>>();
    for (int i = 0; i < kClients; ++i) {
      const int node = i % 3;
      base::Loop& loop = cluster.sim_node(node).executor().shard(0);
      loop.Post([&cluster, &loop, node, results] {
        const auto count =
            [](TestCluster* cluster, int node,
               std::shared_ptr<std::vector<absl::StatusOr<bool>>> results) -> base::Task<void> {
          const base::Deadline deadline = cluster->sim_node(node).clock().Now() + absl::Seconds(10);
          Conditional add{.read = ReadAll("p"),
                          .decide = [](const data::Partition& found, data::Timestamp timestamp)
                              -> absl::StatusOr<std::optional<data::Mutation>> {
                            return PutRow("p", "c", timestamp, ValueIn(found, "c") + "x");
                          }};
          results->push_back(co_await cluster->coordinator(node).Decide(
              std::move(add), {ConsistencyLevel::kQuorum, deadline}));
        };
        base::SpawnDetached(loop, count(&cluster, node, results));
      });
    }
    ASSERT_TRUE(cluster.RunUntil([&] { return results->size() == kClients; }, absl::Seconds(20)));
    // The first ballots of two nodes can have the same microsecond, which leaves an outcome unknown.
    size_t unknown = 0;
    for (const auto& result : *results) {
      unknown += result.ok() ? 0 : 1;
      EXPECT_TRUE(result.value_or(absl::IsDeadlineExceeded(result.status()))) << result.status();
    }
    EXPECT_LE(unknown, 2) << "seed " << seed;
    EXPECT_THAT(Show(cluster.Read(1, ReadAll("p"), ConsistencyLevel::kSerial)),
                ElementsAre(::testing::MatchesRegex(
                    absl::StrCat("p/c=x{", kClients - unknown, ",", kClients, "}"))))
        << "seed " << seed;
  }
}

// After an answer was lost: whichever node gets the request again, it is applied once.
TEST(Decider, ARequestThatComesAgainIsNotAppliedAgain) {
  TestCluster cluster;
  const auto append = [](uint8_t request) {
    Conditional add{
        .read = ReadAll("p"),
        .decide = [](const data::Partition& found,
                     data::Timestamp timestamp) -> absl::StatusOr<std::optional<data::Mutation>> {
          return PutRow("p", "c", timestamp, ValueIn(found, "c") + "x");
        }};
    add.request.emplace().bytes[0] = request;
    return add;
  };
  for (const int node : {0, 0, 1, 2})
    EXPECT_THAT(Decide(cluster, node, append(1)), absl::StatusOr<bool>(true));
  EXPECT_THAT(Decide(cluster, 1, append(2)), absl::StatusOr<bool>(true));
  EXPECT_THAT(Show(cluster.Read(1, ReadAll("p"), ConsistencyLevel::kSerial)),
              ElementsAre("p/c=xx"));
  // The coordinator dies at any moment; another one is asked.
  for (int after = 0; after < 40; ++after) {
    TestCluster other;
    const base::Deadline deadline = other.sim_node(0).clock().Now() + absl::Seconds(5);
    base::Loop& shard = other.sim_node(0).executor().shard(0);
    const auto ask = [](TestCluster* other, Conditional add,
                        base::Deadline deadline) -> base::Task<void> {
      (void)co_await other->coordinator(0).Decide(std::move(add),
                                                  {ConsistencyLevel::kQuorum, deadline});
    };
    shard.Post([&] { base::SpawnDetached(shard, ask(&other, append(1), deadline)); });
    other.RunFor(after * absl::Microseconds(200));
    other.Kill(0);
    other.SetAlive({1, 2});
    for (const int node : {1, 2})
      EXPECT_THAT(Decide(other, node, append(1)), absl::StatusOr<bool>(true));
    EXPECT_THAT(Show(other.Read(1, ReadAll("p"), ConsistencyLevel::kSerial)), ElementsAre("p/c=x"))
        << "killed after " << after;
  }
}

TEST(Decider, AnErrorOfTheFunctionEndsItsRequestAlone) {
  TestCluster cluster;
  Conditional wrong{.read = ReadAll("p"),
                    .decide = [](const data::Partition&,
                                 data::Timestamp) -> absl::StatusOr<std::optional<data::Mutation>> {
                      return base::InvalidRequest("no such element");
                    }};
  EXPECT_EQ(Decide(cluster, 0, std::move(wrong)).status().message(), "no such element");
  EXPECT_THAT(Decide(cluster, 0, Change("p", "", "a")), absl::StatusOr<bool>(true));
}

}  // namespace
}  // namespace tholos::coordinator
