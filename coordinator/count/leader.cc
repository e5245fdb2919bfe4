#include "coordinator/count/leader.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/count/outcome.h"
#include "coordinator/plan_again.h"
#include "coordinator/requests.h"
#include "coordinator/trace.h"
#include "replica/holding.h"

namespace tholos::coordinator {
namespace {

// About what a counter takes in a write.
constexpr size_t kCounterBytes = 64;

// The cells of all rows get this clock, whatever they had (seeded bug counted_by_wall_clock).
void SetClocks(data::Timestamp clock, data::Mutation* shards) {
  for (data::Row& row : shards->update.rows) {
    for (data::Cell& cell : row.cells) cell.timestamp = clock;
  }
}

// A table that is missing here was dropped or truncated, which the sender may not know yet.
absl::Status CheckIsReplica(const ring::ClusterState& state, const ring::NodeId& self,
                            const Increments& increments) {
  const auto table = state.schema().PeekTable(increments.table());
  if (table != nullptr &&
      replica::Holds(state, self, table->keyspace, replica::RangeOf(increments.key().token),
                     replica::Use::kRead)) {
    return absl::OkStatus();
  }
  return base::MakeRequestError(
      {.kind = base::RequestErrorKind::kNotReplica, .epoch = state.epoch()},
      base::StrCat("node ", self.ToString(), " does not count for table ",
                   table == nullptr ? increments.table().ToString() : table->QualifiedName(),
                   " at epoch ", state.epoch()));
}

// TRUNCATE changes the table's id. The shards of a snapshot from before it then add to the new ones
// when they are restored, and do not compete with them.
ShardOwner OwnerInTable(ShardOwner owner, const data::TableId& table) {
  for (size_t i = 0; i < table.bytes.size(); ++i) owner.id.bytes[i % 6] ^= table.bytes[i];
  return owner;
}

// This node's replica, which has counted, is the only one and meets the level.
bool IsOnlyHere(const ReplicaPlan& plan, const ring::NodeId& self) {
  return plan.targets.size() == 1 && plan.dead.empty() && plan.targets[0].node == self &&
         plan.needs.size() == 1 && plan.needs[0] == 1 && plan.targets[0].CountsIn(0);
}

// Returns true if a replica failed because the table was dropped or truncated.
bool LostItsTable(const absl::Status& outcome) {
  const auto error = base::GetRequestError(outcome);
  return error.has_value() && std::ranges::any_of(error->reasons, [](const auto& reason) {
           return reason.code == base::ReplicaFailureCode::kUnknownTable;
         });
}

}  // namespace

base::Task<absl::Status> CountLeader::Count(const data::Mutation& increments,
                                            RequestOptions options) {
  const base::Deadline deadline = options.deadline;
  const ConsistencyLevel level = options.consistency;
  THOLOS_CO_ASSIGN_OR_RETURN(const RoundPtr round, Join(increments, options));
  if (!co_await round->done.WaitUntil(deadline)) co_return UnknownCount(level, 1, absl::OkStatus());
  co_return round->outcome;
}

absl::StatusOr<CountLeader::RoundPtr> CountLeader::Join(const data::Mutation& increments,
                                                        const RequestOptions& options) {
  const data::DecoratedKey& key = increments.update.key;
  Place place{increments.table, key, options.consistency};
  const auto [found, is_first] = counting_.try_emplace(place);
  std::list<RoundPtr>& waiting = found->second;
  RoundPtr round;
  if (!waiting.empty() && waiting.back()->increments.size() < kCountersMax) {
    round = waiting.back();
  } else {
    round = std::make_shared<Round>(Increments(increments.table, key));
    round->options = options;
  }
  const absl::Status added = round->increments.Add(increments.update);
  base::Gate::Holder inside;
  if (added.ok() && is_first) inside = shard_.work.background.Enter();
  if (!added.ok() || (is_first && !inside)) {
    if (is_first) counting_.erase(found);
    return added.ok() ? Stopping() : added;
  }
  round->options.deadline = std::max(round->options.deadline, options.deadline);
  if (const base::WorkOwner owner = base::CurrentOwner(); owner.shares >= round->owner.shares)
    round->owner = {
        .work_class = owner.work_class, .shares = owner.shares, .is_admin = owner.is_admin};
  if (is_first) {
    shard_.work.background.SpawnNow(Run(std::move(inside), std::move(place), round));
  } else if (waiting.empty() || waiting.back() != round) {
    waiting.push_back(round);
  }
  return round;
}

base::Task<void> CountLeader::Run(base::Gate::Holder inside, Place place, RoundPtr round) {
  std::list<RoundPtr>& waiting = counting_.find(place)->second;
  while (true) {
    absl::StatusOr<Writer::Prepared> shards = co_await CountHere(round);
    const bool last = waiting.empty();
    if (last) counting_.erase(place);
    if (!shards.ok()) {
      End(*round, shards.status());
    } else if (IsOnlyHere(shards->plan, shard_.options.self) && round->options.trace == nullptr) {
      shard_.time.source.Observe(shards->write->timestamp);
      End(*round, absl::OkStatus());
    } else if (last) {
      co_await SendToOthers(std::move(round), *std::move(shards));
    } else {
      base::Scope::Spawn(SendToOthers(std::move(round), *std::move(shards)), inside.Another());
    }
    if (last) co_return;
    round = std::move(waiting.front());
    waiting.pop_front();
    base::ExchangeOwner(round->owner);
  }
}

base::Task<absl::StatusOr<Writer::Prepared>> CountLeader::CountHere(RoundPtr round) {
  const Increments& increments = round->increments;
  const base::Deadline deadline = round->options.deadline;
  const ring::ClusterState::Ptr state = shard_.cluster.state.Get();
  THOLOS_CO_RETURN_IF_ERROR(CheckIsReplica(*state, shard_.options.self, increments));

  // 1. Nothing is counted where the level cannot be met.
  THOLOS_CO_ASSIGN_OR_RETURN(Writer::Prepared shards, co_await Prepare(*round));
  const uint32_t required = shards.plan.required();
  const size_t replicas = shards.plan.targets.size() + shards.plan.dead.size();

  // 2. Shards that no fold has replaced, and a clock that no later write of this node will be below.
  if (shard_.time.skew.TooWrong()) co_return RefuseClock(shard_.time);
  THOLOS_CO_RETURN_IF_ERROR(co_await cuts_.Learn(/*needs_peer=*/required > 1, deadline));
  const CounterIncarnation::Lease lease = cuts_.incarnation().Acquire(state->transition().epoch);
  const ShardOwner owner = OwnerInTable(*lease, increments.table());
  const ShardClock clock{.now = shard_.clock.WallMicros(), .only_replica = replicas == 1};
  if (!shard_.time.ceiling.Covers(clock.now))
    THOLOS_CO_RETURN_IF_ERROR(co_await writer_.Cover(clock.now, deadline));

  // 3. From what this replica has counted to the next.
  const base::SeededBugs& faults = shard_.options.faults;
  std::optional<data::ReadResult> before;
  if (faults.Has("shards_read_before")) {
    THOLOS_CO_ASSIGN_OR_RETURN(
        before, co_await shard_.replicas.own().Read(increments.Read(shard_.clock.WallSeconds()),
                                                    {.deadline = deadline}));
  }
  bool may_have_counted = false;
  std::vector<CrowdedRow> crowded;
  const auto count =
      [&](const data::ReadResult& found) -> absl::StatusOr<std::optional<data::Mutation>> {
    const std::vector<data::Partition>& there = (before ? *before : found).partitions;
    const data::Partition nothing;
    const data::Partition& old = there.empty() ? nothing : there.front();
    THOLOS_ASSIGN_OR_RETURN(data::Mutation next, increments.Count(old, owner, clock));
    THOLOS_ASSIGN_OR_RETURN(crowded, FindCrowdedRows(old, next.update, replicas));
    if (faults.Has("counted_by_wall_clock")) SetClocks(shard_.clock.WallMicros(), &next);
    may_have_counted = true;
    return std::optional(std::move(next));
  };
  absl::StatusOr<storage::Updated> updated =
      co_await shard_.replicas.own().Update(increments.Read(clock.now / 1'000'000), count,
                                            {.deadline = deadline, .epoch = state->epoch()});
  if (!updated.ok()) {
    const absl::Status& why = updated.status();
    if (absl::IsNotFound(why) || EpochOfRefusal(why) != 0) {
      co_return may_have_counted
          ? UnknownCount(round->options.consistency, required, absl::OkStatus())
          : why;
    }
    if (base::GetRequestError(why).has_value()) co_return why;
    if (!may_have_counted && absl::IsDataLoss(why))
      co_return base::Overloaded(base::ToStd(why.message()));
    co_return UnknownCount(round->options.consistency, required, why);
  }
  folder_.Request(increments.table(), increments.key(), crowded);
  std::string body = std::move(updated->mutation);
  base::PutFixed64(&body, static_cast<uint64_t>(clock.now));
  THOLOS_CO_ASSIGN_OR_RETURN(replica::Write write, replica::Write::Parse(std::move(body)));
  shards.write = std::make_shared<const replica::Write>(std::move(write));
  shards.applied_here = true;
  co_return shards;
}

base::Task<absl::StatusOr<Writer::Prepared>> CountLeader::Prepare(const Round& round) {
  const Increments& increments = round.increments;
  const auto prepare = [&] {
    return writer_.Prepare({increments.table(), increments.key().token,
                            increments.key().key.size() + kCounterBytes * increments.size()},
                           round.options);
  };
  absl::StatusOr<Writer::Prepared> prepared = prepare();
  while (ReplicaQueues::IsRefusal(prepared.status()) &&
         co_await AwaitRoom(shard_, prepared.status(), round.options.deadline)) {
    prepared = prepare();
  }
  co_return prepared;
}

base::Task<void> CountLeader::SendToOthers(RoundPtr round, Writer::Prepared shards) {
  const uint32_t required = shards.plan.required();
  absl::Status outcome =
      co_await writer_.SendFor(std::move(shards), WriteType::kCounter, round->options);
  // The increments are counted here. A refusal, or an error about the table's id, would deny it.
  const bool has_table =
      shard_.cluster.state.Get()->schema().PeekTable(round->increments.table()) != nullptr;
  if (!outcome.ok() && (!MayHaveCounted(outcome) || !has_table || LostItsTable(outcome))) {
    outcome = UnknownCount(round->options.consistency, required, absl::OkStatus());
  }
  End(*round, std::move(outcome));
}

void CountLeader::End(Round& round, absl::Status outcome) {
  round.outcome = std::move(outcome);
  round.done.Set();
}

}  // namespace tholos::coordinator
