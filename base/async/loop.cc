#include "base/async/loop.h"

#include <utility>

#include "base/check.h"

namespace tholos::base {
namespace {
thread_local Loop* current_loop = nullptr;
thread_local uint64_t next_root_sequence = 0;
}  // namespace

void Timer::Start(MonotonicTime when, absl::AnyInvocable<void()> fire) {
  THOLOS_CHECK(!pending()) << "timer is already pending";
  Loop& loop = Loop::Current();
  if (loop.crashed_) return;
  this->when = when;
  sequence = loop.next_timer_sequence_++;
  fire_ = std::move(fire);
  loop.timers_.Add(this);
  if (loop.timers_.earliest() == this) loop.OnEarlierTimer();
}

void Timer::Cancel() {
  if (!pending()) return;
  heap->Remove(this);
  fire_ = nullptr;
}

Loop::~Loop() {
  THOLOS_CHECK(newest_root_ == nullptr) << "a loop ended while a detached task was running";
}

Loop& Loop::Current() {
  THOLOS_CHECK(current_loop != nullptr) << "not on a loop";
  return *current_loop;
}

Loop* Loop::CurrentOrNull() { return current_loop; }

bool Loop::CurrentCrashed() { return current_loop != nullptr && current_loop->crashed_; }

Loop::Enter::Enter(Loop* loop) : previous_(current_loop) { current_loop = loop; }
Loop::Enter::~Enter() { current_loop = previous_; }

void Loop::Root::LinkInto(Loop* owner) {
  loop = owner;
  sequence = next_root_sequence++;
  previous = owner->newest_root_;
  next = nullptr;
  if (previous != nullptr) previous->next = this;
  owner->newest_root_ = this;
}

void Loop::Root::Unlink() {
  if (loop == nullptr) return;
  if (previous != nullptr) previous->next = next;
  if (next != nullptr) {
    next->previous = previous;
  } else {
    loop->newest_root_ = previous;
  }
  loop = nullptr;
}

MonotonicTime Loop::NextTimer() const {
  return timers_.earliest() == nullptr ? MonotonicTime::Infinite() : timers_.earliest()->when;
}

int Loop::FireTimers(MonotonicTime now) {
  // A timer that a fired one starts for `now` waits for the next call: no livelock here.
  while (timers_.earliest() != nullptr && timers_.earliest()->when <= now) {
    TimerHeap::Node* due = timers_.earliest();
    timers_.Remove(due);
    due_timers_.Add(due);
  }
  int fired = 0;
  while (auto* timer = static_cast<Timer*>(due_timers_.earliest())) {
    auto fire = std::move(timer->fire_);
    timer->Cancel();
    const OwnerScope of_node({});
    fire();
    ++fired;
  }
  return fired;
}

void Loop::MarkCrashed() {
  crashed_ = true;
  timers_.Clear();
  due_timers_.Clear();
}

void Loop::CrashRoots(const std::vector<Loop*>& loops) {
  const OwnerScope restored(CurrentOwner());
  while (true) {
    Root* newest = nullptr;
    for (Loop* loop : loops) {
      Root* root = loop->newest_root_;
      if (root != nullptr && (newest == nullptr || root->sequence > newest->sequence))
        newest = root;
    }
    if (newest == nullptr) return;
    Enter enter(newest->loop);
    newest->Unlink();
    newest->handle.destroy();
  }
}

}  // namespace tholos::base
