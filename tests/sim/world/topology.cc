#include "tests/sim/world/topology.h"

#include "base/strings.h"

namespace tholos::sim {
namespace {

Topology ThreeDatacenters() {
  Topology topology{.places = {}, .first = 9};
  for (int n = 0; n < 12; ++n) topology.places.push_back({base::StrCat("dc", 1 + n % 3), "rack"});
  for (const char* copies : {"'dc1': 3, 'dc2': 2, 'dc3': 2", "'dc1': 3, 'dc2': 2",
                             "'dc1': 2, 'dc2': 2, 'dc3': 3", "'dc1': 3, 'dc2': 3"}) {
    topology.other_replications.push_back(
        base::StrCat("{'class': 'NetworkTopologyStrategy', ", copies, "}"));
  }
  topology.replication = topology.other_replications.front();
  return topology;
}

}  // namespace

Topology OneDatacenter() { return {}; }

Topology ThreeRacks() {
  Topology topology{.places = {}, .replication = "{'class': 'NetworkTopologyStrategy', 'dc1': 3}"};
  for (int n = 0; n < 6; ++n) topology.places.push_back({"dc1", base::StrCat("rack", n % 3)});
  return topology;
}

Topology TwoDatacenters(int each) {
  Topology topology{.places = {},
                    .replication = base::StrCat("{'class': 'NetworkTopologyStrategy', 'dc1': ",
                                                each, ", 'dc2': ", each, "}")};
  for (int n = 0; n < 2 * each; ++n) {
    topology.places.push_back({base::StrCat("dc", 1 + n % 2), base::StrCat("rack", n / 2)});
  }
  return topology;
}

Topology ChangingRing(uint64_t which) {
  if (which < 2) {
    return {.places = std::vector<Place>(7),
            .first = which == 0 ? 3 : 4,
            .other_replications = {"{'class': 'SimpleStrategy', 'replication_factor': 2}",
                                   Topology().replication}};
  }
  if (which == 4) return ThreeDatacenters();
  if (which == 2) {
    Topology racks = ThreeRacks();
    for (int n = 0; n < 3; ++n) racks.places.push_back(racks.places[static_cast<size_t>(n)]);
    racks.first = 6;
    return racks;
  }
  Topology datacenters = TwoDatacenters(4);
  datacenters.replication = "{'class': 'NetworkTopologyStrategy', 'dc1': 2, 'dc2': 2}";
  datacenters.first = 6;
  datacenters.copies = 2;
  return datacenters;
}

Domain DomainOf(const SimCluster& cluster, int n, coordinator::ConsistencyLevel level) {
  return level == coordinator::ConsistencyLevel::kLocalQuorum ? cluster.datacenter(n) : kEverywhere;
}

}  // namespace tholos::sim
