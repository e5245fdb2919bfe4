#include "node/grpc/admin_service.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "backup/schedule.h"
#include "base/async/scope.h"
#include "base/errors.h"
#include "base/real/block_on.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/disk_notice.h"
#include "cluster/metadata_log.h"
#include "cluster/ring_mover.h"
#include "coordinator/system_schema.h"
#include "data/schema/stored_tables.h"
#include "data/schema/views.h"
#include "node/errands.h"
#include "node/grpc/admin_rights.h"
#include "node/grpc/backup_calls.h"
#include "node/grpc/health_calls.h"
#include "node/grpc/metadata_calls.h"
#include "node/grpc/operator_calls.h"
#include "node/grpc/privacy_calls.h"
#include "node/grpc/relayed_calls.h"
#include "node/grpc/repair_calls.h"
#include "node/grpc/ring_calls.h"
#include "node/grpc/status.h"
#include "proto/admin_relay.h"
#include "proto/tholos/v1/admin.grpc.pb.h"
#include "proto/tholos/v1/tholos.pb.h"

namespace tholos::node {
namespace {

namespace pb = ::tholos::v1;

std::string_view KindName(data::ColumnKind kind) {
  switch (kind) {
    case data::ColumnKind::kPartitionKey:
      return "partition_key";
    case data::ColumnKind::kClustering:
      return "clustering";
    case data::ColumnKind::kStatic:
      return "static";
    case data::ColumnKind::kRegular:
      return "regular";
  }
  return "";
}

void FillTable(const data::TableSchema& table, pb::SchemaTable* out) {
  out->set_keyspace(table.keyspace);
  out->set_name(table.name);
  out->set_id(table.declared_id().ToString());
  out->set_truncations(table.generation);
  out->set_create_statement(data::DescribeTable(table));
  for (const data::ColumnSchema& column : table.columns) {
    pb::SchemaColumn* message = out->add_columns();
    message->set_name(column.name);
    message->set_type_name(std::string(column.type.name()));
    message->set_kind(std::string(KindName(column.kind)));
  }
}

// Returns the host id of the node that is to run the call. Empty: this one.
std::string RelayTarget(const grpc::CallbackServerContext& call) {
  const auto header = call.client_metadata().find(kRelayHeader);
  if (header == call.client_metadata().end()) return "";
  return std::string(header->second.begin(), header->second.end()).substr(0, 64);
}

// The tool takes UNAVAILABLE without details for a node that it cannot reach.
grpc::Status ToAdminStatus(const absl::Status& status) {
  grpc::Status converted = ToGrpcStatus(status);
  if (!absl::IsUnavailable(status) || !converted.error_details().empty()) return converted;
  pb::RpcStatus details;
  details.set_code(grpc::UNAVAILABLE);
  details.set_message(converted.error_message());
  return {grpc::UNAVAILABLE, converted.error_message(), details.SerializeAsString()};
}

base::Task<absl::Status> RefuseRelay() {
  co_return base::InvalidRequest(
      "only some calls are relayed, and only from the local socket: send this one to that node");
}

// Every call runs on shard 0, where the node's own state is, once its caller may ask for it; the messages live
// until Finish.
class AdminService : public pb::Admin::CallbackService {
 public:
  explicit AdminService(AdminServiceDeps deps) : deps_(std::move(deps)) {}

  grpc::ServerUnaryReactor* GetStatus(grpc::CallbackServerContext* call,
                                      const pb::GetStatusRequest* request,
                                      pb::GetStatusResponse* response) override {
    return Run(call, *request, FillStatus(*request, *response));
  }
  grpc::ServerUnaryReactor* GetRing(grpc::CallbackServerContext* call,
                                    const pb::GetRingRequest* request,
                                    pb::GetRingResponse* response) override {
    return Run(call, *request, FillRing(*request, *response));
  }
  grpc::ServerUnaryReactor* GetSchema(grpc::CallbackServerContext* call,
                                      const pb::GetSchemaRequest* request,
                                      pb::GetSchemaResponse* response) override {
    return Run(call, *request, FillSchema(*request, *response));
  }
  grpc::ServerUnaryReactor* Flush(grpc::CallbackServerContext* call,
                                  const pb::FlushRequest* request, pb::FlushResponse*) override {
    return Run(call, *request, RunFlush(*request));
  }
  grpc::ServerUnaryReactor* Compact(grpc::CallbackServerContext* call,
                                    const pb::CompactRequest* request,
                                    pb::CompactResponse* response) override {
    return Run(call, *request, RunCompact(*request, *response));
  }
  grpc::ServerUnaryReactor* Cleanup(grpc::CallbackServerContext* call,
                                    const pb::CleanupRequest* request,
                                    pb::CleanupResponse* response) override {
    return Run(call, *request, CleanUpTable(*request, *response));
  }
  grpc::ServerUnaryReactor* Snapshot(grpc::CallbackServerContext* call,
                                     const pb::SnapshotRequest* request,
                                     pb::SnapshotResponse* response) override {
    return Run(call, *request, RunSnapshot(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* ListSnapshots(grpc::CallbackServerContext* call,
                                          const pb::ListSnapshotsRequest* request,
                                          pb::ListSnapshotsResponse* response) override {
    return Run(call, *request, FillSnapshots(deps_.node, *response));
  }
  grpc::ServerUnaryReactor* RemoveSnapshot(grpc::CallbackServerContext* call,
                                           const pb::RemoveSnapshotRequest* request,
                                           pb::RemoveSnapshotResponse*) override {
    return Run(call, *request, RunRemoveSnapshot(deps_.node, *request));
  }
  grpc::ServerUnaryReactor* CreateBackup(grpc::CallbackServerContext* call,
                                         const pb::CreateBackupRequest* request,
                                         pb::BackupJob* response) override {
    return Run(call, *request, RunCreateBackup(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* RestoreTables(grpc::CallbackServerContext* call,
                                          const pb::RestoreTablesRequest* request,
                                          pb::BackupJob* response) override {
    return Run(call, *request, RunRestoreTables(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* Upload(grpc::CallbackServerContext* call,
                                   const pb::UploadRequest* request, pb::UploadResponse*) override {
    return Run(call, *request, RunUpload(deps_.node, *request));
  }
  grpc::ServerUnaryReactor* SnapshotCluster(grpc::CallbackServerContext* call,
                                            const pb::SnapshotClusterRequest* request,
                                            pb::BackupJob* response) override {
    return Run(call, *request, RunSnapshotCluster(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* GetBackupJob(grpc::CallbackServerContext* call,
                                         const pb::GetBackupJobRequest* request,
                                         pb::BackupJob* response) override {
    return Run(call, *request, FillBackupJob(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* CancelBackupJobs(grpc::CallbackServerContext* call,
                                             const pb::CancelBackupJobsRequest* request,
                                             pb::CancelBackupJobsResponse*) override {
    return Run(call, *request, RunCancelBackupJobs(deps_.node));
  }
  grpc::ServerUnaryReactor* SetBackupSchedule(grpc::CallbackServerContext* call,
                                              const pb::BackupSchedule* request,
                                              pb::BackupSchedule* response) override {
    return Run(call, *request, RunSetBackupSchedule(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* GetBackupStatus(grpc::CallbackServerContext* call,
                                            const pb::GetBackupStatusRequest* request,
                                            pb::GetBackupStatusResponse* response) override {
    return Run(call, *request, FillBackupStatus(deps_.node, *response));
  }
  grpc::ServerUnaryReactor* ListRepairNeeds(grpc::CallbackServerContext* call,
                                            const pb::ListRepairNeedsRequest* request,
                                            pb::ListRepairNeedsResponse* response) override {
    return RunOrRelay(call, *request, *response);
  }
  grpc::ServerUnaryReactor* ClearRepairNeed(grpc::CallbackServerContext* call,
                                            const pb::RepairNeed* request,
                                            pb::ClearRepairNeedResponse* response) override {
    return RunOrRelay(call, *request, *response);
  }
  grpc::ServerUnaryReactor* RepairRange(grpc::CallbackServerContext* call,
                                        const pb::RepairRangeRequest* request,
                                        pb::RepairRangeResponse* response) override {
    return Run(call, *request, RunRepairRange(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* GetRepairStatus(grpc::CallbackServerContext* call,
                                            const pb::GetRepairStatusRequest* request,
                                            pb::GetRepairStatusResponse* response) override {
    return RunOrRelay(call, *request, *response);
  }
  grpc::ServerUnaryReactor* SetRepair(grpc::CallbackServerContext* call,
                                      const pb::SetRepairRequest* request,
                                      pb::SetRepairResponse* response) override {
    return RunOrRelay(call, *request, *response);
  }
  grpc::ServerUnaryReactor* Scrub(grpc::CallbackServerContext* call,
                                  const pb::ScrubRequest* request,
                                  pb::ScrubResponse* response) override {
    return Run(call, *request, RunScrub(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* GetMetadataLog(grpc::CallbackServerContext* call,
                                           const pb::GetMetadataLogRequest* request,
                                           pb::GetMetadataLogResponse* response) override {
    return Run(call, *request, FillMetadataLog(deps_.node, *response));
  }
  grpc::ServerUnaryReactor* TakeOverMetadataLog(grpc::CallbackServerContext* call,
                                                const pb::TakeOverMetadataLogRequest* request,
                                                pb::GetMetadataLogResponse* response) override {
    return Run(call, *request, RunTakeOverMetadataLog(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* GetStopCheck(grpc::CallbackServerContext* call,
                                         const pb::GetStopCheckRequest* request,
                                         pb::StopCheck* response) override {
    return Run(call, *request, FillStopCheck(deps_.node.health(), *request, *response));
  }
  grpc::ServerUnaryReactor* GetUpgrade(grpc::CallbackServerContext* call,
                                       const pb::GetUpgradeRequest* request,
                                       pb::Upgrade* response) override {
    return Run(call, *request, FillUpgrade(deps_.node.health(), *response));
  }
  grpc::ServerUnaryReactor* HoldUpgrade(grpc::CallbackServerContext* call,
                                        const pb::HoldUpgradeRequest* request,
                                        pb::Upgrade* response) override {
    return Run(call, *request, RunHoldUpgrade(deps_.node.health(), *response));
  }
  grpc::ServerUnaryReactor* FinalizeUpgrade(grpc::CallbackServerContext* call,
                                            const pb::FinalizeUpgradeRequest* request,
                                            pb::Upgrade* response) override {
    return Run(call, *request, RunFinalizeUpgrade(deps_.node.health(), *response));
  }
  grpc::ServerUnaryReactor* ChangeRing(grpc::CallbackServerContext* call,
                                       const pb::ChangeRingRequest* request,
                                       pb::ChangeRingResponse* response) override {
    return Run(call, *request, RunChangeRing(deps_.node, deps_.clock, *request, *response));
  }
  grpc::ServerUnaryReactor* GetRingChange(grpc::CallbackServerContext* call,
                                          const pb::GetRingChangeRequest* request,
                                          pb::GetRingChangeResponse* response) override {
    return Run(call, *request, FillRingChange(deps_.node, *response));
  }
  grpc::ServerUnaryReactor* GetMetrics(grpc::CallbackServerContext* call,
                                       const pb::GetMetricsRequest* request,
                                       pb::GetMetricsResponse* response) override {
    return RunOrRelay(call, *request, *response);
  }
  grpc::ServerUnaryReactor* GetNode(grpc::CallbackServerContext* call,
                                    const pb::GetNodeRequest* request,
                                    pb::GetNodeResponse* response) override {
    return RunOrRelay(call, *request, *response);
  }
  grpc::ServerUnaryReactor* GetGossip(grpc::CallbackServerContext* call,
                                      const pb::GetGossipRequest* request,
                                      pb::GetGossipResponse* response) override {
    return Run(call, *request, FillGossip(deps_.node, *response));
  }
  grpc::ServerUnaryReactor* GetReplicas(grpc::CallbackServerContext* call,
                                        const pb::GetReplicasRequest* request,
                                        pb::GetReplicasResponse* response) override {
    return Run(call, *request, FillReplicas(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* GetTableStats(grpc::CallbackServerContext* call,
                                          const pb::GetTableStatsRequest* request,
                                          pb::GetTableStatsResponse* response) override {
    return RunOrRelay(call, *request, *response);
  }
  grpc::ServerUnaryReactor* GetActivity(grpc::CallbackServerContext* call,
                                        const pb::GetActivityRequest* request,
                                        pb::GetActivityResponse* response) override {
    return RunOrRelay(call, *request, *response, nullptr,
                      std::bind_front(&AdminService::HideOtherTables, this, response));
  }
  grpc::ServerUnaryReactor* SetAutoCompaction(grpc::CallbackServerContext* call,
                                              const pb::SetAutoCompactionRequest* request,
                                              pb::SetAutoCompactionResponse*) override {
    return Run(call, *request, RunSetAutoCompaction(deps_.node, *request));
  }
  grpc::ServerUnaryReactor* SetNativeServer(grpc::CallbackServerContext* call,
                                            const pb::SetNativeServerRequest* request,
                                            pb::SetNativeServerResponse*) override {
    return RunBlocking(call, *request, [this, running = request->running()] {
      const absl::Status opened = running ? deps_.drivers.Open() : absl::OkStatus();
      if (!running) deps_.drivers.Shut();
      if (opened.ok()) {
        deps_.log.Info("node", running ? "an operator has opened the native protocol port"
                                       : "an operator has closed the native protocol port");
      }
      return opened;
    });
  }
  grpc::ServerUnaryReactor* SetStreamLimits(grpc::CallbackServerContext* call,
                                            const pb::StreamLimits* request,
                                            pb::StreamLimits* response) override {
    return Run(call, *request, RunSetStreamLimits(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* SetTraceProbability(grpc::CallbackServerContext* call,
                                                const pb::SetTraceProbabilityRequest* request,
                                                pb::SetTraceProbabilityResponse*) override {
    return Run(call, *request, RunSetTraceProbability(deps_.node, *request));
  }
  grpc::ServerUnaryReactor* SetLogLevel(grpc::CallbackServerContext* call,
                                        const pb::SetLogLevelRequest* request,
                                        pb::SetLogLevelResponse*) override {
    return Run(call, *request, RunSetLogLevel(*request));
  }
  grpc::ServerUnaryReactor* GetSettings(grpc::CallbackServerContext* call,
                                        const pb::GetSettingsRequest* request,
                                        pb::Settings* response) override {
    return RunOrRelay(call, *request, *response);
  }
  grpc::ServerUnaryReactor* SetSettings(grpc::CallbackServerContext* call,
                                        const pb::SetSettingsRequest* request,
                                        pb::Settings* response) override {
    pb::SetSettingsRequest audited = *request;
    for (auto& [name, value] : *audited.mutable_values())
      if (name.find("pass") != std::string::npos) value = "(hidden)";
    return RunOrRelay(call, *request, *response, &audited);
  }
  grpc::ServerUnaryReactor* GetEncryption(grpc::CallbackServerContext* call,
                                          const pb::GetEncryptionRequest* request,
                                          pb::Encryption* response) override {
    return RunOrRelay(call, *request, *response);
  }
  grpc::ServerUnaryReactor* Reencrypt(grpc::CallbackServerContext* call,
                                      const pb::ReencryptRequest* request,
                                      pb::Encryption* response) override {
    return RunOrRelay(call, *request, *response);
  }
  grpc::ServerUnaryReactor* ExportKeys(grpc::CallbackServerContext* call,
                                       const pb::ExportKeysRequest* request,
                                       pb::ExportKeysResponse* response) override {
    return Run(call, *request, RunExportKeys(deps_.node, IsLocalSocket(call->peer()), *response));
  }
  grpc::ServerUnaryReactor* AllowPlainNodes(grpc::CallbackServerContext* call,
                                            const pb::AllowPlainNodesRequest* request,
                                            pb::AllowPlainNodesResponse*) override {
    return Run(call, *request, RunAllowPlainNodes(deps_.node));
  }
  grpc::ServerUnaryReactor* ListPurges(grpc::CallbackServerContext* call,
                                       const pb::ListPurgesRequest* request,
                                       pb::ListPurgesResponse* response) override {
    return Run(call, *request, FillPurges(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* Purge(grpc::CallbackServerContext* call,
                                  const pb::PurgeRequest* request,
                                  pb::PurgeResponse* response) override {
    return Run(call, *request, RunPurge(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* GetLogins(grpc::CallbackServerContext* call,
                                      const pb::GetLoginsRequest* request,
                                      pb::Logins* response) override {
    return Run(call, *request, FillLogins(deps_.node, *response));
  }
  grpc::ServerUnaryReactor* OpenLogins(grpc::CallbackServerContext* call,
                                       const pb::OpenLoginsRequest* request,
                                       pb::Logins* response) override {
    return Run(call, *request, RunOpenLogins(deps_.node, *request, *response));
  }
  grpc::ServerUnaryReactor* Drain(grpc::CallbackServerContext* call,
                                  const pb::DrainRequest* request, pb::DrainResponse*) override {
    return RunBlocking(call, *request, [this] {
      deps_.drivers.ShutForGood();
      deps_.stop_clients();
      absl::Status drained = base::BlockOn(deps_.executor.shard(0), deps_.node.Drain());
      if (drained.ok())
        deps_.log.Info("node", "drained, as an operator asked: ready to be stopped");
      return drained;
    });
  }

 private:
  using ForCaller = std::function<void(const Caller&)>;

  base::Task<absl::StatusOr<Caller>> Authorize(Claim claim,
                                               const google::protobuf::Message& request) {
    const std::string location = backup::Schedule::Of(*deps_.node.metadata().metadata()).location;
    return deps_.logins.Authorize(
        std::move(claim),
        NeedsOfCall(request, location).value_or(cql::auth::OfDuty(cql::auth::Duty::kNone)));
  }

  // A role sees the builds of the tables that it may read or alter.
  void HideOtherTables(pb::GetActivityResponse* response, const Caller& caller) {
    using cql::auth::Permission;
    cql::auth::Roles& roles = deps_.node.roles();
    if (roles.Check(caller.who, cql::auth::OfDuty(cql::auth::Duty::kMonitor)).ok()) return;
    const auto may_see = [&](const std::string& keyspace, const std::string& table) {
      const auto resource = cql::auth::Resource::Table(keyspace, table);
      return roles.Check(caller.who, To(Permission::kSelect, resource)).ok() ||
             roles.Check(caller.who, To(Permission::kAlter, resource)).ok();
    };
    pb::GetActivityResponse own;
    own.set_filtered(true);
    for (const pb::IndexBuild& build : response->index_builds())
      if (may_see(build.keyspace(), build.table())) *own.add_index_builds() = build;
    for (const pb::ViewStatus& status : response->views()) {
      const auto view = deps_.node.cluster()->schema().FindView(status.keyspace(), status.view());
      if (view != nullptr && may_see(status.keyspace(), view->table->name))
        *own.add_views() = status;
    }
    *response = std::move(own);
  }

  // Where a loop's thread, or gRPC's, would be held up.
  grpc::ServerUnaryReactor* RunBlocking(grpc::CallbackServerContext* call,
                                        const google::protobuf::Message& request,
                                        std::function<absl::Status()> work) {
    if (!RelayTarget(*call).empty()) return Finish(call, request, RefuseRelay());
    auto* reactor = call->DefaultReactor();
    base::SpawnDetached(deps_.executor.shard(0),
                        AddErrand(reactor, ClaimOf(*call, request), &request, std::move(work)));
    return reactor;
  }
  base::Task<void> AddErrand(grpc::ServerUnaryReactor* reactor, Claim claim,
                             const google::protobuf::Message* request,
                             std::function<absl::Status()> work) {
    std::string call = claim.call;
    const auto caller = co_await Authorize(std::move(claim), *request);
    if (!caller.ok()) {
      reactor->Finish(ToGrpcStatus(caller.status()));
      co_return;
    }
    errands_.Add([this, reactor, work = std::move(work), caller = *caller, call = std::move(call)] {
      const absl::Status status = work();
      deps_.logins.Record(caller, call, status);
      reactor->Finish(ToGrpcStatus(status));
    });
  }

  grpc::ServerUnaryReactor* Run(grpc::CallbackServerContext* call,
                                const google::protobuf::Message& request,
                                base::Task<absl::Status> task) {
    return Finish(call, request, RelayTarget(*call).empty() ? std::move(task) : RefuseRelay());
  }
  // Through its port, a node that is not secured yet would open those that are.
  grpc::ServerUnaryReactor* RunOrRelay(grpc::CallbackServerContext* call,
                                       const google::protobuf::Message& request,
                                       google::protobuf::Message& response,
                                       const google::protobuf::Message* audited = nullptr,
                                       ForCaller then = nullptr) {
    const google::protobuf::Message& shown = audited == nullptr ? request : *audited;
    std::string target = RelayTarget(*call);
    if (!target.empty() && !IsLocalSocket(call->peer())) return Finish(call, shown, RefuseRelay());
    return Finish(call, shown, deps_.relayed.Run(std::move(target), request, response),
                  std::move(then));
  }
  grpc::ServerUnaryReactor* Finish(grpc::CallbackServerContext* call,
                                   const google::protobuf::Message& request,
                                   base::Task<absl::Status> task, ForCaller then = nullptr) {
    auto* reactor = call->DefaultReactor();
    // An audited request may be a temporary.
    std::unique_ptr<google::protobuf::Message> copy(request.New());
    copy->CopyFrom(request);
    base::SpawnDetached(deps_.executor.shard(0),
                        FinishAfter(reactor, ClaimOf(*call, request), std::move(copy),
                                    std::move(task), std::move(then)));
    return reactor;
  }

  // With the call as the audit log has it, unless it only asks, as its name says, or is one of the many
  // that make up a repair or an upload. No request has a secret, unless it was put into a location by mistake.
  Claim ClaimOf(grpc::CallbackServerContext& call, const google::protobuf::Message& request) {
    Claim claim = deps_.logins.ClaimOf(call);
    const std::string name(request.GetDescriptor()->name());
    if (!name.starts_with("Get") && !name.starts_with("List") && name != "RepairRangeRequest" &&
        name != "UploadRequest" && (name != "StreamLimits" || request.ByteSizeLong() > 0))
      claim.call = base::StrCat(name, " { ", DescribeWithoutSecrets(request), " }");
    // A purge is polled twice a second.
    if (const auto* purge = dynamic_cast<const pb::PurgeRequest*>(&request);
        purge != nullptr && purge->id() != 0 && purge->id() == audited_purge_.exchange(purge->id()))
      claim.call.clear();
    if (const std::string target = RelayTarget(call); !claim.call.empty() && !target.empty())
      base::StrAppend(&claim.call, " for node ", target);
    return claim;
  }

  base::Task<void> FinishAfter(grpc::ServerUnaryReactor* reactor, Claim claim,
                               std::unique_ptr<google::protobuf::Message> request,
                               base::Task<absl::Status> task, ForCaller then) {
    std::string call = claim.call;
    const auto caller = co_await Authorize(std::move(claim), *request);
    absl::Status status = caller.status();
    if (caller.ok()) {
      status = co_await std::move(task);
      if (then != nullptr) then(*caller);
      deps_.logins.Record(*caller, std::move(call), status);
    }
    reactor->Finish(ToAdminStatus(status));
  }

  base::Task<absl::Status> RunSetLogLevel(const pb::SetLogLevelRequest& request) {
    if (!request.part().empty())
      co_return deps_.log.SetLevel(request.part(), absl::AsciiStrToLower(request.level()));
    deps_.log.ResetLevels();
    co_return absl::OkStatus();
  }

  base::Task<absl::Status> FillStatus(const pb::GetStatusRequest& request,
                                      pb::GetStatusResponse& response) {
    // The tool knows this text (cli/ring/status.cc).
    if (co_await deps_.logins.AdmitsAnonymous()) response.add_open("DROP ROLE anonymous");
    const ring::ClusterState::Ptr cluster = deps_.node.cluster();
    std::string keyspace = request.keyspace();
    for (const data::KeyspaceSchema* each : cluster->schema().keyspaces()) {
      if (keyspace.empty() && !coordinator::IsBuiltInKeyspace(each->name)) keyspace = each->name;
    }
    response.set_cluster_name(deps_.node.cluster_name());
    response.set_epoch(cluster->epoch());
    response.set_host_id(deps_.node.id().ToString());
    response.set_keyspace(keyspace);
    response.set_format_level(deps_.node.metadata().metadata()->FormatLevel());
    const ring::Weights weights = deps_.node.metadata().metadata()->Weights();
    response.set_clock_ahead_micros(absl::ToInt64Microseconds(deps_.node.skew().ahead()));
    response.set_clock_refused(deps_.node.skew().TooWrong());
    for (const std::string& setting : deps_.open) response.add_open(setting);
    for (const PeerView& peer : deps_.node.Peers()) {
      pb::NodeStatus* node = response.add_nodes();
      node->set_address(peer.info.internode.ToString());
      node->set_client_address(peer.info.client.ToString());
      node->set_native_address(peer.info.native.ToString());
      node->set_serving(peer.info.serving);
      node->set_host_id(peer.info.id.ToString());
      node->set_datacenter(peer.info.datacenter);
      node->set_rack(peer.info.rack);
      node->set_weight(ring::WeightOf(weights, peer.info.id));
      node->set_up(peer.alive);
      node->set_restoring(peer.restoring);
      node->set_sickness(peer.health.Describe());
      node->set_withdrawn(peer.health.withdrawn);
      node->set_state(std::string(StateOf(*deps_.node.metadata().metadata(), peer.info)));
      node->set_load_bytes(peer.load_bytes);
      if (const auto disk = cluster::DiskNotice::Of(deps_.node.gossip(), peer.info.id)) {
        node->mutable_disk()->set_full(disk->full);
        node->mutable_disk()->set_room_bytes(disk->room_bytes);
        node->mutable_disk()->set_reclaimable_bytes(disk->reclaimable_bytes);
        node->mutable_disk()->set_snapshot_bytes(disk->snapshot_bytes);
      }
      node->set_tokens(static_cast<uint32_t>(peer.info.tokens.size()));
      node->set_schema_version(peer.schema_version);
      node->set_release(peer.release);
      if (peer.clock_offset.has_value())
        node->set_clock_offset_micros(absl::ToInt64Microseconds(*peer.clock_offset));
      if (keyspace.empty()) continue;
      THOLOS_CO_ASSIGN_OR_RETURN(const double owns, cluster->Ownership(keyspace, peer.info.id));
      node->set_owns(owns);
    }
    if (request.readiness()) co_await FillReadiness(deps_.node.health(), response);
    co_return absl::OkStatus();
  }

  base::Task<absl::Status> FillRing(const pb::GetRingRequest& request,
                                    pb::GetRingResponse& response) {
    const ring::ClusterState::Ptr cluster = deps_.node.cluster();
    absl::btree_map<data::Token, const ring::NodeInfo*> owners;
    for (const auto& [id, info] : cluster->nodes()) {
      for (const data::Token token : info.tokens) owners.emplace(token, &info);
    }
    for (const auto& [token, info] : owners) {
      pb::RingEntry* entry = response.add_entries();
      entry->set_token(token);
      entry->set_address(info->internode.ToString());
      entry->set_host_id(info->id.ToString());
      entry->set_datacenter(info->datacenter);
      entry->set_rack(info->rack);
      entry->set_up(deps_.node.liveness().IsAlive(info->id));
      entry->set_state(std::string(ring::NodeStatusName(info->status)));
      if (request.keyspace().empty()) continue;
      THOLOS_CO_ASSIGN_OR_RETURN(const ring::ReplicaSet replicas,
                                 cluster->ReplicasOf(request.keyspace(), token));
      for (const ring::NodeId& id : replicas)
        entry->add_replicas(cluster->Find(id)->internode.ToString());
    }
    co_return absl::OkStatus();
  }

  base::Task<absl::Status> FillSchema(const pb::GetSchemaRequest& request,
                                      pb::GetSchemaResponse& response) {
    const ring::ClusterState::Ptr cluster = deps_.node.cluster();
    response.set_version(base::StrCat(cluster->schema().digest()));
    for (const data::KeyspaceSchema* keyspace : cluster->schema().keyspaces()) {
      if (!request.built_in() && coordinator::IsBuiltInKeyspace(keyspace->name)) continue;
      pb::SchemaKeyspace* message = response.add_keyspaces();
      message->set_name(keyspace->name);
      message->mutable_replication()->insert(keyspace->replication.begin(),
                                             keyspace->replication.end());
      message->set_create_statement(data::DescribeKeyspace(*keyspace));
      for (const auto& table : cluster->schema().tables(keyspace->name)) {
        if (!coordinator::IsHiddenTable(table->name)) FillTable(*table, message->add_tables());
        for (const data::ViewPtr& view : cluster->schema().ViewsOf(table->id)) {
          pb::SchemaTable* shown = message->add_views();
          FillTable(*view->shown, shown);
          shown->set_create_statement(data::DescribeView(*view));
        }
      }
    }
    co_return absl::OkStatus();
  }

  // Does `work` for all that is stored for the name. A view that is dropped meanwhile is no error.
  base::Task<absl::Status> ForEachStored(
      std::string keyspace, std::string name,
      std::function<base::Task<absl::Status>(data::TableId)> work) {
    THOLOS_CO_ASSIGN_OR_RETURN(
        const auto tables, data::StoredTablesOf(deps_.node.cluster()->schema(), keyspace, name));
    for (const auto& table : tables) {
      const absl::Status status = co_await work(table->id);
      if (!status.ok() &&
          (table == tables[0] || deps_.node.cluster()->schema().PeekTable(table->id) != nullptr))
        co_return status;
    }
    co_return absl::OkStatus();
  }

  base::Task<absl::Status> RunFlush(const pb::FlushRequest& request) {
    if (request.table().empty()) return deps_.node.engine().Flush(std::nullopt);
    return ForEachStored(request.keyspace(), request.table(),
                         [this](data::TableId table) { return deps_.node.engine().Flush(table); });
  }

  base::Task<absl::Status> CompactStored(pb::CompactResponse* response, data::TableId table) {
    storage::Engine& engine = deps_.node.engine();
    THOLOS_CO_ASSIGN_OR_RETURN(const storage::TableStats before, co_await engine.Stats(table));
    THOLOS_CO_RETURN_IF_ERROR(co_await engine.CompactAll(table));
    THOLOS_CO_ASSIGN_OR_RETURN(const storage::TableStats after, co_await engine.Stats(table));
    response->set_sstables_before(response->sstables_before() + before.sstables);
    response->set_sstables_after(response->sstables_after() + after.sstables);
    co_return absl::OkStatus();
  }

  base::Task<absl::Status> RunCompact(const pb::CompactRequest& request,
                                      pb::CompactResponse& response) {
    return ForEachStored(request.keyspace(), request.table(),
                         std::bind_front(&AdminService::CompactStored, this, &response));
  }

  base::Task<absl::Status> CleanUpTable(const pb::CleanupRequest& request,
                                        pb::CleanupResponse& response) {
    return ForEachStored(
        request.keyspace(), request.table(),
        [this, &response](data::TableId table) { return RunCleanup(deps_.node, table, response); });
  }

  const AdminServiceDeps deps_;
  std::atomic<int64_t> audited_purge_ = 0;
  Errands errands_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeAdminService(AdminServiceDeps deps) {
  return std::make_unique<AdminService>(std::move(deps));
}

}  // namespace tholos::node
