// Runs a simulation in a process of its own. A failed check, a crash or an endless loop is then a violation with a seed and a plan.
#pragma once

#include <cstdint>
#include <functional>

#include "tests/sim/workloads/workload.h"

namespace tholos::sim {

using RunFunction = std::function<RunReport(const RunOptions&)>;

// The report also has the places of seeded bugs that the run has passed, in a program that has such bugs.
RunReport RunIsolated(const RunFunction& run, const RunOptions& options);

// Runs `seeds` seeds from that of `first` on, `jobs` at a time, and calls `done` as each ends.
void RunIsolatedSeeds(const RunFunction& run, RunOptions first, uint64_t seeds, uint64_t jobs,
                      const std::function<void(uint64_t seed, const RunReport&)>& done);

}  // namespace tholos::sim
