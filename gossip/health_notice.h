// What a node reports to its peers about the health of its disks, as the gossip value kHealth (docs/internals/health.md).
#pragma once

#include <cstdint>
#include <string>

#include "absl/time/time.h"
#include "gossip/endpoint_state.h"

namespace tholos::gossip {

// These numbers are on the wire, and in a metric.
enum class DiskState : uint8_t { kOk = 0, kSlow = 1, kHanging = 2, kFailed = 3 };

struct HealthNotice {
  DiskState disk = DiskState::kOk;  // Unless it is kOk, requests prefer other replicas.
  bool withdrawn = false;           // Its peers treat it as down.
  absl::Duration sync_time;         // zero: not measured

  bool can_write() const { return disk <= DiskState::kSlow && !withdrawn; }
  // Such as "its disk hangs, so it has withdrawn". It is empty for a healthy node.
  std::string Describe() const;

  // The fields as decimal numbers with spaces between them, the time in microseconds.
  std::string Encode() const;
  // A node that is unknown, or runs an earlier release, counts as healthy.
  static HealthNotice Of(const EndpointState* state);
};

}  // namespace tholos::gossip
