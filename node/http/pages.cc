#include "node/http/pages.h"

#include <utility>

#include "base/strings.h"
#include "storage/disk/disk_budget.h"

namespace tholos::node::http {
namespace {

// Nodes that are still bootstrapping do not count: they have nothing that requests need.
bool IsCutOff(const Node& node) {
  const ring::ClusterState::Ptr state = node.cluster();
  bool has_peers = false;
  for (const auto& [id, peer] : state->nodes()) {
    if (id == node.id() || peer.status == ring::NodeStatus::kJoining) continue;
    if (node.liveness().IsAlive(id)) return false;
    has_peers = true;
  }
  return has_peers;
}

}  // namespace

std::optional<Page> Pages::Make(std::string_view path) {
  if (path == "/metrics") {
    return Page{.text = metrics_.RenderText(), .type = "text/plain; version=0.0.4; charset=utf-8"};
  }
  if (path == "/healthz") return Health();
  if (path == "/readyz") return Readiness();
  if (path == "/") return Page{.text = "/metrics\n/healthz\n/readyz\n"};
  return std::nullopt;
}

void Pages::SetNode(const Node* node) {
  base::MutexLock lock(&mutex_);
  node_ = node;
}

void Pages::SetDrivers(const DriverDoor* drivers, std::string why_not) {
  base::MutexLock lock(&mutex_);
  drivers_ = drivers;
  why_not_ = std::move(why_not);
}

Page Pages::Health() const {
  const int shard = pulse_.stuck_shard();
  if (shard < 0) return {.text = "ok\n"};
  return {.status = 503, .text = base::StrCat("shard ", shard, " does not answer\n")};
}

Page Pages::Readiness() {
  if (Page health = Health(); health.status != 200) return health;
  base::MutexLock lock(&mutex_);
  if (drivers_ == nullptr) return {.status = 503, .text = why_not_ + "\n"};
  if (!drivers_->is_open()) return {.status = 503, .text = "the drivers' port is shut\n"};
  // A node that only refuses new data still reads and coordinates.
  if (node_->disk().space().Room(storage::DiskUse::kFlush) <= 0)
    return {.status = 503, .text = "the disk is full: its reserve is used up\n"};
  if (IsCutOff(*node_)) return {.status = 503, .text = "no other node of the cluster responds\n"};
  if (node_->awaits_address())
    return {.status = 503, .text = "the other nodes do not use this node's new address yet\n"};
  if (node_->restoring())
    return {.status = 503, .text = "the node is restoring data that it has lost\n"};
  return {.text = "ok\n"};
}

}  // namespace tholos::node::http
