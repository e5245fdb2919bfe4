// How a client of the local socket reaches the Admin service of the other nodes, whose logins it does not have.
#pragma once

#include <cstdint>

namespace tholos {

// The request header with the host id of the node that is to run the call. A node of a release before 0.6 would ignore it.
inline constexpr char kRelayHeader[] = "tholos-relay-to";
// From this format level on, nodes relay calls and store settings.
inline constexpr uint32_t kAdminRelayLevel = 13;

}  // namespace tholos
