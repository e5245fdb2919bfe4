#include "cql/statement_memory.h"

#include "base/errors.h"
#include "base/strings.h"

namespace tholos::cql {

bool StatementMemory::TryCharge(GrowingRoom& room, size_t bytes) {
  if (charged_ + bytes > kFreeBytes) {
    if (share_ == nullptr) share_ = std::make_shared<GrowingRoom::Share>(room);
    if (!share_->TryTake(Lacking(bytes))) return false;
  }
  charged_ += bytes;
  return true;
}

base::Task<absl::Status> StatementMemory::Charge(GrowingRoom& room, size_t bytes,
                                                 base::Deadline deadline) {
  if (TryCharge(room, bytes)) co_return absl::OkStatus();
  if (!co_await share_->TakeUntil(Lacking(bytes), deadline)) {
    co_return base::Overloaded(
        base::StrCat("the statement needs ", charged_ + bytes,
                     " bytes, and other large statements hold this node's memory for them"));
  }
  charged_ += bytes;
  co_return absl::OkStatus();
}

}  // namespace tholos::cql
