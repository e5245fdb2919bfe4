// A timestamp that a node makes must not be ahead of a correct clock: a driver's later write would
// lose against it.
#include <gtest/gtest.h>

#include "base/errors.h"
#include "coordinator/testing/test_cluster.h"
#include "data/counter.h"

namespace tholos::coordinator {
namespace {

class ServerTimestamps {
 public:
  explicit ServerTimestamps(TestClusterOptions options = {}) : cluster(std::move(options)) {}

  // Node 2 has the correct clock.
  data::Timestamp In(absl::Duration ahead = {}) {
    return cluster.sim_node(2).clock().WallMicros() + absl::ToInt64Microseconds(ahead);
  }
  absl::StatusOr<data::Timestamp> Next(int node) {
    return cluster.Run(node, [&]() -> base::Task<absl::StatusOr<data::Timestamp>> {
      co_return cluster.coordinator(node).NextTimestamp();
    });
  }
  void WritePlain(int node, const std::string& key) {
    const data::Timestamp timestamp = Next(node).value();
    ASSERT_TRUE(cluster.Write(node, PutRow(key, "c", timestamp, "v"), kLevel).ok());
  }
  void WriteConditional(int node, const std::string& key) {
    Conditional put{.read = ReadAll(key)};
    put.decide = [&](const data::Partition&, data::Timestamp timestamp) {
      return std::optional(PutRow(key, "c", timestamp, "v"));
    };
    ASSERT_TRUE(
        cluster.Run(node, [&] { return cluster.coordinator(node).Decide(put, Options(node)); })
            .ok());
  }
  void Increment(int node, const std::string& key) {
    data::Mutation add{.table = TestCluster::kTable, .update = {data::DecoratedKey::Of(key)}};
    add.update.rows.push_back({.clustering = "c", .cells = {data::EncodeIncrement(0, 0, 1, 1)}});
    ASSERT_TRUE(
        cluster.Run(node, [&] { return cluster.coordinator(node).Count(add, {}, Options(node)); })
            .ok());
  }
  // Returns true if a driver with a correct clock can delete the row now.
  bool Deletes(const std::string& key) {
    EXPECT_TRUE(cluster.Write(2, DeleteRow(key, "c", In()), kLevel).ok());
    return !cluster.HasRow(2, key, "c");
  }
  // These read the row before they write it.
  bool ConditionalWritesAndCountersAreCurrent(int node) {
    const std::string key = std::to_string(++keys_);
    WriteConditional(node, "if" + key);
    Increment(node, "add" + key);
    return Deletes("if" + key) && Deletes("add" + key);
  }
  bool AllAreCurrent(int node) {
    const std::string key = std::to_string(++keys_);
    WritePlain(node, key);
    return Deletes(key) && ConditionalWritesAndCountersAreCurrent(node);
  }
  void Restart(int node) {
    cluster.Kill(node);
    cluster.Boot(node);
  }
  void StepClock(int node, absl::Duration step) { cluster.sim_node(node).clock().StepWall(step); }

  static constexpr ConsistencyLevel kLevel = ConsistencyLevel::kAll;
  TestCluster cluster;

 private:
  RequestOptions Options(int node) {
    return {kLevel, cluster.sim_node(node).clock().Now() + absl::Seconds(2)};
  }
  int keys_ = 0;
};

bool SurvivesAClientThatIsAhead(base::SeededBugs faults) {
  ServerTimestamps test({.coordinator = {.faults = faults}});
  // The write reaches node 1 as a hint, and another one reaches node 0 by read repair.
  test.cluster.SetAlive({0, 2});
  const data::Timestamp ahead = test.In(absl::Minutes(5));
  EXPECT_TRUE(test.cluster.Write(0, PutRow("a", "c", ahead, "v"), ConsistencyLevel::kQuorum).ok());
  test.cluster.SetAlive({0, 1, 2});
  EXPECT_TRUE(test.cluster.RunUntil(
      [&] { return test.cluster.Metric(0, "tholos_hints_bytes") > 0; }, absl::Seconds(5)));
  test.cluster.RunFor(absl::Seconds(30));
  EXPECT_TRUE(test.cluster.HasRow(1, "a", "c"));
  test.cluster.Apply(1, PutRow("b", "c", ahead, "v"));
  EXPECT_TRUE(test.cluster.Read(2, ReadAll("b"), ConsistencyLevel::kAll).ok());
  EXPECT_TRUE(test.cluster.Read(1, ReadAll("b"), ConsistencyLevel::kOne).ok());
  test.WriteConditional(1, "a");
  return test.AllAreCurrent(0) && test.AllAreCurrent(1) && test.AllAreCurrent(2);
}

TEST(TimestampsTest, AClientsTimestampMovesNoClock) {
  EXPECT_TRUE(SurvivesAClientThatIsAhead({}));
  EXPECT_FALSE(SurvivesAClientThatIsAhead({"clients_move_clock"}));
}

TEST(TimestampsTest, AClientsTimestampStaysInItsRow) {
  ServerTimestamps test;
  const data::Timestamp ahead = test.In(absl::Minutes(5));
  ASSERT_TRUE(test.cluster.Write(0, PutRow("p", "other", ahead, "v"), test.kLevel).ok());
  ASSERT_TRUE(test.cluster.Write(0, PutStatic("p", ahead, "v"), test.kLevel).ok());
  test.WriteConditional(1, "p");
  EXPECT_TRUE(test.Deletes("p"));
  // In its own row a conditional write still wins.
  ASSERT_TRUE(test.cluster.Write(0, PutRow("q", "c", ahead, "z"), test.kLevel).ok());
  test.WriteConditional(1, "q");
  EXPECT_EQ(Show(test.cluster.Read(0, ReadAll("q"), test.kLevel))[0], "q/c=v");
}

TEST(TimestampsTest, QuickRestartsPutNothingAhead) {
  ServerTimestamps test;
  for (int restart = 0; restart < 5; ++restart) {
    ASSERT_TRUE(test.AllAreCurrent(2)) << restart;
    test.Restart(2);
  }
}

TEST(TimestampsTest, AFastClockRaisesNoBallotsAndCountersOfOtherPartitions) {
  ServerTimestamps test;
  test.StepClock(0, absl::Seconds(5));
  test.WriteConditional(0, "p");
  test.WriteConditional(2, "p");
  EXPECT_TRUE(test.ConditionalWritesAndCountersAreCurrent(2));
}

TEST(TimestampsTest, AWrongClockThatGaveNoTimestampsLeavesNoTrace) {
  ServerTimestamps test;
  test.StepClock(0, absl::Minutes(30));
  test.Restart(0);
  test.cluster.SetSkew(0, absl::Minutes(30));
  EXPECT_TRUE(test.cluster.Write(0, PutRow("p", "c", test.In(), "v"), test.kLevel).ok());
  EXPECT_TRUE(test.cluster.Read(0, ReadAll("q"), ConsistencyLevel::kSerial).ok());
  test.cluster.RunFor(absl::Seconds(3));
  test.StepClock(0, -absl::Minutes(30));
  test.Restart(0);
  test.cluster.RunFor(absl::Milliseconds(100));
  EXPECT_TRUE(test.AllAreCurrent(0));
  test.WriteConditional(2, "q");
  EXPECT_TRUE(test.Deletes("q"));
}

TEST(TimestampsTest, ACorrectedNodeRefusesItsOldTimestampsUntilTheClockCatchesUp) {
  ServerTimestamps test;
  test.StepClock(0, absl::Minutes(2));
  test.WritePlain(0, "p");
  test.Increment(0, "n");
  const data::Timestamp wrong = test.Next(0).value();
  test.StepClock(0, -absl::Minutes(2));
  EXPECT_TRUE(test.ConditionalWritesAndCountersAreCurrent(0));
  test.cluster.SetSkew(0, absl::ZeroDuration(), /*confirmed=*/true);
  const auto refusal = base::GetRequestError(test.Next(0).status());
  ASSERT_TRUE(refusal.has_value());
  EXPECT_EQ(refusal->kind, base::RequestErrorKind::kOverloaded);
  test.cluster.RunFor(absl::Seconds(115));
  EXPECT_GT(test.Next(0).value(), wrong);
}

TEST(TimestampsTest, AWrongDateIsGivenUpOnlyIfThePeersConfirmTheClock) {
  ServerTimestamps test;
  const absl::Duration year = absl::Hours(24 * 365);
  test.StepClock(0, year);
  test.WritePlain(0, "p");
  test.StepClock(0, -year);
  test.cluster.RunFor(2 * TimestampCeiling::kLeadLasting);
  EXPECT_GT(test.Next(0).value(), test.In(year / 2));
  test.cluster.SetSkew(0, absl::ZeroDuration(), /*confirmed=*/true);
  test.cluster.RunFor(2 * TimestampCeiling::kLeadLasting);
  EXPECT_TRUE(test.AllAreCurrent(0));
  test.Restart(0);
  EXPECT_TRUE(test.AllAreCurrent(0));
}

}  // namespace
}  // namespace tholos::coordinator
