// DeadReads: what the reads of a table spend on tombstones that a compaction could purge.
//
// The cost is counted in bytes that a compaction rewrites in the same time. Once it reaches the size of the files that hold the
// tombstones, those are compacted (table_purge.cc). Reads and compactions together then cost at most twice what the better choice
// would have, whether or not the reads go on.
//
// Reads only add up their tombstones. At most one a second is inspected for those that are past their grace period, and it
// stands for all since the last one.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <vector>

#include "base/sharding.h"
#include "base/time.h"
#include "data/key.h"
#include "sstable/compaction/token_interval.h"

namespace tholos::data {
struct Deletion;
struct EncodedResult;
struct Row;
struct RowState;
}  // namespace tholos::data

namespace tholos::storage {

// What reads have spent on the data of one shard, and where they did so last.
struct PurgeDemand {
  // The place of `later` replaces this one's.
  void Add(PurgeDemand later) {
    later.bytes += bytes;
    *this = std::move(later);
  }
  // Whether `has` holds for one of the partitions, or they are not known.
  bool MayBeIn(auto has) const { return keys.empty() || std::ranges::any_of(keys, has); }

  uint64_t bytes = 0;
  sstable::TokenInterval tokens = {};
  static constexpr size_t kKeysMax = 16;
  std::vector<data::DecoratedKey> keys = {};  // empty if there were more
};
using PurgeDemands = std::map<int, PurgeDemand>;  // by shard

// What one read has passed that is past its grace period. Partitions are added in their order.
class PurgeableParts {
 public:
  PurgeableParts(base::Sharding sharding, int64_t gc_before_seconds)
      : sharding_(sharding), gc_before_seconds_(gc_before_seconds) {}

  void Add(const data::EncodedResult& result);
  void Add(const data::DecoratedKey& key, const data::Row& row);
  void Add(const data::DecoratedKey& key, const data::Deletion& deletion);
  const PurgeDemands& demands() const { return demands_; }

 private:
  void Charge(const data::DecoratedKey& key, uint64_t bytes);

  base::Sharding sharding_;
  int64_t gc_before_seconds_;
  PurgeDemands demands_;
};

// Confined to a shard.
class DeadReads {
 public:
  // Reads with fewer dead parts than this are not counted.
  static constexpr uint64_t kPartsMin = 8;
  static uint64_t PartsOf(const data::EncodedResult& result);
  static uint64_t PartsOf(const data::RowState& state, int64_t now_seconds);
  static uint64_t PartsOf(const PurgeableParts& parts);

  // True: the caller is to inspect this read.
  bool Count(uint64_t parts, base::MonotonicTime now);
  // The demands of all reads that the inspected one stands for.
  PurgeDemands Extrapolate(const PurgeableParts& inspected) const;

 private:
  uint64_t parts_ = 0;  // since the last inspection
  double reads_in_sample_ = 0;
  base::MonotonicTime next_inspection_;
};

}  // namespace tholos::storage
