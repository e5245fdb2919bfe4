// Pieces: a node's side of a bulk load (bulk_load.h). Confined to shard 0.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "backup/log_shipper.h"
#include "backup/peers.h"
#include "base/async/semaphore.h"

namespace tholos::backup {

class Pieces {
 public:
  Pieces(Context& context, Peers& peers, LogShipper& shipper)
      : context_(context), peers_(peers), shipper_(shipper) {}

  // Merges what the files have of their tokens into new SSTables of the table, in the work directory.
  // Nothing is purged. kNotFound and kDataLoss name a source file.
  Task<absl::StatusOr<std::vector<SourceFile>>> Cut(CutStep step, const std::atomic<bool>& stop);
  // Adds a piece to this node's table, durably. OK also means that the ring is still the planned one, so
  // every later stream from this node has the piece.
  Task<absl::Status> Take(TakeStep step, const std::atomic<bool>& stop);
  Task<absl::Status> Forget(std::string piece);
  // Removes the pieces whose coordinators have not come back for them.
  Task<void> ForgetAbandoned();

 private:
  Task<absl::Status> Fetch(SourceFile file, data::TableId table, std::string directory,
                           const std::atomic<bool>& stop);

  Context& context_;
  Peers& peers_;
  LogShipper& shipper_;
  base::Semaphore cutting_{2};
  base::Semaphore taking_{2};
  std::map<std::string, base::MonotonicTime> cut_at_;
};

}  // namespace tholos::backup
