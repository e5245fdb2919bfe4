// What the parts of this module share. Confined to shard 0, except where noted.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "backup/clock_guard.h"
#include "backup/options.h"
#include "backup/schedule.h"
#include "backup/store.h"
#include "base/async/event.h"
#include "base/job_runner.h"
#include "base/metrics.h"
#include "base/rate_limiter.h"
#include "base/seeded_bugs.h"
#include "cluster/cluster.h"
#include "gossip/skew_view.h"
#include "replica/move_pace.h"
#include "replica/range_fetch.h"
#include "replica/repair_state.h"

namespace tholos::coordinator {
class ClusterCoordinator;
}

namespace tholos::backup {

// Adds what the cluster's roles lack of a backup's, and reports each change. Without a book, those are the staged tables of system_auth.
using RestoreRoles = std::function<Task<absl::Status>(cluster::RoleBook::Ptr saved,
                                                      std::function<void(std::string)> report)>;

// coordinator::ViewUpkeep::EnterRows.
using EnterRows =
    std::function<Task<absl::Status>(data::TableId table, std::vector<data::Partition> rows)>;

struct Context {
  const Options options;
  const base::SeededBugs faults;
  const std::string directory;  // the node's data directory
  const ring::NodeId self;
  const base::Clock& clock;
  base::Random& random;
  base::Executor& executor;
  base::FileSystem& fs;
  base::Log& log;
  base::Metrics& metrics;
  rpc::Transport& transport;
  const gossip::LivenessView& liveness;
  const gossip::SkewView& skew;
  const ring::ClusterStateHolder& ring;
  cluster::Cluster& cluster;
  replica::RepairState& repair;
  storage::DiskBudget& disk;
  base::FileSystem& data_fs;  // for the SSTables of restores and imports

  // These are set by Service::Attach.
  storage::Engine* engine = nullptr;
  replica::RangeFetcher* fetcher = nullptr;
  std::function<void()> request_cleanup = nullptr;
  RestoreRoles restore_roles = nullptr;
  coordinator::ClusterCoordinator* coordinator = nullptr;
  EnterRows enter_rows = nullptr;

  bool started = false;
  base::JobRunner runner{metrics, log};
  base::RateLimiter pace = {};
  base::RateLimiter pace_checks = {};
  std::atomic<uint64_t> bytes_per_second = 0;  // as of the last check
  base::RandomStream names = random.Stream("backup");
  ClockGuard clock_guard{clock, skew};
  std::string window_error = {};  // Why a restore cannot reach the present (window.h).
  std::string last_warning = {};

  // Logs the error of a step that the caller can do without. kNotFound and repetitions are not logged.
  void WarnIfFailed(std::string_view what, const absl::Status& status);

  // This node's wall time, or the cluster's if the node's clock is known to be wrong.
  int64_t NowMicros() const { return clock.WallMicros() - skew.ErrorMicros(); }
  // 16 hexadecimal digits that nobody else has.
  std::string NewName() { return base::StrCat(absl::Hex(names.Next(), absl::kZeroPad16)); }
  // Files of running jobs. A start empties it.
  std::string WorkDirectory() const { return directory + "/backup/work"; }
  std::string AddressOf(const ring::NodeId& node) const;  // from any loop

  // Delays bulk work while writes wait for the disk. From any loop.
  Task<void> YieldToRequests(uint64_t bytes);
  // Its calls wait out an outage for Options::patience. With `brief` they give up much sooner, for a caller that
  // tries again and can tell the operator why it waits. `stop` outlives the store.
  absl::StatusOr<std::unique_ptr<Store>> OpenStore(const std::string& location,
                                                   const std::atomic<bool>& stop,
                                                   bool brief = false) const;
  Task<absl::Status> ChangeSchedule(std::function<void(Schedule&)> change);
  // Data has bypassed the commit log. This only starts the next backup sooner than the scheduler would.
  Task<void> RequestBackup();
};

// An operator's long command, on the node that coordinates it.
struct Job {
  base::Uuid id;
  std::string what;   // "backup", "restore", ...
  std::string phase;  // for people
  uint64_t done_bytes = 0;
  uint64_t total_bytes = 0;
  std::vector<std::string> lines;  // the plan, warnings and the result
  std::string result;              // the id of the backup that was made
  bool partial = false;            // It has left something out, as it was allowed to.
  std::atomic<bool> stop = false;
  base::Event done;
  absl::Status status;  // once it is done

  void Say(std::string line);
  void SayLeftOut(const std::string& what) {
    partial = true;
    Say("warning: " + what);
  }
};

// Whether a step that failed in this way may succeed when it is tried again.
bool MayPass(const absl::Status& error);

// Decides whether a job tries a failed step again.
class Patience {
 public:
  Patience(Context& context, Job& job) : context_(context), job_(job) {}
  // The next error begins a new wait.
  void NoteProgress() { failing_since_.reset(); }
  // Returns OK after a pause, or the error with which the job is to end.
  Task<absl::Status> After(absl::Status error);

 private:
  Context& context_;
  Job& job_;
  std::optional<base::MonotonicTime> failing_since_;
};

}  // namespace tholos::backup
