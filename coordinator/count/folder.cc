#include "coordinator/count/folder.h"

#include <algorithm>
#include <limits>
#include <span>
#include <utility>

#include "base/async/when_all.h"
#include "base/status_macros.h"
#include "coordinator/count/count.h"
#include "coordinator/decide/common.h"
#include "data/counter.h"
#include "replica/decisions.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kFoldTime = absl::Seconds(2);

// Returns the folds of all counters of `row`.
absl::StatusOr<data::Row> FoldsOf(const data::Row& row, data::Timestamp cut, int64_t now_seconds) {
  data::Row folds{.clustering = row.clustering};
  for (size_t i = 0; i < row.cells.size();) {
    const std::span<const data::Cell> cells = row.CellsOf(row.cells[i].column);
    THOLOS_RETURN_IF_ERROR(data::FoldShards(cells, cut, now_seconds, &folds));
    i += cells.size();
  }
  return folds;
}

// While a range moves, a read at ALL may leave out a node that has counted in it.
bool HasStableReplicas(const ring::ClusterState& state, const std::string& keyspace,
                       data::Token token) {
  const auto replicas = state.FindTokenReplicas(keyspace, token);
  return replicas.ok() && (*replicas)->pending.empty() && (*replicas)->leaving.empty() &&
         !state.transition().replication_before.contains(keyspace);
}

}  // namespace

Conditional LocalBarrier(const data::TableId& table, const data::DecoratedKey& key) {
  return {.read = ReadNothing(table, key, /*now_seconds=*/0),
          .decide = [](const data::Partition&,
                       data::Timestamp) { return std::optional<data::Mutation>(); },
          .serial = ConsistencyLevel::kLocalSerial,
          .in_datacenter = true};
}

base::Task<absl::Status> CounterFolder::EndLocalProposals(data::TableId table,
                                                          data::DecoratedKey key,
                                                          base::Deadline deadline) {
  const ring::ClusterState::Ptr state = shard_.cluster.state.Get();
  if (shard_.options.faults.Has("fold_ignores_local_proposals")) co_return absl::OkStatus();
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string keyspace, KeyspaceOf(*state, table));
  THOLOS_CO_ASSIGN_OR_RETURN(const ring::TokenReplicas* replicas,
                             state->FindTokenReplicas(keyspace, key.token));
  THOLOS_CO_ASSIGN_OR_RETURN(const ring::ReplicationStrategy* strategy,
                             state->StrategyOf(keyspace));
  std::map<ring::DatacenterId, std::vector<ring::NodeId>> by_datacenter;
  for (const ring::NodeId& node : replicas->natural)
    by_datacenter[state->DatacenterOf(node)].push_back(node);
  const std::string message =
      EncodeCount({ConsistencyLevel::kLocalSerial, 0, {.table = table, .update = {.key = key}}});
  for (const auto& [datacenter, nodes] : by_datacenter) {
    // With SimpleStrategy, a datacenter may have too few replicas to decide anything.
    if (nodes.size() < RequiredAnswers(ConsistencyLevel::kLocalSerial,
                                       strategy->FactorIn(state->datacenters()[datacenter])))
      continue;
    if (datacenter == state->DatacenterOf(shard_.options.self)) {
      const RequestOptions options{.consistency = ConsistencyLevel::kLocalQuorum,
                                   .deadline = deadline};
      THOLOS_CO_RETURN_IF_ERROR(
          (co_await coordinator_.Decide(LocalBarrier(table, key), options)).status());
      continue;
    }
    THOLOS_CO_RETURN_IF_ERROR(co_await shard_.replicas.Ask(
        nodes.front(), {.verb = rpc::Verb::kCount, .token = key.token, .body = message},
        {.deadline = deadline, .epoch = state->epoch()}));
  }
  co_return absl::OkStatus();
}

void CounterFolder::Request(const data::TableId& table, const data::DecoratedKey& key,
                            const std::vector<CrowdedRow>& rows) {
  for (const CrowdedRow& row : rows) {
    if (waiting_.size() >= kWaitingMax) break;
    Waiting& waiting = waiting_[{table, key, row.clustering}];
    waiting.cut_min = std::max(waiting.cut_min, row.cut_min);
  }
  if (std::exchange(running_, true)) return;
  jobs_.Start({.name = "counters.folding",
               .is_bulk = true,
               .period = kRetryPause,
               .at_once = true,
               .owner = base::WorkOwner::Maintenance()},
              &CounterFolder::Run, this);
}

// Waiting for a replica that is down, or for its hints, is no failure.
base::Task<void> CounterFolder::Run(base::Job& job) {
  while (!waiting_.empty() && !jobs_.stopping()) {
    if (!co_await FoldWaiting()) co_return;
  }
  running_ = false;
  job.Finish();
}

base::Task<bool> CounterFolder::FoldWaiting() {
  std::vector<RowId> rows;
  // The least cut that is still missing: a row that waits for a fast clock holds up no other.
  std::optional<data::Timestamp> wanted;
  for (const auto& [row, waiting] : waiting_) {
    rows.push_back(row);
    if (waiting.cut_min > cuts_.proved() && (!wanted.has_value() || waiting.cut_min < *wanted))
      wanted = waiting.cut_min;
  }
  // If the proof fails, the rows that need it are tried again.
  if (wanted.has_value()) (void)co_await cuts_.Prove(*wanted);
  bool all_done = true;
  while (!rows.empty() && !jobs_.stopping()) {
    std::vector<base::Task<bool>> folding;
    for (; !rows.empty() && folding.size() < kConcurrentMax; rows.pop_back())
      folding.push_back(TryRow(std::move(rows.back())));
    for (const bool done : co_await base::WhenAll(std::move(folding))) all_done &= done;
  }
  co_return all_done;
}

base::Task<bool> CounterFolder::TryRow(RowId row) {
  Waiting& waiting = waiting_.at(row);
  const data::Timestamp cut = cuts_.proved();
  bool done = cut >= waiting.cut_min;
  if (done) done = (co_await FoldRow(row, cut)).ok();
  // An increment may have asked for a later cut meanwhile.
  done = done && cut >= waiting.cut_min;
  if (done || ++waiting.attempts >= kAttemptsMax) waiting_.erase(row);
  co_return done;
}

base::Task<absl::Status> CounterFolder::FoldRow(RowId row, data::Timestamp cut) {
  const auto& [table_id, key, clustering] = row;
  const ring::ClusterState::Ptr state = shard_.cluster.state.Get();
  const auto table = state->schema().FindTable(table_id);
  if (table == nullptr) co_return absl::OkStatus();
  if (!HasStableReplicas(*state, table->keyspace, key.token))
    co_return absl::UnavailableError("the counter's replicas are changing");

  const int64_t read_at_micros = shard_.clock.WallMicros();
  // The static row comes with any read.
  const std::string first = clustering.value_or("");
  data::ReadCommand read{.table = table_id, .key = key};
  read.slices.push_back({first, data::Behind(first)});
  read.bytes_limit = std::numeric_limits<uint64_t>::max();
  RequestOptions options{.consistency = ConsistencyLevel::kSerial,
                         .deadline = shard_.clock.Now() + kFoldTime};
  if (state->schema().FindTable(table->keyspace, replica::kDecisionsTable) != nullptr) {
    THOLOS_CO_RETURN_IF_ERROR((co_await coordinator_.Read(read, options)).status());
    THOLOS_CO_RETURN_IF_ERROR(
        co_await EndLocalProposals(table_id, key, options.deadline + kFoldTime));
    options.deadline = shard_.clock.Now() + kFoldTime;
  }
  options.consistency = ConsistencyLevel::kAll;
  THOLOS_CO_ASSIGN_OR_RETURN(const ReadPage page, co_await coordinator_.Read(read, options));
  if (shard_.cluster.state.Get()->transition().epoch != state->transition().epoch)
    co_return absl::UnavailableError("the ring has changed");
  if (page.partitions.empty()) co_return absl::OkStatus();

  const data::Partition& found = page.partitions.front();
  if (clustering.has_value() ? found.rows.empty() : !found.static_row.has_value())
    co_return absl::OkStatus();
  THOLOS_CO_ASSIGN_OR_RETURN(
      data::Row folds, FoldsOf(clustering.has_value() ? found.rows.front() : *found.static_row, cut,
                               shard_.clock.WallSeconds()));
  const size_t counters = folds.cells.size();
  if (counters == 0) co_return absl::OkStatus();
  data::Mutation mutation{.table = table_id, .update = {.key = key}};
  if (clustering.has_value()) {
    mutation.update.rows.push_back(std::move(folds));
  } else {
    mutation.update.static_row = std::move(folds);
  }
  // The sum is old data: it must not follow a TRUNCATE, and its hints are as old as the read.
  options.background = true;
  options.created_micros = read_at_micros;
  THOLOS_CO_RETURN_IF_ERROR(co_await coordinator_.Write(std::move(mutation), options));
  shard_.metrics.counter_folds.Add(counters);
  co_return absl::OkStatus();
}

}  // namespace tholos::coordinator
