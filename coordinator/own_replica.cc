#include "coordinator/own_replica.h"

#include <algorithm>
#include <utility>

#include "coordinator/read/resolve.h"
#include "coordinator/requests.h"

namespace tholos::coordinator {
namespace {

// What is read at once is handed on at once; more than this is charged, the general way.
constexpr int64_t kOwnReadBytesMax = 64 << 10;

bool IsDatacenterLevel(ConsistencyLevel level) {
  return level == ConsistencyLevel::kLocalOne || level == ConsistencyLevel::kLocalQuorum;
}

uint32_t FactorOf(const ClusterView& cluster, const ring::ClusterState& state,
                  const ring::ReplicationStrategy& strategy, ConsistencyLevel level) {
  if (!IsDatacenterLevel(level)) return strategy.factor;
  const ring::DatacenterId own = state.DatacenterOf(cluster.self);
  return own < state.datacenters().size() ? strategy.FactorIn(state.datacenters()[own])
                                          : strategy.factor;
}

// A large row is left to Read, which charges it to the shard's memory for reads.
bool CountPeek(ShardContext& shard, bool found, data::RowState& row, ConsistencyLevel level,
               base::MonotonicTime start) {
  if (!found || data::ApproximateBytes(row) > kOwnReadBytesMax) {
    row = {};
    return false;
  }
  shard.metrics.reads.Count(level, shard.clock.Now() - start, absl::OkStatus());
  return true;
}

base::Task<bool> AwaitPeek(ShardContext& shard, base::Gate::Holder, base::Semaphore::Units,
                           base::Task<bool> peek, data::RowState* row, ConsistencyLevel level,
                           base::MonotonicTime start) {
  const bool found = co_await std::move(peek);
  co_return CountPeek(shard, found, *row, level, start);
}

}  // namespace

bool OwnReplicaIsEnough(const ClusterView& cluster, const ring::ClusterState& state,
                        std::string_view keyspace, data::Token token, ConsistencyLevel level,
                        bool only) {
  if (level == ConsistencyLevel::kAny || level == ConsistencyLevel::kEachQuorum || IsSerial(level))
    return false;
  const auto strategy = state.StrategyOf(keyspace);
  const auto replicas = state.FindTokenReplicas(keyspace, token);
  if (!strategy.ok() || !replicas.ok()) return false;
  if (RequiredAnswers(level, FactorOf(cluster, state, **strategy, level)) != 1) return false;
  const ring::ReplicaSet& natural = (*replicas)->natural;
  if (only && (natural.size() != 1 || !(*replicas)->pending.empty())) return false;
  return std::find(natural.begin(), natural.end(), cluster.self) != natural.end();
}

std::optional<ReadPage> ReadOwnReplica(ShardContext& shard, const data::ReadCommand& command,
                                       const RequestOptions& options) {
  if (!command.key.has_value() || command.after.has_value() || options.trace != nullptr ||
      command.row_limit == 0 || command.per_partition_limit == 0 || !options.including.empty()) {
    return std::nullopt;
  }
  const ring::ClusterState& state = *shard.cluster.state.Get();
  const auto table = state.schema().FindTable(command.table);
  if (table == nullptr ||
      shard.reads.policies.Of(table).speculative_retry.kind() == SpeculativeRetry::Kind::kAlways) {
    return std::nullopt;
  }
  if (!OwnReplicaIsEnough(shard.cluster, state, table->keyspace, command.key->token,
                          options.consistency,
                          /*only=*/false)) {
    return std::nullopt;
  }
  if (shard.reads.sizes.Expected(command.table, ReadSizes::Kind::kPartition) > kOwnReadBytesMax)
    return std::nullopt;
  data::ReadCommand own = command;
  own.bytes_max = std::min(own.bytes_max, static_cast<uint64_t>(kOwnReadBytesMax));
  auto result = shard.replicas.own()
                    .Read(std::move(own), {.deadline = options.deadline, .epoch = state.epoch()})
                    .TakeReady();
  // A page that ends early leads on by the rules of the general way.
  if (!result.has_value() || !result->ok() || (*result)->more) return std::nullopt;
  const uint64_t tombstones = CountTombstones(command, (*result)->partitions);
  return ReadPage{.partitions = LiveOnly(command, std::move((*result)->partitions), false),
                  .next = std::nullopt,
                  .tombstones = tombstones};
}

base::Task<bool> PeekOwnRow(ShardContext& shard, Coordinator::RowPeek peek, data::RowState* row) {
  using Answer = base::Task<bool>;
  base::Gate::Holder inside = shard.work.requests.Enter();
  const ring::ClusterState& state = *shard.cluster.state.Get();
  const data::TableSchema& table = *peek.table;
  if (!inside || state.epoch() != peek.epoch ||
      shard.room.partitions.RateOf(PartitionRates::Kind::kRead) != 0 ||
      shard.reads.policies.Of(peek.table).speculative_retry.kind() ==
          SpeculativeRetry::Kind::kAlways ||
      !OwnReplicaIsEnough(
          shard.cluster, state, table.keyspace, peek.partition.token,
          shard.options.faults.Has("own_row_suffices") ? ConsistencyLevel::kOne : peek.consistency,
          /*only=*/false) ||
      shard.reads.sizes.Expected(table.id, ReadSizes::Kind::kPartition) > kOwnReadBytesMax) {
    return Answer::Ready(false);
  }
  const base::MonotonicTime start = shard.clock.Now();
  Answer read = shard.replicas.own().PeekRow({table.id, peek.partition, peek.clustering}, row,
                                             {.epoch = state.epoch()});
  if (const std::optional<bool> found = read.TakeReady())
    return Answer::Ready(CountPeek(shard, *found, *row, peek.consistency, start));
  base::Semaphore::Units cost = shard.room.in_flight.TryAcquire(kReadCost);
  if (!cost) return Answer::Ready(false);
  return AwaitPeek(shard, std::move(inside), std::move(cost), std::move(read), row,
                   peek.consistency, start);
}

}  // namespace tholos::coordinator
