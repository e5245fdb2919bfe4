// Who calls over gRPC. A call says so in its metadata, as HTTP does:
//
//   authorization: Basic <base64 of name:password>
//   authorization: Bearer <token>                       (rpc/tls/token.h)
//
// One that says nothing is the role that its certificate names, where certificates are roles, and else
// `anonymous`, if that role exists. Who comes through the node's socket file owns the node, and may do everything. What the role may do is
// decided by the plan of its statement (cql/auth/roles.h), or by admin_rights.h.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "cluster/cluster_id.h"
#include "cql/audit.h"
#include "cql/auth/authenticator.h"
#include "cql/auth/needs.h"
#include "cql/auth/roles.h"

namespace tholos::node {

// What a call says of itself.
struct Claim {
  std::string host;
  bool is_local_socket = false;
  std::string authorization;  // empty: none
  std::string certificate;    // the name in the client's, which was verified; empty: none
  std::string call = {};      // what he asks for, for the audit log; empty: not said
  std::string cluster = {};   // the id or name of the cluster that the client means; empty: any
};

struct Caller {
  std::string host;
  cql::auth::Identity who;
  // The caller is admitted only while the role `anonymous` exists. A stream checks that again.
  bool needs_anonymous_role = false;
};

// Usable from every shard.
class Logins {
 public:
  // All outlive it.
  struct Deps {
    const base::Clock& clock;
    cql::auth::Authenticator& authenticator;
    cql::auth::Roles& roles;
    cql::AuditLog* audit = nullptr;  // null: none
    bool certificates_are_roles = false;
    // For tokens: where they are checked, and the PEM file of those who sign them; empty: there are none.
    base::Loop* background = nullptr;
    std::string authority = {};
    std::string cluster_name = {};
    const cluster::ClusterId& cluster_id;
  };
  explicit Logins(Deps deps) : deps_(std::move(deps)) {}

  bool asks_for_logins() const { return asks_for_logins_; }
  // What logins are decided by on this shard. It is null if nobody is asked for one.
  cluster::RoleBook::Ptr book() const { return asks_for_logins_ ? deps_.roles.book() : nullptr; }
  std::string cluster_id() const { return deps_.cluster_id.Get(); }

  // kUnauthenticated: he is not whom he says. kPermissionDenied: he says nothing, and there is no role for
  // such people.
  base::Task<absl::StatusOr<Caller>> Identify(Claim claim);
  // The same, and kPermissionDenied unless the role has what the call needs.
  base::Task<absl::StatusOr<Caller>> Authorize(Claim claim, cql::auth::Needs needs);
  // On a node that asks for passwords: OK if callers without a login are admitted.
  base::Task<absl::Status> CheckAnonymous() const;
  // Whether this node asks for passwords and is known to admit callers without one.
  base::Task<bool> AdmitsAnonymous() const;
  // How such a call ended, if it changes something (`call` is not empty). Any thread.
  void Record(const Caller& caller, std::string call, const absl::Status& outcome) const;

 private:
  base::Task<absl::StatusOr<std::string>> RoleOfToken(std::string token) const;
  base::Task<absl::StatusOr<cql::auth::Identity>> CheckBasic(std::string authorization,
                                                             std::string host);
  void Refused(const Caller& caller, std::string call, const absl::Status& why) const;

  const Deps deps_;
  const bool asks_for_logins_ = !deps_.authenticator.class_name().empty();
};

}  // namespace tholos::node
