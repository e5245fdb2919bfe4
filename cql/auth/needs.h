// Who asks, and what a statement needs him to be allowed: every plan (plan.h) names its needs, and
// Roles::Check (roles.h) decides before anything runs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "cql/auth/permission.h"

namespace tholos::cql::auth {

struct Identity {
  // What clients are that nobody asks who they are.
  static constexpr std::string_view kAnonymous = "anonymous";
  // The node's own work: it may do everything.
  static Identity Node() { return {"", true}; }
  static Identity Role(std::string_view name) { return {std::string(name), false}; }

  std::string role;  // empty: nobody, who may do nothing where permissions are asked for
  bool is_node = false;
  // Set if the client has logged in: cluster::Role::login_granted at that time.
  std::optional<int64_t> login_granted = std::nullopt;
};

struct Need {
  Need(Permission permission, const Resource& resource);

  Permission permission;
  std::vector<std::string> granted_on;  // any of these will do: as they are stored
  std::string resource;                 // as it is shown
};

// What the built-in roles allow (rights.h). Each includes the one before it, and none reads rows.
enum class Duty : uint8_t { kNone, kMonitor, kOperator };

// Empty: whoever has logged in may do it.
struct Needs {
  std::vector<Need> all;

  // A statement that raises somebody's rights sets this: whoever is no superuser is refused with
  // this message.
  std::string_view superusers_only = {};
  // The role that the statement changes, drops or gives to another. Only superusers do that with
  // one that is a superuser.
  std::string role = {};
  bool changes_status = false;  // it sets SUPERUSER of `role`: nobody does that of himself
  bool only_password = false;   // of `role`: everybody may change his own
  Duty duty = Duty::kNone;      // A role with this duty needs nothing else.
  bool existing_role = false;   // Also where permissions are not enforced, the role must exist.
};

// system_auth, system_traces, ...: a permission on ALL KEYSPACES is none on these, and none but
// SELECT can be granted on them.
bool IsKeyspaceOfNodes(std::string_view keyspace);

// What reading, writing and defining take; the rules are Cassandra's. A system table can be open to
// more readers (system_tables.h).
Needs ToRead(const std::string& keyspace, const std::string& table);
Needs ToWrite(const std::string& keyspace, const std::string& table, bool reads = false);
Needs To(Permission permission, const Resource& resource);
// Superusers and the roles with this duty are allowed. With kNone, only superusers are.
Needs OfDuty(Duty duty);

absl::Status Unauthorized(std::string_view message);
// kUnauthorized, after which a front end closes the connection or checks its credentials again.
absl::Status LoginEnded(std::string_view message);
bool IsLoginEnded(const absl::Status& status);

}  // namespace tholos::cql::auth
