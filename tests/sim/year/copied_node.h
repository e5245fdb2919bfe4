// A machine of its own, whose disk is a snapshot of a node's data directory.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "tests/sim/world/sim_cluster.h"

namespace tholos::sim::year {

// The cluster outlives it. There is one copy of a node at a time.
class CopiedNode {
 public:
  // The copy of machine n has this number, for Links and for its address.
  static int NumberOf(int n) { return n + 20; }
  static base::Endpoint AddressOf(int n);
  using Configure = std::function<void(node::NodeOptions&)>;

  CopiedNode(SimCluster& cluster, int original);
  CopiedNode(const CopiedNode&) = delete;
  CopiedNode& operator=(const CopiedNode&) = delete;
  ~CopiedNode();

  // Kills the last process first.
  void Boot(Configure configure);
  // Sends a statement at ONE if it serves. Its result appears in result().
  void Send(std::string statement);

  base::sim::SimNode& machine() { return *machine_; }
  // Null unless it serves.
  node::Node* node() const { return machine_->running() ? state_->node : nullptr; }
  // Why the process has ended by itself, or OK.
  const absl::Status& failure() const { return state_->failure; }
  const std::optional<absl::StatusOr<cql::QueryResult>>& result() const { return state_->result; }

 private:
  // Of one process, which may outlive this object by a moment.
  struct State {
    base::Metrics metrics;
    node::Node* node = nullptr;
    absl::Status failure;
    std::optional<absl::StatusOr<cql::QueryResult>> result;
  };
  base::Task<void> Run(Configure configure);
  base::Task<void> Execute(std::string statement);

  SimCluster& cluster_;
  const int original_;
  const std::string directory_;
  base::sim::SimNode* machine_;
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace tholos::sim::year
