// ClusterCoordinator: the coordinator of a node of a cluster, put together from its parts.
//
// Order in a node. Start: storage engine, replica, Open, RegisterWith (also replica::Service's), transport,
// Start.
// Stop: the doors to clients, the transport, Stop, storage engine.
#pragma once

#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "base/clock.h"
#include "base/executor.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/random.h"
#include "coordinator/coordinator.h"
#include "coordinator/count/count.h"
#include "coordinator/decide/decider.h"
#include "coordinator/decide/state_sweep.h"
#include "coordinator/hints/hint_relay.h"
#include "coordinator/hints/hint_replayer.h"
#include "coordinator/hints/hint_store.h"
#include "coordinator/options.h"
#include "coordinator/read/read.h"
#include "coordinator/read/scanner.h"
#include "coordinator/shard_context.h"
#include "coordinator/timestamp_ceiling.h"
#include "coordinator/trace_store.h"
#include "coordinator/transaction/transactor.h"
#include "coordinator/transfer/transfer_service.h"
#include "coordinator/truncations.h"
#include "coordinator/views/upkeep.h"
#include "coordinator/write/batch.h"
#include "coordinator/write/write.h"
#include "gossip/liveness.h"
#include "gossip/skew_view.h"
#include "replica/acceptor.h"
#include "replica/replica.h"
#include "replica/service.h"
#include "replica/timestamp_source.h"
#include "ring/cluster_state.h"
#include "rpc/transport.h"
#include "storage/engine.h"

namespace tholos::coordinator {

struct CoordinatorDeps {
  const base::Clock& clock;
  base::Random& random;
  base::Executor& executor;
  base::FileSystem& fs;
  base::Metrics& metrics;
  base::Log& log;
  rpc::Transport& transport;
  storage::Engine& engine;  // for tables that this node keeps for itself
  replica::Replica& replica;
  const ring::ClusterStateHolder& cluster;
  const gossip::LivenessView& liveness;
  const gossip::SkewView& skew;
  replica::CatchUp catch_up;
  // The node's one: the replica service follows with it what peers write.
  replica::TimestampSource& timestamps;
  MakeDecisionsTable make_decisions_table;
  const base::Clock& expiry_clock = clock;        // gossip/expiry_clock.h
  std::function<bool()> drain_drivers = nullptr;  // as in TransferService::Deps
};

// Write and Read are called on shards.
class ClusterCoordinator final : public Coordinator {
 public:
  // Opens the hints and the logged batches. On shard 0. Errors are those of the file system and the
  // engine, whose schema has the system tables (system_schema.h).
  static base::Task<absl::StatusOr<std::unique_ptr<ClusterCoordinator>>> Open(
      CoordinatorOptions options, CoordinatorDeps deps);

  // Answers what other coordinators ask of this one. Before the transport starts. `own`: this
  // node's replica service.
  void RegisterWith(rpc::Transport& transport, replica::Service& own);
  // Begins to deliver hints and to replay logged batches. On shard 0.
  void Start();
  // Refuses requests (kOverloaded), returns when those in progress, their background work and the
  // writing of hints have ended: at the latest when the deadlines of all requests have passed. On
  // shard 0.
  base::Task<void> Stop();
  // Before Stop, on shard 0: statements that go on reading time out by then, whatever their own deadline.
  base::Task<void> EndRequestsBy(base::Deadline deadline);

  // On shard 0.
  replica::BulkTraffic& bulk_traffic() { return bulk_traffic_; }
  RepairNeeds& repair_needs() { return *repairs_; }
  // Of the hints on disk. From any thread.
  uint64_t HintBytes() const { return hints_->totals().BytesOnDisk(); }
  // Whether a decommissioned node has transferred its hints and batches (transfer/transfer_client.h):
  // the one at this address, or this one. On shard 0.
  base::Task<bool> HasTransferred(base::Endpoint node) {
    return transfer_->IsDone(std::move(node));
  }
  base::Task<bool> HasTransferred() { return transfer_service_->Finish(); }
  // Transactor::Finish, on any shard.
  base::Task<absl::Status> FinishTransaction(std::string record, base::Deadline deadline) {
    return Here().transactor.Finish(std::move(record), deadline);
  }

  // CommitFence::Close, Batchlog::CompleteHere and CommitFence::Open on all shards.
  base::Task<bool> PauseCommits(std::string name, base::Deadline lease_end);
  base::Task<absl::Status> CompleteBatchlog(std::set<std::string> keyspaces,
                                            base::Deadline deadline);
  base::Task<bool> ResumeCommits(std::string name);

  // On shard 0.
  base::Task<absl::StatusOr<uint64_t>> SweepPaxosState(data::TableId decisions, StateSweep sweep) {
    return coordinator::SweepPaxosState(Here().context, *this, deps_.engine, decisions,
                                        std::move(sweep));
  }

  // It stops before this coordinator.
  std::unique_ptr<ViewUpkeep> MakeViewUpkeep();

  absl::StatusOr<data::Timestamp> NextTimestamp() override;
  absl::Status CheckClock() override;
  base::Task<absl::Status> Write(data::Mutation mutation, RequestOptions options) override;
  base::Task<absl::Status> WriteBatch(std::vector<data::Mutation> mutations, bool logged,
                                      RequestOptions options) override;
  base::Task<absl::Status> WriteEncoded(data::EncodedMutation mutation,
                                        RequestOptions options) override;
  base::Task<absl::Status> WriteEncodedBatch(std::vector<data::EncodedMutation> mutations,
                                             bool logged, RequestOptions options) override;
  base::Task<absl::Status> Count(data::Mutation mutation, std::optional<base::Uuid> request,
                                 RequestOptions options) override;
  base::Task<absl::StatusOr<bool>> Decide(Conditional conditional, RequestOptions options) override;
  base::Task<absl::Status> Transact(Transaction transaction, RequestOptions options) override;
  TraceHandle BeginTrace(TraceRequest request) override;
  void EndTrace(TraceHandle trace) override;
  base::Task<absl::StatusOr<ReadPage>> Read(data::ReadCommand command,
                                            RequestOptions options) override;
  base::Task<ReadPages> ReadMany(std::vector<KeyRead> reads, RequestOptions options) override;
  base::Task<absl::Status> ReadOneState(data::TableId table, data::DecoratedKey key,
                                        RequestOptions options, StateRead read) override;
  base::Task<bool> PeekRow(RowPeek peek, data::RowState* state) override;
  base::Task<absl::StatusOr<ReadPage>> Find(IndexCondition condition, data::ReadCommand command,
                                            RequestOptions options) override;
  base::Task<absl::StatusOr<bool>> Scan(const ScanRequest& request, RequestOptions options,
                                        ScanPage* page) override;
  base::Task<std::vector<IndexName>> UnbuiltIndexes() override;

 private:
  struct Shard {
    Shard(ClusterCoordinator& owner, HintStore& hints, int index);
    ShardContext context;
    Writer writer{context};
    BatchWriter batch_writer;
    TraceStore traces;
    Reader reader{context};
    Decider decider;
    CounterCuts cuts;
    CounterFolder folder;
    CountWriter counts;
    Scanner scanner;
    Transactor transactor;
    EntryCleaner cleaner;
  };

  ClusterCoordinator(CoordinatorOptions options, CoordinatorDeps deps,
                     std::unique_ptr<RepairNeeds> repairs, std::unique_ptr<TransferClient> transfer,
                     std::unique_ptr<HintStore> hints);
  Shard& Here();
  bool IsView(const data::TableId& table) {
    return Here().context.cluster.state.Get()->schema().views().contains(table);
  }
  bool IsBusy(const Shard& shard) const;

  const CoordinatorOptions options_;
  const CoordinatorDeps deps_;
  const ReplicaClient replicas_;
  const std::unique_ptr<RepairNeeds> repairs_;
  const std::unique_ptr<TransferClient> transfer_;
  const std::unique_ptr<HintStore> hints_;
  Truncations truncations_;
  Forwarder forwarder_;
  HintRelay hint_relay_{{deps_.clock, replicas_, deps_.cluster, deps_.catch_up, options_.self}};
  replica::BulkTraffic bulk_traffic_{deps_.clock, deps_.cluster, options_.self};
  TimestampCeiling ceiling_;
  CounterIncarnation incarnation_;
  replica::Acceptor acceptor_;
  PopularPartitions popular_{deps_.clock, deps_.executor};
  std::vector<std::unique_ptr<Shard>> shards_;
  std::vector<std::unique_ptr<HintReplayer>> replayers_;  // one a shard
  std::unique_ptr<Batchlog> batchlog_;
  std::unique_ptr<TransferService> transfer_service_;
};

}  // namespace tholos::coordinator
