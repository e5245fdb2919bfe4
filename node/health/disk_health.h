// DiskHealth: reports the node's verdict on itself. It follows from the outcomes of its work (OutcomeJudge), and from a durable write to
// each of its disks every second (DiskJudge). Shard 0 only.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/async/event.h"
#include "node/health/context.h"
#include "node/health/disk_judge.h"
#include "node/health/outcome_judge.h"
#include "node/health/readiness.h"
#include "node/health/trial_write.h"

namespace tholos::node {

class DiskHealth {
 public:
  DiskHealth(const HealthContext& context, TrialWrite& trial, Readiness& readiness);
  void Start(base::JobRunner& jobs);
  base::Task<void> Stop();

 private:
  struct ProbeFile {
    std::string path;
    std::unique_ptr<base::File> file;  // It has no name any more. Null after an error.
    bool has_failed = false;
  };

  void Tick();
  void Judge();
  base::Task<void> FindDisks();
  base::Task<void> Probe();
  base::Task<void> TryWrite();
  base::Task<DiskJudge::Outcome> WriteTo(ProbeFile& disk);
  DiskJudge::Surroundings LookAround() const;
  void Report();

  const HealthContext& context_;
  TrialWrite& trial_;
  Readiness& readiness_;
  OutcomeJudge outcomes_;
  absl::Status rejection_;  // of the last trial
  DiskJudge judge_;
  std::vector<ProbeFile> disks_;
  std::string culprit_;  // the last error, or the file that is being written
  gossip::HealthNotice reported_;
  base::Scope probes_;
  bool restarts_ = false;
  base::MonotonicTime next_hand_over_;
  base::Gauge& state_;
  base::Gauge& withdrawn_;
  base::Gauge& sync_microseconds_;
};

}  // namespace tholos::node
