// COSTLY_CHECK: an invariant that only simulations check (check.h). It is for conditions that take too long, or that trust a peer.
#pragma once

#include "base/check.h"

namespace tholos::base {

// The first simulation of a process sets it.
inline bool runs_costly_checks = false;

}  // namespace tholos::base

#define THOLOS_COSTLY_CHECK(condition) \
  THOLOS_CHECK(!::tholos::base::runs_costly_checks || (condition))
