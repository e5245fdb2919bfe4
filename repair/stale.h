// Stale values: those that a replica has again because it lost their tombstones. All of this is pure.
//
// The other replicas may have purged these tombstones, so a stale value looks like a write that they have
// missed. A value is dropped only with this proof, which docs/internals/healing.md explains:
//
//   1. Each replica that has it had it before a pass with an intact replica began.
//   2. All intact replicas have just been read, and none has it now.
//
// A stale value is dropped by a tombstone that covers it alone. Without the proof it is kept, and spread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "data/partition.h"
#include "repair/records.h"

namespace tholos::repair {

// The local time of these tombstones. Compaction may purge them at once, and passes do not compare them.
inline constexpr int64_t kLongAgoSeconds = 1;

// What a replica tells the initiator about its copy of a session's tokens.
struct Standing {
  TokenSet suspect;  // It has lost data there, and no pass has compared them since.
  int64_t complete_before_seconds = kNever;  // as in Gap
  int64_t lost_until_seconds = kUnlimited;   // as in Gap
  PassTimes intact_since;                    // Its passes, where it has lost nothing since.
  replica::Arrivals arrivals;                // only with suspect tokens
  Proofs proofs = {};                        // where it has lost nothing
  ClockStarts starts = {};         // None: its ledger has version 2, and trusts the clocks.
  int64_t copy_mark = kUnlimited;  // as in Gap
  ring::NodeId node = {};          // It is not encoded.
};
Standing StandingOf(const TableRecord& record, const TokenSet& tokens, ClockStarts starts);
std::string Encode(const Standing& standing);
absl::StatusOr<Standing> DecodeStanding(std::string_view bytes);

// A cell or a row marker, as far as arrivals can tell them apart.
struct ValueId {
  data::Token token = 0;
  data::Timestamp timestamp = 0;
  int64_t row = 0;  // replica::FilterOfRow
  friend auto operator<=>(const ValueId&, const ValueId&) = default;
};

// The first part of the proof, for one suspect replica that has the value. A pass proves nothing about the `lag_seconds` before it.
bool WasOnIntactReplica(const std::vector<Standing>& replicas, int64_t lag_seconds, size_t holder,
                        const ValueId& value);

struct StaleRule {
  std::function<bool(size_t holder, const ValueId&)> was_on_intact_replica;
  int64_t now_seconds = 0;
  // What happens if an intact replica has an older version. In a table that version was written under the
  // purged tombstone, and all replicas drop both. Paxos state keeps the newer one.
  bool drops_older_versions = true;
};
// Returns the tombstones for the stale values of `merged`. `intact` is the merge of the replicas that are
// not suspect. All three are in the order of their keys. `is_proven` is the first part of the proof, for all holders.
std::vector<data::Partition> TombstonesForStale(const std::vector<data::Partition>& merged,
                                                const std::vector<data::Partition>& intact,
                                                const StaleRule& rule,
                                                absl::FunctionRef<bool(const ValueId&)> is_proven);

}  // namespace tholos::repair
