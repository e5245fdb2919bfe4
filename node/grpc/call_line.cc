#include "node/grpc/call_line.h"

#include <algorithm>

#include "base/async/scheduler.h"
#include "base/real/threads.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kProbeInterval = absl::Milliseconds(5);
// The newest call counts as one of this many in the average of what calls take.
constexpr int64_t kTakenCalls = 50;

}  // namespace

bool CallLine::HasRoom() {
  if (slots_.Many() && clock_.Now() >= probe_after_) Probe();
  const base::Account account = base::CurrentOwner().account();
  return std::ranges::find(lines_, account, &Line::account) == lines_.end() &&
         !slots_.Full(account);
}

CallLine::Turn CallLine::Take(int64_t bytes) {
  const base::Account account = base::CurrentOwner().account();
  slots_.Take(bytes, account);
  return {this, bytes, clock_.Now(), account};
}

base::Task<CallLine::Turn> CallLine::Await(int64_t bytes, base::Deadline deadline) {
  if (HasRoom()) co_return Take(bytes);
  const base::Account account = base::CurrentOwner().account();
  auto line = std::ranges::find(lines_, account, &Line::account);
  const base::MonotonicTime now = clock_.Now();
  Waiting waiting{.bytes = bytes};
  const std::pair place(deadline, next_place_++);
  if (line == lines_.end()) line = lines_.insert(line, {account});
  line->waiting.emplace(place, &waiting);
  co_await waiting.decided.WaitUntil(
      base::AdmissionDeadline(deadline - std::min(taken_, (deadline - now) / 2)));
  if (waiting.called) co_return Turn(this, bytes, clock_.Now(), account);
  line->waiting.erase(place);
  if (line->waiting.empty()) lines_.erase(line);
  co_return Turn();
}

void CallLine::Probe() {
  const base::MonotonicTime now = clock_.Now();
  probe_after_ = now + kProbeInterval;
  slots_.Observe(now, absl::Nanoseconds(base::Loop::Current().scheduler()->LagNanos()),
                 !lines_.empty(), base::ThreadCpuTime);
  CallNext();
}

void CallLine::Turn::BecomeLong() {
  const base::Account before = account_;
  account_.is_long = true;
  line_->slots_.Move(1, bytes_, {.from = before, .to = account_});
  line_->CallNext();
}

void CallLine::End(const Turn& turn) {
  slots_.Give(turn.bytes_, turn.account_);
  taken_ += absl::Nanoseconds(absl::ToInt64Nanoseconds(clock_.Now() - turn.begun_ - taken_) /
                              kTakenCalls);
  CallNext();
}

void CallLine::CallNext() {
  if (lines_.empty()) return;
  for (auto& [account, waiting] : lines_) {
    while (!waiting.empty() && !slots_.Full(account)) {
      Waiting* next = waiting.begin()->second;
      waiting.erase(waiting.begin());
      next->called = true;
      slots_.Take(next->bytes, account);
      next->decided.Set();
    }
  }
  std::erase_if(lines_, [](const Line& line) { return line.waiting.empty(); });
}

}  // namespace tholos::node
