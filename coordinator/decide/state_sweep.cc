#include "coordinator/decide/state_sweep.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "coordinator/decide/proposal.h"
#include "data/pages.h"
#include "replica/decisions.h"
#include "replica/write.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kSweepRequestTime = absl::Seconds(10);

// What cannot be decoded may be open.
bool IsOpenProposal(const replica::DecisionState& state) {
  if (state.proposal.empty()) return false;
  const auto proposal = DecodeProposal(state.proposal);
  return !proposal.ok() || !proposal->settled;
}

class StateSweeper {
 public:
  StateSweeper(ShardContext& shard, Coordinator& coordinator,
               std::shared_ptr<const data::TableSchema> table, const StateSweep& sweep)
      : shard_(shard), coordinator_(coordinator), table_(std::move(table)), sweep_(sweep) {}

  uint64_t open() const { return open_; }

  base::Task<absl::Status> Sweep(const data::DecoratedKey& key, const data::Row& row) {
    const replica::DecisionState own = replica::DecisionOf(row, shard_.clock.WallSeconds());
    const data::Cell* const cell = row.Find(table_->Find("proposal")->id);
    if (own.proposal.empty() || cell->expiring() || AgeOf(own) < sweep_.age_min)
      co_return absl::OkStatus();
    const ring::ClusterState::Ptr state = shard_.cluster.state.Get();
    const auto plan = PlanKey(shard_.cluster, *state, table_->keyspace, key.token,
                              ConsistencyLevel::kAll, PlanWrite);
    const bool is_whole =
        plan.ok() && plan->dead.empty() &&
        std::ranges::none_of(plan->targets, &ReplicaPlan::Target::pending) &&
        std::ranges::count(plan->targets, shard_.cluster.self, &ReplicaPlan::Target::node) > 0;
    if (!IsOpenProposal(own))
      co_return is_whole ? co_await Complete(*plan, key, row, *cell) : absl::OkStatus();
    if (is_whole && sweep_.finishes_open) {
      THOLOS_CO_RETURN_IF_ERROR(co_await Finish(*plan, key, row));
      THOLOS_CO_ASSIGN_OR_RETURN(const auto after,
                                 co_await StateOn(shard_.cluster.self, *plan, key, row));
      if (after.proposed > own.proposed || !IsOpenProposal(after)) co_return absl::OkStatus();
    }
    ++open_;
    co_return absl::OkStatus();
  }

 private:
  absl::Duration AgeOf(const replica::DecisionState& state) const {
    return absl::Microseconds(shard_.clock.WallMicros()) - absl::Microseconds(state.proposed);
  }
  Asking AskingBy(const ReplicaPlan& plan) const {
    return {.deadline = shard_.clock.Now() + kSweepRequestTime, .epoch = plan.epoch};
  }

  base::Task<absl::StatusOr<replica::DecisionState>> StateOn(ring::NodeId node,
                                                             const ReplicaPlan& plan,
                                                             const data::DecoratedKey& key,
                                                             const data::Row& row) {
    const int64_t now = shard_.clock.WallSeconds();
    const auto message =
        ReadMessage::Of({.table = table_->id,
                         .key = key,
                         .slices = {{row.clustering, data::Behind(row.clustering)}},
                         .now_seconds = now},
                        /*background=*/true);
    THOLOS_CO_ASSIGN_OR_RETURN(const data::EncodedResult encoded,
                               co_await shard_.replicas.ReadData(node, message, AskingBy(plan)));
    const data::ReadResult found = encoded.Decode();
    if (found.partitions.empty() || found.partitions[0].rows.empty())
      co_return replica::DecisionState();
    co_return replica::DecisionOf(found.partitions[0].rows[0], now);
  }

  base::Task<absl::Status> Send(ring::NodeId node, const ReplicaPlan& plan,
                                const data::DecoratedKey& key, data::Row row) {
    const data::Mutation mutation{table_->id, {.key = key, .rows = {std::move(row)}}};
    return shard_.replicas.Apply(
        node, rpc::Verb::kWrite,
        std::make_shared<const replica::Write>(replica::Write::Again(mutation)), AskingBy(plan));
  }

  // The whole row is sent, because the end of a transaction comes with a promise.
  base::Task<absl::Status> Complete(const ReplicaPlan& plan, const data::DecoratedKey& key,
                                    const data::Row& row, const data::Cell& note) {
    const bool ballots_are_too_old =
        AgeOf({.proposed = note.timestamp}) > replica::kOpenMax + absl::Hours(1);
    for (const ReplicaPlan::Target& target : plan.targets) {
      THOLOS_CO_ASSIGN_OR_RETURN(const auto other, co_await StateOn(target.node, plan, key, row));
      // An acceptor takes an old ballot as long as it has the promise (replica::OutlivedItsPromise).
      const bool none_can_accept = ballots_are_too_old && (other.promised.proposer.IsNil() ||
                                                           other.promised.moment >= note.timestamp);
      const bool same_round = other.proposed == note.timestamp;
      if (other.proposed > note.timestamp ||
          (!IsOpenProposal(other) && (same_round || none_can_accept)))
        continue;
      if (!same_round && target.datacenter != plan.own_datacenter) co_return absl::OkStatus();
      THOLOS_CO_RETURN_IF_ERROR(co_await Send(target.node, plan, key, row));
    }
    const auto kept = static_cast<int32_t>(absl::ToInt64Seconds(replica::kKept));
    data::Row expiring{.clustering = row.clustering};
    expiring.cells.push_back(data::Cell::Expiring(note.column, note.timestamp, note.value, kept,
                                                  shard_.clock.WallSeconds()));
    co_return co_await Send(shard_.cluster.self, plan, key, std::move(expiring));
  }

  // The row of a dropped table, or of one datacenter's own instance, names no table.
  base::Task<absl::Status> Finish(const ReplicaPlan& plan, const data::DecoratedKey& key,
                                  const data::Row& row) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto clustering,
                               data::DecodeClustering(*table_, row.clustering));
    const auto table = base::Uuid::FromBytes(clustering.at(0));
    if (!table.ok() || shard_.cluster.state.Get()->schema().PeekTable(*table) == nullptr ||
        std::ranges::count(plan.targets, plan.own_datacenter, &ReplicaPlan::Target::datacenter) <
            std::ssize(plan.targets))
      co_return absl::OkStatus();
    co_return (co_await coordinator_.Read(
                   {.table = *table,
                    .key = key,
                    .row_limit = 1,
                    .now_seconds = shard_.clock.WallSeconds()},
                   {.consistency = ConsistencyLevel::kSerial, .deadline = AskingBy(plan).deadline}))
        .status();
  }

  ShardContext& shard_;
  Coordinator& coordinator_;
  const std::shared_ptr<const data::TableSchema> table_;
  const StateSweep& sweep_;
  uint64_t open_ = 0;
};

}  // namespace

base::Task<absl::StatusOr<uint64_t>> SweepPaxosState(ShardContext& shard, Coordinator& coordinator,
                                                     storage::Engine& engine,
                                                     data::TableId decisions, StateSweep sweep) {
  const auto table = shard.cluster.state.Get()->schema().FindTable(decisions);
  if (table == nullptr) co_return 0;
  StateSweeper sweeper(shard, coordinator, table, sweep);
  absl::Status first_error;
  for (data::Pages pages(engine, {.table = decisions, .row_limit = 100},
                         base::Deadline::Infinite());
       pages.more();) {
    THOLOS_CO_RETURN_IF_ERROR(coordinator.CheckClock());
    const base::MonotonicTime began = shard.clock.Now();
    const auto page = co_await pages.Next();
    if (absl::IsNotFound(page.status())) co_return 0;
    if (!page.ok()) co_return page.status();
    const absl::Duration took = shard.clock.Now() - began;
    for (const data::Partition& partition : page->partitions) {
      for (const data::Row& row : partition.rows) {
        const absl::Status swept = co_await sweeper.Sweep(partition.key, row);
        first_error.Update(swept);
        if (!swept.ok() && !co_await sweep.rest(took))
          co_return absl::CancelledError("the node is stopping");
      }
    }
    if (!co_await sweep.rest(took)) co_return absl::CancelledError("the node is stopping");
  }
  if (!first_error.ok()) co_return first_error;
  co_return sweeper.open();
}

}  // namespace tholos::coordinator
