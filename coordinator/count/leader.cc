#include "coordinator/count/leader.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/count/outcome.h"
#include "coordinator/requests.h"
#include "coordinator/trace.h"
#include "replica/holding.h"

namespace tholos::coordinator {
namespace {

// About what a counter takes in a write.
constexpr size_t kCounterBytes = 64;

// The cells of all rows get this clock, whatever they had (Faults::counted_by_wall_clock).
void SetClocks(data::Timestamp clock, data::Mutation* shards) {
  for (data::Row& row : shards->update.rows) {
    for (data::Cell& cell : row.cells) cell.timestamp = clock;
  }
}

}  // namespace

base::Task<absl::Status> CountLeader::Count(data::Mutation increments, RequestOptions options) {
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
  std::deque<RoundPtr>& waiting = found->second;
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
  if (is_first) {
    shard_.work.background.SpawnNow(Run(std::move(inside), std::move(place), round));
  } else if (waiting.empty() || waiting.back() != round) {
    waiting.push_back(round);
  }
  return round;
}

base::Task<void> CountLeader::Run(base::Gate::Holder inside, Place place, RoundPtr round) {
  std::deque<RoundPtr>& waiting = counting_.find(place)->second;
  while (true) {
    absl::StatusOr<Writer::Prepared> shards = co_await CountHere(round);
    const bool last = waiting.empty();
    if (last) counting_.erase(place);
    if (!shards.ok()) {
      End(*round, shards.status());
    } else if (last) {
      co_await SendToOthers(std::move(round), *std::move(shards));
    } else {
      base::Scope::Spawn(SendToOthers(std::move(round), *std::move(shards)), inside.Another());
    }
    if (last) co_return;
    round = std::move(waiting.front());
    waiting.pop_front();
  }
}

base::Task<absl::StatusOr<Writer::Prepared>> CountLeader::CountHere(RoundPtr round) {
  const Increments& increments = round->increments;
  const ring::ClusterState::Ptr state = shard_.cluster.state.Get();
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string keyspace, KeyspaceOf(*state, increments.table()));
  if (!replica::Holds(*state, shard_.options.self, keyspace,
                      replica::RangeOf(increments.key().token), replica::Use::kRead)) {
    co_return base::MakeRequestError(
        {.kind = base::RequestErrorKind::kNotReplica, .epoch = state->epoch()},
        base::StrCat("node ", shard_.options.self.ToString(), " does not count for keyspace ",
                     keyspace, " at epoch ", state->epoch()));
  }

  // 1. Nothing is counted where the level cannot be met.
  THOLOS_CO_ASSIGN_OR_RETURN(Writer::Prepared shards, co_await Prepare(*round));

  // 2. A clock that no later write of this node will be below.
  if (shard_.time.skew.TooWrong()) co_return RefuseClock(shard_.time);
  const data::Timestamp now = shard_.time.source.Next();
  if (!shard_.time.ceiling.Covers(now))
    THOLOS_CO_RETURN_IF_ERROR(co_await writer_.Cover(now, round->options.deadline));

  // 3. From what this replica has counted to the next.
  const Faults& faults = shard_.options.faults;
  const base::Uuid host =
      ShardHost(shard_.options.self, faults.shards_outlive_ring ? 0 : state->transition().epoch);
  std::optional<data::ReadResult> before;
  if (faults.shards_read_before) {
    THOLOS_CO_ASSIGN_OR_RETURN(
        before, co_await shard_.replicas.own().Read(increments.Read(shard_.clock.WallSeconds()),
                                                    {.deadline = round->options.deadline}));
  }
  data::Timestamp largest = data::kNoTimestamp;
  const auto count =
      [&](const data::ReadResult& found) -> absl::StatusOr<std::optional<data::Mutation>> {
    const std::vector<data::Partition>& there = (before ? *before : found).partitions;
    THOLOS_ASSIGN_OR_RETURN(
        data::Mutation next,
        increments.Count(there.empty() ? data::Partition() : there.front(), host, now));
    if (faults.counted_by_wall_clock) SetClocks(shard_.clock.WallMicros(), &next);
    largest = replica::LargestTimestamp(next.update);
    return std::optional(std::move(next));
  };
  const uint32_t required = shards.plan.required();
  absl::StatusOr<storage::Updated> updated = co_await shard_.replicas.own().Update(
      increments.Read(shard_.clock.WallSeconds()), count,
      {.deadline = round->options.deadline, .epoch = state->epoch()});
  if (!updated.ok()) {
    if (base::GetRequestError(updated.status()).has_value()) co_return updated.status();
    co_return UnknownCount(round->options.consistency, required, updated.status());
  }
  std::string body = std::move(updated->mutation);
  base::PutFixed64(&body, static_cast<uint64_t>(largest));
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
      co_await writer_.Send(std::move(shards), WriteType::kCounter, round->options);
  // A refusal would say that nothing was counted.
  if (const auto error = base::GetRequestError(outcome);
      error && error->kind == base::RequestErrorKind::kOverloaded) {
    outcome = UnknownCount(round->options.consistency, required, absl::OkStatus());
  }
  End(*round, std::move(outcome));
}

void CountLeader::End(Round& round, absl::Status outcome) {
  round.outcome = std::move(outcome);
  round.done.Set();
}

}  // namespace tholos::coordinator
