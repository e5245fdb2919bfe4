// The addresses that a node binds, and those that it advertises.
//
//                      default                                       may be a name
//   listen             127.0.0.1                                     yes, looked up at the start
//   advertise          listen                                        yes, looked up by each peer
//   advertise_client   the host of advertise                         yes, looked up by each client
//   advertise_native   the host of advertise; if that is a name,     yes, looked up at the start:
//                      the bound address unless it is a wildcard     drivers take only IP addresses
#pragma once

#include "absl/status/status.h"
#include "node/config.h"

namespace tholos::node {

// Afterwards `listen` can be bound, and the three advertised endpoints have a host and a port. It
// blocks while names are looked up. An error names the setting.
absl::Status CompleteAddresses(Config* config);

}  // namespace tholos::node
