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

std::string BasicLogin(const std::string& user, const std::string& password) {
  return "Basic " + absl::Base64Escape(absl::StrCat(user, ":", password));
}

class AddsLogin final : public hooks::Interceptor {
 public:
  AddsLogin(CallMetadata metadata, ClusterPin* pin) : metadata_(std::move(metadata)), pin_(pin) {}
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
  const CallMetadata metadata_;
  ClusterPin* const pin_;  // of the factory, which lives as long as the channel
};

class AddsLoginToAll final : public hooks::ClientInterceptorFactoryInterface {
 public:
  explicit AddsLoginToAll(Login login) : login_(std::move(login)) {}
  hooks::Interceptor* CreateClientInterceptor(hooks::ClientRpcInfo*) override {
    CallMetadata metadata;
    if (!login_.user.empty())
      metadata.emplace("authorization", BasicLogin(login_.user, login_.password_source != nullptr
                                                                    ? login_.password_source()
                                                                    : login_.password));
    if (!login_.cluster.empty()) metadata.emplace(kClusterKey, login_.cluster);
    return new AddsLogin(std::move(metadata), login_.cluster.empty() ? login_.pin.get() : nullptr);
  }

 private:
  const Login login_;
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
  login.tls = tls;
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
  auto credentials =
      login.credentials != nullptr ? login.credentials : grpc::InsecureChannelCredentials();
  if (login.credentials != nullptr && !login.tls.authority.empty()) {
    // A file that is being replaced may be missing for a moment. The next channel reads it again.
    if (const auto fresh = MakeLogin("", "", login.tls); fresh.ok())
      credentials = fresh->credentials;
  }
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
