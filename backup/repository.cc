#include "backup/repository.h"

#include <algorithm>
#include <map>
#include <utility>

#include "backup/log_index.h"
#include "backup/objects.h"
#include "backup/schedule.h"
#include "backup/text.h"
#include "base/status_macros.h"

namespace tholos::backup {
namespace {

bool IsFinding(const absl::Status& status) {
  return absl::IsDataLoss(status) || absl::IsNotFound(status);
}

// Backups come oldest first. One that lies within a window reaches no further.
Task<absl::Status> AddWindow(Store& store, const BackupManifest& backup,
                             std::map<base::Uuid, LogIndex>& indexes, Listing* listing) {
  if (backup.log_stream.IsNil() || backup.partial || !backup.names.empty())
    co_return absl::OkStatus();
  THOLOS_CO_ASSIGN_OR_RETURN(const auto metadata, cluster::Metadata::Decode(backup.metadata));
  const std::string cluster = ClusterKey(metadata);
  for (const Listing::Window& window : listing->windows)
    if (window.cluster == cluster && backup.ended_micros <= window.last_micros)
      co_return absl::OkStatus();
  if (!indexes.contains(backup.log_stream)) {
    THOLOS_CO_ASSIGN_OR_RETURN(indexes[backup.log_stream],
                               co_await ReadLogIndex(store, backup.log_stream));
  }
  const LogIndex& index = indexes[backup.log_stream];
  THOLOS_CO_ASSIGN_OR_RETURN(
      const int64_t reach,
      co_await ReachOf(store, index, backup, {}, index.LastTimeWithoutLoad(backup)));
  if (reach >= backup.ended_micros)
    listing->windows.push_back({backup.ended_micros, reach, cluster});
  co_return absl::OkStatus();
}

Task<absl::Status> VerifyLogs(Store& store, Verification* result) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto objects, co_await store.List("log/"));
  for (const auto& [key, size] : objects) {
    const bool is_state = key.ends_with(".state");
    if (!is_state && !key.ends_with(".part") && !key.ends_with(".last")) continue;
    const auto bytes = co_await GetWhole(store, key);
    // An idle node replaces its last round with a longer one.
    if (absl::IsNotFound(bytes.status())) continue;
    if (!bytes.ok()) co_return bytes.status();
    const absl::Status status = is_state ? DecodeFile<LogState>(*bytes, store.NameOf(key)).status()
                                         : DecodeFile<LogPart>(*bytes, store.NameOf(key)).status();
    if (!status.ok()) result->problems.push_back(MessageOf(status));
    ++result->objects;
    result->bytes += size;
  }
  co_return absl::OkStatus();
}

}  // namespace

Task<absl::StatusOr<Listing>> ListBackups(Store& store) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto ids, co_await ListBackupIds(store));
  Listing listing;
  std::map<base::Uuid, LogIndex> indexes;
  for (const std::string& id : ids) {
    auto backup = co_await ReadBackup(store, id);
    const absl::Status status =
        backup.ok() ? co_await AddWindow(store, *backup, indexes, &listing) : backup.status();
    if (!status.ok() && !IsFinding(status)) co_return status;
    if (!status.ok()) listing.problems.push_back(MessageOf(status));
    if (!backup.ok()) continue;
    THOLOS_CO_ASSIGN_OR_RETURN(const auto metadata, cluster::Metadata::Decode(backup->metadata));
    BackupSummary summary{{}, ClusterKey(metadata), backup->tables.size(), backup->bytes()};
    backup->tables = {};
    backup->metadata = {};
    summary.manifest = *std::move(backup);
    listing.backups.push_back(std::move(summary));
  }
  co_return listing;
}

Task<absl::StatusOr<Verification>> VerifyBackups(Store& store, std::vector<std::string> ids) {
  Verification result;
  const bool all = ids.empty();
  if (all) {
    THOLOS_CO_ASSIGN_OR_RETURN(ids, co_await ListBackupIds(store));
    THOLOS_CO_RETURN_IF_ERROR(co_await VerifyLogs(store, &result));
  }
  std::map<std::string, absl::Status> verdicts;
  for (const std::string& id : ids) {
    ++result.backups;
    const auto backup = co_await ReadBackup(store, id);
    if (!backup.ok()) {
      if (!IsFinding(backup.status())) co_return backup.status();
      result.problems.push_back(MessageOf(backup.status()));
      continue;
    }
    for (const TableBackup& table : backup->tables) {
      for (const SourceFile& file : table.files) {
        const auto [verdict, is_new] = verdicts.try_emplace(file.key);
        if (is_new) {
          verdict->second = co_await VerifySSTable(store, file);
          ++result.objects;
          result.bytes += file.bytes;
        }
        if (verdict->second.ok()) continue;
        if (!IsFinding(verdict->second)) co_return verdict->second;
        result.problems.push_back(MessageOf(Prefixed("backup " + id, verdict->second)));
      }
    }
  }
  co_return result;
}

}  // namespace tholos::backup
