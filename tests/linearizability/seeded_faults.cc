// The seeded bug that tholosd-mutants runs with. The environment variable THOLOS_MUTANT names it.
#include <cstdio>
#include <cstdlib>
#include <string_view>

#include "node/seeded_faults.h"

namespace tholos::node {
namespace {

constexpr const char* kMutants[] = {
    "accepted_by_one",       "doubts_forgotten",      "group_decides_blindly", "open_ignored",
    "serial_read_unchecked", "serial_read_unsettled", "older_accepted",        "promises_forgotten",
    "lock_forgotten",        "commit_without_lock",   "commit_half_applied",
};

}  // namespace

base::SeededBugs SeededFaults() {
  const char* const name = std::getenv("THOLOS_MUTANT");
  for (const char* mutant : kMutants) {
    if (name != nullptr && std::string_view(name) == mutant) return {mutant};
  }
  std::fputs("tholosd-mutants: set THOLOS_MUTANT to one of", stderr);
  for (const char* mutant : kMutants) std::fprintf(stderr, " %s", mutant);
  std::fputs("\n", stderr);
  std::_Exit(2);
}

}  // namespace tholos::node
