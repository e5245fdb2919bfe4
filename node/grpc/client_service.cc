#include "node/grpc/client_service.h"

#include <functional>
#include <utility>

#include "base/status_macros.h"
#include "node/grpc/session_call.h"
#include "node/grpc/statement_call.h"
#include "node/grpc/topology.h"
#include "node/grpc/watch_calls.h"

namespace tholos::node {
namespace {

// On shard 0, where what the node knows of its peers is.
base::Task<absl::Status> ServeTopology(StreamCall& call) {
  CallContext& context = call.context();
  v1::TopologyRequest request;
  THOLOS_CO_RETURN_IF_ERROR(co_await call.ReadOnly(&request));
  Claim claim = call.claim();
  claim.cluster.clear();  // The response names this cluster.
  THOLOS_CO_RETURN_IF_ERROR((co_await context.logins().Identify(std::move(claim))).status());
  call.Trust();
  v1::Topology response;
  FillTopology(context.node(), request, &response);
  response.set_time_micros(context.ClusterMicros());
  call.StartWrite(response.SerializeAsString());
  co_return absl::OkStatus();
}

}  // namespace

void AddClientService(ClientPort& port) {
  using enum StreamMethod::Shard;
  const std::string service = "/tholos.v1.Tholos/";
  port.Add(service + "Prepare", std::bind_front(StartUnaryCall, RequestKind::kPrepare));
  port.Add(service + "Execute", std::bind_front(StartUnaryCall, RequestKind::kExecute));
  port.Add(service + "Batch", std::bind_front(StartUnaryCall, RequestKind::kBatch));
  port.Add(service + "Session", StartSession);
  AddStreamMethod(port, service + "Query", {.serve = ServeQuery, .shard = kNext});
  AddStreamMethod(port, service + "GetTopology", {.serve = ServeTopology, .shard = kFirst});
  AddStreamMethod(
      port, service + "Watch",
      {.serve = ServeWatch, .shard = kNext, .may_pause_reading = true, .has_notices = true});
  AddStreamMethod(port, service + "WatchMany",
                  {.serve = ServeWatchMany,
                   .shard = kNext,
                   .has_one_request = false,
                   .may_pause_reading = true,
                   .has_notices = true});
}

}  // namespace tholos::node
