#include "tests/sim/mutant_search.h"

#include <algorithm>

#include "tests/sim/isolated_run.h"

namespace tholos::sim {

MutantSearch::Result MutantSearch::Find(const Mutant& mutant) {
  Result result;
  for (uint64_t seed = options_.first_seed; result.seeds_tried < options_.seeds_max; ++seed) {
    ++result.seeds_tried;
    std::optional<Failure> with_bug = Run(mutant, seed, {mutant.bug});
    if (!with_bug.has_value()) continue;
    result.fails_without_bug = RunWithoutBug(mutant, seed);
    if (!result.fails_without_bug.has_value()) result.found = std::move(with_bug);
    break;
  }
  return result;
}

std::optional<MutantSearch::Failure> MutantSearch::Run(const Mutant& mutant, uint64_t seed,
                                                       base::SeededBugs bugs) const {
  std::vector<std::string> with = mutant.with;
  with.insert(with.end(), options_.with.begin(), options_.with.end());
  // These clients take time, and help to find only the bugs of their own features.
  std::vector<std::string> without = options_.without;
  for (const std::string feature : {"watch", "transactions"})
    if (std::ranges::count(with, feature) == 0) without.push_back(feature);
  const RunReport report =
      RunIsolated(mutant.run, {.seed = seed, .faults = bugs, .with = with, .without = without});
  if (report.violations.empty()) return std::nullopt;
  return Failure{seed, report.violations[0].substr(0, report.violations[0].find('\n'))};
}

std::optional<MutantSearch::Failure> MutantSearch::RunWithoutBug(const Mutant& mutant,
                                                                 uint64_t seed) {
  ControlRun control{mutant.run, seed, mutant.with};
  if (std::ranges::find(passed_controls_, control) != passed_controls_.end()) return std::nullopt;
  std::optional<Failure> failure = Run(mutant, seed, base::kNoSeededBugs);
  if (!failure.has_value()) passed_controls_.push_back(std::move(control));
  return failure;
}

}  // namespace tholos::sim
