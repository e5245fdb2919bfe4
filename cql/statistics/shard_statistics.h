// The statistics of the statements that one shard has coordinated.
//
// An entry takes at most 3 KiB. When 1,024 are in use, the least used quarter is added to the sums "(other reads)" and
// "(other writes)", so that every call stays counted.
#pragma once

#include <array>
#include <deque>
#include <span>

#include "absl/container/node_hash_map.h"
#include "absl/functional/function_ref.h"
#include "base/tunable.h"
#include "cql/plan.h"
#include "cql/statistics/hot_partitions.h"
#include "cql/statistics/records.h"

namespace tholos::cql {

// Confined to a shard.
class ShardStatistics {
 public:
  static constexpr size_t kStatementsMax = 1024;
  static constexpr size_t kSlowMax = 100;

  struct Entry {
    StatementStats stats;
    uint64_t usage = 0;  // calls, halved at each eviction
    // A read from memory takes about a microsecond, so only one in 16 is timed. It stands for the next 15.
    uint64_t at_once_nanos = 0;
    const char* last_role = nullptr;
    // `role` is a name of RoleClasses, which never moves.
    void NoteRole(std::string_view role) {
      if (std::exchange(last_role, role.data()) != role.data()) stats.AddRole(role);
    }
    bool WantsTiming() const { return usage % 16 == 0 || at_once_nanos == 0; }
    void Count(uint64_t nanos, uint64_t rows_returned, uint64_t rows_read) {
      ++usage;
      stats.total_nanos += nanos;
      stats.max_nanos = std::max(stats.max_nanos, nanos);
      stats.rows_returned += rows_returned;
      stats.rows_read += rows_read;
      stats.latencies.Add(nanos / 1000);
    }
  };

  ShardStatistics(const base::Clock& clock, base::RandomStream random,
                  const base::Tunable<absl::Duration>& slow)
      : clock_(clock), slow_from_(slow), hot_(clock, random) {}

  // The value for Plan::set_fingerprint. Only reads and writes of users' tables have one.
  static uint64_t FingerprintOf(const Plan& plan, uint64_t of_text);

  // The entry is valid until the next Record. Null: there is none.
  Entry* Find(uint64_t fingerprint) {
    const auto found = entries_.find(fingerprint);
    return found == entries_.end() ? nullptr : &found->second;
  }
  // Counts a statement, or a batch of several, that has ended. `text_of` gives the text of plans[i], and is called only
  // for a new entry. An error gets the kFailedTablePayload.
  void Record(std::span<const PlanPtr> plans, absl::FunctionRef<std::string(size_t i)> text_of,
              base::MonotonicTime began, const Request& request, absl::Status* status,
              std::string_view role = {});

  HotPartitions& hot() { return hot_; }
  std::vector<StatementStats> Statements() const;
  const std::deque<SlowStatement>& slow() const { return slow_; }
  // They never decrease.
  RequestTotals Totals() const;

 private:
  Entry* EntryOf(std::span<const PlanPtr> plans, absl::FunctionRef<std::string(size_t)> text_of);
  void Evict();

  const base::Clock& clock_;
  const base::Tunable<absl::Duration> slow_from_;
  absl::node_hash_map<uint64_t, Entry> entries_;
  HotPartitions hot_;
  std::array<StatementStats, 2> others_ = {StatementStats::Others(false),
                                           StatementStats::Others(true)};
  std::deque<SlowStatement> slow_;
  uint64_t slow_count_ = 0;
};

inline void NotePartitionRead(const Services& services, const base::Uuid& table,
                              const data::DecoratedKey& key) {
  if (services.statistics != nullptr)
    services.statistics->hot().Note(HotPartitions::Access::kRead, table, key);
}
inline void NotePartitionWrite(const Services& services, const base::Uuid& table,
                               const data::DecoratedKey& key) {
  if (services.statistics != nullptr)
    services.statistics->hot().Note(HotPartitions::Access::kWrite, table, key);
}

}  // namespace tholos::cql
