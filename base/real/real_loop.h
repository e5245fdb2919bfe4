// RealLoop: an event loop with a thread of its own. Used through Executor; its file operations by RealFileSystem.
//
// One turn:  mailbox -> ready work for one slice (base/async/scheduler.h) -> due timers -> file operations
//            (submitted and reaped in one go) -> next turn, or sleep until mail, a completion or a
//            timer.
//
// A turn that has only a few pieces of work ends after 20 µs, so that a job that yields lets mail in.
//
// Coroutines that move from one shard to another wait in the first one's outbox until its ready work of
// the turn has run. A batch of requests therefore costs each other shard one lock and one wake-up.
//
// Waking a thread costs more than a small request. A shard's thread that has time to spare therefore runs one
// turn of a sleeping shard to which it has sent mail, as its *guest*. It does so only when it has no ready work
// itself. The guest's file operations use the host's ring, and its own thread is woken only for what is left.
// A loop's state thus belongs to whoever holds its `owner_` lock, and must not be kept in thread-local variables.
//
// Sockets that are watched (fd_watch.h) are polled by the ring with the file operations.
//
// It sleeps in the ring (the eventfd of the mailbox is polled through it) or, without a ring, in an
// epoll set that holds that eventfd. It never spins.
#pragma once

#include <atomic>
#include <ctime>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/async/loop.h"
#include "base/clock.h"
#include "base/real/fd_watch.h"
#include "base/real/io_ring.h"
#include "base/real/mailbox.h"

namespace tholos::base {

class Executor;

class RealLoop final : public Loop {
 public:
  // A turn also ends after this many pieces.
  static constexpr size_t kWorkPerTurn = 256;

  // `clock` must be the kernel's. `executor` and `shard` say where the loop belongs; a background
  // loop's shard is -1.
  RealLoop(std::string name, const Clock& clock, bool use_ring, const Executor* executor,
           int shard);
  ~RealLoop() override;

  // The body of the loop's thread. Returns after RequestStop(), once no work, mail or file
  // operation is left. Mail that comes later is dropped.
  void Run();
  // From any thread.
  void RequestStop();

  void Post(absl::AnyInvocable<void()> work) override;
  void PostResume(std::coroutine_handle<> handle) override;
  void Ready(std::coroutine_handle<> handle) override;
  void PostFor(WorkOwner owner, absl::AnyInvocable<void()> work) override;
  void PostResumeFor(WorkOwner owner, std::coroutine_handle<> handle) override;
  void ReadyFor(WorkOwner owner, std::coroutine_handle<> handle) override;
  Scheduler* scheduler() override { return scheduler_.get(); }
  const Clock& clock() const override { return clock_; }

  // The loop that runs on this thread, or null.
  static RealLoop* CurrentOrNull();

  // Null without io_uring. On the loop's thread.
  IoRing* ring() const { return ring_.get(); }
  // The ring for file operations on this thread, or null.
  static IoRing* RingOfThread();
  // What watches sockets where there is no ring. On the loop's thread.
  EpollSet& epoll() { return epoll_; }
  const std::string& name() const { return name_; }
  const Executor* executor() const { return executor_; }
  // The number of the present turn. On the loop's thread.
  uint64_t turn() const { return turn_; }
  int shard() const { return shard_; }
  // The CPU clock of the loop's own thread. On the loop.
  clockid_t cpu_clock() const { return cpu_clock_; }

  // The pieces that have kept the loop busy for several milliseconds of CPU time.
  struct Stalls {
    uint64_t count = 0;
    // The longest of them.
    absl::Duration time;
    WorkOwner owner;
    const void* code = nullptr;  // of the coroutine that was resumed; null: it was a function
  };
  // Those since the last call. On the loop.
  Stalls TakeStalls() { return std::exchange(stalls_, {}); }

 private:
  friend class IoOperation;

  void Deliver(Work work);
  // This loop is asleep and has new mail. It becomes this thread's guest, or is woken.
  void Rouse();
  void ServeGuest();
  // False: the loop's own thread has something to do.
  bool RunAsGuest();
  void CountSleep(MonotonicTime from, MonotonicTime to);
  void SendOutbox();
  void TakeMail();
  void RunReadyWork();
  void RunPiece();
  void FireDueTimers();
  bool HasReadyWork() const;
  bool AwaitsFiles() const {
    return file_operations_ > 0 || (ring_ != nullptr && ring_->pending() > 0);
  }
  bool Finished();
  void Poll();
  // False: there is mail, or the loop is stopping.
  bool Sleep();
  void Wake();

  const std::string name_;
  const Clock& clock_;
  const bool use_ring_;
  const Executor* const executor_;
  const int shard_;
  const int wake_fd_;
  Mailbox mailbox_;
  std::atomic<bool> stop_requested_ = false;

  // The loop's own thread only.
  RealLoop* guest_ = nullptr;
  bool has_spare_time_ = false;
  MonotonicTime window_began_;
  absl::Duration slept_;  // in that window

  // The loop's own thread holds it, except while it sleeps. It guards all that follows.
  std::mutex owner_;
  std::optional<MonotonicTime> sleeps_until_;
  clockid_t cpu_clock_ = CLOCK_THREAD_CPUTIME_ID;
  size_t file_operations_ = 0;  // in any ring
  uint64_t turn_ = 0;
  const std::unique_ptr<Scheduler> scheduler_;
  std::vector<Work> mail_;  // empty outside TakeMail
  Stalls stalls_;
  struct Batch {
    RealLoop* to = nullptr;
    std::vector<Work> works;
  };
  std::vector<Batch> outbox_;   // by shard
  std::vector<size_t> filled_;  // the batches that are not empty
  std::unique_ptr<IoRing> ring_;
  EpollSet epoll_;
};

}  // namespace tholos::base
