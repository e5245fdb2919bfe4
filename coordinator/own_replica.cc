#include "coordinator/own_replica.h"

#include <algorithm>
#include <utility>

#include "coordinator/read/agreed_page.h"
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

// Gives the command its `bytes_max` back. A result that the lower limit has cut leads on by the rules of the general way.
std::optional<ReadPage> PageOfOwn(data::ReadCommand& command, uint64_t bytes_max,
                                  const RequestOptions& options,
                                  std::optional<data::EncodedResult>&& result) {
  command.bytes_max = bytes_max;
  if (!result.has_value()) return std::nullopt;
  const bool may_be_cut = result->partitions.live_rows < command.row_limit &&
                          (options.isolated || !command.columns.has_value() ||
                           result->counted_bytes > kOwnReadBytesMax / 2);
  if (result->more && (may_be_cut || !IsPage(*result))) return std::nullopt;
  return PageOfAgreed(command, *std::move(result), options.encoded);
}

base::Task<std::optional<ReadPage>> AwaitOwnPage(
    ShardContext& shard, data::ReadCommand& command, uint64_t bytes_max,
    const RequestOptions& options, base::Task<std::optional<data::EncodedResult>> peek) {
  const base::Semaphore::Units cost = shard.room.in_flight.TryAcquire(kReadCost);
  std::optional<data::EncodedResult> result;
  if (cost) result = co_await std::move(peek);
  co_return PageOfOwn(command, bytes_max, options, std::move(result));
}

}  // namespace

bool OwnReplicaIsEnough(const ClusterView& cluster, const ring::ClusterState& state,
                        std::string_view keyspace, data::Token token, ConsistencyLevel level,
                        bool only) {
  if (level == ConsistencyLevel::kAny || level == ConsistencyLevel::kEachQuorum || IsSerial(level))
    return false;
  const auto strategy = state.StrategyOf(keyspace);
  if (!strategy.ok() || RequiredAnswers(level, FactorOf(cluster, state, **strategy, level)) != 1)
    return false;
  const auto replicas = state.FindTokenReplicas(keyspace, token);
  if (!replicas.ok()) return false;
  const ring::ReplicaSet& natural = (*replicas)->natural;
  if (only && (natural.size() != 1 || !(*replicas)->pending.empty())) return false;
  if (natural.size() > 1 && cluster.liveness.avoids_itself()) return false;
  return std::find(natural.begin(), natural.end(), cluster.self) != natural.end();
}

bool MayReadOwnReplica(ShardContext& shard, const data::ReadCommand& command,
                       const RequestOptions& options) {
  if (!command.key.has_value() || command.after.has_value() || options.trace != nullptr ||
      command.row_limit == 0 || command.per_partition_limit == 0 || !options.including.empty() ||
      options.with_removed) {
    return false;
  }
  const ring::ClusterState& state = *shard.cluster.state.Get();
  const auto table = state.schema().FindTable(command.table);
  return table != nullptr &&
         OwnReplicaIsEnough(shard.cluster, state, table->keyspace, command.key->token,
                            options.consistency, /*only=*/false) &&
         shard.reads.policies.Of(table).speculative_retry.kind() !=
             SpeculativeRetry::Kind::kAlways &&
         shard.reads.sizes.Expected(command.table, ReadSizes::Kind::kPartition) <= kOwnReadBytesMax;
}

base::Task<std::optional<ReadPage>> ReadOwnReplica(ShardContext& shard, data::ReadCommand& command,
                                                   const RequestOptions& options, uint64_t epoch) {
  using Answer = base::Task<std::optional<ReadPage>>;
  const uint64_t bytes_max = command.bytes_max;
  command.bytes_max = std::min(bytes_max, static_cast<uint64_t>(kOwnReadBytesMax));
  auto peek =
      shard.replicas.own().PeekPartition(command, {.deadline = options.deadline, .epoch = epoch});
  if (auto result = peek.TakeReady())
    return Answer::Ready(PageOfOwn(command, bytes_max, options, *std::move(result)));
  return AwaitOwnPage(shard, command, bytes_max, options, std::move(peek));
}

base::Task<bool> PeekOwnRow(ShardContext& shard, Coordinator::RowPeek peek, data::RowState* row) {
  using Answer = base::Task<bool>;
  base::Gate::Holder inside = shard.work.requests.Enter();
  const ring::ClusterState& state = *shard.cluster.state.Get();
  const data::TableSchema& table = *peek.table;
  shard.room.partitions.Follow(state);
  if (!inside || state.epoch() != peek.epoch ||
      shard.room.partitions.RateOf(PartitionRates::Kind::kRead, table.id) != 0 ||
      !OwnReplicaIsEnough(
          shard.cluster, state, table.keyspace, peek.partition.token,
          shard.options.faults.Has("own_row_suffices") ? ConsistencyLevel::kOne : peek.consistency,
          /*only=*/false) ||
      shard.reads.policies.Of(peek.table).speculative_retry.kind() ==
          SpeculativeRetry::Kind::kAlways ||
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
