// Makes the snapshots of all nodes one cut, which has each logged batch and each transaction whole or not at all.
//
//   1  kPauseCommits      Each node lets the batches and transactions that it coordinates end, and holds new ones back.
//   2  kCompleteBatchlog  Each completes those that have failed halfway or lost their coordinator.
//   3  kSnapshotInPause   Each freezes its memtables (Engine::SnapshotTogether), and kAwaitCut returns.
//   4  kResumeCommits     Each confirms that its pause has lasted until now. The flushes of step 3 go on.
//
// So the pause takes four round trips and no flush. Other writes, and reads, never wait. A node resumes by itself when its lease ends,
// and the snapshots are then taken again. It takes none after its pause, because a restore could not tell that from the others.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "backup/peers.h"

namespace tholos::backup {

struct PausedSnapshots {
  std::vector<absl::StatusOr<std::string>> answers;  // to step 3; none, if it has not come to that
  // kAborted: a lease has ended, or a node has failed, so a further attempt may succeed. After any error the snapshots are no cut.
  absl::Status cut;
};
// Runs these steps on `nodes`.
Task<PausedSnapshots> SnapshotInPause(Peers& peers, Job& job, std::vector<ring::NodeId> nodes,
                                      PauseStep pause, SnapshotStep snapshot);

// A node's part. Confined to shard 0.
class CommitPauses {
 public:
  explicit CommitPauses(Context& context) : context_(context) {}

  Task<absl::Status> Run(Step step, PauseStep pause);
  // The snapshots of this pause get no later write, or have failed. kAborted: the pause has ended before.
  absl::Status NoteCut(const std::string& pause);

 private:
  struct Pause {
    base::Deadline lease_end;
    base::Event cut;
  };

  Context& context_;
  std::map<std::string, std::shared_ptr<Pause>> pauses_;
};

}  // namespace tholos::backup
