#include "coordinator/count/count.h"

#include <gtest/gtest.h>

#include "base/async/when_all.h"
#include "base/errors.h"
#include "coordinator/count/outcome.h"
#include "coordinator/testing/test_cluster.h"
#include "data/counter.h"

namespace tholos::coordinator {
namespace {

using base::RequestErrorKind;
using enum ConsistencyLevel;

data::Mutation Add(const std::string& key, int64_t delta) {
  data::Mutation mutation{.table = TestCluster::kTable,
                          .update = {.key = data::DecoratedKey::Of(key)}};
  data::Row& row = mutation.update.rows.emplace_back(data::Row{.clustering = "c"});
  row.cells = {data::EncodeIncrement(0, 0, delta, 1)};
  return mutation;
}

absl::Status Count(TestCluster& cluster, int node, data::Mutation mutation, ConsistencyLevel level,
                   std::optional<base::Uuid> request = {}) {
  return cluster.Run(node, [&] {
    return cluster.coordinator(node).Count(
        std::move(mutation), request,
        {.consistency = level,
         .deadline = cluster.sim_node(node).clock().Now() + absl::Seconds(2)});
  });
}

std::optional<int64_t> CountIn(const std::vector<data::Partition>& partitions) {
  if (partitions.empty() || partitions[0].rows.empty()) return std::nullopt;
  return data::CounterValue(partitions[0].rows[0].CellsOf(0)).value();
}

std::optional<int64_t> ReadCount(TestCluster& cluster, int node, const std::string& key) {
  const auto page = cluster.Read(node, ReadAll(key), kQuorum);
  EXPECT_TRUE(page.ok()) << page.status();
  return CountIn(page->partitions);
}

// Its kind and write type.
std::string Outcome(const absl::Status& status) {
  if (status.ok()) return "ok";
  const auto error = base::GetRequestError(status);
  if (!error) return status.ToString();
  return absl::StrCat(std::string(base::RequestErrorKindName(error->kind)), " ", error->write_type);
}

TEST(CountTest, EveryNodeCounts) {
  TestCluster cluster({.nodes = 5});
  EXPECT_EQ(ReadCount(cluster, 0, "p"), std::nullopt);
  int64_t sum = 0;
  for (int i = 0; i < 20; ++i) {
    const int64_t delta = i % 3 == 0 ? -i : i;
    ASSERT_TRUE(Count(cluster, i % 5, Add("p", delta), i % 2 == 0 ? kQuorum : kAll).ok());
    sum += delta;
    EXPECT_EQ(ReadCount(cluster, (i + 1) % 5, "p"), sum);
  }
}

// Those that wait are counted by few writes: one sync serves many.
TEST(CountTest, AHotCounterIsCountedInRounds) {
  TestCluster cluster({.nodes = 4});
  constexpr int kIncrements = 500;
  for (const int node : {0, 3}) {
    const std::string key = absl::StrCat("p", node);
    const auto outcome = cluster.Run(node, [&]() -> base::Task<absl::Status> {
      const base::Deadline deadline = cluster.sim_node(node).clock().Now() + absl::Seconds(2);
      std::vector<base::Task<absl::Status>> counting;
      for (int i = 0; i < kIncrements; ++i)
        counting.push_back(cluster.coordinator(node).Count(
            Add(key, i), std::nullopt, {.consistency = kQuorum, .deadline = deadline}));
      absl::Status all;
      for (const absl::Status& one : co_await base::WhenAll(std::move(counting))) all.Update(one);
      co_return all;
    });
    EXPECT_TRUE(outcome.ok()) << outcome;
    EXPECT_EQ(ReadCount(cluster, 1, key), kIncrements * (kIncrements - 1) / 2);
  }
  double writes = 0;
  for (int node = 0; node < 4; ++node)
    writes += cluster.Metric(node, "tholos_storage_writes_total");
  EXPECT_GT(writes, 0);
  EXPECT_LT(writes, kIncrements);
}

TEST(CountTest, UnavailableMeansNothingWasCounted) {
  TestCluster cluster({.nodes = 4});
  cluster.SetAlive({0, 3});
  for (const int node : {0, 3}) {
    EXPECT_EQ(Outcome(Count(cluster, node, Add("p", 1), kQuorum)), "unavailable ");
    EXPECT_EQ(Outcome(Count(cluster, node, Add("p", 1), kAny)), "invalid ");
  }
  cluster.SetAlive({0, 1, 2, 3});
  EXPECT_EQ(ReadCount(cluster, 0, "p"), std::nullopt);
}

TEST(CountTest, SilentReplicasLeaveItOpenAndGetHints) {
  TestCluster cluster;
  // The first increment of a process asks the peers for the cut.
  ASSERT_TRUE(Count(cluster, 0, Add("other", 1), kAll).ok());
  cluster.network().Isolate("n1");
  cluster.network().Isolate("n2");
  EXPECT_EQ(Outcome(Count(cluster, 0, Add("p", 5), kQuorum)), "timeout COUNTER");
  EXPECT_EQ(Outcome(Count(cluster, 0, Add("p", 2), kOne)), "ok");
  cluster.network().HealAll();
  EXPECT_TRUE(cluster.RunUntil(
      [&] { return CountIn(cluster.ReadReplica(2, ReadAll("p")).partitions) == 7; },
      absl::Minutes(2)));
}

TEST(CountTest, NothingIsCountedForAQuorumBeforeAPeerHasConfirmedTheCut) {
  TestCluster cluster;
  cluster.network().Isolate("n0");
  EXPECT_FALSE(Count(cluster, 0, Add("p", 5), kQuorum).ok());
  EXPECT_EQ(Outcome(Count(cluster, 0, Add("p", 2), kOne)), "ok");
  EXPECT_EQ(CountIn(cluster.ReadReplica(0, ReadAll("p")).partitions), 2);
}

// TRUNCATE takes the table's id away. The statement is run again unless it ends as a timeout.
TEST(CountTest, WhatIsCountedInATableThatGoesEndsAsATimeout) {
  TestCluster cluster;
  ASSERT_TRUE(Count(cluster, 0, Add("p", 1), kAll).ok());
  for (const int node : {1, 2}) cluster.faults(node).apply_error = absl::NotFoundError("no table");
  EXPECT_EQ(Outcome(Count(cluster, 0, Add("p", 1), kQuorum)), "timeout COUNTER");
}

TEST(CountTest, ABatchIsRefusedOnlyIfNoPartMayHaveCounted) {
  const absl::Status moved =
      base::MakeRequestError({.kind = RequestErrorKind::kNotReplica, .epoch = 7}, "moved");
  const absl::Status unknown = UnknownCount(kQuorum, 2, absl::OkStatus());
  for (const absl::Status& gone :
       {absl::NotFoundError("no table"), moved, base::InvalidRequest("no table")}) {
    EXPECT_EQ(JoinCounts(kQuorum, std::vector{gone, base::Overloaded("busy")}), gone);
    EXPECT_EQ(Outcome(JoinCounts(kQuorum, std::vector{gone, absl::OkStatus()})), "timeout COUNTER");
    EXPECT_EQ(Outcome(JoinCounts(kQuorum, std::vector{gone, unknown})), "timeout COUNTER");
  }
}

TEST(CountTest, AMessageThatComesTwiceCountsOnce) {
  TestCluster cluster({.nodes = 4});
  cluster.network().defaults().duplicates = 1;
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(Count(cluster, 3, Add("p", 1), kQuorum).ok());
  EXPECT_EQ(ReadCount(cluster, 0, "p"), 10);
}

// Whether a leader that fell silent has counted is not known: nobody else may count it, too.
TEST(CountTest, ASilentLeaderIsNotReplaced) {
  TestCluster cluster({.nodes = 4});
  // They hear it, and their answers are lost.
  for (const char* node : {"n0", "n1", "n2"}) cluster.network().Cut(node, "n3");
  EXPECT_EQ(Outcome(Count(cluster, 3, Add("p", 5), kOne)), "timeout COUNTER");
  cluster.network().HealAll();
  EXPECT_EQ(ReadCount(cluster, 0, "p"), 5);
}

TEST(CountTest, GoesOnAfterADeletionAndARestart) {
  TestCluster cluster;
  ASSERT_TRUE(Count(cluster, 0, Add("p", 5), kAll).ok());
  const data::Timestamp now = cluster.sim_node(0).clock().WallMicros() + 1'000'000;
  ASSERT_TRUE(cluster.Write(1, DeleteRow("p", "c", now), kAll).ok());
  EXPECT_EQ(ReadCount(cluster, 0, "p"), std::nullopt);
  ASSERT_TRUE(Count(cluster, 0, Add("p", 2), kAll).ok());
  EXPECT_EQ(ReadCount(cluster, 1, "p"), 2);
  cluster.PowerLoss(0);
  cluster.Boot(0);
  ASSERT_TRUE(Count(cluster, 0, Add("p", 1), kAll).ok());
  EXPECT_EQ(ReadCount(cluster, 1, "p"), 3);
}

TEST(CountTest, WhatHasAnIdCountsOnceWhoeverIsAsked) {
  TestCluster cluster({.nodes = 4});
  const auto id = [](uint8_t number) {
    base::Uuid uuid;
    uuid.bytes[15] = number;
    return uuid;
  };
  for (int i = 0; i < 8; ++i) ASSERT_TRUE(Count(cluster, i % 4, Add("p", 3), kQuorum, id(1)).ok());
  ASSERT_TRUE(Count(cluster, 0, Add("p", 4), kQuorum, id(2)).ok());
  ASSERT_TRUE(Count(cluster, 0, Add("p", 10), kQuorum).ok());
  EXPECT_EQ(ReadCount(cluster, 1, "p"), 17);
  // One shard for all requests, one of the leader.
  const auto stored = cluster.ReadReplica(1, ReadAll("p")).partitions;
  EXPECT_EQ(stored.at(0).rows.at(0).cells.size(), 2U);
}

TEST(CountTest, ARetryAtAllReachesTheReplicaThatMissedTheIncrement) {
  TestCluster cluster;
  base::Uuid id;
  id.bytes[15] = 1;
  cluster.faults(2).apply_error = absl::InternalError("the disk has failed");
  ASSERT_TRUE(Count(cluster, 0, Add("p", 3), kQuorum, id).ok());
  cluster.faults(2).apply_error = absl::OkStatus();
  ASSERT_EQ(CountIn(cluster.ReadReplica(2, ReadAll("p")).partitions), std::nullopt);
  ASSERT_EQ(Count(cluster, 0, Add("p", 3), kAll, id), absl::OkStatus());
  EXPECT_EQ(CountIn(cluster.ReadReplica(2, ReadAll("p")).partitions), 3);
}

TEST(CountTest, MessagesAreChecked) {
  const CountMessage original{kLocalQuorum, 77, Add("p", 3)};
  const std::string message = EncodeCount(original);
  const auto decoded = DecodeCount(message);
  ASSERT_TRUE(decoded.ok()) << decoded.status();
  EXPECT_EQ(*decoded, original);
  EXPECT_TRUE(absl::IsDataLoss(DecodeCount("").status()));
  EXPECT_TRUE(absl::IsDataLoss(DecodeCount("\x63" + message.substr(1)).status()));
  EXPECT_TRUE(absl::IsDataLoss(DecodeCount(message.substr(0, message.size() - 1)).status()));
}

}  // namespace
}  // namespace tholos::coordinator
