// StatePublisher: makes the ClusterState that requests use of the metadata in force, which is the same
// on every node at one epoch, and of what gossip says of each node at the moment.
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "cluster/metadata.h"
#include "ring/cluster_state.h"

namespace tholos::cluster {

// What a node says of itself by gossip.
struct Moment {
  bool serving = false;
  uint64_t epoch = 0;  // of the metadata that is in force there; 0: not known
  friend bool operator==(const Moment&, const Moment&) = default;
};
using Moments = std::map<ring::NodeId, Moment>;

struct NodeAddresses {
  base::Endpoint internode;
  base::Endpoint client;
  base::Endpoint native;
  friend bool operator==(const NodeAddresses&, const NodeAddresses&) = default;
};

// Shard 0 only; `holder` is read from every shard.
class StatePublisher {
 public:
  explicit StatePublisher(ring::ClusterStateHolder& holder) : holder_(holder) {}

  void SetMetadata(Metadata::Ptr metadata) {
    metadata_ = std::move(metadata);
    superseded_at_ = 0;
    Publish();
  }
  // The ring changed at this later epoch. Replica holds requests back until the next SetMetadata.
  void Suspend(uint64_t members_epoch) {
    if (std::exchange(superseded_at_, members_epoch) != members_epoch) Publish();
  }
  // These take the place of the metadata's (new_addresses.h).
  void SetNewAddresses(std::map<ring::NodeId, NodeAddresses> addresses) {
    if (addresses == new_addresses_) return;
    new_addresses_ = std::move(addresses);
    Publish();
  }
  // Equal ones publish nothing.
  void SetMoments(Moments moments) {
    if (moments == moments_) return;
    moments_ = std::move(moments);
    Publish();
  }

 private:
  void Publish() {
    std::vector<ring::NodeInfo> nodes = metadata_->Nodes();
    for (ring::NodeInfo& node : nodes) {
      if (const auto moved = new_addresses_.find(node.id); moved != new_addresses_.end()) {
        node.internode = moved->second.internode;
        node.client = moved->second.client;
        node.native = moved->second.native;
      }
      const auto moment = moments_.find(node.id);
      if (moment == moments_.end()) continue;
      node.serving = moment->second.serving;
      node.schema_digest = DigestAt(moment->second.epoch);
    }
    ring::Transition transition = metadata_->Transition();
    if (superseded_at_ != 0) transition.epoch = superseded_at_;
    holder_.Set(ring::ClusterState::Make(metadata_->epoch, std::move(nodes), metadata_->schema,
                                         std::move(transition), holder_.Get().get()));
  }
  // The digest stands for the schema of a node at that epoch. It is this node's if the schema did
  // not change between the two epochs, and otherwise one that no other schema has.
  uint64_t DigestAt(uint64_t epoch) const {
    if (epoch == 0) return 0;
    const uint64_t own = metadata_->schema->digest();
    if (epoch >= metadata_->schema_epoch && epoch <= metadata_->epoch) return own;
    return own ^ (epoch * 0x9E3779B97F4A7C15u);
  }

  ring::ClusterStateHolder& holder_;
  Metadata::Ptr metadata_ = std::make_shared<const Metadata>();
  Moments moments_;
  std::map<ring::NodeId, NodeAddresses> new_addresses_;
  uint64_t superseded_at_ = 0;
};

}  // namespace tholos::cluster
