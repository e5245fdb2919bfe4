#include "coordinator/partition_rates.h"

#include <algorithm>

#include "base/coding.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kBurst = absl::Seconds(1);
constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;

}  // namespace

void PartitionRates::SetSchema(data::Schema::Ptr schema) {
  schema_ = std::move(schema);
  of_tables_.clear();
  for (const auto& table : schema_->tables())
    if (const data::RateLimit limit = data::RateLimit::Of(*table); !limit.empty())
      of_tables_[table->id] = limit;
}

uint32_t PartitionRates::LowerRateOf(Kind kind, const data::TableId& table) const {
  const uint32_t of_node = RateOf(kind);
  const auto found = of_tables_.find(table);
  if (found == of_tables_.end()) return of_node;
  const uint32_t own =
      kind == Kind::kRead ? found->second.reads_per_second : found->second.writes_per_second;
  return own == 0 || of_node == 0 ? std::max(own, of_node) : std::min(own, of_node);
}

// Tokens are hashes already.
uint64_t PartitionRates::HashOf(Kind kind, const data::TableId& table, data::Token token) {
  base::Reader id(table.AsBytes());
  uint64_t hash = static_cast<uint64_t>(token) ^ id.Fixed64();
  hash = (hash ^ id.Fixed64() * kOdd ^ static_cast<uint64_t>(kind)) * kOdd;
  return hash ^ hash >> 32;
}

bool PartitionRates::Take(uint32_t rate, uint64_t hash, base::MonotonicTime now) {
  slots_.resize(kSlots);
  Slot* const set = &slots_[hash % (kSlots / kWays) * kWays];
  Slot* slot = std::find_if(set, set + kWays, [&](const Slot& each) { return each.hash == hash; });
  if (slot == set + kWays) {
    slot = std::min_element(set, set + kWays, [](const Slot& a, const Slot& b) {
      return a.limiter.free_at() < b.limiter.free_at();
    });
    *slot = {hash, {}};
  }
  return slot->limiter.TryTake(now, absl::Seconds(1) / rate, kBurst);
}

}  // namespace tholos::coordinator
