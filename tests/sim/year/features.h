// The features of the year workload. Each seed switches a random subset on (swarm testing: Groce
// et al., ISSTA 2012), because one feature often hides what another would show. For example, hints
// and read repair mend a replica that a faulty ring change left without a write.
#pragma once

#include <bitset>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace tholos::sim::year {

// The order is that of the table in features.cc, which says what each one means.
enum class Feature : uint8_t {
  // Statements.
  kDeletes,
  kTtl,
  kCollections,
  kBatches,
  kLwt,
  kLocalSerial,
  kLwtThenDelete,
  kCounters,
  kPrepared,
  kIndexes,
  kTruncate,
  kRecreate,
  kClientTimestamps,
  kFutureTimestamps,
  kOtherLevels,
  kCatalog,
  kWatch,
  kTransactions,
  kViews,
  kAggregates,
  kDocuments,
  kTimeWindows,
  kLeveled,
  // The operator's actions.
  kJoin,
  kDecommission,
  kMove,
  kReplication,
  kFewerReplicas,
  kEvacuate,
  kCancel,
  kMaintenance,
  kPurge,
  kRangesReturn,
  kLeaveWithHints,
  kShrinkToOne,
  kBackups,
  kWeights,
  kStoredSettings,
  kStopLeases,
  kEncryption,
  kPurgeCommand,
  kLateEncryption,
  kUpgrade,
  // Faults.
  kTwoDatacenters,
  kRacks,
  kSmallDisks,
  kLargeDisks,
  kDeadNode,
  kDeathInChange,
  kSeveralDead,
  kLostDatacenter,
  kCrashes,
  kQuickRestarts,
  kPartitions,
  kFreezes,
  kBadLinks,
  kBadDisks,
  kClockSkew,
  kLongAbsence,
  kRollback,
  kCutCommitLog,
  kLostHints,
  kStalledHints,
  kLossyWrites,
  kSlowWrites,
  kStaleMetadata,
  kCutAtSwitch,
  kPaxosCuts,
  kOldCopy,
  kDamagedFile,
  kCopies,
  kMissingDirectory,
  kSickNode,
  kUnattendedRemoval,
  kOverlap,
  // What is left to the repair that nodes do by themselves.
  kScheduledRepair,
  kPurgeUnrepaired,
  kLoseUnrepaired,
  kPaxosAfterLoss,
  kTrustDamagedNode,
  kQuickRollback,
  // The three parts of a run, and what havoc may contain.
  kEpisodes,
  kDrill,
  kHavoc,
  kHavocInChange,
  kHavocClients,
  kClockSteps,
  kForks,
  kBusyTable,
  kSilentLoss,
  kCount,
};

struct FeatureInfo {
  Feature feature;
  std::string_view name;
  double share;  // of the seeds that have it
  std::string_view what;
};
std::span<const FeatureInfo> AllFeatures();
std::vector<std::string> FeatureNames();
inline std::string_view NameOf(Feature feature) {
  return AllFeatures()[static_cast<size_t>(feature)].name;
}

class Features {
 public:
  // Forcing one feature leaves the seed's choice of the others as it is. `without` wins over
  // `with`.
  Features(uint64_t seed, const std::vector<std::string>& with,
           const std::vector<std::string>& without);

  bool Has(Feature feature) const { return on_[static_cast<size_t>(feature)]; }
  void Set(Feature feature, bool on) { on_[static_cast<size_t>(feature)] = on; }
  // The names of those that are on, with commas.
  std::string ToString() const;

 private:
  std::bitset<static_cast<size_t>(Feature::kCount)> on_;
};

}  // namespace tholos::sim::year
