// PeerFence: a transport that refuses requests for data from nodes of another cluster.
//
// The connection handshake compares only cluster names. Two clusters can have one name, for example
// after a seed lost its disk and founded a new cluster at its old address. They can also have the
// same table ids, because an id is a hash of the table's definition. Without the fence, the new
// cluster would acknowledge the old one's writes and answer its reads.
//
// Each shard checks an address once and then remembers it. That is safe because a node sends data
// only to members that it believes alive. A foreign node can therefore send data here only if it saw
// an earlier process at this address, and so it has held its own address since before this process
// started.
//
// Usable from every shard.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "base/executor.h"
#include "rpc/transport.h"

namespace tholos::cluster {

class PeerFence final : public rpc::Transport {
 public:
  enum class Verdict : uint8_t {
    kOwnCluster,
    kPresumedOwn,  // The request is handled, but the next one is checked again.
    kRefused,
    kMoved,  // This node is at a new address, so the request is meant for the last node there.
  };
  // Runs on shard 0.
  using Check = std::function<base::Task<Verdict>(base::Endpoint from)>;
  // CopyCheck::Admit, on shard 0. It comes before the check, and also guards the metadata log and the progress marks.
  using Admit = std::function<base::Task<absl::Status>(base::Endpoint peer)>;

  // `inner` and `executor` outlive the fence. The fence is destroyed after `inner` has stopped.
  PeerFence(rpc::Transport& inner, base::Executor& executor, Check check, Admit admit);

  void Handle(rpc::Verb verb, rpc::Handler handler) override;

  void OnEpoch(rpc::EpochListener listener) override { inner_.OnEpoch(std::move(listener)); }
  void SetEpoch(uint64_t epoch) override { inner_.SetEpoch(epoch); }
  base::Task<absl::Status> Start() override { return inner_.Start(); }
  base::Task<void> Stop() override { return inner_.Stop(); }
  base::Task<absl::StatusOr<std::string>> Call(rpc::Outgoing message,
                                               base::Deadline deadline) override;
  void Ask(const rpc::Question& question, base::Deadline deadline,
           std::shared_ptr<rpc::AnswerSink> sink, uint32_t which) override {
    inner_.Ask(question, deadline, std::move(sink), which);
  }
  void Send(rpc::Outgoing message) override { inner_.Send(std::move(message)); }
  const base::Endpoint& self() const override { return inner_.self(); }

 private:
  using Addresses = absl::flat_hash_set<base::Endpoint>;

  Addresses& CheckedHere() { return checked_[static_cast<size_t>(executor_.current_shard())]; }
  base::Task<absl::StatusOr<std::string>> CheckAndHandle(const rpc::Handler& handler,
                                                         rpc::Incoming incoming);
  base::Task<absl::Status> AdmitOnShardZero(base::Endpoint peer);
  base::Task<absl::StatusOr<std::string>> AdmitAndHandle(const rpc::Handler& handler,
                                                         rpc::Incoming incoming);
  base::Task<absl::StatusOr<std::string>> AdmitAndCall(rpc::Outgoing message,
                                                       base::Deadline deadline);

  rpc::Transport& inner_;
  base::Executor& executor_;
  const Check check_;
  const Admit admit_;
  std::vector<Addresses> checked_;  // Each shard has its own set.
};

}  // namespace tholos::cluster
