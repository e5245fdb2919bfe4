#include "cql/growing_room.h"

namespace tholos::cql {

GrowingRoom::Share::~Share() {
  if (base::Loop::CurrentCrashed()) return;
  room_.shares_.erase(place_);
  room_.held_.Add(account_, -static_cast<int64_t>(bytes_));
  room_.released_.Pulse();
}

bool GrowingRoom::Share::TryTake(size_t bytes) {
  if (bytes > 0 && room_.shares_.front() != this && room_.held() + bytes > room_.bytes_max_ &&
      !room_.held_.IsWithinShare(account_, static_cast<int64_t>(bytes),
                                 static_cast<int64_t>(room_.bytes_max_)))
    return false;
  bytes_ += bytes;
  room_.held_.Add(account_, static_cast<int64_t>(bytes));
  return true;
}

base::Task<bool> GrowingRoom::Share::TakeUntil(size_t bytes, base::Deadline deadline) {
  deadline = base::AdmissionDeadline(deadline);
  while (!TryTake(bytes)) {
    if (!co_await room_.released_.WaitUntil(deadline)) co_return false;
  }
  co_return true;
}

}  // namespace tholos::cql
