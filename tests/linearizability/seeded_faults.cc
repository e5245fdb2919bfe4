// The seeded bug that tholosd-mutants runs with. The environment variable THOLOS_MUTANT names it.
#include <cstdio>
#include <cstdlib>
#include <string_view>

#include "node/node.h"

namespace tholos::node {
namespace {

struct Mutant {
  const char* name;
  Faults faults;
};

const Mutant kMutants[] = {
    {"accepted_by_one", {.coordinator = {.accepted_by_one = true}}},
    {"doubts_forgotten", {.coordinator = {.doubts_forgotten = true}}},
    {"group_decides_blindly", {.coordinator = {.group_decides_blindly = true}}},
    {"open_ignored", {.coordinator = {.open_ignored = true}}},
    {"serial_read_unchecked", {.coordinator = {.serial_read_unchecked = true}}},
    {"serial_read_unsettled", {.coordinator = {.serial_read_unsettled = true}}},
    {"older_accepted", {.replica = {.older_accepted = true}}},
    {"promises_forgotten", {.replica = {.promises_forgotten = true}}},
};

}  // namespace

Faults SeededFaults() {
  const char* const name = std::getenv("THOLOS_MUTANT");
  for (const Mutant& mutant : kMutants) {
    if (name != nullptr && std::string_view(name) == mutant.name) return mutant.faults;
  }
  std::fputs("tholosd-mutants: set THOLOS_MUTANT to one of", stderr);
  for (const Mutant& mutant : kMutants) std::fprintf(stderr, " %s", mutant.name);
  std::fputs("\n", stderr);
  std::_Exit(2);
}

}  // namespace tholos::node
