#include "tests/sim/year/features.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/random.h"
#include "base/strings.h"

namespace tholos::sim::year {
namespace {

using enum Feature;

// clang-format off
constexpr FeatureInfo kFeatureTable[] = {
    {kDeletes, "deletes", 0.8, "Clients delete cells, rows, ranges of rows and partitions."},
    {kTtl, "ttl", 0.4, "Values expire after seconds or hours."},
    {kCollections, "collections", 0.4, "Clients change and overwrite maps, sets and lists."},
    {kBatches, "batches", 0.5, "Clients send logged, unlogged and counter batches."},
    {kLwt, "lwt", 0.6, "Clients use conditional writes and SERIAL reads."},
    {kLocalSerial, "local_serial", 0.3, "Half of the lock keys use LOCAL_SERIAL."},
    {kLwtThenDelete, "lwt_then_delete", 0.3, "Rows are inserted with IF NOT EXISTS and deleted without a condition."},
    {kCounters, "counters", 0.6, "Clients increment counters, with and without request ids."},
    {kPrepared, "prepared", 0.5, "Clients prepare their statements, so reads and writes of one row take the short paths."},
    {kIndexes, "indexes", 0.3, "Clients search by an index that is created and dropped."},
    {kTruncate, "truncate", 0.3, "Tables in use are truncated."},
    {kRecreate, "recreate", 0.2, "Tables in use are dropped and created under the same name."},
    {kClientTimestamps, "client_timestamps", 0.5, "Half of the writes have the client's timestamp."},
    {kFutureTimestamps, "future_timestamps", 0.3, "One client's clock is up to five minutes ahead."},
    {kOtherLevels, "other_levels", 0.5, "Clients use all consistency levels, not only QUORUM."},
    {kCatalog, "catalog", 0.2, "Keyspaces, types, columns and roles are created, changed and dropped."},
    {kWatch, "watch", 0.3, "The tables have change logs, and consumers of Watch keep copies of them."},
    {kTransactions, "transactions", 0.3, "Clients transfer money and append to lists in transactions over several partitions."},
    {kViews, "views", 0.25, "Clients read materialized views, which are created, altered and dropped."},
    {kAggregates, "aggregates", 0.3, "Some reads are aggregates with GROUP BY."},
    {kDocuments, "documents", 0.25, "Clients write and read large values in user types."},
    {kTimeWindows, "time_windows", 0.2, "Tables are compacted in windows of a minute."},
    {kLeveled, "leveled", 0.2, "Tables without time windows have leveled compaction."},

    {kJoin, "join", 0.5, "One or two nodes bootstrap."},
    {kDecommission, "decommission", 0.5, "One or two nodes are decommissioned."},
    {kMove, "move", 0.5, "The operator runs move, rebuild and balance."},
    {kReplication, "replication", 0.6, "ALTER KEYSPACE changes the strategy, the factors or the datacenters."},
    {kFewerReplicas, "fewer_replicas", 0.8, "A replication change may also take replicas away."},
    {kEvacuate, "evacuate", 0.45, "The keyspace moves to fewer replicas in the other datacenter, which misses writes meanwhile."},
    {kCancel, "cancel", 0.3, "Ring changes are cancelled, wholly or for one node."},
    {kMaintenance, "maintenance", 0.4, "The operator takes and restores snapshots, drains nodes and changes their settings."},
    {kPurge, "purge", 0.6, "More time than gc_grace_seconds passes and all nodes compact."},
    {kRangesReturn, "ranges_return", 0.3, "Nodes lose ranges and get them back after a purge."},
    {kLeaveWithHints, "leave_with_hints", 0.25, "A node is decommissioned while it holds hints."},
    {kShrinkToOne, "shrink_to_one", 0.1, "At the end all nodes but one are decommissioned."},
    {kBackups, "backups", 0.3, "Backups, snapshots and points in time are restored beside the tables, while the store fails too."},
    {kWeights, "weights", 0.4, "Nodes have different weights, which the operator changes."},
    {kStoredSettings, "stored_settings", 0.4, "The operator stores and resets a setting for the cluster."},
    {kStopLeases, "stop_leases", 0.3, "The operator reserves the stop of a node, and releases it or lets it expire."},
    {kEncryption, "encryption", 0.3, "Files and backups are encrypted. The operator rotates the master key, and rewrites files."},
    {kPurgeCommand, "purge_command", 0.15, "The operator runs `tholos purge` again and again."},
    {kLateEncryption, "late_encryption", 0.33, "With encryption and without backups, a machine gets the key only when it restarts."},
    {kUpgrade, "upgrade", 0.2, "The cluster begins at the previous format level, and is upgraded node by node in an episode."},

    {kTwoDatacenters, "two_datacenters", 0.45, "The cluster has two datacenters."},
    {kRacks, "racks", 0.3, "The nodes are in three racks."},
    {kSmallDisks, "small_disks", 0.33, "Disks have 4 MiB instead of 8, so compactions have more steps."},
    {kLargeDisks, "large_disks", 0.5, "Disks that are not small have 16 MiB."},
    {kDeadNode, "dead_node", 0.4, "A machine or its disk is lost, and the node is replaced or removed."},
    {kDeathInChange, "death_in_change", 0.25, "A node dies for good during a ring change."},
    {kSeveralDead, "several_dead", 0.25, "Two nodes die for good at once."},
    {kLostDatacenter, "lost_datacenter", 0.3, "The second datacenter is lost for good."},
    {kCrashes, "crashes", 0.5, "Processes are killed, and machines lose power, also all at once."},
    {kQuickRestarts, "quick_restarts", 0.5, "A killed process may be back within two seconds."},
    {kPartitions, "partitions", 0.5, "One or several nodes are cut off, in one direction or both."},
    {kFreezes, "freezes", 0.4, "Processes are stopped for seconds, as by SIGSTOP."},
    {kBadLinks, "bad_links", 0.3, "All links lose, repeat and delay messages."},
    {kBadDisks, "bad_disks", 0.2, "A disk fails, stalls or is full."},
    {kClockSkew, "clock_skew", 0.2, "The nodes' wall clocks are up to 200 ms wrong."},
    {kLongAbsence, "long_absence", 0.4, "A node is frozen, cut off or down for longer than gc_grace_seconds."},
    {kRollback, "rollback", 0.35, "A data directory is put back to an earlier copy."},
    {kCutCommitLog, "cut_commitlog", 0.25, "A node loses the tail of its commit log, or all of it."},
    {kLostHints, "lost_hints", 0.2, "A node that is down loses its hints."},
    {kStalledHints, "stalled_hints", 0.7, "Hints are delivered late: after a ring change, a TRUNCATE or a purge."},
    {kLossyWrites, "lossy_writes", 0.6, "Writes miss some of their replicas."},
    {kSlowWrites, "slow_writes", 0.5, "Writes reach replicas up to 1.5 s after they were planned."},
    {kStaleMetadata, "stale_metadata", 0.3, "One node does not receive the metadata log for seconds."},
    {kCutAtSwitch, "cut_at_switch", 0.5, "Two nodes are cut off just before they would learn that reads have switched."},
    {kPaxosCuts, "paxos_cuts", 0.5, "Paxos rounds reach chosen replicas and are cut short after the prepare phase."},
    {kOldCopy, "old_copy", 0.5, "The copy of a rollback is from before deletes that were purged since."},
    {kDamagedFile, "damaged_file", 0.25, "An SSTable has a damaged byte, or is missing."},
    {kCopies, "copies", 0.4, "Snapshots of running nodes' disks are started on other machines."},
    {kMissingDirectory, "missing_directory", 0.4, "A node starts without the disk of one directory, which may be lost for good."},
    {kSickNode, "sick_node", 0.6, "A disk hangs, crawls or fails for long, or only some peers reach a node. QUORUM must work through the others."},
    {kUnattendedRemoval, "unattended_removal", 0.3, "With remove_dead_after, two nodes are cut off, and then one dies for good."},
    {kOverlap, "overlap", 0.4, "A ring change meets restarts, a second change, a hanging disk, a repair, a long pause or a restoring node."},

    {kScheduledRepair, "scheduled_repair", 0.5, "Nodes repair by themselves. Otherwise only the operator does."},
    {kPurgeUnrepaired, "purge_unrepaired", 0.4, "The operator does not repair before gc_grace_seconds pass."},
    {kLoseUnrepaired, "lose_unrepaired", 0.7, "A node loses writes that some other replicas have missed."},
    {kPaxosAfterLoss, "paxos_after_loss", 0.8, "Lock keys stay in use after a node has lost its promises."},
    {kTrustDamagedNode, "trust_damaged_node", 0.8, "The operator does not repair after a node has lost data."},
    {kQuickRollback, "quick_rollback", 0.15, "A rollback loses increments before the node's peers know of them."},

    {kEpisodes, "episodes", 1, "The run has episodes in which no acknowledged write may be lost."},
    {kDrill, "drill", 0.7, "With backups: restores in place, merges, undrops and prunes meet gaps, bad objects, rollbacks and clock jumps."},
    {kHavoc, "havoc", 0.8, "At the end several nodes lose data at once, while others are down."},
    {kHavocInChange, "havoc_in_change", 0.4, "The ring changes while nodes are restoring, and they lose more."},
    {kHavocClients, "havoc_clients", 0.6, "The seed's counters, transactions and views also go through havoc."},
    {kClockSteps, "clock_steps", 0.4, "In havoc some or all clocks step by minutes or days, in either direction."},
    {kForks, "forks", 0.15, "In havoc all running nodes are rolled back, to copies with different schemas."},
    {kBusyTable, "busy_table", 0.15, "In havoc a pass takes longer than the table's repair interval."},
    {kSilentLoss, "silent_loss", 0.15, "In havoc a node loses rows in a way that it cannot notice."},
};
// clang-format on

constexpr bool FeatureTableIsInOrder() {
  for (size_t i = 0; i < std::size(kFeatureTable); ++i)
    if (static_cast<size_t>(kFeatureTable[i].feature) != i) return false;
  return std::size(kFeatureTable) == static_cast<size_t>(kCount);
}
static_assert(FeatureTableIsInOrder());

}  // namespace

std::span<const FeatureInfo> AllFeatures() { return kFeatureTable; }

std::vector<std::string> FeatureNames() {
  std::vector<std::string> names;
  for (const FeatureInfo& info : kFeatureTable) names.emplace_back(info.name);
  return names;
}

Features::Features(uint64_t seed, const std::vector<std::string>& with,
                   const std::vector<std::string>& without) {
  for (const FeatureInfo& info : kFeatureTable) {
    const auto named = [&info](const std::vector<std::string>& names) {
      return std::ranges::find(names, info.name) != names.end();
    };
    const bool drawn = base::RandomStream(base::Checksum64(info.name, seed)).Chance(info.share);
    on_[static_cast<size_t>(info.feature)] = (drawn || named(with)) && !named(without);
  }
}

std::string Features::ToString() const {
  std::string text;
  for (const FeatureInfo& info : kFeatureTable)
    if (Has(info.feature)) base::StrAppend(&text, text.empty() ? "" : ",", info.name);
  return text;
}

}  // namespace tholos::sim::year
