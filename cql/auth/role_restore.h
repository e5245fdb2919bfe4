// Brings back the roles of a backup, from the tables that a restore has staged in system_auth.
#pragma once

#include <functional>
#include <string>

#include "cql/query_processor.h"
#include "ring/cluster_state.h"

namespace tholos::cql::auth {

// Adds the roles, memberships, permissions and service levels that the cluster lacks, reports each, and removes nothing. A role that exists
// keeps the password and the options that were set last. After an error, another call completes the work.
base::Task<absl::Status> RestoreStagedRoles(QueryProcessor& queries, ring::ClusterState::Ptr state,
                                            std::function<void(std::string)> report);

}  // namespace tholos::cql::auth
