// The model of one key that only conditional writes change: a register with compare-and-set.
//
// The history must be linearizable (Herlihy and Wing, 1990). The search is that of Wing and Gong,
// with the memo of Lowe. It asks for one thing more than linearizability does: a write whose
// outcome is unknown takes effect before every request that begins after its timeout, or never.
// That is the promise that what a SERIAL read does not see never appears.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/year/history.h"

namespace tholos::sim::year {

// A register that holds it has no row.
inline constexpr int64_t kFree = 0;

struct LockStep {
  RequestPtr request;
  std::optional<int64_t> expected;  // nothing: a read
  int64_t next = kFree;
  int64_t found = kFree;  // if the request is done; a write was applied if it is `expected`
};

inline constexpr size_t kLockStepsMax = 64;

// Returns what is wrong with the history, or an empty text. Answers that came after `until` are not
// judged. It takes at most kLockStepsMax steps.
std::string CheckLockHistory(const std::vector<LockStep>& steps, const std::vector<Wipe>& wipes,
                             Micros until = kNever);

}  // namespace tholos::sim::year
