// Seeded bugs that the simulator must find: one that finds nothing proves nothing.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace tholos::sim {

struct MutantsOptions {
  uint64_t first_seed = 1;
  uint64_t seeds_max = 500;            // a mutant that survives so many is not found
  int jobs = 1;                        // processes that share the mutants
  std::vector<std::string> only;       // of MutantNames(); empty: all
  std::vector<std::string> with = {};  // as in RunOptions
  std::vector<std::string> without = {};
  bool all = false;  // also those that need hundreds of seeds
};

// Those that there are: mostly the names of their bugs (tests/seeded_bugs.txt).
std::vector<std::string> MutantNames();

// Prints the table of mutants: after how many seeds each was found, by which seed and by what. Returns
// the exit code: 0 if all were found, and no seed failed without its mutant.
int RunMutants(const MutantsOptions& options);

}  // namespace tholos::sim
