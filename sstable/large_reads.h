// LargeReads: bounds the large blocks that the requests of a shard read at a time. A request does not know beforehand
// that it will meet a large row, so nothing else has charged it for one.
//
// A request that needs another block keeps its turn. If it queued again, every waiting request would hold a block.
//
// Confined to one loop, and owned by a shared_ptr.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "base/async/loop.h"
#include "base/async/semaphore.h"
#include "base/file_system.h"

namespace tholos::sstable {

class LargeReads : public std::enable_shared_from_this<LargeReads> {
 public:
  static constexpr uint64_t kBlockBytesMin = 128 << 10;

  base::Task<absl::StatusOr<std::string>> Read(base::File& file, uint64_t offset, uint64_t length) {
    base::Semaphore::Units turn = std::exchange(kept_, {});
    if (!turn)
      turn = co_await bytes_.Acquire(std::min(static_cast<int64_t>(length), bytes_.capacity()));
    absl::StatusOr<std::string> block = co_await file.Read(offset, length);
    // The caller goes on before the loop runs anything else.
    kept_ = std::move(turn);
    base::Loop::Current().Post([self = shared_from_this()] { self->kept_ = {}; });
    co_return block;
  }

 private:
  base::Semaphore bytes_{base::Semaphore::ByOwner{8 << 20}};
  base::Semaphore::Units kept_;
};

}  // namespace tholos::sstable
