// Sets of tokens, write marks and the times of passes, against models.
#include <bitset>

#include "base/random.h"
#include "gtest/gtest.h"
#include "repair/groups.h"
#include "repair/ledger.h"

namespace tholos::repair {
namespace {

// Each bit stands for a 64th of all tokens.
TokenSet SetOfBits(uint64_t bits) {
  sstable::TokenIntervals parts;
  for (uint32_t i = 0; i < 64; ++i)
    if ((bits >> i & 1) != 0) parts.push_back(sstable::PartOfTokens(i, 64));
  return replica::Normalized(parts);
}

TEST(TokenSet, AgreesWithBits) {
  base::RandomStream random(1);
  for (int round = 0; round < 300; ++round) {
    const uint64_t a = random.Next();
    const uint64_t b = round == 0 ? ~uint64_t{0} : random.Next();
    EXPECT_EQ(replica::Union(SetOfBits(a), SetOfBits(b)), SetOfBits(a | b));
    EXPECT_EQ(replica::Common(SetOfBits(a), SetOfBits(b)), SetOfBits(a & b));
    EXPECT_EQ(replica::Minus(SetOfBits(a), SetOfBits(b)), SetOfBits(a & ~b));
  }
}

TEST(WriteMarks, ATakeClearsOnlyBucketsThatLieWhollyInIt) {
  replica::WriteMarks marks;
  const TokenSet all = {sstable::TokenInterval::All()};
  for (const data::Token token : {data::kMinToken + 1, data::Token{5}, data::Token{1} << 60})
    marks.Add(token);
  EXPECT_EQ(marks.Peek(all).size(), 3);
  EXPECT_EQ(marks.Take({{data::kMinToken, 100}}).size(), 2);
  const TokenSet left = marks.Take(all);
  ASSERT_EQ(left.size(), 2);
  EXPECT_TRUE(left[0].Contains(200) && left[1].Contains(data::Token{1} << 60));
  EXPECT_TRUE(marks.Peek(all).empty());
  marks.Add(left);
  EXPECT_EQ(marks.Peek(all), left);
}

TEST(PassTimes, RemembersTheLatestPassOfEachToken) {
  base::RandomStream random(2);
  PassTimes times;
  std::vector<int64_t> model(64, kNever);
  for (int64_t pass = 1; pass <= 100; ++pass) {
    const uint64_t bits = random.Next() & random.Next();
    times.Set(SetOfBits(bits), pass);
    uint64_t old = 0;
    for (size_t i = 0; i < 64; ++i) {
      if ((bits >> i & 1) != 0) model[i] = pass;
      if (model[i] < pass - 3) old |= uint64_t{1} << i;
    }
    const TokenSet all = SetOfBits(~uint64_t{0});
    EXPECT_EQ(times.Outside(all, pass - 3, pass), SetOfBits(old));
    EXPECT_EQ(times.Span(all), std::pair(std::ranges::min(model), std::ranges::max(model)));
  }
}

TEST(FirstTokens, TakesAboutTheShareAndAlwaysSomething) {
  const TokenSet tokens = SetOfBits(0xF0F0F0F0F0F0F0F0);
  EXPECT_NEAR(replica::ShareOf(FirstTokens(tokens, 0.2)), 0.2, 1e-4);
  EXPECT_EQ(FirstTokens(tokens, 1e9), tokens);
  EXPECT_FALSE(FirstTokens(tokens, 0).empty());
}

TEST(RenewDeletions, ChangesOnlyTheLocalTimeOfOlderDeletions) {
  data::Partition update{
      .deletion = {5, 10},
      .rows = {{.clustering = "a", .deletion = {6, 50}},
               {.clustering = "b", .cells = {data::Cell::Expiring(0, 7, "v", 1, 10)}}}};
  data::Partition expected = update;
  expected.deletion.local_seconds = 60;
  EXPECT_TRUE(replica::RenewDeletions(50, 60, &update));
  EXPECT_TRUE(update == expected);
  EXPECT_FALSE(replica::RenewDeletions(50, 60, &update));
}

}  // namespace
}  // namespace tholos::repair
