// The settings in which simulated clusters differ. In a workload each has its own random stream, and is a step of the plan.
#pragma once

#include <cstdint>
#include <vector>

#include "tests/sim/world/planner.h"

namespace tholos::node {
struct NodeOptions;
}

namespace tholos::sim {

class Settings {
 public:
  // A scripted scenario has no planner.
  Settings(uint64_t seed, Planner* planner);

  bool Has(std::string_view name) const;
  // `start` differs between the nodes, and between the starts of each.
  void ApplyTo(node::NodeOptions& options, uint64_t start) const;

 private:
  std::vector<size_t> chosen_;
};

}  // namespace tholos::sim
