#include "replica/decisions.h"

#include "gtest/gtest.h"

namespace tholos::replica {
namespace {

base::Uuid Node(uint8_t number) {
  base::Uuid id;
  id.bytes[15] = number;
  return id;
}

DecisionPlace Place() { return {Node(200), Node(201), data::DecoratedKey::Of("key")}; }

// What a replica has after these writes, whatever their order.
DecisionState After(const std::vector<data::Mutation>& writes, int64_t now_seconds) {
  data::ReadResult result;
  if (writes.empty()) return DecisionOf(Place(), result, now_seconds);
  data::Partition partition = writes[0].update;
  for (const data::Mutation& write : writes) data::MergeInto(&partition, write.update);
  data::ExpirePartition(&partition, now_seconds);
  result.partitions.push_back(std::move(partition));
  return DecisionOf(Place(), result, now_seconds);
}

TEST(Decisions, APromiseHoldsAgainstWhatIsNotNewer) {
  const DecisionState nothing = After({}, 10);
  EXPECT_EQ(JudgePrepare(nothing, {100, Node(1)}), Verdict::kGranted);
  const DecisionState state = After({MakePromise(Place(), {100, Node(1)}, 10)}, 10);
  EXPECT_EQ(state.promised, (Ballot{100, Node(1)}));
  struct Case {
    Ballot ballot;
    Verdict prepare;
    Verdict accept;
  };
  for (const Case& test : {
           Case{{99, Node(1)}, Verdict::kRefused, Verdict::kRefused},
           Case{{100, Node(1)}, Verdict::kAlready, Verdict::kGranted},
           Case{{100, Node(2)}, Verdict::kRefused, Verdict::kRefused},
           Case{{101, Node(2)}, Verdict::kGranted, Verdict::kGranted},
       }) {
    EXPECT_EQ(JudgePrepare(state, test.ballot), test.prepare) << test.ballot.moment;
    EXPECT_EQ(JudgeAccept(state, test.ballot), test.accept) << test.ballot.moment;
  }
}

TEST(Decisions, WhatWasAcceptedIsAPromiseToo) {
  const DecisionState state =
      After({MakePromise(Place(), {100, Node(1)}, 10), MakeProposal(Place(), 120, "a", 10)}, 10);
  EXPECT_EQ(state.proposal, "a");
  EXPECT_EQ(state.latest(), 120);
  EXPECT_EQ(JudgePrepare(state, {110, Node(3)}), Verdict::kRefused);
  EXPECT_EQ(JudgePrepare(state, {120, Node(1)}), Verdict::kRefused);
  EXPECT_EQ(JudgeAccept(state, {120, Node(1)}), Verdict::kAlready);
  EXPECT_EQ(JudgeAccept(state, {121, Node(1)}), Verdict::kGranted);
}

// Read repair, hints and moved ranges bring one replica's cells to another.
TEST(Decisions, MergingKeepsTheLatestInAnyOrder) {
  const std::vector<data::Mutation> writes = {
      MakeProposal(Place(), 100, "b", 10), MakePromise(Place(), {120, Node(2)}, 10),
      MakeProposal(Place(), 110, "a", 10), MakePromise(Place(), {90, Node(9)}, 10)};
  const DecisionState forwards = After(writes, 10);
  const DecisionState backwards = After({writes.rbegin(), writes.rend()}, 10);
  for (const DecisionState& state : {forwards, backwards}) {
    EXPECT_EQ(state.proposal, "a");
    EXPECT_EQ(state.proposed, 110);
    EXPECT_EQ(state.promised.moment, 120);
  }
}

TEST(Decisions, AnExpiredProposalIsNoneAndStillNotForgotten) {
  const int64_t later = 10 + kKept / absl::Seconds(1);
  const DecisionState state = After({MakeProposal(Place(), 100, "a", 10)}, later);
  EXPECT_EQ(state.proposal, "");
  EXPECT_EQ(JudgePrepare(state, {100, Node(1)}), Verdict::kRefused);
}

TEST(Decisions, AProposalLastsUntilItIsWrittenWithATtl) {
  const int64_t later = 10 + 100 * (kKept / absl::Seconds(1));
  const data::Mutation lasting = MakeLastingProposal(Place(), 100, "a");
  EXPECT_EQ(After({lasting}, later).proposal, "a");
  EXPECT_EQ(After({lasting, MakeProposal(Place(), 100, "a", 10)}, later).proposal, "");
}

TEST(Decisions, AnOldBallotNeedsItsPromise) {
  const Ballot ballot{10'000'000, Node(1)};
  const int64_t later = 11 + kOpenMax / absl::Seconds(1);
  EXPECT_FALSE(OutlivedItsPromise({}, ballot, 20));
  EXPECT_TRUE(OutlivedItsPromise({}, ballot, later));
  EXPECT_FALSE(OutlivedItsPromise({.promised = ballot}, ballot, later));
}

TEST(Decisions, AppliedRequestsAreRememberedForAWhile) {
  const std::vector<base::Uuid> asked{Node(1), Node(2), Node(3)};
  data::ReadResult found;
  found.partitions.push_back(MakeApplied(Place(), {Node(3), Node(1)}, 100, 10).update);
  data::MergeInto(&found.partitions[0], MakeProposal(Place(), 100, "a", 10).update);
  EXPECT_EQ(AppliedOf(Place(), found, asked, 11), (std::vector<base::Uuid>{Node(1), Node(3)}));
  EXPECT_EQ(DecisionOf(Place(), found, 11).proposal, "a");
  // This is the end of the time that is promised, as a clock sees it that is two hours ahead of the writer's.
  const int64_t later = 10 + (kRequestKept + absl::Hours(2)) / absl::Seconds(1);
  EXPECT_EQ(AppliedOf(Place(), found, asked, later - 1).size(), 2u);
  EXPECT_TRUE(AppliedOf(Place(), found, asked, later).empty());
  const data::ReadCommand read = ReadDecision(Place(), asked, 11);
  ASSERT_EQ(read.slices.size(), 4u);
  for (const data::Row& row : found.partitions[0].rows) {
    EXPECT_TRUE(std::any_of(read.slices.begin(), read.slices.end(), [&](const data::Slice& slice) {
      return slice.Contains(row.clustering);
    }));
  }
}

TEST(Decisions, TheTableIsValid) {
  data::TableSchema table = DecisionsTable("ks");
  table.id = Node(1);
  const auto keyspace = data::Schema().WithKeyspace(
      {.name = "ks", .replication = {{"class", "SimpleStrategy"}, {"replication_factor", "3"}}}, 1);
  ASSERT_TRUE(keyspace.ok());
  EXPECT_TRUE(keyspace->WithTable(table, 2).ok());
}

TEST(DecisionMessages, ComeBackAsTheyWere) {
  data::ReadCommand read{.table = Place().table, .key = Place().key};
  const PrepareMessage prepare{Place(), {100, Node(1)}, {Node(7), Node(8)}, read};
  const auto prepared = DecodePrepareMessage(Encode(prepare));
  ASSERT_TRUE(prepared.ok()) << prepared.status();
  EXPECT_EQ(prepared->ballot, prepare.ballot);
  EXPECT_EQ(prepared->place.key, prepare.place.key);
  EXPECT_EQ(prepared->read, prepare.read);
  EXPECT_EQ(prepared->requests, prepare.requests);

  PrepareAnswer answer{.promised = true, .latest = 5, .proposed = 4, .proposal = "p"};
  answer.rows.emplace();
  const auto answered = DecodePrepareAnswer(Encode(answer));
  ASSERT_TRUE(answered.ok()) << answered.status();
  EXPECT_TRUE(answered->promised && answered->rows.has_value());
  EXPECT_EQ(answered->proposal, "p");
  EXPECT_EQ(answered->proposed, 4);

  const auto accept = DecodeAcceptMessage(Encode(AcceptMessage{Place(), {7, Node(2)}, "write"}));
  ASSERT_TRUE(accept.ok()) << accept.status();
  EXPECT_EQ(accept->proposal, "write");
  EXPECT_EQ(accept->ballot, (Ballot{7, Node(2)}));

  const auto accepted = DecodeAcceptAnswer(Encode(AcceptAnswer{.accepted = true, .latest = 9}));
  ASSERT_TRUE(accepted.ok()) << accepted.status();
  EXPECT_TRUE(accepted->accepted);
  EXPECT_EQ(accepted->latest, 9);
}

TEST(DecisionMessages, CutOnesAreMalformed) {
  const std::string prepare = Encode(
      PrepareMessage{Place(), {100, Node(1)}, {}, {.table = Place().table, .key = Place().key}});
  const std::string accept = Encode(AcceptMessage{Place(), {7, Node(2)}, "write"});
  for (size_t size = 0; size < prepare.size(); ++size)
    EXPECT_FALSE(DecodePrepareMessage(std::string_view(prepare).substr(0, size)).ok()) << size;
  for (size_t size = 0; size < accept.size(); ++size)
    EXPECT_FALSE(DecodeAcceptMessage(std::string_view(accept).substr(0, size)).ok()) << size;
}

}  // namespace
}  // namespace tholos::replica
