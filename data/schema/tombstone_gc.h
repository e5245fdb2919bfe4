// The table option `tombstone_gc`, with ScyllaDB's modes. It says when a tombstone may be purged:
//
//   timeout     after gc_grace_seconds, once it is repaired (the default)
//   repair      after propagation_delay_in_seconds, once it is repaired
//   immediate   at once, repaired or not
//   disabled    never
//
// As in ScyllaDB, the option is stored among the table's extensions. Earlier releases ignore it.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/status/status.h"
#include "data/schema/schema.h"

namespace tholos::data {

struct TombstoneGc {
  enum class Mode : uint8_t { kTimeout, kRepair, kImmediate, kDisabled };
  Mode mode = Mode::kTimeout;
  int32_t propagation_delay_seconds = 3600;

  OptionMap ToOptions() const;
};

// Returns nothing if the table does not have the option.
std::optional<TombstoneGc> TombstoneGcOf(const TableSchema& table);
// kInvalidArgument names the key or the value that is wrong.
absl::Status SetTombstoneGc(const OptionMap& options, TableSchema* table);

// Tombstones stay at least this long. Hints, batches and Paxos proposals that are older deliver no values.
int64_t GraceSeconds(const TableSchema& table);

}  // namespace tholos::data
