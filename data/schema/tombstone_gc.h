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

// Tombstones stay at least this long.
int64_t GraceSeconds(const TableSchema& table);

// A longer grace period does not bring back what was purged under a shorter one. This extension has the wall second from before which
// tombstones may be gone for that reason, in eight bytes.
inline constexpr char kPurgedBeforeExtension[] = "tombstones_purged_before";
// Call it for each change of a table's options.
void NoteGraceChange(const TableSchema& before, int64_t now_seconds, TableSchema* after);
// No tombstone of this age or less has been purged. Hints, batches and Paxos proposals that are older deliver no values.
int64_t UnpurgedSeconds(const TableSchema& table, int64_t now_seconds);

}  // namespace tholos::data
