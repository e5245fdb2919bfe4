#include "base/real/real_loop.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"

namespace tholos::base {
namespace {
thread_local RealLoop* own_loop = nullptr;
thread_local RealLoop* running_loop = nullptr;  // that one, or its guest

// A thread takes guests while it sleeps for half of this window. Busier shards work in parallel.
constexpr absl::Duration kLoadWindow = absl::Milliseconds(10);
constexpr int kSparePart = 2;
// With cold caches, one request can take longer than kFewPiecesTimeMax.
constexpr int kGuestRounds = 4;

// A long job that yields is ready again at once, so mail and sockets would wait for kWorkPerTurn of
// its slices. A turn therefore ends when so few pieces have kept the loop busy for this long. Larger
// batches are requests, which gain from sharing a turn.
constexpr size_t kFewPieces = 4;
constexpr absl::Duration kFewPiecesTimeMax = absl::Microseconds(20);
constexpr size_t kUsualFrameBytes = 512;
}  // namespace

RealLoop::RealLoop(std::string name, const Clock& clock, bool use_ring, const Executor* executor,
                   int shard)
    : name_(std::move(name)),
      clock_(clock),
      use_ring_(use_ring),
      executor_(executor),
      shard_(shard),
      wake_fd_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      epoll_(wake_fd_) {
  THOLOS_CHECK(wake_fd_ >= 0) << "eventfd: " << strerror(errno);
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
    mailbox_.TakeAll(&ready_);
    RunReadyWork();
    FireDueTimers();
    SendOutbox();
    ServeGuest();
    // Sleeping submits too, in the same system call.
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
  mailbox_.TakeAll(&ready_);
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
  mailbox_.TakeAll(&ready_);
  return ready_.empty() && guest_ == nullptr && !AwaitsFiles();
}

void RealLoop::RequestStop() {
  stop_requested_.store(true, std::memory_order_release);
  Wake();
}

void RealLoop::Post(absl::AnyInvocable<void()> work) {
  Deliver(Work{{}, std::make_unique<absl::AnyInvocable<void()>>(std::move(work))});
}

void RealLoop::PostResume(std::coroutine_handle<> handle) {
  RealLoop* from = running_loop;
  const bool between_shards = from != nullptr && from != this && from->executor_ == executor_ &&
                              from->shard_ >= 0 && shard_ >= 0;
  if (!between_shards) return Deliver(Work{handle, {}});
  const auto index = static_cast<size_t>(shard_);
  if (from->outbox_.size() <= index) from->outbox_.resize(index + 1);
  Batch& batch = from->outbox_[index];
  if (batch.handles.empty()) from->filled_.push_back(index);
  batch.to = this;
  batch.handles.push_back(handle);
}

void RealLoop::SendOutbox() {
  for (const size_t index : filled_) {
    Batch& batch = outbox_[index];
    if (batch.to->mailbox_.PutAll(batch.handles)) batch.to->Rouse();
    batch.handles.clear();
    if (batch.handles.capacity() > kWorkPerTurn) batch.handles.shrink_to_fit();
  }
  filled_.clear();
}

void RealLoop::Deliver(Work work) {
  if (running_loop == this) {
    ready_.push_back(std::move(work));
    return;
  }
  // What one thread posts arrives in order.
  if (running_loop != nullptr) running_loop->SendOutbox();
  if (mailbox_.Put(std::move(work))) Rouse();
}

void RealLoop::Ready(std::coroutine_handle<> handle) {
  THOLOS_CHECK(running_loop == this) << name_ << ": Ready() from another thread";
  ready_.push_back(Work{handle, {}});
}

void RealLoop::RunReadyWork() {
  std::optional<MonotonicTime> few_since;
  for (size_t budget = kWorkPerTurn; budget > 0; --budget) {
    if (next_running_ == running_.size()) {
      running_.clear();
      next_running_ = 0;
      if (ready_.empty()) return;
      if (ready_.size() <= kFewPieces) {
        const MonotonicTime now = clock_.Now();
        if (!few_since.has_value()) few_since = now;
        if (now - *few_since > kFewPiecesTimeMax) return;
      }
      running_.swap(ready_);
    }
    Work work = std::move(running_[next_running_++]);
    // A frame that has waited for the disk has left the cache, and one from another shard is in that shard's.
    if (next_running_ < running_.size() && running_[next_running_].handle) {
      const auto* frame = static_cast<const char*>(running_[next_running_].handle.address());
      for (size_t at = 0; at < kUsualFrameBytes; at += 64) __builtin_prefetch(frame + at, 1);
    }
    work.Run();
  }
}

void RealLoop::FireDueTimers() {
  if (NextTimer() != MonotonicTime::Infinite()) FireTimers(clock_.Now());
}

void RealLoop::Poll() {
  if (ring_ != nullptr) {
    ring_->Turn(*this);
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
    CountSleep(began, clock_.Now());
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
