// The operator's stored settings and weights, and the check that the cluster remembers them.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "tests/sim/year/admin.h"

namespace tholos::sim::year {

class Intent {
 public:
  Intent(World& world, Admin& admin) : world_(world), admin_(admin) {}

  // Stores or resets a setting that changes no answer.
  Task<void> ChangeSetting();
  Task<void> Weigh(int n);
  // New tokens may give the node another weight.
  void NoteMove(int n);
  // A take-over of the metadata log may lose its last entries.
  void Forget();
  // The clients are paused and the cluster is at rest.
  Task<void> Audit();

 private:
  World& world_;
  Admin& admin_;
  // The last acknowledged value, and the later ones that are in doubt. An empty one stands for a reset. Nothing: any may hold.
  std::optional<std::set<std::string>> values_ = std::set<std::string>{""};
  std::map<ring::NodeId, uint32_t> weights_;
};

}  // namespace tholos::sim::year
