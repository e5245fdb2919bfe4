#include "sstable/compaction/steps.h"

#include <algorithm>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::sstable {
namespace {

constexpr uint64_t kFragment = 8 << 20;

void AddFragments(uint32_t count, uint64_t bytes, PickerState* state) {
  for (uint32_t i = 0; i < count; ++i) {
    state->tables.push_back({.generation = state->tables.size() + 1,
                             .bytes = bytes,
                             .tokens = PartOfTokens(i, count),
                             .partitions = 1000,
                             .rows = 1000,
                             .fragment_share = count > 1 ? 1.0 / count : 0});
  }
}

TEST(CompactionSteps, CoverEachTokenOnce) {
  EXPECT_THAT(StepsOf({}), testing::ElementsAre(TokenInterval::All()));
  EXPECT_THAT(StepsOf({-5, 7}),
              testing::ElementsAre(TokenInterval{.last = -6}, TokenInterval{-5, 6},
                                   TokenInterval{.first = 7}));
}

TEST(CompactionSteps, AMergeOfAnySizeNeedsOneFragmentOfEachRun) {
  for (const uint32_t count : {64U, 4096U}) {
    PickerState state{.fragment_bytes = kFragment};
    AddFragments(count, kFragment, &state);
    AddFragments(count / 2, kFragment, &state);
    const auto picks = PickCompactions(state, ParseCompactionStrategy({}));
    ASSERT_EQ(picks.size(), count / 2);
    AddFragments(1, kFragment, &state);
    const CompactionPick whole = PickCompactions(state, ParseCompactionStrategy({})).at(0);
    EXPECT_EQ(whole.generations.size(), state.tables.size());
    EXPECT_EQ(whole.room_bytes, 3 * kFragment);
    EXPECT_LE(whole.bytes / (whole.split_points.size() + 1), kFragment);
  }
}

TEST(CompactionSteps, AreShortWhereTheDataIs) {
  PickerState state;
  AddFragments(64, kFragment, &state);
  state.tables.erase(state.tables.begin() + 4, state.tables.end() - 4);
  for (const TokenInterval& step : StepsOf(WithStepsHalved({}, state.tables, {}, kFragment)))
    EXPECT_LE(std::ranges::count_if(state.tables,
                                    [&](const auto& table) { return step.Overlaps(table.tokens); }),
              1);
}

TEST(CompactionSteps, WhatDoesNotFitStaysOut) {
  PickerState state{.fragment_bytes = kFragment, .room_bytes = 2 * kFragment};
  for (const uint32_t count : {8U, 4U, 1U}) AddFragments(count, kFragment, &state);
  EXPECT_EQ(PickCompactions(state, ParseCompactionStrategy({})).at(0).generations.size(), 12);
  state.room_bytes = kFragment;
  EXPECT_THAT(PickCompactions(state, ParseCompactionStrategy({})), testing::IsEmpty());
}

TEST(CompactionSteps, NoStrategyMergesARunWithItself) {
  PickerState state{.now_micros = int64_t{1} << 50, .fragment_bytes = kFragment, .space_bound = 0};
  AddFragments(64, kFragment, &state);
  for (const std::string name : {"Unified", "SizeTiered", "Leveled", "TimeWindow"})
    EXPECT_THAT(
        PickCompactions(state, ParseCompactionStrategy({{"class", name + "CompactionStrategy"}})),
        testing::IsEmpty())
        << name;
}

TEST(CompactionSteps, ALargeFileIsSplitWhileThereIsRoom) {
  PickerState state{.fragment_bytes = kFragment, .room_bytes = 100 * kFragment};
  AddFragments(1, 32 * kFragment, &state);
  EXPECT_THAT(PickCompactions(state, {}), testing::IsEmpty());
  state.room_bytes = 60 * kFragment;
  EXPECT_EQ(PickCompactions(state, {}).at(0).split_points.size(), 31);
  // One partition cannot be split.
  state.tables[0].tokens = {5, 5};
  EXPECT_THAT(PickCompactions(state, {}), testing::IsEmpty());
}

}  // namespace
}  // namespace tholos::sstable
