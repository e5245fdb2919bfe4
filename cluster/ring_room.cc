// Whether the receivers of a ring change have the disk space for it. The estimate assumes that a keyspace's data is spread
// evenly over the tokens. Where no size can be had, the change may begin: each receiver checks again before it streams.
#include <map>
#include <utility>

#include "base/async/when_all.h"
#include "base/strings.h"
#include "cluster/disk_notice.h"
#include "cluster/ring_mover.h"
#include "cluster/ring_plan.h"
#include "cluster/system_replication.h"

namespace tholos::cluster {

base::Task<std::optional<double>> RingMover::BytesOfKeyspace(ring::ClusterState::Ptr state,
                                                             std::string keyspace) const {
  const auto share_of = [&](const ring::NodeId& node) {
    return state->Ownership(keyspace, node).value_or(0);
  };
  double bytes = 0;
  if (const double share = share_of(self()); share > 0) {
    for (const auto& table : state->schema().tables(keyspace)) {
      // The table may have been dropped.
      const auto stats = co_await deps_.engine.Stats(table->id);
      if (stats.ok())
        bytes += static_cast<double>(stats->sstable_bytes + stats->memtable_bytes) / share;
    }
    co_return bytes;
  }
  for (const auto& [id, node] : state->nodes()) {
    if (!deps_.gossiper.IsAlive(id) || share_of(id) == 0) continue;
    std::vector<base::Task<absl::StatusOr<uint64_t>>> sizes;
    for (const auto& table : state->schema().tables(keyspace))
      sizes.push_back(deps_.fetcher.SizeOf(node.internode, table->id));
    for (const auto& size : co_await base::WhenAll(std::move(sizes))) {
      if (!size.ok() && !absl::IsNotFound(size.status())) co_return std::nullopt;
      bytes += static_cast<double>(size.value_or(0));
    }
    co_return bytes / share_of(id);
  }
  co_return std::nullopt;
}

base::Task<absl::Status> RingMover::CheckRoom(Metadata::Ptr now, Change change) const {
  if (auto* leave = std::get_if<Leave>(&change)) leave->in_turn = false;
  // The log refuses a change that has no plan, or lets it wait for its turn.
  const absl::StatusOr<RingPlan> plan = PlanRingChange(*now, change);
  if (!plan.ok() || now->ring_change.has_value()) co_return absl::OkStatus();
  const ring::ClusterState::Ptr state = now->State();
  // Nobody watches such a change, so it takes no chances.
  constexpr double kUnattendedMargin = 1.25;
  const bool unattended = std::holds_alternative<RemoveUnattended>(change);
  std::map<ring::NodeId, uint64_t> incoming;
  for (const auto& [keyspace, shares] : plan->gains) {
    const std::optional<double> size = co_await BytesOfKeyspace(state, keyspace);
    if (unattended && !size.has_value() && !FollowsRing(keyspace))
      co_return absl::FailedPreconditionError(
          base::StrCat("the size of keyspace ", keyspace, " is unknown"));
    const double bytes = size.value_or(0) * (unattended ? kUnattendedMargin : 1);
    for (const auto& [node, share] : shares) incoming[node] += static_cast<uint64_t>(bytes * share);
  }
  co_return cluster::CheckRoom(deps_.gossiper.state(), incoming);
}

}  // namespace tholos::cluster
