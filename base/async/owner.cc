#include "base/async/owner.h"

#include <algorithm>
#include <utility>

#include "base/async/loop.h"
#include "base/async/scheduler.h"
#include "base/checksum.h"
#include "base/clock.h"

namespace tholos::base {
namespace {

constexpr uint32_t kRoleClassBit = 1U << 31;
constexpr absl::Duration kInteractiveWait = absl::Milliseconds(250);

thread_local WorkOwner current_owner;

Scheduler* CurrentScheduler() {
  Loop* const loop = Loop::CurrentOrNull();
  return loop == nullptr ? nullptr : loop->scheduler();
}

}  // namespace

WorkOwner WorkOwner::OfRole(std::string_view role) {
  if (role.empty() || role == "anonymous") return {.work_class = kAnonymous};
  return {.work_class = static_cast<uint32_t>(Checksum64(role)) | kRoleClassBit};
}

[[gnu::noinline]] WorkOwner CurrentOwner() { return current_owner; }

[[gnu::noinline]] WorkOwner ExchangeOwner(WorkOwner owner) {
  return std::exchange(current_owner, owner);
}

bool SliceIsOver() {
  Scheduler* const scheduler = CurrentScheduler();
  return scheduler != nullptr && scheduler->SliceIsOver();
}

bool IsContended() {
  const Scheduler* const scheduler = CurrentScheduler();
  return scheduler != nullptr && scheduler->contended();
}

bool StatementIsCancelled() {
  if (current_owner.statement == 0) return false;
  Scheduler* const scheduler = CurrentScheduler();
  return scheduler != nullptr && scheduler->statements().IsCancelled(current_owner.statement);
}

Deadline AdmissionDeadline(Deadline deadline) {
  if (!current_owner.is_interactive) return deadline;
  return std::min(deadline, Loop::Current().clock().Now() + kInteractiveWait);
}

void NextSlice::await_suspend(std::coroutine_handle<> handle) {
  WorkOwner owner = CurrentOwner();
  // The loops of the node last for ever, and would never become short again.
  if (owner.work_class != WorkOwner::kNode && !owner.is_long()) ++owner.slices;
  Loop::Current().ReadyFor(owner, handle);
}

}  // namespace tholos::base
