// BulkTraffic: paces a node's streams and hints, by the operator's limits and by a window for each link (link_window.h).
//
// Confined to shard 0.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/async/event.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/rate_limiter.h"
#include "replica/link_window.h"
#include "ring/cluster_state.h"

namespace tholos::replica {

// One direction between this node and another datacenter.
class BulkLink {
 public:
  explicit BulkLink(const base::Clock& clock) : clock_(clock) {}

  uint64_t window_bytes() const { return window_.bytes(); }
  // The size that a message should have.
  uint64_t message_bytes() const { return std::max(LinkWindow::kBytesMin, window_.bytes() / 8); }
  // Waits for room in the window, in the order of the calls. False if `stop` returns true first. Otherwise End must follow.
  base::Task<bool> Begin(uint64_t bytes, std::function<bool()> stop);
  void End(uint64_t bytes, base::MonotonicTime sent, const absl::Status& response);

 private:
  void WakeFirst();

  const base::Clock& clock_;
  LinkWindow window_;
  uint64_t in_flight_ = 0;
  base::MonotonicTime used_;
  std::list<base::Event> waiting_;
};

class BulkTraffic {
 public:
  // These are bytes per second that the node sends, before the link's compression. 0 means no limit.
  struct Limits {
    uint64_t streams = 0;
    uint64_t between_datacenters = 0;  // of streams and hints together
  };
  enum class Kind : uint8_t { kStream, kHints };

  BulkTraffic(const base::Clock& clock, const ring::ClusterStateHolder& cluster, ring::NodeId self)
      : clock_(clock), cluster_(cluster), self_(self) {}

  const Limits& limits() const { return limits_; }
  void SetLimits(Limits limits);
  // Returns how long to wait before sending the bytes. Nothing: the limits are used up for more than a second, so ask again later.
  std::optional<absl::Duration> Reserve(Kind kind, const base::Endpoint& to, uint64_t bytes);
  // Null unless the peer is a member in another datacenter. The link lives as long as this object.
  BulkLink* LinkWith(Kind kind, const base::Endpoint& peer);

 private:
  const base::Clock& clock_;
  const ring::ClusterStateHolder& cluster_;
  const ring::NodeId self_;
  Limits limits_;
  base::RateLimiter streams_;
  base::RateLimiter between_datacenters_;
  std::map<std::pair<std::string, Kind>, BulkLink> links_;
};

}  // namespace tholos::replica
