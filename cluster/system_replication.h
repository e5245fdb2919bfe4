// The replication of system_traces follows the ring. So does that of system_auth, which is stored only below level 14.
//
//   keyspace         replicas in each datacenter
//   system_auth      3
//   system_traces    2
//
// A datacenter with fewer nodes has a replica on each. ALTER KEYSPACE may raise a factor as far as there are
// nodes, and cannot lower it. SimpleStrategy stays while there is one datacenter, and becomes
// NetworkTopologyStrategy with the second, so that every datacenter can authenticate its clients alone.
//
// The new replication is part of the ring change that adds or removes the nodes. It is streamed, switched
// and cancelled with that change. All functions here are pure.
#pragma once

#include <optional>
#include <string_view>

#include "cluster/metadata.h"

namespace tholos::cluster {

bool FollowsRing(std::string_view keyspace);
// Traces expire within a day and are written at ONE. No ring change waits for a dead node because of them.
inline constexpr std::string_view kExpendableKeyspace = "system_traces";

// These two are part of Apply, from format level 6 on. The first adapts the replication to a new plan of the
// ring change. The second does so while the ring is at rest, if that needs no streaming.
void AdaptSystemKeyspacesToPlan(Metadata* next);
void AdaptSystemKeyspacesAtRest(Metadata* next);

// Returns the entry that adapts what is left, if anything is. That happens after an upgrade, and when
// system_auth was created during a ring change.
std::optional<ChangeSchema> SystemKeyspaceChange(const Metadata& now);

}  // namespace tholos::cluster
