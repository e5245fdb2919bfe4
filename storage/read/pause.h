// Between two slices of a long read.
#pragma once

#include "absl/status/status.h"
#include "base/async/task.h"
#include "base/clock.h"

namespace tholos::storage {

// Lets other work run, and fails if nobody waits for the read any more.
inline base::Task<absl::Status> PauseRead(const base::Clock& clock, base::Deadline deadline) {
  co_await base::NextSlice();
  if (base::StatementIsCancelled())
    co_return absl::DeadlineExceededError("storage: the statement was cancelled");
  if (clock.Now() >= deadline)
    co_return absl::DeadlineExceededError("storage: the deadline passed during a read");
  co_return absl::OkStatus();
}

}  // namespace tholos::storage
