// What somebody may have to answer for later: who did what, from where, and how it ended.
//
//   event        when
//   login        a client said who it is: rightly, or not
//   refused      a statement or an operator's call that its role may not make
//   schema       CREATE, ALTER and DROP of keyspaces, tables, types and indexes; TRUNCATE
//   roles        the same of roles; GRANT and REVOKE
//   operation    an operator's call that changes the node or the ring
//   statement    any other statement, of the keyspaces and roles that were asked for
//
// Values that are bound to markers are never part of it, nor are passwords.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "cql/auth/needs.h"

namespace tholos::cql {

struct AuditEvent {
  std::string_view event;
  std::string role;  // empty: the node's own work, or somebody on its machine
  std::string client;
  std::string what;  // a statement, or a call with its arguments
  absl::Status outcome;
  std::string keyspace = {};  // of the names in `what` that have none
};

// Thread-safe.
class AuditLog {
 public:
  virtual ~AuditLog() = default;
  // Whether a statement that needs this, by this role, is to be kept though it is of no other kind.
  virtual bool Wants(const auth::Needs& needs, std::string_view role) const = 0;
  virtual void Record(AuditEvent event) = 0;
};

}  // namespace tholos::cql
