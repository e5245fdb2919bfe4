#include "cluster/acquisitions.h"

#include <limits>

#include "cluster/testing_turns.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "ring/features.h"

namespace tholos::cluster {
namespace {

using sstable::TokenInterval;
using sstable::TokenIntervals;

NodeTokens TokensAt(const turns::Turns& ring, uint8_t node, const std::string& keyspace) {
  return TokensOfNode(*ring->State()->Ranges(keyspace), turns::Id(node));
}

TokenIntervals Acquired(const turns::Turns& ring, uint8_t node, const std::string& keyspace,
                        uint64_t after) {
  return AcquiredAfter(*ring.now(), turns::Id(node), keyspace, TokensAt(ring, node, keyspace),
                       after);
}

TEST(Acquisitions, WhatIsLostIsWhatNobodyGaveBack) {
  EXPECT_EQ(Difference({{1, 100}}, {{21, 30}, {61, 200}}), (TokenIntervals{{1, 20}, {31, 60}}));
  EXPECT_EQ(Difference({{1, 100}}, {TokenInterval::All()}), TokenIntervals());
  EXPECT_EQ(Difference({TokenInterval::All()}, {}), TokenIntervals{TokenInterval::All()});
}

TEST(Acquisitions, WhatComesIsAddedOnce) {
  const TokenIntervals all = Union({{1, 100}}, {{51, 150}, {160, 170}});
  EXPECT_EQ(all, (TokenIntervals{{1, 150}, {160, 170}}));
  EXPECT_EQ(Union(all, all), all);
  EXPECT_EQ(Common(all, {{140, 165}}), (TokenIntervals{{140, 150}, {160, 165}}));
}

TEST(Acquisitions, TheRangeBehindTheLargestTokenIsEmpty) {
  constexpr data::Token kMax = std::numeric_limits<data::Token>::max();
  const NodeTokens tokens = TokensOfNode(
      {{{data::kMinToken, kMax}, {turns::Id(1)}}, {{kMax, data::kMinToken}, {}, {turns::Id(1)}}},
      turns::Id(1));
  EXPECT_EQ(tokens.held, TokenIntervals{TokenInterval::All()});
  EXPECT_EQ(tokens.pending, TokenIntervals());
  EXPECT_EQ(tokens.elsewhere, TokenIntervals()) << "this is the only copy";
}

TEST(Acquisitions, TheLastValueAloneShowsThatARangeWasLostAndRegained) {
  turns::Turns ring(3);
  ring.AddFarDatacenter();
  const TokenIntervals throughout = TokensAt(ring, 21, "far").held;
  ASSERT_TRUE(ring.AlterFar(2).ok());
  ring.Finish();
  const uint64_t last_seen = ring->epoch;
  EXPECT_EQ(Acquired(ring, 21, "far", last_seen), TokenIntervals());
  for (const int copies : {1, 2}) {
    ASSERT_TRUE(ring.AlterFar(copies).ok());
    ring.Finish();
  }
  EXPECT_EQ(Acquired(ring, 21, "far", last_seen), Difference({TokenInterval::All()}, throughout));
  EXPECT_EQ(Acquired(ring, 21, "ks", last_seen), TokenIntervals());
}

TEST(Acquisitions, ANewPlanLeavesAloneWhatWasPendingBefore) {
  turns::Turns ring(4);
  ring.Leaves(1);
  ASSERT_TRUE(ring.LetGo({1}).ok());
  const uint64_t prepared = ring->epoch;
  const TokenIntervals pending = TokensAt(ring, 3, "ks").pending;
  ASSERT_FALSE(pending.empty());
  ring.Leaves(2, /*dead=*/true);
  ASSERT_TRUE(ring.Put(Preempt{ring->members_epoch, {turns::Id(2)}}).ok());
  const TokenIntervals acquired = Acquired(ring, 3, "ks", prepared);
  EXPECT_FALSE(acquired.empty());
  EXPECT_EQ(acquired, Difference(TokensAt(ring, 3, "ks").pending, pending));
}

TEST(Acquisitions, AnOlderReleaseReadsTheMetadataAndPendingRangesAreStillFound) {
  turns::Turns ring(3);
  Member old = turns::MemberAt(1);
  old.format_level = feature::kMoves.level;
  Metadata::Ptr now =
      Apply(Metadata(), 1,
            Found{"test", {old, turns::MemberAt(2), turns::MemberAt(3)}, *ring->schema})
          .next;
  now = Apply(*now, 2, Leave{turns::Id(1)}).next;
  EXPECT_THAT(*now->acquisitions, testing::IsEmpty());
  const NodeTokens tokens = TokensOfNode(*now->State()->Ranges("ks"), turns::Id(3));
  ASSERT_FALSE(tokens.pending.empty());
  EXPECT_EQ(AcquiredAfter(*now, turns::Id(3), "ks", tokens, 1), tokens.pending);
  EXPECT_EQ(AcquiredAfter(*now, turns::Id(3), "ks", tokens, 2), TokenIntervals());
}

TEST(Acquisitions, RecordsDoNotPileUp) {
  turns::Turns ring(3);
  ring.AddFarDatacenter();
  size_t bytes = 0;
  for (int round = 0; round < 5; ++round) {
    for (const int copies : {2, 1}) {
      ASSERT_TRUE(ring.AlterFar(copies).ok());
      ring.Finish();
    }
    Metadata kept = *ring.now();
    kept.outcomes.clear();  // They have a bound of their own.
    if (round == 0) bytes = kept.Encode().size();
    EXPECT_EQ(kept.Encode().size(), bytes);
  }
  EXPECT_EQ(*Metadata::Decode(ring->Encode())->acquisitions, *ring->acquisitions);
}

}  // namespace
}  // namespace tholos::cluster
