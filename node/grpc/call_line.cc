#include "node/grpc/call_line.h"

#include <algorithm>

#include "base/real/threads.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kProbeInterval = absl::Milliseconds(5);
// The newest call counts as one of this many in the average of what calls take.
constexpr int64_t kTakenCalls = 50;

}  // namespace

base::Task<CallLine::Turn> CallLine::Await(int64_t bytes, base::Deadline deadline) {
  if (slots_.Many() && clock_.Now() >= probe_after_) co_await Probe();
  if (!slots_.Full() && waiting_.empty()) {
    slots_.Take(bytes);
  } else {
    const base::MonotonicTime now = clock_.Now();
    Waiting waiting{.bytes = bytes};
    const std::pair place(deadline, next_place_++);
    waiting_.emplace(place, &waiting);
    co_await waiting.decided.WaitUntil(deadline - std::min(taken_, (deadline - now) / 2));
    if (!waiting.called) {
      waiting_.erase(place);
      co_return Turn();
    }
  }
  co_return Turn(this, bytes, clock_.Now());
}

// This call goes once more through the loop's queue, to see how long that takes.
base::Task<void> CallLine::Probe() {
  const base::MonotonicTime start = clock_.Now();
  probe_after_ = start + kProbeInterval;
  co_await base::Yield();
  const base::MonotonicTime now = clock_.Now();
  slots_.Observe(now, now - start, !waiting_.empty(), base::ThreadCpuTime);
  CallNext();
}

void CallLine::End(const Turn& turn) {
  slots_.Give(turn.bytes_);
  taken_ += absl::Nanoseconds(absl::ToInt64Nanoseconds(clock_.Now() - turn.begun_ - taken_) /
                              kTakenCalls);
  CallNext();
}

void CallLine::CallNext() {
  while (!waiting_.empty() && !slots_.Full()) {
    Waiting* next = waiting_.begin()->second;
    waiting_.erase(waiting_.begin());
    next->called = true;
    slots_.Take(next->bytes);
    next->decided.Set();
  }
}

}  // namespace tholos::node
