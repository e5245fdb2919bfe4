#include "storage/read/cursor_memory.h"

#include <algorithm>

#include "base/errors.h"

namespace tholos::storage {
namespace {

// A read that takes part runs for several milliseconds.
constexpr absl::Duration kCursorPollInterval = absl::Milliseconds(1);
constexpr size_t kCursorWaitersMax = 1024;

}  // namespace

CursorMemory::Share::Share(CursorMemory& memory, size_t runs)
    : memory_(memory), bytes_(runs <= kFreeRunsMax ? 0 : runs * kRunBytes) {
  if (bytes_ == 0) return;
  const base::MutexLock lock(&memory_.mutex_);
  ticket_ = memory_.next_ticket_++;
  memory_.waiting_.emplace(ticket_, bytes_);
  memory_.asked_.Add(account_, static_cast<int64_t>(bytes_));
}

CursorMemory::Share::~Share() {
  if (bytes_ == 0) return;
  const base::MutexLock lock(&memory_.mutex_);
  memory_.waiting_.erase(ticket_);
  memory_.asked_.Add(account_, -static_cast<int64_t>(bytes_));
  if (taken_) memory_.taken_bytes_ -= bytes_;
}

int CursorMemory::Share::ShardFor(int shard) const {
  if (bytes_ == 0) return shard;
  return static_cast<int>(static_cast<uint64_t>(shard) %
                          std::max<uint64_t>(memory_.bytes_max_ / bytes_, 1));
}

bool CursorMemory::Share::TryTake() {
  const base::MutexLock lock(&memory_.mutex_);
  uint64_t ahead = memory_.taken_bytes_;
  for (auto earlier = memory_.waiting_.begin();
       earlier->first != ticket_ && ahead <= memory_.bytes_max_; ++earlier)
    ahead += earlier->second;
  taken_ = ahead == 0 || ahead + bytes_ <= memory_.bytes_max_ ||
           (memory_.asked_.IsLight(account_) &&
            memory_.taken_bytes_ + bytes_ <= memory_.bytes_max_ / 2 * 3);
  if (!taken_) return false;
  memory_.waiting_.erase(ticket_);
  memory_.taken_bytes_ += bytes_;
  return true;
}

base::Task<absl::Status> CursorMemory::Share::Await(const base::Clock& clock,
                                                    base::Deadline deadline) {
  using Answer = base::Task<absl::Status>;
  if (bytes_ == 0 || TryTake()) return Answer::Ready(absl::OkStatus());
  const base::MutexLock lock(&memory_.mutex_);
  if (memory_.waiting_.size() > kCursorWaitersMax && !memory_.asked_.IsLight(account_) &&
      deadline != base::Deadline::Infinite())
    return Answer::Ready(
        base::Overloaded("too many range reads over many SSTables wait for memory"));
  return Poll(clock, deadline);
}

// The shares of other shards cannot wake this one.
base::Task<absl::Status> CursorMemory::Share::Poll(const base::Clock& clock,
                                                   base::Deadline deadline) {
  while (!TryTake()) {
    if (clock.Now() >= deadline)
      co_return absl::DeadlineExceededError(
          "storage: the deadline passed while a range read waited for memory");
    co_await base::SleepFor(kCursorPollInterval);
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::storage
