#include "tests/sim/replay.h"

#include <algorithm>
#include <functional>
#include <iostream>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "tests/sim/isolated_run.h"

namespace tholos::sim {
namespace {

RunReport RunOfPlan(const RunPlan& plan, RunOptions options = {}) {
  options.seed = plan.seed;
  options.faults = {plan.mutant};
  options.replay = &plan;
  return RunIsolated(std::bind_front(RunNamed, plan.workload), options);
}

struct FailedRun {
  RunPlan plan;  // with its schedule, and only the steps that happened
  std::string violation;
};

std::optional<FailedRun> FindExpected(RunPlan plan, uint64_t schedules,
                                      const RunOptions& printing = {}) {
  for (; schedules > 0; --schedules, ++plan.schedule) {
    RunReport report = RunOfPlan(plan, printing);
    for (const std::string& violation : report.violations) {
      const std::string first_line = violation.substr(0, violation.find('\n'));
      if (!absl::StrContains(first_line, plan.expect)) continue;
      plan.steps = std::move(report.plan);
      return FailedRun{plan, first_line};
    }
  }
  return std::nullopt;
}

// Removes the steps that happen from `missing`.
bool RunsClean(const RunPlan& plan, const RunOptions& printing, std::vector<PlanStep>* missing) {
  const RunReport report = RunOfPlan(plan, printing);
  for (const std::string& violation : report.violations)
    std::cout << "schedule " << plan.schedule << ": " << violation << "\n";
  std::erase_if(*missing, [&report](const PlanStep& step) {
    return std::ranges::count(report.plan, step.name, &PlanStep::name) > 0;
  });
  return report.violations.empty();
}

// Numbers differ from run to run, so a violation is known by its longest phrase of lower-case words.
std::string WordsOf(const std::string& violation) {
  std::string longest;
  for (size_t first = 0; first < violation.size();) {
    const size_t end = std::min(violation.find_first_not_of("abcdefghijklmnopqrstuvwxyz ", first),
                                violation.size());
    const std::string phrase(absl::StripAsciiWhitespace(violation.substr(first, end - first)));
    if (std::ranges::count(phrase, ' ') > std::ranges::count(longest, ' ')) longest = phrase;
    first = end + 1;
  }
  return longest;
}

}  // namespace

int ReplayPlan(const RunPlan& plan, uint64_t schedules, const RunOptions& printing) {
  std::vector<PlanStep> missing = plan.steps;
  if (plan.mutant.empty()) {
    for (RunPlan next = plan; next.schedule - plan.schedule < schedules; ++next.schedule)
      if (!RunsClean(next, printing, &missing)) return 1;
    for (const PlanStep& step : missing)
      std::cout << step.name << " " << step.kind
                << " never happened: check its name, its kind and its features\n";
    if (!missing.empty()) return 1;
    std::cout << "no violation in " << schedules << " schedules\n";
    return 0;
  }
  std::optional<FailedRun> found = FindExpected(plan, schedules, printing);
  if (!found.has_value()) {
    std::cout << plan.mutant << " was not found in " << schedules << " schedules\n";
    return 1;
  }
  std::cout << plan.mutant << ", schedule " << found->plan.schedule << ": " << found->violation
            << "\n";
  found->plan.mutant.clear();
  if (RunsClean(found->plan, {}, &missing)) return 0;
  std::cout << "the plan fails without its mutant\n";
  return 1;
}

std::optional<RunPlan> Shrunk(RunPlan plan, uint64_t schedules) {
  const std::optional<FailedRun> whole = FindExpected(plan, schedules);
  if (!whole.has_value()) return std::nullopt;
  plan = whole->plan;
  if (plan.expect.empty()) plan.expect = WordsOf(whole->violation);
  const auto fails = [schedules](const RunPlan& shorter) -> std::optional<RunPlan> {
    const std::optional<FailedRun> failed = FindExpected(shorter, schedules);
    if (!failed.has_value()) return std::nullopt;
    std::cerr << failed->plan.steps.size() << " steps: " << failed->violation << "\n";
    return failed->plan;
  };
  return ShrinkPlan(std::move(plan), fails);
}

int PrintShrunkPlan(const RunPlan& plan, uint64_t schedules) {
  const std::optional<RunPlan> shrunk = Shrunk(plan, schedules);
  if (!shrunk.has_value()) {
    std::cerr << "the plan does not show the violation in " << schedules << " schedules\n";
    return 1;
  }
  std::cout << shrunk->ToText();
  return 0;
}

}  // namespace tholos::sim
