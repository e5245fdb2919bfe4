// TrialWrite: a real write on each shard, which shows whether the node can store those of its clients. Shard 0 only.
//
// It goes through the memory budget, the commit log and a memtable, into a table of the node's own. A small write could still fit where
// the next large one fails, so each shard must also have its next commit log segment.
#pragma once

#include <string>
#include <vector>

#include "base/job_runner.h"
#include "node/health/context.h"

namespace tholos::node {

struct TrialVerdict {
  ring::NodeId id;
  std::string failure;  // empty: all was written
  static auto Fields(auto& m) { return std::tie(m.id, m.failure); }
};

class TrialWrite {
 public:
  explicit TrialWrite(const HealthContext& context);
  void Start(base::JobRunner& jobs) { jobs_ = &jobs; }

  // It takes as long as the disk does.
  base::Task<absl::Status> Run();
  // The verdicts of these nodes, which may include this one, within a few seconds.
  base::Task<ResponsesByNode<TrialVerdict>> Ask(std::vector<ring::NodeId> nodes);

 private:
  base::Task<TrialVerdict> Verdict();
  base::Task<void> RunShared();
  base::Task<absl::StatusOr<std::string>> Respond();

  const HealthContext& context_;
  base::JobRunner* jobs_ = nullptr;
  // Those who ask share one trial, so that a disk that hangs holds no more.
  bool is_running_ = false;
  base::Event ended_;  // pulsed
  absl::Status outcome_;
};

}  // namespace tholos::node
