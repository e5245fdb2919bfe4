// Roles and permissions as they are kept: in tables of the cluster itself, with the names and columns
// that Cassandra's tools read.
//
//   system_auth.roles                role, can_login, is_superuser, member_of, salted_hash
//              .role_members         (role, member)
//              .role_permissions     (role, resource), permissions
//              .network_permissions  role, dcs: the datacenters that it may use; no row: all
//
// The keyspace has three copies in each datacenter. What belongs together is written in one logged batch, at EACH_QUORUM, or at
// QUORUM while a datacenter is down. A read that fails is repeated at QUORUM and then at ONE. The tables are made with the
// first role. A statement that writes in them does the same as one about roles.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/time.h"
#include "cql/auth/permission.h"
#include "cql/query_processor.h"

namespace tholos::cql::auth {

struct StoredRole {
  std::string name;
  bool is_superuser = false;
  bool can_login = false;
  std::vector<std::string> member_of;    // sorted
  std::vector<std::string> datacenters;  // none: all
  int64_t login_granted = 0;             // as in Identity
};

struct StoredPermissions {
  std::string role;
  std::string resource;  // Resource::Stored
  PermissionSet permissions;
};

// What is not given is false, none or all in a new role, and stays as it is in an existing one.
struct RoleChange {
  std::optional<bool> is_superuser;
  std::optional<bool> can_login;
  std::optional<std::string> salted_hash;
  std::optional<std::vector<std::string>> datacenters;
  // For Alter: `can_login` keeps this write time, so that the role keeps its connections.
  std::optional<int64_t> login_granted = std::nullopt;
};

// Usable from every shard. Its errors are those of the reads and writes.
class RoleStore {
 public:
  // It outlives the store.
  explicit RoleStore(QueryProcessor& queries, coordinator::ConsistencyLevel reads_at =
                                                  coordinator::ConsistencyLevel::kQuorum)
      : queries_(queries), reads_at_(reads_at) {}

  // Makes keyspace and tables, as far as they are missing.
  base::Task<absl::Status> MakeTables(base::Deadline deadline);
  // One more table, from its name and columns. REQUIRES: the keyspace exists.
  base::Task<absl::Status> MakeTable(std::string definition, base::Deadline deadline);

  base::Task<absl::StatusOr<std::optional<StoredRole>>> Find(std::string role,
                                                             base::Deadline deadline);
  base::Task<absl::StatusOr<std::vector<StoredRole>>> All(base::Deadline deadline);  // by name
  // By role and resource; of one role, or of all.
  base::Task<absl::StatusOr<std::vector<StoredPermissions>>> Permissions(
      std::optional<std::string> role, base::Deadline deadline);

  // What a role of this name had before is gone.
  base::Task<absl::Status> Create(std::string role, RoleChange change, base::Deadline deadline);
  // The role cannot log in. It is written with the oldest timestamp, so every change of it wins.
  base::Task<absl::Status> CreateSuperuserUnlessDropped(std::string role, base::Deadline deadline);
  base::Task<absl::Status> Alter(std::string role, RoleChange change, base::Deadline deadline);
  // With its memberships, and the permissions that it has and that others have on it.
  base::Task<absl::Status> Drop(StoredRole role, base::Deadline deadline);
  base::Task<absl::Status> SetMember(std::string role, std::string member, bool is_member,
                                     base::Deadline deadline);
  base::Task<absl::Status> SetPermissions(std::string role, std::vector<Resource> resources,
                                          PermissionSet permissions, bool granted,
                                          base::Deadline deadline);
  // What anybody may do with the resource and all below it.
  base::Task<absl::Status> RevokeAllOn(Resource resource, base::Deadline deadline);

  using Rows = std::vector<std::vector<data::Value>>;
  // All pages of a SELECT.
  base::Task<absl::StatusOr<Rows>> Read(std::string query, std::vector<std::string> values,
                                        base::Deadline deadline);
  base::Task<absl::Status> Write(std::vector<BatchItem> items, base::Deadline deadline);

 private:
  base::Task<absl::StatusOr<std::vector<BatchItem>>> RevocationsOn(Resource resource,
                                                                   base::Deadline deadline);

  QueryProcessor& queries_;
  const coordinator::ConsistencyLevel reads_at_;
};

}  // namespace tholos::cql::auth
