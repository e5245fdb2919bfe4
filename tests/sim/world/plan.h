// The plan of a run: its features, faults and commands, as named steps. docs/internals/testing.md has the text format.
//
// A step's details, such as its node and its length, follow from the seed and its name alone. So the other steps stay as they are
// when one is removed, or when a change of the product moves its messages.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace tholos::sim {

struct PlanStep {
  std::string name;  // such as episode.2/fault.1
  std::string kind;
  std::vector<std::string> notes = {};  // what happened next, for the reader
};

// It is told a step when that begins, and again after each of its notes.
using StepObserver = std::function<void(const PlanStep&)>;

struct RunPlan {
  std::string workload;
  uint64_t seed = 1;
  uint64_t schedule = 0;  // as in base::sim::SimulationOptions
  std::string mutant;     // a seeded bug, or empty
  std::string expect;     // a part of the violation that the plan shows
  std::vector<PlanStep> steps;

  static absl::StatusOr<RunPlan> Parse(std::string_view text);
  std::string ToText() const;
};

// Removes ever smaller runs of steps, down to single ones. `fails` returns the plan as it ran, if that still shows the violation.
RunPlan ShrinkPlan(RunPlan plan,
                   const std::function<std::optional<RunPlan>(const RunPlan&)>& fails);

}  // namespace tholos::sim
