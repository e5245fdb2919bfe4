// What a node reports to its peers about its own health, as the gossip value kHealth (docs/internals/health.md).
#pragma once

#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "gossip/endpoint_state.h"

namespace tholos::gossip {

// These numbers are on the wire, and in a metric.
enum class DiskState : uint8_t { kOk = 0, kSlow = 1, kHanging = 2, kFailed = 3 };

// What goes wrong with a node's work. The first three also raise its DiskState, which is all that release 0.6 knows.
struct Troubles {
  bool rejects_writes = false;
  bool writes_stall = false;
  bool flushes_fail = false;
  bool refuses_connections = false;

  bool any() const { return *this != Troubles(); }
  friend bool operator==(const Troubles&, const Troubles&) = default;
};

struct HealthNotice {
  DiskState disk = DiskState::kOk;  // Unless it is kOk, requests prefer other replicas.
  bool withdrawn = false;           // Its peers treat it as down, unless a request needs it.
  absl::Duration sync_time;         // zero: not measured
  Troubles troubles = {};

  bool disk_is_usable() const { return disk <= DiskState::kSlow; }
  bool can_write() const { return disk_is_usable() && !withdrawn; }
  // Such as "its disk hangs, so it has withdrawn". It is empty for a healthy node.
  std::string Describe() const;
  // The same without refused connections.
  std::string DescribeStorage() const;

  // The fields as decimal numbers with spaces between them: the time in microseconds, and the troubles as bits from the lowest on.
  std::string Encode() const;
  // A node that is unknown, or runs an earlier release, counts as healthy.
  static HealthNotice Of(const EndpointState* state);
};

}  // namespace tholos::gossip
