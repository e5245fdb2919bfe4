#include "rpc/grpc_socket.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include "base/async/scheduler.h"
#include "base/check.h"
#include "base/strings.h"

namespace tholos::rpc {
namespace {

constexpr size_t kWireBytes = size_t{256} << 10;
constexpr size_t kReadBytes = size_t{128} << 10;
// What one connection may take of a turn of its loop.
constexpr int kReadsPerTurn = 2;

// For a peer to take the last bytes of a socket that ends.
constexpr int kTicksToLinger = 2;

// One a thread: what is read is used before anything else is read.
char* ReadBuffer() {
  static thread_local const auto buffer = std::make_unique<char[]>(kReadBytes);
  return buffer.get();
}

absl::Status SocketError(std::string_view what, int error) {
  char buffer[128];
  return absl::UnavailableError(
      base::StrCat(what, ": ", strerror_r(error, buffer, sizeof(buffer))));
}

// What a record of TLS has at most, and some.
constexpr size_t kPlainBytes = size_t{32} << 10;

}  // namespace

GrpcSocket::GrpcSocket(GrpcSession::Side side, GrpcLimits limits, int fd, Owner& owner,
                       SocketTls tls)
    : owner_(owner),
      loop_(*base::RealLoop::CurrentOrNull()),
      fd_(fd),
      watch_(std::make_unique<base::FdWatch>(loop_, fd, *this)),
      session_(side, limits, *this),
      dialling_(side == GrpcSession::Side::kDialling),
      tls_options_(std::move(tls)) {
  if (dialling_) {
    first_bytes_ = false;
    if (tls_options_.context != nullptr)
      tls_ = std::make_unique<TlsSession>(*tls_options_.context, tls_options_.host);
  }
  const int on = 1;
  setsockopt(fd_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  tick_.Start(loop_.clock().Now() + kTick, [this] { OnTick(); });
}

GrpcSocket::~GrpcSocket() { THOLOS_CHECK(fd_ < 0) << "a connection was dropped unclosed"; }

base::Endpoint GrpcSocket::Peer() const {
  sockaddr_storage address{};
  socklen_t length = sizeof(address);
  char text[INET6_ADDRSTRLEN] = "?";
  const auto* const v4 = reinterpret_cast<const sockaddr_in*>(&address);
  const auto* const v6 = reinterpret_cast<const sockaddr_in6*>(&address);
  if (getpeername(fd_, reinterpret_cast<sockaddr*>(&address), &length) != 0) return {text, 0};
  if (address.ss_family == AF_INET) {
    inet_ntop(AF_INET, &v4->sin_addr, text, sizeof(text));
  } else if (IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr)) {
    inet_ntop(AF_INET, &v6->sin6_addr.s6_addr[12], text, sizeof(text));
  } else {
    inet_ntop(address.ss_family, &v6->sin6_addr, text, sizeof(text));
  }
  // Both families have the port at the same offset.
  return {text, ntohs(v4->sin_port)};
}

void GrpcSocket::Poll() {
  readable_ = true;
  Turn();
}

void GrpcSocket::End() {
  if (!std::exchange(ending_, true)) OnOutput();
}

void GrpcSocket::Close(absl::Status why) {
  Break(std::move(why));
  Turn();
}

void GrpcSocket::Break(absl::Status why) {
  if (!std::exchange(broken_, true) && !refusing_) why_ = std::move(why);
}

void GrpcSocket::OnFdReady(base::FdReadiness ready) {
  if (ready.writable) write_blocked_ = false;
  if (ready.readable) readable_ = true;
  if (ready.ended) peer_ended_ = true;
  if (!work_owner_.has_value()) return Turn();
  // Only work that nothing else waits for runs at once, and this object may be gone afterwards.
  if (!turn_posted_ && !loop_.scheduler()->TryRunNow(*work_owner_, [this] { Turn(); })) PostTurn();
}

void GrpcSocket::OnOutput() {
  if (busy_ || fd_ < 0) return;
  if (!work_owner_.has_value()) return Turn();
  if (std::exchange(output_posted_, true)) return;
  loop_.Post([self = shared_from_this()] {
    self->output_posted_ = false;
    self->Turn(Scope::kOutput);
  });
}

void GrpcSocket::OnCallsDue() {
  calls_due_ = true;
  if (busy_ || work_owner_.has_value()) return PostTurn();
  Turn();
}

void GrpcSocket::PostTurn() {
  if (std::exchange(turn_posted_, true)) return;
  loop_.PostFor(work_owner_.value_or(base::WorkOwner()), [self = shared_from_this()] {
    self->turn_posted_ = false;
    self->Turn();
  });
}

void GrpcSocket::Turn(Scope scope) {
  if (busy_ || fd_ < 0) return;
  const std::shared_ptr<GrpcSocket> self = shared_from_this();
  busy_ = true;
  if (scope == Scope::kAll && !broken_) {
    if (std::exchange(calls_due_, false)) session_.RunDueCalls();
    Read();
  }
  Write(scope);
  if (broken_) {
    // An alert, if there is one: the peer's log then has the reason too.
    if (tls_ != nullptr && !refusing_) {
      tls_->TakeOutput(&wire_);
      SendWire();
    }
    tick_.Cancel();
    watch_.reset();
    close(std::exchange(fd_, -1));
    session_.CloseCalls(why_);
    owner_.OnClosed(why_);
  }
  busy_ = false;
}

void GrpcSocket::Read() {
  if (session_.interrupted() && !Feed(std::exchange(unread_, {}))) return;
  if (openable_ && !Open()) return;
  for (int reads = 0; readable_ && !broken_; ++reads) {
    if (reads == kReadsPerTurn || (reads > 0 && ShouldYield())) return PostTurn();
    if (!Receive()) return;
  }
}

bool GrpcSocket::Receive() {
  char* const buffer = ReadBuffer();
  const ssize_t count = recv(fd_, buffer, kReadBytes, MSG_DONTWAIT);
  if (count < 0 && errno == EINTR) return true;
  if (count <= 0) {
    readable_ = false;
    if (count == 0) {
      Break(Ended(absl::UnavailableError("the peer closed the connection")));
    } else if (errno != EAGAIN && errno != EWOULDBLOCK) {
      Break(Ended(SocketError("receiving", errno)));
    }
    return false;
  }
  // A short count emptied the socket; what comes later is told, but not an end that was told.
  if (static_cast<size_t>(count) < kReadBytes && !peer_ended_) readable_ = false;
  silent_ticks_ = 0;
  return refusing_ || Take({buffer, static_cast<size_t>(count)});
}

// A peer without TLS hangs up on who begins with it.
absl::Status GrpcSocket::Ended(absl::Status why) const {
  if (!dialling_ || tls_ == nullptr || tls_->established()) return why;
  return absl::UnimplementedError(
      base::StrCat(base::ToStd(why.message()), " during the TLS handshake"));
}

bool GrpcSocket::Take(std::string_view bytes) {
  if (std::exchange(first_bytes_, false) && tls_options_.context != nullptr) {
    if (LooksLikeTls(bytes[0])) {
      tls_ = std::make_unique<TlsSession>(*tls_options_.context);
    } else if (tls_options_.is_required) {
      Break(absl::UnauthenticatedError("the peer began without TLS"));
      return false;
    }
  }
  if (tls_ == nullptr) return Feed(bytes);
  tls_->Feed(bytes);
  return Open();
}

bool GrpcSocket::Open() {
  static thread_local const auto plain = std::make_unique<char[]>(kPlainBytes);
  const bool had_begun = tls_->established();
  openable_ = true;
  int count = 0;
  while ((count = tls_->Read(plain.get(), kPlainBytes)) > 0) {
    if (!Feed({plain.get(), static_cast<size_t>(count)})) return false;
  }
  openable_ = false;
  if (count == 0) return true;
  if (tls_->peer_speaks_none()) {
    Break(absl::UnimplementedError("the peer speaks no TLS"));
  } else if (had_begun) {
    Break(absl::UnavailableError(tls_->error()));
  } else {
    Refuse(absl::UnauthenticatedError(tls_->error()));
  }
  return !broken_;
}

bool GrpcSocket::Feed(std::string_view plain) {
  if (shut_) return true;
  if (absl::Status status = session_.Receive(&plain); !status.ok()) Break(std::move(status));
  if (broken_ || !session_.interrupted()) return !broken_;
  unread_ = plain;
  PostTurn();
  return false;
}

// Closed here with bytes unread it would be reset, and the alert lost.
void GrpcSocket::Refuse(absl::Status why) {
  refusing_ = true;
  why_ = std::move(why);
  tls_->TakeOutput(&wire_);
}

absl::Status GrpcSocket::FillWire() {
  // What is said to a peer that may begin with TLS waits for its first byte.
  if (first_bytes_ && tls_options_.context != nullptr) return absl::OkStatus();
  if (tls_ == nullptr) return session_.Produce(&wire_, kWireBytes);
  tls_->TakeOutput(&wire_);
  if (!wire_.empty() || !tls_->established()) return absl::OkStatus();
  absl::Status status = session_.Produce(&wire_, kWireBytes);
  tls_->Write(wire_);
  wire_.clear();
  tls_->TakeOutput(&wire_);
  return status;
}

void GrpcSocket::Write(Scope scope) {
  if (refusing_ && !broken_) {
    if (SendWire()) Shut();
    return;
  }
  while (!broken_ && !shut_) {
    if (wire_.empty()) {
      absl::Status status = FillWire();
      if (!status.ok()) return Break(std::move(status));
    }
    const size_t bytes = wire_.size();
    if (!SendWire()) return;
    if (bytes >= kWireBytes && work_owner_.has_value() &&
        (scope == Scope::kOutput || ShouldYield()))
      return PostTurn();
    // All of it is with the kernel, or waits for the peer's window.
    if (bytes == 0 && !owner_.OnFlushed()) break;
  }
  if (!broken_ && ((ending_ && session_.calls().empty()) || session_.over())) Shut();
}

// Closed here with bytes unread it would be reset, and its last bytes lost.
void GrpcSocket::Shut() {
  ending_ = true;
  if (std::exchange(shut_, true)) return;
  shutdown(fd_, SHUT_WR);
  session_.CloseCalls(absl::UnavailableError("the peer ended the session"));
}

// True if `wire_` is empty.
bool GrpcSocket::SendWire() {
  while (wire_sent_ < wire_.size()) {
    if (write_blocked_) return false;
    const ssize_t count = send(fd_, wire_.data() + wire_sent_, wire_.size() - wire_sent_,
                               MSG_NOSIGNAL | MSG_DONTWAIT);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) {
      write_blocked_ = true;
      return false;
    }
    if (count < 0) {
      Break(SocketError("sending", errno));
      return false;
    }
    wire_sent_ += static_cast<size_t>(count);
  }
  wire_.clear();
  wire_sent_ = 0;
  return true;
}

void GrpcSocket::OnTick() {
  tick_.Start(loop_.clock().Now() + kTick, [this] { OnTick(); });
  ++silent_ticks_;
  session_.RenewAllowance();
  if (wire_.empty()) std::string().swap(wire_);
  if (tls_ != nullptr) tls_->ReleaseBuffers();
  if (!ending_ && !refusing_) return owner_.OnTick();
  if (++ending_ticks_ > kTicksToLinger) Close(absl::UnavailableError("the connection has ended"));
}

}  // namespace tholos::rpc
