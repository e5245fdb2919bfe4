// The table of format levels, and of the features that each has brought (docs/internals/format-metadata-log.md).
//
// A cluster's level is the lowest one that its members know. A node serves only at the floor or above (cluster/floor.cc), so a feature
// at or below the floor is assumed. It stays in the table only if the metadata log needs it to replay old entries.
#pragma once

#include <cstdint>

namespace tholos::feature {

// The level of the previous release.
inline constexpr uint32_t kFloorLevel = 13;
inline constexpr char kFloorRelease[] = "0.6";
inline constexpr uint32_t kNewestLevel = 14;

template <uint32_t kLevel>
struct Feature {
  static_assert(kLevel <= kNewestLevel);

  constexpr bool IsOnAt(uint32_t level_in_force) const {
    static_assert(kLevel > kFloorLevel,
                  "this feature is always on: delete the code for its absence");
    return level_in_force >= level;
  }
  // Only for what the entries and snapshots of the metadata log depend on. Every release must compute the same from them.
  constexpr bool WasOnAt(uint32_t level_of_entry) const { return level_of_entry >= level; }

  uint32_t level = kLevel;
};

inline constexpr Feature<2> kRingChanges;  // A node gets its data before it has its place.
inline constexpr Feature<3> kTurns;       // Nodes wait for their turn, and join and leave together.
inline constexpr Feature<4> kSideBySide;  // Changes that move different data run together.
inline constexpr Feature<5> kMoves;       // Nodes move to other tokens, and are rebuilt.
// Acquisitions are recorded, system keyspaces follow the ring, and a running change takes in dead nodes.
inline constexpr Feature<6> kRecovery;
inline constexpr Feature<8> kBackups;  // The log has their schedule.
inline constexpr Feature<11>
    kStayersReceive;                   // A range that loses replicas is streamed to all that stay.
inline constexpr Feature<13> kIntent;  // cluster/intent.h
inline constexpr Feature<13> kTypeHistory;  // data/schema/type_history.h

inline constexpr Feature<14> kRoles;               // cluster/role_book.h and cluster/access.h
inline constexpr Feature<14> kMasterKeys;          // The log has the ids of the cluster's keys.
inline constexpr Feature<14> kUnconfirmedResults;  // replica/unconfirmed_result.h
inline constexpr Feature<14> kCommitPause;         // backup/commit_pause.h
inline constexpr Feature<14> kShippedBatches;      // backup/batch_replay.h
inline constexpr Feature<14> kFileStatistics;      // sstable: merged_expiry, and partition_marks.h
inline constexpr Feature<14> kNamedElements;       // data::ReadCommand::elements
inline constexpr Feature<14> kForwards;            // coordinator/decide/forwarding.h
inline constexpr Feature<14> kStopLease;           // node/health/stop_lease.h
inline constexpr Feature<14> kScanIds;             // cql/paging.h
inline constexpr Feature<14>
    kViewDetails;  // Reports have row counts, and running statements their tables.
inline constexpr Feature<14> kPurgeReports;  // node/purge/reports.h
inline constexpr Feature<14>
    kNodeFile;  // Version 4 of node.meta keeps earlier releases from starting.

}  // namespace tholos::feature
