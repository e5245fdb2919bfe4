// FilterCache: keeps the Bloom filters of a node's SSTables within a budget.
//
// A filter has one checksum and can have megabytes, so it cannot be read on demand, and eviction by recency would thrash. Instead,
// all filters are in memory while they fit. When they do not, some are folded to a part of their size, or dropped:
//
//   fold              1      2      3      4      dropped
//   bits a key        10     5      3.3    2.5    0
//   false positives   1 %    12 %   34 %   57 %   100 %
//
// The folds are chosen so that recent probes would have caused the fewest needless reads. Small and busy SSTables therefore keep
// their filters, and large or unread ones give way (Dayan, Athanassoulis, Idreos: "Monkey", SIGMOD 2017).
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/file_system.h"
#include "base/mutex.h"
#include "sstable/filter.h"
#include "sstable/format.h"

namespace tholos::sstable {

// The filter of an open SSTable. Thread-safe: a probe that meets another thread does not wait, and lets the key pass.
class FilterSlot {
 public:
  bool MayContain(uint64_t hash) {
    if (busy_.exchange(true, std::memory_order_acquire)) return true;
    probes_.store(probes_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
    const bool passes = filter_.MayContain(hash);
    busy_.store(false, std::memory_order_release);
    return passes;
  }
  void Prefetch(uint64_t hash) {
    if (busy_.exchange(true, std::memory_order_acquire)) return;
    filter_.Prefetch(hash);
    busy_.store(false, std::memory_order_release);
  }
  void Set(Filter filter);
  size_t bytes() const { return bytes_; }
  uint64_t probes() const { return probes_; }

 private:
  std::atomic<bool> busy_ = false;
  std::atomic<uint64_t> probes_ = 0;
  std::atomic<size_t> bytes_ = 0;
  Filter filter_;
};

struct FilterDemand {
  uint64_t whole_bytes = 0;
  uint64_t keys = 0;
  double probes = 0;
  uint32_t fold = 0;  // 0: dropped
  uint64_t BytesAt(uint32_t other_fold) const;
};
// Returns a fold for each filter, so that together they take at most `bytes_max`. The present folds are preferred.
std::vector<uint32_t> ChooseFolds(const std::vector<FilterDemand>& filters, uint64_t bytes_max);

// Thread-safe. It is owned by a shared_ptr.
class FilterCache : public std::enable_shared_from_this<FilterCache> {
 public:
  // `fs` outlives all calls of Rebalance.
  FilterCache(base::FileSystem& fs, uint64_t bytes_max) : fs_(fs), bytes_max_(bytes_max) {}

  struct Source {
    std::string path;
    uint64_t file_id = 0;
    BlockHandle section;
    uint64_t keys = 0;
    double token_share = 0;  // This stands in for the probes while nobody reads.
    uint64_t fixed_bytes =
        0;  // The SSTable holds these in any case. They count against the budget.
  };
  // Reads the filter from `file` if it fits. It is counted for as long as the slot lives. kDataLoss names the damage.
  base::Task<absl::StatusOr<std::shared_ptr<FilterSlot>>> Add(base::File& file, Source source);

  struct Usage {
    uint64_t bytes = 0;
    uint64_t missing_bytes = 0;  // So many more would hold all filters whole.
    size_t files = 0;
  };
  Usage usage() const;
  // Whether Rebalance may have something to do.
  bool IsCrowded() const;
  // Folds, drops and loads filters, up to about a quarter of the budget. For a background loop, and one call at a time. A filter
  // that cannot be read stays as it is, and the first such error is returned.
  base::Task<absl::Status> Rebalance();

 private:
  struct Entry;
  using EntryPtr = std::shared_ptr<Entry>;

  std::vector<EntryPtr> Entries() const;
  // Counts the entry at this fold, unless it would grow beyond the budget.
  bool TryCharge(Entry& entry, uint32_t fold);
  base::Task<absl::Status> Refold(Entry& entry, uint32_t fold);

  base::FileSystem& fs_;
  const uint64_t bytes_max_;
  std::atomic<bool> changed_ = false;  // since the last plan
  mutable base::Mutex mutex_;
  std::map<uint64_t, std::weak_ptr<Entry>> entries_ ABSL_GUARDED_BY(mutex_);
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
  Usage usage_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::sstable
