#include "cluster/cluster.h"

#include <utility>

#include "base/status_macros.h"
#include "cluster/first_release.h"
#include "cluster/foreign_cluster.h"

namespace tholos::cluster {
namespace {

constexpr absl::Duration kGossipNeeds = absl::Seconds(5);

}  // namespace

base::Task<absl::StatusOr<std::unique_ptr<Cluster>>> Cluster::Open(MembershipOptions options,
                                                                   base::SeededBugs faults,
                                                                   ClusterDeps deps,
                                                                   LocalNode local,
                                                                   InForce::Install install) {
  THOLOS_CO_RETURN_IF_ERROR(co_await CheckNoMistakeMarker(deps.fs, options.directory));
  THOLOS_CO_RETURN_IF_ERROR(co_await CheckNoCopyMarker(deps.fs, options.directory));
  if (faults.Has("racks_unknown")) options.rack_shown = "rack";
  std::unique_ptr<Cluster> cluster(new Cluster(faults, deps));
  Cluster* self = cluster.get();
  raft::LogOptions log_options;
  log_options.directory = options.directory;
  log_options.self = local.id;
  log_options.faults = faults;
  log_options.entries_kept = options.log_entries_kept;
  raft::LogDeps log_deps{deps.random,
                         deps.fs,
                         deps.log,
                         deps.metrics,
                         deps.transport,
                         [self](const ring::NodeId& id) { return self->AddressOf(id); },
                         [self](const ring::NodeId& id) { return self->MayBeAlive(id); }};
  THOLOS_CO_ASSIGN_OR_RETURN(
      cluster->log_, co_await MetadataLog::Open(std::move(log_options), std::move(log_deps)));
  absl::StatusOr<Metadata::Ptr> now = co_await cluster->Load(&options, local);
  if (!now.ok()) {
    co_await cluster->log_->log().Stop();
    co_return now.status();
  }
  cluster->in_force_ =
      std::make_unique<InForce>(deps.executor, deps.metrics, deps.log, cluster->publisher_,
                                *std::move(now), std::move(install), cluster->faults_);
  cluster->follower_ = std::make_unique<Follower>(
      Follower::Deps{deps.executor, deps.transport, deps.gossiper, *cluster->log_,
                     *cluster->in_force_, cluster->faults_},
      deps.metrics, deps.log);
  cluster->membership_ = std::make_unique<Membership>(
      std::move(options),
      MembershipDeps{deps.fs, deps.random, deps.log, deps.metrics, deps.transport, deps.gossiper,
                     cluster->publisher_, *cluster->log_, *cluster->in_force_, cluster->faults_},
      std::move(local));
  cluster->schema_ = std::make_unique<SchemaServiceImpl>(SchemaServiceImpl::Deps{
      deps.clock, deps.executor, *cluster->log_, *cluster->in_force_, *cluster->follower_,
      deps.state, cluster->faults_, deps.liveness, deps.gossiper.state().self()});
  cluster->roles_ = std::make_unique<RoleServiceImpl>(RoleServiceImpl::Deps{
      deps.clock, deps.executor, *cluster->log_, *cluster->follower_, cluster->faults_});
  cluster->log_->log().RegisterHandlers();
  cluster->follower_->RegisterHandlers();
  cluster->membership_->RegisterHandlers();
  co_return std::move(cluster);
}

// What this node goes by until it hears from others: the log's metadata, or what the first release had, with
// the tables that this release needs.
base::Task<absl::StatusOr<Metadata::Ptr>> Cluster::Load(MembershipOptions* options,
                                                        const LocalNode& local) {
  auto now = std::make_shared<Metadata>(*log_->metadata());
  if (local.of_first_release) {
    THOLOS_CO_ASSIGN_OR_RETURN(options->first_release,
                               co_await LoadFirstRelease(deps_.fs, options->directory));
    options->first_release.members[local.id] = SelfAsMember(*options, local);
    // The log has all of it already where the node stopped during its upgrade.
    const data::Schema::Ptr in_log = now->schema;
    *now = options->first_release;
    now->schema = std::make_shared<const data::Schema>(now->schema->Merge(*in_log));
  }
  if (faults_.Has("schema_not_restored")) now->schema = std::make_shared<const data::Schema>();
  now->schema = std::make_shared<const data::Schema>(now->schema->Merge(options->system_schema));
  co_return now;
}

// Where a node is now, or was when the log last heard of it.
std::optional<base::Endpoint> Cluster::AddressOf(const ring::NodeId& id) const {
  if (auto address = deps_.gossiper.AddressOf(id); address.has_value()) return address;
  const auto& members = log_->metadata()->members;
  const auto member = members.find(id);
  if (member == members.end()) return std::nullopt;
  return member->second.node.internode;
}

// Gossip begins after this node is a member, and then needs a moment to find who is alive.
bool Cluster::MayBeAlive(const ring::NodeId& id) const {
  return !judged_from_.has_value() || deps_.clock.Now() < *judged_from_ ||
         deps_.gossiper.IsReachable(id);
}

base::Task<absl::Status> Cluster::Start() {
  in_force_->Start();
  follower_->Start();
  const absl::Status joined = co_await membership_->Join();
  judged_from_ = deps_.clock.Now() + kGossipNeeds;
  co_return joined;
}

base::Task<void> Cluster::Stop() {
  co_await schema_->Stop();
  co_await roles_->Stop();
  co_await membership_->Stop();
  co_await follower_->Stop();
  co_await in_force_->Stop();
  co_await log_->log().Stop();
}

}  // namespace tholos::cluster
