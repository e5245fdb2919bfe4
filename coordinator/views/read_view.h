// A read of a view takes a page of entries, fetches their rows from the table at the same level, and keeps those that have the
// entry's key.
#pragma once

#include "coordinator/coordinator.h"
#include "coordinator/views/cleaner.h"

namespace tholos::coordinator {

// Coordinator::Read of View::shown. The caller applies the command's limit for each partition. kInvalid: the view is not complete.
base::Task<absl::StatusOr<ReadPage>> ReadView(ShardContext& shard, Coordinator& coordinator,
                                              EntryCleaner& cleaner, data::ReadCommand command,
                                              RequestOptions options);

// Reads single rows, and returns the whole pages of the first ones. Only with RequestOptions::ahead can one have `needed`.
base::Task<ReadPages> ReadSingleRows(Coordinator& coordinator, std::vector<KeyRead> reads,
                                     RequestOptions options);

}  // namespace tholos::coordinator
