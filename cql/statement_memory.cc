#include "cql/statement_memory.h"

#include <algorithm>

#include "base/errors.h"
#include "base/strings.h"

namespace tholos::cql {

// A request counts as at most two thirds of the pool. So the largest one fits, a second one does not, and smaller ones go on beside it.
size_t StatementMemory::Lacking(size_t bytes) const {
  const size_t counted = std::min(charged_ + bytes, share_->pool().bytes_max() / 3 * 2);
  return counted - std::min(counted, share_->bytes());
}

bool StatementMemory::TryCharge(MemoryPool& pool, size_t bytes) {
  if (charged_ + bytes > kFreeBytes) {
    if (share_ == nullptr) share_ = std::make_shared<MemoryPool::Share>(pool);
    if (!share_->TryTake(Lacking(bytes))) return false;
  }
  charged_ += bytes;
  return true;
}

base::Task<absl::Status> StatementMemory::Charge(MemoryPool& pool, size_t bytes,
                                                 base::Deadline deadline) {
  if (TryCharge(pool, bytes)) co_return absl::OkStatus();
  if (!co_await share_->TakeUntil(Lacking(bytes), deadline)) {
    co_return base::Overloaded(
        base::StrCat("the statement needs ", charged_ + bytes,
                     " bytes, and other large statements hold this node's memory for them"));
  }
  charged_ += bytes;
  co_return absl::OkStatus();
}

}  // namespace tholos::cql
