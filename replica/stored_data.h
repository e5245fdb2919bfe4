// Whether a node stores anything of some token ranges, whether or not it owns them.
#pragma once

#include <string_view>
#include "base/async/task.h"
#include "sstable/compaction/token_interval.h"
#include "storage/engine.h"

namespace tholos::replica {

// Tombstones count as data, and so does whatever cannot be read. `tokens` outlive the task.
base::Task<bool> HasStoredData(storage::Engine& engine, data::TableId table,
                               const sstable::TokenIntervals& tokens);

// Applies a write that a read waits for. A full disk spends its allowance for those only on what the table lacks. The caller keeps
// the bytes until the task has ended.
base::Task<absl::Status> ApplyForRead(storage::Engine& engine, std::string_view encoded_mutation,
                                      base::Deadline deadline);

}  // namespace tholos::replica
