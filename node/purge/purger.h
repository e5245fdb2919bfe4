// Purger: removes deleted, overwritten, expired and dropped values from the live files of all nodes (steps.h).
//
// The coordinator keeps nothing. Each poll asks all nodes for the first step, which begins it where it has not begun, and for the next one
// only if all have finished. A node remembers its finished steps until it restarts, so any node can resume a purge by its id.
// Shard 0 only.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "base/async/semaphore.h"
#include "node/purge/reports.h"
#include "node/purge/steps.h"

namespace tholos::node {

struct PurgeRequest {
  int64_t id = 0;  // The wall time of its start, in microseconds. 0 begins a new one.
  std::vector<std::string> names;
  bool dropped = false;  // The names need not exist.
};

struct PurgeStatus {
  int64_t id = 0;
  PurgeStep step = PurgeStep::kDeliver;  // kCount: it is complete.
  size_t nodes = 0;
  std::map<std::string, std::string>
      doing;  // by the address of each node that has not finished the step
  std::vector<PurgeReport::Remains> remains;
};

// The request of kPurgeVerb.
struct PurgeStepRequest {
  int64_t id = 0;
  std::vector<std::string> names;
  uint64_t members_epoch = 0;  // Steps from before a ring change do not count.
  uint8_t step = 0;
  uint64_t epoch = 0;  // The schema is at least that of this epoch.
  static auto Fields(auto& m) { return std::tie(m.id, m.names, m.members_epoch, m.step, m.epoch); }
};

struct PurgeStepReport {
  ring::NodeId id;
  bool done = false;
  std::string doing;
  std::vector<std::string> remains;
  static auto Fields(auto& m) { return std::tie(m.id, m.done, m.doing, m.remains); }
};

class Purger {
 public:
  // Before the transport starts.
  explicit Purger(const PurgeContext& context);
  // Purges the tables that have the option purge_within_seconds, and sweeps the Paxos state.
  void Start();
  // After the storage engine has stopped, which ends a rewrite.
  base::Task<void> Stop() { return erasing_.Stop(); }

  // Returns within a few seconds. After an error, which names the node, the same id goes on where it was.
  base::Task<absl::StatusOr<PurgeStatus>> Poll(PurgeRequest request);
  // As ReadPurgeReports, of the purges that have finished since this node joined.
  base::Task<absl::StatusOr<std::vector<PurgeReport>>> Reports(std::vector<std::string> names,
                                                               size_t count);

 private:
  struct Work {
    PurgeStepRequest request;
    PurgeProgress progress;
    absl::Status status;
    base::Event done;
  };

  absl::Status CheckCluster(const PurgeRequest& request) const;
  base::Task<absl::Status> AskAll(PurgeStepRequest request, PurgeStatus* status);
  base::Task<absl::StatusOr<std::string>> Respond(std::string body);
  base::Task<absl::StatusOr<PurgeStepReport>> Take(PurgeStepRequest request);
  base::Task<absl::Status> Publish(PurgeReport report);
  base::Task<absl::StatusOr<std::string>> Store(std::string body);
  base::Task<void> Run(std::shared_ptr<Work> work);
  base::Task<absl::Status> PurgeByOption(base::Job& job);
  base::Task<absl::Status> SweepPaxosState();

  const PurgeContext context_;
  std::list<std::shared_ptr<Work>> works_;  // the newest first
  base::Semaphore turn_{1};
  base::Semaphore storing_{1};
  std::string published_;  // the last report
  base::Scope erasing_;
  std::map<std::string, int64_t> purged_;  // the id of each table's last purge by its option
  PurgeRequest scheduled_;
};

}  // namespace tholos::node
