#include "cql/statement_memory.h"

#include <algorithm>

#include "base/async/owner.h"
#include "base/clock.h"
#include "base/errors.h"
#include "base/strings.h"

namespace tholos::cql {

Overdraft::Overdraft(size_t bytes, base::Metrics& metrics)
    : bytes_max(bytes),
      held(metrics.AddGauge("tholos_cql_statement_memory_bytes",
                            "Memory that large statements hold.")),
      charged(metrics.AddCounter("tholos_cql_statement_memory_bytes_total",
                                 "Memory that large statements have taken.")) {}

// It overdraws only when it has all that it can get of the shard's pool. So one that overdraws never waits for a pool.
class StatementMemory::Held {
 public:
  explicit Held(StatementPools& pools) : node_(pools.node), share_(pools.shard) {}
  Held(const Held&) = delete;
  ~Held() {
    if (base::Loop::CurrentCrashed()) return;
    node_.bytes -= overdrawn_;
    node_.held.Add(-static_cast<int64_t>(counted_));
  }

  bool TryGrowTo(size_t bytes) {
    bytes = std::min(bytes, node_.bytes_max);
    if (bytes <= counted_) return true;
    if (!share_.TryTake(LackingInShard(bytes))) return false;
    const size_t lacking = bytes - std::min(bytes, share_.bytes() + overdrawn_);
    for (size_t seen = node_.bytes; lacking > 0;) {
      if (seen + lacking > node_.bytes_max) return false;
      if (node_.bytes.compare_exchange_strong(seen, seen + lacking)) break;
    }
    overdrawn_ += lacking;
    node_.held.Add(static_cast<int64_t>(bytes - counted_));
    node_.charged.Add(bytes - std::exchange(counted_, bytes));
    return true;
  }

  // One that has overdrawn does not wait, because two of them could wait for each other.
  base::Task<bool> GrowTo(size_t bytes, base::Deadline deadline) {
    constexpr absl::Duration kPause = absl::Milliseconds(5);
    deadline = base::AdmissionDeadline(deadline);
    if (!co_await share_.TakeUntil(LackingInShard(std::min(bytes, node_.bytes_max)), deadline))
      co_return false;
    while (!TryGrowTo(bytes)) {
      if (overdrawn_ > 0 || base::Loop::Current().clock().Now() + kPause > deadline)
        co_return false;
      co_await base::SleepFor(kPause);
    }
    co_return true;
  }

 private:
  size_t LackingInShard(size_t bytes) const {
    const size_t wanted = std::min(bytes, share_.pool().bytes_max() / 3 * 2);
    return wanted - std::min(wanted, share_.bytes());
  }

  Overdraft& node_;
  MemoryPool::Share share_;
  size_t overdrawn_ = 0;
  size_t counted_ = 0;
};

absl::Status StatementMemory::CheckFits(const StatementPools& pools, size_t bytes) const {
  if (charged_ + bytes <= pools.node.bytes_max) return absl::OkStatus();
  return base::InvalidRequest(base::StrCat(
      "the request needs over ", (charged_ + bytes) >> 20, " MiB of memory, the limit is ",
      pools.node.bytes_max >> 20, " MiB, a third of this node's `memory`: split it"));
}

bool StatementMemory::TryCharge(StatementPools& pools, size_t bytes) {
  if (charged_ + bytes > kFreeBytes) {
    if (held_ == nullptr) held_ = std::make_shared<Held>(pools);
    if (!held_->TryGrowTo(charged_ + bytes)) return false;
  }
  charged_ += bytes;
  return true;
}

base::Task<absl::Status> StatementMemory::Charge(StatementPools& pools, size_t bytes,
                                                 base::Deadline deadline) {
  if (TryCharge(pools, bytes)) co_return absl::OkStatus();
  if (!co_await held_->GrowTo(charged_ + bytes, deadline)) {
    co_return base::Overloaded(
        base::StrCat("the statement needs ", charged_ + bytes,
                     " bytes, and other large statements hold this node's memory for them"));
  }
  charged_ += bytes;
  co_return absl::OkStatus();
}

}  // namespace tholos::cql
