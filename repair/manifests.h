// Notices that a table's directory was deleted, or replaced by an older copy. To the storage engine that
// looks like a table with less data, so the ledger remembers how far each manifest had come.
//
// Confined to shard 0.
#pragma once

#include <set>

#include "repair/context.h"
#include "repair/ledger.h"

namespace tholos::repair {

// Call this now and then, and at a stop. It saves the ledger when a table has its first SSTable.
base::Task<void> RememberManifests(Context& context, Ledger& ledger);
// Before the engine opens. Returns the tables that have lost files, and gives them durable gaps.
base::Task<absl::StatusOr<std::set<data::TableId>>> CheckManifests(Context& context,
                                                                   Ledger& ledger);

}  // namespace tholos::repair
