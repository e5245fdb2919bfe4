// The paging state: where the next page of a SELECT starts. Opaque to clients, which send it back
// as it is.
//
//   offset
//   0  version (1 byte): 1
//   1  flags (1 byte): bit 0: a partition follows; bit 1: a clustering key follows it; bit 2: rows
//      remain limited; bit 3: instead of a partition a token, before all of whose partitions it is;
//      bit 4: counts follow
//   2  varint: index of the partition among those of the IN lists
//      varint: rows of that partition already given
//      varint: rows that LIMIT still allows          (bit 2)
//      varint length, bytes: partition key           (bit 0)
//      varint length, bytes: encoded clustering key  (bit 1)
//      fixed 64: token                               (bit 3)
//      varints, up to the checksum: `rows_given`     (bit 4)
//      fixed 64: XXH3 of all before it, with a seed
//
// The seed is PagingSeed of the table, so any statement on that table can continue from the position.
//
// The checksum finds damage and a state of another table. It is no signature: a position only skips
// rows that the statement would otherwise return.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "data/read.h"

namespace tholos::cql {

struct PagingState {
  uint32_t key_index = 0;
  uint32_t partition_rows = 0;
  std::optional<uint64_t> remaining;
  std::optional<data::Position> after;
  // For each partition of the IN lists, if their rows are sorted together and limited for each.
  std::vector<uint32_t> rows_given;
  friend bool operator==(const PagingState&, const PagingState&) = default;
};

// A hash of the table's name and of the types and order of its key columns.
uint64_t PagingSeed(const data::TableSchema& table);

std::string EncodePagingState(const PagingState& state, uint64_t seed);
// kInvalid "the paging state is damaged or belongs to another table or order".
absl::StatusOr<PagingState> DecodePagingState(std::string_view bytes, uint64_t seed);

// The paging state of a GROUP BY by value (analysis/grouping.h). Its seed is the hash of the
// statement's text, because the key means nothing to another statement.
//
//   version (1 byte): 2 | groups that LIMIT still allows (varint; 0: no limit) |
//   key (varint length, bytes) | XXH3 of all before it (fixed 64)
struct GroupPagingState {
  std::optional<uint64_t> remaining;  // Positive.
  std::string after;                  // The key of the last group; at most data::kKeyBytesMax.
};
std::string EncodeGroupPagingState(const GroupPagingState& state, uint64_t seed);
// kInvalid "the paging state is damaged or belongs to another statement".
absl::StatusOr<GroupPagingState> DecodeGroupPagingState(std::string_view bytes, uint64_t seed);

// Either kind of state can be preceded by the id under which all pages of its statement are listed and cancelled.
//
//   version (1 byte): 3 | id (fixed 64) | XXH3 of these nine bytes (fixed 64) | the state
void PrependScanId(uint64_t id, std::string* state);
// Returns 0 and leaves the state alone unless it begins with an intact id.
uint64_t TakeScanId(std::string* state);

}  // namespace tholos::cql
