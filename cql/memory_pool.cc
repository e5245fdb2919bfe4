#include "cql/memory_pool.h"

namespace tholos::cql {

MemoryPool::Share::~Share() {
  if (base::Loop::CurrentCrashed()) return;
  pool_.shares_.erase(place_);
  pool_.held_.Add(account_, -static_cast<int64_t>(bytes_));
  pool_.released_.Pulse();
}

bool MemoryPool::Share::TryTake(size_t bytes) {
  if (bytes > 0 && pool_.shares_.front() != this && pool_.held() + bytes > pool_.bytes_max_ &&
      !pool_.held_.IsWithinShare(account_, static_cast<int64_t>(bytes),
                                 static_cast<int64_t>(pool_.bytes_max_)))
    return false;
  bytes_ += bytes;
  pool_.held_.Add(account_, static_cast<int64_t>(bytes));
  return true;
}

base::Task<bool> MemoryPool::Share::TakeUntil(size_t bytes, base::Deadline deadline) {
  deadline = base::AdmissionDeadline(deadline);
  while (!TryTake(bytes)) {
    if (!co_await pool_.released_.WaitUntil(deadline)) co_return false;
  }
  co_return true;
}

}  // namespace tholos::cql
