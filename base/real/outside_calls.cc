#include "base/real/outside_calls.h"

#include <algorithm>
#include <vector>

#include "base/async/event.h"
#include "base/async/scope.h"
#include "base/mutex.h"
#include "base/real/threads.h"
#include "base/strings.h"

namespace tholos::base {
namespace {

constexpr int kOutsideThreadsMax = 8;
constexpr absl::Duration kPatienceAfterStop = absl::Seconds(1);

struct OutsideResources {
  Mutex mutex;
  std::vector<std::shared_ptr<OutsideCalls>> all ABSL_GUARDED_BY(mutex);
};

}  // namespace

struct OutsideCalls::Pending {
  Event ended;  // the caller's
  Mutex mutex;
  Loop* caller ABSL_GUARDED_BY(mutex) = nullptr;  // null: the call is abandoned
  bool has_ended ABSL_GUARDED_BY(mutex) = false;
};

OutsideCalls::OutsideCalls()
    : loop_("outside", clock_, /*use_ring=*/false, /*executor=*/nullptr, /*shard=*/-1),
      files_(std::make_shared<BlockingPool>(kOutsideThreadsMax)) {
  StartThread(loop_.name(), [this] { loop_.Run(); }).detach();
}

absl::StatusOr<std::shared_ptr<OutsideCalls>> OutsideCalls::To(const std::string& resource) {
  // It is never destroyed, because a call can outlast main().
  static auto& resources = *new OutsideResources;
  const MutexLock lock(&resources.mutex);
  auto& all = resources.all;
  auto found = std::ranges::find(all, resource, [](const auto& each) { return each->resource_; });
  if (found != all.end()) return *found;
  found = std::ranges::find(all, 1, [](const auto& each) { return each.use_count(); });
  if (found == all.end() && all.size() == kResourcesMax)
    return absl::UnavailableError(StrCat(resource, " cannot be used while ", kResourcesMax,
                                         " other locations are busy or do not respond"));
  std::shared_ptr<OutsideCalls> calls =
      found != all.end() ? *found : all.emplace_back(new OutsideCalls);
  calls->resource_ = resource;
  return calls;
}

Task<void> OutsideCalls::Perform(std::shared_ptr<OutsideCalls> self, Task<void> task,
                                 std::shared_ptr<Pending> pending) {
  co_await std::move(task);
  const MutexLock lock(&pending->mutex);
  pending->has_ended = true;
  if (pending->caller == nullptr) {
    --self->abandoned_;
  } else {
    pending->caller->Post([pending] { pending->ended.Set(); });
  }
}

Task<absl::Status> OutsideCalls::Await(Task<void> task, OutsidePatience patience) {
  const auto silence = [this] { return absl::UnavailableError(resource_ + " does not respond"); };
  if (abandoned_ > 0) co_return silence();
  const auto pending = std::make_shared<Pending>();
  Loop& caller = Loop::Current();
  {
    const MutexLock lock(&pending->mutex);
    pending->caller = &caller;
  }
  SpawnDetached(loop_, Perform(shared_from_this(), std::move(task), pending));
  const Deadline deadline = caller.clock().Now() + patience.time;
  while (!co_await pending->ended.WaitUntil(
      std::min(deadline, caller.clock().Now() + kPatienceAfterStop))) {
    if (caller.clock().Now() < deadline && (patience.stop == nullptr || !*patience.stop)) continue;
    const MutexLock lock(&pending->mutex);
    if (pending->has_ended) continue;
    pending->caller = nullptr;
    ++abandoned_;
    co_return silence();
  }
  // The caller's loop may end once this returns, so the Post to it must have ended.
  const MutexLock lock(&pending->mutex);
  co_return absl::OkStatus();
}

}  // namespace tholos::base
