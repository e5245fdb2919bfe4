// Memory of results that are not paged.
//
// Such a result is whole before its first byte is sent: the protocol says its length first. So it
// takes room as it grows, and where there is none it waits until others have ended, but for the
// oldest, which always goes on. All of a shard together hold at most
//
//   bytes_max  +  the largest result, which is bytes_max
//
// in bytes of rows; a string that grows may have twice its bytes. Other roles have the reserve of base/async/holdings.h.
#pragma once

#include <cstddef>

#include "absl/status/status.h"
#include "cql/memory_pool.h"

namespace tholos::cql {

// Confined to its shard.
class UnpagedRoom : public MemoryPool {
 public:
  using MemoryPool::MemoryPool;

  // What one result holds. The destructor gives it back.
  class Share {
   public:
    explicit Share(UnpagedRoom& room) : share_(room) {}

    // So many bytes more. kInvalid: one result may not hold so much; kOverloaded: others do until
    // the deadline. Both say to ask for pages.
    base::Task<absl::Status> Take(size_t bytes, base::Deadline deadline);

   private:
    MemoryPool::Share share_;
  };
};

}  // namespace tholos::cql
