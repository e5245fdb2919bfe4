// The search for a seed that finds a mutant: one that fails with the seeded bug and passes without it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/mutants.h"
#include "tests/sim/workloads/workload.h"

namespace tholos::sim {

// A seeded bug, and the workload that must find it.
struct Mutant {
  const char* name;
  const char* what;
  RunReport (*run)(const RunOptions& options);
  const char* bug = name;
  bool rare = false;  // Hundreds of seeds may not find it, so it runs only on request.
  // Features of `year` that every seed gets, for a bug that needs many of them at once.
  std::vector<std::string> with = {};
};

class MutantSearch {
 public:
  struct Failure {
    uint64_t seed;
    std::string violation;  // the first line of the first one
  };
  struct Result {
    uint64_t seeds_tried = 0;
    std::optional<Failure> found;
    // A real bug or a false alarm. It says nothing about the mutant, and ends the search.
    std::optional<Failure> fails_without_bug;
  };

  explicit MutantSearch(MutantsOptions options) : options_(std::move(options)) {}

  Result Find(const Mutant& mutant);

 private:
  struct ControlRun {
    RunReport (*run)(const RunOptions& options);
    uint64_t seed;
    std::vector<std::string> with;
    friend bool operator==(const ControlRun&, const ControlRun&) = default;
  };

  std::optional<Failure> Run(const Mutant& mutant, uint64_t seed, base::SeededBugs bugs) const;
  std::optional<Failure> RunWithoutBug(const Mutant& mutant, uint64_t seed);

  const MutantsOptions options_;
  // One seed often finds many mutants, and runs only once without them.
  std::vector<ControlRun> passed_controls_;
};

}  // namespace tholos::sim
