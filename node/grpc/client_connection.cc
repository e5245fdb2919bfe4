#include "node/grpc/client_connection.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/status_macros.h"
#include "node/grpc/client_port.h"

namespace tholos::node {
namespace {

// Each watch of a stock stub is a call. Clients that do not wait for the settings assume 100 calls and HTTP/2's default window.
constexpr rpc::GrpcLimits kClientLimits = {.calls_max = 20'000,
                                           .window_bytes = ClientCall::kWindowBytes};
constexpr rpc::GrpcLimits kStrangerLimits = {.calls_max = 128, .window_bytes = 65'535};

// For TLS and HTTP/2's preface.
constexpr absl::Duration kHandshakeTime = absl::Seconds(10);
// A stranger is then sent away, and has this much longer to end its calls.
constexpr absl::Duration kStrangerTime = absl::Seconds(60);
constexpr absl::Duration kStrangerGrace = absl::Seconds(10);

}  // namespace

ClientConnection::ClientConnection(ClientPort& port, int shard, int fd, bool is_local_socket)
    : port_(port),
      shard_(shard),
      is_local_socket_(is_local_socket),
      is_stranger_(!is_local_socket && port.context().logins().asks_for_logins()),
      socket_(std::make_shared<rpc::GrpcSocket>(
          rpc::GrpcSession::Side::kDialled, is_stranger_ ? kStrangerLimits : kClientLimits, fd,
          static_cast<Owner&>(*this),
          rpc::SocketTls{.context = is_local_socket ? nullptr : port.tls(), .is_required = true})),
      peer_(is_local_socket ? base::Endpoint{"127.0.0.1", 0} : socket_->Peer()) {
  socket_->WorkFor(is_local_socket ? base::WorkOwner::Operator() : base::WorkOwner::Logins());
}

std::atomic<int64_t>& ClientConnection::live_calls() const { return port_.live_calls(shard_); }

int ClientConnection::NextShard() {
  if (socket_->session().calls().empty()) next_shard_ = shard_;
  return std::exchange(next_shard_, (next_shard_ + 1) % port_.context().shard_count());
}

void ClientConnection::SendAway() {
  socket_->session().GoAway();
  socket_->Flush();
}

void ClientConnection::Close() { socket_->Close(absl::UnavailableError("the node is stopping")); }

void ClientConnection::OnClosed(absl::Status /*why*/) { port_.Remove(*this); }

absl::StatusOr<rpc::GrpcCall*> ClientConnection::OnRequest(const rpc::GrpcHeaders& headers) {
  const ClientPort::Method* const method = port_.Find(headers.Get(":path"));
  if (method == nullptr) return absl::UnimplementedError("this node has no such method");
  base::Deadline ends_at = base::Deadline::Infinite();
  if (const auto text = headers.Find("grpc-timeout")) {
    const std::optional<absl::Duration> timeout = rpc::ParseGrpcTimeout(*text);
    if (!timeout.has_value()) return absl::InvalidArgumentError("grpc-timeout is malformed");
    if (*timeout < absl::Hours(24 * 365)) ends_at = loop_.clock().Now() + *timeout;
  }
  const std::optional<std::string_view> cluster = headers.Find(kClusterHeader);
  THOLOS_RETURN_IF_ERROR(UseCredentials(headers.Get("authorization"), cluster.value_or("")));
  if (shown_ == nullptr && !is_local_socket_) user_agent_ = headers.Get("user-agent");
  return ClientCall::Open(
      (*method)({port_.context(), *this, headers, credentials_, ends_at, cluster == ""}));
}

absl::Status ClientConnection::UseCredentials(std::string_view authorization,
                                              std::string_view cluster) {
  if (credentials_ != nullptr && credentials_->claim.authorization == authorization &&
      credentials_->cluster_header == cluster)
    return absl::OkStatus();
  std::optional<std::string> id = rpc::DecodeBinaryHeader(cluster);
  if (!id.has_value())
    return absl::InvalidArgumentError(base::StrCat(kClusterHeader, " is not in base64"));
  const rpc::TlsSession* const tls = socket_->tls();
  credentials_ =
      std::make_shared<Credentials>(Claim{.host = peer_.host,
                                          .is_local_socket = is_local_socket_,
                                          .authorization = std::string(authorization),
                                          .certificate = tls == nullptr ? "" : tls->peer_name(),
                                          .cluster = *std::move(id)},
                                    std::string(cluster));
  return absl::OkStatus();
}

void ClientConnection::Trust() {
  if (!std::exchange(is_stranger_, false)) return;
  socket_->session().SetLimits(kClientLimits);
  socket_->Flush();
}

void ClientConnection::NoteLogin(const Login& login) {
  Trust();
  socket_->WorkFor(login.owner);
  if (is_local_socket_) return;
  if (shown_ == nullptr) {
    cql::ConnectedClient::Facts facts{.address = peer_, .options = {{"DRIVER_NAME", "gRPC"}}};
    if (!user_agent_.empty()) facts.options["DRIVER_VERSION"] = absl::CHexEscape(user_agent_);
    if (const rpc::TlsSession* const tls = socket_->tls()) {
      facts.tls_protocol = tls->protocol();
      facts.tls_cipher = tls->cipher();
    }
    shown_ = port_.context().clients().Add(std::move(facts));
  }
  if (shown_role_ != login.caller.who.role) shown_->SetRole(shown_role_ = login.caller.who.role);
}

absl::Duration ClientConnection::AgeMax() const {
  const absl::Duration set = port_.context().options().connection_age_max;
  // Connections that began together must not end together.
  const double spread = 0.9 + ((peer_.port % 21) / 100.0);
  return std::min(
      is_stranger_ ? kStrangerTime : absl::InfiniteDuration(),
      set == absl::ZeroDuration() || is_local_socket_ ? absl::InfiniteDuration() : set * spread);
}

void ClientConnection::OnTick() {
  age_ += rpc::GrpcSocket::kTick;
  rpc::GrpcSession& session = socket_->session();
  if ((!session.established() && age_ >= kHandshakeTime) ||
      (is_stranger_ && age_ >= kStrangerTime + kStrangerGrace))
    return Close();
  // Calls that are on their way at the announcement are still served.
  if (announced_at_.has_value()) {
    if (age_ == *announced_at_ + rpc::GrpcSocket::kTick) SendAway();
  } else if (session.established() && age_ >= AgeMax()) {
    announced_at_ = age_;
    session.AnnounceGoAway();
    socket_->Flush();
  }
  const base::MonotonicTime now = loop_.clock().Now();
  for (rpc::GrpcCall* call : session.calls()) static_cast<ClientCall*>(call)->CheckTimeouts(now);
}

}  // namespace tholos::node
