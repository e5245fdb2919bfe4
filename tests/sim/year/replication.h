// The replication of the workload's keyspace, as the operator thinks of it.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/year/world.h"

namespace tholos::sim::year {

struct Replication {
  int dc1 = 0;  // with SimpleStrategy: the factor
  int dc2 = 0;
  bool simple = false;

  // What the cluster has now.
  static Replication Of(World& world);
  // Those that the workload uses and that the nodes in use are enough for.
  static std::vector<Replication> Choices(World& world);

  int total() const { return dc1 + dc2; }
  // Whether the nodes in use, without those in `gone`, are enough for it.
  bool Fits(World& world, NodeSet gone = 0) const;
  // Whether LOCAL_QUORUM writes in that datacenter may be on one node alone.
  bool HasOneReplicaIn(int datacenter) const {
    return !simple && (datacenter == 0 ? dc1 : dc2) == 1;
  }
  // Whether some node may lose a range when this becomes `next`.
  bool LosesRangesBy(const Replication& next) const {
    return next.dc1 < dc1 || next.dc2 < dc2 || next.simple != simple;
  }
  std::string ToCql() const;
  friend bool operator==(const Replication&, const Replication&) = default;
};

}  // namespace tholos::sim::year
