// Chooses the backup of a restore, and the logs that roll it forward.
#include <algorithm>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "backup/sources.h"
#include "backup/text.h"
#include "base/status_macros.h"
#include "coordinator/system_schema.h"

namespace tholos::backup {
namespace {

struct Chosen {
  BackupManifest manifest;
  cluster::Metadata metadata;
};

bool HasName(const data::Schema& schema, const std::string& name) {
  return schema.FindKeyspace(name) != nullptr ||
         std::ranges::any_of(schema.tables(),
                             [&name](const auto& table) { return table->QualifiedName() == name; });
}

// Whether the backup was taken of all that `names` select.
bool Includes(const BackupManifest& backup, const std::vector<std::string>& names) {
  return backup.names.empty() ||
         (!names.empty() && std::ranges::all_of(names, [&backup](const std::string& name) {
           return absl::c_linear_search(backup.names, name) ||
                  absl::c_linear_search(backup.names, name.substr(0, name.find('.')));
         }));
}

bool HasFixedTime(const RestoreRequest& request) {
  return request.at_micros.has_value() && *request.at_micros != RestoreRequest::kLatest;
}

bool Suits(const Chosen& backup, const RestoreRequest& request) {
  if (!Includes(backup.manifest, request.names) || (backup.manifest.partial && !request.partial))
    return false;
  if (request.at_micros.has_value())
    return !HasFixedTime(request) || (!backup.manifest.log_stream.IsNil() &&
                                      backup.manifest.ended_micros <= *request.at_micros);
  return std::ranges::all_of(request.names, [&backup](const std::string& name) {
    return HasName(*backup.metadata.schema, name);
  });
}

Task<absl::StatusOr<Chosen>> ReadChosen(Store& store, std::string id) {
  THOLOS_CO_ASSIGN_OR_RETURN(BackupManifest manifest, co_await ReadBackup(store, std::move(id)));
  THOLOS_CO_ASSIGN_OR_RETURN(cluster::Metadata metadata,
                             cluster::Metadata::Decode(manifest.metadata));
  co_return Chosen{std::move(manifest), std::move(metadata)};
}

// Takes the newest that suits. It does not prefer the own cluster's: one that replaces a lost cluster may
// already have backed up its empty tables.
Task<absl::StatusOr<Chosen>> Choose(Store& store, const RestoreRequest& request) {
  if (!request.id.empty()) co_return co_await ReadChosen(store, request.id);
  THOLOS_CO_ASSIGN_OR_RETURN(const auto ids, co_await ListBackupIds(store));
  std::map<std::string, Chosen> newest;  // by cluster
  bool has_partial = false;
  for (auto id = ids.rbegin(); id != ids.rend(); ++id) {
    auto backup = co_await ReadChosen(store, *id);
    if (absl::IsNotFound(backup.status()) || (absl::IsDataLoss(backup.status()) && !newest.empty()))
      continue;
    if (!backup.ok()) co_return backup.status();
    has_partial = has_partial || backup->manifest.partial;
    const std::string cluster = ClusterKey(backup->metadata);
    if (Suits(*backup, request)) newest.try_emplace(cluster, *std::move(backup));
  }
  if (newest.size() == 1) co_return std::move(newest.begin()->second);
  if (newest.size() > 1) {
    std::string message = "the location has backups of several clusters. Choose one:";
    for (const auto& [cluster, backup] : newest)
      base::StrAppend(&message, "\n  --backup ", backup.manifest.id, "   the newest of ", cluster,
                      ", ", ShowBytes(backup.manifest.bytes()));
    co_return absl::FailedPreconditionError(message);
  }
  co_return absl::NotFoundError(base::StrCat(
      "none of the ", ids.size(), " backups in ", store.NameOf(""),
      HasFixedTime(request)
          ? base::StrCat(" has shipped logs and ended before ", ShowTime(*request.at_micros))
          : " has all that was asked for",
      has_partial && !request.partial ? ", not counting partial ones without --partial" : "",
      "; `tholos backup list` shows what can be restored"));
}

Sources Select(const data::Schema& schema, const Chosen& backup, const RestoreRequest& request,
               const std::string& origin) {
  std::vector<std::string> names = request.names.empty() ? backup.manifest.names : request.names;
  for (const data::KeyspaceSchema* keyspace : schema.keyspaces()) {
    if (!request.names.empty() || !backup.manifest.names.empty()) break;
    if (!coordinator::IsBuiltInKeyspace(keyspace->name)) names.push_back(keyspace->name);
  }
  std::erase(names, kRolesKeyspace);
  if (request.roles) names.emplace_back(kRolesKeyspace);
  Sources sources;
  for (const data::KeyspaceSchema* keyspace : schema.keyspaces()) {
    const size_t before = sources.tables.size();
    for (const auto& table : schema.tables(keyspace->name)) {
      if (names.empty() || !IsBackedUp(*table) || !Selects(names, *table)) continue;
      TableSource& source =
          sources.tables.emplace_back(TableSource{.table = *table, .origin = origin});
      const auto files = std::ranges::find(backup.manifest.tables, table->id, &TableBackup::id);
      if (files != backup.manifest.tables.end()) source.files = files->files;
    }
    const bool whole = absl::c_linear_search(names, keyspace->name);
    if (whole || sources.tables.size() > before) sources.keyspaces.push_back(*keyspace);
    for (const auto& type : schema.types(keyspace->name))
      if (whole) sources.types.push_back(*type);
  }
  return sources;
}

// A table that is newer than the backup began empty, so the logs have all of it unless it was loaded.
absl::Status CheckLogsSuffice(const TableSource& source, const Chosen& backup,
                              const LogIndex& index, int64_t at_micros) {
  const data::TableId& id = source.table.id;
  const bool in_backup = std::ranges::find(backup.manifest.tables, id, &TableBackup::id) !=
                         backup.manifest.tables.end();
  bool loaded = !in_backup && backup.metadata.schema->FindTable(id) != nullptr;
  for (const LogIndex::Load& load : index.loads) {
    loaded = loaded || (load.table == id && load.micros <= at_micros &&
                        (!in_backup || load.IsAfter(backup.manifest)));
  }
  if (!loaded) return absl::OkStatus();
  return absl::FailedPreconditionError(base::StrCat(
      source.table.QualifiedName(), " was restored or imported between the backup ",
      backup.manifest.id, " and ", ShowTime(at_micros),
      ", and the logs do not have that data. Choose a time before that, or after the next backup"));
}

// Settles the time of a request for the latest one. Where the logs add nothing, it has none afterwards.
Task<absl::Status> CheckReach(Job& job, Store& store, const LogIndex& index, const Chosen& backup,
                              RestoreRequest& request) {
  const bool fixed = HasFixedTime(request);
  const int64_t at = fixed ? *request.at_micros : index.LastTimeWithoutLoad(backup.manifest);
  std::vector<std::string> names = request.names;
  if (request.roles && !names.empty()) names.emplace_back(kRolesKeyspace);
  THOLOS_CO_ASSIGN_OR_RETURN(const int64_t reach,
                             co_await ReachOf(store, index, backup.manifest, names, at));
  if (fixed && reach < at && !request.partial) {
    co_return absl::FailedPreconditionError(
        base::StrCat("the shipped logs after backup ", backup.manifest.id,
                     " are complete only until ", ShowTime(reach), ", not until ", ShowTime(at)));
  }
  if (fixed) co_return absl::OkStatus();
  request.at_micros = reach;
  if (reach >= backup.manifest.ended_micros) co_return absl::OkStatus();
  job.Say("warning: there are no complete logs after backup " + backup.manifest.id);
  request.at_micros.reset();
  co_return absl::OkStatus();
}

}  // namespace

std::string BackupIdOf(const std::string& origin) {
  const size_t first = origin.find(' ') + 1;
  return origin.substr(first, origin.find(' ', first) - first);
}

Task<absl::StatusOr<Sources>> SourcesOfBackup(Context& context, Peers& peers, Job& job,
                                              Store& store, RestoreRequest request) {
  THOLOS_CO_ASSIGN_OR_RETURN(const Chosen backup, co_await Choose(store, request));
  const std::string name = "backup " + backup.manifest.id;
  if (backup.manifest.partial && !request.partial)
    co_return absl::FailedPreconditionError(name +
                                            " is partial; --partial restores it all the same");
  if ((!request.names.empty() && !Includes(backup.manifest, request.names)) ||
      (request.roles && !Includes(backup.manifest, {kRolesKeyspace})))
    co_return absl::FailedPreconditionError(name + " was not taken of all that is asked for");
  if (HasFixedTime(request) &&
      (backup.manifest.log_stream.IsNil() || backup.manifest.ended_micros > *request.at_micros))
    co_return absl::FailedPreconditionError(name +
                                            " has no shipped logs, or ended after that time");
  cluster::Metadata metadata = backup.metadata;
  LogIndex index;
  std::string origin = base::StrCat(name, " of cluster ", metadata.cluster_name);
  if (request.at_micros.has_value()) {
    if (Schedule::Of(*context.cluster.metadata()).log_stream == backup.manifest.log_stream)
      co_await peers.RunOnAll(peers.LiveMembers(), Step::kShipLog, "", job);
    THOLOS_CO_ASSIGN_OR_RETURN(index, co_await ReadLogIndex(store, backup.manifest.log_stream));
    THOLOS_CO_RETURN_IF_ERROR(co_await CheckReach(job, store, index, backup, request));
  } else if (!backup.manifest.log_stream.IsNil()) {
    job.Say(
        "note: this leaves out the logs that were shipped after the backup; `--at latest` adds "
        "them");
  }
  if (request.at_micros.has_value()) {
    THOLOS_CO_ASSIGN_OR_RETURN(
        metadata, co_await MetadataAt(store, index, backup.manifest, *request.at_micros));
    base::StrAppend(&origin, " and its logs until ", ShowTime(*request.at_micros));
  }
  for (const std::string& each : request.names)
    if (!HasName(*metadata.schema, each))
      co_return absl::NotFoundError(base::StrCat("there is no ", each, " in ", origin));
  Sources sources = Select(*metadata.schema, backup, request, origin);
  if (sources.keyspaces.empty())
    co_return absl::NotFoundError("there is nothing to restore in " + origin);
  if (request.roles)
    job.Say("note: roles that exist may get the passwords that they have in the backup");
  if (!request.at_micros.has_value() && request.id.empty() &&
      !Schedule::Of(*context.cluster.metadata()).log_stream.IsNil())
    job.Say("note: a new backup follows a restore. To restore this state again, give --backup " +
            backup.manifest.id);
  if (!request.at_micros.has_value()) co_return sources;
  // The replay begins early, for a node whose clock is behind and that gave no files.
  sources.replay = LogReplay{
      index.rounds, backup.manifest.began_micros - kClockErrorMicros, *request.at_micros, {}};
  for (const TableSource& source : sources.tables) {
    if (!request.partial)
      THOLOS_CO_RETURN_IF_ERROR(CheckLogsSuffice(source, backup, index, *request.at_micros));
    sources.replay->tables.insert(source.table.id);
  }
  co_return sources;
}

}  // namespace tholos::backup
