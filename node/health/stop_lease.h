// StopLeases: the lease in the metadata log that says who may stop now (cluster::StopLease). Shard 0 only.
//
//   stop check ──> Take ──> the nodes stop ──> they are back, or the time is up ──> the log's leader ends it
//
// Take succeeds only if the lease has not changed since before the check, so no other reserved stop lies between the two. Nobody has to
// give a lease back, and a command that is killed leaves nothing to clean up. Its time runs on monotonic clocks, from when each node saw
// it. A lease that ends while its nodes are down is safe too, because the next check does not count them.
#pragma once

#include <cstdint>
#include <optional>

#include "base/async/event.h"
#include "base/job_runner.h"
#include "cluster/metadata.h"
#include "node/health/context.h"

namespace tholos::node {

class StopLeases {
 public:
  explicit StopLeases(const HealthContext& context);
  void Start(base::JobRunner& jobs);

  // `lease.epoch` is that of the free lease from before the check. kAborted: another stop was reserved since.
  base::Task<absl::Status> Take(cluster::StopLease lease);
  // kFailedPrecondition says why the node could not restart itself now.
  base::Task<absl::Status> CheckRestart(ring::NodeId id);
  // Ends the present lease, if there is one.
  base::Task<absl::Status> Release();

 private:
  base::Task<absl::StatusOr<std::string>> Respond() const;
  std::string OwnObstacle() const;
  base::Task<absl::Status> Step(base::Job& job);
  base::Task<absl::Status> Replace(cluster::StopLease lease);
  base::Task<absl::Status> RestartIfAsked(cluster::StopLease lease);
  bool HasReturned(const ring::NodeId& id, int64_t generation) const;
  const cluster::StopLease& present() const;

  const HealthContext& context_;
  base::Event changed_;
  uint64_t seen_epoch_ = 0;
  base::MonotonicTime seen_at_;
  std::optional<base::MonotonicTime> returned_at_;
  bool restarts_ = false;
};

}  // namespace tholos::node
