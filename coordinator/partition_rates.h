// PartitionRates: an optional bound on the reads and writes of any one partition, so that a key that
// all the world asks for does not take the node from everybody else. Pure.
//
// Each partition has a base::RateLimiter with a burst of one second, so in any t seconds it gets at most rate * (t + 1) requests.
//
// Memory is bounded: kSlots partitions, in sets of kWays, found by their hash. A partition that
// is within its rate needs no slot. When all of a set are in use, the one that is least ahead is
// forgotten: with more partitions busy at once than there are slots, some get more than their rate;
// none is refused for another's requests.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "base/rate_limiter.h"
#include "base/time.h"
#include "base/tunable.h"
#include "data/key.h"
#include "data/schema/rate_limit.h"
#include "data/schema/schema.h"
#include "ring/cluster_state.h"

namespace tholos::coordinator {

// 0: no bound.
struct PartitionRateLimits {
  base::Tunable<uint32_t> reads_per_second = 0;
  base::Tunable<uint32_t> writes_per_second = 0;
};

// Confined to a shard.
class PartitionRates {
 public:
  static constexpr size_t kSlots = 4096;
  static constexpr size_t kWays = 4;
  enum class Kind : uint8_t { kRead, kWrite };

  explicit PartitionRates(const PartitionRateLimits& limits) : limits_(limits) {}

  // Whether this request may be done; then it is counted.
  bool Admits(Kind kind, const data::TableId& table, data::Token token, base::MonotonicTime now) {
    const uint32_t rate = RateOf(kind, table);
    return rate == 0 || Take(rate, HashOf(kind, table, token), now);
  }
  uint32_t RateOf(Kind kind) const {
    return kind == Kind::kRead ? limits_.reads_per_second : limits_.writes_per_second;
  }
  // The lower of that and the table's own limit.
  uint32_t RateOf(Kind kind, const data::TableId& table) const {
    return of_tables_.empty() ? RateOf(kind) : LowerRateOf(kind, table);
  }
  // Takes the limits of the tables from `state`.
  void Follow(const ring::ClusterState& state) {
    if (schema_.get() != &state.schema()) SetSchema(state.schema_ptr());
  }

 private:
  uint32_t LowerRateOf(Kind kind, const data::TableId& table) const;
  void SetSchema(data::Schema::Ptr schema);
  struct Slot {
    uint64_t hash = 0;
    base::RateLimiter limiter;
  };
  static uint64_t HashOf(Kind kind, const data::TableId& table, data::Token token);
  bool Take(uint32_t rate, uint64_t hash, base::MonotonicTime now);

  const PartitionRateLimits limits_;
  data::Schema::Ptr schema_;
  std::map<data::TableId, data::RateLimit> of_tables_;
  std::vector<Slot> slots_;  // none without a limit
};

}  // namespace tholos::coordinator
