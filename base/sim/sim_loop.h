// A shard or background loop of a simulated node.
#pragma once

#include <coroutine>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/async/loop.h"
#include "base/async/work.h"
#include "base/random.h"
#include "base/sim/sim_clock.h"

namespace tholos::base::sim {

class Simulation;
class StarvationCheck;

class SimLoop final : public Loop {
 public:
  // `shard` is the index of the shard, or -1 for a background loop.
  SimLoop(Simulation& simulation, const SimClock& clock, uint32_t id, std::string name, int shard);
  ~SimLoop() override;

  void Post(absl::AnyInvocable<void()> work) override;
  void Ready(std::coroutine_handle<> handle) override;
  void PostResume(std::coroutine_handle<> handle) override;
  void PostFor(WorkOwner owner, absl::AnyInvocable<void()> work) override;
  void PostResumeFor(WorkOwner owner, std::coroutine_handle<> handle) override;
  void ReadyFor(WorkOwner owner, std::coroutine_handle<> handle) override;
  Scheduler* scheduler() override { return scheduler_.get(); }
  const Clock& clock() const override { return clock_; }

  const std::string& name() const { return name_; }
  int shard() const { return shard_; }

  // For the scheduler:
  bool Runnable(MonotonicTime global_now) { return DueAt() <= global_now && HasDueWork(); }
  // The global time of the first timer, or 0 if work is queued. It is too early if that timer was cancelled from outside the loop.
  MonotonicTime DueAt() {
    if (!due_at_.has_value()) due_at_ = FindDueTime();
    return *due_at_;
  }
  // The clock's rate has changed.
  void ForgetDueTime() { due_at_.reset(); }
  // Runs what is due, one timer after another, or one piece of queued work. Requires Runnable().
  void RunOne(RandomStream& random);

  // For the node: its loops are crashed together.
  bool RunsTasks() const { return HasDetachedTasks(); }
  static void Crash(const std::vector<SimLoop*>& loops);

 private:
  bool TimerDue() const {
    const MonotonicTime next = NextTimer();
    return next != MonotonicTime::Infinite() && next <= clock_.Now();
  }
  bool HasQueuedWork() const;
  bool HasDueWork();
  MonotonicTime FindDueTime() const;
  void OnEarlierTimer() override { ForgetDueTime(); }
  void Deliver(Work work);
  void Queue(Work work);
  void RunPiece();
  void DropQueues();

  // Every step asks every loop, and most are idle.
  std::optional<MonotonicTime> due_at_;
  Simulation& simulation_;
  const SimClock& clock_;
  const uint32_t id_;
  const std::string name_;
  const int shard_;
  const std::unique_ptr<Scheduler> scheduler_;
  const std::unique_ptr<StarvationCheck> starvation_;
  // What each loop (by id; 0: the world) has posted here, in order.
  std::map<uint32_t, std::deque<Work>> inboxes_;
  std::vector<uint32_t> senders_;  // of the inboxes that are not empty, ascending
};

}  // namespace tholos::base::sim
