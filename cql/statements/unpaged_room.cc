#include "cql/statements/unpaged_room.h"

#include "base/errors.h"
#include "base/strings.h"

namespace tholos::cql {

UnpagedRoom::Share::~Share() {
  if (base::Loop::CurrentCrashed()) return;
  room_.shares_.erase(place_);
  room_.held_.Add(account_, -static_cast<int64_t>(bytes_));
  room_.released_.Pulse();
}

base::Task<absl::Status> UnpagedRoom::Share::Take(size_t bytes, base::Deadline deadline) {
  if (bytes_ + bytes > room_.bytes_max_) {
    co_return base::InvalidRequest(
        base::StrCat("the result has more than ", bytes_,
                     " bytes, too many for one answer (unpaged_bytes_max): set a page size"));
  }
  deadline = base::AdmissionDeadline(deadline);
  while (room_.shares_.front() != this && room_.held() + bytes > room_.bytes_max_ &&
         !room_.held_.IsWithinShare(account_, static_cast<int64_t>(bytes),
                                    static_cast<int64_t>(room_.bytes_max_))) {
    if (co_await room_.released_.WaitUntil(deadline)) continue;
    co_return base::Overloaded(
        "this node is making too many large results that are not paged: set a page size");
  }
  bytes_ += bytes;
  room_.held_.Add(account_, static_cast<int64_t>(bytes));
  co_return absl::OkStatus();
}

}  // namespace tholos::cql
