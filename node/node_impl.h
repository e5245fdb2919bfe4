// The node behind node.h. node.cc has the order in which it starts, and node_parts.cc what each part is made of.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "backup/service.h"
#include "base/check.h"
#include "base/job_runner.h"
#include "cluster/cluster.h"
#include "cluster/fork_check.h"
#include "cluster/local_node.h"
#include "cluster/peer_fence.h"
#include "cluster/ring_mover.h"
#include "coordinator/coordinator_impl.h"
#include "cql/processor.h"
#include "gossip/expiry_clock.h"
#include "gossip/gossiper.h"
#include "node/data_directory.h"
#include "node/disk_monitor.h"
#include "node/disk_uses.h"
#include "node/encryption.h"
#include "node/health/health.h"
#include "node/monitor/monitor.h"
#include "node/node.h"
#include "node/node_options.h"
#include "node/notices.h"
#include "node/purge/purger.h"
#include "node/role_upkeep.h"
#include "node/stop_list.h"
#include "repair/service.h"
#include "replica/range_fetch.h"
#include "replica/range_source.h"
#include "replica/service.h"
#include "watch/service.h"

namespace tholos::node {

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
            storage::DiskBudget::Options{options_.data_directory,
                                         options_.engine.commitlog_segment_bytes,
                                         deps.executor.shard_count(), DiskUseOf},
            encryption_.files(), deps.clock)),
        logged_(deps.log, deps.clock),
        failures_(deps.clock, deps.metrics),
        deps_{deps.clock, deps.random,  deps.executor, disk_->files(storage::DiskUse::kState),
              fence_,     deps.metrics, logged_},
        started_(deps.clock.Now()),
        skew_(options_.clock_skew_max),
        // The clocks of peers are followed as far as they may differ: a day where that has no bound.
        timestamps_(deps.clock, std::min(options_.clock_skew_max, absl::Hours(24))) {}

  base::Task<absl::Status> Build();
  base::Task<void> Stop() override;
  base::Task<absl::Status> Drain() override;
  Life life() const override { return life_; }
  void SetServing(bool serving) override { cluster_->membership().SetServing(serving); }

  cql::QueryProcessor& queries() override { return *queries_; }
  cql::auth::Roles& roles() override { return queries_->roles(); }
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
  base::Task<absl::Status> OpenParts();
  base::Task<absl::Status> Join();
  base::Task<absl::Status> Migrate();
  base::Task<absl::Status> StartTransport();
  base::Task<absl::Status> CheckWithPeers();
  void StartGossip();
  void Tick();
  base::Task<void> ReportLeft();

  // Each of these adds the stop of what it builds to stops_.
  void BuildGossip(int64_t generation);
  base::Task<absl::Status> OpenCluster(cluster::LocalNode local);
  void BuildRepair();
  base::Task<absl::Status> OpenBackups();
  base::Task<absl::Status> OpenStorage();
  void BuildReplica();
  base::Task<absl::Status> OpenCoordinator();
  base::Task<absl::Status> OpenRepair();
  void BuildReplicaService();
  void BuildRingMover();
  void AttachBackups();
  void BuildHealth();
  void BuildMonitor();
  void BuildQueries();
  void BuildWatch();
  void BuildPurger();

  base::Task<absl::Status> TakeExpiringSnapshot(data::TableId table, std::string name,
                                                absl::Duration kept);
  int64_t ReadBytesOfShard(int64_t most) const {
    const int64_t share =
        static_cast<int64_t>(options_.read_bytes_max) / deps_.executor.shard_count();
    return share == 0 ? most : std::min(share, most);
  }
  replica::CatchUp CatchUp();

  const NodeOptions options_;
  Encryption encryption_;                            // It is the file system under the disk budget.
  cluster::PeerFence fence_;                         // It is the transport of all parts.
  const std::shared_ptr<storage::DiskBudget> disk_;  // All parts write through it.
  monitor::LoggedProblems logged_;
  monitor::FailureLog failures_;
  const base::Tunable<uint64_t> page_tombstones_max_{options_.limits.tombstones_max};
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
  std::unique_ptr<cql::Processor> queries_;
  std::unique_ptr<watch::Service> watch_;
  std::unique_ptr<Purger> purger_;
  std::unique_ptr<RoleUpkeep> role_upkeep_;

  Life life_ = Life::kServing;
  bool streamed_out_ = false;  // by the last metadata in which this node was a member
  LoadNotice load_notice_;
  StopList stops_;
  base::JobRunner jobs_{deps_.metrics, deps_.log};
};

}  // namespace tholos::node
