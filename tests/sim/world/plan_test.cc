#include "tests/sim/world/plan.h"

#include <algorithm>

#include "base/strings.h"
#include "gmock/gmock.h"
#include "tests/sim/workloads/workload.h"
#include "tests/sim/world/planner.h"

namespace tholos::sim {
namespace {

TEST(RunPlanTest, ThePrintedPlanReplaysTheSameRun) {
  for (const auto run : {RunYear, RunRing}) {
    const RunReport first = run({.seed = 3, .without = {"watch", "drill"}});
    ASSERT_GT(first.plan.size(), 5);
    const auto plan = RunPlan::Parse(RunPlan{.workload = "any", .steps = first.plan}.ToText());
    ASSERT_TRUE(plan.ok()) << plan.status();
    EXPECT_EQ(run({.seed = 3, .replay = &*plan}).trace_hash, first.trace_hash);
  }
}

TEST(RunPlanTest, AStepKeepsItsDetailsWithoutTheOthersAndUnderAnotherSchedule) {
  const RunReport whole = RunBatches({});
  ASSERT_GT(whole.plan.size(), 3);
  RunPlan plan{.steps = {whole.plan[2]}};
  const RunReport alone = RunBatches({.replay = &plan});
  plan.schedule = 1;
  const RunReport other = RunBatches({.replay = &plan});
  EXPECT_NE(other.trace_hash, alone.trace_hash);
  ASSERT_EQ(other.plan.size(), 1);
  EXPECT_EQ(other.plan[0].notes, whole.plan[2].notes);
}

TEST(RunPlanTest, WhatOneActorDrawsMovesNoOther) {
  Planner busy(1, nullptr);
  Planner idle(1, nullptr);
  const auto other_actor = [&busy] { return busy.StreamOf(Actor()).Next(); };
  const uint64_t drawn = other_actor();
  const uint64_t own = busy.StreamOf(Actor()).Next();
  EXPECT_NE(own, drawn);
  EXPECT_EQ(own, idle.StreamOf(Actor()).Next());
}

TEST(RunPlanTest, ShrinkingKeepsOnlyTheStepsThatMatter) {
  RunPlan plan{.workload = "mixed"};
  for (int i = 1; i <= 37; ++i)
    plan.steps.push_back({base::StrCat("fault.", i), i == 5 || i == 37 ? "kill" : "flush"});
  const auto fails = [](const RunPlan& each) {
    return std::ranges::count(each.steps, "kill", &PlanStep::kind) == 2 ? std::optional(each)
                                                                        : std::nullopt;
  };
  EXPECT_EQ(ShrinkPlan(plan, fails).ToText(),
            "workload mixed\nseed 1\nfault.5 kill\nfault.37 kill\n");
}

TEST(RunPlanTest, AnErrorNamesItsLine) {
  EXPECT_EQ(RunPlan::Parse("workload year\r\n\r\nseed x").status().message(),
            "line 3: seed needs a number");
  EXPECT_EQ(RunPlan::Parse("fault.1 kill\nfault.1 flush").status().message(),
            "line 2: fault.1 is given twice");
  EXPECT_EQ(RunPlan::Parse("sed 1").status().message(),
            "line 1: sed is neither a setting nor a step");
  EXPECT_FALSE(RunPlan::Parse("").ok());
}

}  // namespace
}  // namespace tholos::sim
