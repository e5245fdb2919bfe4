// What each part of a node is made of, and how it stops.
#include <functional>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/fresh_start.h"
#include "coordinator/system_schema.h"
#include "cql/statistics/normalize.h"
#include "node/datacenter_upkeep.h"
#include "node/metadata_queries.h"
#include "node/node_impl.h"
#include "node/part_options.h"
#include "node/system_views.h"
#include "rpc/verbs/forward_statement.h"
#include "watch/context.h"

namespace tholos::node {
namespace {

base::Task<cql::LocalTableSize> SizeOfTable(storage::Engine* engine, data::TableId table) {
  const auto stats = co_await engine->Stats(table);
  if (!stats.ok()) co_return cql::LocalTableSize();
  co_return cql::LocalTableSize{stats->partitions, stats->raw_data_bytes, stats->memtable_bytes};
}

base::Task<absl::StatusOr<std::string>> SendStatement(rpc::Transport* transport,
                                                      const ring::ClusterStateHolder* holder,
                                                      ring::NodeId node, data::Token token,
                                                      std::string message,
                                                      base::Deadline deadline) {
  const ring::ClusterState::Ptr state = holder->Get();
  const ring::NodeInfo* const proposer = state->Find(node);
  if (proposer == nullptr) co_return absl::UnavailableError("the node has left the cluster");
  co_return co_await transport->Call(
      {proposer->internode, rpc::kForwardStatementVerb, token, std::move(message)}, deadline);
}

base::Task<absl::StatusOr<std::string>> ServeStatement(cql::Processor* queries,
                                                       replica::CatchUp catch_up,
                                                       rpc::Incoming message) {
  THOLOS_CO_RETURN_IF_ERROR(co_await catch_up(message.epoch, message.from, message.deadline));
  co_return co_await queries->ServeForward(std::move(message.body), message.deadline);
}

}  // namespace

base::Task<absl::Status> NodeImpl::OpenStorage() {
  deps_.executor.SetShardingBits(options_.sharding_ignore_msb);
  const storage::EngineDeps deps{deps_.clock,
                                 deps_.random,
                                 deps_.executor,
                                 deps_.fs,
                                 deps_.metrics,
                                 deps_.log,
                                 &repair_->horizon(),
                                 backup_ == nullptr ? nullptr : &backup_->snapshots(),
                                 backup_ == nullptr ? nullptr : &backup_->shipping(),
                                 disk_};
  THOLOS_CO_ASSIGN_OR_RETURN(engine_,
                             co_await storage::Engine::Open(EngineOptionsOf(options_), deps,
                                                            cluster_->metadata()->schema));
  stops_.Add(StopStage::kStorage, [this] { return engine_->Stop(); });
  co_return absl::OkStatus();
}

void NodeImpl::BuildGossip(int64_t generation) {
  gossip::GossiperOptions options;
  options.cluster_name = options_.cluster_name;
  options.seeds = options_.seeds;
  gossiper_ = std::make_unique<gossip::Gossiper>(
      std::move(options),
      gossip::GossiperDeps{deps_.random, deps_.transport, deps_.log, deps_.metrics, liveness_,
                           skew_},
      id_, generation);
  // Peers gossip to this node while it compares its metadata log, before it joins.
  gossiper_->SetOwn(gossip::StateKey::kInternode, deps_.transport.self().ToString());
  gossiper_->RegisterHandlers();
}

base::Task<absl::Status> NodeImpl::OpenCluster(cluster::LocalNode local) {
  cluster::MembershipOptions options = MembershipOptionsOf(options_);
  options.internode = deps_.transport.self();
  options.master_keys = encryption_.keyring().listed();
  const cluster::ClusterDeps deps{deps_.clock, deps_.random,  deps_.executor,  deps_.fs,
                                  deps_.log,   deps_.metrics, deps_.transport, *gossiper_,
                                  liveness_,   state_};
  const auto set_schema = [this](const data::Schema::Ptr& now) {
    return engine_ != nullptr ? engine_->SetSchema(now)
                              : base::Task<absl::Status>::Ready(absl::OkStatus());
  };
  THOLOS_CO_ASSIGN_OR_RETURN(
      cluster_, co_await cluster::Cluster::Open(std::move(options), options_.faults, deps,
                                                std::move(local), set_schema));
  stops_.Add(StopStage::kMembership, [this] { return cluster_->Stop(); });
  fork_check_ = std::make_unique<cluster::ForkCheck>(
      cluster::ForkCheck::Options{options_.data_directory, id_, options_.on_fatal_error,
                                  options_.faults},
      cluster::ForkCheck::Deps{deps_.clock, deps_.fs, deps_.log, deps_.transport, cluster_->log()});
  co_return absl::OkStatus();
}

void NodeImpl::BuildRepair() {
  // NOLINTNEXTLINE(modernize-make-unique): a context cannot be moved.
  repair_ = std::make_unique<repair::Service>(std::unique_ptr<repair::Context>(new repair::Context{
      .options = options_.repair,
      .faults = options_.faults,
      .directory = options_.data_directory,
      .self = id_,
      .mutation_bytes_max = options_.engine.mutation_bytes_max,
      .clock_skew_max = options_.clock_skew_max,
      .clock = deps_.clock,
      .random = deps_.random,
      .executor = deps_.executor,
      .fs = deps_.fs,
      .log = deps_.log,
      .metrics = deps_.metrics,
      .transport = deps_.transport,
      .cluster = state_,
      .liveness = liveness_,
      .is_lost =
          [this](const ring::NodeId& node) { return IsGivenUp(*cluster_->metadata(), node); },
      .is_unstreamed =
          [this](const ring::NodeId& node, const std::string& keyspace) {
            return cluster_->metadata()->unstreamed.contains({node, keyspace}) ||
                   state_.Get()->transition().rebuilds.contains(node);
          },
      .snapshot = std::bind_front(&NodeImpl::TakeExpiringSnapshot, this),
      .notices = [this] { return PeerNotices(*gossiper_, id_); },
      .hint_bytes = [this] { return static_cast<int64_t>(coordinator_->HintBytes()); },
      .rebuild_view = [this](data::TableId entries) { return views_->Rebuild(entries); },
      .time = repair::TrustedClock(deps_.clock, skew_, deps_.log)}));
  stops_.Add(StopStage::kWork, [this] { repair_->BeginStop(); });
  stops_.Add(StopStage::kServices, [this] { return repair_->Close(); });
}

base::Task<absl::Status> NodeImpl::TakeExpiringSnapshot(data::TableId table, std::string name,
                                                        absl::Duration kept) {
  if (backup_ == nullptr) co_return (co_await engine_->Snapshot(table, std::move(name))).status();
  co_return co_await backup_->snapshots().Take(table, std::move(name),
                                               backup_->snapshots().ExpiryAfter(kept));
}

base::Task<absl::Status> NodeImpl::OpenBackups() {
  backup::Options options = options_.backup;
  options.stores = encryption_.stores();
  // NOLINTNEXTLINE(modernize-make-unique)
  backup_ = std::make_unique<backup::Service>(std::unique_ptr<backup::Context>(
      new backup::Context{.options = options,
                          .faults = options_.faults,
                          .directory = options_.data_directory,
                          .self = id_,
                          .clock = deps_.clock,
                          .random = deps_.random,
                          .executor = deps_.executor,
                          .fs = deps_.fs,
                          .log = deps_.log,
                          .metrics = deps_.metrics,
                          .transport = deps_.transport,
                          .liveness = liveness_,
                          .skew = skew_,
                          .ring = state_,
                          .cluster = *cluster_,
                          .repair = repair_->state(),
                          .disk = *disk_,
                          .data_fs = disk_->files(storage::DiskUse::kData)}));
  stops_.Add(StopStage::kWork, [this] { backup_->BeginStop(); });
  stops_.Add(StopStage::kServices, [this] { return backup_->Stop(); });
  return backup_->Open();
}

void NodeImpl::BuildReplica() {
  replica_ = std::make_unique<replica::Replica>(
      replica::ReplicaOptions{.self = id_, .faults = options_.faults},
      replica::Replica::Deps{.clock = deps_.clock,
                             .executor = deps_.executor,
                             .engine = *engine_,
                             .cluster = state_,
                             .catch_up = CatchUp(),
                             .repair = &repair_->state()});
}

base::Task<absl::Status> NodeImpl::OpenCoordinator() {
  coordinator::CoordinatorOptions options = options_.coordinator;
  options.self = id_;
  options.mutation_bytes_max = options_.engine.mutation_bytes_max;
  options.read_bytes_max = ReadBytesOfShard(options.read_bytes_max);
  options.hints.directory = base::StrCat(options_.data_directory, "/hints");
  options.hints.disk_room = [this] {
    return static_cast<uint64_t>(std::max<int64_t>(0, disk_->space().LastingRoom()));
  };
  options.normalize_statement = cql::NormalizeStatement;
  options.page_tombstones_max = page_tombstones_max_;
  options.faults = options_.faults;
  THOLOS_CO_ASSIGN_OR_RETURN(
      coordinator_,
      co_await coordinator::ClusterCoordinator::Open(
          std::move(options), {.clock = deps_.clock,
                               .random = deps_.random,
                               .executor = deps_.executor,
                               .fs = disk_->files(storage::DiskUse::kHint),
                               .metrics = deps_.metrics,
                               .log = deps_.log,
                               .transport = deps_.transport,
                               .engine = *engine_,
                               .replica = *replica_,
                               .cluster = state_,
                               .liveness = liveness_,
                               .skew = skew_,
                               .catch_up = CatchUp(),
                               .timestamps = timestamps_,
                               .make_decisions_table = std::bind_front(CreatePaxosTable, this),
                               .expiry_clock = expiry_clock_,
                               .drain_drivers = options_.drain_drivers}));
  stops_.Add(StopStage::kServices, [this] { return coordinator_->Stop(); });
  views_ = coordinator_->MakeViewUpkeep();
  stops_.Add(StopStage::kServices, [this] { return views_->Stop(); });
  co_return absl::OkStatus();
}

void NodeImpl::BuildReplicaService() {
  replica_service_ = std::make_unique<replica::Service>(
      replica::ServiceOptions{.answer_bytes_max =
                                  ReadBytesOfShard(replica::ServiceOptions().answer_bytes_max)},
      replica::Service::Deps{deps_.clock, deps_.executor, *replica_, timestamps_});
  replica_service_->RegisterWith(deps_.transport);
  coordinator_->RegisterWith(deps_.transport, *replica_service_);
}

void NodeImpl::BuildRingMover() {
  replica::BulkTraffic& traffic = coordinator_->bulk_traffic();
  traffic.SetLimits({options_.stream_rate, options_.inter_dc_stream_rate});
  streamed_out_ = cluster::HasStreamedOut(*cluster_->log().metadata(), id_);
  cluster_->log().Observe([this](const cluster::Metadata::Ptr& now) {
    if (now->members.contains(id_)) streamed_out_ = cluster::HasStreamedOut(*now, id_);
  });
  range_source_ = std::make_unique<replica::RangeSource>(
      replica::RangeSource::Deps{.clock = deps_.clock,
                                 .fs = deps_.fs,
                                 .engine = *engine_,
                                 .cluster = state_,
                                 .catch_up = CatchUp(),
                                 .self = id_,
                                 .repair = &repair_->state(),
                                 .traffic = &traffic,
                                 .has_streamed = [this] { return ring_mover_->HasStreamed(); }});
  range_source_->RegisterWith(deps_.transport);
  stops_.Add(StopStage::kFarewell, [this] { return range_source_->Stop(); });
  range_fetcher_ = std::make_unique<replica::RangeFetcher>(replica::RangeFetcher::Deps{
      deps_.clock, deps_.random, deps_.executor, disk_->files(storage::DiskUse::kStream), *engine_,
      deps_.transport, &traffic});
  ring_mover_ = std::make_unique<cluster::RingMover>(
      cluster::RingMoverOptions{
          .directory = options_.data_directory,
          .balance_after = options_.balance_after,
          .system_schema = coordinator::WithSystemTables(data::Schema()),
          .on_left = [this] { jobs_.scope().Spawn(ReportLeft()); },
          .has_transferred =
              [this](base::Endpoint node) { return coordinator_->HasTransferred(std::move(node)); },
          .is_restoring = [this] { return repair_->Notice().holds_ring_change; },
          .repair = std::bind_front(&repair::Service::RepairSources, repair_.get()),
          .on_loss =
              [this](const cluster::Metadata& next, const data::TableSchema& table,
                     sstable::TokenIntervals tokens) {
                return repair_->RecordLoss(next.State(), table, std::move(tokens));
              },
          .faults = options_.faults,
          .merged_bytes_min = options_.merged_stream_bytes_min,
          .weight = options_.weight,
          .remove_dead_after = options_.remove_dead_after},
      cluster::RingMover::Deps{deps_.clock, deps_.executor, deps_.fs, deps_.log, deps_.metrics,
                               *engine_, *range_fetcher_, *gossiper_, *cluster_, *disk_});
}

replica::CatchUp NodeImpl::CatchUp() {
  return [this](uint64_t epoch, base::Endpoint from, base::Deadline deadline) {
    return cluster_->follower().CatchUp(epoch, std::move(from), deadline);
  };
}

base::Task<absl::Status> NodeImpl::OpenRepair() {
  stops_.Add(StopStage::kServices, [this] { return repair_->StopWork(); });
  return repair_->Open(*engine_, CatchUp());
}

void NodeImpl::AttachBackups() {
  backup_->Attach(
      *engine_, *range_fetcher_, [this] { ring_mover_->RequestCleanup(); },
      std::bind_front(RestoreRolesOfBackup, this, queries_.get()), *coordinator_,
      std::bind_front(&coordinator::ViewUpkeep::EnterRows, views_.get()));
}

void NodeImpl::BuildHealth() {
  health_ = std::make_unique<Health>(
      HealthContext{*this, options_, deps_, *gossiper_, cluster_->membership(), *disk_, *engine_,
                    failures_, encryption_, std::bind_front(&NodeImpl::roles, this)});
  stops_.Add(StopStage::kWork, [this] { health_->BeginStop(jobs_.scope()); });
}

void NodeImpl::BuildMonitor() {
  monitor_ = std::make_unique<monitor::Monitor>(
      *this, options_, deps_,
      monitor::Parts{*engine_, *disk_, *ring_mover_, *repair_, backup_.get(), *health_, encryption_,
                     failures_, logged_, trace_probability_,
                     std::bind_front(&NodeImpl::roles, this)});
  stops_.Add(StopStage::kServices, [this] { return monitor_->Stop(); });
}

void NodeImpl::BuildQueries() {
  queries_ = cql::MakeQueryProcessor(
      {.clock = expiry_clock_,
       .random = deps_.random,
       .executor = deps_.executor,
       .state = state_,
       .coordinator = *coordinator_,
       .schema = cluster_->schema(),
       .roles = cluster_->roles(),
       .metrics = deps_.metrics,
       .limits = options_.limits,
       .local_node = id_,
       .cluster_name = options_.cluster_name,
       .clients = &clients_,
       .trace_probability = &trace_probability_,
       .enforce_permissions = options_.access == cluster::Access::kPermissions,
       .audit = options_.audit,
       .table_size = std::bind_front(SizeOfTable, engine_.get()),
       .node_views = MakeSystemViews({deps_.executor, deps_.metrics, state_, *engine_,
                                      backup_ == nullptr ? nullptr : &backup_->snapshots()}),
       .cluster_views = monitor_->views(),
       .statistics = monitor_->statistics(),
       .partition_write_rate = options_.coordinator.partition_rates.writes_per_second,
       .transactions_return_applied = options_.transactions_return_applied,
       .faults = options_.faults,
       .running = monitor_->running(),
       .cancel = monitor_->canceller(),
       .statement_pool_bytes = static_cast<size_t>(ReadBytesOfShard(cql::kStatementPoolBytesMax)),
       .request_memory_max =
           options_.request_memory_max > 0 ? options_.request_memory_max : cql::kRequestMemoryMax,
       .forward = std::bind_front(SendStatement, &deps_.transport, &state_)});
  deps_.transport.Handle(rpc::kForwardStatementVerb,
                         std::bind_front(ServeStatement, queries_.get(), CatchUp()));
}

void NodeImpl::BuildWatch() {
  watch_ = watch::Service::Make(
      {id_, options_.faults, expiry_clock_, deps_.random, deps_.executor, deps_.metrics, deps_.log,
       deps_.transport, state_, *engine_, repair_->state(), *coordinator_, *queries_, CatchUp(),
       std::bind_front(CommittedEpoch, &cluster_->log()),
       options_.watch_bytes_max > 0 ? options_.watch_bytes_max
                                    : std::max<int64_t>(ReadBytesOfShard(64 << 20), 8 << 20),
       ReadBytesOfShard(watch::kStreamsMax * watch::kStreamBytes) / watch::kStreamBytes,
       [this] { return expiry_clock_.WallSeconds() - repair_->trusted_clock().LeadSeconds(); }});
  stops_.Add(StopStage::kFarewell, [this] { return watch_->StopPublishing(); });
  stops_.Add(StopStage::kServices, [this] { return watch_->Stop(); });
}

void NodeImpl::BuildPurger() {
  purger_ =
      std::make_unique<Purger>(PurgeContext{*this, options_, deps_, *engine_, *coordinator_,
                                            *views_, *ring_mover_, *repair_, backup_.get(), jobs_});
  stops_.Add(StopStage::kAfterStorage, [this] { return purger_->Stop(); });
}

}  // namespace tholos::node
