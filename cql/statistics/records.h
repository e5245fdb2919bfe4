// What the statement statistics record. `Fields` is the order in which members are sent to other nodes.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "base/uuid.h"

namespace tholos::cql {

// A histogram with four buckets for each power of two, so a percentile is at most a quarter too large.
struct Latencies {
  static constexpr size_t kBucketsMax = 128;
  std::vector<uint64_t> buckets;

  void Add(uint64_t micros) {
    const size_t shift = std::max<size_t>(std::bit_width(micros), 3) - 3;
    const size_t bucket = std::min<size_t>((4 * shift) + (micros >> shift), kBucketsMax - 1);
    if (bucket >= buckets.size()) buckets.resize(bucket + 1);
    ++buckets[bucket];
  }
  void Merge(const Latencies& other);
  // REQUIRES: this histogram has grown from `earlier`.
  Latencies Since(const Latencies& earlier) const;
  uint64_t count() const;
  uint64_t PercentileMicros(double part) const;
  static auto Fields(auto& m) { return std::tie(m.buckets); }
};

struct StatementName {
  std::string keyspace;  // empty: several
  std::string table;     // empty: several
  std::string query;     // normalized
  friend auto operator<=>(const StatementName&, const StatementName&) = default;
  static auto Fields(auto& m) { return std::tie(m.keyspace, m.table, m.query); }
};

struct StatementStats {
  StatementName name;
  bool is_read = false;
  uint64_t errors = 0;
  uint64_t total_nanos = 0;
  uint64_t max_nanos = 0;
  uint64_t rows_returned = 0;
  uint64_t rows_read = 0;
  uint64_t tombstones = 0;
  // The calls that filtered a token range, read 1,000 rows or more, and returned at most a tenth of them.
  uint64_t scans = 0;
  std::string scanned_for;  // a column whose index would help
  int64_t last_scan_micros = 0;
  Latencies latencies;  // of all calls
  // The calls that skipped 1,000 tombstones or more, and 100 for each row that they read. These two stay on their node.
  uint64_t tombstone_calls = 0;
  int64_t last_tombstone_call_micros = 0;
  // The first kRolesMax that ran it. They are sent apart from `Fields`.
  static constexpr size_t kRolesMax = 8;
  std::vector<std::string> roles;
  void AddRole(std::string_view role);

  // An empty sum of the statements that have no record of their own.
  static StatementStats Others(bool is_read);
  void Merge(const StatementStats& other);
  static auto Fields(auto& m) {
    return std::tie(m.name, m.is_read, m.errors, m.total_nanos, m.max_nanos, m.rows_returned,
                    m.rows_read, m.tombstones, m.scans, m.scanned_for, m.last_scan_micros,
                    m.latencies);
  }
};

struct SlowStatement {
  StatementName name;
  int64_t began_micros = 0;
  uint64_t nanos = 0;
  uint64_t rows_read = 0;
  uint64_t tombstones = 0;
  std::string error;  // Only the code, because a message can quote values.
  std::string node;
  uint64_t id = 0;   // unique on the node
  std::string role;  // sent apart from `Fields`
  static auto Fields(auto& m) {
    return std::tie(m.name, m.began_micros, m.nanos, m.rows_read, m.tombstones, m.error, m.node,
                    m.id);
  }
};

struct RequestTotals {
  Latencies reads;
  Latencies writes;
  uint64_t errors = 0;
  void Merge(const RequestTotals& other);
  static auto Fields(auto& m) { return std::tie(m.reads, m.writes, m.errors); }
};

// The payload of a failed statement's status that names its table, as "keyspace.table".
inline constexpr char kFailedTablePayload[] = "tholos/table";

struct PartitionName {
  static constexpr size_t kKeyBytesMax = 256;
  base::Uuid table;
  int64_t token = 0;
  std::string key;  // empty: it is longer than kKeyBytesMax
  friend auto operator<=>(const PartitionName&, const PartitionName&) = default;
  static auto Fields(auto& m) { return std::tie(m.table, m.token, m.key); }
};

struct HotPartition {
  PartitionName name;
  // Requests in each second, beginning with the present one.
  std::vector<uint64_t> reads;
  std::vector<uint64_t> writes;
  void Merge(const HotPartition& other);
  static auto Fields(auto& m) { return std::tie(m.name, m.reads, m.writes); }
};

// The sum of the first `count` elements, or of all if there are fewer.
uint64_t SumOfCounts(const std::vector<uint64_t>& counts, size_t count = SIZE_MAX);

}  // namespace tholos::cql
