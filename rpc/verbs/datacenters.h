// The verbs for clusters of several datacenters.
#pragma once

#include "rpc/transport.h"

namespace tholos::rpc {

// The first of each pair crosses the link, and the second goes from the relay to the other replicas. That one is in the foreground
// class, because two relays that wait for each other's background queues would deadlock.
inline constexpr Verb kRelayHintsVerb{70};  // coordinator/hints/hint_relay.h
inline constexpr Verb kRelayedHintsVerb{71};
inline constexpr Verb kRelayRepairVerb{72};  // repair/relay.cc
inline constexpr Verb kRelayedRepairVerb{73};
// These are the rounds of Paxos at LOCAL_SERIAL, with the same bodies.
inline constexpr Verb kLocalPrepareVerb{74};
inline constexpr Verb kLocalAcceptVerb{75};
inline constexpr Verb kLocalPrepareAcceptVerb{76};
inline constexpr Verb kNewAddressVerb{77};  // cluster/new_addresses.h
inline constexpr Verb kPingVerb{78};

}  // namespace tholos::rpc
