// What each replica lacks of a page, once the initiator has fetched all versions of it. This is pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "repair/messages.h"
#include "repair/stale.h"

namespace tholos::repair {

using Hashes = std::vector<uint64_t>;

struct Comparison {
  Step scan;
  Page page;                             // the initiator's
  std::vector<data::Partition> fetched;  // the items that it lacks
  // For each replica, the sorted hashes that only one of it and the initiator has.
  std::vector<Hashes> differences;
  std::vector<TokenSet> suspect;      // for each replica (stale.h)
  std::optional<StaleRule> rule;      // nothing: no replica is suspect
  int64_t purged_before_seconds = 0;  // No replica has purged a later tombstone.
};

struct Plan {
  std::vector<std::vector<data::Partition>> lacking;  // for each replica
  bool drops = false;  // Suspect replicas get tombstones for stale values.
  // Values that only suspect replicas have, and that stay although their tombstones may have been purged.
  uint64_t kept_in_doubt = 0;
  Totals totals;
};
Plan PlanPushes(Comparison comparison);

}  // namespace tholos::repair
