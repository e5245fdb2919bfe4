#include "cli/connection.h"

#include <chrono>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/host.h"
#include "proto/admin_relay.h"

namespace tholos::cli {
namespace {

constexpr int kMessageBytesMax = 256 << 20;
constexpr uint16_t kPortDefault = 9043;

}  // namespace

std::string CompleteTarget(const std::string& host) {
  if (host.empty()) Fail("THOLOS_HOST is empty. Give it a value, or unset it");
  if (IsSocket(host)) return "unix:" + std::filesystem::absolute(host).string();
  const auto endpoint = base::ParseHostAndPort(host, kPortDefault);
  if (!endpoint.ok()) Fail(absl::StrCat("--host: ", endpoint.status().message()));
  return endpoint->ToString();
}

client::Login LoginOf(const GlobalOptions& options) {
  auto login = client::MakeLogin(options.user, options.password, options.tls);
  if (!login.ok()) Fail(std::string(login.status().message()));
  // Whoever can open the file is trusted; there is nothing to encrypt.
  if (IsSocket(options.host)) login->credentials = nullptr;
  // A command stays with the cluster that responds first, on all its connections.
  static const auto& pin = *new std::shared_ptr(std::make_shared<client::ClusterPin>());
  login->pin = pin;
  return *std::move(login);
}

Connection::Connection(const GlobalOptions& options)
    : timeout_(options.timeout()), target_(CompleteTarget(options.host)) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(kMessageBytesMax);
  arguments.SetMaxSendMessageSize(kMessageBytesMax);
  // Each connection its own: several of them load several threads of the server.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  auto channel = client::OpenChannel(target_, arguments, LoginOf(options));
  cql_ = tholos::v1::Tholos::NewStub(channel);
  admin_ = tholos::v1::Admin::NewStub(channel);
}

void Connection::SetDeadline(grpc::ClientContext* context) const {
  context->set_deadline(std::chrono::system_clock::now() + absl::ToChronoMilliseconds(timeout_));
  if (!relay_to_.empty()) context->AddMetadata(kRelayHeader, relay_to_);
}

bool Connection::Supports(const grpc::Status& status) const {
  const bool lacks = status.error_code() == grpc::StatusCode::FAILED_PRECONDITION;
  if (!status.ok() && !lacks) Fail(Explain(status));
  return status.ok();
}

std::string CodeName(int grpc_code) {
  return absl::StatusCodeToString(static_cast<absl::StatusCode>(grpc_code));
}

std::string Connection::Explain(const grpc::Status& status) const {
  // The server's own refusals carry details; without them UNAVAILABLE means there was no server.
  if (status.error_code() == grpc::StatusCode::UNAVAILABLE && status.error_details().empty()) {
    return absl::StrCat("cannot reach ", target_, ": ",
                        target_.ends_with(":9042")
                            ? "9042 is usually the port for drivers. The tool needs the gRPC port, "
                              "client_port, which is 9043 by default"
                            : client::WithTlsAdvice(status.error_message()));
  }
  if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED &&
      status.error_details().empty()) {
    return absl::StrCat("DEADLINE_EXCEEDED: ", target_, " did not answer within ",
                        absl::FormatDuration(timeout_));
  }
  return absl::StrCat(CodeName(status.error_code()), ": ", status.error_message());
}

}  // namespace tholos::cli
