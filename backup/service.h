// Backups, restores, imports and snapshots of the whole cluster. docs/internals/backups.md explains the design.
//
//   create.h       a backup                    restore.h, sources.h   a restore, an undrop or an import
//   worker.h       a node's side of both       bulk_load.h, pieces.h  how data reaches today's replicas
//   snapshots.h    notes and expiry            log_shipper.h          commit logs, for points in time
//   store.h        directories and S3          repository.h           list, verify and prune
//   reach.h        the times that logs cover   window.h               whether they reach the present
//
// Order in a node: construct, Open, open the engine with snapshots() and shipping(), Attach, start the
// transport and repair, Start. To stop: BeginStop, stop the transport, Stop, stop the engine.
//
// Confined to shard 0.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "backup/create.h"
#include "backup/restore.h"
#include "backup/uploads.h"
#include "backup/window.h"
#include "backup/worker.h"

namespace tholos::backup {

class Service {
 public:
  using JobPtr = std::shared_ptr<Job>;

  struct NewSchedule {
    std::string location;  // Empty: no more backups are scheduled.
    absl::Duration every;
    absl::Duration keep;
    absl::Duration log_every;    // Zero: the commit logs are not shipped.
    bool same_location = false;  // It is refused if it has lost its contents.
  };

  explicit Service(std::unique_ptr<Context> context);

  Task<absl::Status> Open() { return shipper_.Open(); }
  Snapshots& snapshots() { return snapshots_; }
  Uploads& uploads() { return uploads_; }
  storage::LogShipping& shipping() { return shipper_.shipping(); }
  const std::string& log_shipping_error() const { return shipper_.last_error(); }
  const std::string& window_error() const { return context_->window_error; }
  void Attach(storage::Engine& engine, replica::RangeFetcher& fetcher,
              std::function<void()> request_cleanup, RestoreRoles restore_roles,
              coordinator::ClusterCoordinator& coordinator, EnterRows enter_rows);
  Task<void> Start();
  void BeginStop();
  Task<void> Stop();

  // These return the job with this id if there is one. An empty location is the schedule's.
  absl::StatusOr<JobPtr> StartBackup(base::Uuid id, BackupRequest request);
  absl::StatusOr<JobPtr> StartRestore(base::Uuid id, RestoreRequest request);
  // Imports an upload. The request has no location.
  absl::StatusOr<JobPtr> StartImport(base::Uuid id, base::Uuid upload, RestoreRequest request);
  // `ttl` zero: the snapshot stays.
  absl::StatusOr<JobPtr> StartSnapshot(base::Uuid id, std::vector<std::string> names,
                                       std::string name, absl::Duration ttl);
  absl::StatusOr<JobPtr> StartSnapshotRemoval(base::Uuid id, std::vector<std::string> names,
                                              std::string name);
  // Those that run here, and the last ones that have ended.
  const std::deque<JobPtr>& jobs() const { return jobs_; }
  // Ends the jobs of all nodes that are up, and drops all staging tables.
  Task<absl::Status> Cancel();

  Task<absl::Status> SetSchedule(NewSchedule wanted);

 private:
  absl::StatusOr<JobPtr> StartJob(base::Uuid id, std::string what,
                                  std::function<Task<absl::Status>(Job&)> run);
  Task<void> RunJob(JobPtr job, std::function<Task<absl::Status>(Job&)> run);
  void StopJobs();
  Task<absl::Status> RunImport(Job& job, base::Uuid upload, RestoreRequest request);
  absl::StatusOr<std::string> LocationOrScheduled(const std::string& location) const;
  Task<absl::Status> RemoveClusterSnapshot(Job& job, FindStep step);

  // scheduler.cc
  struct Attempts;
  struct WindowWatch;
  void StartSchedule();
  Task<absl::Status> RunSchedule(Attempts& attempts, base::Job& step);
  Task<void> WatchWindow(WindowWatch& watch);
  Task<WindowCheck> CheckWindowOrAsk();
  ring::NodeId SchedulingNode() const;
  Task<absl::Status> BackUpAndPrune(Job& job, Schedule schedule);

  const std::unique_ptr<Context> context_;
  Snapshots snapshots_;
  LogShipper shipper_;
  Worker worker_;
  base::Counter& failures_;
  std::deque<JobPtr> jobs_;
  Uploads uploads_{*context_};
  base::MonotonicTime started_;
  std::atomic<bool> stop_checks_ = false;
  // The last check of the window wants a backup after the one with this id.
  std::optional<std::string> gap_after_;
};

}  // namespace tholos::backup
