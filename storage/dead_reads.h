// DeadReads: what the reads of a table spend on tombstones that a compaction could purge.
//
// The cost is counted in bytes that a compaction rewrites in the same time. Once it reaches the size of the files that hold the
// tombstones, those are compacted (table_purge.cc). Reads and compactions together then cost at most twice what the better choice
// would have, whether or not the reads go on.
//
// Reads only add up their tombstones. At most one a second is inspected for those that are past their grace period, and it
// stands for all since the last one.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/sharding.h"
#include "base/time.h"
#include "data/key.h"
#include "sstable/compaction/token_interval.h"

namespace tholos::data {
struct EncodedResult;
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

  uint64_t bytes = 0;
  sstable::TokenInterval tokens = {};
  std::optional<data::DecoratedKey> key = std::nullopt;  // if it was one partition
};
using PurgeDemands = std::map<int, PurgeDemand>;  // by shard

// Confined to a shard.
class DeadReads {
 public:
  // Reads with fewer dead parts than this are not counted.
  static constexpr uint64_t kPartsMin = 8;
  static uint64_t PartsOf(const data::EncodedResult& result);
  static uint64_t PartsOf(const data::RowState& state, int64_t now_seconds);

  // True: the caller is to inspect this read.
  bool Count(uint64_t parts, base::MonotonicTime now);

  struct Inspection {
    base::Sharding sharding;
    int64_t gc_before_seconds = 0;
  };
  PurgeDemands Inspect(const data::EncodedResult& result, const Inspection& how) const;
  PurgeDemands Inspect(const data::DecoratedKey& key, const data::RowState& state,
                       const Inspection& how) const;

 private:
  void Charge(const data::DecoratedKey& key, uint64_t bytes, const Inspection& how,
              PurgeDemands* demands) const;

  uint64_t parts_ = 0;  // since the last inspection
  double reads_in_sample_ = 0;
  base::MonotonicTime next_inspection_;
};

}  // namespace tholos::storage
