// InForce: brings the newest metadata into force on this node.
//
//   MetadataLog ──> storage makes or drops tables, on every shard ──> ClusterState: requests see it
//                                                                 └─> the epoch that messages carry
//
// What could not be installed (a full disk) is tried again until it can; the node meanwhile goes by
// the last value that was, and says so with the epoch in its messages. Values that come meanwhile are
// taken together. Shard 0 only, but for Wait.
#pragma once

#include <functional>
#include <utility>

#include "base/async/event.h"
#include "base/async/task.h"
#include "base/executor.h"
#include "base/job_runner.h"
#include "base/log.h"
#include "base/seeded_bugs.h"
#include "cluster/metadata.h"
#include "cluster/state_publisher.h"

namespace tholos::cluster {

class InForce {
 public:
  // Puts a schema in force in storage; returns when every shard has it. Never called twice at a time.
  using Install = std::function<base::Task<absl::Status>(data::Schema::Ptr)>;
  // Makes storage fit for a value before it comes into force (RangeCleanup::Prepare).
  using Prepare =
      std::function<base::Task<absl::Status>(Metadata::Ptr next, std::function<void()> suspend)>;
  // Told of every epoch that has come into force.
  using Observer = std::function<void(uint64_t epoch)>;

  // `now` is installed already.
  InForce(base::Executor& executor, base::Metrics& metrics, base::Log& log,
          StatePublisher& publisher, Metadata::Ptr now, Install install,
          const base::SeededBugs& faults = base::kNoSeededBugs);
  void Observe(Observer observer) { observers_.push_back(std::move(observer)); }
  void SetPrepare(Prepare prepare) { prepare_ = std::move(prepare); }
  void Start();
  base::Task<void> Stop();

  // `next` is newer than what came before.
  void Take(Metadata::Ptr next);
  const Metadata::Ptr& metadata() const { return now_; }

  // OK once this epoch, or a later one, is in force. kDeadlineExceeded says why it is not, if that is
  // known. From any shard.
  base::Task<absl::Status> Wait(uint64_t epoch, base::Deadline deadline);

 private:
  base::Task<absl::Status> InstallNewest(base::Job& job);
  base::Task<absl::Status> WaitHere(uint64_t epoch, base::Deadline deadline);

  base::Executor& executor_;
  StatePublisher& publisher_;
  const Install install_;
  Prepare prepare_;
  const base::SeededBugs& faults_;
  Metadata::Ptr now_;
  Metadata::Ptr newest_;
  absl::Status failure_;  // of the last installation
  std::vector<Observer> observers_;
  base::Event taken_;    // newest_ is newer than now_
  base::Event changed_;  // pulsed when now_ or failure_ changed
  base::JobRunner jobs_;
};

}  // namespace tholos::cluster
