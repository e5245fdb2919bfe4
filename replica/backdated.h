// Backdated writes: those whose timestamps do not tell when they arrived. All functions are pure.
//
// A value that is older than a repair pass was normally on all replicas after that pass. Repair relies on
// this when it restores a node (repair/stale.h). Clients choose timestamps, however, and hints and streams
// bring old ones. A replica therefore records the timestamps of such writes before it applies them.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/coding.h"
#include "data/partition.h"
#include "sstable/compaction/token_interval.h"

namespace tholos::replica {

// Whether a timestamp lies before this wall second. One after the year 2200 is no time in microseconds,
// and counts as older than all others.
bool IsBefore(data::Timestamp timestamp, int64_t seconds);

// Returns a wall second that is not after any timestamp or local deletion time in an encoded mutation.
// It is the smallest number if RenewDeletions may change the mutation whatever the time is.
int64_t OldestSecondsOf(std::string_view mutation);

// Changes the local times of deletions, so that none is purged before all replicas have it and a pass has
// seen all that it shadows. Returns false if nothing has changed.
//
// A deletion from before `before_seconds` would count as repaired, although the latest pass has not seen
// it. It gets `now_seconds`. One whose timestamp is ahead of its local time gets that timestamp, unless it is over a day ahead of
// `floor_seconds` too. The floor is a time that this node has reached, so clocks that are set back do not lower it.
bool RenewDeletions(int64_t before_seconds, int64_t now_seconds, data::Partition* update,
                    int64_t floor_seconds = std::numeric_limits<int64_t>::min());

// The wall second at which the first value or row marker expires or has expired, or data::kNoExpiry.
int64_t EarliestExpiryOf(const data::Partition& update);

// A Bloom filter of 63 bits that holds one row. The rows of a batch share their timestamp, and often their token.
int64_t FilterOfRow(data::Token token, std::string_view clustering);
inline constexpr int64_t kAllRows = std::numeric_limits<int64_t>::max();

// Calls `visit(clustering, timestamp)` for each row marker and each cell that is no tombstone.
void ForEachValue(const data::Partition& partition,
                  absl::FunctionRef<void(std::string_view, data::Timestamp)> visit);

// Values within these tokens, timestamps and rows have arrived.
struct Arrival {
  sstable::TokenInterval tokens;
  data::Timestamp oldest = 0;
  data::Timestamp newest = 0;
  int64_t after_seconds = 0;  // No pass that began up to this wall second has seen them.
  int64_t rows = kAllRows;    // a union of FilterOfRow
  int lowerings = 0;          // how often `oldest` has fallen; not stored

  bool Covers(const Arrival& other) const;
};
using Arrivals = std::vector<Arrival>;

// Describes the values of `update` that are from before this wall second, if there are any.
std::optional<Arrival> ArrivalOf(const data::Partition& update, int64_t before_seconds);
// Afterwards one entry covers `arrival`. Entries grow generously, so a long backfill changes them seldom.
void AddArrival(const Arrival& arrival, Arrivals* arrivals);

void PutArrivals(std::string* out, const Arrivals& arrivals);
Arrivals TakeArrivals(base::Reader* in);

}  // namespace tholos::replica
