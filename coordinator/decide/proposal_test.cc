#include "coordinator/decide/proposal.h"

#include "gtest/gtest.h"

namespace tholos::coordinator {
namespace {

replica::PrepareAnswer Has(data::Timestamp moment, const Proposal& proposal) {
  return {.promised = true, .proposed = moment, .proposal = Encode(proposal)};
}

TEST(Proposal, ComesBackAsItWas) {
  for (const Proposal& proposal :
       {Proposal{.recent = {3, 1}, .requests = {{}}, .write = "w"},
        Proposal{.recent = {3},
                 .requests = {{}, {{1}}},
                 .write = "w",
                 .results = {{{}, "a"}, {{{1}}, "bc"}}},
        Proposal{.settled = true, .recent = {3}}, Proposal{.settled = true}}) {
    const auto decoded = DecodeProposal(Encode(proposal));
    ASSERT_TRUE(decoded.ok()) << decoded.status();
    EXPECT_EQ(*decoded, proposal);
  }
  for (const std::string_view bytes : {"", "\x03", "\x01", "\x02\x01short"})
    EXPECT_FALSE(DecodeProposal(bytes).ok());
}

TEST(Proposal, TheNewestSaysWhetherSomethingIsOpen) {
  const Proposal open{.recent = {5}, .write = "w"};
  const Proposal settled{.settled = true, .recent = {5}};
  EXPECT_FALSE(StandingOf({{}, {}})->open());
  EXPECT_TRUE(StandingOf({{}, Has(5, open)})->open());
  EXPECT_TRUE(StandingOf({Has(4, settled), Has(5, open)})->open());
  EXPECT_FALSE(StandingOf({Has(6, settled), Has(5, open)})->open());
  // One replica has not heard yet that it is settled.
  EXPECT_FALSE(StandingOf({Has(5, settled), Has(5, open)})->open());
  EXPECT_FALSE(StandingOf({Has(5, open), Has(5, settled)})->open());
  EXPECT_TRUE(StandingOf({Has(5, open), Has(5, settled)})->newest.Names(5));
  // A proposal that has expired still supersedes older ones.
  const replica::PrepareAnswer expired{.promised = true, .proposed = 6};
  EXPECT_FALSE(StandingOf({Has(5, open), expired})->open());
  EXPECT_FALSE(StandingOf({Has(6, open), expired})->open());
  EXPECT_TRUE(StandingOf({Has(7, open), expired})->open());
}

TEST(Proposal, TheAcceptRoundIsSkippedOnlyIfNothingCanSurface) {
  const Proposal open{.recent = {5}, .write = "w"};
  const Proposal settled{.settled = true, .recent = {5}};
  const Proposal nothing{.settled = true};
  EXPECT_TRUE(NeedsNoAcceptRound({{}, {}, {}}, data::kNoTimestamp));
  EXPECT_TRUE(NeedsNoAcceptRound({Has(5, settled), {}, Has(5, open)}, 5));
  EXPECT_TRUE(NeedsNoAcceptRound({Has(7, nothing), {}, Has(5, settled)}, 7));
  EXPECT_FALSE(NeedsNoAcceptRound({Has(7, nothing), {}, Has(5, open)}, 7));
  replica::PrepareAnswer without_row{.rows = data::ReadResult()};
  replica::PrepareAnswer with_row = without_row;
  with_row.rows->partitions.emplace_back();
  EXPECT_TRUE(NeedsNoAcceptRound({with_row, {}, with_row}, data::kNoTimestamp));
  EXPECT_FALSE(NeedsNoAcceptRound({with_row, with_row, without_row}, data::kNoTimestamp));
}

TEST(Proposal, RowsThatMayBeOlderThanWhatIsSettledAreTold) {
  const Proposal settled{.settled = true, .recent = {5}};
  const Proposal open{.recent = {5}, .write = "w"};
  const auto with_rows = [](replica::PrepareAnswer answer) {
    answer.rows.emplace();
    return answer;
  };
  const auto knows = with_rows(Has(5, settled));
  EXPECT_TRUE(StandingOf({knows, knows})->known_to_all);
  EXPECT_TRUE(StandingOf({knows, Has(5, open)})->known_to_all) << "it has no rows";
  EXPECT_FALSE(StandingOf({knows, with_rows(Has(5, open))})->known_to_all);
  EXPECT_FALSE(StandingOf({knows, with_rows({})})->known_to_all);
  EXPECT_TRUE(StandingOf({with_rows({}), with_rows({})})->known_to_all);
}

TEST(Proposal, NamesWhatWasDecidedLately) {
  const int64_t minute = 60'000'000;
  const Proposal before{.settled = true, .recent = {10 * minute, 9 * minute, minute}};
  EXPECT_EQ(RecentWith(11 * minute, before),
            (std::vector<data::Timestamp>{11 * minute, 10 * minute, 9 * minute}));
}

// A ballot of a clock that was set forward drops all names at once.
TEST(Proposal, SaysWhatItMayHaveForgotten) {
  const int64_t minute = 60'000'000;
  EXPECT_FALSE(Proposal().MayHaveForgotten(5 * minute));
  const Proposal later{.settled = true,
                       .recent = RecentWith(15 * minute, {.recent = {9 * minute}})};
  EXPECT_FALSE(later.Names(9 * minute));
  EXPECT_TRUE(later.MayHaveForgotten(9 * minute));
  EXPECT_FALSE(later.MayHaveForgotten(14 * minute));
}

TEST(Proposal, WhatAnExpiredOneNamedStaysUnknown) {
  const replica::PrepareAnswer expired{.proposed = 100};
  const Proposal forgotten = StandingOf({expired, expired})->newest;
  EXPECT_TRUE(forgotten.MayHaveForgotten(99));
  const Proposal next =
      *DecodeProposal(Encode(Proposal{.settled = true, .recent = RecentWith(200, forgotten)}));
  EXPECT_TRUE(next.MayHaveForgotten(99));
  EXPECT_FALSE(next.MayHaveForgotten(150));
  const Proposal kept{.settled = true, .recent = {100, 99}};
  EXPECT_EQ(StandingOf({expired, {.proposed = 100, .proposal = Encode(kept)}})->newest, kept);
}

}  // namespace
}  // namespace tholos::coordinator
