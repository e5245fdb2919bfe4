#include "node/node.h"

#include <algorithm>
#include <utility>

#include "backup/service.h"
#include "base/async/semaphore.h"
#include "base/async/when_all.h"
#include "base/check.h"
#include "base/job_runner.h"
#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/cluster.h"
#include "cluster/fork_check.h"
#include "cluster/fresh_start.h"
#include "cluster/local_node.h"
#include "cluster/peer_fence.h"
#include "cluster/ring_mover.h"
#include "coordinator/coordinator_impl.h"
#include "coordinator/hints/hint_metrics.h"
#include "coordinator/system_schema.h"
#include "coordinator/timestamp_reset.h"
#include "cql/processor.h"
#include "cql/statistics/normalize.h"
#include "gossip/expiry_clock.h"
#include "gossip/gossiper.h"
#include "node/data_directory.h"
#include "node/datacenter_upkeep.h"
#include "node/disk_monitor.h"
#include "node/disk_uses.h"
#include "node/encryption.h"
#include "node/health/health.h"
#include "node/metadata_queries.h"
#include "node/migration.h"
#include "node/monitor/monitor.h"
#include "node/node_options.h"
#include "node/operator_hooks.h"
#include "node/part_options.h"
#include "node/purge/purger.h"
#include "node/role_upkeep.h"
#include "node/system_views.h"
#include "repair/service.h"
#include "replica/decisions.h"
#include "replica/range_fetch.h"
#include "replica/range_source.h"
#include "replica/service.h"
#include "storage/directories.h"
#include "watch/context.h"
#include "watch/service.h"

namespace tholos::node {
namespace {

base::Task<cql::LocalTableSize> SizeOf(storage::Engine* engine, data::TableId table) {
  const auto stats = co_await engine->Stats(table);
  if (!stats.ok()) co_return cql::LocalTableSize();
  co_return cql::LocalTableSize{stats->partitions, stats->raw_data_bytes, stats->memtable_bytes};
}

// How often the peers are told how much data there is; sooner when it is a tenth more or less than they know.
constexpr absl::Duration kLoadInterval = absl::Seconds(10);
constexpr absl::Duration kLoadLook = absl::Seconds(1);
// A node that has left the cluster tries this long to transfer its remaining hints.
constexpr absl::Duration kLastTransferTime = absl::Seconds(10);
// It then answers the command that follows its decommission for so long.
constexpr absl::Duration kLastAnswerTime = absl::Seconds(3);

// The clocks of peers are followed as far as they may differ: a day where that has no bound.
absl::Duration FollowedAhead(absl::Duration skew_max) {
  return std::min(skew_max, absl::Hours(24));
}

class NodeImpl final : public Node {
 public:
  NodeImpl(NodeOptions options, NodeDeps deps)
      : options_(std::move(options)),
        encryption_(options_, deps.fs, deps.random),
        fence_(
            deps.transport, deps.executor,
            [this](base::Endpoint from) {
              return cluster_->membership().peer_check().CheckRequest(std::move(from));
            },
            [this](base::Endpoint peer) {
              return cluster_->membership().copy_check().Admit(std::move(peer));
            }),
        disk_(std::make_shared<storage::DiskBudget>(
            storage::DiskBudget::Options{options_.data_directory, options_.commitlog_segment_bytes,
                                         deps.executor.shard_count(), DiskUseOf},
            encryption_.files(), deps.clock)),
        logged_(deps.log, deps.clock),
        failures_(deps.clock, deps.metrics),
        deps_{deps.clock, deps.random,  deps.executor, disk_->files(storage::DiskUse::kState),
              fence_,     deps.metrics, logged_},
        started_(deps.clock.Now()),
        skew_(options_.clock_skew_max),
        timestamps_(deps.clock, FollowedAhead(options_.clock_skew_max)) {}

  base::Task<absl::Status> Build();
  base::Task<void> Stop() override;
  base::Task<absl::Status> Drain() override;
  Life life() const override { return life_; }
  void SetServing(bool serving) override { cluster_->membership().SetServing(serving); }

  cql::QueryProcessor& queries() override { return *queries_; }
  cql::auth::Roles& roles() override { return cql::auth::RolesOf(*queries_); }
  watch::Service& watch() override { return *watch_; }
  cluster::SchemaService& schema() override { return cluster_->schema(); }
  cql::ClientList& clients() override { return clients_; }
  storage::Engine& engine() override { return *engine_; }
  coordinator::ClusterCoordinator& coordinator() override { return *coordinator_; }
  ring::ClusterState::Ptr cluster() const override { return state_.Get(); }
  cluster::MetadataLog& metadata() override { return cluster_->log(); }
  cluster::Follower& follower() override { return cluster_->follower(); }
  cluster::RingMover& ring() override { return *ring_mover_; }
  repair::Service& repair() override { return *repair_; }
  bool awaits_address() const override { return cluster_->membership().new_addresses().awaited(); }
  bool restoring() const override { return repair_->state().has_gaps(); }
  backup::Service& backup() override {
    THOLOS_CHECK(backup_ != nullptr);
    return *backup_;
  }
  const gossip::LivenessView& liveness() const override { return liveness_; }
  const gossip::SkewView& skew() const override { return skew_; }
  const ring::NodeId& id() const override { return id_; }
  const std::string& cluster_name() const override { return options_.cluster_name; }
  const cluster::ClusterId& cluster_id() const override { return cluster_->log().cluster_id(); }
  storage::DiskBudget& disk() const override { return *disk_; }
  const gossip::GossipState& gossip() const override { return gossiper_->state(); }
  absl::Duration uptime() const override { return deps_.clock.Now() - started_; }
  std::atomic<double>& trace_probability() override { return trace_probability_; }
  monitor::FailureLog& failures() override { return failures_; }
  base::Task<void> SetLimits(cql::QueryLimits limits) override;
  std::vector<PeerView> Peers() const override { return health_->Peers(); }
  Health& health() const override { return *health_; }
  Encryption& encryption() override { return encryption_; }
  Purger& purger() override { return *purger_; }

 private:
  base::Task<absl::Status> Migrate();
  base::Task<absl::Status> CheckWithPeers();
  base::Task<absl::Status> OpenStorage();
  base::Task<absl::Status> OpenCoordinator();
  void BuildGossip(int64_t generation);
  base::Task<absl::Status> OpenCluster(cluster::LocalNode local);
  void BuildRepair();
  base::Task<absl::Status> TakeExpiringSnapshot(data::TableId table, std::string name,
                                                absl::Duration kept);
  base::Task<absl::Status> OpenBackups();
  void BuildReplica();
  void BuildReplicaService();
  int64_t ReadBytesOfShard(int64_t most) const {
    const int64_t share =
        static_cast<int64_t>(options_.read_bytes_max) / deps_.executor.shard_count();
    return share == 0 ? most : std::min(share, most);
  }
  void BuildRingMover();
  replica::CatchUp CatchUp();
  std::vector<cluster::RepairNotice> PeerNotices() const;
  void TellRepair();
  void TellLoad(uint64_t& told, base::MonotonicTime& next);
  base::Task<void> ReportLeft();
  base::Task<void> Leave();

  const NodeOptions options_;
  Encryption encryption_;                            // It is the file system under the disk budget.
  cluster::PeerFence fence_;                         // It is the transport of all parts.
  const std::shared_ptr<storage::DiskBudget> disk_;  // All parts write through it.
  monitor::LoggedProblems logged_;
  monitor::FailureLog failures_;
  const base::Tunable<uint64_t> page_tombstones_max_{options_.query_limits.tombstones_max};
  const NodeDeps deps_;
  const base::MonotonicTime started_;
  ring::NodeId id_;
  ring::ClusterStateHolder state_;
  gossip::LivenessView liveness_;
  gossip::SkewView skew_;
  const gossip::ExpiryClock expiry_clock_{deps_.clock, skew_};
  cql::ClientList clients_;
  std::atomic<double> trace_probability_ = 0;
  replica::TimestampSource timestamps_;

  // Bottom-up, each using those above it.
  std::unique_ptr<base::FileSystem::Lock> lock_;  // of the directory
  cluster::StampLocks stamp_locks_;
  std::unique_ptr<gossip::Gossiper> gossiper_;
  std::unique_ptr<cluster::Cluster> cluster_;
  std::unique_ptr<cluster::ForkCheck> fork_check_;
  std::unique_ptr<repair::Service> repair_;  // The engine purges by its horizon.
  std::unique_ptr<backup::Service> backup_;  // The engine calls it. It may be null.
  std::unique_ptr<storage::Engine> engine_;
  std::unique_ptr<replica::Replica> replica_;
  std::unique_ptr<coordinator::ClusterCoordinator> coordinator_;
  std::unique_ptr<coordinator::ViewUpkeep> views_;
  std::unique_ptr<replica::Service> replica_service_;
  std::unique_ptr<replica::RangeSource> range_source_;
  std::unique_ptr<replica::RangeFetcher> range_fetcher_;
  std::unique_ptr<cluster::RingMover> ring_mover_;
  std::unique_ptr<DiskMonitor> disk_monitor_;
  std::unique_ptr<Health> health_;
  std::unique_ptr<monitor::Monitor> monitor_;
  std::unique_ptr<cql::QueryProcessor> queries_;
  std::unique_ptr<watch::Service> watch_;
  std::unique_ptr<Purger> purger_;
  std::unique_ptr<RoleUpkeep> role_upkeep_;

  bool transport_started_ = false;
  bool gossip_started_ = false;
  Life life_ = Life::kServing;
  bool left_ = false;
  bool streamed_out_ = false;  // by the last metadata in which this node was a member
  base::Semaphore leaving_{1};
  base::JobRunner jobs_{deps_.metrics, deps_.log};
};

base::Task<absl::Status> NodeImpl::Build() {
  const std::string& directory = options_.data_directory;
  THOLOS_CO_RETURN_IF_ERROR(co_await storage::MakeDirectoriesDurably(deps_.fs, directory));
  THOLOS_CO_ASSIGN_OR_RETURN(lock_, co_await deps_.fs.LockFile(directory + "/node.lock"));
  THOLOS_CO_RETURN_IF_ERROR(co_await encryption_.Open());
  co_await disk_->Open();
  THOLOS_CO_RETURN_IF_ERROR(co_await PrepareDataDirectory(options_, deps_, stamp_locks_));
  THOLOS_CO_ASSIGN_OR_RETURN(
      cluster::LocalNode local,
      co_await cluster::OpenLocalNode(deps_.fs, options_.data_directory,
                                      {options_.cluster_name, options_.datacenter, options_.rack},
                                      deps_.random, deps_.clock.WallSeconds()));
  id_ = local.id;
  BuildGossip(local.generation);
  THOLOS_CO_RETURN_IF_ERROR(co_await OpenCluster(std::move(local)));
  if (options_.is_embedded && cluster_->metadata()->members.size() > 1)
    co_return absl::FailedPreconditionError(
        directory + " belongs to a cluster of several nodes, which only tholosd can serve");
  if (cluster_->membership().migrates()) co_return co_await Migrate();
  THOLOS_CO_RETURN_IF_ERROR(co_await encryption_.Prepare(cluster_->metadata()));
  BuildRepair();
  THOLOS_CO_RETURN_IF_ERROR(co_await repair_->Load());
  if (options_.backup.stores != nullptr) THOLOS_CO_RETURN_IF_ERROR(co_await OpenBackups());
  THOLOS_CO_RETURN_IF_ERROR(co_await OpenStorage());
  THOLOS_CO_RETURN_IF_ERROR(
      co_await coordinator::ResetTimestampsIfAsked(deps_.fs, directory, *engine_));
  BuildReplica();
  THOLOS_CO_RETURN_IF_ERROR(co_await OpenCoordinator());
  THOLOS_CO_RETURN_IF_ERROR(co_await repair_->Open(*engine_, CatchUp()));
  BuildReplicaService();
  BuildRingMover();
  THOLOS_CO_RETURN_IF_ERROR(co_await ring_mover_->Open());
  views_ = coordinator_->MakeViewUpkeep();
  if (backup_ != nullptr)
    backup_->Attach(
        *engine_, *range_fetcher_, [this] { ring_mover_->RequestCleanup(); },
        std::bind_front(RestoreRolesOfBackup, this), *coordinator_,
        std::bind_front(&coordinator::ViewUpkeep::EnterRows, views_.get()));
  health_ = std::make_unique<Health>(
      HealthContext{*this, options_, deps_, *gossiper_, cluster_->membership()});
  THOLOS_CO_RETURN_IF_ERROR(co_await health_->hold.Load());
  monitor_ = std::make_unique<monitor::Monitor>(*this, options_, deps_, logged_);
  queries_ = cql::MakeQueryProcessor(
      {.clock = expiry_clock_,
       .random = deps_.random,
       .executor = deps_.executor,
       .state = state_,
       .coordinator = *coordinator_,
       .schema = cluster_->schema(),
       .roles = cluster_->roles(),
       .metrics = deps_.metrics,
       .limits = options_.query_limits,
       .local_node = id_,
       .cluster_name = options_.cluster_name,
       .clients = &clients_,
       .trace_probability = &trace_probability_,
       .enforce_permissions = options_.access == cluster::Access::kPermissions,
       .audit = options_.audit,
       .table_size = std::bind_front(SizeOf, engine_.get()),
       .node_views = MakeSystemViews({deps_.executor, deps_.metrics, state_, *engine_,
                                      backup_ == nullptr ? nullptr : &backup_->snapshots()}),
       .cluster_views = monitor_->views(),
       .statistics = monitor_->statistics(),
       .partition_write_rate = options_.partition_rates.writes_per_second,
       .transactions_return_applied = options_.transactions_return_applied,
       .faults = options_.faults,
       .running = monitor_->running(),
       .cancel = monitor_->canceller()});
  watch_ = watch::Service::Make(
      {id_, options_.faults, expiry_clock_, deps_.random, deps_.executor, deps_.metrics, deps_.log,
       deps_.transport, state_, *engine_, repair_->state(), *coordinator_, *queries_, CatchUp(),
       std::bind_front(CommittedEpoch, &cluster_->log()), ReadBytesOfShard(64 << 20),
       [this] { return expiry_clock_.WallSeconds() - repair_->trusted_clock().LeadSeconds(); }});
  purger_ = std::make_unique<Purger>(PurgeContext{*this, options_, deps_, *views_, jobs_});
  co_await AttachOperatorHooks(*this, options_, deps_, jobs_.scope());
  THOLOS_CO_RETURN_IF_ERROR(co_await deps_.transport.Start());
  transport_started_ = true;
  THOLOS_CO_RETURN_IF_ERROR(co_await CheckWithPeers());
  THOLOS_CO_RETURN_IF_ERROR(co_await cluster_->Start());
  role_upkeep_ = std::make_unique<RoleUpkeep>(*this, *cluster_, options_, deps_);
  THOLOS_CO_RETURN_IF_ERROR(co_await role_upkeep_->CheckSettings());
  co_await StampNowOrLater(*this, options_, deps_, stamp_locks_, jobs_);
  co_await repair_->Start(coordinator_->repair_needs());
  TellRepair();
  cluster_->in_force().Observe([this](uint64_t) { TellRepair(); });
  gossiper_->Start();
  gossip_started_ = true;
  coordinator_->Start();
  views_->Start(std::bind_front(&cluster::SchemaService::Apply, &schema()));
  cluster_->in_force().Observe([this](uint64_t) { views_->NoteSchemaChange(); });
  jobs_.Start({.name = "ring.unused_exports", .period = absl::Minutes(1)},
              &replica::RangeSource::RemoveUnused, range_source_.get());
  ring_mover_->Start();
  jobs_.Start({.name = "node.load_notice", .period = kLoadLook, .at_once = true},
              &NodeImpl::TellLoad, this, uint64_t{0}, deps_.clock.Now());
  StartDatacenterUpkeep(*this, deps_, options_.faults, jobs_);
  disk_monitor_ = std::make_unique<DiskMonitor>(options_, deps_, *disk_, *gossiper_);
  disk_monitor_->Start(jobs_);
  health_->Start(jobs_);
  fork_check_->Start(jobs_);
  encryption_.Start(*this, deps_, jobs_);
  purger_->Start();
  if (backup_ != nullptr) co_await backup_->Start();
  co_await monitor_->Start();
  THOLOS_CO_RETURN_IF_ERROR(co_await role_upkeep_->Start(jobs_));
  co_return co_await ring_mover_->WaitUntilIn();
}

base::Task<absl::Status> NodeImpl::Migrate() {
  const std::string hold = HoldFileIn(options_.data_directory);
  THOLOS_CO_ASSIGN_OR_RETURN(const bool is_held, co_await deps_.fs.Exists(hold));
  if (is_held)
    co_return base::ForOperator(absl::FailedPreconditionError(base::StrCat(
        "an earlier upgrade is not final. Go back, and run `tholos upgrade finalize`. If all nodes "
        "are stopped, you can remove ",
        hold, " on each instead (docs/guides/upgrade.md)")));
  THOLOS_CO_RETURN_IF_ERROR(co_await deps_.transport.Start());
  transport_started_ = true;
  THOLOS_CO_RETURN_IF_ERROR(co_await CheckWithPeers());
  THOLOS_CO_RETURN_IF_ERROR(co_await cluster_->membership().CheckNoOlderPeer());
  deps_.log.Info("node", "migrating the data of an earlier release, which needs all members");
  THOLOS_CO_RETURN_IF_ERROR(co_await cluster_->Start());
  gossiper_->Start();
  gossip_started_ = true;
  THOLOS_CO_RETURN_IF_ERROR(co_await cluster_->membership().AwaitFloor());
  co_return Migrated();
}

// Both checks wait for silent peers, so they ask at the same time. A copy must stop before it takes any of the original's newer
// log entries, or a DROP would reach the snapshot that was started to recover from it.
base::Task<absl::Status> NodeImpl::CheckWithPeers() {
  std::vector<base::Task<absl::Status>> checks;
  checks.push_back(cluster_->membership().copy_check().CheckAtStart());
  checks.push_back(fork_check_->CompareAtStart());
  for (const absl::Status& result : co_await base::WhenAll(std::move(checks)))
    THOLOS_CO_RETURN_IF_ERROR(result);
  const absl::Status checked = co_await fork_check_->CheckAtStart();
  if (!checked.ok() && repair_ != nullptr) co_await repair_->TellPeersTheirMarks();
  co_return checked;
}

base::Task<absl::Status> NodeImpl::OpenStorage() {
  deps_.executor.SetShardingBits(options_.sharding_bits);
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
  fork_check_ = std::make_unique<cluster::ForkCheck>(
      cluster::ForkCheck::Options{options_.data_directory, id_, options_.on_fatal_error,
                                  options_.faults},
      cluster::ForkCheck::Deps{deps_.clock, deps_.fs, deps_.log, deps_.transport, cluster_->log()});
  co_return absl::OkStatus();
}

void NodeImpl::BuildRepair() {
  repair_ = std::make_unique<repair::Service>(std::unique_ptr<repair::Context>(new repair::Context{
      .options = options_.repair,
      .faults = options_.faults,
      .directory = options_.data_directory,
      .self = id_,
      .mutation_bytes_max = options_.mutation_bytes_max,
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
      .notices = [this] { return PeerNotices(); },
      .hint_bytes = [&bytes =
                         coordinator::HintMetrics(deps_.metrics).bytes] { return bytes.value(); },
      .rebuild_view = [this](data::TableId entries) { return views_->Rebuild(entries); },
      .time = repair::TrustedClock(deps_.clock, skew_, deps_.log)}));
}

std::vector<cluster::RepairNotice> NodeImpl::PeerNotices() const {
  std::vector<cluster::RepairNotice> notices;
  for (const auto& [id, state] : gossiper_->state().endpoints())
    if (id != id_ && gossiper_->IsAlive(id) && !state.Get(gossip::StateKey::kRepair).empty())
      notices.push_back(cluster::RepairNotice::Of(&state));
  return notices;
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
  coordinator::CoordinatorOptions options;
  options.self = id_;
  options.mutation_bytes_max = options_.mutation_bytes_max;
  options.read_bytes_max = ReadBytesOfShard(options.read_bytes_max);
  options.hints.directory = base::StrCat(options_.data_directory, "/hints");
  options.in_flight_bytes_max = options_.in_flight_bytes_max;
  options.hints.age_max = options_.hints_window;
  options.hints.stores = options_.hinted_handoff;
  options.hints.delivers = options_.hints_delivery;
  options.hints.replay_bytes_per_second = options_.hints_rate;
  options.partition_rates = options_.partition_rates;
  options.slow_request = options_.slow_request;
  options.normalize_statement = cql::NormalizeStatement;
  options.timestamp_ahead_max = options_.timestamp_ahead_max;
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

void NodeImpl::TellRepair() {
  std::string notice = repair_->Notice().Encode();
  if (gossiper_->state().own().Get(gossip::StateKey::kRepair) != notice)
    gossiper_->SetOwn(gossip::StateKey::kRepair, std::move(notice));
}

void NodeImpl::TellLoad(uint64_t& told, base::MonotonicTime& next) {
  TellRepair();
  watch_->Tick();
  const uint64_t bytes = engine_->LiveBytes();
  const uint64_t change = std::max(bytes, told) - std::min(bytes, told);
  if (deps_.clock.Now() >= next || change > told / 10) {
    gossiper_->SetOwn(gossip::StateKey::kLoad, base::StrCat(bytes));
    told = bytes;
    next = deps_.clock.Now() + kLoadInterval;
  }
}

// The cluster does not wait for a leaving node that it takes for dead, so hints may still be here.
base::Task<void> NodeImpl::ReportLeft() {
  const base::Deadline deadline = deps_.clock.Now() + kLastTransferTime;
  while (!co_await coordinator_->HasTransferred() && deps_.clock.Now() < deadline) {
    if (!co_await jobs_.Sleep(kLoadLook)) break;
  }
  if (options_.may_start_fresh && streamed_out_ && co_await coordinator_->HasTransferred())
    co_await cluster::MarkDecommissioned(deps_.fs, deps_.log, options_.data_directory);
  if (ring_mover_->has_follower()) co_await jobs_.Sleep(kLastAnswerTime);
  if (options_.on_left != nullptr) options_.on_left();
}

base::Task<absl::Status> NodeImpl::Drain() {
  life_ = Life::kDraining;
  co_await Leave();
  absl::Status flushed = co_await engine_->Flush(std::nullopt);
  co_await repair_->NoteFlushed();
  if (flushed.ok()) life_ = Life::kDrained;
  co_return flushed;
}

// Top-down, whatever of it was built: a start that fails ends here too.
base::Task<void> NodeImpl::Stop() {
  co_await Leave();
  if (engine_ != nullptr) co_await engine_->Stop();
  if (purger_ != nullptr) co_await purger_->Stop();
}

// Everything above storage stops, once. A second call waits for the first one.
base::Task<void> NodeImpl::Leave() {
  auto turn = co_await leaving_.Acquire(1);
  if (std::exchange(left_, true)) co_return;
  jobs_.BeginStop();
  encryption_.BeginStop();
  if (health_ != nullptr) health_->BeginStop(jobs_.scope());
  if (repair_ != nullptr) repair_->BeginStop();
  if (backup_ != nullptr) backup_->BeginStop();
  co_await jobs_.Stop();
  if (gossip_started_ && ring_mover_ != nullptr) co_await ring_mover_->Stop();
  if (cluster_ != nullptr) co_await cluster_->Stop();
  if (gossip_started_) co_await gossiper_->Stop();
  if (range_source_ != nullptr) co_await range_source_->Stop();
  if (watch_ != nullptr) co_await watch_->StopPublishing();
  if (transport_started_) co_await deps_.transport.Stop();
  if (watch_ != nullptr) co_await watch_->Stop();
  if (monitor_ != nullptr) co_await monitor_->Stop();
  if (repair_ != nullptr) co_await repair_->StopWork();
  if (views_ != nullptr) co_await views_->Stop();
  if (coordinator_ != nullptr) co_await coordinator_->Stop();
  if (backup_ != nullptr) co_await backup_->Stop();
  if (repair_ != nullptr) co_await repair_->Close();
}

base::Task<void> NodeImpl::SetLimits(cql::QueryLimits limits) {
  page_tombstones_max_.Set(limits.tombstones_max);
  // It ends on shard 0.
  for (int i = deps_.executor.shard_count() - 1; i >= 0; --i) {
    co_await base::SwitchTo(deps_.executor.shard(i));
    cql::SetLimitsOfShard(*queries_, limits);
  }
}

}  // namespace

base::Task<absl::StatusOr<std::unique_ptr<Node>>> Node::Start(NodeOptions options, NodeDeps deps) {
  auto node = std::make_unique<NodeImpl>(std::move(options), deps);
  const absl::Status status = co_await node->Build();
  if (status.ok()) co_return std::unique_ptr<Node>(std::move(node));
  co_await node->Stop();
  co_return status;
}

}  // namespace tholos::node
