#include "backup/service.h"

#include <algorithm>
#include <utility>

#include "backup/bulk_load.h"
#include "backup/coverage.h"
#include "backup/text.h"
#include "base/status_macros.h"
#include "base/words.h"
#include "data/schema/staging.h"
#include "rpc/verbs/backup.h"
#include "sstable/format.h"
#include "storage/directories.h"

namespace tholos::backup {
namespace {

constexpr size_t kRunningJobsMax = 8;
constexpr size_t kJobsKept = 64;

bool IsRunning(const Service::JobPtr& job) { return !job->done.is_set(); }

absl::Status CheckSnapshotName(const std::string& name) {
  if (name.starts_with(kBackupSnapshotPrefix) || name.starts_with("auto-"))
    return absl::InvalidArgumentError(
        "names that begin with auto- or tholos-backup- are for automatic snapshots");
  return storage::CheckFileName(name, "a snapshot");
}

// All nodes get the expiry from this node's clock. After a step, gossip must first tell whether that clock is wrong.
Task<absl::Status> SnapshotWithTtl(Context& context, const Snapshots& snapshots, Peers& peers,
                                   Job& job, std::vector<std::string> names, std::string name,
                                   absl::Duration ttl) {
  const bool expires = ttl != absl::ZeroDuration();
  if (expires && context.clock_guard.InDoubt()) {
    job.phase = "waiting, because the clock has just jumped";
    if (!co_await context.runner.Sleep(ClockGuard::kDoubt))
      co_return absl::UnavailableError("the node is stopping");
  }
  co_return co_await SnapshotCluster(context, peers, job, std::move(names), std::move(name),
                                     expires ? snapshots.ExpiryAfter(ttl) : 0);
}

}  // namespace

Service::Service(std::unique_ptr<Context> context)
    : context_(std::move(context)),
      snapshots_(*context_),
      shipper_(*context_),
      worker_(*context_, snapshots_, shipper_, [this] { StopJobs(); }),
      failures_(context_->metrics.AddCounter(
          "tholos_backup_failures_total", "Backups that this node coordinated and that failed")) {}

void Service::Attach(storage::Engine& engine, replica::RangeFetcher& fetcher,
                     std::function<void()> request_cleanup, RestoreRoles restore_roles,
                     coordinator::ClusterCoordinator& coordinator, EnterRows enter_rows) {
  context_->enter_rows = std::move(enter_rows);
  context_->coordinator = &coordinator;
  context_->restore_roles = std::move(restore_roles);
  context_->engine = &engine;
  context_->fetcher = &fetcher;
  context_->request_cleanup = std::move(request_cleanup);
  context_->transport.Handle(rpc::kBackupVerb, [this](rpc::Incoming message) {
    return worker_.OnMessage(std::move(message));
  });
}

Task<void> Service::Start() {
  context_->WarnIfFailed("remove work files",
                         co_await storage::RemoveTree(context_->fs, context_->WorkDirectory()));
  const auto has_staging = [](const auto& table) { return data::IsStagingName(table->name); };
  if (std::ranges::none_of(context_->cluster.metadata()->schema->tables(), has_staging))
    context_->WarnIfFailed("remove work files", co_await storage::RemoveTree(
                                                    context_->fs, ProgressDirectory(*context_)));
  context_->started = true;
  shipper_.Start();
  worker_.Start();
  snapshots_.Start();
  StartSchedule();
}

void Service::BeginStop() {
  context_->runner.BeginStop();
  stop_checks_ = true;
  shipper_.BeginStop();
  worker_.BeginStop();
  StopJobs();
}

Task<void> Service::Stop() {
  co_await context_->runner.Stop();
  if (context_->started) co_await shipper_.ShipTheRest();
}

// Jobs -------------------------------------------------------------------------------------------

void Service::StopJobs() {
  for (const JobPtr& job : jobs_) job->stop = true;
}

absl::StatusOr<Service::JobPtr> Service::StartJob(base::Uuid id, std::string what,
                                                  std::function<Task<absl::Status>(Job&)> run) {
  if (const auto known = std::ranges::find(jobs_, id, &Job::id); known != jobs_.end())
    return *known;
  if (!context_->started || context_->runner.stopping())
    return absl::UnavailableError("the node is starting or stopping");
  if (static_cast<size_t>(std::ranges::count_if(jobs_, IsRunning)) >= kRunningJobsMax)
    return absl::FailedPreconditionError(
        base::StrCat("this node runs ", kRunningJobsMax, " backups and restores already"));
  if (jobs_.size() >= kJobsKept) jobs_.erase(std::ranges::find_if_not(jobs_, IsRunning));
  JobPtr job = jobs_.emplace_back(std::make_shared<Job>());
  job->id = id;
  job->what = std::move(what);
  const base::OwnerScope scope(base::WorkOwner::Maintenance());
  context_->runner.scope().Spawn(RunJob(job, std::move(run)));
  return job;
}

Task<void> Service::RunJob(JobPtr job, std::function<Task<absl::Status>(Job&)> run) {
  job->status = co_await run(*job);
  if (context_->runner.stopping() && !job->status.ok()) {
    job->status = absl::UnavailableError("the node is stopping");
  } else if (!job->status.ok()) {
    // Only a job that is interrupted ends with kUnavailable, which tells its client to start it again.
    if (absl::IsUnavailable(job->status))
      job->status = absl::FailedPreconditionError(job->status.message());
    if (job->what == "backup") failures_.Add();
    context_->log.Error("backup",
                        base::StrCat("the ", job->what, " has failed: ", job->status.message()));
  }
  for (const std::string& line : job->lines)
    if (job->what != "plan") context_->log.Info("backup", line);
  job->done.Set();
}

absl::StatusOr<std::string> Service::LocationOrScheduled(const std::string& location) const {
  if (!location.empty()) return CheckLocation(location);
  const Schedule schedule = Schedule::Of(*context_->cluster.metadata());
  if (!schedule.location.empty()) return schedule.location;
  return absl::InvalidArgumentError(
      "the cluster has no backup schedule, so the command needs --location");
}

absl::StatusOr<Service::JobPtr> Service::StartBackup(base::Uuid id, BackupRequest request) {
  THOLOS_ASSIGN_OR_RETURN(request.location, LocationOrScheduled(request.location));
  return StartJob(id, "backup", [this, request](Job& job) {
    return CreateBackup(*context_, worker_.peers(), job, request);
  });
}

absl::StatusOr<Service::JobPtr> Service::StartRestore(base::Uuid id, RestoreRequest request) {
  THOLOS_RETURN_IF_ERROR(CheckRestoreRequest(request));
  if (request.from == RestoreRequest::From::kSnapshots) request.location.clear();
  if (request.from == RestoreRequest::From::kBackup) {
    THOLOS_ASSIGN_OR_RETURN(request.location, LocationOrScheduled(request.location));
  }
  const char* what = request.plan_only                                  ? "plan"
                     : request.from == RestoreRequest::From::kDirectory ? "import"
                                                                        : "restore";
  return StartJob(id, what, [this, request](Job& job) {
    return RunRestore(*context_, worker_.peers(), job, request);
  });
}

absl::StatusOr<Service::JobPtr> Service::StartImport(base::Uuid id, base::Uuid upload,
                                                     RestoreRequest request) {
  if (request.from != RestoreRequest::From::kDirectory)
    return absl::InvalidArgumentError("an upload is restored as a directory");
  return StartJob(id, "import", [this, upload, request = std::move(request)](Job& job) {
    return RunImport(job, upload, request);
  });
}

Task<absl::Status> Service::RunImport(Job& job, base::Uuid upload, RestoreRequest request) {
  THOLOS_CO_ASSIGN_OR_RETURN(request.location, uploads_.Take(upload));
  absl::Status status = CheckRestoreRequest(request);
  if (status.ok()) status = co_await RunRestore(*context_, worker_.peers(), job, request);
  co_await uploads_.Remove(upload);
  co_return status;
}

absl::StatusOr<Service::JobPtr> Service::StartSnapshot(base::Uuid id,
                                                       std::vector<std::string> names,
                                                       std::string name, absl::Duration ttl) {
  THOLOS_RETURN_IF_ERROR(CheckSnapshotName(name));
  return StartJob(id, "snapshot", [=, this](Job& job) {
    return SnapshotWithTtl(*context_, snapshots_, worker_.peers(), job, names, name, ttl);
  });
}

absl::StatusOr<Service::JobPtr> Service::StartSnapshotRemoval(base::Uuid id,
                                                              std::vector<std::string> names,
                                                              std::string name) {
  return StartJob(id, "removal",
                  [=, this](Job& job) { return RemoveClusterSnapshot(job, {names, name}); });
}

Task<absl::Status> Service::RemoveClusterSnapshot(Job& job, FindStep step) {
  std::vector<ring::NodeId> nodes;
  for (const auto& [node, member] : context_->cluster.metadata()->members) nodes.push_back(node);
  size_t removed = 0;
  absl::Status status;
  for (const auto& answer :
       co_await worker_.peers().RunOnAll(nodes, Step::kRemoveSnapshot, EncodeRecord(step), job)) {
    removed += answer.ok() ? 1 : 0;
    if (!absl::IsNotFound(answer.status())) status.Update(answer.status());
  }
  if (removed == 0 && status.ok())
    co_return absl::NotFoundError("no node has a snapshot " + step.snapshot + " of these tables");
  job.Say(base::StrCat("Snapshot ", step.snapshot, " was removed from ",
                       base::Counted(removed, "node")));
  co_return status;
}

Task<absl::Status> Service::Cancel() {
  const absl::Status told =
      co_await worker_.peers().Demand(worker_.peers().LiveMembers(), Step::kCancel, "");
  const auto drop = [](data::Schema schema, int64_t now) -> absl::StatusOr<data::Schema> {
    for (const auto& table : schema.tables()) {
      if (!data::IsStagingName(table->name)) continue;
      THOLOS_ASSIGN_OR_RETURN(schema, schema.WithoutTable(table->keyspace, table->name, now));
    }
    return schema;
  };
  THOLOS_CO_RETURN_IF_ERROR(
      co_await context_->cluster.schema().Apply(drop, context_->clock.Now() + absl::Seconds(10)));
  co_return told.ok() ? told : absl::AbortedError("not all jobs are stopping: " + MessageOf(told));
}

}  // namespace tholos::backup
