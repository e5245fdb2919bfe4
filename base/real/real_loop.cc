#include "base/real/real_loop.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <sched.h>
#include <algorithm>
#include <optional>
#include <utility>

#include "base/async/scheduler.h"
#include "base/check.h"

namespace tholos::base {
namespace {
thread_local RealLoop* own_loop = nullptr;
thread_local RealLoop* running_loop = nullptr;  // that one, or its guest

// A thread takes guests while it sleeps for half of this window. Busier shards work in parallel.
constexpr absl::Duration kLoadWindow = absl::Milliseconds(10);
constexpr int kSparePart = 2;
// With cold caches, one request can take longer than kFewPiecesNanosMax.
constexpr int kGuestRounds = 4;

// A long job that yields is ready again at once, so mail and sockets would wait for kWorkPerTurn of
// its slices. A turn therefore ends when so few pieces have kept the loop busy for this long. Larger
// batches are requests, which gain from sharing a turn.
constexpr size_t kFewPieces = 4;
constexpr int64_t kFewPiecesNanosMax = 20'000;

constexpr int64_t kStallNanos = 5'000'000;

// A thread's CPU clock costs a system call, so it is read only this often.
struct CpuReading {
  static constexpr int64_t kPeriodNanos = 2'000'000;
  int64_t at_nanos = 0;
  absl::Duration used;
};
thread_local CpuReading last_cpu_reading;

// The kernel's workers that complete a sync can wait for milliseconds behind a busy shard. Yielding may also hand the core to any
// other thread, so it takes at most a tenth of the time.
void YieldToKernelWorkers(const Clock& clock) {
  constexpr int64_t kWorkPerYield = 9;
  constexpr int64_t kCreditNanos = 2'000'000;
  thread_local int64_t not_before = 0;
  const int64_t began = clock.Now().nanos;
  if (began < not_before) return;
  sched_yield();
  not_before = std::max(not_before, began - kCreditNanos) +
               (kWorkPerYield + 1) * (clock.Now().nanos - began);
}

absl::Duration CpuTimeOfThisThread() {
  timespec used;
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return absl::DurationFromTimespec(used);
}

void RenewCpuReading(int64_t now_nanos) {
  if (now_nanos - last_cpu_reading.at_nanos > CpuReading::kPeriodNanos)
    last_cpu_reading = {now_nanos, CpuTimeOfThisThread()};
}

// The time in which the kernel ran other threads does not count.
void NoteStall(int64_t began_nanos, WorkOwner owner, const void* code, RealLoop::Stalls* stalls) {
  const absl::Duration before = absl::Nanoseconds(began_nanos - last_cpu_reading.at_nanos);
  const absl::Duration time = CpuTimeOfThisThread() - last_cpu_reading.used - before;
  if (time < absl::Nanoseconds(kStallNanos)) return;
  ++stalls->count;
  if (time > stalls->time) *stalls = {stalls->count, time, owner, code};
}
}  // namespace

RealLoop::RealLoop(std::string name, const Clock& clock, bool use_ring, const Executor* executor,
                   int shard)
    : name_(std::move(name)),
      clock_(clock),
      use_ring_(use_ring),
      executor_(executor),
      shard_(shard),
      wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      scheduler_(std::make_unique<Scheduler>([&clock] { return clock.Now().nanos; })),
      epoll_(wake_fd_) {
  THOLOS_CHECK(wake_fd_ >= 0) << "eventfd: " << strerror(errno);
  scheduler_->ObserveRuns([this](WorkOwner owner, int64_t nanos) {
    if (nanos >= kStallNanos) NoteStall(scheduler_->now() - nanos, owner, nullptr, &stalls_);
  });
}

RealLoop::~RealLoop() { close(wake_fd_); }

RealLoop* RealLoop::CurrentOrNull() { return running_loop; }

IoRing* RealLoop::RingOfThread() { return own_loop == nullptr ? nullptr : own_loop->ring(); }

void RealLoop::Run() {
  const std::lock_guard lock(owner_);
  Enter enter(this);
  own_loop = running_loop = this;
  THOLOS_CHECK(pthread_getcpuclockid(pthread_self(), &cpu_clock_) == 0);
  if (use_ring_) ring_ = IoRing::Open(wake_fd_);
  while (!Finished()) {
    ++turn_;
    TakeMail();
    RunReadyWork();
    FireDueTimers();
    SendOutbox();
    ServeGuest();
    // Sleeping submits too, in the same system call.
    // The kernel lets a thread use up its slice of a millisecond or more, even if another one wakes with a request.
    if (HasReadyWork() && (shard_ < 0 ? scheduler_->ran_maintenance() : scheduler_->gives_way()))
      sched_yield();
    if (guest_ != nullptr || HasReadyWork() || !Sleep()) Poll();
    SendOutbox();
  }
  ring_.reset();
  own_loop = running_loop = nullptr;
}

void RealLoop::Rouse() {
  RealLoop* const host = own_loop;
  if (host == nullptr || !host->has_spare_time_ || host->guest_ != nullptr ||
      host->executor_ != executor_ || shard_ < 0)
    return Wake();
  host->guest_ = this;
}

void RealLoop::ServeGuest() {
  RealLoop* const guest = std::exchange(guest_, nullptr);
  if (guest == nullptr) return;
  const MonotonicTime now = clock_.Now();
  CountSleep(now, now);
  if (HasReadyWork() || !has_spare_time_ || !guest->RunAsGuest()) guest->Wake();
}

bool RealLoop::RunAsGuest() {
  THOLOS_CHECK(own_loop != this && running_loop == own_loop) << name_ << ": a guest has no guests";
  const std::unique_lock lock(owner_, std::try_to_lock);
  if (!lock.owns_lock() || !sleeps_until_.has_value()) return false;
  const MonotonicTime wakes = *sleeps_until_;
  const Enter enter(this);
  running_loop = this;
  mailbox_.Awake();
  ++turn_;
  TakeMail();
  for (int i = 0; i < kGuestRounds && HasReadyWork(); ++i) RunReadyWork();
  SendOutbox();
  running_loop = own_loop;
  return !HasReadyWork() && NextTimer() >= wakes && (ring_ == nullptr || !ring_->has_new_polls()) &&
         !stop_requested_.load(std::memory_order_acquire) && mailbox_.TryFallAsleep();
}

void RealLoop::CountSleep(MonotonicTime from, MonotonicTime to) {
  slept_ += to - from;
  if (to - window_began_ < kLoadWindow) return;
  has_spare_time_ = shard_ >= 0 && kSparePart * std::exchange(slept_, {}) > to - window_began_;
  window_began_ = to;
}

bool RealLoop::Finished() {
  if (!stop_requested_.load(std::memory_order_acquire) || HasReadyWork()) return false;
  TakeMail();
  return !HasReadyWork() && guest_ == nullptr && !AwaitsFiles();
}

void RealLoop::RequestStop() {
  stop_requested_.store(true, std::memory_order_release);
  Wake();
}

void RealLoop::Post(absl::AnyInvocable<void()> work) { PostFor({}, std::move(work)); }

void RealLoop::PostFor(WorkOwner owner, absl::AnyInvocable<void()> work) {
  Deliver(Work{{}, std::make_unique<absl::AnyInvocable<void()>>(std::move(work)), owner});
}

void RealLoop::PostResume(std::coroutine_handle<> handle) { PostResumeFor(CurrentOwner(), handle); }

void RealLoop::PostResumeFor(WorkOwner owner, std::coroutine_handle<> handle) {
  RealLoop* from = running_loop;
  const bool between_shards = from != nullptr && from != this && from->executor_ == executor_ &&
                              from->shard_ >= 0 && shard_ >= 0;
  if (!between_shards) return Deliver(Work{handle, {}, owner});
  const auto index = static_cast<size_t>(shard_);
  if (from->outbox_.size() <= index) from->outbox_.resize(index + 1);
  Batch& batch = from->outbox_[index];
  if (batch.works.empty()) from->filled_.push_back(index);
  batch.to = this;
  batch.works.push_back({handle, {}, owner});
}

void RealLoop::SendOutbox() {
  for (const size_t index : filled_) {
    Batch& batch = outbox_[index];
    if (batch.to->mailbox_.PutAll(&batch.works)) batch.to->Rouse();
    if (batch.works.capacity() > kWorkPerTurn) batch.works.shrink_to_fit();
  }
  filled_.clear();
}

void RealLoop::Deliver(Work work) {
  if (running_loop == this) {
    scheduler_->Push(std::move(work));
    return;
  }
  // What one thread posts arrives in order.
  if (running_loop != nullptr) running_loop->SendOutbox();
  if (mailbox_.Put(std::move(work))) Rouse();
}

void RealLoop::Ready(std::coroutine_handle<> handle) { ReadyFor(CurrentOwner(), handle); }

void RealLoop::ReadyFor(WorkOwner owner, std::coroutine_handle<> handle) {
  THOLOS_CHECK(running_loop == this) << name_ << ": Ready() from another thread";
  scheduler_->Push({handle, {}, owner});
}

bool RealLoop::HasReadyWork() const { return scheduler_->size() > 0; }

void RealLoop::TakeMail() {
  scheduler_->Resume();
  mailbox_.TakeAll(&mail_);
  for (Work& work : mail_) scheduler_->Push(std::move(work));
  mail_.clear();
}

void RealLoop::RunReadyWork() {
  Scheduler& scheduler = *scheduler_;
  const int64_t began = scheduler.now();
  RenewCpuReading(began);
  std::optional<int64_t> few_since;
  size_t batch = 0;
  for (size_t budget = kWorkPerTurn; budget > 0 && HasReadyWork(); --budget, --batch) {
    if (batch == 0) {
      batch = scheduler.size();
      if (batch <= kFewPieces) {
        few_since = few_since.value_or(scheduler.now());
        if (scheduler.now() - *few_since > kFewPiecesNanosMax) return;
      }
    }
    RunPiece();
    if (scheduler.now() - began >= scheduler.slice_nanos()) return;
    // The disk can work on a light client's sync during the next slice.
    if (scheduler.contended() && ring_ != nullptr && ring_->has_new_operations()) return;
  }
}

inline void RealLoop::RunPiece() {
  const Work work = scheduler_->BeginPiece();
  // A coroutine's frame begins with the address of its code.
  const void* code = work.handle ? *static_cast<void**>(work.handle.address()) : nullptr;
  work.Run();
  const int64_t nanos = scheduler_->EndPiece();
  if (nanos >= kStallNanos) NoteStall(scheduler_->now() - nanos, work.owner, code, &stalls_);
}

void RealLoop::FireDueTimers() { FireTimers({scheduler_->now()}); }

void RealLoop::Poll() {
  if (ring_ != nullptr) {
    ring_->Turn(*this);
    if (shard_ >= 0 && ring_->pending() > 0 && scheduler_->contended())
      YieldToKernelWorkers(clock_);
  } else if (epoll_.size() > 0) {
    epoll_.Wait(absl::ZeroDuration());
  }
}

bool RealLoop::Sleep() {
  if (stop_requested_.load(std::memory_order_acquire) && !AwaitsFiles()) {
    return false;
  }
  if (!mailbox_.TryFallAsleep()) return false;
  const MonotonicTime next = NextTimer();
  const MonotonicTime began = clock_.Now();
  absl::Duration timeout = absl::InfiniteDuration();
  if (next != MonotonicTime::Infinite()) {
    timeout = std::max(absl::ZeroDuration(), next - began);
  }
  const auto unlocked = [&](absl::FunctionRef<void()> block) {
    sleeps_until_ = next;
    owner_.unlock();
    block();
    owner_.lock();
    sleeps_until_.reset();
    mailbox_.Awake();
    scheduler_->Resume();
    RenewCpuReading(scheduler_->now());
    CountSleep(began, {scheduler_->now()});
  };
  if (ring_ != nullptr) {
    ring_->Wait(*this, timeout, unlocked);
  } else {
    epoll_.Wait(timeout, unlocked);
  }
  return true;
}

void RealLoop::Wake() {
  const uint64_t one = 1;
  // EAGAIN means that the counter is full, hence already signalled.
  [[maybe_unused]] const ssize_t n = write(wake_fd_, &one, sizeof(one));
}

}  // namespace tholos::base
