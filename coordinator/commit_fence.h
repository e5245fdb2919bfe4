// CommitFence: holds back what writes several partitions as one, while a backup makes its cut (backup/commit_pause.h).
//
// Logged batches, transactions and replays of the batchlog have a Pass from before their first write until after their last.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "base/async/event.h"
#include "base/async/task.h"
#include "base/clock.h"

namespace tholos::coordinator {

// Confined to its shard.
class CommitFence {
 public:
  explicit CommitFence(const base::Clock& clock) : clock_(clock) {}

  struct Leave {
    void operator()(CommitFence* fence) const;
  };
  using Pass = std::unique_ptr<CommitFence, Leave>;
  // Null while the fence is closed.
  Pass TryEnter();
  // Waits while it is closed. kOverloaded at the deadline: nothing was applied.
  base::Task<absl::StatusOr<Pass>> Enter(base::Deadline deadline);

  // Closes it under this name, until Open or `lease_end`, and waits until all passes are gone. False: they are not gone by then.
  base::Task<bool> Close(std::string name, base::Deadline lease_end);
  // Returns whether it has been closed under this name all the time.
  bool Open(const std::string& name);

 private:
  const base::Clock& clock_;
  std::map<std::string, base::Deadline> leases_;
  uint64_t passes_ = 0;
  base::Event opened_;
  base::Event drained_;
};

}  // namespace tholos::coordinator
