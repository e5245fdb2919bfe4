// Brings a whole book of roles into the cluster: that of a backup, or that of the stored tables after an upgrade.
#pragma once

#include <functional>
#include <string>

#include "cql/auth/roles.h"

namespace tholos::cql::auth {

// Adds the roles, memberships, permissions and service levels that the cluster lacks, reports each, and removes nothing. A role that exists
// keeps the password and the options that were set last. After an error, another call completes the work.
base::Task<absl::Status> RestoreRoles(Roles& roles, RoleBook::Ptr backup,
                                      std::function<void(std::string)> report);

// Makes `stored` the log's book, unless that has one in force. Grants on keyspaces and tables that do not exist are left out. After an
// error, another call begins again. REQUIRES: `stored` was read after the format level had reached 14.
base::Task<absl::Status> MoveRolesIntoLog(cluster::RoleService& log, RoleBook::Ptr stored);

}  // namespace tholos::cql::auth
