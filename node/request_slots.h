// RequestSlots: how many requests of a door run side by side on a shard. The others wait: native
// ones in their sockets, unread, which costs nothing and slows a client down that sends more than it
// gets answered; gRPC calls in a line (grpc/call_line.h). Pure.
//
// The number follows the shard. While there are many requests, the time that the loop lags behind is
// looked at every few milliseconds, and at the end of an interval how often that was above the
// target:
//
//   lag    ▁▂▁▃   at most a quarter: the shard has time, its requests wait for disks or replicas,
//                 so there are more slots if somebody waits for one
//          ▁▅▁▅   up to half: as many
//          ▅▁▆▅   more: fewer
//
// Not the smallest lag counts: requests go in waves from the sockets to the log, the replicas and
// back, and between two of them the loop of the busiest shard does not lag.
//
// How few may be enough is a matter of what they cost. Groups of the log and messages to replicas
// are only as large as there are requests under way, so cheap ones are to be many: `min`. But a
// batch of a hundred rows takes the processor for as long as a hundred of them, and `min` of those
// would keep everything else waiting for half a second. So there need not be more of them than the
// processor does in `work`:
//
//   cost of one    10 us    100 us    1 ms    10 ms
//   the least      512      500       50      32
//
// Confined to its shard.
#pragma once

#include <algorithm>
#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "base/async/holdings.h"
#include "base/time.h"

namespace tholos::node {

struct RequestSlotsOptions {
  int first = 1024;
  int min = 512;
  int max = 16'384;
  absl::Duration target = absl::Milliseconds(4);
  absl::Duration interval = absl::Milliseconds(50);
  absl::Duration work = absl::Milliseconds(50);
  int few = 32;  // never fewer
  // This bounds the bytes of the requests that run. What they become on their way to the replicas
  // takes more than they do themselves, and has its own bound
  // (coordinator::CoordinatorOptions::in_flight_bytes_max).
  int64_t bytes_max = 24 << 20;
};

class RequestSlots {
 public:
  explicit RequestSlots(RequestSlotsOptions options) : options_(options), limit_(options.first) {}

  // Whoever has less than an equal part of the slots and their bytes gets one in any case.
  bool Full(base::Account account = {}) const {
    return (running_.total() >= limit_ && !running_.IsBelowEqualPart(account, limit_)) ||
           (bytes_.total() >= options_.bytes_max &&
            !bytes_.IsBelowEqualPart(account, options_.bytes_max));
  }
  int free(base::Account account = {}) const {
    return std::max(0, limit_ - static_cast<int>(running_.Of(account)));
  }
  int limit() const { return limit_; }
  // So many that Observe is worth its while.
  bool Many() const { return running_.total() > options_.few; }
  void Take(int64_t bytes, base::Account account = {}) { Add(account, 1, bytes); }
  void Give(int64_t bytes, base::Account account = {}) {
    Add(account, -1, -bytes);
    ++ended_;
  }
  struct Transfer {
    base::Account from;
    base::Account to;
  };
  void Move(int64_t requests, int64_t bytes, Transfer transfer) {
    Add(transfer.from, -requests, -bytes);
    Add(transfer.to, requests, bytes);
  }

  // The loop lags behind by `lag`. `wanted`: somebody waits for a slot. `cpu` tells what the loop's
  // thread has used in all; it is asked once an interval.
  void Observe(base::MonotonicTime now, absl::Duration lag, bool wanted,
               absl::FunctionRef<absl::Duration()> cpu) {
    // The first after a while.
    if (now > interval_end_ + options_.interval) {
      Begin(now);
      BeginCounting(cpu());
    }
    ++samples_;
    if (lag > options_.target) ++late_;
    if (now < interval_end_) return;
    if (ended_ > 0) {  // otherwise all of them are long, and go on
      const absl::Duration used = cpu();
      cost_ = (cost_ + (used - cpu_) / ended_) / 2;
      BeginCounting(used);
    }
    const int step = std::max(1, limit_ / 4);
    if (2 * late_ > samples_) limit_ -= step;
    if (4 * late_ <= samples_ && wanted) limit_ += step;
    limit_ = std::clamp(limit_, Least(), options_.max);
    Begin(now);
  }

 private:
  void Add(base::Account account, int64_t requests, int64_t bytes) {
    running_.Add(account, requests);
    bytes_.Add(account, bytes);
  }

  int Least() const {
    if (cost_ * options_.min <= options_.work) return options_.min;
    return std::clamp(static_cast<int>(options_.work / cost_), std::min(options_.few, options_.min),
                      options_.min);
  }

  void Begin(base::MonotonicTime now) {
    interval_end_ = now + options_.interval;
    samples_ = 0;
    late_ = 0;
  }
  void BeginCounting(absl::Duration cpu) {
    ended_ = 0;
    cpu_ = cpu;
  }

  const RequestSlotsOptions options_;
  int limit_;
  base::Holdings running_;
  base::Holdings bytes_;
  absl::Duration cost_;  // of one request: the processor's time
  base::MonotonicTime interval_end_;
  // These count within the current interval.
  int samples_ = 0;
  int late_ = 0;  // of them, above the target
  // Since the cost was last told.
  int ended_ = 0;
  absl::Duration cpu_;  // then
};

}  // namespace tholos::node
