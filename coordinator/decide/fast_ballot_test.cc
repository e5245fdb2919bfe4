// Transactions without a prepare round. Node 0 coordinates unless a test says otherwise.
#include "coordinator/decide/fast_ballot.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coordinator/decide/proposal.h"
#include "coordinator/testing/test_cluster.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "rpc/verbs/prepare_accept.h"

namespace tholos::coordinator {
namespace {

using Applied = absl::StatusOr<bool>;

class FastBallotCluster : public TestCluster {
 public:
  using TestCluster::TestCluster;

  using Outcome = std::shared_ptr<std::optional<Applied>>;

  // Inserts the row p/`row` if the partition has `rows` rows.
  Outcome StartInsertIfRows(size_t rows, const std::string& row, int node = 0,
                            std::optional<base::Uuid> request = std::nullopt) {
    const Conditional insert{
        .read = ReadAll("p"),
        .decide = [rows, row](const data::Partition& found, data::Timestamp timestamp)
            -> absl::StatusOr<std::optional<data::Mutation>> {
          if (found.rows.size() != rows) return std::nullopt;
          return PutRow("p", row, timestamp, "v");
        },
        .request = request};
    const RequestOptions options{ConsistencyLevel::kQuorum,
                                 sim_node(node).clock().Now() + absl::Seconds(2)};
    auto outcome = std::make_shared<std::optional<Applied>>();
    base::Loop& shard = sim_node(node).executor().shard(0);
    shard.Post([this, &shard, node, insert, options, outcome] {
      base::SpawnDetached(
          shard, internal::AwaitInto<Applied>(coordinator(node).Decide(insert, options), outcome));
    });
    return outcome;
  }
  Applied Await(const Outcome& outcome) {
    EXPECT_TRUE(RunUntil([&] { return outcome->has_value(); }, absl::Minutes(1)));
    return outcome->value_or(absl::UnknownError("it has not ended"));
  }
  // Also lets the background work end.
  Applied InsertIfRows(size_t rows, const std::string& row, int node = 0) {
    Applied applied = Await(StartInsertIfRows(rows, row, node));
    RunFor(absl::Milliseconds(100));
    return applied;
  }
  // Nodes 1 and 2 have accepted the row p/a, which is not committed.
  void LeaveProposalOpen() {
    const data::Timestamp ballot = SecondAgo();
    const Proposal open{.recent = {ballot},
                        .write = replica::Write::Again(PutRow("p", "a", ballot, "v")).body};
    for (const int node : {1, 2})
      Apply(node, replica::MakeLastingProposal(Place(), ballot, Encode(open)));
  }

  uint64_t Sent(rpc::Verb verb) {
    const auto found = network().traffic().find(verb);
    return found == network().traffic().end() ? 0 : found->second.messages;
  }
  data::Timestamp SecondAgo() { return sim_node(0).clock().WallMicros() - 1'000'000; }
  replica::DecisionPlace Place() const {
    const auto decisions = state()->schema().FindTable(kKeyspace, replica::kDecisionsTable);
    return {decisions->id, kTable, data::DecoratedKey::Of("p")};
  }
  replica::DecisionState StateOn(int node) {
    const int64_t now = now_seconds(node);
    return replica::DecisionOf(Place(), ReadReplica(node, replica::ReadDecision(Place(), {}, now)),
                               now);
  }
  // Loses the messages for which `lost` is true.
  template <typename Predicate>
  void Lose(Predicate lost) {
    network().SetFilter([lost](const rpc::SimNetwork::Sent& sent) {
      return lost(sent) ? absl::InfiniteDuration() : absl::ZeroDuration();
    });
  }
};

TEST(FastBallot, UncontendedTransactionsSendNoPrepareAndNoAccept) {
  FastBallotCluster cluster;
  for (int i = 0; i < 6; ++i)
    EXPECT_EQ(cluster.InsertIfRows(i, std::to_string(i), i % 3), Applied(true));
  EXPECT_EQ(cluster.Sent(rpc::Verb::kPrepare) + cluster.Sent(rpc::Verb::kAccept), 0);
  EXPECT_GT(cluster.Sent(rpc::kPrepareAcceptVerb), 0);
  EXPECT_EQ(Show(cluster.Read(1, ReadAll("p"), ConsistencyLevel::kQuorum)).size(), 6);
}

TEST(FastBallot, TakesTwoRoundTripsAndOneMoreWithARequestId) {
  const auto round_trips = [](std::optional<base::Uuid> request) {
    constexpr absl::Duration kTrip = absl::Milliseconds(100);
    FastBallotCluster cluster;
    cluster.network().SetFilter([=](const rpc::SimNetwork::Sent&) { return kTrip / 2; });
    const base::MonotonicTime began = cluster.sim_node(0).clock().Now();
    EXPECT_EQ(cluster.Await(cluster.StartInsertIfRows(0, "a", 0, request)), Applied(true));
    return (cluster.sim_node(0).clock().Now() - began) / kTrip;
  };
  EXPECT_EQ(round_trips(std::nullopt), 2);
  EXPECT_EQ(round_trips(base::Uuid{{1}}), 3);
}

TEST(FastBallot, ASingleReplicaStoresNoPromise) {
  FastBallotCluster cluster({.nodes = 1, .replication_factor = 1});
  EXPECT_EQ(cluster.InsertIfRows(0, "a"), Applied(true));
  EXPECT_EQ(cluster.InsertIfRows(1, "b"), Applied(true));
  EXPECT_EQ(cluster.StateOn(0).promised.moment, data::kNoTimestamp);
  EXPECT_EQ(cluster.InsertIfRows(1, "c"), Applied(false));
}

TEST(FastBallot, TheRowsOfAQuorumDecideAndNotThoseOfTheCoordinator) {
  const auto insert = [](size_t rows, const base::SeededBugs& faults) {
    FastBallotCluster cluster({.coordinator = {.faults = faults}});
    for (const int node : {1, 2}) cluster.Apply(node, PutRow("p", "a", cluster.SecondAgo(), "v"));
    return cluster.InsertIfRows(rows, "b");
  };
  EXPECT_EQ(insert(0, {}), Applied(false));
  EXPECT_EQ(insert(1, {}), Applied(true));
  EXPECT_EQ(insert(0, {"rows_not_compared"}), Applied(true));
}

TEST(FastBallot, AChosenProposalThatTheCoordinatorMissedComesFirst) {
  const auto insert = [](const base::SeededBugs& faults) {
    FastBallotCluster cluster({.coordinator = {.faults = faults}});
    cluster.LeaveProposalOpen();
    return cluster.InsertIfRows(0, "b");
  };
  EXPECT_EQ(insert({}), Applied(false));
  EXPECT_EQ(insert({"state_not_compared"}), Applied(true));
}

TEST(FastBallot, TheCoordinatorCompletesTheQuorumIfOneReplicaIsSilent) {
  const auto acceptors = [](const base::SeededBugs& faults) {
    FastBallotCluster cluster({.coordinator = {.faults = faults}});
    // The commit reaches only node 0, so the proposal stays open.
    cluster.Lose(
        [](const auto& sent) { return sent.to == "n2" || sent.verb == rpc::Verb::kWrite; });
    EXPECT_FALSE(cluster.InsertIfRows(0, "a").ok());
    EXPECT_EQ(cluster.Sent(rpc::Verb::kPrepare), 0);
    std::vector<int> nodes = {0, 1, 2};
    std::erase_if(nodes, [&](int node) { return cluster.StateOn(node).proposal.empty(); });
    return nodes;
  };
  EXPECT_EQ(acceptors({}), (std::vector{0, 1}));
  EXPECT_EQ(acceptors({"one_accept_suffices"}), std::vector{1});
}

TEST(FastBallot, ARefusalAndASilentReplicaDoNotHoldItUp) {
  FastBallotCluster cluster;
  cluster.Apply(1, PutRow("p", "a", cluster.SecondAgo(), "v"));
  cluster.Lose([](const auto& sent) { return sent.to == "n2"; });
  EXPECT_EQ(cluster.InsertIfRows(0, "b"), Applied(false));
}

TEST(FastBallot, AProposalOnOneReplicaIsRecoveredAndCountsOnce) {
  FastBallotCluster cluster;
  cluster.Apply(2, DeleteRow("p", "z", cluster.SecondAgo()));
  // Node 1 accepts, but the refusal of node 2 comes first.
  cluster.network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
    if (sent.to == "n2" && sent.verb == rpc::Verb::kPrepare) return absl::InfiniteDuration();
    return sent.from == "n1" ? absl::Milliseconds(50) : absl::ZeroDuration();
  });
  EXPECT_EQ(cluster.InsertIfRows(0, "a"), Applied(true));
  EXPECT_GT(cluster.Sent(rpc::Verb::kAccept), 0);
}

// The row may have been committed and deleted, and its tombstone purged.
TEST(FastBallot, ARefusedBallotDoesNotCommitAStaleProposal) {
  const auto rows = [](const base::SeededBugs& faults) {
    FastBallotCluster cluster({.coordinator = {.faults = faults}});
    cluster.LeaveProposalOpen();
    for (const int node : {0, 1, 2}) cluster.sim_node(node).clock().StepWall(absl::Hours(11 * 24));
    EXPECT_TRUE(cluster.InsertIfRows(0, "b").ok());
    return Show(cluster.Read(1, ReadAll("p"), ConsistencyLevel::kAll));
  };
  EXPECT_EQ(rows({}), std::vector<std::string>{"p/b=v"});
  EXPECT_EQ(rows({"doubts_commit_stale_proposals"}), std::vector<std::string>{"p/a=v"});
}

// The proposer dies between the notes and the rows, and its proposal goes stale within the hour of the request id.
Applied RetryAfterStaleProposal(const base::SeededBugs& faults, size_t* rows) {
  FastBallotCluster cluster(
      {.table_options = {{"gc_grace_seconds", "60"}}, .coordinator = {.faults = faults}});
  cluster.Lose([writes = std::make_shared<int>(0)](const auto& sent) {
    return sent.from == "n0" && sent.verb == rpc::Verb::kWrite && ++*writes > 2;
  });
  const base::Uuid request{{1}};
  cluster.StartInsertIfRows(0, "a", 0, request);
  EXPECT_TRUE(
      cluster.RunUntil([&] { return cluster.Sent(rpc::Verb::kWrite) >= 2; }, absl::Seconds(1)));
  cluster.Kill(0);
  cluster.RunFor(absl::Seconds(1));
  cluster.Lose([](const auto&) { return false; });
  cluster.Boot(0);
  for (const int node : {0, 1, 2}) cluster.sim_node(node).clock().StepWall(absl::Minutes(10));
  Applied applied = cluster.Await(cluster.StartInsertIfRows(0, "a", 1, request));
  *rows = Show(cluster.Read(1, ReadAll("p"), ConsistencyLevel::kAll)).size();
  return applied;
}

TEST(FastBallot, ARetryNeverMisreportsADiscardedProposal) {
  size_t rows = 0;
  EXPECT_TRUE(absl::IsDeadlineExceeded(RetryAfterStaleProposal({}, &rows).status()));
  EXPECT_EQ(RetryAfterStaleProposal({"discarded_counts_as_applied"}, &rows), Applied(true));
  EXPECT_EQ(rows, 0);
  EXPECT_EQ(RetryAfterStaleProposal({"request_notes_last"}, &rows), Applied(false));
  EXPECT_EQ(rows, 1);
}

TEST(FastBallot, AnotherProposersBallotOfTheSameTimestampIsNotTakenForItsOwn) {
  const auto insert = [](const base::SeededBugs& faults) {
    FastBallotCluster cluster({.coordinator = {.faults = faults}});
    const data::Timestamp ahead = cluster.SecondAgo() + 5'000'000;
    cluster.Apply(0, replica::MakePromise(cluster.Place(), {ahead}, cluster.now_seconds(0)));
    Proposal settled{.settled = true};
    for (int later = 60; later > 0; --later) settled.recent.push_back(ahead + later);
    for (const int node : {1, 2}) {
      cluster.Apply(node, PutRow("p", "a", ahead + 1, "v"));
      cluster.Apply(node,
                    replica::MakeLastingProposal(cluster.Place(), ahead + 60, Encode(settled)));
    }
    return cluster.InsertIfRows(0, "b");
  };
  EXPECT_TRUE(absl::IsDeadlineExceeded(insert({}).status()));
  EXPECT_EQ(insert({"equal_ballot_taken_for_own"}), Applied(true));
}

TEST(FastBallot, OneOfTwoRacingTransactionsAppliesBehindAFastClock) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    FastBallotCluster cluster({.seed = seed});
    cluster.sim_node(2).clock().StepWall(absl::Seconds(1));
    ASSERT_EQ(cluster.InsertIfRows(0, "a", 2), Applied(true));
    const auto first = cluster.StartInsertIfRows(1, "b", 0);
    const auto second = cluster.StartInsertIfRows(1, "c", 1);
    EXPECT_THAT((std::vector{cluster.Await(first), cluster.Await(second)}),
                testing::UnorderedElementsAre(Applied(true), Applied(false)))
        << "seed " << seed << ": " << cluster.Await(first).status() << ", "
        << cluster.Await(second).status();
  }
}

TEST(FastBallot, ThePromiseSurvivesAPowerLossOnceAProposalHasLeft) {
  const auto promised = [](const base::SeededBugs& faults) {
    FastBallotCluster cluster({.coordinator = {.faults = faults}});
    cluster.StartInsertIfRows(0, "a");
    EXPECT_TRUE(cluster.RunUntil([&] { return cluster.Sent(rpc::kPrepareAcceptVerb) > 0; },
                                 absl::Seconds(1)));
    cluster.PowerLoss(0);
    cluster.Boot(0);
    return cluster.StateOn(0).promised.moment != data::kNoTimestamp;
  };
  EXPECT_TRUE(promised({}));
  EXPECT_FALSE(promised({"own_promise_skipped"}));
}

TEST(FastBallot, IsNotUsedWithFiveReplicasOrADeadOne) {
  FastBallotCluster five({.nodes = 5, .replication_factor = 5});
  FastBallotCluster dead;
  dead.SetAlive({0, 1});
  for (FastBallotCluster* cluster : {&five, &dead}) {
    EXPECT_EQ(cluster->InsertIfRows(0, "a"), Applied(true));
    EXPECT_EQ(cluster->Sent(rpc::kPrepareAcceptVerb), 0);
  }
}

}  // namespace
}  // namespace tholos::coordinator
