#include "node/grpc/relayed_calls.h"

#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/coding.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "node/grpc/operator_calls.h"
#include "node/grpc/privacy_calls.h"
#include "node/grpc/repair_calls.h"
#include "node/grpc/runtime_settings.h"
#include "node/health/health.h"
#include "node/node_options.h"
#include "proto/admin_relay.h"
#include "proto/tholos/v1/admin.pb.h"
#include "rpc/verbs/admin.h"

namespace tholos::node {
namespace {

constexpr absl::Duration kRelayTimeout = absl::Seconds(30);

base::Task<absl::Status> FillMetrics(const ProcessMetrics& metrics,
                                     v1::GetMetricsResponse& response) {
  const ProcessStats stats = ReadProcessStats();
  response.set_prometheus_text(metrics.RenderText());
  response.set_process_cpu_seconds(stats.cpu_seconds);
  response.set_resident_bytes(stats.resident_bytes);
  co_return absl::OkStatus();
}

void FillProcess(Node& node, const ProcessLog& log, v1::GetNodeResponse& response) {
  response.set_native_running(node.health().context.options.takes_drivers());
  for (const auto& [part, level] : log.Levels()) {
    v1::LogLevel* message = response.add_log_levels();
    message->set_part(part);
    message->set_level(absl::AsciiStrToUpper(level));
  }
}

}  // namespace

template <typename Request, typename Response, typename Function>
void RelayedCalls::Add(Function run) {
  calls_[std::string(Request::descriptor()->name())] = {
      &Request::default_instance(), &Response::default_instance(),
      [this, run](const Message& request, Message& response) {
        return run(*node_, dynamic_cast<const Request&>(request),
                   dynamic_cast<Response&>(response));
      }};
}

RelayedCalls::RelayedCalls(RuntimeSettings& settings, ProcessLog& log,
                           const ProcessMetrics& metrics) {
  Add<v1::GetNodeRequest, v1::GetNodeResponse>([&log](Node& node, auto&, auto& response) {
    FillProcess(node, log, response);
    return FillNode(node, response);
  });
  Add<v1::GetMetricsRequest, v1::GetMetricsResponse>(
      [&metrics](Node&, auto&, auto& response) { return FillMetrics(metrics, response); });
  Add<v1::GetTableStatsRequest, v1::GetTableStatsResponse>(&FillTableStats);
  Add<v1::GetActivityRequest, v1::GetActivityResponse>(
      [](Node& node, auto&, auto& response) { return FillActivity(node, response); });
  Add<v1::GetRepairStatusRequest, v1::GetRepairStatusResponse>(
      [](Node& node, auto&, auto& response) { return FillRepairStatus(node, response); });
  Add<v1::SetRepairRequest, v1::SetRepairResponse>([](Node& node, auto& request, auto& response) {
    response.set_disk_confirmed(request.confirm_disk());
    return RunSetRepair(node, request);
  });
  Add<v1::ListRepairNeedsRequest, v1::ListRepairNeedsResponse>(
      [](Node& node, auto&, auto& response) { return FillRepairNeeds(node, response); });
  Add<v1::RepairNeed, v1::ClearRepairNeedResponse>(
      [](Node& node, auto& request, auto&) { return RunClearRepairNeed(node, request); });
  Add<v1::GetEncryptionRequest, v1::Encryption>(&FillEncryption);
  Add<v1::ReencryptRequest, v1::Encryption>(
      [](Node& node, auto&, auto& response) { return RunReencrypt(node, response); });
  Add<v1::GetSettingsRequest, v1::Settings>([&settings](Node&, auto& request, auto& response) {
    return settings.Get(request, &response);
  });
  Add<v1::SetSettingsRequest, v1::Settings>([&settings](Node&, auto& request, auto& response) {
    return settings.Set(request, &response);
  });
}

bool RelayedCalls::Has(const google::protobuf::Descriptor& request) const {
  return calls_.contains(std::string(request.name()));
}

base::Task<absl::Status> RelayedCalls::Run(std::string host_id, const Message& request,
                                           Message& response) {
  Node& node = *node_;
  const std::string name(request.GetDescriptor()->name());
  if (host_id.empty() || host_id == node.id().ToString())
    co_return co_await calls_.at(name).run(request, response);
  const ring::ClusterState::Ptr state = node.cluster();
  const auto peer = std::ranges::find(state->nodes(), host_id,
                                      [](const auto& each) { return each.first.ToString(); });
  if (peer == state->nodes().end())
    co_return base::InvalidRequest(base::StrCat("there is no node ", host_id, " in this cluster"));
  std::string body;
  for (const std::string& field : {host_id, name, request.SerializeAsString()})
    base::PutBytes(&body, field);
  const NodeDeps& deps = node.health().context.deps;
  const auto answer = co_await deps.transport.Call(
      {.to = peer->second.internode, .verb = rpc::kAdminVerb, .body = std::move(body)},
      deps.clock.Now() + kRelayTimeout);
  if (!answer.ok()) co_return answer.status();
  co_return response.ParseFromString(*answer) ? absl::OkStatus()
                                              : absl::DataLossError("its response is malformed");
}

base::Task<absl::StatusOr<std::string>> RelayedCalls::Respond(std::string body) {
  base::Reader in(body);
  const std::string_view host_id = in.Bytes();
  const auto call = calls_.find(std::string(in.Bytes()));
  const std::string encoded(in.Bytes());
  THOLOS_CO_RETURN_IF_ERROR(in.status("a relayed call"));
  const Node* const node = node_;
  if (node == nullptr) co_return absl::UnavailableError("the node is starting or joining");
  if (host_id != node->id().ToString())
    co_return absl::UnavailableError("another node has its address");
  if (call == calls_.end()) co_return absl::UnimplementedError("this call cannot be relayed");
  const std::unique_ptr<Message> request(call->second.request->New());
  const std::unique_ptr<Message> response(call->second.response->New());
  if (!request->ParseFromString(encoded)) co_return absl::DataLossError("the request is malformed");
  THOLOS_CO_RETURN_IF_ERROR(co_await call->second.run(*request, *response));
  co_return response->SerializeAsString();
}

}  // namespace tholos::node
