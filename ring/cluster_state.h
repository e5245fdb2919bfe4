// ClusterState: who is in the cluster, which tokens they own, and the schema: one immutable
// snapshot with an epoch, from which every request takes its replicas.
//
// A node with token t owns the tokens from the previous node's token (exclusive) to t (inclusive);
// what lies beyond the largest token belongs to the smallest. A key's replicas are that owner and
// the nodes of the next tokens clockwise:
//
//        A        B     C           A        three nodes; two keys, replication factor 2
//   ─────┼────x───┼─────┼───────y───┼─────   x -> B, C
//       -40      -10    5          60        y -> A, B     (B follows A around the end)
//
// (SimpleStrategy; for datacenters and racks see placement.h.)
//
// While the ring changes (nodes join, leave or move, a keyspace gets another replication) there are two
// rings, and some ranges have *pending* replicas beside those that reads ask. Writes go to them as
// well, and must meet their consistency level in the replica set of each ring.
//
//                        reads go by           pending
//   data move            the ring as it was    those who will keep a range, and do not yet
//   switched             the ring to come      those who kept it, while somebody may still read there
//
// A node that joins owns nothing until it is switched; a node that leaves owns its ranges until then.
//
// Make works the replicas of every token range out once per strategy in the schema, so that a
// request pays one binary search. With 16 tokens a node and three replicas that is 1 KiB a node and
// strategy.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/endpoint.h"
#include "data/key.h"
#include "data/read.h"
#include "data/schema/schema.h"
#include "ring/placement.h"
#include "ring/strategy.h"

namespace tholos::data {
class TypeHistory;
}

namespace tholos::ring {

enum class NodeStatus : uint8_t { kJoining = 1, kNormal = 2, kLeaving = 3 };
std::string_view NodeStatusName(NodeStatus status);  // "JOINING", ...

struct NodeInfo {
  NodeId id;
  base::Endpoint internode;
  base::Endpoint client;  // the gRPC door
  base::Endpoint native;  // the door of Cassandra's drivers
  std::string datacenter;
  std::string rack;
  NodeStatus status = NodeStatus::kNormal;
  std::vector<data::Token> tokens;  // sorted
  // What is so for the moment, and no part of equality:
  bool serving = false;        // both doors are open
  uint64_t schema_digest = 0;  // data::Schema::digest() of the schema it has; 0: not known

  friend bool operator==(const NodeInfo& a, const NodeInfo& b) {
    return a.id == b.id && a.internode == b.internode && a.client == b.client &&
           a.native == b.native && a.datacenter == b.datacenter && a.rack == b.rack &&
           a.status == b.status && a.tokens == b.tokens;
  }
};

// Datacenters are numbered in a ClusterState, by name; kNoDatacenter is of a node that is not
// known.
using DatacenterId = uint16_t;
inline constexpr DatacenterId kNoDatacenter = 0xFFFF;

using TokensByNode = std::map<NodeId, std::vector<data::Token>>;

// A node fetches anew what it keeps already.
struct Refetch {
  std::string datacenter;  // of the sources; empty: any
  std::string keyspace;    // empty: all
  friend bool operator==(const Refetch&, const Refetch&) = default;
};

// The address for clients of a member that has not reported one to this cluster yet. Nothing can listen there.
inline base::Endpoint UnknownClientAddress() { return {"0.0.0.0", 0}; }

// A change of the ring that is under way, beside the nodes' states.
struct Transition {
  bool switched = false;
  // Who keeps what last changed at this epoch: requests that were planned before are planned again
  // (replica/replica.h).
  uint64_t epoch = 0;
  // The replication that keyspaces had, where it changes; the schema has what it will be.
  std::map<std::string, std::map<std::string, std::string>> replication_before;
  TokensByNode tokens_after;  // of nodes that move
  std::map<NodeId, Refetch> rebuilds;
  // The lowest format level of all members (cluster/metadata.h). During a rolling upgrade, a node
  // sends nothing that a member of this level cannot read.
  uint32_t format_level = UINT32_MAX;
  std::shared_ptr<const data::TypeHistory> type_history = nullptr;  // as in the metadata
  uint64_t schema_epoch = 0;  // The schema last changed at this epoch.
};

// Who keeps a token's data, and where they stand.
struct TokenReplicas {
  ReplicaSet natural;  // may be fewer than the factor: the cluster is small
  ReplicaSet pending;
  // Those of the natural replicas come first, then those of the pending ones.
  std::vector<DatacenterId> datacenters;
  ReplicaSet leaving = {};  // natural ones that will not keep it
  // While the token's replicas or their strategy change, this is the replica set of the ring that
  // reads do not use: the new set before the switch, the old set after it. Each of its nodes is in
  // `natural` or in `pending`.
  ReplicaSet other = {};
  // The strategy of `other`, owned by the snapshot. It is null when nothing changes.
  const ReplicationStrategy* other_strategy = nullptr;

  friend bool operator==(const TokenReplicas& a, const TokenReplicas& b) {
    const bool same_strategy = a.other_strategy == nullptr || b.other_strategy == nullptr
                                   ? a.other_strategy == b.other_strategy
                                   : *a.other_strategy == *b.other_strategy;
    return same_strategy && a.natural == b.natural && a.pending == b.pending &&
           a.datacenters == b.datacenters && a.leaving == b.leaving && a.other == b.other;
  }
};

// A part of the token space that the same nodes keep. Their order is that of the range's first
// token: within the range the primary may change.
struct RangeReplicas {
  data::TokenRange range;
  ReplicaSet replicas;
  ReplicaSet pending = {};
  ReplicaSet leaving = {};
  friend bool operator==(const RangeReplicas&, const RangeReplicas&) = default;
};

class ClusterState {
 public:
  using Ptr = std::shared_ptr<const ClusterState>;

  // `nodes` in any order and with distinct ids. Two nodes with one token: the one with the smaller
  // id has it. data::kMinToken is no token and is left out. If the ring of `earlier` is the same, both
  // share its replicas, which are most of the work: gossip and schemas change more often than rings.
  static Ptr Make(uint64_t epoch, std::vector<NodeInfo> nodes, data::Schema::Ptr schema,
                  Transition transition = {}, const ClusterState* earlier = nullptr);
  static Ptr Empty();

  uint64_t epoch() const { return epoch_; }
  const Transition& transition() const { return transition_; }
  const data::Schema& schema() const { return *schema_; }
  data::Schema::Ptr schema_ptr() const { return schema_; }
  // By id.
  const std::map<NodeId, NodeInfo>& nodes() const { return nodes_; }
  const NodeInfo* Find(const NodeId& id) const;
  // If two nodes have one address, the one with the smaller id is found.
  const NodeInfo* FindByInternode(const base::Endpoint& endpoint) const;

  // kInvalid (base/errors.h) if there is no such keyspace. A set smaller than the replication
  // factor means that there are fewer nodes.
  absl::StatusOr<ReplicaSet> ReplicasOf(std::string_view keyspace, data::Token token) const;
  // The same without a copy; valid as long as this snapshot.
  absl::StatusOr<const ReplicaSet*> FindReplicas(std::string_view keyspace,
                                                 data::Token token) const;
  // With those that are pending.
  absl::StatusOr<const TokenReplicas*> FindTokenReplicas(std::string_view keyspace,
                                                         data::Token token) const;
  // The replication factor that consistency levels count with.
  absl::StatusOr<uint32_t> ReplicationFactor(std::string_view keyspace) const;
  // Valid as long as this snapshot.
  absl::StatusOr<const ReplicationStrategy*> StrategyOf(std::string_view keyspace) const;

  // The names of all nodes' datacenters, sorted: a DatacenterId is an index into them.
  const std::vector<std::string>& datacenters() const { return datacenters_; }
  DatacenterId DatacenterOf(const NodeId& id) const;
  // The whole ring in token order, cut where the set of replicas changes. Ranges do not wrap
  // around: the first begins and the last ends at kMinToken.
  absl::StatusOr<std::vector<RangeReplicas>> Ranges(std::string_view keyspace) const;
  // The share of the token space that a node is replica for, in [0, 1].
  absl::StatusOr<double> Ownership(std::string_view keyspace, const NodeId& id) const;

 private:
  // A strategy, and the replicas under it.
  struct StrategyReplicas {
    ReplicationStrategy strategy;
    ReplicationStrategy other_strategy;  // TokenReplicas::other_strategy
    // Entry i is for the range that ends at tokens_[i]; without tokens there is one empty entry.
    std::vector<TokenReplicas> by_token;
  };
  using StrategyReplicasPtr = std::shared_ptr<const StrategyReplicas>;

  enum class Ring { kPresent, kFuture };
  void NumberDatacenters();
  std::vector<RingToken> MakeRing(Ring which) const;
  void MakeTokens();
  StrategyReplicasPtr MakeReplicas(const ReplicationStrategy& before,
                                   const ReplicationStrategy& after) const;
  bool PlacesLike(const ClusterState& other) const;
  void MakeStrategies(const ClusterState* earlier);
  size_t IndexOf(data::Token token) const;
  absl::StatusOr<const StrategyReplicas*> Find(std::string_view keyspace) const;

  uint64_t epoch_ = 0;
  Transition transition_;
  data::Schema::Ptr schema_;
  std::map<NodeId, NodeInfo> nodes_;
  std::map<base::Endpoint, NodeId> by_internode_;
  std::vector<std::string> datacenters_;
  std::map<NodeId, DatacenterId> datacenter_of_;
  std::vector<RingToken> present_;   // kNormal and kLeaving nodes
  std::vector<RingToken> future_;    // kNormal and kJoining nodes, where they will be
  std::vector<data::Token> tokens_;  // of both
  bool tokens_change_ = false;       // a node that has tokens joins, leaves or moves
  // By the strategies before and after the transition.
  std::map<std::pair<ReplicationStrategy, ReplicationStrategy>, StrategyReplicasPtr> replicas_;
  std::map<std::string, absl::StatusOr<StrategyReplicasPtr>, std::less<>>
      strategies_;  // by keyspace
};

// Where the current snapshot is found. Thread-safe.
class ClusterStateHolder {
 public:
  ClusterStateHolder() : current_(ClusterState::Empty()) {}
  ClusterState::Ptr Get() const;
  void Set(ClusterState::Ptr next);
  // Grows with every Set.
  uint64_t version() const { return version_.load(std::memory_order_acquire); }

 private:
  mutable absl::Mutex mutex_;
  ClusterState::Ptr current_ ABSL_GUARDED_BY(mutex_);
  std::atomic<uint64_t> version_ = 1;
};

// A holder's snapshot without its lock: taken again only after a Set. Confined to one thread.
class ClusterStateCache {
 public:
  explicit ClusterStateCache(const ClusterStateHolder& holder) : holder_(holder) {}
  // Valid until the next call.
  const ClusterState::Ptr& Get() {
    if (const uint64_t version = holder_.version(); version != version_) {
      version_ = version;
      // Copies then count references on this shard alone.
      const auto own = std::make_shared<ClusterState::Ptr>(holder_.Get());
      current_ = ClusterState::Ptr(own, own->get());
    }
    return current_;
  }
  // What Get() gave last.
  const ClusterState::Ptr& last() const { return current_; }

 private:
  const ClusterStateHolder& holder_;
  uint64_t version_ = 0;
  ClusterState::Ptr current_;
};

}  // namespace tholos::ring
