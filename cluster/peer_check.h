// PeerCheck: decides whether a node that contacts this one belongs to the same cluster.
//
// A cluster is identified by the id of its metadata log, not by its name. A member of this node's
// metadata is accepted by its host id. Any other node is asked for its log id (hello.h), which also
// works with nodes of earlier releases.
//
// A node of another cluster is refused. Its metadata is then read, to see whether it lists this
// node's address. If this node's cluster turns out to be a mistake (foreign_cluster.h), the node
// marks its data directory and asks to be stopped. Otherwise it logs a warning and keeps serving.
//
// Shard 0 only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/async/event.h"
#include "base/async/scope.h"
#include "base/async/task.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/seeded_bugs.h"
#include "base/seldom_log.h"
#include "cluster/hello.h"
#include "cluster/in_force.h"
#include "cluster/metadata_log.h"
#include "cluster/peer_fence.h"
#include "rpc/transport.h"

namespace tholos::cluster {

class PeerCheck {
 public:
  struct Options {
    std::string directory;
    data::Schema system_schema;
    std::function<Hello()> self;
    // Called at most once: the node must stop serving, for the reason given.
    std::function<void(const absl::Status&)> on_fatal_error;
    // Whether the peer uses an address of this node that the log does not have yet (new_addresses.h).
    std::function<bool(const base::Endpoint&)> uses_new_address;
  };
  // All outlive the check.
  struct Deps {
    base::FileSystem& fs;
    base::Log& log;
    rpc::Transport& transport;
    MetadataLog& metadata;
    InForce& in_force;
    const base::SeededBugs& faults;
  };
  PeerCheck(Options options, Deps deps);

  base::Task<void> Stop() { return scope_.Stop(); }

  // kFailedPrecondition: the node belongs to another cluster. kAborted: that is not known yet.
  base::Task<absl::Status> CheckGossip(ring::NodeId id, base::Endpoint from);
  base::Task<PeerFence::Verdict> CheckRequest(base::Endpoint from);

  // `theirs` is the hello of a node of another cluster. Returns whether that cluster lists this
  // node's address, and acts on it as described above. Errors: its metadata could not be read.
  base::Task<absl::StatusOr<bool>> Examine(base::Endpoint from, Hello theirs);

  // The nodes that gossiped to this one while it had no cluster. They may be its old peers.
  std::vector<base::Endpoint> callers() const { return {callers_.begin(), callers_.end()}; }

 private:
  enum class Relation : uint8_t { kOwnCluster, kOtherCluster, kUnknown };
  // One hello call. Concurrent requests share it, and its result is kept for a moment.
  struct Greeting {
    base::Event done;
    std::optional<Hello> answer;
    base::MonotonicTime expires = base::MonotonicTime::Infinite();
  };
  struct OtherCluster {
    uint64_t epoch = 0;  // of `members`
    std::map<ring::NodeId, base::Endpoint> members;
    bool has_keyspaces = false;
    base::MonotonicTime examine_after;
  };

  base::Task<std::optional<Hello>> Greet(base::Endpoint peer);
  base::Task<Relation> Identify(base::Endpoint peer, std::optional<ring::NodeId> expected_id);
  void Accept(const ring::NodeId& id, const base::Endpoint& address);
  OtherCluster& Remembered(const base::Uuid& log);
  base::Task<void> ExamineInBackground(base::Endpoint from, Hello theirs);
  base::Task<std::vector<base::Endpoint>> FindRunning(OtherCluster other, base::Uuid log);
  base::Task<void> Halt(ring::NodeId old_self, std::vector<base::Endpoint> old_peers);
  bool HasUserKeyspaces(const Metadata& metadata) const;
  bool IsMemberAddress(const base::Endpoint& address) const;

  const Options options_;
  const Deps deps_;
  base::SeldomLog warnings_;
  std::map<base::Endpoint, ring::NodeId> accepted_;
  std::map<base::Endpoint, std::shared_ptr<Greeting>> greetings_;
  std::map<base::Uuid, OtherCluster> other_clusters_;  // by log id
  std::set<base::Endpoint> callers_;
  bool halted_ = false;
  base::Scope scope_;
};

}  // namespace tholos::cluster
