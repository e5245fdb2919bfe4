// Who looks after the simulated cluster: lets nodes join and leave, one or several at once, move and be rebuilt, replaces
// or removes those that are dead for good, changes tables and how many copies there are, and cancels changes now and
// then, or the part that one node has in them.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "cluster/metadata.h"
#include "tests/sim/world/planner.h"
#include "tests/sim/world/sim_cluster.h"
#include "tests/sim/world/topology.h"

namespace tholos::sim {

// The newest that any node that serves has in force or in its log.
cluster::Metadata::Ptr NewestMetadata(SimCluster& cluster);
// Machine n as a member.
std::optional<ring::NodeId> MemberOf(const cluster::Metadata& now, int n);

class RingOperator {
 public:
  // In each datacenter at least as many nodes stay as the topology has copies there.
  RingOperator(SimCluster& cluster, Planner& planner, const Topology& topology);

  void Start();
  // Begins nothing new, but sees to it that what is under way comes to an end.
  void Finish() { finishing_ = true; }
  // Nothing is under way, and nobody is dead.
  bool quiet() const;

  // What is not.
  std::string Describe() const;

  uint64_t begun() const { return begun_; }  // changes that it has asked for

 private:
  void Next();
  void Act();
  void MendDead();
  void BeginSomething();
  // While a change is under way.
  void Interfere(const cluster::Metadata& now);
  void JoinOrLeave();
  // A member that is in that state, and no turn of it.
  std::optional<int> AnyThat(const cluster::Metadata& now, ring::NodeStatus status);
  void ChangeFactor();
  void ChangeFactorBeside();
  void ChangeTables();
  void MoveOrRebuild();
  void Query(std::string statement, std::function<void()> then = nullptr);
  // A spare machine in n's datacenter.
  std::optional<int> SpareBeside(int n);
  bool MayShrink(int n) const;
  cluster::Metadata::Ptr Newest() const { return NewestMetadata(cluster_); }
  std::optional<int> AnyServing();
  // A member whose machine is gone for good.
  std::optional<int> Ghost(const cluster::Metadata& now) const;
  void Propose(cluster::Change change);

  SimCluster& cluster_;
  Planner& planner_;
  const int nodes_min_;
  const std::vector<std::string> replications_;
  base::RandomStream random_;  // of the latest command
  bool finishing_ = false;
  std::optional<int> dead_;  // for good, and still a member
  base::MonotonicTime change_seen_;
  uint64_t change_ = 0;
  uint64_t begun_ = 0;
};

}  // namespace tholos::sim
