#include "client/login.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/support/client_interceptor.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <map>
#include <sstream>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace tholos::client {
namespace {

namespace hooks = grpc::experimental;

using CallMetadata = std::multimap<std::string, std::string>;

constexpr char kClusterKey[] = "tholos-cluster-bin";

class AddsLogin final : public hooks::Interceptor {
 public:
  AddsLogin(const CallMetadata& metadata, ClusterPin* pin) : metadata_(metadata), pin_(pin) {}
  void Intercept(hooks::InterceptorBatchMethods* methods) override {
    using enum hooks::InterceptionHookPoints;
    if (methods->QueryInterceptionHookPoint(PRE_SEND_INITIAL_METADATA)) {
      methods->GetSendInitialMetadata()->insert(metadata_.begin(), metadata_.end());
      if (pin_ != nullptr) methods->GetSendInitialMetadata()->emplace(kClusterKey, pin_->Get());
    }
    if (pin_ != nullptr && methods->QueryInterceptionHookPoint(POST_RECV_INITIAL_METADATA)) {
      const auto& received = *methods->GetRecvInitialMetadata();
      if (const auto found = received.find(kClusterKey); found != received.end())
        pin_->SetIfEmpty({found->second.data(), found->second.size()});
    }
    methods->Proceed();
  }

 private:
  const CallMetadata& metadata_;  // of the factory, which lives as long as the channel
  ClusterPin* const pin_;
};

class AddsLoginToAll final : public hooks::ClientInterceptorFactoryInterface {
 public:
  explicit AddsLoginToAll(const Login& login) : pin_(login.cluster.empty() ? login.pin : nullptr) {
    if (!login.user.empty())
      metadata_.emplace("authorization", "Basic " + absl::Base64Escape(absl::StrCat(
                                                        login.user, ":", login.password)));
    if (!login.cluster.empty()) metadata_.emplace(kClusterKey, login.cluster);
  }
  hooks::Interceptor* CreateClientInterceptor(hooks::ClientRpcInfo*) override {
    return new AddsLogin(metadata_, pin_.get());
  }

 private:
  CallMetadata metadata_;
  const std::shared_ptr<ClusterPin> pin_;
};

absl::StatusOr<std::string> ReadPem(const std::string& path) {
  errno = 0;
  std::ifstream file(path);
  std::ostringstream text;
  text << file.rdbuf();
  if (file.is_open() && !file.bad() && !text.str().empty()) return text.str();
  return absl::InvalidArgumentError(
      absl::StrCat("cannot read ", path, ": ", errno == 0 ? "it is empty" : std::strerror(errno)));
}

}  // namespace

absl::StatusOr<Login> MakeLogin(const std::string& user, const std::string& password,
                                const Tls& tls) {
  Login login{user, password};
  if (tls.authority.empty()) {
    if (tls.certificate.empty() && tls.key.empty()) return login;
    return absl::InvalidArgumentError("a certificate of one's own needs the nodes' authority too");
  }
  if (tls.certificate.empty() != tls.key.empty())
    return absl::InvalidArgumentError("a certificate and its key are given together");
  grpc::SslCredentialsOptions options;
  for (const auto& [path, text] : {std::pair(&tls.authority, &options.pem_root_certs),
                                   std::pair(&tls.certificate, &options.pem_cert_chain),
                                   std::pair(&tls.key, &options.pem_private_key)}) {
    if (path->empty()) continue;
    auto read = ReadPem(*path);
    if (!read.ok()) return read.status();
    *text = *std::move(read);
  }
  if (options.pem_root_certs.find("CERTIFICATE-----") == std::string::npos)
    return absl::InvalidArgumentError(
        absl::StrCat(tls.authority, " has no certificate in PEM form"));
  login.credentials = grpc::SslCredentials(options);
  return login;
}

std::string WithTlsAdvice(const std::string& message) {
  if (message.find("failed to connect to all addresses") == std::string::npos) return message;
  // A port with TLS accepts the connection, and closes it at the first plain byte.
  if (message.ends_with("Socket closed") || message.ends_with("Connection reset by peer")) {
    return "the node closed the connection. If it uses TLS, give the file of its certificate "
           "authority (--ca or THOLOS_CA; in the client library, tls.authority)";
  }
  if (message.find("handshake failed") == std::string::npos) return message;
  return absl::StrCat(message,
                      ". Check that the node uses TLS, that the given authority signed its "
                      "certificate, and that the certificate names this host");
}

std::shared_ptr<grpc::Channel> OpenChannel(const std::string& address,
                                           const grpc::ChannelArguments& arguments,
                                           const Login& login) {
  const auto credentials =
      login.credentials != nullptr ? login.credentials : grpc::InsecureChannelCredentials();
  // http_proxy and https_proxy are meant for the web. Only grpc_proxy asks for a proxy.
  grpc::ChannelArguments chosen = arguments;
  if (std::getenv("grpc_proxy") == nullptr) chosen.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  if (login.user.empty() && login.cluster.empty() && login.pin == nullptr)
    return grpc::CreateCustomChannel(address, credentials, chosen);
  std::vector<std::unique_ptr<hooks::ClientInterceptorFactoryInterface>> hooks_of_calls;
  hooks_of_calls.push_back(std::make_unique<AddsLoginToAll>(login));
  return hooks::CreateCustomChannelWithInterceptors(address, credentials, chosen,
                                                    std::move(hooks_of_calls));
}

}  // namespace tholos::client
