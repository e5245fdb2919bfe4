// The tables of a backup, and the logs that roll them forward.
#include <algorithm>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "backup/choice.h"
#include "backup/open_transactions.h"
#include "backup/reach.h"
#include "backup/sources.h"
#include "backup/text.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "coordinator/system_schema.h"
#include "data/schema/tombstone_gc.h"

namespace tholos::backup {
namespace {

struct Chosen {
  BackupManifest manifest;
  cluster::Metadata metadata;
};

void AttributeFiles(const BackupManifest& backup, ring::ClusterState::Ptr ring,
                    TableSource* source) {
  if (!backup.extension.has_value()) return;
  source->redundancy = {std::move(ring),
                        source->table.keyspace,
                        {},
                        backup.ended_micros,
                        data::GraceSeconds(source->table)};
  auto file = source->files.begin();
  for (const ReplicaFiles& replica : backup.extension->replicas) {
    if (replica.table != source->table.id) continue;
    source->redundancy.copies[replica.node] = replica.complete;
    for (uint64_t i = 0; i < replica.files && file != source->files.end(); ++i, ++file)
      file->replica = replica.node;
  }
}

Sources Select(const cluster::Metadata& metadata, const Chosen& backup,
               const RestoreRequest& request, const std::string& origin) {
  const data::Schema& schema = *metadata.schema;
  std::vector<std::string> names = request.names.empty() ? backup.manifest.names : request.names;
  for (const data::KeyspaceSchema* keyspace : schema.keyspaces()) {
    if (!request.names.empty() || !backup.manifest.names.empty()) break;
    if (!coordinator::IsBuiltInKeyspace(keyspace->name)) names.push_back(keyspace->name);
  }
  std::erase(names, kRolesKeyspace);
  if (request.roles && !metadata.roles->in_log) names.emplace_back(kRolesKeyspace);
  const ring::ClusterState::Ptr ring = backup.metadata.State();
  Sources sources{.roles = request.roles && metadata.roles->in_log ? metadata.roles : nullptr};
  for (const data::KeyspaceSchema* keyspace : schema.keyspaces()) {
    const size_t before = sources.tables.size();
    for (const auto& table : schema.tables(keyspace->name)) {
      if (names.empty() || !IsBackedUp(*table) || !Selects(names, *table)) continue;
      TableSource& source =
          sources.tables.emplace_back(TableSource{.table = *table, .origin = origin});
      const auto files = std::ranges::find(backup.manifest.tables, table->id, &TableBackup::id);
      if (files != backup.manifest.tables.end()) source.files = files->files;
      AttributeFiles(backup.manifest, ring, &source);
    }
    const bool whole = absl::c_linear_search(names, keyspace->name);
    if (whole || sources.tables.size() > before) sources.keyspaces.push_back(*keyspace);
    for (const auto& type : schema.types(keyspace->name))
      if (whole) sources.types.push_back(*type);
  }
  return sources;
}

class BackupSources {
 public:
  BackupSources(Context& context, Job& job, Store& store, RestoreRequest request, Chosen backup)
      : context_(context),
        job_(job),
        store_(store),
        request_(std::move(request)),
        backup_(std::move(backup)),
        name_("backup " + backup_.manifest.id),
        is_own_(ClusterKey(backup_.metadata) == ClusterKey(*context.cluster.metadata())) {}

  Task<absl::StatusOr<Sources>> Find(Peers& peers, LogWork work) {
    THOLOS_CO_RETURN_IF_ERROR(CheckBackup());
    if (request_.at_micros.has_value()) {
      THOLOS_CO_RETURN_IF_ERROR(co_await ReadIndex(peers));
      co_return co_await RollForward(std::move(work));
    }
    if (!backup_.manifest.log_stream.IsNil())
      job_.Say(
          "note: this leaves out the logs that were shipped after the backup; `--at latest` adds "
          "them");
    co_return co_await TablesAt(std::nullopt);
  }

 private:
  struct Goal {
    std::optional<int64_t> micros;  // Nothing: the logs add nothing to the backup.
    std::string shortfall;          // Empty: this is what was asked for.
  };

  absl::Status CheckBackup() {
    const BackupManifest& manifest = backup_.manifest;
    if (manifest.partial && !request_.partial)
      return absl::FailedPreconditionError(name_ +
                                           " is partial; --partial restores it all the same");
    if ((!request_.names.empty() && !manifest.Includes(request_.names)) ||
        (request_.roles && !manifest.Includes({kRolesKeyspace})))
      return absl::FailedPreconditionError(name_ + " was not taken of all that is asked for");
    if (request_.HasFixedTime() &&
        (manifest.log_stream.IsNil() || manifest.ended_micros > request_.at_micros))
      return absl::FailedPreconditionError(name_ +
                                           " has no shipped logs, or ended after that time");
    if (manifest.partial) job_.SayLeftOut(name_ + " is partial, and may lack acknowledged writes");
    return absl::OkStatus();
  }

  // For the cluster that ships to this location, the latest time is the present. Each node tells it by its own clock.
  Task<absl::Status> ReadIndex(Peers& peers) {
    const Schedule schedule = Schedule::Of(*context_.cluster.metadata());
    const bool ships = is_own_ && !schedule.log_stream.IsNil();
    std::vector<ring::NodeId> nodes;
    if (ships && schedule.log_stream == backup_.manifest.log_stream) nodes = peers.LiveMembers();
    // A node may begin a new stream meanwhile. The end of its old one is then not the present.
    const std::string stream(
        context_.faults.Has("new_stream_unnoticed") ? "" : schedule.log_stream.AsBytes());
    const auto answers = co_await peers.RunOnAll(nodes, Step::kShipLog, stream, job_);
    THOLOS_CO_ASSIGN_OR_RETURN(index_, co_await ReadLogIndex(store_, backup_.manifest.log_stream));
    if (!context_.faults.Has("abandoned_history_followed")) index_ = index_.Since(backup_.manifest);
    if (!ships || schedule.location != request_.location) co_return absl::OkStatus();
    present_micros_ = kEndOfTime;
    std::map<ring::NodeId, TokenSet> covered = index_.CoveredTimes();
    for (size_t i = 0; i < nodes.size(); ++i) {
      if (!answers[i].ok())
        job_.Say("note: one node cannot ship its log: " + MessageOf(answers[i].status()));
      if (answers[i].ok() && !covered[nodes[i]].empty())
        present_micros_ = std::min(present_micros_, covered[nodes[i]].back().last);
    }
    co_return absl::OkStatus();
  }

  bool MayHaveTransactions() const {
    const auto& names = request_.names.empty() ? backup_.manifest.names : request_.names;
    for (const auto& paxos : TablesWithCommits(*backup_.metadata.State()))
      for (const auto& table : backup_.metadata.schema->tables(paxos->keyspace))
        if (IsBackedUp(*table) && Selects(names, *table)) return true;
    return false;
  }

  std::string ShortfallOf(const Reach& reach) const {
    const std::string until = base::StrCat(
        "the shipped logs after ", name_, " are complete only until ", ShowTime(reach.last_micros));
    if (request_.HasFixedTime() && reach.last_micros < wanted_micros())
      return until + ", not until " + ShowTime(wanted_micros());
    if (!request_.HasFixedTime() && !context_.faults.Has("later_logs_ignored")) {
      if (reach.leaves_logs) return until + ", although there are later logs";
      if (reach.last_micros < present_micros_) return until + ", not until now";
    }
    if (reach.last_micros < reach.first_micros && !backup_.manifest.log_stream.IsNil() &&
        MayHaveTransactions())
      return until +
             ", so it may have only part of a transaction. With --backup and without --at, the "
             "backup alone is restored";
    const std::optional<std::string> table = reach.LoadedAtEnd();
    if (!table.has_value()) return "";
    return base::StrCat(*table, " was restored or imported after ", name_,
                        ", and the logs do not have that data. Restore the other tables by name, "
                        "or choose a time after the next backup");
  }

  Task<absl::StatusOr<Goal>> FindGoal() {
    const auto names = request_.names.empty() ? backup_.manifest.names : request_.NamesWithRoles();
    THOLOS_CO_ASSIGN_OR_RETURN(const Reach reach, co_await ReachOf(store_, index_, backup_.manifest,
                                                                   names, wanted_micros()));
    for (const std::string& damage : index_.damage)
      job_.Say("note: a log object is left out: " + damage);
    Goal goal{reach.LastRestorable(), ShortfallOf(reach)};
    THOLOS_CHECK(!goal.shortfall.empty() || !request_.HasFixedTime() ||
                 goal.micros == request_.at_micros);
    if (goal.shortfall.empty() || request_.partial) co_return goal;
    co_return absl::FailedPreconditionError(
        base::StrCat(goal.shortfall, ". The last time that can be restored is ",
                     ShowTime(goal.micros.value_or(backup_.manifest.began_micros)),
                     "; --partial restores that"));
  }

  Task<absl::StatusOr<Sources>> TablesAt(std::optional<int64_t> micros) {
    cluster::Metadata metadata = backup_.metadata;
    std::string origin = base::StrCat(name_, " of cluster ", metadata.cluster_name);
    if (micros.has_value()) {
      THOLOS_CO_ASSIGN_OR_RETURN(metadata,
                                 co_await MetadataAt(store_, index_, backup_.manifest, *micros));
      base::StrAppend(&origin, " and its logs until ", ShowTime(*micros));
    }
    for (const std::string& each : request_.names)
      if (!HasName(*metadata.schema, each))
        co_return absl::NotFoundError(base::StrCat(
            "there is no ", each, " in ", origin,
            micros.has_value() ? ". If it was dropped, choose an earlier time with --at, or a "
                                 "backup with --backup"
                               : ""));
    Sources sources = Select(metadata, backup_, request_, origin);
    if (sources.keyspaces.empty() && sources.roles == nullptr)
      co_return absl::NotFoundError("there is nothing to restore in " + origin);
    for (const TableSource& earlier : Select(backup_.metadata, backup_, request_, origin).tables) {
      if (earlier.table.keyspace != kRolesKeyspace &&
          !HasName(*metadata.schema, earlier.table.QualifiedName()))
        job_.Say(base::StrCat(
            "note: ", earlier.table.QualifiedName(),
            " had been dropped by that time, and is left out. An earlier --at restores it"));
    }
    sources.as_of_micros = micros.value_or(backup_.manifest.began_micros);
    sources.of_other_cluster = !is_own_;
    co_return sources;
  }

  Task<absl::Status> Replay(int64_t until_micros, std::string directory, Sources* sources) {
    job_.phase = "reading the logs";
    // The replay begins early, for a node whose clock is behind and that gave no files.
    LogReplay replay{backup_.manifest.began_micros - kClockErrorMicros, until_micros, {}};
    for (const TableSource& source : sources->tables) replay.tables.insert(source.table.id);
    THOLOS_CO_ASSIGN_OR_RETURN(
        FilesByTable files,
        co_await ReplayLogs(context_, store_, index_, replay, std::move(directory)));
    for (TableSource& source : sources->tables)
      std::ranges::move(files[source.table.id], std::back_inserter(source.files));
    co_return absl::OkStatus();
  }

  // Only the replay finds damaged rounds. The reach may then be shorter, and everything is planned again.
  Task<absl::StatusOr<Sources>> RollForward(LogWork work) {
    while (true) {
      THOLOS_CO_ASSIGN_OR_RETURN(const Goal goal, co_await FindGoal());
      THOLOS_CO_ASSIGN_OR_RETURN(Sources sources, co_await TablesAt(goal.micros));
      THOLOS_CO_RETURN_IF_ERROR(work.check(sources));
      // A merge is no state of one time anyway, so it takes every write that is left.
      const bool salvages = request_.partial &&
                            (!goal.shortfall.empty() || !request_.HasFixedTime()) &&
                            request_.mode == RestoreRequest::Mode::kMerge;
      const std::optional<int64_t> until = salvages ? wanted_micros() : goal.micros;
      const size_t damaged = index_.damage.size();
      if (until.has_value() && !request_.plan_only)
        THOLOS_CO_RETURN_IF_ERROR(co_await Replay(*until, work.directory, &sources));
      if (index_.damage.size() > damaged) continue;
      if (!goal.shortfall.empty()) job_.SayLeftOut(goal.shortfall);
      if (salvages)
        job_.Say("warning: the merge also takes the later writes that the logs still have");
      const auto is_later = [&](const LogIndex::Round& round) {
        return !round.empty() && round.to_micros > sources.as_of_micros;
      };
      if (!salvages && !request_.HasFixedTime() && present_micros_ == 0 &&
          std::ranges::any_of(index_.rounds, is_later))
        job_.Say(
            "note: too few replicas have shipped their logs beyond the time of this restore. "
            "`--partial --merge` adds their writes");
      if (!goal.micros.has_value()) job_.Say("warning: there are no complete logs after " + name_);
      co_return sources;
    }
  }

  int64_t wanted_micros() const { return request_.at_micros.value_or(kEndOfTime); }

  Context& context_;
  Job& job_;
  Store& store_;
  const RestoreRequest request_;
  const Chosen backup_;
  const std::string name_;
  const bool is_own_;
  LogIndex index_;
  int64_t present_micros_ = 0;
};

}  // namespace

std::string BackupIdOf(const std::string& origin) {
  const size_t first = origin.find(' ') + 1;
  return origin.substr(first, origin.find(' ', first) - first);
}

Task<absl::StatusOr<Sources>> SourcesOfBackup(Context& context, Peers& peers, Job& job,
                                              Store& store, RestoreRequest request, LogWork work) {
  base::Uuid own_stream;
  if (request.at_micros <= context.NowMicros() && !context.faults.Has("unshipped_time_unseen"))
    own_stream = Schedule::Of(*context.cluster.metadata()).log_stream;
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string id,
                             co_await ChooseBackup(store, job, request, own_stream));
  THOLOS_CO_ASSIGN_OR_RETURN(BackupManifest manifest, co_await ReadBackup(store, id));
  THOLOS_CO_ASSIGN_OR_RETURN(cluster::Metadata metadata,
                             cluster::Metadata::Decode(manifest.metadata));
  BackupSources sources(context, job, store, std::move(request),
                        {std::move(manifest), std::move(metadata)});
  co_return co_await sources.Find(peers, std::move(work));
}

}  // namespace tholos::backup
