#include "cli/load/row_windows.h"

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"

namespace tholos::cli {
namespace {

constexpr absl::Duration kWaitForFullWindow = absl::Milliseconds(20);

}  // namespace

RowWindows::RowWindows(Write write) : write_(std::move(write)), thread_([this] { Run(); }) {}

RowWindows::~RowWindows() {
  {
    const absl::MutexLock lock(&mutex_);
    ended_ = true;
    changed_.SignalAll();
  }
  thread_.join();
}

void RowWindows::Add(LoadRow row) {
  const absl::MutexLock lock(&mutex_);
  while (IsFull()) changed_.Wait(&mutex_);
  bytes_ += row.values.size() + row.record.size() + row.key.size();
  filling_.push_back(std::move(row));
  if (filling_.size() == 1 || IsFull()) changed_.SignalAll();
}

void RowWindows::Run() {
  std::vector<LoadRow> window;
  while (true) {
    {
      const absl::MutexLock lock(&mutex_);
      while (filling_.empty() && !ended_) changed_.Wait(&mutex_);
      if (filling_.empty()) return;
      const absl::Time deadline = absl::Now() + kWaitForFullWindow;
      while (!IsFull() && !ended_ && !changed_.WaitWithDeadline(&mutex_, deadline)) {
      }
      window.swap(filling_);
      bytes_ = 0;
      changed_.SignalAll();
    }
    const bool all_written = write_(window);
    window.clear();
    const absl::MutexLock lock(&mutex_);
    rows_max_ = std::clamp(all_written ? rows_max_ * 2 : rows_max_ / 2, kRowsMin, kRowsMax);
    changed_.SignalAll();
  }
}

}  // namespace tholos::cli
