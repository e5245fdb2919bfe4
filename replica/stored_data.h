// Whether a node stores anything of some token ranges, whether or not it owns them.
#pragma once

#include "base/async/task.h"
#include "sstable/compaction/token_interval.h"
#include "storage/engine.h"

namespace tholos::replica {

// Tombstones count as data, and so does whatever cannot be read. `tokens` outlive the task.
base::Task<bool> HasStoredData(storage::Engine& engine, data::TableId table,
                               const sstable::TokenIntervals& tokens);

}  // namespace tholos::replica
