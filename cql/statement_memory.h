// StatementMemory: the account of one request for what it builds, beyond its own bytes and its result.
//
// It is charged for the plans of unprepared statements, for what IN lists make of a write, and for the candidates of a vector search.
// Every charge comes before the request's first effect, and lasts until the request ends.
#pragma once

#include <cstddef>
#include <memory>

#include "absl/status/status.h"
#include "cql/memory_pool.h"

namespace tholos::cql {

// Confined to the shard of its request.
class StatementMemory {
 public:
  // Requests up to this size take nothing from the pool, because their number is bounded.
  static constexpr size_t kFreeBytes = 64 << 10;

  // Charges so many bytes more, unless it would have to wait.
  [[nodiscard]] bool TryCharge(MemoryPool& pool, size_t bytes);
  // Waits if it has to. The error is kOverloaded.
  base::Task<absl::Status> Charge(MemoryPool& pool, size_t bytes, base::Deadline deadline);

 private:
  // What the share must grow by.
  size_t Lacking(size_t bytes) const;

  size_t charged_ = 0;
  // Null until the free bytes are used up. The copies of a request, which are its attempts, have one share.
  std::shared_ptr<MemoryPool::Share> share_;
};

}  // namespace tholos::cql
