#include "node/grpc/admin_service.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "backup/schedule.h"
#include "base/async/scope.h"
#include "base/errors.h"
#include "base/real/block_on.h"
#include "base/real/blocking_pool.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/disk_notice.h"
#include "cluster/metadata_log.h"
#include "cluster/ring_mover.h"
#include "coordinator/system_schema.h"
#include "data/schema/stored_tables.h"
#include "data/schema/views.h"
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
#include "node/grpc/stream_call.h"
#include "proto/admin_relay.h"
#include "proto/tholos/v1/admin.pb.h"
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
std::string RelayTarget(const StreamCall& call) {
  return std::string(call.headers().Get(kRelayHeader).substr(0, 64));
}

// The tool takes UNAVAILABLE without details for a node that it cannot reach.
rpc::GrpcStatus ToAdminStatus(const absl::Status& status) {
  rpc::GrpcStatus converted = ToGrpcStatus(status);
  if (!absl::IsUnavailable(status) || !converted.details.empty()) return converted;
  pb::RpcStatus details;
  details.set_code(static_cast<int32_t>(converted.code));
  details.set_message(converted.message);
  converted.details = details.SerializeAsString();
  return converted;
}

// Every call runs on shard 0, where the node's own state is, once its caller may ask for it.
class AdminService {
 public:
  using Message = google::protobuf::Message;

  explicit AdminService(AdminServiceDeps deps) : deps_(std::move(deps)) {
    Add<pb::GetStatusRequest, pb::GetStatusResponse>(
        [this](auto& request, auto& response) { return FillStatus(request, response); });
    Add<pb::GetRingRequest, pb::GetRingResponse>(
        [this](auto& request, auto& response) { return FillRing(request, response); });
    Add<pb::GetSchemaRequest, pb::GetSchemaResponse>(
        [this](auto& request, auto& response) { return FillSchema(request, response); });
    Add<pb::FlushRequest, pb::FlushResponse>(
        [this](auto& request, auto&) { return RunFlush(request); });
    Add<pb::CompactRequest, pb::CompactResponse>(
        [this](auto& request, auto& response) { return RunCompact(request, response); });
    Add<pb::CleanupRequest, pb::CleanupResponse>(
        [this](auto& request, auto& response) { return CleanUpTable(request, response); });
    Add<pb::SnapshotRequest, pb::SnapshotResponse>([this](auto& request, auto& response) {
      return RunSnapshot(deps_.node, request, response);
    });
    Add<pb::ListSnapshotsRequest, pb::ListSnapshotsResponse>(
        [this](auto&, auto& response) { return FillSnapshots(deps_.node, response); });
    Add<pb::RemoveSnapshotRequest, pb::RemoveSnapshotResponse>(
        [this](auto& request, auto&) { return RunRemoveSnapshot(deps_.node, request); });
    Add<pb::CreateBackupRequest, pb::BackupJob>([this](auto& request, auto& response) {
      return RunCreateBackup(deps_.node, request, response);
    });
    Add<pb::RestoreTablesRequest, pb::BackupJob>([this](auto& request, auto& response) {
      return RunRestoreTables(deps_.node, request, response);
    });
    Add<pb::UploadRequest, pb::UploadResponse>(
        [this](auto& request, auto&) { return RunUpload(deps_.node, request); });
    Add<pb::SnapshotClusterRequest, pb::BackupJob>([this](auto& request, auto& response) {
      return RunSnapshotCluster(deps_.node, request, response);
    });
    Add<pb::GetBackupJobRequest, pb::BackupJob>([this](auto& request, auto& response) {
      return FillBackupJob(deps_.node, request, response);
    });
    Add<pb::CancelBackupJobsRequest, pb::CancelBackupJobsResponse>(
        [this](auto&, auto&) { return RunCancelBackupJobs(deps_.node); });
    Add<pb::BackupSchedule, pb::BackupSchedule>([this](auto& request, auto& response) {
      return RunSetBackupSchedule(deps_.node, request, response);
    });
    Add<pb::GetBackupStatusRequest, pb::GetBackupStatusResponse>(
        [this](auto&, auto& response) { return FillBackupStatus(deps_.node, response); });
    Add<pb::RepairRangeRequest, pb::RepairRangeResponse>([this](auto& request, auto& response) {
      return RunRepairRange(deps_.node, request, response);
    });
    Add<pb::ScrubRequest, pb::ScrubResponse>(
        [this](auto& request, auto& response) { return RunScrub(deps_.node, request, response); });
    Add<pb::GetMetadataLogRequest, pb::GetMetadataLogResponse>(
        [this](auto&, auto& response) { return FillMetadataLog(deps_.node, response); });
    Add<pb::TakeOverMetadataLogRequest, pb::GetMetadataLogResponse>(
        [this](auto& request, auto& response) {
          return RunTakeOverMetadataLog(deps_.node, request, response);
        });
    Add<pb::GetStopCheckRequest, pb::StopCheck>([this](auto& request, auto& response) {
      return FillStopCheck(deps_.node.health(), request, response);
    });
    Add<pb::ReserveStopRequest, pb::StopCheck>([this](auto& request, auto& response) {
      return RunReserveStop(deps_.node.health(), request, response);
    });
    Add<pb::ReleaseStopRequest, pb::ReleaseStopResponse>(
        [this](auto&, auto&) { return deps_.node.health().leases.Release(); });
    Add<pb::GetUpgradeRequest, pb::Upgrade>(
        [this](auto&, auto& response) { return FillUpgrade(deps_.node.health(), response); });
    Add<pb::HoldUpgradeRequest, pb::Upgrade>(
        [this](auto&, auto& response) { return RunHoldUpgrade(deps_.node.health(), response); });
    Add<pb::FinalizeUpgradeRequest, pb::Upgrade>([this](auto&, auto& response) {
      return RunFinalizeUpgrade(deps_.node.health(), response);
    });
    Add<pb::ChangeRingRequest, pb::ChangeRingResponse>([this](auto& request, auto& response) {
      return RunChangeRing(deps_.node, deps_.clock, request, response);
    });
    Add<pb::GetRingChangeRequest, pb::GetRingChangeResponse>(
        [this](auto&, auto& response) { return FillRingChange(deps_.node, response); });
    Add<pb::GetGossipRequest, pb::GetGossipResponse>(
        [this](auto&, auto& response) { return FillGossip(deps_.node, response); });
    Add<pb::GetReplicasRequest, pb::GetReplicasResponse>([this](auto& request, auto& response) {
      return FillReplicas(deps_.node, request, response);
    });
    Add<pb::SetAutoCompactionRequest, pb::SetAutoCompactionResponse>(
        [this](auto& request, auto&) { return RunSetAutoCompaction(deps_.node, request); });
    Add<pb::StreamLimits, pb::StreamLimits>([this](auto& request, auto& response) {
      return RunSetStreamLimits(deps_.node, request, response);
    });
    Add<pb::SetTraceProbabilityRequest, pb::SetTraceProbabilityResponse>(
        [this](auto& request, auto&) { return RunSetTraceProbability(deps_.node, request); });
    Add<pb::SetLogLevelRequest, pb::SetLogLevelResponse>(
        [this](auto& request, auto&) { return RunSetLogLevel(request); });
    Add<pb::AllowPlainNodesRequest, pb::AllowPlainNodesResponse>(
        [this](auto&, auto&) { return RunAllowPlainNodes(deps_.node); });
    Add<pb::ListPurgesRequest, pb::ListPurgesResponse>([this](auto& request, auto& response) {
      return FillPurges(deps_.node, request, response);
    });
    Add<pb::PurgeRequest, pb::PurgeResponse>(
        [this](auto& request, auto& response) { return RunPurge(deps_.node, request, response); });
    Add<pb::GetLoginsRequest, pb::Logins>(
        [this](auto&, auto& response) { return FillLogins(deps_.node, response); });
    Add<pb::OpenLoginsRequest, pb::Logins>([this](auto& request, auto& response) {
      return RunOpenLogins(deps_.node, request, response);
    });
    Add<pb::SetNativeServerRequest, pb::SetNativeServerResponse>([this](auto& request, auto&) {
      return RunBlocking(std::bind_front(&AdminService::SetNativeServer, this, request.running()));
    });
    Add<pb::DrainRequest, pb::DrainResponse>(
        [this](auto&, auto&) { return RunBlocking(std::bind_front(&AdminService::Drain, this)); });
  }

  // Each method has a request type of its own.
  bool Serves(const google::protobuf::Descriptor& request) const {
    return calls_.contains(&request) || deps_.relayed.Has(request) ||
           &request == pb::ExportKeysRequest::descriptor();
  }

  base::Task<absl::Status> Serve(const google::protobuf::MethodDescriptor* method,
                                 StreamCall& call) {
    auto& types = *google::protobuf::MessageFactory::generated_factory();
    const std::unique_ptr<Message> request(types.GetPrototype(method->input_type())->New());
    const std::unique_ptr<Message> response(types.GetPrototype(method->output_type())->New());
    THOLOS_CO_RETURN_IF_ERROR(co_await call.ReadOnly(request.get()));
    Claim claim = call.claim();
    const std::string audited = claim.call = AuditedText(call, *request);
    THOLOS_CO_ASSIGN_OR_RETURN(const Caller caller, co_await Authorize(std::move(claim), *request));
    call.Trust();
    const absl::Status status = co_await Run(call, *request, *response);
    if (auto* activity = dynamic_cast<pb::GetActivityResponse*>(response.get()))
      HideOtherTables(activity, caller);
    deps_.logins.Record(caller, audited, status);
    if (status.ok()) call.StartWrite(response->SerializeAsString());
    co_return status;
  }

 private:
  template <typename Request, typename Response>
  void Add(auto run) {
    calls_[Request::descriptor()] = [run](const Message& request, Message& response) {
      return run(static_cast<const Request&>(request), static_cast<Response&>(response));
    };
  }

  base::Task<absl::Status> Run(const StreamCall& call, const Message& request, Message& response) {
    std::string target = RelayTarget(call);
    const bool may_relay = deps_.relayed.Has(*request.GetDescriptor());
    const bool is_local_socket = call.claim().is_local_socket;
    // Through its port, a node that is not secured yet would open those that are.
    if (!target.empty() && !(may_relay && is_local_socket))
      co_return base::InvalidRequest(
          "only some calls are relayed, and only from the local socket: send this one to that "
          "node");
    if (may_relay) co_return co_await deps_.relayed.Run(std::move(target), request, response);
    if (auto* keys = dynamic_cast<pb::ExportKeysResponse*>(&response))
      co_return co_await RunExportKeys(deps_.node, is_local_socket, *keys);
    co_return co_await calls_.at(request.GetDescriptor())(request, response);
  }

  absl::Status SetNativeServer(bool running) {
    THOLOS_RETURN_IF_ERROR(running ? deps_.drivers.Open() : absl::OkStatus());
    if (!running) deps_.drivers.Shut();
    deps_.log.Info("node", running ? "an operator has opened the native protocol port"
                                   : "an operator has closed the native protocol port");
    return absl::OkStatus();
  }

  absl::Status Drain() {
    deps_.drivers.ShutForGood();
    deps_.stop_clients();
    THOLOS_RETURN_IF_ERROR(base::BlockOn(deps_.executor.shard(0), deps_.node.Drain()));
    deps_.log.Info("node", "drained, as an operator asked: ready to be stopped");
    return absl::OkStatus();
  }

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

  // Where a loop's thread would be held up.
  base::Task<absl::Status> RunBlocking(std::function<absl::Status()> work) {
    co_return co_await thread_.Run(std::move(work));
  }

  // The call as the audit log has it. It is empty if the call only asks, as its name says, or is one of the many
  // that make up a repair or an upload. Only settings have a secret, unless it was put into a location by mistake.
  std::string AuditedText(const StreamCall& call, const Message& request) {
    const std::string name(request.GetDescriptor()->name());
    if (name.starts_with("Get") || name.starts_with("List") || name == "RepairRangeRequest" ||
        name == "UploadRequest" || (name == "StreamLimits" && request.ByteSizeLong() == 0))
      return "";
    // A purge is polled twice a second.
    if (const auto* purge = dynamic_cast<const pb::PurgeRequest*>(&request);
        purge != nullptr && purge->id() != 0 &&
        purge->id() == std::exchange(audited_purge_, purge->id()))
      return "";
    std::optional<pb::SetSettingsRequest> hidden;
    if (const auto* settings = dynamic_cast<const pb::SetSettingsRequest*>(&request)) {
      for (auto& [setting, value] : *hidden.emplace(*settings).mutable_values())
        if (setting.contains("pass")) value = "(hidden)";
    }
    const std::string target = RelayTarget(call);
    return base::StrCat(name, " { ", DescribeWithoutSecrets(hidden.has_value() ? *hidden : request),
                        " }", target.empty() ? "" : " for node ", target);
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
      FillRestartState(deps_.node.health(), peer.info.id, *node);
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
  absl::flat_hash_map<const google::protobuf::Descriptor*,
                      std::function<base::Task<absl::Status>(const Message&, Message&)>>
      calls_;
  int64_t audited_purge_ = 0;
  base::BlockingPool thread_{1};
};

}  // namespace

void AddAdminService(ClientPort& port, AdminServiceDeps deps) {
  const auto admin = std::make_shared<AdminService>(std::move(deps));
  const auto* service = pb::DrainRequest::descriptor()->file()->FindServiceByName("Admin");
  for (int i = 0; i < service->method_count(); ++i) {
    const google::protobuf::MethodDescriptor* const method = service->method(i);
    THOLOS_CHECK(admin->Serves(*method->input_type())) << method->name();
    AddStreamMethod(port, base::StrCat("/tholos.v1.Admin/", std::string(method->name())),
                    {.serve = std::bind_front(&AdminService::Serve, admin, method),
                     .shard = StreamMethod::Shard::kFirst,
                     .to_status = ToAdminStatus});
  }
}

}  // namespace tholos::node
