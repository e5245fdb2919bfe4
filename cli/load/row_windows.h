// Passes rows from the thread that parses a file to a thread that sends them, a window at a time.
//
// The parser fills one window while the sender writes the previous one, so memory is bounded by two windows.
// The sender takes a window when it is full, or after a short wait, so the rows of a slow pipe are not held back.
//
// Larger windows give more rows for each partition, but a load that must stop still has to finish what it has
// read. Windows therefore start small, double while every row is written, and halve when some are not.
#pragma once

#include <cstddef>
#include <functional>
#include <thread>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "cli/load/row_batches.h"

namespace tholos::cli {

class RowWindows {
 public:
  static constexpr size_t kRowsMin = 256;
  static constexpr size_t kRowsMax = 128 << 10;
  // A window also ends with the row that reaches this size.
  static constexpr size_t kBytesMax = 32 << 20;

  // This runs on the sending thread, and returns whether every row of the window was written.
  using Write = std::function<bool(std::vector<LoadRow>& window)>;

  explicit RowWindows(Write write);
  // Waits until all rows have been given to `write`.
  ~RowWindows();
  RowWindows(const RowWindows&) = delete;
  RowWindows& operator=(const RowWindows&) = delete;

  // Blocks while the window is full.
  void Add(LoadRow row);

 private:
  void Run();
  bool IsFull() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return filling_.size() >= rows_max_ || bytes_ >= kBytesMax;
  }

  const Write write_;
  absl::Mutex mutex_;
  absl::CondVar changed_;
  std::vector<LoadRow> filling_ ABSL_GUARDED_BY(mutex_);
  size_t bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t rows_max_ ABSL_GUARDED_BY(mutex_) = kRowsMin;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace tholos::cli
