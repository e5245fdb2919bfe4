#include "backup/choice.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "backup/reach.h"
#include "backup/text.h"
#include "base/status_macros.h"

namespace tholos::backup {
namespace {

struct Candidate {
  BackupManifest manifest;  // without its contents
  std::string cluster;
  uint64_t bytes = 0;
  bool follows_restore = false;
};

bool Suits(const BackupManifest& backup, const data::Schema& schema,
           const RestoreRequest& request) {
  if (!backup.Includes(request.NamesWithRoles())) return false;
  if (request.HasFixedTime())
    return !backup.log_stream.IsNil() && backup.ended_micros <= request.at_micros;
  return request.at_micros.has_value() ||
         std::ranges::all_of(request.names,
                             [&schema](const std::string& name) { return HasName(schema, name); });
}

// The newest comes first.
Task<absl::StatusOr<std::vector<Candidate>>> FindCandidates(Store& store,
                                                            const RestoreRequest& request) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto ids, co_await ListBackupIds(store));
  std::vector<Candidate> found;
  bool has_partial = false;
  for (auto id = ids.rbegin(); id != ids.rend(); ++id) {
    auto backup = co_await ReadBackup(store, *id);
    const bool is_unreadable =
        absl::IsDataLoss(backup.status()) || LacksItsKey(store, backup.status());
    if (absl::IsNotFound(backup.status()) || (is_unreadable && !found.empty())) continue;
    if (is_unreadable)
      co_return absl::Status(backup.status().code(),
                             MessageOf(backup.status()) + ". Choose another backup with --backup");
    if (!backup.ok()) co_return backup.status();
    THOLOS_CO_ASSIGN_OR_RETURN(const auto metadata, cluster::Metadata::Decode(backup->metadata));
    has_partial = has_partial || backup->partial;
    if ((backup->partial && !request.partial) || !Suits(*backup, *metadata.schema, request))
      continue;
    const uint64_t bytes = backup->bytes();
    backup->DropContents();
    found.push_back(
        {*backup, ClusterKey(metadata), bytes,
         backup->scheduled && Schedule::Of(metadata).FollowsRestore(backup->began_micros)});
  }
  std::ranges::sort(found, &BackupManifest::IsNewerThan, &Candidate::manifest);
  if (!found.empty()) co_return found;
  co_return absl::NotFoundError(base::StrCat(
      "none of the ", ids.size(), " backups in ", store.NameOf(""),
      request.HasFixedTime()
          ? " has shipped logs and ended before " + ShowTime(request.at_micros.value_or(0))
          : " has all that was asked for",
      has_partial && !request.partial ? ", not counting partial ones without --partial" : "",
      "; `tholos backup list` shows what can be restored"));
}

absl::Status CheckOneCluster(const std::vector<Candidate>& found) {
  std::set<std::string> clusters;
  std::string message = "the location has backups of several clusters. Choose one:";
  for (const Candidate& each : found) {
    if (clusters.insert(each.cluster).second)
      base::StrAppend(&message, "\n  --backup ", each.manifest.id, "   the newest of ",
                      each.cluster, ", ", ShowBytes(each.bytes));
  }
  return clusters.size() == 1 ? absl::OkStatus() : absl::FailedPreconditionError(message);
}

// After the clocks have gone back, several streams can have logs of one time. The newest stream counts as soon as it has passed
// that time, even if its logs have a hole or are not shipped yet. Otherwise an older history would be restored in its place.
Task<absl::StatusOr<std::string>> ChooseByReach(Store& store, std::vector<Candidate> found,
                                                std::vector<std::string> names, int64_t at_micros,
                                                base::Uuid own_stream) {
  std::set<base::Uuid> streams;
  std::erase_if(found, [&streams](const Candidate& each) {
    return !streams.insert(each.manifest.log_stream).second;
  });
  if (found.size() == 1) co_return found.front().manifest.id;
  std::pair<int64_t, std::string> best;
  for (const Candidate& each : found) {
    THOLOS_CO_ASSIGN_OR_RETURN(const BackupManifest backup,
                               co_await ReadBackup(store, each.manifest.id));
    THOLOS_CO_ASSIGN_OR_RETURN(LogIndex index, co_await ReadLogIndex(store, backup.log_stream));
    index = index.Since(backup);
    const auto is_past = [at_micros](const auto& round) { return round.to_micros >= at_micros; };
    if (&each == &found.front() &&
        (backup.log_stream == own_stream || std::ranges::any_of(index.rounds, is_past))) {
      best = {at_micros, backup.id};
      continue;
    }
    THOLOS_CO_ASSIGN_OR_RETURN(const Reach reach,
                               co_await ReachOf(store, index, backup, names, at_micros));
    if (reach.last_micros == at_micros && best.first == at_micros) {
      co_return absl::FailedPreconditionError(
          base::StrCat("the cluster's clocks have shown ", ShowTime(at_micros),
                       " twice. Choose one:\n  --backup ", backup.id,
                       "   the first time\n  --backup ", best.second, "   the second time"));
    }
    best = std::max(best, {reach.last_micros, backup.id});
  }
  co_return best.second;
}

// The cluster may have begun another stream, whose backups are missing or were never completed.
Task<absl::Status> CheckNoLaterStream(Store& store, const std::vector<Candidate>& found) {
  const BackupManifest& newest = found.front().manifest;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto objects, co_await store.List("log/"));
  std::map<std::string, std::vector<StoredObject>> streams;
  for (const StoredObject& object : objects)
    streams[object.key.substr(0, StreamPrefix({}).size())].push_back(object);
  for (const Candidate& each : found) streams.erase(StreamPrefix(each.manifest.log_stream));
  for (const auto& [prefix, keys] : streams) {
    const LogIndex index = LogIndex::Of(keys);
    const auto has_shipped = [&index](const NodeTime& each) {
      return index.nodes.contains(each.node);
    };
    const bool is_later = !index.rounds.empty() &&
                          index.rounds.front().from_micros > newest.began_micros &&
                          (index.pruned_micros == 0 || index.pruned_micros > newest.began_micros);
    if (!is_later || std::ranges::none_of(newest.snapshots, has_shipped)) continue;
    co_return absl::FailedPreconditionError(base::StrCat(
        "the logs from ", ShowTime(index.rounds.front().from_micros), " on, in ",
        store.NameOf(prefix),
        ", have no backup to start from. --partial restores the last time before them"));
  }
  co_return absl::OkStatus();
}

// The backup after a restore has the other tables as the accident left them.
std::string ChooseBeforeRestores(Job& job, const std::vector<Candidate>& found) {
  const std::string& newest = found.front().manifest.id;
  const auto earlier = std::ranges::find(found, false, &Candidate::follows_restore);
  if (earlier == found.begin()) return newest;
  job.Say(base::StrCat(
      "warning: backup ", newest, " was taken because of an earlier restore or import. ",
      earlier == found.end()
          ? "No regular backup has these tables"
          : "This restore takes the last regular backup; --backup chooses another"));
  return earlier == found.end() ? newest : earlier->manifest.id;
}

}  // namespace

bool HasName(const data::Schema& schema, const std::string& name) {
  return name == kRolesKeyspace || schema.FindKeyspace(name) != nullptr ||
         std::ranges::any_of(schema.tables(),
                             [&name](const auto& table) { return table->QualifiedName() == name; });
}

Task<absl::StatusOr<bool>> NewestBackupHasLogs(Store& store, RestoreRequest request) {
  request.at_micros = RestoreRequest::kLatest;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto found, co_await FindCandidates(store, request));
  co_return !found.front().manifest.log_stream.IsNil();
}

Task<absl::StatusOr<std::string>> ChooseBackup(Store& store, Job& job, RestoreRequest request,
                                               base::Uuid own_stream) {
  if (!request.id.empty()) co_return request.id;
  THOLOS_CO_ASSIGN_OR_RETURN(std::vector<Candidate> found, co_await FindCandidates(store, request));
  THOLOS_CO_RETURN_IF_ERROR(CheckOneCluster(found));
  if (!request.at_micros.has_value()) co_return ChooseBeforeRestores(job, found);
  if (!request.HasFixedTime()) {
    const absl::Status newest = co_await CheckNoLaterStream(store, found);
    if (!newest.ok() && !(request.partial && absl::IsFailedPrecondition(newest))) co_return newest;
    if (!newest.ok()) job.SayLeftOut(MessageOf(newest));
    co_return found.front().manifest.id;
  }
  co_return co_await ChooseByReach(store, std::move(found), request.NamesWithRoles(),
                                   *request.at_micros, own_stream);
}

}  // namespace tholos::backup
