// The statements that concern no rows: keyspaces, types, columns, roles and permissions.
#pragma once

#include "tests/sim/year/world.h"

namespace tholos::sim::year {

// Creates, changes and drops a few objects with new names through one node. After each statement
// a listing must show its effect, or must not if it was refused as not applied. It stops at the
// first statement that fails.
Task<void> UseCatalog(World& world);

}  // namespace tholos::sim::year
