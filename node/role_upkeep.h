// RoleUpkeep: keeps this node's roles and settings in step with the cluster. Shard 0 only.
//
//   at the start     It refuses settings that would open the cluster or lock out applications.
//   once             It records what this node demands of clients (cluster/access.h).
//   below level 14   It reads the stored tables of roles every second.
//   from level 14    The log's leader moves those into the log, and drops them.
#pragma once

#include "base/async/event.h"
#include "base/job_runner.h"
#include "cluster/cluster.h"
#include "cql/auth/roles.h"
#include "cql/processor.h"
#include "node/cluster_member.h"
#include "node/node_deps.h"
#include "node/node_options.h"

namespace tholos::node {

class RoleUpkeep {
 public:
  // All outlive it.
  RoleUpkeep(ClusterMember& node, cluster::Cluster& cluster, cql::Processor& queries,
             const NodeOptions& options, const NodeDeps& deps)
      : node_(node), cluster_(cluster), queries_(queries), options_(options), deps_(deps) {}

  // As soon as the node is a member. kFailedPrecondition: it must not serve with its settings.
  base::Task<absl::Status> CheckSettings();
  // Once the node can read tables. It fails like CheckSettings, or if it cannot read the roles that it needs for that.
  base::Task<absl::Status> Start(base::JobRunner& jobs);

 private:
  cluster::Access access() const { return options_.access.value_or(cluster::Access::kOpen); }
  cluster::Metadata::Ptr metadata() const { return cluster_.log().metadata(); }
  bool BeginsToEnforceUnasked() const;
  absl::Status CheckNobodyIsLockedOut();
  base::Task<absl::Status> RecordAccess(base::Job& job);
  base::Task<absl::Status> TryRecordAccess();
  base::Task<absl::Status> ReadTables(uint64_t& reads, base::Job& job);
  base::Task<absl::Status> MoveTables(base::Job& job);
  void WarnOfAnonymous();

  ClusterMember& node_;
  cluster::Cluster& cluster_;
  cql::Processor& queries_;
  const NodeOptions& options_;
  const NodeDeps& deps_;
  bool has_recorded_ = false;
  base::Event epoch_changed_;
};

// Fails if a start with permissions that nobody has asked for could lock roles out.
absl::Status CheckDefaultPermissions(ClusterMember& node, cql::auth::Roles& roles);

// For backup::RestoreRoles.
base::Task<absl::Status> RestoreRolesOfBackup(ClusterMember* node, cql::Processor* queries,
                                              cluster::RoleBook::Ptr saved,
                                              std::function<void(std::string)> report);

}  // namespace tholos::node
