#include "cql/statistics/records.h"

#include <numeric>
#include <span>

#include "base/check.h"

namespace tholos::cql {
namespace {

void AddCounts(const std::vector<uint64_t>& from, std::vector<uint64_t>* to) {
  if (to->size() < from.size()) to->resize(from.size());
  for (size_t i = 0; i < from.size(); ++i) (*to)[i] += from[i];
}

}  // namespace

uint64_t SumOfCounts(const std::vector<uint64_t>& counts, size_t count) {
  const auto first = std::span(counts).first(std::min(count, counts.size()));
  return std::accumulate(first.begin(), first.end(), uint64_t{0});
}

void Latencies::Merge(const Latencies& other) { AddCounts(other.buckets, &buckets); }

uint64_t Latencies::count() const { return SumOfCounts(buckets); }

Latencies Latencies::Since(const Latencies& earlier) const {
  THOLOS_CHECK(earlier.buckets.size() <= buckets.size());
  Latencies added = *this;
  for (size_t i = 0; i < earlier.buckets.size(); ++i) added.buckets[i] -= earlier.buckets[i];
  while (!added.buckets.empty() && added.buckets.back() == 0) added.buckets.pop_back();
  return added;
}

uint64_t Latencies::PercentileMicros(double part) const {
  double left = part * static_cast<double>(count());
  for (size_t i = 0; i < std::min(buckets.size(), kBucketsMax); ++i) {
    left -= static_cast<double>(buckets[i]);
    if (left <= 0) return i < 8 ? i + 1 : ((i % 4) + 5) << ((i / 4) - 1);
  }
  return 0;
}

StatementStats StatementStats::Others(bool is_read) {
  return {.name = {.query = is_read ? "(other reads)" : "(other writes)"}, .is_read = is_read};
}

void StatementStats::AddRole(std::string_view role) {
  const auto place = std::ranges::lower_bound(roles, role, std::less());
  if (roles.size() < kRolesMax && !role.empty() && (place == roles.end() || *place != role))
    roles.emplace(place, role);
}

void StatementStats::Merge(const StatementStats& other) {
  for (const std::string& role : other.roles) AddRole(role);
  errors += other.errors;
  total_nanos += other.total_nanos;
  max_nanos = std::max(max_nanos, other.max_nanos);
  rows_returned += other.rows_returned;
  rows_read += other.rows_read;
  tombstones += other.tombstones;
  scans += other.scans;
  tombstone_calls += other.tombstone_calls;
  last_tombstone_call_micros =
      std::max(last_tombstone_call_micros, other.last_tombstone_call_micros);
  if (other.last_scan_micros > last_scan_micros) {
    last_scan_micros = other.last_scan_micros;
    scanned_for = other.scanned_for;
  }
  latencies.Merge(other.latencies);
}

void RequestTotals::Merge(const RequestTotals& other) {
  reads.Merge(other.reads);
  writes.Merge(other.writes);
  errors += other.errors;
}

void HotPartition::Merge(const HotPartition& other) {
  AddCounts(other.reads, &reads);
  AddCounts(other.writes, &writes);
}

}  // namespace tholos::cql
