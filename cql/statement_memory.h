// StatementMemory: the account of one request for what it builds, beyond its own bytes and its result.
//
// It is charged for decoded values, for the trees and plans of statements, for what IN lists make of a write, and for the candidates of a
// vector search. Every charge comes before the request's first effect, and lasts until the request ends.
//
// A request takes up to two thirds of its shard's pool, so that smaller ones go on beside it. The rest is an overdraft on the node.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

#include "absl/status/status.h"
#include "base/metrics.h"
#include "cql/memory_pool.h"

namespace tholos::cql {

// What the shards of a node share. Thread-safe.
struct Overdraft {
  Overdraft(size_t bytes, base::Metrics& metrics);

  const size_t bytes_max;  // of all overdrafts, and also of one request
  std::atomic<size_t> bytes = 0;
  base::Gauge& held;  // by all accounts
  base::Counter& charged;
};

// Confined to its shard.
struct StatementPools {
  MemoryPool shard;
  Overdraft& node;
};

// Confined to the shard of its request, unless it is_free().
class StatementMemory {
 public:
  // Requests up to this size take nothing from the pools, because their number is bounded.
  static constexpr size_t kFreeBytes = 64 << 10;

  // kInvalid: so many bytes more exceed what one request may have. A charge without this check counts as that much at most.
  absl::Status CheckFits(const StatementPools& pools, size_t bytes) const;
  // Charges so many bytes more, unless it would have to wait.
  [[nodiscard]] bool TryCharge(StatementPools& pools, size_t bytes);
  // Waits if it has to. The error is kOverloaded.
  base::Task<absl::Status> Charge(StatementPools& pools, size_t bytes, base::Deadline deadline);

  bool is_free() const { return held_ == nullptr; }
  size_t charged() const { return charged_; }

 private:
  class Held;

  size_t charged_ = 0;
  // Null until the free bytes are used up. The copies of a request, which are its attempts, share it.
  std::shared_ptr<Held> held_;
};

}  // namespace tholos::cql
