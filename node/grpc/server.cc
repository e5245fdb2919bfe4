#include "node/grpc/server.h"

#include <grpcpp/ext/proto_server_reflection_plugin.h>
#include <grpcpp/health_check_service_interface.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <grpcpp/server_builder.h>
#include <sys/un.h>
#include <unistd.h>

#include <chrono>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/time/clock.h"
#include "base/real/block_on.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "node/grpc/checked_certificates.h"
#include "node/grpc/client_port.h"
#include "node/listen.h"
#include "rpc/tls/reload.h"

namespace tholos::node {
namespace {

constexpr int kRequestBytesMax = 64 << 20;
// Clients send calls until they see that the node is unhealthy. Refusing those would use up their retry budget, and gRPC cancels any
// that arrives after its shutdown has begun, which a client cannot safely retry. So the node goes on serving for this long.
constexpr absl::Duration kUnhealthyNotice = absl::Seconds(1);
constexpr absl::Duration kDrain = absl::Seconds(5);
// For answers on their way out. A client that does not read would hold the server up for longer.
constexpr std::chrono::milliseconds kLastAnswers{100};

// For the copies, which a job keeps current.
constexpr unsigned kCertificateCheckSeconds = 1;
// What the address of a socket in the file system can hold.
constexpr size_t kSocketPathMax = sizeof(sockaddr_un::sun_path) - 1;

grpc_ssl_client_certificate_request_type Asks(rpc::PeerCertificate certificates) {
  switch (certificates) {
    case rpc::PeerCertificate::kNotAsked:
      return GRPC_SSL_DONT_REQUEST_CLIENT_CERTIFICATE;
    case rpc::PeerCertificate::kIfShown:
      return GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_AND_VERIFY;
    case rpc::PeerCertificate::kRequired:
      return GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY;
  }
  return GRPC_SSL_DONT_REQUEST_CLIENT_CERTIFICATE;
}

std::shared_ptr<grpc::ServerCredentials> Credentials(const rpc::TlsFiles& files,
                                                     rpc::PeerCertificate certificates) {
  namespace tls = grpc::experimental;
  tls::TlsServerCredentialsOptions options(std::make_shared<tls::FileWatcherCertificateProvider>(
      files.key, files.certificate, files.authority, kCertificateCheckSeconds));
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
  options.set_cert_request_type(Asks(certificates));
  return tls::TlsServerCredentials(options);
}

}  // namespace

class ClientServer::Impl {
 public:
  Impl(ClientServiceOptions options, ClientServiceDeps client, AdminServiceDeps admin,
       base::Metrics& metrics)
      : executor_(client.executor),
        log_(admin.log),
        client_(ClientService::Make(options, client)),
        jobs_(metrics, admin.log) {
    admin.stop_clients = [this] { StopClients(); };
    admin_ = MakeAdminService(std::move(admin));
  }

  absl::Status Start(const Options& options) {
    const base::Endpoint& listen = options.listen;
    std::shared_ptr<grpc::ServerCredentials> credentials = grpc::InsecureServerCredentials();
    if (!options.tls.certificate.empty()) {
      THOLOS_RETURN_IF_ERROR(certificates_.emplace(options.tls, options.certificates).Refresh());
      credentials = Credentials(certificates_->copies(), options.certificates);
      base::BlockOn(executor_.shard(0), StartJobs());
    }
    grpc::EnableDefaultHealthCheckService(true);
    grpc::reflection::InitProtoReflectionServerBuilderPlugin();
    grpc::ServerBuilder builder;
    const absl::Status cannot_listen = absl::FailedPreconditionError(
        base::StrCat("cannot listen for clients on ", listen.ToString(),
                     ": the address is in use or not this machine's"));
    auto listening = rpc::ListenOn(listen);
    if (!listening.ok()) return cannot_listen;
    auto acceptor = builder.experimental().AddExternalConnectionAcceptor(
        grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD, credentials);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, 5000);
    builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
    builder.SetMaxReceiveMessageSize(kRequestBytesMax);
    builder.RegisterService(&client_->service());
    builder.RegisterService(admin_.get());
    auto local_acceptor = builder.experimental().AddExternalConnectionAcceptor(
        grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
        grpc::InsecureServerCredentials());
    server_ = builder.BuildAndStart();
    if (server_ == nullptr) {
      for (const int fd : listening->fds) close(fd);
      return cannot_listen;
    }
    port_.emplace(std::move(listening->fds), executor_.shard(0), std::move(acceptor),
                  client_->uploads());
    if (!options.socket.empty() && options.socket.size() <= kSocketPathMax) {
      THOLOS_ASSIGN_OR_RETURN(const int fd, ListenOnPath(options.socket));
      socket_path_ = options.socket;
      local_port_.emplace(std::vector{fd}, executor_.shard(0), std::move(local_acceptor),
                          client_->uploads(), ClientPort::Kind::kLocal);
    }
    // By name, too, as probes ask; "" is the whole server.
    for (const char* service : {"tholos.v1.Tholos", "tholos.v1.Admin"}) {
      server_->GetHealthCheckService()->SetServingStatus(service, true);
    }
    return absl::OkStatus();
  }

  ~Impl() {
    if (certificates_.has_value()) base::BlockOn(executor_.shard(0), StopJobs());
    if (server_ == nullptr) return;
    server_->GetHealthCheckService()->SetServingStatus(false);
    StopClients();
    port_.reset();
    local_port_.reset();
    if (!socket_path_.empty()) unlink(socket_path_.c_str());
    server_->Shutdown(std::chrono::system_clock::now() + kLastAnswers);
    server_->Wait();
  }

  void SkipNotice() {
    std::call_once(notice_given_, [] {});
  }

  void ReportHealthy(bool healthy) {
    const std::lock_guard lock(health_mutex_);
    for (const char* service : {"", "tholos.v1.Tholos"}) {
      server_->GetHealthCheckService()->SetServingStatus(service, healthy && !stopped_);
    }
  }

 private:
  base::Task<void> StartJobs() {
    jobs_.Start({.name = "grpc.certificates", .period = rpc::kCertificateCheck / 2},
                &Impl::RefreshCertificates, this);
    co_return;
  }
  base::Task<absl::Status> RefreshCertificates() {
    co_await base::SwitchTo(executor_.background());
    const absl::Status status = certificates_->Refresh();
    co_await base::SwitchTo(executor_.shard(0));
    co_return status.ok() ? status : rpc::CertificatesKept(status);
  }
  base::Task<void> StopJobs() { co_await jobs_.Stop(); }

  void StopClients() {
    stopped_ = true;
    ReportHealthy(false);
    std::call_once(notice_given_, [this] {
      if (!client_->uploads().HasOpenSocket()) return;
      log_.Info("node", "serving gRPC clients for one more second, while they move to other nodes");
      absl::SleepFor(kUnhealthyNotice);
    });
    client_->Drain(kDrain);
  }

  base::Executor& executor_;
  base::Log& log_;
  std::optional<CheckedCertificates> certificates_;
  std::unique_ptr<ClientService> client_;
  std::unique_ptr<grpc::Service> admin_;
  std::unique_ptr<grpc::Server> server_;
  std::optional<ClientPort> port_;
  std::optional<ClientPort> local_port_;
  std::string socket_path_;
  std::once_flag notice_given_;
  std::mutex health_mutex_;
  std::atomic<bool> stopped_ = false;
  base::JobRunner jobs_;  // on shard 0
};

absl::StatusOr<std::unique_ptr<ClientServer>> ClientServer::Start(Options options,
                                                                  ClientServiceDeps client,
                                                                  AdminServiceDeps admin,
                                                                  base::Metrics& metrics) {
  auto impl = std::make_unique<Impl>(options.client, client, std::move(admin), metrics);
  const absl::Status status = impl->Start(options);
  if (!status.ok()) return status;
  return std::unique_ptr<ClientServer>(new ClientServer(std::move(impl)));
}

ClientServer::ClientServer(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
ClientServer::~ClientServer() = default;
void ClientServer::SkipNotice() { impl_->SkipNotice(); }
void ClientServer::ReportHealthy(bool healthy) { impl_->ReportHealthy(healthy); }

}  // namespace tholos::node
