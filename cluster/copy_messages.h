// The messages of copy_check.h. Their layouts are in docs/internals/format-internode.md.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/endpoint.h"
#include "ring/cluster_state.h"

namespace tholos::cluster {

// One run of a node: the response to IDENTIFY, and the request of FIND_DUPLICATE.
struct ProcessIdentity {
  base::Uuid log;  // Nil: it has none, or its release does not report it.
  ring::NodeId node;
  uint64_t nonce = 0;  // drawn at each start
  bool is_starting = false;
  // Its metadata. Only IDENTIFY has these.
  uint64_t epoch = 0;
  uint64_t log_hash = 0;  // at the smaller of both nodes' epochs; 0: unknown
  std::map<ring::NodeId, base::Endpoint> addresses;
};

// Whether another process runs as a node: the response to FIND_DUPLICATE.
struct Duplicate {
  // The numbers are on the wire. A larger one overrules a smaller one.
  enum class State : uint8_t { kNone = 0, kSilent = 1, kRunning = 2 };
  State state = State::kNone;
  std::string address;
};

std::string Encode(const ProcessIdentity& process);
std::string Encode(const Duplicate& duplicate);
// Both return kDataLoss for a malformed message.
absl::StatusOr<ProcessIdentity> DecodeProcessIdentity(std::string_view bytes);
absl::StatusOr<Duplicate> DecodeDuplicate(std::string_view bytes);

}  // namespace tholos::cluster
