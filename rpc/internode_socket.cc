#include "rpc/internode_socket.h"

#include <utility>

#include "base/check.h"

namespace tholos::rpc {
namespace {

constexpr int kTicksToPing = 2;
constexpr int kTicksToGiveUp = 4;
constexpr int kTicksToGreet = 5;

}  // namespace

InternodeSocket::InternodeSocket(GrpcSession::Side side, int fd, Owner& owner, SocketTls tls)
    : owner_(owner),
      socket_(std::make_shared<GrpcSocket>(
          side, kInternodeLimits, fd, static_cast<GrpcSocket::Owner&>(*this), std::move(tls))) {
  call_.set_message_bytes_max(kGrpcMessageBytesMax);
}

void InternodeSocket::Call(const std::string& authority) {
  socket_->session().Call(call_, kInternodeMethod, authority);
}

absl::StatusOr<GrpcCall*> InternodeSocket::OnRequest(const GrpcHeaders& headers) {
  if (headers.Get(":path") == kInternodeMethod && !std::exchange(called_, true)) return &call_;
  socket_->End();
  return absl::UnimplementedError("nodes know Internode/Stream only");
}

void InternodeSocket::Write(GrpcMessage message) {
  THOLOS_CHECK(!std::exchange(writing_, true));
  if (call_.is_open() && !call_.is_finishing()) return call_.Send(std::move(message));
  socket_->Flush();
}

bool InternodeSocket::OnFlushed() {
  if (!writing_ || !call_.idle()) return false;
  writing_ = false;
  owner_.OnWritten(call_.is_open());
  return true;
}

// Each of the two steps can close the socket, and so destroy this object.
void InternodeSocket::Finish(const absl::Status& status) {
  const std::shared_ptr<GrpcSocket> socket = socket_;
  call_.Finish(GrpcStatus::Of(status));
  socket->End();
}

bool InternodeSocket::OnlyCall::OnMessage(std::string_view message) {
  of_.greeted_ = true;
  return of_.owner_.OnMessage(message);
}

void InternodeSocket::OnlyCall::OnClosed(absl::Status why) {
  if (!why.ok()) of_.PeerEnded(std::move(why));
}

void InternodeSocket::PeerEnded(absl::Status why) {
  if (!std::exchange(peer_ended_, true)) owner_.OnPeerEnded(std::move(why));
}

void InternodeSocket::OnClosed(absl::Status why) {
  if (std::exchange(writing_, false)) owner_.OnWritten(false);
  owner_.OnClosed(std::move(why));
}

void InternodeSocket::OnTick() {
  if (!greeted_ && ++ticks_ >= kTicksToGreet)
    return Close(absl::UnavailableError("the peer did not greet"));
  const std::shared_ptr<GrpcSocket> socket = socket_;
  if (socket->silent_ticks() < kTicksToPing) return;
  if (socket->silent_ticks() == kTicksToPing) socket->session().Ping();
  // If this process was stopped meanwhile, the answer is in the socket.
  socket->Poll();
  if (socket->silent_ticks() >= kTicksToGiveUp)
    socket->Close(absl::UnavailableError("the peer gave no sign of life for 6 seconds"));
}

}  // namespace tholos::rpc
