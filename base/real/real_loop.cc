#include "base/real/real_loop.h"

#include <errno.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/check.h"

namespace tholos::base {
namespace {
thread_local RealLoop* running_loop = nullptr;

// A long job that yields is ready again at once, so mail and sockets would wait for kWorkPerTurn of
// its slices. A turn therefore ends when so few pieces have kept the loop busy for this long. Larger
// batches are requests, which gain from sharing a turn.
constexpr size_t kFewPieces = 4;
constexpr absl::Duration kFewPiecesTimeMax = absl::Microseconds(20);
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

void RealLoop::Run() {
  Enter enter(this);
  running_loop = this;
  if (use_ring_) ring_ = IoRing::Open(wake_fd_);
  while (!Finished()) {
    ++turn_;
    mailbox_.TakeAll(&ready_);
    RunReadyWork();
    FireDueTimers();
    SendOutbox();
    // Sleeping submits too, in the same system call.
    if (HasReadyWork() || !Sleep()) Poll();
    SendOutbox();
  }
  ring_.reset();
  running_loop = nullptr;
}

bool RealLoop::Finished() {
  if (!stop_requested_.load(std::memory_order_acquire) || HasReadyWork()) return false;
  mailbox_.TakeAll(&ready_);
  return ready_.empty() && (ring_ == nullptr || ring_->pending() == 0);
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
    if (batch.to->mailbox_.PutAll(batch.handles)) batch.to->Wake();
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
  if (mailbox_.Put(std::move(work))) Wake();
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
  if (stop_requested_.load(std::memory_order_acquire) &&
      (ring_ == nullptr || ring_->pending() == 0)) {
    return false;
  }
  if (!mailbox_.TryFallAsleep()) return false;
  const MonotonicTime next = NextTimer();
  absl::Duration timeout = absl::InfiniteDuration();
  if (next != MonotonicTime::Infinite()) {
    timeout = std::max(absl::ZeroDuration(), next - clock_.Now());
  }
  if (ring_ != nullptr) {
    ring_->Wait(*this, timeout);
  } else {
    epoll_.Wait(timeout);
  }
  mailbox_.Awake();
  return true;
}

void RealLoop::Wake() {
  const uint64_t one = 1;
  // EAGAIN means that the counter is full, hence already signalled.
  [[maybe_unused]] const ssize_t n = write(wake_fd_, &one, sizeof(one));
}

}  // namespace tholos::base
