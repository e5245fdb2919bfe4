// What Paxos does with the state that crashed proposers leave behind. The tests put that state on the
// replicas directly.
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coordinator/decide/proposal.h"
#include "coordinator/testing/test_cluster.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::coordinator {
namespace {

using ShownRows = std::vector<std::string>;

// Three replicas, and the partition "p".
class PaxosCluster : public TestCluster {
 public:
  explicit PaxosCluster(const base::SeededBugs& faults = {}, uint64_t seed = 1)
      : TestCluster({.seed = seed, .coordinator = {.faults = faults}}) {}
  explicit PaxosCluster(TestClusterOptions options) : TestCluster(std::move(options)) {}

  data::Timestamp Now() { return sim_node(0).clock().WallMicros(); }
  void Pass(absl::Duration time) {
    RunFor(absl::Seconds(1));
    for (const int node : {0, 1, 2}) sim_node(node).clock().StepWall(time);
  }

  replica::DecisionPlace Place() const {
    const auto decisions = state()->schema().FindTable(kKeyspace, replica::kDecisionsTable);
    return {decisions->id, kTable, data::DecoratedKey::Of("p")};
  }
  void Accept(int node, data::Timestamp ballot, const Proposal& proposal) {
    Apply(node, replica::MakeLastingProposal(Place(), ballot, Encode(proposal)));
  }
  void AcceptWrite(int node, data::Timestamp ballot, const data::Mutation& write) {
    Accept(node, ballot, {.recent = {ballot}, .write = replica::Write::Again(write).body});
  }
  std::string ProposalOn(int node) {
    const int64_t now = now_seconds(node);
    const data::ReadResult found = ReadReplica(node, replica::ReadDecision(Place(), {}, now));
    return replica::DecisionOf(Place(), found, now).proposal;
  }

  // The first of `nodes` coordinates, and only they are believed alive.
  absl::StatusOr<ReadPage> ReadThrough(const std::vector<int>& nodes) {
    SetAlive(nodes);
    return Read(nodes.front(), ReadAll("p"), ConsistencyLevel::kSerial);
  }

  // Starts a task on node 0. The result is there once the task has ended.
  template <typename Function>
  auto Start(Function start) {
    using Result = typename std::invoke_result_t<Function>::value_type;
    auto result = std::make_shared<std::optional<Result>>();
    base::Loop& shard = sim_node(0).executor().shard(0);
    shard.Post([&shard, start, result] {
      base::SpawnDetached(shard, internal::AwaitInto<Result>(start(), result));
    });
    return result;
  }
  template <typename Result>
  Result Await(const std::shared_ptr<std::optional<Result>>& result) {
    THOLOS_CHECK(RunUntil([&] { return result->has_value(); }, absl::Minutes(1)));
    return result->value();
  }

  // Writes p/c=v through node 0. `before_accept` runs between the two rounds of each ballot.
  auto StartInsert(ConsistencyLevel level, const std::function<void()>& before_accept = nullptr,
                   ConsistencyLevel serial = ConsistencyLevel::kSerial) {
    const Conditional insert{
        .read = ReadAll("p"),
        .decide = [before_accept](const data::Partition&, data::Timestamp timestamp)
            -> absl::StatusOr<std::optional<data::Mutation>> {
          if (before_accept != nullptr) before_accept();
          return PutRow("p", "c", timestamp, "v");
        },
        .serial = serial};
    const RequestOptions options{level, sim_node(0).clock().Now() + absl::Seconds(2)};
    return Start([this, insert, options] { return coordinator(0).Decide(insert, options); });
  }

  // The same ring at epoch 2, where replicas refuse what was planned before.
  ring::ClusterState::Ptr NextEpoch(data::Schema::Ptr schema) const {
    const ring::ClusterState::Ptr now = state();
    std::vector<ring::NodeInfo> nodes;
    for (const auto& [id, node] : now->nodes()) nodes.push_back(node);
    return ring::ClusterState::Make(2, std::move(nodes), std::move(schema), {.epoch = 2});
  }
};

bool IsTimeoutOfCas(const absl::Status& status) {
  const auto error = base::GetRequestError(status);
  return error.has_value() && error->kind == base::RequestErrorKind::kTimeout &&
         error->write_type == "CAS";
}

// A variant of CASSANDRA-12126: a minority's empty proposal hides another minority's open one.
TEST(PaxosRecoveryTest, WhatASerialReadDidNotSeeNeverAppears) {
  const auto appearances = [](const base::SeededBugs& faults) {
    int count = 0;
    for (uint64_t seed = 1; seed <= 20; ++seed) {
      PaxosCluster cluster(faults, seed);
      const data::Timestamp ballot = cluster.Now() - 1'000'000;
      cluster.AcceptWrite(2, ballot, PutRow("p", "c", ballot, "v"));
      cluster.Accept(0, ballot + 1, {.settled = true});
      const ShownRows first = Show(cluster.ReadThrough({0, 1, 2}));
      count += Show(cluster.ReadThrough({1, 2})) != first ? 1 : 0;
    }
    return count;
  };
  EXPECT_EQ(appearances({}), 0);
  EXPECT_GT(appearances({"serial_read_unsettled"}), 0);
}

TEST(PaxosRecoveryTest, ASerialReadShowsAStateThatThePartitionHad) {
  const auto read_during_two_writes = [](const base::SeededBugs& faults) {
    PaxosCluster cluster(faults);
    cluster.SetAlive({0, 1});
    cluster.faults(1).read_delay = absl::Milliseconds(500);
    const base::Deadline deadline = cluster.sim_node(0).clock().Now() + absl::Seconds(20);
    const auto page = cluster.Start([&cluster, deadline] {
      return cluster.coordinator(0).Read(ReadAll("p"), {ConsistencyLevel::kSerial, deadline});
    });
    EXPECT_TRUE(cluster.RunUntil(
        [&] { return cluster.network().traffic().contains(rpc::Verb::kReadDigest); },
        absl::Seconds(5)));
    // Node 0 has answered the read, and node 1 has not. It misses x and commits y.
    cluster.RunFor(absl::Milliseconds(50));
    const data::Timestamp x = cluster.Now();
    const data::Timestamp y = x + 1;
    for (const int node : {0, 2}) cluster.Apply(node, PutRow("p", "x", x, "1"));
    for (const int node : {1, 2}) {
      cluster.AcceptWrite(node, y, PutRow("p", "y", y, "2"));
      cluster.Apply(node, PutRow("p", "y", y, "2"));
    }
    return Show(cluster.Await(page));
  };
  EXPECT_EQ(read_during_two_writes({}), (ShownRows{"p/x=1", "p/y=2"}));
  EXPECT_EQ(read_during_two_writes({"serial_read_unchecked"}), ShownRows{"p/y=2"});
}

TEST(PaxosRecoveryTest, ASerialReadTimesOutAsARead) {
  PaxosCluster cluster;
  cluster.network().Isolate(cluster.Name(0));
  const auto error = base::GetRequestError(cluster.ReadThrough({0, 1, 2}).status());
  EXPECT_TRUE(error.has_value() && error->kind == base::RequestErrorKind::kTimeout &&
              !error->write);
}

// The proposer died when one replica had committed.
TEST(PaxosRecoveryTest, AnOldProposalIsStillCommitted) {
  const auto reads = [](const base::SeededBugs& faults) {
    PaxosCluster cluster(faults);
    const data::Timestamp ballot = cluster.Now();
    for (const int node : {0, 2}) cluster.AcceptWrite(node, ballot, PutRow("p", "c", ballot, "v"));
    cluster.Apply(2, PutRow("p", "c", ballot, "v"));
    cluster.Pass(absl::Hours(13));
    const ShownRows first = Show(cluster.ReadThrough({0, 1}));
    return std::pair(first, Show(cluster.ReadThrough({1, 2})));
  };
  const ShownRows row{"p/c=v"};
  EXPECT_EQ(reads({}), std::pair(row, row));
  EXPECT_EQ(reads({"old_proposals_ignored"}), std::pair(ShownRows(), row));
}

// If no replica has the row, it may have been deleted, and the tombstone purged.
TEST(PaxosRecoveryTest, BeyondTheGracePeriodTheRowsOfAllReplicasDecide) {
  for (const bool committed : {false, true}) {
    PaxosCluster cluster;
    const data::Timestamp ballot = cluster.Now();
    for (const int node : {0, 2}) cluster.AcceptWrite(node, ballot, PutRow("p", "c", ballot, "v"));
    if (committed) cluster.Apply(2, PutRow("p", "c", ballot, "v"));
    cluster.Pass(absl::Hours(11 * 24));
    EXPECT_TRUE(absl::IsUnavailable(cluster.ReadThrough({0, 1}).status()));
    const ShownRows expected = committed ? ShownRows{"p/c=v"} : ShownRows();
    for (const std::vector<int>& nodes : {std::vector{0, 1, 2}, {0, 1}, {1, 2}})
      EXPECT_EQ(Show(cluster.ReadThrough(nodes)), expected);
  }
}

TEST(PaxosRecoveryTest, ACommitLeavesHintsOnlyIfAReplicaHasIt) {
  for (const bool applied_here : {false, true}) {
    PaxosCluster cluster;
    cluster.network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      return sent.verb == rpc::Verb::kWrite ? absl::InfiniteDuration() : absl::ZeroDuration();
    });
    const auto fail_here = [&] {
      if (!applied_here) cluster.faults(0).apply_error = absl::UnavailableError("disk");
    };
    EXPECT_FALSE(cluster.Await(cluster.StartInsert(ConsistencyLevel::kQuorum, fail_here)).ok());
    ASSERT_FALSE(cluster.ProposalOn(2).empty());
    cluster.RunFor(absl::Minutes(2));
    EXPECT_EQ(cluster.HasRow(2, "p", "c"), applied_here);
  }
}

// The row was committed and deleted, its tombstone is purged, and no acceptor has learned of the commit.
TEST(PaxosRecoveryTest, AShortGracePeriodEndsAProposalOnceItsProposerIsGone) {
  const auto read_after = [](absl::Duration age) {
    PaxosCluster cluster(TestClusterOptions{.table_options = {{"gc_grace_seconds", "60"}}});
    const data::Timestamp ballot = cluster.Now();
    for (const int node : {0, 1, 2})
      cluster.AcceptWrite(node, ballot, PutRow("p", "c", ballot, "v"));
    cluster.Pass(age);
    return Show(cluster.ReadThrough({0, 1, 2}));
  };
  EXPECT_EQ(read_after(absl::Minutes(4)), ShownRows{"p/c=v"});
  EXPECT_EQ(read_after(absl::Minutes(6)), ShownRows());
}

TEST(PaxosRecoveryTest, StateExpiresOnlyWhenAllReplicasHaveIt) {
  PaxosCluster cluster;
  const data::Timestamp ballot = cluster.Now() - 1'000'000;
  cluster.AcceptWrite(2, ballot, PutRow("p", "c", ballot, "old"));
  EXPECT_EQ(Show(cluster.ReadThrough({0, 1})), ShownRows());
  cluster.Pass(absl::Hours(5 * 24));
  for (const int node : {0, 1}) EXPECT_NE(cluster.ProposalOn(node), "");
  EXPECT_EQ(Show(cluster.ReadThrough({1, 2})), ShownRows());

  cluster.SetAlive({0, 1, 2});
  EXPECT_TRUE(cluster.Await(cluster.StartInsert(ConsistencyLevel::kQuorum)).ok());
  cluster.Pass(replica::kKept);
  for (const int node : {0, 1, 2}) EXPECT_EQ(cluster.ProposalOn(node), "");
}

// The table is truncated or dropped at any moment of a conditional write.
TEST(PaxosRecoveryTest, AProposalThatMayBeAcceptedEndsAsATimeout) {
  const auto false_refusals = [](const base::SeededBugs& faults, bool drop) {
    int count = 0;
    for (int step = 0; step < 40; ++step) {
      PaxosCluster cluster(faults);
      const data::Schema::Ptr before = cluster.state()->schema_ptr();
      const auto truncated = std::make_shared<const data::Schema>(
          drop ? *before->WithoutTable(TestCluster::kKeyspace, "t", 4)
               : *before->WithTruncatedTable(TestCluster::kKeyspace, "t", 4));
      const auto insert = cluster.StartInsert(ConsistencyLevel::kQuorum);
      cluster.RunFor(step * absl::Microseconds(200));
      cluster.Become(cluster.NextEpoch(truncated), {0, 1, 2});
      const absl::Status status = cluster.Await(insert).status();
      if (status.ok() || IsTimeoutOfCas(status)) continue;
      cluster.RunFor(absl::Seconds(1));
      for (const int node : {0, 1, 2}) count += cluster.ProposalOn(node).empty() ? 0 : 1;
    }
    return count;
  };
  for (const bool drop : {false, true}) EXPECT_EQ(false_refusals({}, drop), 0);
  EXPECT_GT(false_refusals({"doubts_as_refusals"}, /*drop=*/true), 0);
}

// The proposer alone accepts, and then cannot record the timestamp of its next ballot.
TEST(PaxosRecoveryTest, OverloadedIsNotReportedForAProposalInDoubt) {
  PaxosCluster cluster;
  const auto insert = cluster.StartInsert(ConsistencyLevel::kQuorum, [&cluster] {
    cluster.Become(cluster.NextEpoch(cluster.state()->schema_ptr()), {1, 2});
    cluster.faults(0).apply_error = absl::InternalError("the disk has failed");
    cluster.sim_node(0).clock().StepWall(absl::Minutes(1));
  });
  const absl::Status status = cluster.Await(insert).status();
  EXPECT_TRUE(status.ok() || IsTimeoutOfCas(status)) << status;
}

// The first accept round fails, and the next ballot finds the proposal and commits it.
TEST(PaxosRecoveryTest, ARecoveredProposalIsCommittedAtTheRequestedLevel) {
  PaxosCluster cluster;
  cluster.faults(2).apply_delay = absl::Milliseconds(300);
  const auto insert = cluster.StartInsert(ConsistencyLevel::kAll, [&cluster] {
    cluster.Become(cluster.NextEpoch(cluster.state()->schema_ptr()), {1, 2});
  });
  EXPECT_TRUE(cluster.Await(insert).ok());
  EXPECT_TRUE(cluster.HasRow(2, "p", "c"));
}

// A counter may go to another shard when it is evaluated again, and uuid() gives another value.
TEST(PaxosRecoveryTest, TheRequestedLevelGetsTheChosenWriteAndNoLaterEvaluation) {
  int confirmed = 0;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    PaxosCluster cluster({}, seed);
    // An open proposal rules out the ballot without a prepare round.
    const data::Timestamp earlier = cluster.Now() - 1'000'000;
    cluster.AcceptWrite(0, earlier, PutRow("p", "open", earlier, "v"));
    int evaluations = 0;
    const Conditional insert{
        .read = ReadAll("p"),
        .decide = [&](const data::Partition&,
                      data::Timestamp timestamp) -> absl::StatusOr<std::optional<data::Mutation>> {
          if (++evaluations == 1)
            cluster.Become(cluster.NextEpoch(cluster.state()->schema_ptr()), {1, 2});
          return PutRow("p", "c" + std::to_string(evaluations), timestamp, "v");
        }};
    const RequestOptions options{ConsistencyLevel::kAll,
                                 cluster.sim_node(0).clock().Now() + absl::Seconds(2)};
    const auto decide = [&] { return cluster.coordinator(0).Decide(insert, options); };
    EXPECT_TRUE(cluster.Await(cluster.Start(decide)).ok());
    EXPECT_NE(cluster.HasRow(2, "p", "c1"), cluster.HasRow(2, "p", "c2")) << seed;
    confirmed += evaluations > 1 && cluster.HasRow(2, "p", "c1") ? 1 : 0;
  }
  EXPECT_GT(confirmed, 0);
}

TEST(PaxosRecoveryTest, ALevelThatCannotBeMetIsUnavailableBeforeAnyProposal) {
  for (const ConsistencyLevel level : {ConsistencyLevel::kAll, ConsistencyLevel::kThree}) {
    PaxosCluster cluster;
    cluster.SetAlive({0, 1});
    EXPECT_TRUE(absl::IsUnavailable(cluster.Await(cluster.StartInsert(level)).status()));
    for (const int node : {0, 1}) EXPECT_EQ(cluster.ProposalOn(node), "");
  }
}

TEST(PaxosRecoveryTest, LocalOneWaitsForALocalReplica) {
  PaxosCluster cluster(TestClusterOptions{
      .datacenters = {"dc1", "dc2", "dc2"},
      .replication = {{"class", "NetworkTopologyStrategy"}, {"dc1", "1"}, {"dc2", "2"}}});
  cluster.faults(0).apply_delay = absl::Milliseconds(300);
  EXPECT_TRUE(cluster.Await(cluster.StartInsert(ConsistencyLevel::kLocalOne)).ok());
  EXPECT_TRUE(cluster.HasRow(0, "p", "c"));
}

TEST(PaxosRecoveryTest, LocalSerialLeavesOtherDatacentersProposalsAlone) {
  PaxosCluster cluster(TestClusterOptions{
      .datacenters = {"dc1", "dc2", "dc2"},
      .replication = {{"class", "NetworkTopologyStrategy"}, {"dc1", "1"}, {"dc2", "2"}}});
  const data::Timestamp ballot = cluster.Now() - 1'000'000;
  for (const int node : {1, 2}) cluster.AcceptWrite(node, ballot, PutRow("p", "b", ballot, "v"));
  const auto insert =
      cluster.StartInsert(ConsistencyLevel::kLocalQuorum, nullptr, ConsistencyLevel::kLocalSerial);
  EXPECT_TRUE(cluster.Await(insert).ok());
  cluster.RunFor(absl::Seconds(1));
  EXPECT_EQ(Show(cluster.Read(1, ReadAll("p"), ConsistencyLevel::kLocalSerial)),
            (ShownRows{"p/b=v", "p/c=v"}));
}

}  // namespace
}  // namespace tholos::coordinator
