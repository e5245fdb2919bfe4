#include "backup/repository.h"

#include <algorithm>
#include <map>
#include <utility>

#include "backup/objects.h"
#include "backup/reach.h"
#include "backup/schedule.h"
#include "backup/text.h"
#include "base/status_macros.h"
#include "encryption/keyring.h"

namespace tholos::backup {
namespace {

// It concerns single backups, and not the location.
bool IsProblem(const Store& store, const absl::Status& status) {
  return IsDamage(status) || LacksItsKey(store, status);
}

// Empty unless the store encrypts.
Task<absl::StatusOr<std::set<std::string>>> PlainObjectsOf(Store& store) {
  std::set<std::string> keys;
  if (store.encryption() != Store::Encryption::kOn) co_return keys;
  for (const char* prefix : {kManifestPrefix, kDataPrefix}) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto objects, co_await store.List(prefix));
    for (const StoredObject& object : objects)
      if (!object.encrypted) keys.insert(object.key);
  }
  co_return keys;
}

bool HasAnyOf(const BackupManifest& backup, const std::set<std::string>& keys) {
  const auto is_among = [&keys](const SourceFile& file) { return keys.contains(file.key); };
  return keys.contains(kManifestPrefix + backup.id) ||
         std::ranges::any_of(backup.tables, [&](const TableBackup& table) {
           return std::ranges::any_of(table.files, is_among);
         });
}

// Backups come oldest first, and each one takes over from those before it.
Task<absl::Status> AddWindow(Store& store, const BackupManifest& backup,
                             std::map<base::Uuid, LogIndex>& indexes, Listing* listing) {
  if (backup.log_stream.IsNil() || !backup.whole()) co_return absl::OkStatus();
  THOLOS_CO_ASSIGN_OR_RETURN(const auto metadata, cluster::Metadata::Decode(backup.metadata));
  const std::string cluster = ClusterKey(metadata);
  const auto open = std::ranges::find_if(listing->windows, [&](const Listing::Window& window) {
    return window.cluster == cluster && backup.ended_micros <= window.last_micros;
  });
  const TokenSet later = {{backup.ended_micros, kEndOfTime}};
  const auto is_later = [&](const auto& entry) {
    return entry.second.back().last >= backup.ended_micros;
  };
  if (open != listing->windows.end() && std::ranges::none_of(open->except, is_later))
    co_return absl::OkStatus();
  if (!indexes.contains(backup.log_stream)) {
    THOLOS_CO_ASSIGN_OR_RETURN(indexes[backup.log_stream],
                               co_await ReadLogIndex(store, backup.log_stream));
  }
  LogIndex index = indexes[backup.log_stream].Since(backup);
  THOLOS_CO_ASSIGN_OR_RETURN(const Reach reach, co_await ReachOf(store, index, backup, {}));
  if (reach.last_micros < reach.first_micros) co_return absl::OkStatus();
  if (open == listing->windows.end() || reach.last_micros < open->last_micros) {
    listing->windows.push_back({reach.first_micros, reach.last_micros, cluster, reach.loaded});
    co_return absl::OkStatus();
  }
  open->last_micros = reach.last_micros;
  for (auto& [table, times] : open->except) times = replica::Minus(times, later);
  for (const auto& [table, times] : reach.loaded)
    open->except[table] = replica::Union(open->except[table], times);
  std::erase_if(open->except, [](const auto& entry) { return entry.second.empty(); });
  co_return absl::OkStatus();
}

// What the backups of a stream say about its logs.
struct StreamBackups {
  int64_t first_micros = kEndOfTime;
  int64_t linked_micros =
      kEndOfTime;  // From then on, all nodes have marked the beginnings of their chains.
  int64_t last_micros = 0;
  std::map<ring::NodeId, int64_t>
      ships_by;  // Each node that gave files should have shipped by then.
};

// Reads the logs of one stream from its first backup on.
class LogVerifier {
 public:
  LogVerifier(Store& store, LogIndex index, const StreamBackups& backups, Verification* result)
      : store_(store),
        index_(std::move(index)),
        backups_(backups),
        from_micros_(std::max(backups.first_micros, index_.pruned_micros)),
        result_(*result) {}

  Task<absl::Status> Run() {
    for (const LogIndex::Round& round : index_.broken) {
      if (round.to_micros >= from_micros_)
        result_.problems.push_back("a part before " + store_.NameOf(round.parts.back().key) +
                                   " is missing");
    }
    for (const LogIndex::State& state : index_.states) {
      if (state.micros >= from_micros_)
        THOLOS_CO_RETURN_IF_ERROR(Count((co_await ReadLogState(store_, state.key)).status()));
    }
    for (const LogIndex::Round& round : index_.rounds)
      if (round.to_micros >= from_micros_) THOLOS_CO_RETURN_IF_ERROR(co_await Verify(round));
    int64_t last = backups_.last_micros;
    for (const auto& [node, end] : ends_) last = std::max(last, end);
    for (const auto& [node, micros] : backups_.ships_by) {
      if (!index_.nodes.contains(node) && micros > index_.pruned_micros)
        (micros < last ? result_.problems : result_.notes)
            .push_back("there is no log of node " + node.ToString());
    }
    co_return absl::OkStatus();
  }

 private:
  absl::Status Count(const absl::Status& read) {
    ++result_.objects;
    if (!IsProblem(store_, read)) return read;
    result_.problems.push_back(MessageOf(read));
    return absl::OkStatus();
  }

  Task<absl::Status> Verify(const LogIndex::Round& round) {
    bool begins_chain = round.from_micros < backups_.linked_micros;
    for (const StoredObject& object : round.parts) {
      const auto part = co_await ReadLogPart(store_, index_, object.key, from_micros_);
      // An idle node replaces its last round with a longer one.
      if (round.empty() && absl::IsNotFound(part.status())) continue;
      THOLOS_CO_RETURN_IF_ERROR(Count(part.status()));
      result_.bytes += object.bytes;
      begins_chain = begins_chain || (part.ok() && part->Link()->begins_chain);
    }
    const auto [end, is_first] = ends_.try_emplace(round.node, from_micros_);
    const std::string span =
        base::StrCat(" from ", ShowTime(end->second), " to ", ShowTime(round.from_micros));
    if (round.from_micros > end->second && !begins_chain) {
      result_.problems.push_back(base::StrCat(
          "the log before ", store_.NameOf(round.parts.front().key), " is missing,", span));
    } else if (round.from_micros > end->second && !is_first) {
      result_.notes.push_back(base::StrCat("node ", round.node.ToString(), " has no log", span));
    }
    end->second = std::max(end->second, round.to_micros);
    co_return absl::OkStatus();
  }

  Store& store_;
  const LogIndex index_;
  const StreamBackups& backups_;
  const int64_t from_micros_;
  Verification& result_;
  std::map<ring::NodeId, int64_t> ends_;  // of the rounds so far
};

// What the backups of a location need of its logs.
struct LogNeeds {
  std::map<base::Uuid, StreamBackups> streams;
  std::map<std::string, BackupManifest> newest;  // whole backup, by cluster

  absl::Status Add(const BackupManifest& backup) {
    THOLOS_ASSIGN_OR_RETURN(const auto metadata, cluster::Metadata::Decode(backup.metadata));
    BackupManifest& best = newest[ClusterKey(metadata)];
    if (backup.whole() && backup.IsNewerThan(best)) best = backup;
    if (backup.log_stream.IsNil()) return absl::OkStatus();
    StreamBackups& stream = streams[backup.log_stream];
    stream.first_micros = std::min(stream.first_micros, backup.began_micros);
    stream.last_micros = backup.began_micros;
    if (backup.extension.has_value())
      stream.linked_micros = std::min(stream.linked_micros, backup.began_micros);
    for (const NodeTime& each : backup.snapshots)
      stream.ships_by.try_emplace(each.node, each.micros + kClockErrorMicros);
    return absl::OkStatus();
  }
};

Task<absl::Status> VerifyLogs(Store& store, const LogNeeds& needs, Verification* result) {
  for (const auto& [stream, backups] : needs.streams) {
    THOLOS_CO_ASSIGN_OR_RETURN(const LogIndex index, co_await ReadLogIndex(store, stream));
    LogVerifier verifier(store, index, backups, result);
    THOLOS_CO_RETURN_IF_ERROR(co_await verifier.Run());
    for (const auto& [cluster, backup] : needs.newest) {
      if (backup.log_stream != stream) continue;
      const absl::Status marked = (co_await store.Get(StreamMarkerKey(stream), 0, 1)).status();
      if (!marked.ok())
        result->problems.push_back(
            MessageOf(base::Annotated("the logs of backup " + backup.id, marked)));
      LogIndex later = index.Since(backup);
      THOLOS_CO_ASSIGN_OR_RETURN(const Reach reach, co_await ReachOf(store, later, backup, {}));
      if (reach.leaves_logs) {
        result->problems.push_back(base::StrCat("the logs after the newest backup, ", backup.id,
                                                ", have a hole at ", ShowTime(reach.last_micros),
                                                ", so no later time can be restored"));
      }
    }
  }
  co_return absl::OkStatus();
}

}  // namespace

Task<absl::StatusOr<Listing>> ListBackups(Store& store) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto ids, co_await ListBackupIds(store));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto plain, co_await PlainObjectsOf(store));
  Listing listing;
  std::map<base::Uuid, LogIndex> indexes;
  for (const std::string& id : ids) {
    auto backup = co_await ReadBackup(store, id);
    const absl::Status status =
        backup.ok() ? co_await AddWindow(store, *backup, indexes, &listing) : backup.status();
    if (!status.ok() && !IsProblem(store, status)) co_return status;
    if (!status.ok()) listing.problems.push_back(MessageOf(status));
    if (!backup.ok()) continue;
    THOLOS_CO_ASSIGN_OR_RETURN(const auto metadata, cluster::Metadata::Decode(backup->metadata));
    BackupSummary summary{{}, ClusterKey(metadata), backup->tables.size(), backup->bytes()};
    summary.has_plain_objects = HasAnyOf(*backup, plain);
    backup->DropContents();
    summary.manifest = *std::move(backup);
    listing.backups.push_back(std::move(summary));
  }
  co_return listing;
}

Task<absl::StatusOr<std::map<uint64_t, std::vector<std::string>>>> BackupsByMissingKey(
    Store& store) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto manifests, co_await store.List(kManifestPrefix));
  std::map<uint64_t, std::vector<std::string>> backups;
  for (const StoredObject& manifest : manifests) {
    if (!manifest.encrypted) continue;
    const absl::Status read = (co_await store.Get(manifest.key, 0, 1)).status();
    if (const auto key = encryption::MissingKeyOf(read)) {
      backups[*key].push_back(manifest.key.substr(manifest.key.find('/') + 1));
    } else if (!read.ok() && !IsDamage(read)) {
      co_return read;
    }
  }
  co_return backups;
}

Task<absl::StatusOr<Verification>> VerifyBackups(Store& store, std::vector<std::string> ids) {
  Verification result;
  const bool all = ids.empty();
  if (all) {
    THOLOS_CO_ASSIGN_OR_RETURN(ids, co_await ListBackupIds(store));
  }
  LogNeeds needs;
  std::map<std::string, absl::Status> verdicts;
  for (const std::string& id : ids) {
    ++result.backups;
    const auto backup = co_await ReadBackup(store, id);
    if (!backup.ok()) {
      if (!IsProblem(store, backup.status())) co_return backup.status();
      result.problems.push_back(MessageOf(backup.status()));
      continue;
    }
    THOLOS_CO_RETURN_IF_ERROR(needs.Add(*backup));
    for (const TableBackup& table : backup->tables) {
      for (const SourceFile& file : table.files) {
        const auto [verdict, is_new] = verdicts.try_emplace(file.key);
        if (is_new) {
          verdict->second = co_await VerifySSTable(store, file);
          ++result.objects;
          result.bytes += file.bytes;
        }
        if (verdict->second.ok()) continue;
        if (!IsProblem(store, verdict->second)) co_return verdict->second;
        result.problems.push_back(MessageOf(base::Annotated("backup " + id, verdict->second)));
      }
    }
  }
  const absl::Status logs = all ? co_await VerifyLogs(store, needs, &result) : absl::OkStatus();
  if (!logs.ok() && !LacksItsKey(store, logs)) co_return logs;
  if (!logs.ok()) result.problems.push_back(MessageOf(logs));
  co_return result;
}

}  // namespace tholos::backup
