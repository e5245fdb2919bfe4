#include "backup/create.h"

#include <algorithm>
#include <map>
#include <utility>

#include "backup/cluster_snapshot.h"
#include "backup/location.h"
#include "backup/log_index.h"
#include "backup/open_transactions.h"
#include "backup/repository.h"
#include "backup/text.h"
#include "base/status_macros.h"
#include "base/words.h"
#include "encryption/keyring.h"

namespace tholos::backup {
namespace {

// One attempt at a backup. The steps are those of prune.cc.
class BackupAttempt {
 public:
  BackupAttempt(Context& context, Peers& peers, Job& job, const BackupRequest& request,
                Store& store)
      : context_(context),
        peers_(peers),
        job_(job),
        request_(request),
        store_(store),
        attempt_(TagOf(job) + context.NewName().substr(8)),
        marker_(PendingKey(context.NowMicros(), attempt_)),
        snapshot_name_(base::StrCat(kBackupSnapshotPrefix, attempt_)),
        snapshot_(context, peers, job, snapshot_name_) {}

  static std::string TagOf(const Job& job) { return job.id.ToString().substr(0, 8); }

  Task<absl::StatusOr<BackupManifest>> Run() {
    auto manifest = co_await RunSteps();
    co_await snapshot_.Remove({});
    co_return manifest;
  }

 private:
  Task<absl::StatusOr<BackupManifest>> RunSteps() {
    job_.phase = "taking snapshots";
    const Schedule schedule = Schedule::Of(*context_.cluster.metadata());
    THOLOS_CO_RETURN_IF_ERROR(co_await InspectLocation(schedule));
    LogIndex shipped;
    if (!log_stream_.IsNil()) {
      THOLOS_CO_ASSIGN_OR_RETURN(shipped, co_await ReadLogIndex(store_, log_stream_));
    }
    THOLOS_CO_RETURN_IF_ERROR(
        co_await snapshot_.Take(request_.names, request_.partial, 0, !log_stream_.IsNil()));
    if (context_.clock_guard.InDoubt() || SeemsOlderThan(shipped)) {
      if (!log_stream_.IsNil())
        job_.Say(
            "warning: a clock has jumped, so `restore --at` cannot add shipped logs to this "
            "backup");
      log_stream_ = {};
    }
    if (!request_.partial) THOLOS_CO_RETURN_IF_ERROR(snapshot_.CheckCoverage());
    job_.phase = "sending files";
    THOLOS_CO_RETURN_IF_ERROR(co_await FindReusable());
    THOLOS_CO_RETURN_IF_ERROR(co_await Upload());
    THOLOS_CO_RETURN_IF_ERROR(co_await CheckAllIsEncrypted());
    if (snapshot_.may_have_transactions) co_await ShipLogs();
    const absl::Status covered = snapshot_.CheckCoverage();
    if (job_.stop) co_return absl::CancelledError("the backup was stopped");
    if (!covered.ok() && (!request_.partial || snapshot_.results.empty())) co_return covered;
    BackupManifest manifest = MakeManifest();
    manifest.partial = !covered.ok();
    THOLOS_CO_RETURN_IF_ERROR(co_await Commit(manifest));
    for (const auto& [node, why] : snapshot_.absent)
      job_.Say((snapshot_.results.contains(node) ? "note: one node does not count as a replica: "
                                                 : "note: one node's files are left out: ") +
               MessageOf(why));
    if (manifest.partial)
      job_.Say("warning: the backup is partial, and may lack acknowledged writes: " +
               MessageOf(covered));
    co_return manifest;
  }

  // Only the logs up to the backup's end make its transactions whole. A restore checks that they are there.
  Task<void> ShipLogs() {
    co_await context_.runner.Sleep(std::min((2 * context_.skew.spread()) + kSkewMeasuringError,
                                            absl::Microseconds(kClockErrorMicros)));
    for (const auto& shipped :
         co_await peers_.RunOnAll(peers_.LiveMembers(), Step::kShipLog, "", job_))
      if (!shipped.ok())
        job_.Say("note: one node cannot ship its log: " + MessageOf(shipped.status()));
  }

  // After the clocks have gone back, logs that were shipped before a snapshot would be replayed on top of it.
  bool SeemsOlderThan(const LogIndex& shipped) const {
    return std::ranges::any_of(shipped.rounds, [this](const LogIndex::Round& round) {
      const auto result = snapshot_.results.find(round.node);
      return result != snapshot_.results.end() && result->second.began_micros < round.to_micros;
    });
  }

  // The marker also identifies the schedule's location under another path. Earlier releases kept it only for logs.
  Task<absl::Status> InspectLocation(Schedule schedule) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto ids, co_await ListBackupIds(store_));
    const absl::Status marked = co_await CheckScheduleMarker(store_, schedule);
    if (marked.ok()) log_stream_ = schedule.log_stream;
    if (MayPass(marked)) co_return marked;
    const bool had_backups = schedule.last_location == request_.location;
    const bool needs_marker =
        schedule.location == request_.location &&
        (had_backups || schedule.scheduled_micros != 0 || !schedule.log_stream.IsNil());
    if (ids.empty() && needs_marker && !marked.ok()) co_return marked;
    if (ids.empty() && had_backups && !marked.ok()) {
      job_.Say(base::StrCat("warning: ", request_.location, " had the backup ", schedule.last_id,
                            ", and has none now. Check that its file system is mounted"));
    } else if (ids.empty()) {
      job_.Say("note: this is the first backup in " + request_.location);
    }
    for (const std::string& id : ids) {
      const auto other = co_await ReadBackup(store_, id);
      // Its key may come back, and then it must count as older. No cluster takes a backup every second.
      if (LacksItsKey(store_, other.status())) {
        sequence_ = std::max<uint64_t>(sequence_, context_.NowMicros() / 1'000'000);
      } else if (MayPass(other.status()) || encryption::IsMissingKey(other.status())) {
        co_return other.status();
      }
      // A damaged manifest is never chosen, so its number does not matter.
      if (other.ok()) sequence_ = std::max(sequence_, other->sequence() + 1);
    }
    co_return absl::OkStatus();
  }

  // The tokens of a copy that go into the backup. Where too few replicas are complete, all that is there does.
  std::vector<SourceFile> FilesOf(const Copy& copy, const TokenSet& uncovered) const {
    const TokenSet wanted =
        replica::Union(copy.note.complete, replica::Common(copy.note.owned, uncovered));
    std::vector<SourceFile> files;
    for (SourceFile file : copy.files) {
      file.tokens = replica::Common(file.tokens, wanted);
      if (!file.tokens.empty()) files.push_back(std::move(file));
    }
    return files;
  }

  Task<absl::Status> FindReusable() {
    std::map<std::string, uint64_t> sizes;
    for (const auto& [node, result] : snapshot_.results)
      for (const Copy& copy : result.copies)
        for (const SourceFile& file : copy.files)
          sizes[file.identity + store_.SSTableSuffix()] = file.bytes;
    THOLOS_CO_ASSIGN_OR_RETURN(const auto objects, co_await store_.List(kDataPrefix));
    PendingBackup pending;
    for (const auto& [key, bytes, archived, encrypted] : objects) {
      const auto size = sizes.find(key.substr(key.rfind('/') + 1));
      const bool allowed = !request_.full || key.starts_with(kDataPrefix + TagOf(job_));
      if (!allowed || encrypted != (store_.encryption() == Store::Encryption::kOn) ||
          size == sizes.end() || size->second != bytes || archived == StoredObject::Archived::kYes)
        continue;
      if (archived == StoredObject::Archived::kNo || (co_await store_.Get(key, 0, 1)).ok())
        pending.keys.push_back(key);
    }
    const std::string marker = EncodeFile(pending);
    THOLOS_CO_RETURN_IF_ERROR(co_await store_.Put(marker_, marker));
    const auto inside =
        co_await IsInDataDirectory(context_, request_.location, marker_, /*with_logs=*/false);
    if (!inside.ok()) {
      context_.WarnIfFailed("remove a marker", co_await store_.Remove(marker_));
      co_return inside.status();
    }
    if (*inside)
      job_.Say(
          "warning: the location is within the node's data directory, and would be lost with it");
    THOLOS_CO_ASSIGN_OR_RETURN(
        const auto safe, co_await SafeToReuse(store_, {pending.keys.begin(), pending.keys.end()}));
    // Of several objects for one file, the last one that was sent is taken: a full backup may have
    // replaced a damaged one.
    for (const std::string& key : safe) reusable_[key.substr(key.rfind('/') + 1)].push_back(key);
    co_return co_await PreferNewest();
  }

  Task<absl::Status> PreferNewest() {
    if (std::ranges::none_of(reusable_, [](const auto& entry) { return entry.second.size() > 1; }))
      co_return absl::OkStatus();
    THOLOS_CO_ASSIGN_OR_RETURN(const auto ids, co_await ListBackupIds(store_));
    for (const std::string& id : ids) {
      const std::string prefix = kDataPrefix + id.substr(id.rfind('-') + 1);
      for (auto& [name, keys] : reusable_)
        std::ranges::stable_partition(
            keys, [&prefix](const std::string& key) { return key.starts_with(prefix); });
    }
    co_return absl::OkStatus();
  }

  std::string KeyOf(const SourceFile& file) const {
    const auto reused = reusable_.find(file.identity + store_.SSTableSuffix());
    return reused != reusable_.end()
               ? reused->second.front()
               : base::StrCat(kDataPrefix, attempt_, "/", file.identity, store_.SSTableSuffix());
  }

  Task<absl::Status> Upload() {
    const TokenSet in_doubt =
        request_.partial ? TokenSet{sstable::TokenInterval::All()} : TokenSet();
    std::vector<ring::NodeId> nodes;
    std::vector<Peers::Answer> uploads;
    job_.done_bytes = job_.total_bytes = 0;
    for (const auto& [node, result] : snapshot_.results) {
      UploadStep step{request_.location, marker_, snapshot_name_, {}};
      for (const Copy& copy : result.copies) {
        for (const SourceFile& file : FilesOf(copy, in_doubt)) {
          if (reusable_.contains(file.identity + store_.SSTableSuffix())) continue;
          step.files.push_back({file.key, KeyOf(file)});
          job_.total_bytes += file.bytes;
        }
      }
      nodes.push_back(node);
      uploads.push_back(peers_.Run(node, Step::kUpload, EncodeRecord(step), job_));
    }
    const auto answers = co_await base::WhenAll(std::move(uploads));
    for (size_t i = 0; i < nodes.size(); ++i) {
      const absl::Status& status = answers[i].status();
      // A node with wrong settings must not be left out of every backup unnoticed.
      if (!status.ok() && !MayPass(status) && !absl::IsNotFound(status) &&
          !absl::IsDataLoss(status))
        co_return status;
      snapshot_.LeaveOut(nodes[i], status);
    }
    co_return absl::OkStatus();
  }

  // A node of release 0.6 without a key does not know that the cluster encrypts.
  Task<absl::Status> CheckAllIsEncrypted() {
    if (store_.encryption() != Store::Encryption::kOn) co_return absl::OkStatus();
    THOLOS_CO_ASSIGN_OR_RETURN(const auto sent, co_await store_.List(kDataPrefix + attempt_ + "/"));
    const auto is_plain = [](const StoredObject& each) {
      return !each.encrypted && each.key.ends_with(".sst");
    };
    if (std::ranges::none_of(sent, is_plain)) co_return absl::OkStatus();
    for (const StoredObject& each : sent)
      if (is_plain(each)) THOLOS_CO_RETURN_IF_ERROR((co_await store_.Erase(each.key)).status());
    co_return absl::FailedPreconditionError(
        "some nodes lack the setting master_key, and cannot encrypt their files");
  }

  BackupManifest MakeManifest() const {
    const std::string time = absl::FormatTime(
        "%Y%m%dT%H%M%E3SZ", absl::FromUnixMicros(snapshot_.began_micros), absl::UTCTimeZone());
    BackupManifest manifest{.id = base::StrCat(time, "-", TagOf(job_)),
                            .began_micros = snapshot_.began_micros,
                            .ended_micros = snapshot_.ended_micros,
                            .names = request_.names,
                            .scheduled = request_.scheduled,
                            .log_stream = log_stream_,
                            .sent_bytes = job_.done_bytes};
    manifest.SetMetadata(*snapshot_.metadata);
    ManifestExtension extension{.sequence = sequence_};
    for (size_t i = 0; i < snapshot_.tables.size(); ++i) {
      TableBackup& table = manifest.tables.emplace_back(TableBackup{snapshot_.tables[i]->id, {}});
      const TokenSet uncovered = snapshot_.Uncovered(i);
      TokenSet taken;
      for (const auto& [node, result] : snapshot_.results) {
        extension.replicas.push_back(
            {table.id, node,
             snapshot_.absent.contains(node) ? TokenSet() : result.copies[i].note.complete});
        for (SourceFile& file : FilesOf(result.copies[i], uncovered)) {
          ++extension.replicas.back().files;
          if (context_.faults.Has("one_copy_restored"))
            file.tokens = replica::Minus(file.tokens, taken);
          file.key = KeyOf(file);
          file.node = {};
          table.files.push_back(std::move(file));
        }
        if (context_.faults.Has("one_copy_restored"))
          taken = replica::Union(taken, result.copies[i].note.complete);
      }
    }
    for (const auto& [node, result] : snapshot_.results)
      manifest.snapshots.push_back({node, result.began_micros});
    for (const auto& table : snapshot_.new_tables) manifest.tables.push_back({table->id, {}});
    manifest.extension = std::move(extension);
    return manifest;
  }

  Task<absl::Status> CheckMarker() {
    const absl::Status status = (co_await store_.Get(marker_, 0, 1)).status();
    co_return absl::IsNotFound(status)
        ? absl::AbortedError("a prune has taken this attempt for abandoned")
        : status;
  }

  Task<absl::Status> Commit(const BackupManifest& manifest) {
    const std::string bytes = EncodeFile(manifest);
    THOLOS_CO_RETURN_IF_ERROR(co_await CheckMarker());
    THOLOS_CO_RETURN_IF_ERROR(co_await store_.Put(kManifestPrefix + manifest.id, bytes));
    const absl::Status marked = co_await CheckMarker();
    if (absl::IsAborted(marked))
      THOLOS_CO_RETURN_IF_ERROR(co_await store_.Remove(kManifestPrefix + manifest.id));
    co_return marked;
  }

  Context& context_;
  Peers& peers_;
  Job& job_;
  const BackupRequest& request_;
  Store& store_;
  const std::string attempt_;
  const std::string marker_;
  const std::string snapshot_name_;
  ClusterSnapshot snapshot_;
  base::Uuid log_stream_;
  uint64_t sequence_ = 1;
  std::map<std::string, std::vector<std::string>>
      reusable_;  // by file name, the preferred key first
};

Task<absl::StatusOr<BackupManifest>> FindOrCreate(Context& context, Peers& peers, Job& job,
                                                  const BackupRequest& request, Store& store) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto ids, co_await ListBackupIds(store));
  for (const std::string& id : ids)
    if (id.ends_with("-" + BackupAttempt::TagOf(job))) co_return co_await ReadBackup(store, id);
  BackupAttempt attempt(context, peers, job, request, store);
  co_return co_await attempt.Run();
}

Task<void> RemoveMarkers(Context& context, Store& store, std::string tag) {
  const auto markers = co_await store.List(kPendingPrefix);
  context.WarnIfFailed("remove a marker", markers.status());
  for (const StoredObject& marker : markers.value_or(std::vector<StoredObject>())) {
    const auto attempt = ParsePendingKey(marker.key);
    if (attempt.has_value() && attempt->second.starts_with(kDataPrefix + tag))
      context.WarnIfFailed("remove a marker", co_await store.Remove(marker.key));
  }
}

}  // namespace

Task<absl::Status> CreateBackup(Context& context, Peers& peers, Job& job, BackupRequest request) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto store,
                             context.OpenStore(request.location, job.stop, /*brief=*/true));
  // A backup must be possible without a majority of the metadata log.
  if (Schedule::Of(*context.cluster.metadata()).cluster_id.IsNil())
    context.WarnIfFailed("give the cluster an id",
                         co_await context.ChangeSchedule([](Schedule&) {}));
  Patience patience(context, job);
  absl::StatusOr<BackupManifest> backup;
  // New files keep coming, so sending some does not prove that an attempt will ever succeed.
  int renewals_left = 16;
  while (!(backup = co_await FindOrCreate(context, peers, job, request, *store)).ok()) {
    if (std::exchange(job.done_bytes, 0) > 0 && renewals_left-- > 0) patience.NoteProgress();
    THOLOS_CO_RETURN_IF_ERROR(co_await patience.After(backup.status()));
  }
  co_await RemoveMarkers(context, *store, BackupAttempt::TagOf(job));
  job.result = backup->id;
  job.Say(base::StrCat(
      "Backup ", backup->id, backup->partial ? " has ended, and is PARTIAL: " : " is complete: ",
      base::Counted(backup->tables.size(), "table"), ", ", ShowBytes(backup->bytes()),
      " on all replicas, ", backup->sent_bytes > backup->bytes() ? "for which " : "of which ",
      ShowBytes(backup->sent_bytes), " were sent to ", request.location));
  if (!request.names.empty() || backup->partial) co_return absl::OkStatus();
  THOLOS_CO_ASSIGN_OR_RETURN(const auto metadata, cluster::Metadata::Decode(backup->metadata));
  const Schedule then = Schedule::Of(metadata);
  const absl::Status recorded = co_await context.ChangeSchedule([&](Schedule& schedule) {
    if (request.scheduled && !then.FollowsRestore(backup->began_micros))
      schedule.scheduled_micros = backup->began_micros;
    if (request.scheduled && schedule.wanted_micros == request.wanted_micros)
      schedule.wanted_micros = 0;
    schedule.last_id = backup->id;
    schedule.last_location = request.location;
    schedule.last_micros = backup->began_micros;
  });
  if (!recorded.ok())
    job.Say("warning: the cluster has not recorded it as its last backup: " + MessageOf(recorded));
  co_return absl::OkStatus();
}

Task<absl::Status> SnapshotCluster(Context& context, Peers& peers, Job& job,
                                   std::vector<std::string> names, std::string snapshot,
                                   int64_t expires_micros) {
  for (const auto& found : co_await peers.RunOnAll(peers.LiveMembers(), Step::kFind,
                                                   EncodeRecord(FindStep{names, snapshot}), job)) {
    if (found.ok() && *found != EncodeRecord(std::vector<Copy>()))
      co_return absl::AlreadyExistsError(
          base::StrCat("a snapshot ", snapshot, " of these tables exists"));
  }
  for (Patience patience(context, job);;) {
    ClusterSnapshot taken(context, peers, job, snapshot);
    absl::Status status = co_await taken.Take(names, /*partial=*/false, expires_micros);
    if (status.ok()) status = taken.CheckCoverage();
    if (!status.ok()) {
      co_await taken.Remove(names);
      if (taken.no_cut.ok()) co_return status;
      THOLOS_CO_RETURN_IF_ERROR(co_await patience.After(status));
      continue;
    }
    for (const auto& [node, why] : taken.absent)
      job.Say("note: one node has no such snapshot: " + MessageOf(why));
    job.Say(base::StrCat("Snapshot ", snapshot, " of ", base::Counted(taken.tables.size(), "table"),
                         " is on ", base::Counted(taken.results.size(), "node")));
    co_return absl::OkStatus();
  }
}

}  // namespace tholos::backup
