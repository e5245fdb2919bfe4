// How a range is streamed once, or not at all.
//
//   a b c | d e f    Of the new replicas of a datacenter, the one with the lowest id streams first. The others then stream from it.
//   a+b -> d         Instead of streaming from each of the sources that a quorum's writes need, it has them repaired, and streams
//                    from one. That is a local one if there is any, as when a dead node is replaced.
//   a b c -> a       A replica that stays has the range repaired, and streams nothing. A stream would count as an arrival of the whole
//                    range, and so shelter the replica's deleted rows if it had lost their tombstones (repair/stale.h).
//
// Each way the receiver gets every write that its sources had admitted before the change. If a step fails, it streams from them all.
#include <algorithm>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/ring_mover.h"
#include "cluster/system_replication.h"
#include "replica/decisions.h"
#include "rpc/verbs/datacenters.h"

namespace tholos::cluster {

// A new plan that gives the node more also takes it out of `received`.
bool RingMover::HasStreamed() const {
  const Metadata& now = *deps_.cluster.log().metadata();
  return now.ring_change.has_value() && now.ring_change->began == streamed_change_ &&
         now.ring_change->received.contains(self()) && now.unstreamed.empty();
}

bool RingMover::PlanRemote(const Metadata& now, const ring::ClusterState& state,
                           const ring::Transfer& transfer, const data::TableId& table,
                           ring::ReplicaSet sources, RangesByCover* ranges) {
  const auto is_near = [&](const ring::NodeId& node) {
    return state.DatacenterOf(node) == state.DatacenterOf(self());
  };
  const auto is_damaged = [&](const ring::NodeId& node) {
    return avoided_.contains({node, table});
  };
  const ring::TokenReplicas& replicas = ring::ReplicasOf(state, transfer);
  if (now.ring_change->forced || !now.unstreamed.empty() ||
      transfer.keyspace == kExpendableKeyspace || std::ranges::all_of(sources, is_near) ||
      std::ranges::any_of(sources, is_damaged) || std::ranges::count(replicas.pending, self()) == 0)
    return false;
  const std::vector<data::TokenRange> left = moved_.Left({}, table, {transfer.range});
  if (left.empty()) return true;

  // New replicas have the same sources, unless some replica leaves.
  ring::NodeId first = self();
  if (replicas.leaving.empty()) {
    for (const ring::NodeId& node : replicas.pending)
      if (is_near(node) && !IsGivenUp(node) && !failed_neighbours_.contains(node))
        first = std::min(first, node);
  }
  if (first != self() && !now.ring_change->received.contains(first)) {
    awaited_neighbour_ = state.Find(first)->internode;
    return true;
  }
  if (first != self()) sources = {first};
  std::ranges::stable_partition(sources, is_near);
  std::vector<data::TokenRange>& planned = (*ranges)[{std::move(sources), table}];
  if (planned.empty() || planned.back() != left.back())
    planned.insert(planned.end(), left.begin(), left.end());
  return true;
}

bool RingMover::CanCompare(const Metadata& now, const ring::ClusterState& state,
                           const ring::Transfer& transfer, const data::TableSchema& table,
                           const Outages& outages) const {
  const ring::ReplicaSet& replicas = ring::ReplicasOf(state, transfer).natural;
  const auto takes_part = [&](const ring::NodeId& node) {
    return !outages.down.contains(node) && !now.RemovesAsDead(node) &&
           !state.transition().rebuilds.contains(node) && !avoided_.contains({node, table.id});
  };
  // Repair leaves Paxos state alone.
  return now.unstreamed.empty() && transfer.keyspace != kExpendableKeyspace &&
         table.name != replica::kDecisionsTable && std::ranges::count(replicas, self()) > 0 &&
         std::ranges::all_of(replicas, takes_part) && !options_.faults.Has("held_ranges_streamed");
}

// After an error, the piece's source is the one that has failed.
base::Task<absl::Status> RingMover::FetchCover(Piece* piece, uint64_t plan) {
  size_t needed = piece->cover.size();
  if (piece->held || (piece->merges && deps_.clock.Now() >= merges_from_)) {
    const base::MonotonicTime began = deps_.clock.Now();
    const size_t needed_after_repair = piece->held ? 0 : 1;
    for (size_t i = needed_after_repair; i < needed; ++i) {
      piece->source = piece->cover[i];
      THOLOS_CO_RETURN_IF_ERROR(co_await FetchFrom(piece->source, *piece, plan, /*copies=*/false));
    }
    absl::Status merged;
    if (!options_.faults.Has("sources_not_merged"))
      merged = co_await options_.repair(piece->table, piece->ranges, /*damaged=*/false,
                                        [&] { return !GoesOn(plan); });
    if (merged.ok()) {
      needed = needed_after_repair;
    } else if (piece->held && (absl::IsDataLoss(merged) || options_.is_restoring())) {
      co_return merged;  // The damage may be this node's, and must heal before a stream arrives.
    } else {
      // Attempts that fail take at most a third of the time.
      merges_from_ = deps_.clock.Now() + (2 * (deps_.clock.Now() - began));
      deps_.log.Info(
          "ring", base::StrCat("streaming from ", needed,
                               " replicas, which could not be repaired first: ", merged.message()));
    }
  }
  for (size_t i = 0; i < needed; ++i) {
    piece->source = piece->cover[i];
    THOLOS_CO_RETURN_IF_ERROR(co_await FetchFrom(piece->source, *piece, plan));
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::cluster
