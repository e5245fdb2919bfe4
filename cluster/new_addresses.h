// NewAddresses: lets a member serve at a new address while the metadata log has no majority to record it.
//
// Messages name only an address, so the node must not take what a peer meant for the address's last owner. It therefore agrees on
// the address with each peer, and refuses that peer's requests until then:
//
//   node   kNewAddress, every second  ->  peer   takes any other member at that address for dead, and lets its requests drain
//          accepts the peer's requests  <-       uses the address, until gossip or the log has another
//
// The body is the node's host id (16), and its gRPC and native addresses (bytes each). Shard 0 only.
#pragma once

#include <atomic>
#include <map>
#include <set>

#include "cluster/in_force.h"
#include "cluster/state_publisher.h"
#include "gossip/gossiper.h"
#include "rpc/transport.h"

namespace tholos::cluster {

class NewAddresses {
 public:
  static constexpr absl::Duration kAnnounceInterval = absl::Seconds(1);

  struct Deps {
    rpc::Transport& transport;
    gossip::Gossiper& gossiper;
    StatePublisher& publisher;
    InForce& in_force;
    const base::SeededBugs& faults;
  };
  NewAddresses(ring::NodeId self, NodeAddresses own, Deps deps)
      : self_(self), own_(std::move(own)), deps_(deps) {}

  base::Task<absl::StatusOr<std::string>> Answer(rpc::Incoming message);
  // Call this every kAnnounceInterval.
  base::Task<void> Run();
  // Gives gossip and the cluster state the address of each member.
  void Publish();

  bool IsAgreedWith(const base::Endpoint& peer) const { return agreed_.contains(peer); }
  // From any thread.
  bool awaited() const { return awaited_; }

 private:
  struct Claim {
    NodeAddresses addresses;
    base::MonotonicTime usable_from;
    bool used = false;
  };

  bool HasMoved() const;
  base::Task<void> AnnounceToAll();
  // Returns whether the peer uses the address.
  base::Task<bool> Announce(base::Endpoint peer);

  const ring::NodeId self_;
  const NodeAddresses own_;
  const Deps deps_;
  std::map<ring::NodeId, Claim> claims_;
  std::set<base::Endpoint> agreed_;
  std::atomic<bool> awaited_ = true;
};

}  // namespace tholos::cluster
