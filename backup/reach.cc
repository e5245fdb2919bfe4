#include "backup/reach.h"

#include <algorithm>
#include <set>
#include <utility>

#include "backup/schedule.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "data/schema/staging.h"
#include "ring/quorums.h"

namespace tholos::backup {
namespace {

// Goes through the times after a backup, from one schema and ring to the next.
class ReachFinder {
 public:
  ReachFinder(const LogIndex& index, const BackupManifest& backup, const data::Schema& schema,
              const std::vector<std::string>& names)
      : reach{backup.ended_micros, backup.began_micros - 1},
        index_(index),
        names_(names),
        covered_(index.CoveredTimes()) {
    for (const NodeTime& snapshot : backup.snapshots)
      covered_[snapshot.node] =
          replica::Union(covered_[snapshot.node], {{.last = snapshot.micros}});
    // A table that is newer than the backup began empty, so the logs have all of it unless it was loaded.
    std::set<data::TableId> backed_up;
    for (const TableBackup& table : backup.tables) backed_up.insert(table.id);
    for (const auto& table : schema.tables())
      if (!backed_up.contains(table->id)) loaded_from_[table->id] = 0;
    for (const LogIndex::Load& load : index.loads) {
      if (backed_up.contains(load.table) && load.micros < backup.MicrosOf(load.node)) continue;
      int64_t& from = loaded_from_.try_emplace(load.table, load.micros).first->second;
      from = std::min(from, load.micros);
    }
  }

  // `metadata` was in force from the present reach until that time. Returns false if the window has ended.
  bool Extend(const cluster::Metadata& metadata, int64_t until_micros) {
    // A restored table is loaded before it gets its name, even if the nodes' clocks say otherwise.
    for (const auto& table : metadata.schema->tables())
      if (data::IsStagingName(table->name)) loaded_from_[table->id] = 0;
    if (until_micros <= reach.last_micros) return true;
    const int64_t from = reach.last_micros + 1;
    std::vector<std::shared_ptr<const data::TableSchema>> tables = metadata.schema->tables();
    std::erase_if(tables, [this](const auto& table) {
      return !IsBackedUp(*table) || !Selects(names_, *table);
    });
    std::set<std::string> keyspaces;
    for (const auto& table : tables) keyspaces.insert(table->keyspace);
    const std::optional<int64_t> hole = FirstHole(metadata, keyspaces, {from, until_micros});
    reach.last_micros = hole.has_value() ? *hole - 1 : until_micros;
    reach.leaves_logs = hole.has_value() && HasLogsAfter(metadata, *hole);
    for (const auto& table : tables) {
      const auto loaded = loaded_from_.find(table->id);
      if (loaded == loaded_from_.end()) continue;
      const int64_t first = std::max({from, loaded->second, reach.first_micros});
      if (first > reach.last_micros) continue;
      TokenSet& times = reach.loaded[table->QualifiedName()];
      times = replica::Union(times, {{first, reach.last_micros}});
    }
    return !hole.has_value();
  }

  Reach reach;

 private:
  absl::flat_hash_set<ring::NodeId> AbsentAt(const cluster::Metadata& metadata, int64_t time) {
    absl::flat_hash_set<ring::NodeId> absent;
    for (const auto& [node, member] : metadata.members)
      if (sstable::Intersection(covered_[node], {time, time}).empty()) absent.insert(node);
    return absent;
  }

  // Returns the first microsecond of `span` that lacks the logs of a quorum.
  std::optional<int64_t> FirstHole(const cluster::Metadata& metadata,
                                   const std::set<std::string>& keyspaces,
                                   sstable::TokenInterval span) {
    std::set<int64_t> beginnings;
    for (const auto& [node, member] : metadata.members) {
      for (const sstable::TokenInterval& hole : replica::Minus({span}, covered_[node]))
        beginnings.insert(hole.first);
    }
    const ring::ClusterState::Ptr state = beginnings.empty() ? nullptr : metadata.State();
    for (const int64_t time : beginnings) {
      const absl::flat_hash_set<ring::NodeId> absent = AbsentAt(metadata, time);
      const auto lacks = [&](const std::string& name) {
        return ring::AreAQuorum(*state, name, absent);
      };
      if (absent.size() == metadata.members.size() || std::ranges::any_of(keyspaces, lacks))
        return time;
    }
    return std::nullopt;
  }

  // Nodes ship at different moments, so the logs of a lost cluster end up to an interval apart. A node's first round comes at once.
  bool HasLogsAfter(const cluster::Metadata& metadata, int64_t hole) {
    const absl::flat_hash_set<ring::NodeId> absent = AbsentAt(metadata, hole);
    const bool has_shipped = std::ranges::any_of(
        absent, [this](const ring::NodeId& node) { return index_.nodes.contains(node); });
    const int64_t spread = kClockErrorMicros +
                           (has_shipped ? Schedule::Of(metadata).log_every_seconds * 1'000'000 : 0);
    // The other nodes may have taken their last writes soon after the hole, and shipped empty rounds from then on.
    bool has_writes = false;
    bool went_on = false;
    for (const auto* rounds : {&index_.rounds, &index_.broken}) {
      for (const LogIndex::Round& round : *rounds) {
        if (round.to_micros < hole) continue;
        if (absent.contains(round.node)) return true;
        has_writes |= !round.empty();
        went_on |= round.to_micros - hole > spread;
      }
    }
    return has_writes && went_on;
  }

  const LogIndex& index_;
  const std::vector<std::string>& names_;
  std::map<ring::NodeId, TokenSet> covered_;
  std::map<data::TableId, int64_t> loaded_from_;
};

// Returns nothing if the index has lost a state.
Task<absl::StatusOr<std::optional<Reach>>> FindReach(Store& store, LogIndex& index,
                                                     const BackupManifest& backup,
                                                     std::vector<std::string> names,
                                                     int64_t until_micros) {
  THOLOS_CO_ASSIGN_OR_RETURN(cluster::Metadata metadata,
                             cluster::Metadata::Decode(backup.metadata));
  ReachFinder finder(index, backup, *metadata.schema, names);
  finder.reach.leaves_logs = backup.began_micros < index.pruned_micros && !index.rounds.empty();
  if (backup.log_stream.IsNil() || backup.began_micros < index.pruned_micros)
    co_return finder.reach;
  for (const LogIndex::State& state : index.DatedStates()) {
    if (state.epoch <= metadata.epoch || state.micros > until_micros) continue;
    if (!finder.Extend(metadata, state.micros - 1)) co_return finder.reach;
    auto next = co_await ReadLogState(store, state.key);
    if (IsDamage(next.status())) {
      index.Lose(state.key, next.status());
      co_return std::nullopt;
    }
    THOLOS_CO_ASSIGN_OR_RETURN(metadata, std::move(next));
  }
  finder.Extend(metadata, until_micros);
  co_return finder.reach;
}

}  // namespace

std::optional<int64_t> Reach::LastRestorable() const {
  if (last_micros < first_micros) return std::nullopt;
  TokenSet times = {{first_micros, last_micros}};
  for (const auto& [table, bypassed] : loaded) times = replica::Minus(times, bypassed);
  return times.empty() ? std::nullopt : std::optional(times.back().last);
}

std::optional<std::string> Reach::LoadedAtEnd() const {
  for (const auto& [table, times] : loaded)
    if (times.back().last == last_micros) return table;
  return std::nullopt;
}

Task<absl::StatusOr<Reach>> ReachOf(Store& store, LogIndex& index, const BackupManifest& backup,
                                    std::vector<std::string> names, int64_t until_micros) {
  while (true) {
    const size_t states = index.states.size();
    THOLOS_CO_ASSIGN_OR_RETURN(auto reach,
                               co_await FindReach(store, index, backup, names, until_micros));
    if (reach.has_value()) co_return *std::move(reach);
    THOLOS_CHECK(index.states.size() < states);
  }
}

Task<absl::StatusOr<cluster::Metadata>> MetadataAt(Store& store, const LogIndex& index,
                                                   const BackupManifest& backup, int64_t micros) {
  THOLOS_CHECK(micros >= backup.ended_micros);
  THOLOS_CO_ASSIGN_OR_RETURN(cluster::Metadata metadata,
                             cluster::Metadata::Decode(backup.metadata));
  std::string newest;
  for (const LogIndex::State& state : index.DatedStates())
    if (state.micros <= micros && state.epoch > metadata.epoch) newest = state.key;
  if (newest.empty()) co_return metadata;
  co_return co_await ReadLogState(store, newest);
}

}  // namespace tholos::backup
