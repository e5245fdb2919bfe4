// Pruning takes no lock, because a store has none and a holder may be frozen for a month. Instead, an
// object that nothing refers to can never be referred to again:
//
//   a backup                                   a prune
//   1. writes its marker, with the keys        1. lists the data
//      that it would like to reuse             2. removes old manifests and abandoned markers
//   2. reuses only those that a manifest,      3. reads the markers
//      or their uploader's marker, still has   4. reads the manifests
//   3. uploads the rest below its own prefix   5. removes what it listed and nothing refers to
//   4. writes its manifest
//   5. checks that its marker is still there, and removes it
//
// Each side writes before it reads what the other one writes, so at least one of them sees the other. If
// another prune removes a manifest during steps 3 and 4, a prune repeats them.
#include <algorithm>
#include <limits>
#include <map>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_join.h"
#include "backup/encrypted_store.h"
#include "backup/log_index.h"
#include "backup/repository.h"
#include "backup/retention.h"
#include "backup/schedule.h"
#include "backup/text.h"
#include "base/status_macros.h"
#include "base/words.h"

namespace tholos::backup {
namespace {

constexpr int64_t kMicrosPerDay = int64_t{86'400} * 1'000'000;
// An attempt that runs for longer than this fails.
constexpr int64_t kAbandonedAfterMicros = 7 * kMicrosPerDay;

std::string StreamPrefixOf(const std::string& key) {
  return key.substr(0, key.find('/', key.find('/') + 1) + 1);
}

struct ObjectReferences {
  std::set<std::string> ids;  // of the manifests
  std::set<std::string> keys;
  std::set<std::string> prefixes;  // of pending attempts
  // The logs of a stream are needed from this time on.
  std::map<std::string, int64_t> logs_from;
  std::set<std::string> outdated;  // These backups need no logs.
  // The manifests of these backups cannot be read. All their SSTables have the missing key in their names.
  std::map<encryption::KeyId, std::set<std::string>> by_missing_key;

  bool IsPending(const std::string& key) const {
    return prefixes.contains(key.substr(0, key.rfind('/') + 1));
  }
  bool Has(const std::string& key) const {
    const std::optional<encryption::KeyId> master = KeyInName(key);
    return keys.contains(key) || IsPending(key) ||
           (master.has_value() && by_missing_key.contains(*master));
  }
  void Add(const BackupManifest& backup) {
    ids.insert(backup.id);
    for (const TableBackup& table : backup.tables)
      for (const SourceFile& file : table.files) keys.insert(file.key);
    if (outdated.contains(backup.id)) return;
    int64_t& from =
        logs_from.try_emplace(StreamPrefix(backup.log_stream), backup.began_micros).first->second;
    from = std::min(from, backup.began_micros);
  }
};

Task<absl::StatusOr<Retention>> ChooseExpired(Store& store, const PruneOptions& options) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto ids, co_await ListBackupIds(store));
  for (const std::string& id : options.ids) {
    if (!absl::c_linear_search(ids, id))
      co_return absl::NotFoundError(
          base::StrCat("there is no backup ", id, " in ", store.NameOf("")));
  }
  std::vector<BackupSummary> backups;
  for (const std::string& id : ids) {
    if (absl::c_linear_search(options.ids, id)) continue;
    auto backup = co_await ReadBackup(store, id);
    if (absl::IsNotFound(backup.status()) || LacksItsKey(store, backup.status())) continue;
    if (!backup.ok()) co_return base::Annotated("nothing was pruned", backup.status());
    THOLOS_CO_ASSIGN_OR_RETURN(const auto metadata, cluster::Metadata::Decode(backup->metadata));
    BackupSummary& summary =
        backups.emplace_back(BackupSummary{*std::move(backup), ClusterKey(metadata)});
    for (const TableBackup& each : summary.manifest.tables)
      if (const auto table = metadata.schema->FindTable(each.id);
          table != nullptr && table->keyspace != kRolesKeyspace)
        summary.has_data[table->QualifiedName()] = !each.files.empty();
    summary.manifest.DropContents();
  }
  THOLOS_CO_ASSIGN_OR_RETURN(const auto logs, co_await store.List("log/"));
  std::set<std::string> streams_in_span;
  for (const StoredObject& object : logs) {
    if (object.key.ends_with(".last") && TimeOfLogKey(object.key) >= options.before_micros)
      streams_in_span.insert(StreamPrefixOf(object.key));
  }
  co_return PlanRetention(std::move(backups), std::move(streams_in_span), options);
}

// The reduced manifests are written before the whole ones go.
Task<absl::Status> KeepLastTables(Store& store, const Retention& retention, bool plan_only,
                                  ObjectReferences* references, Pruned* pruned) {
  for (const auto& [id, tables] : retention.last_of) {
    THOLOS_CO_ASSIGN_OR_RETURN(BackupManifest backup, co_await ReadBackup(store, id));
    THOLOS_CO_ASSIGN_OR_RETURN(backup, ReducedTo(tables, std::move(backup)));
    const std::string bytes = EncodeFile(backup);
    if (!plan_only)
      THOLOS_CO_RETURN_IF_ERROR(co_await store.Put(kManifestPrefix + backup.id, bytes));
    references->Add(backup);
    pruned->notes.push_back(
        base::StrCat("note: the last backup of the dropped ", absl::StrJoin(backup.names, ", "),
                     " stays. `tholos backup prune ", backup.id, "` removes it"));
  }
  co_return absl::OkStatus();
}

bool IsAbandoned(const std::string& marker, const PruneOptions& options) {
  const auto attempt = ParsePendingKey(marker);
  return attempt.has_value() && attempt->first < options.now_micros - kAbandonedAfterMicros;
}

Task<absl::Status> RemoveAbandoned(Store& store, const PruneOptions& options) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto markers, co_await store.List(kPendingPrefix));
  for (const StoredObject& marker : markers)
    if (IsAbandoned(marker.key, options))
      THOLOS_CO_RETURN_IF_ERROR(co_await store.Remove(marker.key));
  co_return absl::OkStatus();
}

Task<absl::Status> AddPendingObjects(Store& store, const PruneOptions& options,
                                     ObjectReferences* references, int64_t* oldest_micros) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto markers, co_await store.List(kPendingPrefix));
  for (const StoredObject& marker : markers) {
    const auto attempt = ParsePendingKey(marker.key);
    if (!attempt.has_value() || (options.plan_only && IsAbandoned(marker.key, options))) continue;
    references->prefixes.insert(attempt->second);
    *oldest_micros = std::min(*oldest_micros, attempt->first);
    const auto bytes = co_await GetWhole(store, marker.key);
    if (absl::IsNotFound(bytes.status())) continue;
    if (!bytes.ok()) co_return bytes.status();
    THOLOS_CO_ASSIGN_OR_RETURN(const auto pending,
                               DecodeFile<PendingBackup>(*bytes, store.NameOf(marker.key)));
    references->keys.insert(pending.keys.begin(), pending.keys.end());
  }
  co_return absl::OkStatus();
}

// A manifest that cannot be read is an error, unless it is only a chance to reuse less.
Task<absl::Status> AddManifests(Store& store, std::vector<std::string> ignored, bool must_know_all,
                                ObjectReferences* references) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto ids, co_await ListBackupIds(store));
  for (const std::string& id : ids) {
    if (absl::c_linear_search(ignored, id)) continue;
    const auto backup = co_await ReadBackup(store, id);
    if (backup.ok()) references->Add(*backup);
    if (backup.ok() || absl::IsNotFound(backup.status())) continue;
    if (LacksItsKey(store, backup.status())) {
      if (!must_know_all) continue;
      references->ids.insert(id);
      references->by_missing_key[encryption::MissingKeyOf(backup.status()).value_or(0)].insert(id);
      continue;
    }
    if (must_know_all || !absl::IsDataLoss(backup.status())) co_return backup.status();
  }
  co_return absl::OkStatus();
}

// A backup may have relied on a manifest that was there after the markers were read.
Task<absl::Status> AddAll(Store& store, const PruneOptions& options,
                          std::vector<std::string> ignored, ObjectReferences* references,
                          int64_t* pending_micros) {
  constexpr int kTriesMax = 8;
  // A backup that ends from here on is among the ids, or has left its marker here. Its manifest may come and go unseen.
  THOLOS_CO_RETURN_IF_ERROR(co_await AddPendingObjects(store, options, references, pending_micros));
  for (int i = 0; i < kTriesMax; ++i) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto ids, co_await ListBackupIds(store));
    THOLOS_CO_RETURN_IF_ERROR(
        co_await AddPendingObjects(store, options, references, pending_micros));
    THOLOS_CO_RETURN_IF_ERROR(
        co_await AddManifests(store, ignored, /*must_know_all=*/true, references));
    if (options.plan_only ||
        std::ranges::all_of(ids, [&](const auto& id) { return references->ids.contains(id); }))
      co_return absl::OkStatus();
  }
  co_return absl::AbortedError("another prune is removing backups; try again later");
}

Task<absl::Status> EraseObject(Store& store, std::string key, Pruned* pruned) {
  THOLOS_CO_ASSIGN_OR_RETURN(std::string why, co_await store.Erase(std::move(key)));
  if (!why.empty() && pruned->hidden++ == 0) pruned->why_hidden = std::move(why);
  co_return absl::OkStatus();
}

// A backup's id begins with its time. A name that does not counts as very old.
int64_t MicrosOfId(const std::string& id) {
  absl::Time time;
  return absl::ParseTime("%E4Y%m%dT%H%M%E*SZ", id.substr(0, id.find('-')), &time, nullptr)
             ? absl::ToUnixMicros(time)
             : 0;
}

// Nothing tells whose they are, or what is in them. Their logs stay too, unless a later backup covers the whole span that is kept.
void KeepBackupsWithoutKey(const PruneOptions& options, ObjectReferences* references,
                           Pruned* pruned) {
  int64_t covered_from = 0;
  for (const auto& [stream, micros] : references->logs_from)
    if (micros < options.before_micros) covered_from = std::max(covered_from, micros);
  for (const auto& [key, ids] : references->by_missing_key) {
    for (const std::string& id : ids) {
      pruned->notes.push_back(base::StrCat(
          "note: the backup ", id, " stays, because its master key ", encryption::ShowKeyId(key),
          " is not in the key file. `tholos backup prune ", id, "` removes it"));
      if (MicrosOfId(id) < covered_from) continue;
      int64_t& of_all_streams = references->logs_from.try_emplace("", MicrosOfId(id)).first->second;
      of_all_streams = std::min(of_all_streams, MicrosOfId(id));
    }
  }
}

Task<absl::Status> RemoveObject(Store& store, StoredObject object, const PruneOptions& options,
                                Pruned* pruned) {
  ++pruned->objects;
  pruned->bytes += object.bytes;
  co_return options.plan_only ? absl::OkStatus()
                              : co_await EraseObject(store, std::move(object.key), pruned);
}

// A day of logs stays in any case, for a backup that is about to begin and for clocks that are wrong.
Task<absl::Status> PruneLogs(Store& store, const PruneOptions& options,
                             const ObjectReferences& references, int64_t pending_micros,
                             Pruned* pruned) {
  constexpr int64_t kMarginMicros = int64_t{600} * 1'000'000;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto objects, co_await store.List("log/"));
  std::map<std::string, std::vector<StoredObject>> old;  // by stream
  for (const StoredObject& object : objects) {
    int64_t needed_from = std::min(pending_micros, options.now_micros - kMicrosPerDay);
    for (const auto& [prefix, from] : references.logs_from)
      if (object.key.starts_with(prefix)) needed_from = std::min(needed_from, from);
    const std::optional<int64_t> time = TimeOfLogKey(object.key);
    if (time.has_value() && *time < needed_from - kMarginMicros)
      old[StreamPrefixOf(object.key)].push_back(object);
  }
  for (const auto& [prefix, expired] : old) {
    int64_t last = 0;
    for (const StoredObject& object : expired)
      last = std::max(last, TimeOfLogKey(object.key).value_or(0));
    // The mark comes first, so that nobody takes what a prune has left for a complete log.
    const std::string mark = PrunedKey(prefix, last);
    if (!options.plan_only && expired.back().key != mark)
      THOLOS_CO_RETURN_IF_ERROR(co_await store.Put(mark, ""));
    for (const StoredObject& object : expired)
      if (object.key != mark)
        THOLOS_CO_RETURN_IF_ERROR(co_await RemoveObject(store, object, options, pruned));
  }
  co_return absl::OkStatus();
}

// The location may be a directory or a prefix that also holds files of others.
bool IsOurDataKey(const std::string& key) {
  constexpr size_t kAttemptDigits = 16;
  const size_t slash = std::string_view(kDataPrefix).size() + kAttemptDigits;
  return key.rfind('/') == slash && key.find(".sst", slash) != std::string::npos;
}

}  // namespace

std::string Pruned::DescribeHidden() const {
  return base::StrCat("the bucket has versioning, and keeps the versions of ",
                      base::Counted(hidden, "removed object"), ": ", why_hidden,
                      ". They stay readable until a lifecycle rule or you remove them");
}

Task<absl::StatusOr<Pruned>> PruneBackups(Store& store, PruneOptions options) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto objects, co_await store.List(kDataPrefix));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto uploads, co_await store.ListParts(kDataPrefix));
  Pruned pruned;
  THOLOS_CO_ASSIGN_OR_RETURN(const Retention retention, co_await ChooseExpired(store, options));
  pruned.ids = {retention.removed.begin(), retention.removed.end()};
  ObjectReferences references{.outdated = retention.outdated};
  THOLOS_CO_RETURN_IF_ERROR(
      co_await KeepLastTables(store, retention, options.plan_only, &references, &pruned));
  for (const std::string& id : pruned.ids)
    if (!options.plan_only)
      THOLOS_CO_RETURN_IF_ERROR(co_await EraseObject(store, kManifestPrefix + id, &pruned));
  if (!options.plan_only) THOLOS_CO_RETURN_IF_ERROR(co_await RemoveAbandoned(store, options));
  int64_t pending_micros = std::numeric_limits<int64_t>::max();
  THOLOS_CO_RETURN_IF_ERROR(
      co_await AddAll(store, options, options.plan_only ? pruned.ids : std::vector<std::string>(),
                      &references, &pending_micros));
  KeepBackupsWithoutKey(options, &references, &pruned);
  if (!references.prefixes.empty() && pending_micros < options.before_micros)
    pruned.notes.push_back(
        base::StrCat("note: a backup of ", ShowTime(pending_micros),
                     " has not ended, or has failed. The files that it needs stay for ",
                     kAbandonedAfterMicros / kMicrosPerDay, " days"));
  for (const StoredObject& object : objects) {
    if (IsOurDataKey(object.key) && !references.Has(object.key))
      THOLOS_CO_RETURN_IF_ERROR(co_await RemoveObject(store, object, options, &pruned));
  }
  // A policy may not allow this. Such parts are in no backup, and the next prune tries again.
  for (const MultipartUpload& upload : uploads) {
    if (!options.plan_only && IsOurDataKey(upload.key) && !references.IsPending(upload.key))
      (co_await store.AbortParts(upload)).IgnoreError();
  }
  THOLOS_CO_RETURN_IF_ERROR(
      co_await PruneLogs(store, options, references, pending_micros, &pruned));
  co_return pruned;
}

// The keys that other markers list do not count: their writers may not have checked them yet.
Task<absl::StatusOr<std::set<std::string>>> SafeToReuse(Store& store, std::set<std::string> keys) {
  if (keys.empty()) co_return keys;
  ObjectReferences references;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto markers, co_await store.List(kPendingPrefix));
  for (const StoredObject& marker : markers)
    if (const auto attempt = ParsePendingKey(marker.key))
      references.prefixes.insert(attempt->second);
  THOLOS_CO_RETURN_IF_ERROR(co_await AddManifests(store, {}, /*must_know_all=*/false, &references));
  std::erase_if(keys, [&references](const std::string& key) { return !references.Has(key); });
  co_return keys;
}

}  // namespace tholos::backup
