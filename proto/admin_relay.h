// How a client of the local socket reaches the Admin service of the other nodes, whose logins it does not have.
#pragma once

namespace tholos {

// The request header with the host id of the node that is to run the call.
inline constexpr char kRelayHeader[] = "tholos-relay-to";

}  // namespace tholos
