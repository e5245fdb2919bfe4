#include "coordinator/commit_fence.h"

#include <algorithm>
#include <utility>

#include "base/async/loop.h"
#include "base/errors.h"

namespace tholos::coordinator {

void CommitFence::Leave::operator()(CommitFence* fence) const {
  if (!base::Loop::CurrentCrashed() && --fence->passes_ == 0) fence->drained_.Pulse();
}

CommitFence::Pass CommitFence::TryEnter() {
  std::erase_if(leases_, [this](const auto& lease) { return lease.second <= clock_.Now(); });
  if (!leases_.empty()) return nullptr;
  ++passes_;
  return Pass(this);
}

base::Task<absl::StatusOr<CommitFence::Pass>> CommitFence::Enter(base::Deadline deadline) {
  while (true) {
    if (Pass pass = TryEnter()) co_return std::move(pass);
    if (clock_.Now() >= deadline)
      co_return base::Overloaded("batches and transactions wait for the snapshots of a backup");
    co_await opened_.WaitUntil(std::min(deadline, leases_.begin()->second));
  }
}

base::Task<bool> CommitFence::Close(std::string name, base::Deadline lease_end) {
  leases_[std::move(name)] = lease_end;
  while (passes_ > 0 && clock_.Now() < lease_end) co_await drained_.WaitUntil(lease_end);
  co_return clock_.Now() < lease_end;
}

bool CommitFence::Open(const std::string& name) {
  const auto lease = leases_.extract(name);
  opened_.Pulse();
  return !lease.empty() && clock_.Now() < lease.mapped();
}

}  // namespace tholos::coordinator
