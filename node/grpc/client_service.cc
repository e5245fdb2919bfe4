#include "node/grpc/client_service.h"

#include <optional>
#include <utility>

#include "base/async/scope.h"
#include "base/errors.h"
#include "node/grpc/call_context.h"
#include "node/grpc/convert.h"
#include "node/grpc/session_reactor.h"
#include "node/grpc/statement_call.h"
#include "node/grpc/status.h"
#include "node/grpc/topology.h"
#include "node/grpc/watch_calls.h"
#include "proto/tholos/v1/tholos.grpc.pb.h"
#include "watch/service.h"

namespace tholos::node {
namespace {

namespace pb = ::tholos::v1;

// Session's messages are taken as bytes: gRPC would not tell one that does not parse from the end
// of the stream.
using Service = pb::Tholos::WithRawCallbackMethod_Session<
    pb::Tholos::WithCallbackMethod_GetTopology<pb::Tholos::WithCallbackMethod_Watch<
        pb::Tholos::WithCallbackMethod_WatchMany<pb::Tholos::Service>>>>;

class ClientServiceImpl final : public ClientService, public Service {
 public:
  ClientServiceImpl(ClientServiceOptions options, ClientServiceDeps deps)
      : context_(options, deps) {
    using enum StatementMethod;
    for (const StatementMethod method : {kPrepare, kExecute, kBatch, kQuery}) {
      const auto start = [this, method](grpc::CallbackServerContext* call) {
        return StartStatement(context_, method, call);
      };
      MarkMethodStreamed(static_cast<int>(method), nullptr);
      MarkMethodRawCallback(
          static_cast<int>(method),
          new grpc::internal::CallbackBidiHandler<grpc::ByteBuffer, grpc::ByteBuffer>(start));
    }
  }

  grpc::Service& service() override { return *this; }
  Uploads& uploads() override { return context_.uploads(); }
  bool Drain(absl::Duration max) override {
    context_.watch().EndStreams();
    return context_.Drain(max);
  }

  grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* Session(
      grpc::CallbackServerContext* call) override {
    return StartSession(context_, call);
  }

  WatchReactor* Watch(grpc::CallbackServerContext* call, const pb::WatchRequest* request) override {
    return StartWatch(context_, *request, call);
  }

  WatchManyReactor* WatchMany(grpc::CallbackServerContext* call) override {
    return StartWatchMany(context_, call);
  }

  // On shard 0, where what the node knows of its peers is.
  grpc::ServerUnaryReactor* GetTopology(grpc::CallbackServerContext* call,
                                        const pb::TopologyRequest* request,
                                        pb::Topology* response) override {
    auto* reactor = call->DefaultReactor();
    base::SpawnDetached(context_.shard(0), RunTopology(reactor, *request, *response,
                                                       context_.logins().ClaimOf(*call)));
    return reactor;
  }

 private:
  // The messages live until the reactor is finished, which is the last thing this does.
  base::Task<void> RunTopology(grpc::ServerUnaryReactor* reactor,
                               const pb::TopologyRequest& request, pb::Topology& response,
                               Claim claim) {
    claim.cluster.clear();  // The response names this cluster.
    const auto caller = co_await context_.logins().Identify(std::move(claim));
    if (caller.ok()) {
      FillTopology(context_.node(), request, &response);
      response.set_time_micros(context_.ClusterMicros());
    }
    reactor->Finish(ToGrpcStatus(caller.status()));
  }

  CallContext context_;
};

}  // namespace

ResponseOptions ResponseOptionsOf(CallContext& context, const pb::ExecuteRequest& request) {
  return {request.row_format(), request.skip_columns(), request.result_id(), &context.result_ids()};
}

std::unique_ptr<ClientService> ClientService::Make(ClientServiceOptions options,
                                                   ClientServiceDeps deps) {
  return std::make_unique<ClientServiceImpl>(options, deps);
}

}  // namespace tholos::node
