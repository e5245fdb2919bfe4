// The partitions that a shard has coordinated the most requests for, in each of the last 60 seconds.
//
// Each second has 32 counters, and a new partition replaces the smallest one (the Space-Saving algorithm). So a
// partition with more than 1/32 of a second's samples is always found. The first 64 requests of a second are all
// sampled. The period then doubles after every 64 samples, up to 64.
#pragma once

#include <array>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "cql/statistics/records.h"
#include "data/key.h"

namespace tholos::cql {

// Confined to a shard.
class HotPartitions {
 public:
  static constexpr int64_t kSeconds = 60;
  enum class Access : uint8_t { kRead, kWrite };

  HotPartitions(const base::Clock& clock, base::RandomStream random)
      : clock_(clock), random_(random) {}

  void Note(Access access, const base::Uuid& table, const data::DecoratedKey& key) {
    if (--until_sample_ == 0) Sample(access, table, key);
  }
  std::vector<HotPartition> Read() const;

 private:
  struct Counter {
    PartitionName name;
    uint64_t rank = 0;  // includes the counts of the partitions that it has replaced
    uint64_t reads = 0;
    uint64_t writes = 0;
  };
  struct Second {
    int64_t number = -1;
    uint64_t samples = 0;
    std::vector<Counter> counters;
  };
  void Sample(Access access, const base::Uuid& table, const data::DecoratedKey& key);
  int64_t NowSeconds() const { return clock_.Now().nanos / 1'000'000'000; }

  uint64_t until_sample_ = 1;
  uint64_t period_ = 1;  // the requests that the next sample stands for
  const base::Clock& clock_;
  base::RandomStream random_;
  std::array<Second, kSeconds> seconds_;
};

}  // namespace tholos::cql
