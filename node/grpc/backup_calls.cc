#include "node/grpc/backup_calls.h"

#include <sys/stat.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "backup/service.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/schema/staging.h"
#include "repair/service.h"
#include "sstable/format.h"
#include "storage/directories.h"

namespace tholos::node {
namespace {

using JobPtr = backup::Service::JobPtr;

absl::StatusOr<data::TableSchema> TableOf(Node& node, const std::string& keyspace,
                                          const std::string& name) {
  const auto table = node.cluster()->schema().FindTable(keyspace, name);
  if (table == nullptr)
    return base::InvalidRequest(base::StrCat("there is no table ", keyspace, ".", name));
  return *table;
}

// All zeros if the file is missing.
struct stat StatOf(const std::string& path) {
  struct stat status = {};
  if (stat(path.c_str(), &status) != 0) return {};
  return status;
}

// A snapshot's manifest is written last and never changes, so its modification time is when the snapshot
// was taken. This also holds for the snapshots of earlier releases.
void FillNames(Node& node, const backup::LocalSnapshot& snapshot, v1::SnapshotInfo* out) {
  out->set_keyspace(snapshot.keyspace);
  out->set_table(snapshot.table);
  out->set_name(snapshot.name);
  out->set_created_millis(
      absl::ToUnixMillis(absl::TimeFromTimespec(StatOf(snapshot.path + "/manifest").st_mtim)));
  out->set_expires_millis(node.backup().snapshots().ExpiryOf(snapshot.note) / 1000);
  out->set_dropped(snapshot.dropped);
}

base::Task<void> FillLiveSnapshot(Node& node, data::TableSchema table,
                                  storage::TableSnapshot snapshot, v1::SnapshotInfo* out) {
  if (const auto local = co_await node.backup().snapshots().FindLive(table, snapshot.name);
      local.ok())
    FillNames(node, *local, out);
  out->set_keyspace(table.keyspace);
  out->set_table(table.name);
  out->set_name(snapshot.name);
  out->set_sstables(snapshot.sstables);
  out->set_bytes(snapshot.bytes);
  out->set_own_bytes(snapshot.own_bytes);
}

void FillJob(const backup::Job& job, v1::BackupJob* out) {
  out->set_id(job.id.ToString());
  out->set_what(job.what);
  out->set_done(job.done.is_set());
  out->set_phase(job.phase);
  out->set_done_bytes(std::min(job.done_bytes, job.total_bytes));
  out->set_total_bytes(job.total_bytes);
  for (const std::string& line : job.lines) out->add_lines(line);
  out->set_error(std::string(job.status.message()));
  out->set_interrupted(absl::IsUnavailable(job.status));
  out->set_backup_id(job.result);
}

base::Task<absl::Status> AwaitJob(absl::StatusOr<JobPtr> job, v1::BackupJob& response) {
  if (!job.ok()) co_return job.status();
  (void)co_await (*job)->done.WaitUntil(base::Loop::Current().clock().Now() + absl::Seconds(1));
  FillJob(**job, &response);
  co_return absl::OkStatus();
}

absl::StatusOr<base::Uuid> JobIdOf(const std::string& text) {
  auto id = base::Uuid::Parse(text);
  if (!id.ok()) return absl::InvalidArgumentError("job_id is a UUID of the client's choice");
  return id;
}

template <typename Request>
std::vector<std::string> NamesOf(const Request& request) {
  return {request.names().begin(), request.names().end()};
}

void FillSchedule(const backup::Schedule& schedule, v1::BackupSchedule* out) {
  if (schedule.location.empty()) return;
  out->set_location(schedule.location);
  out->set_every_seconds(static_cast<uint32_t>(schedule.every_seconds));
  out->set_keep_seconds(static_cast<uint32_t>(schedule.keep_seconds));
  out->set_ship_logs_every_seconds(static_cast<uint32_t>(schedule.log_every_seconds));
}

}  // namespace

// One node's snapshots ---------------------------------------------------------------------------

base::Task<absl::Status> RunSnapshot(Node& node, const v1::SnapshotRequest& request,
                                     v1::SnapshotResponse& response) {
  THOLOS_CO_ASSIGN_OR_RETURN(const data::TableSchema table,
                             TableOf(node, request.keyspace(), request.table()));
  const absl::Status complete =
      node.repair().state().CheckComplete(table.id, {sstable::TokenInterval::All()});
  if (!complete.ok()) {
    co_return absl::FailedPreconditionError(
        base::StrCat("the snapshot would be incomplete: ", base::ToStd(complete.message())));
  }
  if (request.name().starts_with(backup::kBackupSnapshotPrefix))
    co_return absl::InvalidArgumentError(
        "names that begin with tholos-backup- are for the snapshots of running backups");
  THOLOS_CO_ASSIGN_OR_RETURN(const auto snapshot,
                             co_await node.engine().Snapshot(table.id, request.name()));
  if (request.ttl_seconds() > 0) {
    const int64_t expiry =
        node.backup().snapshots().ExpiryAfter(absl::Seconds(request.ttl_seconds()));
    THOLOS_CO_RETURN_IF_ERROR(
        co_await node.backup().snapshots().SetExpiry(table, request.name(), expiry));
  }
  co_await FillLiveSnapshot(node, table, snapshot, response.mutable_snapshot());
  co_return absl::OkStatus();
}

base::Task<absl::Status> FillSnapshots(Node& node, v1::ListSnapshotsResponse& response) {
  THOLOS_CO_ASSIGN_OR_RETURN(const auto live, co_await node.engine().ListSnapshots());
  for (const auto& [id, snapshot] : live) {
    const auto table = node.cluster()->schema().FindTable(id);
    // A running backup's snapshot is not for `nodetool clearsnapshot --all`.
    if (table != nullptr && !snapshot.name.starts_with(backup::kBackupSnapshotPrefix))
      co_await FillLiveSnapshot(node, *table, snapshot, response.add_snapshots());
  }
  THOLOS_CO_ASSIGN_OR_RETURN(const auto all, co_await node.backup().snapshots().List());
  for (const backup::LocalSnapshot& snapshot : all) {
    if (!snapshot.dropped || snapshot.name.starts_with(backup::kBackupSnapshotPrefix)) continue;
    v1::SnapshotInfo* out = response.add_snapshots();
    FillNames(node, snapshot, out);
    out->set_sstables(snapshot.manifest.tables.size());
    for (const storage::LiveTable& file : snapshot.manifest.tables)
      out->set_bytes(out->bytes() +
                     StatOf(snapshot.path + "/" + sstable::FileName(file.generation)).st_size);
    out->set_own_bytes(out->bytes());
  }
  co_return absl::OkStatus();
}

// One call removes one snapshot: that of the table that exists, or else the oldest of a dropped one.
base::Task<absl::Status> RunRemoveSnapshot(Node& node, const v1::RemoveSnapshotRequest& request) {
  const auto table = TableOf(node, request.keyspace(), request.table());
  const absl::Status removed =
      table.ok() ? co_await node.engine().RemoveSnapshot(table->id, request.name())
                 : table.status();
  if (table.ok() && !absl::IsNotFound(removed)) co_return removed;
  THOLOS_CO_ASSIGN_OR_RETURN(auto all, co_await node.backup().snapshots().List());
  std::ranges::stable_sort(
      all, {}, [](const backup::LocalSnapshot& each) { return each.note.created_micros; });
  for (const backup::LocalSnapshot& each : all) {
    if (each.dropped && each.keyspace == request.keyspace() && each.table == request.table() &&
        each.name == request.name())
      co_return co_await node.backup().snapshots().Remove(each);
  }
  co_return removed;
}

// Jobs -------------------------------------------------------------------------------------------

base::Task<absl::Status> RunCreateBackup(Node& node, const v1::CreateBackupRequest& request,
                                         v1::BackupJob& response) {
  THOLOS_CO_ASSIGN_OR_RETURN(const base::Uuid id, JobIdOf(request.job_id()));
  co_return co_await AwaitJob(node.backup().StartBackup(id, {request.location(), NamesOf(request),
                                                             request.partial(), request.full()}),
                              response);
}

base::Task<absl::Status> RunRestoreTables(Node& node, const v1::RestoreTablesRequest& request,
                                          v1::BackupJob& response) {
  using Request = v1::RestoreTablesRequest;
  THOLOS_CO_ASSIGN_OR_RETURN(const base::Uuid id, JobIdOf(request.job_id()));
  if (!Request::Source_IsValid(request.source()) || !Request::Mode_IsValid(request.mode()))
    co_return absl::InvalidArgumentError("this release does not know that source or mode");
  if (request.source() == Request::DIRECTORY && request.upload_id().empty() &&
      !request.location().starts_with('/'))
    co_return absl::InvalidArgumentError(
        "the directory of an import is an absolute path on the node");
  backup::RestoreRequest restore{
      .from = static_cast<backup::RestoreRequest::From>(request.source()),
      .location = request.location(),
      .id = request.id(),
      .names = NamesOf(request),
      .as = request.new_name(),
      .mode = static_cast<backup::RestoreRequest::Mode>(request.mode()),
      .roles = request.roles(),
      .partial = request.partial(),
      .plan_only = request.plan_only(),
      .ignore_space = request.ignore_space(),
      .allow_unencrypted = request.allow_unencrypted()};
  if (request.has_at_micros()) restore.at_micros = request.at_micros();
  if (!request.upload_id().empty()) {
    THOLOS_CO_ASSIGN_OR_RETURN(const base::Uuid upload, base::Uuid::Parse(request.upload_id()));
    co_return co_await AwaitJob(node.backup().StartImport(id, upload, std::move(restore)),
                                response);
  }
  co_return co_await AwaitJob(node.backup().StartRestore(id, std::move(restore)), response);
}

base::Task<absl::Status> RunSnapshotCluster(Node& node, const v1::SnapshotClusterRequest& request,
                                            v1::BackupJob& response) {
  THOLOS_CO_ASSIGN_OR_RETURN(const base::Uuid id, JobIdOf(request.job_id()));
  backup::Service& service = node.backup();
  co_return co_await AwaitJob(
      request.remove() ? service.StartSnapshotRemoval(id, NamesOf(request), request.snapshot())
                       : service.StartSnapshot(id, NamesOf(request), request.snapshot(),
                                               absl::Seconds(request.ttl_seconds())),
      response);
}

base::Task<absl::Status> FillBackupJob(Node& node, const v1::GetBackupJobRequest& request,
                                       v1::BackupJob& response) {
  THOLOS_CO_ASSIGN_OR_RETURN(const base::Uuid id, JobIdOf(request.job_id()));
  const auto job = std::ranges::find(node.backup().jobs(), id, &backup::Job::id);
  if (job == node.backup().jobs().end()) co_return absl::NotFoundError("this node has no such job");
  co_return co_await AwaitJob(*job, response);
}

base::Task<absl::Status> RunUpload(Node& node, const v1::UploadRequest& request) {
  THOLOS_CO_ASSIGN_OR_RETURN(const base::Uuid id, base::Uuid::Parse(request.upload_id()));
  co_return co_await node.backup().uploads().Append(id, request.file(), request.bytes_before(),
                                                    request.data());
}

base::Task<absl::Status> RunCancelBackupJobs(Node& node) {
  co_return co_await node.backup().Cancel();
}

base::Task<absl::Status> RunSetBackupSchedule(Node& node, const v1::BackupSchedule& request,
                                              v1::BackupSchedule& response) {
  THOLOS_CO_RETURN_IF_ERROR(co_await node.backup().SetSchedule(
      {request.location(), absl::Seconds(request.every_seconds()),
       absl::Seconds(request.keep_seconds()), absl::Seconds(request.ship_logs_every_seconds()),
       request.same_location()}));
  FillSchedule(backup::Schedule::Of(*node.metadata().metadata()), &response);
  co_return absl::OkStatus();
}

base::Task<absl::Status> FillBackupStatus(Node& node, v1::GetBackupStatusResponse& response) {
  const cluster::Metadata::Ptr metadata = node.metadata().metadata();
  const backup::Schedule schedule = backup::Schedule::Of(*metadata);
  FillSchedule(schedule, response.mutable_schedule());
  response.set_last_id(schedule.last_id);
  response.set_last_location(schedule.last_location);
  if (!schedule.last_id.empty())
    response.set_last_age_seconds(
        std::max<int64_t>(0, base::Loop::Current().clock().WallMicros() - schedule.last_micros) /
        1'000'000);
  response.set_log_shipping_error(node.backup().log_shipping_error());
  response.set_window_error(node.backup().window_error());
  for (const JobPtr& job : node.backup().jobs()) {
    v1::BackupJob* out = response.add_jobs();
    FillJob(*job, out);
    out->clear_lines();
  }
  for (const auto& table : metadata->schema->tables())
    if (data::IsStagingName(table->name))
      response.add_restoring(base::StrCat(table->keyspace, ".", data::FinalName(table->name)));
  co_return absl::OkStatus();
}

std::string DescribeWithoutSecrets(const google::protobuf::Message& request) {
  const auto* location = request.GetDescriptor()->FindFieldByName("location");
  if (location == nullptr ||
      backup::CheckLocation(request.GetReflection()->GetString(request, location)).ok())
    return request.ShortDebugString();
  const std::unique_ptr<google::protobuf::Message> copy(request.New());
  copy->CopyFrom(request);
  copy->GetReflection()->ClearField(copy.get(), location);
  return copy->ShortDebugString();
}

}  // namespace tholos::node
