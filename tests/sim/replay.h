// The commands of tholos-sim for plans. Each prints its result and returns the exit code.
#pragma once

#include <cstdint>
#include <optional>

#include "tests/sim/workloads/workload.h"
#include "tests/sim/world/plan.h"

namespace tholos::sim {

// Runs the plan under so many schedules, from its own on. A plan without a mutant passes if none has a violation, and each step
// happens in some. A plan with one passes at the first schedule that has the expected violation, if that has none without the mutant.
int ReplayPlan(const RunPlan& plan, uint64_t schedules, const RunOptions& printing);

// A shorter plan with the same violation, if there is one. Each candidate gets so many schedules to show it.
std::optional<RunPlan> Shrunk(RunPlan plan, uint64_t schedules);
int PrintShrunkPlan(const RunPlan& plan, uint64_t schedules);

}  // namespace tholos::sim
