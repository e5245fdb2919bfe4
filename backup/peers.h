// Peers: runs steps on the nodes of the cluster, including this one. Confined to shard 0.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "backup/messages.h"
#include "base/async/when_all.h"

namespace tholos::backup {

class Peers {
 public:
  using Answer = Task<absl::StatusOr<std::string>>;
  static constexpr absl::Duration kCallTimeout = absl::Seconds(10);
  // `own` answers the requests to this node.
  Peers(Context& context, std::function<Answer(Request)> own)
      : context_(context), own_(std::move(own)) {}

  // Errors name the node. kUnavailable: it is down or does not answer. The step's progress is added
  // to the job's.
  Answer Run(ring::NodeId node, Step step, std::string body, Job& job);
  // The answers are in the order of `nodes`.
  Task<std::vector<absl::StatusOr<std::string>>> RunOnAll(std::vector<ring::NodeId> nodes,
                                                          Step step, std::string body, Job& job);
  // For cleaning up, also after the job was cancelled. What fails here expires by itself.
  Task<void> Tell(std::vector<ring::NodeId> nodes, Step step, std::string body);
  // The same, with the first error.
  Task<absl::Status> Demand(std::vector<ring::NodeId> nodes, Step step, std::string body);

  bool IsUp(const ring::NodeId& node) const;
  absl::Status CheckUp(const ring::NodeId& node) const;
  std::vector<ring::NodeId> LiveMembers() const;
  // Returns the live members that respond. If one responds only to another node, that node forwards its steps until one fails.
  Task<std::vector<ring::NodeId>> Reach();
  // One attempt, straight to the receiver.
  Answer Call(Request request, absl::Duration timeout = kCallTimeout);

  // A file of a snapshot or of a piece, on any node. From a background loop, for that loop.
  Task<absl::StatusOr<std::unique_ptr<base::File>>> Open(SourceFile file);

 private:
  Answer Send(Request request);
  // For each route, whether the node has responded by it. A route is a node and who forwards to it, or the node twice.
  Task<std::vector<absl::StatusOr<std::string>>> Probe(
      const std::vector<std::pair<ring::NodeId, ring::NodeId>>& routes);
  Answer ReadFrom(ring::NodeId node, ReadStep read);

  Context& context_;
  const std::function<Answer(Request)> own_;
  std::map<ring::NodeId, ring::NodeId> forwarders_;
};

// An error of this node's disk may pass, but on the wire it would look like damage.
absl::Status WithoutDiskError(absl::Status status);

}  // namespace tholos::backup
