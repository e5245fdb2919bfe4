// The operator's backups and restores. They run beside all episodes, and so under all their faults.
//
// A backup, a snapshot of the cluster and a point in time each stand for a read that took place then. One
// table at a time is restored under the name `copy`, and the next audit has the model judge its rows as
// the answer to that read.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "proto/tholos/v1/admin.pb.h"
#include "tests/sim/year/tables.h"

namespace tholos::sim::year {

class Backups {
 public:
  Backups(World& world, Tables& tables) : world_(world), tables_(tables) {}

  // Switches the schedule and log shipping on.
  Task<void> SetUp();
  // One step of the operator, which takes about a second at most.
  Task<void> Step();
  // Checks and drops the copy if its restore has ended. The cluster is at rest.
  Task<void> Audit();
  // With no faults left, the last jobs must end, and a new backup must be restored.
  Task<void> Finish();

 private:
  struct Moment {
    v1::RestoreTablesRequest restore;  // its source
    Span span;
  };
  struct Job {
    std::string command;
    std::function<Task<absl::Status>(node::Node&, v1::BackupJob&)> start;
    std::function<void(const v1::BackupJob&)> on_success;
    int node = 0;
    bool may_fail = true;
    int polled_node = -1;
    NodeSet unreachable = 0;  // These were down or cut off from that node while it ran the job.
  };
  struct Copy {
    std::string table;
    Moment moment;
    Micros began = 0;
  };

  void BeginBackup();
  void BeginSnapshot();
  void BeginRestore(Moment moment);
  Task<std::optional<Moment>> AnyPointInTime();
  Task<void> Poll();
  Task<void> AwaitJob();
  Task<void> CheckCopy(int n, Level level);

  World& world_;
  Tables& tables_;
  std::vector<Moment> moments_;
  std::optional<Job> job_;
  std::optional<Copy> copy_;  // It is restored, and not checked yet.
};

}  // namespace tholos::sim::year
