// Stale values: those that a replica has again because it lost their tombstones. All of this is pure.
//
// The other replicas may have purged these tombstones, so a stale value looks like a write that they have
// missed. A value is dropped only with this proof:
//
//   1. An intact replica took part in a pass that began after the value was written. The value's timestamp
//      says so, and it did not arrive backdated since (replica/backdated.h). That replica had it then.
//   2. All intact replicas have just been read, and none has it now.
//
// A stale value is dropped by a tombstone that covers it alone. Without the proof it is kept, and spread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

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
};
Standing StandingOf(const TableRecord& record, const TokenSet& tokens);
std::string Encode(const Standing& standing);
absl::StatusOr<Standing> DecodeStanding(std::string_view bytes);

// The first part of the proof. A pass proves nothing about the `lag_seconds` before it.
bool WasOnIntactReplica(const std::vector<Standing>& replicas, int64_t lag_seconds,
                        data::Token token, data::Timestamp timestamp);
// The exception to it: this suspect replica may have received the value in a file after that pass. The bounds of a
// file cover the rows that were deleted too, so this counts only if the replica has the value.
bool MayHaveArrivedLate(const std::vector<Standing>& replicas, size_t replica, data::Token token,
                        data::Timestamp timestamp);

struct StaleRule {
  std::function<bool(data::Token, data::Timestamp)> was_on_intact_replica;
  int64_t now_seconds = 0;
  // What happens if an intact replica has an older version. In a table that version was written under the
  // purged tombstone, and all replicas drop both. Paxos state keeps the newer one.
  bool drops_older_versions = true;
  // MayHaveArrivedLate. PlanPushes applies it, because it knows who has a value. Empty for Paxos state.
  std::function<bool(size_t replica, data::Token, data::Timestamp)> may_have_arrived_late = nullptr;
};
// Returns the tombstones for the stale values of `merged`. `intact` is the merge of the replicas that are
// not suspect. All three are in the order of their keys.
std::vector<data::Partition> TombstonesForStale(const std::vector<data::Partition>& merged,
                                                const std::vector<data::Partition>& intact,
                                                const StaleRule& rule);

}  // namespace tholos::repair
