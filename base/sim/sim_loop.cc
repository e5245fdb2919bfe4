#include "base/sim/sim_loop.h"

#include <algorithm>
#include <utility>

#include "base/async/scheduler.h"
#include "base/check.h"
#include "base/sim/simulation.h"
#include "base/sim/starvation_check.h"

namespace tholos::base::sim {
namespace {

// Work takes no simulated time. For the scheduler, this much passes whenever it reads its clock.
constexpr int64_t kNanosPerReading = 25'000;

}  // namespace

SimLoop::SimLoop(Simulation& simulation, const SimClock& clock, uint32_t id, std::string name,
                 int shard)
    : simulation_(simulation),
      clock_(clock),
      id_(id),
      name_(std::move(name)),
      shard_(shard),
      scheduler_(std::make_unique<Scheduler>(
          [nanos = int64_t{0}]() mutable { return nanos += kNanosPerReading; })),
      starvation_(std::make_unique<StarvationCheck>()) {}

SimLoop::~SimLoop() = default;

void SimLoop::Post(absl::AnyInvocable<void()> work) { PostFor({}, std::move(work)); }

void SimLoop::PostFor(WorkOwner owner, absl::AnyInvocable<void()> work) {
  Deliver({{}, std::make_unique<absl::AnyInvocable<void()>>(std::move(work)), owner});
}

void SimLoop::PostResume(std::coroutine_handle<> handle) { PostResumeFor(CurrentOwner(), handle); }

void SimLoop::PostResumeFor(WorkOwner owner, std::coroutine_handle<> handle) {
  Deliver({handle, {}, owner});
}

void SimLoop::Deliver(Work work) {
  if (crashed()) {
    Enter enter(this);  // the destructors of what was posted see the crash
    work.call = nullptr;
    return;
  }
  const auto* source = static_cast<SimLoop*>(CurrentOrNull());
  const uint32_t sender = source == nullptr ? 0 : source->id_;
  std::deque<Work>& inbox = inboxes_[sender];
  if (inbox.empty()) senders_.insert(std::ranges::lower_bound(senders_, sender), sender);
  inbox.push_back(std::move(work));
  ForgetDueTime();
}

void SimLoop::Ready(std::coroutine_handle<> handle) { ReadyFor(CurrentOwner(), handle); }

void SimLoop::ReadyFor(WorkOwner owner, std::coroutine_handle<> handle) {
  THOLOS_CHECK(CurrentOrNull() == this)
      << "a coroutine of " << name_ << " was made ready elsewhere";
  if (!crashed()) Queue({handle, {}, owner});
}

void SimLoop::Queue(Work work) {
  starvation_->Queued(work.owner);
  scheduler_->Push(std::move(work));
  ForgetDueTime();
}

void SimLoop::RunPiece() {
  const Work work = scheduler_->BeginPiece();
  THOLOS_CHECK(starvation_->Ran(work.owner)) << "a class starves on " << name_;
  work.Run();
  scheduler_->EndPiece();
}

bool SimLoop::HasQueuedWork() const { return scheduler_->size() > 0 || !senders_.empty(); }

bool SimLoop::HasDueWork() {
  if (HasQueuedWork() || TimerDue()) return true;
  ForgetDueTime();
  return false;
}

MonotonicTime SimLoop::FindDueTime() const {
  return HasQueuedWork() ? MonotonicTime{0} : clock_.GlobalTimeOf(NextTimer());
}

void SimLoop::RunOne(RandomStream& random) {
  Enter enter(this);
  ForgetDueTime();
  const size_t timer_choices = TimerDue() ? 1 : 0;
  const size_t ready_choices = scheduler_->size() == 0 ? 0 : 1;
  size_t choice = random.Below(timer_choices + ready_choices + senders_.size());
  Trace& trace = simulation_.trace();
  if (choice < timer_choices) {
    trace.Fold(simulation_.now(), name_, "timers");
    FireTimers(clock_.Now());
    return;
  }
  choice -= timer_choices;
  if (choice < ready_choices) {
    trace.Fold(simulation_.now(), name_, "resume", scheduler_->size());
    return RunPiece();
  }
  const auto sender = senders_.begin() + static_cast<std::ptrdiff_t>(choice - ready_choices);
  std::deque<Work>& inbox = inboxes_[*sender];
  trace.Fold(simulation_.now(), name_, "posted", *sender, inbox.size());
  auto work = std::move(inbox.front());
  inbox.pop_front();
  if (inbox.empty()) senders_.erase(sender);
  if (work.owner.work_class != WorkOwner::kNode) {
    Queue(std::move(work));
    if (scheduler_->size() == 1) RunPiece();
    return;
  }
  scheduler_->Resume();
  work.Run();
}

void SimLoop::DropQueues() {
  Enter enter(this);
  scheduler_->Clear();
  // A destructor may post again: that is dropped at once, as the loop has crashed.
  auto dropped = std::move(inboxes_);
  inboxes_.clear();
  senders_.clear();
}

void SimLoop::Crash(const std::vector<SimLoop*>& loops) {
  for (SimLoop* loop : loops) loop->MarkCrashed();
  for (SimLoop* loop : loops) loop->DropQueues();
  CrashRoots({loops.begin(), loops.end()});
}

}  // namespace tholos::base::sim
