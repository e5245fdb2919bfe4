// MemoryPool: a shard's memory for work whose size shows only while it is done.
//
// Each piece of work takes bytes as it grows. If too few are free it waits until others have ended, but the oldest always goes on, so
// they cannot wait for each other for ever. Together they hold at most the pool's bytes and the largest piece. Other roles have the
// reserve of base/async/holdings.h.
#pragma once

#include <cstddef>
#include <list>

#include "base/async/event.h"
#include "base/async/holdings.h"
#include "base/async/task.h"
#include "base/time.h"

namespace tholos::cql {

// Confined to its shard.
class MemoryPool {
 public:
  explicit MemoryPool(size_t bytes_max) : bytes_max_(bytes_max) {}
  MemoryPool(const MemoryPool&) = delete;

  // What one piece of work holds. The destructor gives it back.
  class Share {
   public:
    explicit Share(MemoryPool& pool)
        : pool_(pool), place_(pool.shares_.insert(pool.shares_.end(), this)) {}
    Share(const Share&) = delete;
    ~Share();

    // Both take so many bytes more. This one fails if it would have to wait.
    [[nodiscard]] bool TryTake(size_t bytes);
    // This one fails at the AdmissionDeadline.
    base::Task<bool> TakeUntil(size_t bytes, base::Deadline deadline);

    size_t bytes() const { return bytes_; }
    const MemoryPool& pool() const { return pool_; }

   private:
    MemoryPool& pool_;
    const std::list<Share*>::iterator place_;
    size_t bytes_ = 0;
    const base::Account account_ = base::CurrentOwner().account();
  };

  size_t held() const { return static_cast<size_t>(held_.total()); }
  size_t bytes_max() const { return bytes_max_; }

 private:
  const size_t bytes_max_;
  base::Holdings held_;
  std::list<Share*> shares_;  // The oldest comes first.
  base::Event released_;
};

}  // namespace tholos::cql
