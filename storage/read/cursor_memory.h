// CursorMemory: bounds the blocks that the reads and scans of token ranges hold, on all shards together.
//
// Such a read has a block of each sorted run of each shard open at once. With 90 time windows on eight shards those are 720 blocks,
// and every shard may run several such reads. A read over few runs takes no part.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "absl/status/status.h"
#include "base/async/holdings.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/mutex.h"

namespace tholos::storage {

// The files of one read share this much read-ahead. With hundreds of files, each reads a block at a time.
inline constexpr uint64_t kSharedReadAheadBytes = 2 << 20;

// Thread-safe. It outlives its shares.
class CursorMemory {
 public:
  // A data block, its stored form, and an index page.
  static constexpr uint64_t kRunBytes = 40 << 10;
  static constexpr size_t kFreeRunsMax = 32;

  explicit CursorMemory(uint64_t bytes_max) : bytes_max_(bytes_max) {}

  // A place in the queue, and then the memory. The destructor gives either back.
  class Share {
   public:
    Share(CursorMemory& memory, size_t runs);
    Share(const Share&) = delete;
    ~Share();
    // It takes no memory that an earlier share waits for. A share that is larger than all memory runs alone. kDeadlineExceeded; kOverloaded if
    // too many wait, unless there is no deadline.
    base::Task<absl::Status> Await(const base::Clock& clock, base::Deadline deadline);
    // Where a read of this shard opens its cursors. Each thread's heap keeps what was freed for a while, so reads of which only n
    // fit at once stay on the first n shards.
    int ShardFor(int shard) const;
    // Runs the read there.
    template <typename T>
    base::Task<T> Run(base::Executor& executor, uint32_t shard, base::Task<T> read) const {
      const int last = executor.shard_count() - 1;
      if (ShardFor(last) == last) return read;
      return base::RunOn(executor.shard(ShardFor(static_cast<int>(shard)) % executor.shard_count()),
                         OnOwnThread(std::move(read)));
    }

   private:
    // Another thread may run a turn of an idle shard (base/real/real_loop.h), but never its timers.
    template <typename T>
    static base::Task<T> OnOwnThread(base::Task<T> read) {
      co_await base::SleepFor(absl::Microseconds(1));
      co_return co_await std::move(read);
    }
    bool TryTake();
    base::Task<absl::Status> Poll(const base::Clock& clock, base::Deadline deadline);

    CursorMemory& memory_;
    const uint64_t bytes_;
    const base::Account account_ = base::CurrentOwner().account();
    uint64_t ticket_ = 0;
    bool taken_ = false;
  };

 private:
  const uint64_t bytes_max_;
  base::Mutex mutex_;
  uint64_t taken_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  base::Holdings asked_ ABSL_GUARDED_BY(
      mutex_);  // A light owner passes the queue, and has a reserve of half the bytes.
  uint64_t next_ticket_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, uint64_t> waiting_ ABSL_GUARDED_BY(mutex_);  // bytes, by ticket
};

}  // namespace tholos::storage
