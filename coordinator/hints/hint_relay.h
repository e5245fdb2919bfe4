// HintRelay: takes many hints to another datacenter in one message, and to all their replicas there.
//
//   kRelayHints, kRelayedHints   for each hint: count (varint) | the replicas' ids (16 each) | the write (bytes)
//   response                     a status for each replica of each hint (base/errors.h)
//
// The relay stores nothing: the sender keeps a hint until every replica has it. Usable from every shard.
#pragma once

#include <string>
#include <vector>

#include "coordinator/replica_client.h"
#include "replica/service.h"

namespace tholos::coordinator {

struct RelayedHint {
  std::vector<ring::NodeId> replicas;
  replica::WritePtr write;
};
std::string EncodeRelayedHints(const std::vector<RelayedHint>& hints);
// kDataLoss if the bytes are malformed.
absl::StatusOr<std::vector<RelayedHint>> DecodeRelayedHints(std::string_view bytes);

// `hints` outlive the task, and are not empty. The statuses are in the order of the response.
base::Task<absl::StatusOr<std::vector<absl::Status>>> SendHints(
    const ReplicaClient& replicas, ring::NodeId to, rpc::Verb verb,
    const std::vector<RelayedHint>& hints, base::Deadline deadline);

class HintRelay {
 public:
  struct Deps {
    const base::Clock& clock;
    const ReplicaClient& replicas;
    const ring::ClusterStateHolder& cluster;
    const replica::CatchUp& catch_up;
    ring::NodeId self;
  };
  explicit HintRelay(Deps deps) : deps_(deps) {}
  // Before the transport starts.
  void RegisterWith(rpc::Transport& transport, replica::Service& own);

 private:
  // What one replica is to get, and where its statuses go.
  struct Share {
    std::vector<RelayedHint> hints;
    std::vector<absl::Status*> statuses;
  };
  base::Task<absl::StatusOr<std::string>> Answer(rpc::Incoming message);
  base::Task<void> Deliver(ring::NodeId replica, const Share& share, const rpc::Incoming& message);

  const Deps deps_;
  replica::Service* own_ = nullptr;
};

}  // namespace tholos::coordinator
