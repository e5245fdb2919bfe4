// What the parts of the chaos program share.
#pragma once

#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "tests/cluster/bulk_load.h"
#include "tests/cluster/load.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {

constexpr int kChaosNodes = 3;

struct ChaosSettings {
  double seconds = 300;
  int in_flight = 64;
  int shards = 1;  // the nodes share the machine
  int nodes = 1;   // of Batches; the others have kChaosNodes
  uint64_t seed = 1;
  double memory_mib = 768;  // of a node
};

void Pause(absl::Duration span);

// Prints whether a bound is kept; returns `kept`.
bool Check(bool kept, const std::string& what);

std::vector<std::string> Hosts(const ProcessCluster& cluster);

// After Load::Stop: whether such a share succeeded in `time`, and nothing that was acknowledged is missing.
bool Judge(Load& load, absl::Duration time, double success_min = 0.99);

// Three nodes that see each other.
bool StartCluster(ProcessCluster& cluster, const ChaosSettings& settings);

// Kills nodes while clients take names that others want, too, and looks who has them in the end.
int Conditions(const ChaosSettings& settings);

// Kills nodes while counters are incremented, and adds up what is there in the end.
int Counters(const ChaosSettings& settings);

// Upgrades three nodes of the build whose tholosd is in `from`, under load.
int Upgrade(const ChaosSettings& settings, const std::string& from);

// Lets three nodes become six and three again under load, with `megabytes` of rows.
int GrowAndShrink(const ChaosSettings& settings, double megabytes);
// Lets a fourth node join three that have nothing else to do, and prints its pace beside that of a plain copy.
int StreamAlone(const ChaosSettings& settings, double megabytes);

// Offers a cluster ten times what it can do, measured beside one that is left in peace.
int Overload(const ChaosSettings& settings);

// Loads batches into a cluster, or into the nodes that `load` names.
int Batches(const ChaosSettings& settings, BulkLoadOptions load);

}  // namespace tholos::cluster_test
