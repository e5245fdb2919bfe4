// StatementControl: lists the running statements of the cluster, and ends reads that nobody wants any more.
//
// A statement is known to the shard that coordinates it. While a shard has reads, it checks four times a second whether their
// clients and logins still exist. The ids of cancelled reads go to every shard of every node, where their work ends at its next
// slice. That message is repeated while a read is still running, so it may be lost.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/async/scope.h"
#include "base/job_runner.h"
#include "cql/auth/roles.h"
#include "cql/node_views.h"
#include "cql/running_statements.h"
#include "node/cluster_member.h"
#include "node/node_deps.h"

namespace tholos::node::monitor {

// On shard 0. The constructor's arguments outlive it.
class StatementControl {
 public:
  // Before the transport starts.
  StatementControl(ClusterMember& node, const NodeDeps& deps, const base::SeededBugs& faults,
                   std::function<cql::auth::Roles&()> roles);
  ~StatementControl();
  base::Task<void> Start();
  base::Task<void> Stop();

  std::vector<cql::RunningStatements*> lists() const;
  // The rows of system_views.running_statements.
  base::Task<cql::ClusterViewRows> Rows(base::Deadline deadline);
  base::Task<cql::CancelOutcome> Cancel(cql::CancelFilter filter, base::Deadline deadline);

 private:
  struct Shard;
  struct Request;
  struct Response;
  struct DetailedResponse;

  base::Task<Response> AskCluster(Request request, base::Deadline deadline);
  base::Task<void> AskNode(ring::NodeInfo node, const Request* request, base::Deadline deadline,
                           Response* all);
  base::Task<absl::StatusOr<std::string>> Respond(rpc::Incoming message);

  // The rest runs on any shard.
  base::Task<Response> AskShards(Request request);
  base::Task<Response> AskShard(Shard* shard, const Request* request);
  base::Task<void> Supervise(Shard* shard, base::Job& job);
  base::Task<void> CancelAbandoned(Shard* shard);
  base::Task<void> EndCancelled(Shard* shard);

  ClusterMember& node_;
  const NodeDeps& deps_;
  const base::SeededBugs& faults_;
  const std::function<cql::auth::Roles&()> roles_;
  std::vector<std::unique_ptr<Shard>> shards_;
};

}  // namespace tholos::node::monitor
