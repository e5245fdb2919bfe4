// The order in which a node starts, and how it ends.
#include "node/node.h"

#include <utility>

#include "base/async/when_all.h"
#include "base/needs_operator.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/fresh_start.h"
#include "coordinator/timestamp_reset.h"
#include "node/datacenter_upkeep.h"
#include "node/migration.h"
#include "node/node_impl.h"
#include "node/operator_hooks.h"
#include "storage/directories.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kTickPeriod = absl::Seconds(1);
// A node that has left the cluster tries this long to transfer its remaining hints.
constexpr absl::Duration kLastTransferTime = absl::Seconds(10);
// It then answers the command that follows its decommission for so long.
constexpr absl::Duration kLastAnswerTime = absl::Seconds(3);

}  // namespace

base::Task<absl::Status> NodeImpl::Build() {
  stops_.Add(StopStage::kWork, [this] { return jobs_.Stop(); });
  stops_.Add(StopStage::kWork, [this] { encryption_.BeginStop(); });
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
  THOLOS_CO_RETURN_IF_ERROR(co_await OpenParts());
  co_return co_await Join();
}

// Bottom-up. Nothing is sent yet.
base::Task<absl::Status> NodeImpl::OpenParts() {
  THOLOS_CO_RETURN_IF_ERROR(co_await encryption_.Prepare(cluster_->metadata()));
  BuildRepair();
  THOLOS_CO_RETURN_IF_ERROR(co_await repair_->Load());
  if (options_.backup.stores != nullptr) THOLOS_CO_RETURN_IF_ERROR(co_await OpenBackups());
  THOLOS_CO_RETURN_IF_ERROR(co_await OpenStorage());
  THOLOS_CO_RETURN_IF_ERROR(
      co_await coordinator::ResetTimestampsIfAsked(deps_.fs, options_.data_directory, *engine_));
  BuildReplica();
  THOLOS_CO_RETURN_IF_ERROR(co_await OpenCoordinator());
  THOLOS_CO_RETURN_IF_ERROR(co_await OpenRepair());
  BuildReplicaService();
  BuildRingMover();
  THOLOS_CO_RETURN_IF_ERROR(co_await ring_mover_->Open());
  BuildHealth();
  THOLOS_CO_RETURN_IF_ERROR(co_await health_->hold.Load());
  BuildMonitor();
  BuildQueries();
  if (backup_ != nullptr) AttachBackups();
  BuildWatch();
  BuildPurger();
  co_await AttachOperatorHooks(*this, options_, deps_, jobs_.scope());
  co_return absl::OkStatus();
}

base::Task<absl::Status> NodeImpl::Join() {
  THOLOS_CO_RETURN_IF_ERROR(co_await StartTransport());
  THOLOS_CO_RETURN_IF_ERROR(co_await CheckWithPeers());
  THOLOS_CO_RETURN_IF_ERROR(co_await cluster_->Start());
  role_upkeep_ = std::make_unique<RoleUpkeep>(*this, *cluster_, *queries_, options_, deps_);
  THOLOS_CO_RETURN_IF_ERROR(co_await role_upkeep_->CheckSettings());
  co_await StampNowOrLater(*this, options_, deps_, stamp_locks_, jobs_);
  co_await repair_->Start(coordinator_->repair_needs());
  TellRepair(*gossiper_, *repair_);
  cluster_->in_force().Observe([this](uint64_t) { TellRepair(*gossiper_, *repair_); });
  StartGossip();
  coordinator_->Start();
  views_->Start(std::bind_front(&cluster::SchemaService::Apply, &schema()));
  cluster_->in_force().Observe([this](uint64_t) { views_->NoteSchemaChange(); });
  jobs_.Start({.name = "ring.unused_exports", .period = absl::Minutes(1)},
              &replica::RangeSource::RemoveUnused, range_source_.get());
  ring_mover_->Start();
  stops_.Add(StopStage::kMembership, [this] { return ring_mover_->Stop(); });
  jobs_.Start({.name = "node.load_notice", .period = kTickPeriod, .at_once = true}, &NodeImpl::Tick,
              this);
  StartDatacenterUpkeep(*this, deps_, options_.faults, jobs_);
  disk_monitor_ = std::make_unique<DiskMonitor>(options_, deps_, *disk_, *gossiper_);
  disk_monitor_->Start(jobs_);
  health_->Start(jobs_);
  fork_check_->Start(jobs_);
  encryption_.Start(*this, *engine_, *disk_, deps_, jobs_);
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
  THOLOS_CO_RETURN_IF_ERROR(co_await StartTransport());
  THOLOS_CO_RETURN_IF_ERROR(co_await CheckWithPeers());
  THOLOS_CO_RETURN_IF_ERROR(co_await cluster_->membership().CheckNoOlderPeer());
  deps_.log.Info("node", "migrating the data of an earlier release, which needs all members");
  THOLOS_CO_RETURN_IF_ERROR(co_await cluster_->Start());
  StartGossip();
  THOLOS_CO_RETURN_IF_ERROR(co_await cluster_->membership().AwaitFloor());
  co_return Migrated();
}

base::Task<absl::Status> NodeImpl::StartTransport() {
  THOLOS_CO_RETURN_IF_ERROR(co_await deps_.transport.Start());
  stops_.Add(StopStage::kTransport, [this] { return deps_.transport.Stop(); });
  co_return absl::OkStatus();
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

void NodeImpl::StartGossip() {
  gossiper_->Start();
  stops_.Add(StopStage::kFarewell, [this] { return gossiper_->Stop(); });
}

void NodeImpl::Tick() {
  TellRepair(*gossiper_, *repair_);
  watch_->Tick();
  load_notice_.Update(*gossiper_, engine_->LiveBytes(), deps_.clock.Now());
}

// The cluster does not wait for a leaving node that it takes for dead, so hints may still be here.
base::Task<void> NodeImpl::ReportLeft() {
  const base::Deadline deadline = deps_.clock.Now() + kLastTransferTime;
  while (!co_await coordinator_->HasTransferred() && deps_.clock.Now() < deadline) {
    if (!co_await jobs_.Sleep(kTickPeriod)) break;
  }
  if (options_.may_start_fresh && streamed_out_ && co_await coordinator_->HasTransferred())
    co_await cluster::MarkDecommissioned(deps_.fs, deps_.log, options_.data_directory);
  if (ring_mover_->has_follower()) co_await jobs_.Sleep(kLastAnswerTime);
  if (options_.on_left != nullptr) options_.on_left();
}

base::Task<absl::Status> NodeImpl::Drain() {
  life_ = Life::kDraining;
  jobs_.BeginStop();
  co_await stops_.RunThrough(StopStage::kServices);
  absl::Status flushed = co_await engine_->Flush(std::nullopt);
  co_await repair_->NoteFlushed();
  if (flushed.ok()) life_ = Life::kDrained;
  co_return flushed;
}

// A start that fails ends here too.
base::Task<void> NodeImpl::Stop() {
  jobs_.BeginStop();
  co_await stops_.RunThrough(StopStage::kAfterStorage);
}

base::Task<void> NodeImpl::SetLimits(cql::QueryLimits limits) {
  page_tombstones_max_.Set(limits.tombstones_max);
  // It ends on shard 0.
  for (int i = deps_.executor.shard_count() - 1; i >= 0; --i) {
    co_await base::SwitchTo(deps_.executor.shard(i));
    queries_->SetLimitsOfShard(limits);
  }
}

base::Task<absl::StatusOr<std::unique_ptr<Node>>> Node::Start(NodeOptions options, NodeDeps deps) {
  auto node = std::make_unique<NodeImpl>(std::move(options), deps);
  const absl::Status status = co_await node->Build();
  if (status.ok()) co_return std::unique_ptr<Node>(std::move(node));
  co_await node->Stop();
  co_return status;
}

}  // namespace tholos::node
