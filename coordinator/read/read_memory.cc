#include "coordinator/read/read_memory.h"

#include "base/async/loop.h"
#include "base/errors.h"

namespace tholos::coordinator {

void ReadMemory::Room::Release() {
  if (!units_) return;
  units_.Release();
  if (!base::Loop::CurrentCrashed()) memory_->held_gauge_.Set(memory_->held());
}

ReadMemory::Room ReadMemory::RoomOf(base::Semaphore::Units units) {
  held_gauge_.Set(held());
  if (held() > held_max_) held_max_gauge_.Set(held_max_ = held());
  return Room(this, std::move(units));
}

ReadMemory::Room ReadMemory::Take(int64_t bytes) { return RoomOf(pool_.Overdraw(bytes)); }

ReadMemory::Room ReadMemory::TryTake(int64_t bytes) {
  return held() == 0 ? Take(bytes) : RoomOf(pool_.TryAcquire(bytes));
}

base::Task<absl::StatusOr<ReadMemory::Room>> ReadMemory::Wait(int64_t bytes,
                                                              base::Deadline deadline) {
  if (pool_.own_waiters() >= kWaitingMax) {
    co_return base::Overloaded("too many reads wait for memory on this node");
  }
  if (Room room = RoomOf(co_await pool_.AcquireUntil(bytes, deadline))) co_return room;
  co_return base::Overloaded("no memory on this node for the read's result within its time");
}

int64_t ReadSizes::Expected(const data::TableId& table, Kind kind) const {
  const auto found = expected_.find({table, kind});
  return found == expected_.end() ? Unknown(kind) : found->second;
}

void ReadSizes::Observe(const data::TableId& table, Kind kind, int64_t bytes) {
  if (bytes > static_cast<int64_t>(kRowBytesMax)) return;  // Such a row is never sent.
  const std::pair<data::TableId, Kind> key{table, kind};
  auto found = expected_.find(key);
  if (found == expected_.end()) {
    if (expected_.size() >= kTablesMax) expected_.clear();
    found = expected_.emplace(key, Unknown(kind)).first;
  }
  found->second = std::max(bytes, found->second - found->second / 8);
}

// A row that is larger than a page is much as large as the one before it.
int64_t ReadSizes::LimitFor(int64_t expected, int64_t page_bytes) {
  const int64_t limit =
      expected <= page_bytes ? std::min(2 * expected, page_bytes) : expected + expected / 8;
  return std::min(std::max(limit, kSmallRead), static_cast<int64_t>(kRowBytesMax));
}

}  // namespace tholos::coordinator
