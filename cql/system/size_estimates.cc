#include "cql/system/size_estimates.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "coordinator/system_schema.h"
#include "cql/system_tables.h"

namespace tholos::cql {
namespace {

// The size of a partition in the memtables of a table that has no SSTable to judge by.
constexpr double kAssumedPartitionBytes = 1024;

// Returns the ranges that end at a token of `self`. They begin at the previous token of any node, or
// of a node in the same datacenter. A range across the ends of the ring is returned as two.
std::vector<data::TokenRange> PrimaryRanges(const ring::ClusterState& state,
                                            const ring::NodeInfo& self, bool in_datacenter) {
  std::vector<data::Token> ring;
  for (const auto& [id, node] : state.nodes()) {
    if (!in_datacenter || node.datacenter == self.datacenter)
      ring.insert(ring.end(), node.tokens.begin(), node.tokens.end());
  }
  std::ranges::sort(ring);
  std::vector<data::TokenRange> ranges;
  for (const data::Token token : self.tokens) {
    const auto at = std::ranges::lower_bound(ring, token);
    if (at == ring.begin()) ranges.push_back({ring.back(), data::kMinToken});
    ranges.push_back({at == ring.begin() ? data::kMinToken : *(at - 1), token});
  }
  return ranges;
}

double ShareOfRing(const data::TokenRange& range) {
  const uint64_t tokens = static_cast<uint64_t>(range.end) - static_cast<uint64_t>(range.start);
  return std::ldexp(static_cast<double>(tokens), -64);
}

struct Estimate {
  double partitions = 0;  // in the whole ring
  double partition_bytes = 0;
};

Estimate EstimateOf(const LocalTableSize& size, double ownership) {
  if (ownership <= 0 || size.partitions + size.memtable_bytes == 0) return {};
  const auto partitions = static_cast<double>(size.partitions);
  const double bytes = size.partitions == 0
                           ? kAssumedPartitionBytes
                           : std::max(1.0, static_cast<double>(size.sstable_bytes) / partitions);
  return {.partitions = (partitions + static_cast<double>(size.memtable_bytes) / bytes) / ownership,
          .partition_bytes = bytes};
}

void AddRanges(const Estimate& estimate, const std::vector<data::TokenRange>& ranges,
               RowCollector::Fields fields, RowCollector* out) {
  fields["mean_partition_size"] = data::EncodeBigint(std::llround(estimate.partition_bytes));
  for (const data::TokenRange& range : ranges) {
    fields["range_start"] = base::StrCat(range.start);
    fields["range_end"] = base::StrCat(range.end);
    fields["partitions_count"] =
        data::EncodeBigint(std::llround(estimate.partitions * ShareOfRing(range)));
    out->Add(fields);
  }
}

}  // namespace

std::vector<SystemTablePtr> EstimateTables() {
  return {MakeSystemTable("system", "size_estimates", Readers::kEveryRole,
                          {.partition = 1, .clustering = 3},
                          {{"keyspace_name", "text"},
                           {"table_name", "text"},
                           {"range_start", "text"},
                           {"range_end", "text"},
                           {"mean_partition_size", "bigint"},
                           {"partitions_count", "bigint"}}),
          MakeSystemTable("system", "table_estimates", Readers::kEveryRole,
                          {.partition = 1, .clustering = 4},
                          {{"keyspace_name", "text"},
                           {"table_name", "text"},
                           {"range_type", "text"},
                           {"range_start", "text"},
                           {"range_end", "text"},
                           {"mean_partition_size", "bigint"},
                           {"partitions_count", "bigint"}})};
}

bool IsEstimateTable(const data::TableSchema& table) {
  return table.keyspace == "system" &&
         (table.name == "size_estimates" || table.name == "table_estimates");
}

base::Task<void> AddEstimateRows(const Request& request, std::optional<data::DecoratedKey> keyspace,
                                 RowCollector* out) {
  const ring::ClusterState& state = *request.state;
  const ring::NodeInfo* const self = state.Find(request.services->local_node);
  if (self == nullptr || !request.services->table_size) co_return;
  const auto primary = PrimaryRanges(state, *self, /*in_datacenter=*/false);
  const auto local_primary = PrimaryRanges(state, *self, /*in_datacenter=*/true);
  for (const SystemTablePtr& table : state.schema().tables()) {
    if (IsProtectedKeyspace(table->keyspace) || coordinator::IsHiddenTable(table->name) ||
        (keyspace && keyspace->key != table->keyspace))
      continue;
    const LocalTableSize size = co_await request.services->table_size(table->id);
    const Estimate estimate =
        EstimateOf(size, state.Ownership(table->keyspace, self->id).value_or(0));
    RowCollector::Fields fields = {{"keyspace_name", table->keyspace}, {"table_name", table->name}};
    if (out->table().name == "table_estimates") {
      fields["range_type"] = "local_primary";
      AddRanges(estimate, local_primary, fields, out);
      fields["range_type"] = "primary";
    }
    AddRanges(estimate, primary, std::move(fields), out);
  }
}

}  // namespace tholos::cql
