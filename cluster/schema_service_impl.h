// SchemaServiceImpl: changes of the schema, by way of the metadata log.
//
//   1. newest schema -> next    the caller's pure step
//   2. propose the difference   refused if somebody was faster: again from 1
//   3. in force here            storage makes or drops tables, on every shard
//   4. in force everywhere      on every live node, and each knows it of the others: clients that ask
//                               any of them see that all agree
//   5. who is away              goes on with the old schema. Where a quorum of replicas is, the client is
//                               warned: what they acknowledge may be lost with a table that was dropped
//
// Changes through one node go one after another; so nodes compete for the log, not requests.
#pragma once

#include <string>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "base/async/semaphore.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/seeded_bugs.h"
#include "cluster/follower.h"
#include "cluster/in_force.h"
#include "cluster/metadata_log.h"
#include "cluster/schema_service.h"
#include "gossip/liveness.h"
#include "ring/cluster_state.h"

namespace tholos::cluster {

class SchemaServiceImpl final : public SchemaService {
 public:
  struct Deps {
    const base::Clock& clock;
    base::Executor& executor;
    MetadataLog& log;
    InForce& in_force;
    Follower& follower;
    const ring::ClusterStateHolder& state;
    const base::SeededBugs& faults;
    const gossip::LivenessView& liveness;
    ring::NodeId self;
  };
  explicit SchemaServiceImpl(Deps deps) : deps_(deps) {}

  // Ends changes under way; before what it uses stops.
  base::Task<void> Stop();

  // A change of replication is refused if this fails.
  using RoomCheck = std::function<base::Task<absl::Status>(Metadata::Ptr, cluster::Change)>;
  void SetRoomCheck(RoomCheck check) { check_room_ = std::move(check); }

  using Warnings = std::vector<std::string>;
  base::Task<absl::StatusOr<Warnings>> ApplyWithGrants(Change change, RoleEdits grants,
                                                       base::Deadline deadline) override;

 private:
  base::Task<absl::StatusOr<Warnings>> ApplyHere(Change change, RoleEdits grants,
                                                 base::Deadline deadline);
  // `*truncated` receives the keyspaces in which the change truncates a table (truncation.h).
  base::Task<absl::StatusOr<uint64_t>> ChangeLog(Change change, RoleEdits grants,
                                                 base::Deadline deadline,
                                                 std::vector<std::string>* truncated);
  absl::flat_hash_set<ring::NodeId> NodesDown(const Metadata& now) const;
  // What the log says, for a client.
  absl::Status ErrorOf(const absl::Status& status) const;

  const Deps deps_;
  base::Semaphore one_change_{1};
  base::Gate gate_;
  RoomCheck check_room_;
};

}  // namespace tholos::cluster
