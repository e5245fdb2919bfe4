// The role `anonymous`: what a gRPC client is that does not log in. On a node that asks for
// passwords, such a client is admitted only while the role exists.
//
// Earlier releases admitted these clients, with all rights, unless `authorizer: roles` was set. To
// keep them working, the upgrade of such a cluster creates the role as a superuser. This is decided
// once for the whole cluster, and recorded in the comment of the table system_auth.roles:
//
//     (empty) ────> kRolesComment <──────────────────────┐ CREATE ROLE anonymous
//       upgrade          │ DROP ROLE anonymous           │
//                        └────> kAnonymousDroppedComment ┘
//
// The comment is part of the schema, so it is in the metadata log. Unlike a tombstone it never
// expires, and a node that was down or restored from an old disk learns it before it admits anybody.
// This release creates the table with kRolesComment, so a new cluster never gets the role.
#pragma once

#include <atomic>
#include <functional>
#include <string_view>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/job_runner.h"
#include "base/log.h"
#include "cluster/schema_service.h"
#include "cql/query_processor.h"
#include "ring/cluster_state.h"

namespace tholos::cql::auth {

// These are stored. Do not reword them.
inline constexpr std::string_view kRolesComment = "role definitions";
inline constexpr std::string_view kAnonymousDroppedComment =
    "role definitions; the role anonymous was dropped";

bool IsAnonymousDropped(const data::Schema& schema);
// DROP ROLE and CREATE ROLE call this before they write. Errors: those of the schema change.
base::Task<absl::Status> SetAnonymousDropped(cluster::SchemaService& schema, bool dropped,
                                             base::Deadline deadline);

// Carries out the upgrade, and warns while the role exists. Start and Stop run on shard 0; the rest
// is usable from every shard.
class AnonymousRole {
 public:
  struct Options {
    bool asks_for_passwords = false;
    bool enforces_permissions = false;
  };
  // All outlive it.
  struct Deps {
    const base::Clock& clock;
    base::Metrics& metrics;
    base::Log& log;
    QueryProcessor& queries;
    cluster::SchemaService& schema;
    std::function<ring::ClusterState::Ptr()> state;
  };
  AnonymousRole(Options options, Deps deps);

  base::Task<void> Start();
  base::Task<void> Stop();

  // The tables of roles are from an earlier release, and no node has upgraded them yet.
  bool NeedsUpgrade() const;
  // Waits until the upgrade is done and, on a node that asks for passwords, until the metadata log
  // has confirmed that this node's schema is current. kUnavailable at the deadline.
  base::Task<absl::Status> AwaitDecided(base::Deadline deadline) const;
  // OK: a client without a login is admitted. kPermissionDenied: it is not. Any other error means
  // that this could not be found out.
  base::Task<absl::Status> Admit(base::Deadline deadline) const;

 private:
  base::Task<absl::Status> Run(base::MonotonicTime& warn_at);
  base::Task<absl::Status> Decide(base::Deadline deadline);
  base::Task<absl::Status> KeepOldClients(base::Deadline deadline);
  base::Task<absl::Status> ConfirmSchema(base::Deadline deadline) const;

  const Options options_;
  const Deps deps_;
  std::atomic<bool> decided_;
  base::JobRunner jobs_{deps_.metrics, deps_.log};
};

}  // namespace tholos::cql::auth
