// Storage generations. TRUNCATE does not delete data; it gives the table a new id.
//
// Every write, hint, batchlog entry, read repair, stream, counter shard and Paxos record names its
// table by TableSchema::id. Once the id has changed, none of them can reach the table, however long
// it was queued and whichever node it waited on. TRUNCATE therefore waits for nothing in flight.
//
//     id of generation g:   first 8 bytes of the declared id | last 8 bytes XOR (g * kStride)
//
// kStride is odd, so the product can be inverted: an id tells which generation of a table it belongs
// to, and the schema needs no list of earlier ids. Generation 0 has the declared id.
#include "data/schema/generation.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/coding.h"
#include "base/errors.h"
#include "base/strings.h"
#include "data/schema/next_moment.h"
#include "data/schema/state.h"

namespace tholos::data {
namespace {

constexpr size_t kSharedBytes = 8;
constexpr uint64_t kStride = 0x9E3779B97F4A7C15;
constexpr uint64_t kStrideInverse = 0xF1DE83E19937733D;
static_assert(kStride * kStrideInverse == 1);

uint64_t SuffixOf(const TableId& id) {
  return base::LoadFixed64(id.AsBytes().data() + kSharedBytes);
}

TableId WithSuffix(TableId id, uint64_t suffix) {
  for (size_t i = kSharedBytes; i < id.bytes.size(); ++i, suffix >>= 8)
    id.bytes[i] = static_cast<uint8_t>(suffix);
  return id;
}

}  // namespace

TableId TableSchema::IdOfGeneration(uint32_t other) const {
  return WithSuffix(id, SuffixOf(id) ^ (generation * kStride) ^ (other * kStride));
}

bool IsEarlierId(const TableSchema& table, const TableId& id) {
  const uint64_t generation = (SuffixOf(id) ^ SuffixOf(table.declared_id())) * kStrideInverse;
  return generation < table.generation && table.IdOfGeneration(generation) == id;
}

std::shared_ptr<const TableSchema> Schema::FindTruncatedTable(const TableId& earlier_id) const {
  const auto& tables = state_->visible_by_id;
  const auto end = tables.upper_bound(WithSuffix(earlier_id, std::numeric_limits<uint64_t>::max()));
  for (auto it = tables.lower_bound(WithSuffix(earlier_id, 0)); it != end; ++it) {
    if (IsEarlierId(*it->second, earlier_id)) return it->second;
  }
  return nullptr;
}

absl::StatusOr<Schema> Schema::WithTruncatedTable(std::string_view keyspace, std::string_view table,
                                                  int64_t changed_micros) const {
  const std::shared_ptr<const TableSchema> previous = FindTable(keyspace, table);
  if (previous == nullptr)
    return base::InvalidRequest(base::StrCat("table ", keyspace, ".", table, " does not exist"));
  if (previous->generation == std::numeric_limits<uint32_t>::max()) {
    return base::InvalidRequest(
        base::StrCat("table ", previous->QualifiedName(),
                     " has no storage generation left: drop and create it"));
  }
  TableSchema next = *previous;
  next.generation = previous->generation + 1;
  next.id = previous->IdOfGeneration(next.generation);
  State state = state_->Draft();
  State::Entry<TableSchema>& entry = state.tables.find(keyspace)->second.find(table)->second;
  entry.changed_micros = NewerThan(entry.changed_micros, changed_micros);
  entry.entity = std::make_shared<const TableSchema>(std::move(next));
  return Schema(std::move(state));
}

}  // namespace tholos::data
