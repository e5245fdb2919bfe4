#include "tests/sim/checkers/counter_checker.h"

#include <gtest/gtest.h>

namespace tholos::sim {
namespace {

bool Fits(CounterChecker& checker, std::optional<uint64_t> value) {
  return !checker.Observe("c", checker.Required("c"), value).has_value();
}

TEST(CounterCheckerTest, CountsHowOftenEachWasCounted) {
  CounterChecker checker;
  EXPECT_TRUE(Fits(checker, std::nullopt));
  EXPECT_FALSE(Fits(checker, 1));  // from nowhere
  ASSERT_EQ(checker.Begin("c"), 0);
  ASSERT_EQ(checker.Begin("c"), 1);
  ASSERT_EQ(checker.Begin("c"), 2);
  EXPECT_TRUE(Fits(checker, std::nullopt));
  EXPECT_FALSE(checker.End("c", 0, Outcome::kAcknowledged));
  EXPECT_FALSE(Fits(checker, std::nullopt));  // lost
  EXPECT_TRUE(Fits(checker, 1));
  EXPECT_FALSE(Fits(checker, 2));  // twice
  EXPECT_FALSE(checker.End("c", 1, Outcome::kUnknown));
  EXPECT_TRUE(Fits(checker, 1));
  EXPECT_FALSE(Fits(checker, 1 + 2 * 4));
  EXPECT_TRUE(Fits(checker, 1 + 4));
  EXPECT_FALSE(Fits(checker, 1));  // seen before
  EXPECT_TRUE(Fits(checker, 1 + 4 + 16));
  EXPECT_TRUE(checker.End("c", 2, Outcome::kNotApplied));  // and yet it was seen
}

TEST(CounterCheckerTest, WhatWasSeenMayVanishWhereAllowed) {
  CounterChecker checker;
  checker.Begin("c");
  EXPECT_FALSE(checker.End("c", 0, Outcome::kUnknown));
  EXPECT_FALSE(checker.Observe("c", checker.Required("c"), 1, kNowhere));
  EXPECT_TRUE(Fits(checker, 0));
  EXPECT_TRUE(Fits(checker, 1));
  EXPECT_FALSE(Fits(checker, 0));
}

}  // namespace
}  // namespace tholos::sim
