#include "tests/sim/year/replication.h"

#include <cstdlib>

#include "base/strings.h"

namespace tholos::sim::year {

Replication Replication::Of(World& world) {
  const cluster::Metadata::Ptr now = world.Metadata();
  const data::KeyspaceSchema* keyspace = now->schema->FindKeyspace(kKeyspace);
  Replication replication;
  if (keyspace == nullptr) return replication;
  for (const auto& [name, value] : keyspace->replication) {
    const auto factor = static_cast<int>(std::strtol(value.c_str(), nullptr, 10));
    if (name == "dc1") replication.dc1 = factor;
    if (name == "dc2") replication.dc2 = factor;
    if (name == "replication_factor") replication = {factor, 0, true};
  }
  return replication;
}

std::vector<Replication> Replication::Choices(World& world) {
  std::vector<Replication> choices = {{3, 0}, {3, 0}, {3, 0, true}, {2, 0}, {1, 0},
                                      {3, 1}, {3, 2}, {2, 2},       {0, 1}, {0, 2}};
  std::erase_if(choices, [&world](const Replication& each) { return !each.Fits(world); });
  return choices;
}

bool Replication::Fits(World& world, NodeSet gone) const {
  int nodes[2] = {};
  for (const int n : world.cluster().InUse())
    if ((gone & Only(n)) == 0) ++nodes[world.cluster().datacenter(n)];
  return simple ? nodes[0] + nodes[1] >= dc1 : nodes[0] >= dc1 && nodes[1] >= dc2;
}

std::string Replication::ToCql() const {
  if (simple)
    return base::StrCat("replication = {'class': 'SimpleStrategy', 'replication_factor': ", dc1,
                        "}");
  return base::StrCat("replication = {'class': 'NetworkTopologyStrategy'",
                      dc1 > 0 ? base::StrCat(", 'dc1': ", dc1) : "",
                      dc2 > 0 ? base::StrCat(", 'dc2': ", dc2) : "", "}");
}

}  // namespace tholos::sim::year
