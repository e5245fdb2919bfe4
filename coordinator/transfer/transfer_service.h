// The receiving side of kTransfer (transfer_client.h), and a leaving node's answer to "is it done?".
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/executor.h"
#include "coordinator/hints/hint_store.h"
#include "coordinator/transfer/transfer_client.h"
#include "coordinator/write/batchlog.h"
#include "replica/replica.h"

namespace tholos::coordinator {

class TransferService {
 public:
  struct Deps {
    base::Executor& executor;
    const ring::ClusterStateHolder& cluster;
    replica::CatchUp catch_up;
    const TransferClient& client;
    HintStore& hints;
    Batchlog& batchlog;
    RepairNeeds& repairs;
    const base::SeededBugs& faults;
    // Begins to close the native port, and returns whether that is done. It may be null.
    std::function<bool()> drain_drivers;
  };
  explicit TransferService(Deps deps) : deps_(std::move(deps)) {}

  // Before the transport starts.
  void RegisterWith(rpc::Transport& transport);

  // True when this node is leaving and other nodes have all that it held. On shard 0.
  base::Task<bool> Finish();

 private:
  base::Task<absl::StatusOr<std::string>> Handle(rpc::Incoming message);
  base::Task<absl::StatusOr<std::string>> TakeHint(std::string_view body);
  absl::Status TakeRepairNeeds(std::string_view body);
  base::Task<bool> ShardIsEmpty();

  const Deps deps_;
};

}  // namespace tholos::coordinator
