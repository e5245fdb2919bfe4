#include "node/grpc/server.h"

#include <sys/un.h>
#include <unistd.h>

#include <mutex>
#include <optional>
#include <utility>

#include "absl/time/clock.h"
#include "base/real/block_on.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "node/grpc/client_port.h"
#include "node/grpc/standard_services.h"
#include "node/listen.h"
#include "rpc/tls/reload.h"
#include "watch/service.h"

namespace tholos::node {
namespace {

// Clients send calls until they see that the node is unhealthy. Refusing those would use up their retry budget.
// So the node goes on serving for this long.
constexpr absl::Duration kUnhealthyNotice = absl::Seconds(1);
constexpr absl::Duration kDrain = absl::Seconds(5);
// For answers on their way out. A client that does not read would hold the server up for longer.
constexpr absl::Duration kLastAnswers = absl::Milliseconds(100);

// What the address of a socket in the file system can hold.
constexpr size_t kSocketPathMax = sizeof(sockaddr_un::sun_path) - 1;

}  // namespace

class ClientServer::Impl {
 public:
  Impl(ClientServiceOptions options, ClientServiceDeps client, AdminServiceDeps admin,
       std::unique_ptr<rpc::TlsContext> tls, base::Metrics& metrics)
      : executor_(client.executor),
        log_(admin.log),
        tls_(std::move(tls)),
        context_(options, client),
        jobs_(metrics, admin.log) {
    admin.stop_clients = [this] { StopClients(); };
    AddClientService(port_);
    AddAdminService(port_, std::move(admin));
    AddReflection(port_);
    base::BlockOn(executor_.shard(0), StartJobs());
  }

  absl::Status Start(const Options& options) {
    auto listening = rpc::ListenOn(options.listen);
    if (!listening.ok()) {
      return absl::FailedPreconditionError(
          base::StrCat("cannot listen for clients on ", options.listen.ToString(),
                       ": the address is in use or not this machine's"));
    }
    port_.Listen(std::move(listening->fds), ClientPort::Kind::kTcp);
    if (options.socket.empty() || options.socket.size() > kSocketPathMax) return absl::OkStatus();
    THOLOS_ASSIGN_OR_RETURN(const int fd, ListenOnPath(options.socket));
    socket_path_ = options.socket;
    port_.Listen({fd}, ClientPort::Kind::kLocal);
    return absl::OkStatus();
  }

  ~Impl() {
    base::BlockOn(executor_.shard(0), StopJobs());
    Limit(HealthService::State::kStopping);
    StopClients();
    if (!socket_path_.empty()) unlink(socket_path_.c_str());
    port_.Stop(kLastAnswers);
  }

  void SkipNotice() {
    std::call_once(notice_given_, [] {});
  }

  void ReportHealthy(bool healthy) {
    const std::lock_guard lock(health_mutex_);
    Report(healthy ? best_state_ : std::max(best_state_, HealthService::State::kAdminOnly));
  }

 private:
  base::Task<void> StartJobs() {
    if (tls_ == nullptr) co_return;
    jobs_.Start({.name = "grpc.certificates", .period = rpc::kCertificateCheck / 2},
                rpc::ReloadCertificates, tls_.get(), &executor_, &log_, "for gRPC clients");
  }
  base::Task<void> StopJobs() { co_await jobs_.Stop(); }

  // The server never reports a better state again.
  void Limit(HealthService::State state) {
    const std::lock_guard lock(health_mutex_);
    Report(best_state_ = std::max(best_state_, state));
  }

  void Report(HealthService::State state) {
    context_.set_ready(state == HealthService::State::kServing);
    health_.Report(state);
  }

  void StopClients() {
    Limit(HealthService::State::kAdminOnly);
    std::call_once(notice_given_, [this] {
      if (!port_.HasTcpConnection()) return;
      log_.Info("node", "serving gRPC clients for one more second, while they move to other nodes");
      absl::SleepFor(kUnhealthyNotice);
    });
    context_.watch().EndStreams();
    context_.Drain(kDrain);
  }

  base::Executor& executor_;
  base::Log& log_;
  const std::unique_ptr<rpc::TlsContext> tls_;  // null: none
  CallContext context_;
  ClientPort port_{context_, tls_.get()};
  HealthService health_{port_};
  std::string socket_path_;
  std::once_flag notice_given_;
  std::mutex health_mutex_;
  HealthService::State best_state_ = HealthService::State::kServing;
  base::JobRunner jobs_;  // on shard 0
};

absl::StatusOr<std::unique_ptr<ClientServer>> ClientServer::Start(Options options,
                                                                  ClientServiceDeps client,
                                                                  AdminServiceDeps admin,
                                                                  base::Metrics& metrics) {
  std::unique_ptr<rpc::TlsContext> tls;
  if (!options.tls.certificate.empty()) {
    THOLOS_ASSIGN_OR_RETURN(
        tls, rpc::TlsContext::Load(options.tls, options.certificates, rpc::Alpn::kHttp2));
  }
  auto impl =
      std::make_unique<Impl>(options.client, client, std::move(admin), std::move(tls), metrics);
  const absl::Status status = impl->Start(options);
  if (!status.ok()) return status;
  return std::unique_ptr<ClientServer>(new ClientServer(std::move(impl)));
}

ClientServer::ClientServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
ClientServer::~ClientServer() = default;
void ClientServer::SkipNotice() { impl_->SkipNotice(); }
void ClientServer::ReportHealthy(bool healthy) { impl_->ReportHealthy(healthy); }

}  // namespace tholos::node
