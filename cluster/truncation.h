// When a schema change that truncates tables may be proposed, and when it may be acknowledged.
//
// A node that has not applied the TRUNCATE still serves the old storage generation. That is harmless
// while such nodes are a minority: every quorum has a replica that refuses, and the coordinator
// catches up. Unreachable nodes that are a quorum by themselves could acknowledge a write after the
// TRUNCATE and lose it when they catch up, so TRUNCATE never succeeds without them.
#pragma once

#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "cluster/metadata.h"

namespace tholos::cluster {

// The keyspaces in which `next` has truncated a table of `before`, or has put a restored one in its place.
std::vector<std::string> TruncatedKeyspaces(const data::Schema& before, const data::Schema& next);

// The keyspaces in which `next` has a new table under a name that may have been dropped. For nodes that have missed the DROP, that is a TRUNCATE.
std::vector<std::string> KeyspacesOfRecreatedTables(const data::Schema& before,
                                                    const data::Schema& next);

// The first of `keyspaces` in which `nodes` are a QUORUM or LOCAL_QUORUM of some token range, or
// an empty string.
std::string KeyspaceLeftBehind(const ring::ClusterState& state,
                               const std::vector<std::string>& keyspaces,
                               const absl::flat_hash_set<ring::NodeId>& nodes);

// OK if tables of `keyspaces` may be truncated while `down` cannot be reached. kUnavailable if `down` are a quorum.
absl::Status CheckTruncation(const Metadata& now, const std::vector<std::string>& keyspaces,
                             const absl::flat_hash_set<ring::NodeId>& down);
// The same for tables that are created again. kUnavailable if `down` are a quorum.
absl::Status CheckRecreation(const Metadata& now, const std::vector<std::string>& keyspaces,
                             const absl::flat_hash_set<ring::NodeId>& down);

}  // namespace tholos::cluster
