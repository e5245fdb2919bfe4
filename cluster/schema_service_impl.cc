#include "cluster/schema_service_impl.h"

#include <utility>

#include "absl/container/flat_hash_set.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/truncation.h"
#include "data/schema/views.h"
#include "ring/quorums.h"

namespace tholos::cluster {
namespace {

constexpr absl::Duration kRingPause = absl::Milliseconds(50);

absl::Status Timeout(const Follower::Reached& reached, std::string_view what) {
  base::RequestError error;
  error.kind = base::RequestErrorKind::kTimeout;
  error.write = true;
  error.consistency = "ALL";
  error.required = static_cast<uint32_t>(reached.asked) + 1;
  error.received = static_cast<uint32_t>(reached.there) + 1;
  return base::MakeRequestError(error, what);
}

}  // namespace

absl::Status SchemaServiceImpl::ErrorOf(const absl::Status& status) const {
  const std::string_view why = base::ToStd(status.message());
  if (absl::IsUnavailable(status) || deps_.faults.Has("unknown_is_unavailable")) {
    return absl::UnavailableError(base::StrCat("the schema cannot be changed now: ", why));
  }
  if (absl::IsDeadlineExceeded(status)) return Timeout({}, why);
  return status;
}

base::Task<void> SchemaServiceImpl::Stop() { co_await gate_.Close(); }

base::Task<absl::StatusOr<SchemaServiceImpl::Warnings>> SchemaServiceImpl::ApplyWithGrants(
    Change change, RoleEdits grants, base::Deadline deadline) {
  co_return co_await base::RunOn(deps_.executor.shard(0),
                                 ApplyHere(std::move(change), std::move(grants), deadline));
}

base::Task<absl::StatusOr<SchemaServiceImpl::Warnings>> SchemaServiceImpl::ApplyHere(
    Change change, RoleEdits grants, base::Deadline deadline) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return absl::UnavailableError("the node is stopping");
  std::vector<std::string> truncated;
  const auto epoch = co_await ChangeLog(std::move(change), std::move(grants), deadline, &truncated);
  if (!epoch.ok()) co_return epoch.status();
  const absl::Status here = co_await deps_.in_force.Wait(*epoch, deadline);
  Follower::Reached reached;
  if (!deps_.faults.Has("others_not_told"))
    reached = co_await deps_.follower.TellAll(*epoch, deadline);
  if (!here.ok()) {
    co_return Timeout(reached,
                      base::StrCat("the schema change is accepted, but not yet in force here: ",
                                   base::ToStd(here.message())));
  }
  if (reached.there < reached.asked) {
    co_return Timeout(
        reached, base::StrCat("the schema change is in force here and at ", reached.there, " of ",
                              reached.asked, " other live nodes; it goes on spreading"));
  }
  Warnings warnings;
  const absl::flat_hash_set<ring::NodeId> away(reached.away.begin(), reached.away.end());
  if (!truncated.empty()) {
    const std::string keyspace = KeyspaceLeftBehind(*deps_.state.Get(), truncated, away);
    if (keyspace.empty()) co_return warnings;
    co_return Timeout(
        reached,
        base::StrCat(
            "the change is accepted, but has not reached a quorum of the replicas of keyspace ",
            keyspace, "; it takes effect there when they return"));
  }
  if (const std::string keyspace = ring::KeyspaceWithAQuorum(*deps_.state.Get(), away);
      !keyspace.empty()) {
    warnings.push_back(base::StrCat("the change is in force on all nodes but ", away.size(),
                                    " that cannot be reached. If they run, they still take writes "
                                    "by the old schema, for parts of keyspace ",
                                    keyspace, " without asking any other node"));
  }
  co_return warnings;
}

absl::flat_hash_set<ring::NodeId> SchemaServiceImpl::NodesDown(const Metadata& now) const {
  absl::flat_hash_set<ring::NodeId> down;
  for (const auto& [id, member] : now.members) {
    if (id != deps_.self && !deps_.liveness.IsAlive(id)) down.insert(id);
  }
  return down;
}

// Steps 1 and 2 of the header. What does not change anything, an error included, holds only if nothing
// newer is in the log.
base::Task<absl::StatusOr<uint64_t>> SchemaServiceImpl::ChangeLog(
    Change change, RoleEdits grants, base::Deadline deadline, std::vector<std::string>* truncated) {
  const base::OwnerScope of_node({});  // All other changes wait for this one.
  const base::Semaphore::Units turn = co_await one_change_.Acquire(1);
  bool newest = deps_.faults.Has("refused_by_old_schema");
  while (true) {
    const Metadata::Ptr now = deps_.log.metadata();
    auto next = change(*now->schema, deps_.clock.WallMicros());
    if (next.ok()) next = data::WithViewsInStep(*next, deps_.clock.WallMicros());
    if (next.ok()) {
      *truncated = TruncatedKeyspaces(*now->schema, *next);
      const std::vector<std::string> recreated = KeyspacesOfRecreatedTables(*now->schema, *next);
      absl::Status refusal = CheckTruncation(*now, *truncated, NodesDown(*now));
      refusal.Update(CheckRecreation(*now, recreated, NodesDown(*now)));
      truncated->insert(truncated->end(), recreated.begin(), recreated.end());
      if (!refusal.ok()) next = std::move(refusal);
    }
    if (!next.ok() || next->digest() == now->schema->digest()) {
      if (newest && next.ok()) co_return now->schema_epoch;
      if (newest) co_return next.status();
      const absl::Status read = co_await deps_.log.log().ReadBarrier(deadline);
      if (!read.ok()) co_return ErrorOf(read);
      newest = deps_.log.metadata()->schema_epoch == now->schema_epoch;
      continue;
    }
    ChangeSchema changes{next->ChangesSince(*now->schema), now->schema_epoch};
    if (now->roles->in_log) changes.grants = grants;
    if (now->ring_change.has_value() && !ReplicationChanged(*now->schema, *next).empty()) {
      const absl::Status verdict = cluster::Apply(*now, now->epoch + 1, changes).verdict;
      if (!verdict.ok()) {
        // Data move, mostly for a moment.
        if (deps_.clock.Now() + kRingPause >= deadline)
          co_return Timeout({}, base::ToStd(verdict.message()));
        co_await base::SleepFor(kRingPause);
        newest = false;
        continue;
      }
    }
    if (check_room_ != nullptr && !ReplicationChanged(*now->schema, *next).empty()) {
      const absl::Status room = co_await check_room_(now, changes);
      if (!room.ok()) co_return base::InvalidRequest(base::ToStd(room.message()));
    }
    auto epoch = co_await deps_.log.Propose(changes, deadline);
    while (deps_.faults.Has("overtaken_change_kept") && absl::IsAborted(epoch.status())) {
      changes.schema_epoch = deps_.log.metadata()->schema_epoch;
      epoch = co_await deps_.log.Propose(changes, deadline);
    }
    if (epoch.ok()) co_return *epoch;
    if (deps_.faults.Has("overtaken_is_done") && absl::IsAborted(epoch.status()))
      co_return deps_.log.metadata()->epoch;
    if (!absl::IsAborted(epoch.status())) co_return ErrorOf(epoch.status());
    newest = false;
  }
}

}  // namespace tholos::cluster
