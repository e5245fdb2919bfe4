#include "node/native/connection.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/errors.h"
#include "base/real/real_loop.h"
#include "cql/protocol/error.h"
#include "cql/protocol/segment.h"
#include "node/monitor/failure_log.h"
#include "node/native/peer.h"
#include "node/native/shard_server.h"

namespace tholos::node::native {

using cql::protocol::Compression;
using cql::protocol::FrameHeader;
using cql::protocol::FrameStream;
using cql::protocol::Opcode;
using cql::protocol::ResponseFrame;

namespace {

// A small request takes about as much; one read never less.
constexpr size_t kBytesForSlot = 128;
constexpr size_t kReadBytesMin = 1024;
constexpr int64_t kSendSliceBytes = 256 << 10;
// What is read ahead is kept in pieces of this size, so that it is freed piece by piece.
constexpr size_t kAheadPieceBytes = 256 << 10;
// Smaller requests are not read ahead: a socket takes as many of them as a connection can have under way.
constexpr int64_t kAheadRequestBytes = 1 << 10;

// How long a connection stays open after its protocol version was refused. A proxy that sees it close at once may drop
// its client before it has forwarded the error, by which drivers choose a version.
constexpr absl::Duration kLingerTime = absl::Milliseconds(500);

// How long a client has to close its side after this one has ended.
constexpr absl::Duration kHalfClosedTime = absl::Seconds(2);

// The peer is gone, not merely at the end of what it sends.
bool IsBroken(int fd) {
  int error = 0;
  socklen_t length = sizeof(error);
  return getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &length) == 0 && error != 0;
}

}  // namespace

Connection::Connection(ShardServer& server, uint64_t id, int fd)
    : server_(server),
      server_options_(server.options()),
      id_(id),
      fd_(fd),
      share_(server.budget(), server.slots()),
      watch_(std::make_unique<base::FdWatch>(*base::RealLoop::CurrentOrNull(), fd, *this)),
      stream_(FrameStream::Role::kServer, server.options().frame_bytes_max),
      opened_(server.deps().clock.Now()),
      last_read_(opened_) {}

Connection::~Connection() {
  THOLOS_CHECK(in_flight_ == 0) << "a connection was deleted under its requests";
  Close();
}

void Connection::Close() {
  if (closed()) return;
  SayGoodbye();
  watch_.reset();
  close(fd_);
  fd_ = -1;
  shown_.reset();
  ahead_.clear();
  ahead_bytes_ = ahead_taken_ = 0;
  std::string().swap(frames_);
  std::string().swap(wire_);
  wire_sent_ = 0;
  CountBytes();
  for (Waiting* waiting : waiting_) waiting->decided.Set();
  waiting_.clear();
  server_.OnClosed(*this);
}

// TLS has an end of its own. Behind half an answer it would mean nothing.
void Connection::SayGoodbye() {
  if (tls_ == nullptr || wire_sent_ < wire_.size() || output_ended_.has_value()) return;
  std::string goodbye;
  tls_->End();
  tls_->TakeOutput(&goodbye);
  [[maybe_unused]] const ssize_t sent =
      send(fd_, goodbye.data(), goodbye.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
}

void Connection::EndOutput() {
  if (output_ended_.has_value()) return;
  SayGoodbye();
  output_ended_ = server_.deps().clock.Now();
  if (shutdown(fd_, SHUT_WR) != 0) return Close();
  CountBytes();
  DiscardInput();
}

void Connection::DiscardInput() {
  std::string& buffer = server_.read_buffer();
  const ssize_t n = recv(fd_, buffer.data(), buffer.size(), 0);
  if (n > 0 || (n < 0 && errno == EINTR)) return server_.ScheduleRead(id_);
  if (n == 0 || (errno != EAGAIN && errno != EWOULDBLOCK)) Close();
}

void Connection::OnFdReady(base::FdReadiness ready) {
  if (closed()) return;
  if (output_ended_.has_value()) return DiscardInput();
  if (ready.ended && IsBroken(fd_)) return Close();
  if (ready.writable && write_blocked_) {
    write_blocked_ = false;
    ScheduleFlush();
  }
  if (ready.readable) readable_ = true;
  if (ready.ended) peer_ended_ = true;
  if (ready.ended && lingers_) Drain();
  Read();
}

bool Connection::ReadingPaused() const {
  // The rest of a large frame waits in the socket until this connection's earlier requests have made room.
  const bool awaits_room = counted_frame_ > kSmallBytes && in_flight_ > 0 && share_.crowds();
  return awaits_room || draining_ || bytes_in_work_ > server_.options().connection_bytes_max ||
         OutputIsFull() || (!waiting_.empty() && !LetsPass());
}

void Connection::Read() {
  if (closed() || draining_ || (!frames_left_ && (!readable_ || ReadingPaused()))) return;
  if (readable_ && !ReadingPaused() && server_.slots().Full(share_.account())) ReadAhead();
  if (!std::exchange(waits_for_slot_, true)) server_.WaitForSlot(id_, owner_, share_.account());
}

void Connection::ReadSlice() {
  if (frames_left_) {
    TakeFrames();
    if (tls_ != nullptr) Decrypt();
  }
  for (bool first = true; readable_ && !closed() && !frames_left_ && !ReadingPaused();
       first = false) {
    if (server_.slots().Full(share_.account()) || (!first && base::SliceIsOver())) return;
    std::string& buffer = server_.read_buffer();
    // Not many more than there are slots for.
    const size_t wanted =
        std::clamp(static_cast<size_t>(server_.slots().free(share_.account())) * kBytesForSlot,
                   kReadBytesMin, buffer.size());
    const bool from_socket = ahead_.empty();
    const ssize_t n = Receive(buffer.data(), wanted);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) {
      readable_ = false;
      return;
    }
    if (n < 0) return Close();
    if (n == 0) {
      // It may still want its answers.
      readable_ = false;
      return Drain();
    }
    // A short count emptied the socket; what comes later is told, but not an end that was told.
    if (from_socket && static_cast<size_t>(n) < wanted && !peer_ended_) readable_ = false;
    OnBytes(std::string_view(buffer).substr(0, static_cast<size_t>(n)));
  }
}

// Some clients take a full socket for a broken server: the Python driver refuses by itself what it
// cannot send at once. So some MiB are taken off them while they wait, as bytes, which is little
// beside what the requests in them become.
void Connection::ReadAhead() {
  if (typical_bytes_ < kAheadRequestBytes) return;
  while (server_.budget().roomy()) {
    std::string& buffer = server_.read_buffer();
    const ssize_t n = recv(fd_, buffer.data(), buffer.size(), 0);
    // What an end or an error means is seen when it is this connection's turn.
    if (n <= 0) break;
    const auto bytes = static_cast<size_t>(n);
    if (ahead_.empty() || ahead_.back().size() + bytes > kAheadPieceBytes) ahead_.emplace_back();
    ahead_.back().append(buffer, 0, bytes);
    ahead_bytes_ += bytes;
    CountBytes();
  }
}

ssize_t Connection::Receive(char* buffer, size_t length) {
  if (ahead_.empty()) return recv(fd_, buffer, length, 0);
  const size_t n = ahead_.front().copy(buffer, length, ahead_taken_);
  ahead_taken_ += n;
  ahead_bytes_ -= n;
  if (ahead_taken_ == ahead_.front().size()) {
    ahead_.pop_front();
    ahead_taken_ = 0;
  }
  return static_cast<ssize_t>(n);
}

void Connection::OnSlot() {
  waits_for_slot_ = false;
  if (closed() || draining_) return;
  last_read_ = server_.deps().clock.Now();
  if (state_ == State::kReady) UpdateOwner();
  const base::OwnerScope scope(owner_);
  ReadSlice();
  Read();
}

// A role's service level can change at any time.
void Connection::UpdateOwner() {
  owner_ = server_.deps().queries.OwnerOf(identity_);
  SetLong(share_.account().is_long);
}

void Connection::SetLong(bool is_long) {
  base::Account account = owner_.account();
  account.is_long = is_long;
  server_.Move(share_, account);
}

void Connection::Receiver::OnLong() {
  if (!std::exchange(ticket.is_long, true)) ++connection.long_in_flight_;
  connection.SetLong(true);
}

void Connection::OnBytes(std::string_view bytes) {
  if (first_bytes_) {
    first_bytes_ = false;
    const rpc::TlsContext* context = server_.tls();
    if (context != nullptr && rpc::LooksLikeTls(bytes[0])) {
      tls_ = std::make_unique<rpc::TlsSession>(*context);
    } else if (context != nullptr && server_options_.tls.mode == rpc::TlsMode::kRequired) {
      server_.metrics().protocol_errors->Add();
      return Close();
    }
  }
  if (tls_ == nullptr) return Process(bytes);
  tls_->Feed(bytes);
  Decrypt();
}

void Connection::Decrypt() {
  std::string& plain = server_.plain_buffer();
  int n = 0;
  while (!closed() && !frames_left_ && (n = tls_->Read(plain.data(), plain.size())) > 0) {
    Process(std::string_view(plain).substr(0, static_cast<size_t>(n)));
  }
  if (closed()) return;
  // The handshake, or an alert that says what is wrong with it.
  tls_->TakeOutput(&wire_);
  if (n < 0) {
    if (!tls_->established()) server_.RefuseTls(PeerOf(fd_).host, tls_->error());
    readable_ = false;
    Drain();
  }
  if (!wire_.empty()) ScheduleFlush();
}

void Connection::Process(std::string_view bytes) {
  stream_.Feed(bytes);
  TakeFrames();
}

void Connection::TakeFrames() {
  frames_left_ = false;
  const size_t check_mask = base::IsContended() ? 1 : 15;
  for (size_t taken = 0; !closed(); ++taken) {
    if (taken > 0 && (taken & check_mask) == 0 && base::SliceIsOver()) {
      frames_left_ = true;
      stream_.Keep();
      return CountBytes();
    }
    FrameStream::Result next = stream_.Next();
    switch (next.kind) {
      case FrameStream::Kind::kNeedMore:
        return OnPartOfFrame();
      case FrameStream::Kind::kFrame:
        OnFrame(next.header, next.body);
        break;
      case FrameStream::Kind::kTooLarge:
        AnswerError(next.header.version, next.header.stream, base::InvalidRequest(next.message));
        break;
      case FrameStream::Kind::kBroken:
        return OnBroken(next);
    }
    if (draining_) return;
  }
}

// The rest of the frame is still to come. Nobody knows when, so it may not take what others need.
void Connection::OnPartOfFrame() {
  CountBytes();
  if (static_cast<int64_t>(stream_.unfinished_bytes()) <= kSmallBytes) return;
  if (share_.Fits(0, ShardBytes::Part::kShared)) return;
  // Its bytes go back at once, so that of several such frames one arrives.
  stream_.Abandon();
  CountBytes();
  server_.metrics().overloaded->Add();
  AnswerError(version_, cql::protocol::kEventStream,
              base::Overloaded("too many bytes of requests and answers on this node"));
  readable_ = false;
  DrainGently();
}

// A protocol error that leaves nothing to go on with.
void Connection::OnBroken(const FrameStream::Result& result) {
  server_.metrics().protocol_errors->Add();
  AnswerError(result.header.version, result.header.stream, absl::DataLossError(result.message));
  readable_ = false;
  Drain();
  lingers_ = state_ == State::kNew && !peer_ended_;
}

void Connection::AnswerError(uint8_t version, int16_t stream, const absl::Status& status) {
  // Drivers negotiate the protocol version by errors.
  if (state_ != State::kNew && server_.deps().failures != nullptr)
    server_.deps().failures->Note(status);
  if (closed()) return;
  ResponseFrame frame(version, stream, &frames_);
  if (const auto trace = base::GetTracingId(status)) frame.PutTracingId(*trace);
  cql::protocol::PutErrorOf(version, status, &frames_, knows_rate_limit_);
  frame.Finish(Opcode::kError, segmented_ ? Compression::kNone : compression_);
  ScheduleFlush();
  if (cql::auth::IsLoginEnded(status)) Drain();
}

void Connection::SendEvent(const cql::protocol::Event& event) {
  if (closed() || draining_ || (events_ & static_cast<uint8_t>(event.type)) == 0) return;
  ResponseFrame frame(version_, cql::protocol::kEventStream, &frames_);
  cql::protocol::PutEvent(event, &frames_);
  frame.Finish(Opcode::kEvent, segmented_ ? Compression::kNone : compression_);
  ScheduleFlush();
}

void Connection::ScheduleFlush() {
  if (flush_scheduled_) return;
  flush_scheduled_ = true;
  server_.ScheduleFlush(id_);
}

void Connection::Flush() {
  flush_scheduled_ = false;
  if (closed()) return;
  // Much output is its role's work, and goes out in slices.
  const bool is_sliced = output_bytes() > kSendSliceBytes && base::IsContended();
  if (is_sliced && base::CurrentOwner().work_class == base::WorkOwner::kNode) {
    flush_scheduled_ = true;
    return server_.ScheduleFlushFor(owner_, id_);
  }
  if (!frames_.empty() && (!is_sliced || wire_.empty())) {
    if (segmented_) {
      std::string* segments = tls_ != nullptr ? &server_.segment_buffer() : &wire_;
      cql::protocol::AppendSegments(frames_, compression_ == Compression::kLz4, segments);
      frames_.clear();
      if (tls_ != nullptr) {
        tls_->Write(*segments);
        segments->clear();
      }
    } else if (tls_ != nullptr) {
      tls_->Write(frames_);
      frames_.clear();
    } else if (wire_.empty()) {
      wire_.swap(frames_);
    } else {
      wire_.append(frames_);
      frames_.clear();
    }
  }
  if (tls_ != nullptr) tls_->TakeOutput(&wire_);
  while (wire_sent_ < wire_.size() && !write_blocked_) {
    const size_t length =
        std::min<size_t>(wire_.size() - wire_sent_, is_sliced ? 2 * kSendSliceBytes : SIZE_MAX);
    const ssize_t n = send(fd_, wire_.data() + wire_sent_, length, MSG_NOSIGNAL);
    if (n >= 0) {
      wire_sent_ += static_cast<size_t>(n);
      blocked_since_ = base::MonotonicTime::Infinite();
      if (!is_sliced || !base::SliceIsOver()) continue;
      ScheduleFlush();
      break;
    }
    if (errno == EINTR) continue;
    if (errno != EAGAIN && errno != EWOULDBLOCK) return Close();
    write_blocked_ = true;
    blocked_since_ = server_.deps().clock.Now();
  }
  if (wire_sent_ == wire_.size()) {
    wire_.clear();
    wire_sent_ = 0;
    // A burst's memory is not kept.
    if (std::max(wire_.capacity(), frames_.capacity()) > (256u << 10)) ReleaseOutputBuffers();
    if (!frames_.empty()) ScheduleFlush();
    if (draining_ && in_flight_ == 0 && !lingers_ && frames_.empty())
      return gentle_ ? EndOutput() : Close();
  } else if (wire_sent_ > wire_.size() / 2 && (!is_sliced || write_blocked_)) {
    wire_.erase(0, wire_sent_);
    wire_sent_ = 0;
  }
  CountBytes();
  if (OutputIsFull()) return;
  BeginWaiting();
  if (readable_ && !ReadingPaused()) server_.ScheduleRead(id_);
}

void Connection::ReleaseOutputBuffers() {
  if (frames_.empty()) frames_.shrink_to_fit();
  if (wire_.empty()) wire_.shrink_to_fit();
  if (tls_ != nullptr) tls_->ReleaseBuffers();
}

void Connection::Drain() {
  if (closed()) return;
  draining_ = true;
  lingers_ = false;
  if (in_flight_ == 0) ScheduleFlush();
}

void Connection::DrainGently() {
  gentle_ = state_ == State::kReady;
  Drain();
}

void Connection::CheckTimeouts(base::MonotonicTime now) {
  if (closed()) return;
  if (output_ended_.has_value() && now > *output_ended_ + kHalfClosedTime) return Close();
  if (lingers_ && now > last_read_ + kLingerTime) Drain();
  // A busy connection allocates them again, once between two checks.
  ReleaseOutputBuffers();
  stream_.ReleaseBuffers();
  const ServerOptions& options = server_.options();
  const absl::Duration timeout =
      share_.crowds() ? std::min(options.stall_timeout, options.crowded_stall_timeout)
                      : options.stall_timeout;
  // While it waits for a slot, it is this node that takes its time.
  const bool half_sent = stream_.unfinished_bytes() > 0 && !ReadingPaused() && !waits_for_slot_;
  const bool stalled = (write_blocked_ && now > blocked_since_ + timeout) ||
                       (half_sent && now > last_read_ + timeout);
  const bool late = state_ != State::kReady && now > opened_ + options.handshake_timeout;
  const bool idle = in_flight_ == 0 && !waits_for_slot_ && now > last_read_ + options.idle_timeout;
  if (!stalled && !late && !idle) return;
  server_.metrics().timeouts->Add();
  Close();
}

}  // namespace tholos::node::native
