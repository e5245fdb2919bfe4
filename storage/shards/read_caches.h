// What the open SSTables of an engine share.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/mutex.h"
#include "sstable/block_cache.h"
#include "sstable/file_cache.h"
#include "sstable/filter_cache.h"

namespace tholos::storage {

// Stands for the block cache of the calling shard, so that any shard can read any SSTable without a lock. A background loop has none.
class CurrentBlockCache final : public sstable::BlockCache {
 public:
  CurrentBlockCache(const base::Executor& executor, uint32_t shards)
      : executor_(executor), caches_(shards) {}
  // `cache` outlives all reads.
  void Set(uint32_t shard, sstable::BlockCache* cache) { caches_.at(shard) = cache; }

  const std::shared_ptr<const sstable::Block>* Find(uint64_t file_id, uint64_t offset) override {
    return IsShard() ? Current().Find(file_id, offset) : nullptr;
  }
  void Put(uint64_t file_id, uint64_t offset,
           std::shared_ptr<const sstable::Block> block) override {
    if (IsShard()) Current().Put(file_id, offset, std::move(block));
  }
  bool Admits(uint64_t file_id, uint64_t offset, uint64_t bytes) override {
    return IsShard() && Current().Admits(file_id, offset, bytes);
  }
  sstable::LargeReads& large_reads() override {
    if (IsShard()) return Current().large_reads();
    const base::MutexLock lock(&mutex_);
    auto& reads = background_reads_[&base::Loop::Current()];
    if (reads == nullptr) reads = std::make_shared<sstable::LargeReads>();
    return *reads;
  }

 private:
  bool IsShard() const { return executor_.current_shard() >= 0; }
  sstable::BlockCache& Current() {
    return *caches_.at(static_cast<size_t>(executor_.current_shard()));
  }

  const base::Executor& executor_;
  std::vector<sstable::BlockCache*> caches_;
  base::Mutex mutex_;
  std::map<const base::Loop*, std::shared_ptr<sstable::LargeReads>> background_reads_
      ABSL_GUARDED_BY(mutex_);
};

struct ReadCaches {
  CurrentBlockCache blocks;
  std::shared_ptr<sstable::FileCache> files;
  std::shared_ptr<sstable::FilterCache> filters;
  std::atomic<bool> rebalancing = false;  // Some shard has taken on FilterCache::Rebalance.
};

}  // namespace tholos::storage
