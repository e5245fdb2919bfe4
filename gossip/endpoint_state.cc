#include "gossip/endpoint_state.h"

#include <algorithm>

namespace tholos::gossip {
std::string_view StateKeyName(StateKey key) {
  switch (key) {
    case StateKey::kInternode:
      return "INTERNODE";
    case StateKey::kLoad:
      return "LOAD";
    case StateKey::kShutdown:
      return "SHUTDOWN";
    case StateKey::kServing:
      return "SERVING";
    case StateKey::kMoving:
      return "MOVING";
    case StateKey::kRepair:
      return "REPAIR";
    case StateKey::kDisk:
      return "DISK";
    case StateKey::kHealth:
      return "HEALTH";
    case StateKey::kEpoch:
      return "EPOCH";
  }
  return "?";
}

uint64_t EndpointState::MaxVersion() const {
  uint64_t version = heartbeat;
  for (const auto& [key, value] : values) version = std::max(version, value.version);
  return version;
}

std::string_view EndpointState::Get(StateKey key) const {
  const auto it = values.find(key);
  return it == values.end() ? std::string_view() : std::string_view(it->second.value);
}

size_t EndpointState::Bytes() const {
  size_t bytes = 0;
  for (const auto& [key, value] : values) bytes += value.value.size();
  return bytes;
}

}  // namespace tholos::gossip
