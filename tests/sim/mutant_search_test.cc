#include "tests/sim/mutant_search.h"

#include "gtest/gtest.h"

namespace tholos::sim {
namespace {

// Seed 2 always fails, and so does every seed with a feature. From seed 4 on, the bug shows.
RunReport RunWithFalseAlarm(const RunOptions& options) {
  if (options.seed == 2 || !options.with.empty()) return {.violations = {"false alarm"}};
  if (options.seed >= 4 && options.faults.Has("hints_dropped"))
    return {.violations = {"lost\ndetails"}};
  return {};
}

Mutant HintsMutant() { return {.name = "hints_dropped", .what = "", .run = RunWithFalseAlarm}; }

TEST(MutantSearch, FindsASeedThatFailsOnlyWithTheBug) {
  const auto result = MutantSearch({.first_seed = 3}).Find(HintsMutant());
  ASSERT_TRUE(result.found.has_value());
  EXPECT_EQ(result.found->seed, 4);
  EXPECT_EQ(result.found->violation, "lost");
  EXPECT_EQ(result.seeds_tried, 2);
}

TEST(MutantSearch, ASeedThatFailsAnywayFindsNothing) {
  const auto result = MutantSearch({}).Find(HintsMutant());
  EXPECT_FALSE(result.found.has_value());
  ASSERT_TRUE(result.fails_without_bug.has_value());
  EXPECT_EQ(result.fails_without_bug->seed, 2);
}

TEST(MutantSearch, TheRunWithoutTheBugHasTheSameFeatures) {
  MutantSearch search({.first_seed = 4});
  Mutant mutant = HintsMutant();
  ASSERT_TRUE(search.Find(mutant).found.has_value());
  mutant.with = {"backups"};
  const auto result = search.Find(mutant);
  EXPECT_FALSE(result.found.has_value());
  EXPECT_TRUE(result.fails_without_bug.has_value());
}

}  // namespace
}  // namespace tholos::sim
