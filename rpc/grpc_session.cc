#include "rpc/grpc_session.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/check.h"
#include "base/strings.h"

namespace tholos::rpc {
namespace {

constexpr std::string_view kContentType = "application/grpc";
constexpr size_t kDataFrameBytesMax = size_t{256} << 10;
constexpr size_t kFrameHeaderBytes = 9;
// The calls' windows bound memory. This one only has to keep a long link busy.
constexpr int32_t kConnectionWindowBytes = 16 << 20;
// Receive() reads the clock once for so many pieces of data.
constexpr uint32_t kChunksPerCheck = 8;

using HeaderList = absl::InlinedVector<nghttp2_nv, 6>;

nghttp2_nv Header(std::string_view name, std::string_view value,
                  uint8_t flags = NGHTTP2_NV_FLAG_NONE) {
  const auto bytes = [](std::string_view text) {
    return const_cast<uint8_t*>(reinterpret_cast<const uint8_t*>(text.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), flags};
}

nghttp2_nv ConstantHeader(std::string_view name, std::string_view value) {
  return Header(name, value, NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE);
}

HeaderList ResponseHeaders(std::span<const GrpcHeader> more) {
  HeaderList headers = {ConstantHeader(":status", "200"),
                        ConstantHeader("content-type", kContentType)};
  for (const GrpcHeader& header : more) headers.push_back(Header(header.name, header.value));
  return headers;
}

std::string_view View(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

absl::Status Broken(int64_t error) {
  return absl::UnavailableError(
      base::StrCat("HTTP/2: ", nghttp2_strerror(static_cast<int>(error))));
}

// Other errors of a submission mean that its stream is closing, which the call hears of anyway.
void Submitted(int result) { THOLOS_CHECK(!nghttp2_is_fatal(result)) << nghttp2_strerror(result); }

}  // namespace

// What nghttp2 calls.
struct GrpcSession::Callbacks {
  static GrpcSession& Of(void* user) { return *static_cast<GrpcSession*>(user); }

  static int BeginHeaders(nghttp2_session* /*session*/, const nghttp2_frame* /*frame*/,
                          void* user) {
    Of(user).headers_.Clear();
    return 0;
  }

  static int OnHeader(nghttp2_session* /*session*/, const nghttp2_frame* /*frame*/,
                      const uint8_t* name, size_t name_size, const uint8_t* value,
                      size_t value_size, uint8_t /*flags*/, void* user) {
    GrpcHeaders& headers = Of(user).headers_;
    // A list that is somewhat too long gets a status. One far beyond that is not read to its end.
    if (headers.list_bytes() > size_t{4} * kHeaderBytesMax) return NGHTTP2_ERR_CALLBACK_FAILURE;
    headers.Add(View(name, name_size), View(value, value_size));
    return 0;
  }

  static int OnFrame(nghttp2_session* /*session*/, const nghttp2_frame* frame, void* user) {
    GrpcSession& self = Of(user);
    self.established_ = true;
    const bool is_headers = frame->hd.type == NGHTTP2_HEADERS;
    const bool ends = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (!is_headers && (frame->hd.type != NGHTTP2_DATA || !ends)) return 0;
    if (is_headers && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
      self.OnRequest(frame->hd.stream_id, ends);
      return 0;
    }
    GrpcCall* const call = self.Find(frame->hd.stream_id);
    if (call == nullptr) return 0;
    if (self.side_ == Side::kDialled) {
      if (ends) call->ReceiveEnd(absl::OkStatus());
    } else if (is_headers) {
      self.OnResponse(*call, frame->headers.cat == NGHTTP2_HCAT_RESPONSE, ends);
    } else {
      call->ReceiveEnd(FromTrailers({}));
    }
    return 0;
  }

  static int OnDataChunk(nghttp2_session* session, uint8_t /*flags*/, int32_t stream,
                         const uint8_t* data, size_t size, void* user) {
    GrpcSession& self = Of(user);
    Submitted(nghttp2_session_consume_connection(session, size));
    GrpcCall* const call = self.Find(stream);
    const size_t taken = call == nullptr ? size : call->Receive(View(data, size));
    Submitted(nghttp2_session_consume_stream(session, stream, taken));
    self.interrupted_ = ++self.chunks_ % kChunksPerCheck == 0 && self.owner_.ShouldYield();
    return self.interrupted_ ? NGHTTP2_ERR_PAUSE : 0;
  }

  // A peer that is still sending when the response has ended is asked to stop (RFC 9113, 8.1).
  static int OnFrameSent(nghttp2_session* session, const nghttp2_frame* frame, void* user) {
    if (frame->hd.type == NGHTTP2_HEADERS && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0 &&
        Of(user).Find(frame->hd.stream_id) != nullptr &&
        nghttp2_session_get_stream_remote_close(session, frame->hd.stream_id) == 0) {
      Submitted(nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                                          NGHTTP2_NO_ERROR));
    }
    return 0;
  }

  static int OnStreamClose(nghttp2_session* /*session*/, int32_t stream, uint32_t error,
                           void* user) {
    GrpcSession& self = Of(user);
    GrpcCall* const call = self.Find(stream);
    if (call == nullptr) return 0;
    self.Close(*call, call->finished_ && error == NGHTTP2_NO_ERROR
                          ? absl::OkStatus()
                          : absl::UnavailableError(base::StrCat(
                                "the call was reset (", nghttp2_http2_strerror(error), ")")));
    return 0;
  }

  static ssize_t ChunkLength(nghttp2_session* /*session*/, uint8_t /*type*/, int32_t /*stream*/,
                             int32_t connection_window, int32_t stream_window,
                             uint32_t frame_bytes_max, void* /*user*/) {
    return static_cast<ssize_t>(
        std::min({static_cast<size_t>(std::max(connection_window, 1)),
                  static_cast<size_t>(std::max(stream_window, 1)),
                  static_cast<size_t>(frame_bytes_max), kDataFrameBytesMax}));
  }

  static ssize_t NextChunk(nghttp2_session* /*session*/, int32_t stream, uint8_t* /*buffer*/,
                           size_t size, uint32_t* flags, nghttp2_data_source* /*source*/,
                           void* user) {
    GrpcSession& self = Of(user);
    GrpcCall* const call = self.producing_ = self.Find(stream);
    if (call == nullptr || call->is_reset_) return NGHTTP2_ERR_DEFERRED;
    if (call->idle() && std::exchange(call->wants_to_send_, false)) call->OnWritable();
    if (call->idle()) {
      call->is_deferred_ = true;
      return NGHTTP2_ERR_DEFERRED;
    }
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (call->finishing_ && call->unsent_ <= size) {
      *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
      self.SubmitTrailers(*call);
    }
    return static_cast<ssize_t>(std::min(size, call->unsent_));
  }

  // It always writes the whole frame, so that nghttp2 refers to no call between two runs of Produce().
  static int WriteChunk(nghttp2_session* /*session*/, nghttp2_frame* /*frame*/,
                        const uint8_t* frame_header, size_t size, nghttp2_data_source* /*source*/,
                        void* user) {
    GrpcSession& self = Of(user);
    self.guard_.Earn(size);
    self.wire_->append(View(frame_header, kFrameHeaderBytes));
    self.producing_->Produce(size, self.wire_);
    return self.wire_->size() < self.wire_target_ ? 0 : NGHTTP2_ERR_PAUSE;
  }

  // The body for a client that is not gRPC's. It is cut if the client's window is smaller.
  static ssize_t NextOfRefusal(nghttp2_session* /*session*/, int32_t /*stream*/, uint8_t* buffer,
                               size_t size, uint32_t* flags, nghttp2_data_source* /*source*/,
                               void* /*user*/) {
    constexpr std::string_view kText = "This port serves gRPC.\n";
    const size_t count = kText.copy(reinterpret_cast<char*>(buffer), size);
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(count);
  }

  static constexpr nghttp2_data_provider kProvider = {.source = {}, .read_callback = NextChunk};
};

GrpcSession::GrpcSession(Side side, GrpcLimits limits, Owner& owner) : side_(side), owner_(owner) {
  nghttp2_session_callbacks* callbacks = nullptr;
  nghttp2_option* options = nullptr;
  THOLOS_CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
  THOLOS_CHECK(nghttp2_option_new(&options) == 0);
  nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, Callbacks::BeginHeaders);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, Callbacks::OnHeader);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, Callbacks::OnFrame);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, Callbacks::OnDataChunk);
  nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, Callbacks::OnFrameSent);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, Callbacks::OnStreamClose);
  nghttp2_session_callbacks_set_data_source_read_length_callback(callbacks, Callbacks::ChunkLength);
  nghttp2_session_callbacks_set_send_data_callback(callbacks, Callbacks::WriteChunk);
  // The window opens when messages are taken, not when bytes arrive.
  nghttp2_option_set_no_auto_window_update(options, 1);
  nghttp2_option_set_no_closed_streams(options, 1);
  // nghttp2's own limit of 1,000 would send away a client that cancels its watches.
  nghttp2_option_set_stream_reset_rate_limit(options, Http2Guard::kSavedFramesMax,
                                             Http2Guard::kSavedFramesMax / 10);
  const int error = side == Side::kDialling
                        ? nghttp2_session_client_new2(&session_, callbacks, this, options)
                        : nghttp2_session_server_new2(&session_, callbacks, this, options);
  nghttp2_session_callbacks_del(callbacks);
  nghttp2_option_del(options);
  THOLOS_CHECK(error == 0) << nghttp2_strerror(error);
  SetLimits(limits);
  THOLOS_CHECK(nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0,
                                                     kConnectionWindowBytes) == 0);
}

GrpcSession::~GrpcSession() {
  CloseCalls(absl::UnavailableError("the connection was closed"));
  nghttp2_session_del(session_);
}

void GrpcSession::SetLimits(GrpcLimits limits) {
  // A call can have headers, trailers, a reset and an update of its window waiting.
  queued_frames_max_ = (size_t{4} * limits.calls_max) + Http2Guard::kFreeFrames;
  const std::array<nghttp2_settings_entry, 4> settings = {{
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, static_cast<uint32_t>(limits.window_bytes)},
      {NGHTTP2_SETTINGS_MAX_FRAME_SIZE, limits.frame_bytes_max},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kHeaderBytesMax},
      side_ == Side::kDialling
          ? nghttp2_settings_entry{NGHTTP2_SETTINGS_ENABLE_PUSH, 0}
          : nghttp2_settings_entry{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, limits.calls_max},
  }};
  THOLOS_CHECK(
      nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size()) == 0);
}

void GrpcSession::Call(GrpcCall& call, std::string_view path, std::string_view authority) {
  const std::array headers = {
      Header(":method", "POST"),      Header(":scheme", "http"),
      Header(":path", path),          Header(":authority", authority),
      Header("te", "trailers"),       Header("content-type", kContentType),
      Header("user-agent", "tholos"),
  };
  const int32_t stream = nghttp2_submit_request(session_, nullptr, headers.data(), headers.size(),
                                                &Callbacks::kProvider, &call);
  THOLOS_CHECK(stream > 0) << nghttp2_strerror(stream);
  call.has_headers_ = true;
  Attach(call, stream);
}

void GrpcSession::Ping() { Submitted(nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr)); }

void GrpcSession::AnnounceGoAway() { Submitted(nghttp2_submit_shutdown_notice(session_)); }

void GrpcSession::GoAway() {
  Submitted(nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE,
                                  nghttp2_session_get_last_proc_stream_id(session_),
                                  NGHTTP2_NO_ERROR, nullptr, 0));
}

bool GrpcSession::over() const {
  return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
}

absl::Status GrpcSession::Receive(std::string_view* bytes) {
  interrupted_ = false;
  const ssize_t taken = nghttp2_session_mem_recv(
      session_, reinterpret_cast<const uint8_t*>(bytes->data()), bytes->size());
  if (taken < 0) return Broken(taken);
  // GOAWAY would not reach a peer that reads nothing.
  if (nghttp2_session_get_outbound_queue_size(session_) > queued_frames_max_)
    return Broken(NGHTTP2_ERR_FLOODED);
  const size_t count = interrupted_ ? static_cast<size_t>(taken) : bytes->size();
  if (const uint32_t error = guard_.Read(bytes->substr(0, count)))
    Submitted(nghttp2_session_terminate_session(session_, error));
  bytes->remove_prefix(count);
  return absl::OkStatus();
}

absl::Status GrpcSession::Produce(std::string* wire, size_t target) {
  wire_ = wire;
  wire_target_ = target;
  ssize_t count = 0;
  while (wire->size() < target) {
    const uint8_t* bytes = nullptr;
    count = nghttp2_session_mem_send(session_, &bytes);
    if (count <= 0) break;
    wire->append(View(bytes, static_cast<size_t>(count)));
  }
  wire_ = nullptr;
  return count < 0 ? Broken(count) : absl::OkStatus();
}

GrpcCall* GrpcSession::Find(int32_t stream) const {
  return static_cast<GrpcCall*>(nghttp2_session_get_stream_user_data(session_, stream));
}

void GrpcSession::Attach(GrpcCall& call, int32_t stream) {
  THOLOS_CHECK(call.session_ == nullptr);
  call.session_ = this;
  call.stream_ = stream;
  call.index_ = static_cast<uint32_t>(calls_.size());
  calls_.push_back(&call);
  call.OnOpened();
}

void GrpcSession::Close(GrpcCall& call, absl::Status why) {
  // This fails for a request that was never sent, whose events cannot come either.
  nghttp2_session_set_stream_user_data(session_, call.stream_, nullptr);
  THOLOS_CHECK(calls_[call.index_] == &call);
  calls_[call.index_] = calls_.back();
  calls_[call.index_]->index_ = call.index_;
  calls_.pop_back();
  call.session_ = nullptr;
  call.unsent_ = 0;
  call.wants_to_send_ = false;
  std::string().swap(call.out_.body);
  call.DropInput();
  call.OnClosed(std::move(why));
}

void GrpcSession::CloseCalls(const absl::Status& why) {
  while (!calls_.empty()) Close(*calls_.back(), why);
}

void GrpcSession::SetWindow(GrpcCall& call, int32_t bytes) {
  Submitted(
      nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, call.stream_, bytes));
  owner_.OnOutput();
}

void GrpcSession::MakeDue(GrpcCall& call) {
  if (std::exchange(call.is_due_, true)) return;
  due_.push_back(call.stream_);
  owner_.OnCallsDue();
}

void GrpcSession::RunDueCalls() {
  if (due_.empty()) return;
  for (const int32_t stream : std::exchange(due_, {})) {
    GrpcCall* const call = Find(stream);
    if (call == nullptr) continue;
    call->is_due_ = false;
    if (call->is_reset_) {
      Submitted(nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream, NGHTTP2_CANCEL));
      Close(*call, absl::CancelledError("the call was reset"));
    } else {
      Submitted(nghttp2_session_consume_stream(session_, stream, call->TakeHeld()));
    }
  }
}

// It follows gRPC's rules for what is not understood.
void GrpcSession::OnRequest(int32_t stream, bool ends) {
  if (headers_.Get(":method") != "POST" ||
      !headers_.Get("content-type").starts_with(kContentType)) {
    const nghttp2_nv refusal = ConstantHeader(":status", "415");
    const nghttp2_data_provider body = {.source = {}, .read_callback = Callbacks::NextOfRefusal};
    return Submitted(nghttp2_submit_response(session_, stream, &refusal, 1, &body));
  }
  if (headers_.list_bytes() > kHeaderBytesMax) {
    return SubmitStatusAlone(stream, {absl::StatusCode::kResourceExhausted,
                                      base::StrCat("the metadata has ", headers_.list_bytes(),
                                                   " bytes, the limit is ", kHeaderBytesMax)});
  }
  const absl::StatusOr<GrpcCall*> made = owner_.OnRequest(headers_);
  if (!made.ok()) return SubmitStatusAlone(stream, GrpcStatus::Of(made.status()));
  GrpcCall& call = **made;
  if (const std::string_view name = headers_.Get("grpc-encoding");
      !name.empty() && name != "identity") {
    call.encoding_ = name == "gzip" || name == "deflate" ? GrpcCall::Encoding::kZlib
                                                         : GrpcCall::Encoding::kUnknown;
  }
  THOLOS_CHECK(nghttp2_session_set_stream_user_data(session_, stream, &call) == 0);
  Attach(call, stream);
  if (ends) call.ReceiveEnd(absl::OkStatus());
}

void GrpcSession::OnResponse(GrpcCall& call, bool first, bool ends) {
  if (first && headers_.Get(":status") != "200") {
    call.unwanted_ = true;
    call.ReceiveEnd(absl::UnavailableError(
        base::StrCat("the peer speaks no gRPC: HTTP status ", headers_.Get(":status"))));
  } else if (ends) {
    call.ReceiveEnd(FromTrailers(headers_));
  }
}

void GrpcSession::SubmitHeaders(GrpcCall& call, std::span<const GrpcHeader> metadata) {
  call.has_headers_ = true;
  HeaderList headers = ResponseHeaders(metadata);
  if (call.encoding_ != GrpcCall::Encoding::kIdentity)
    headers.push_back(ConstantHeader("grpc-accept-encoding", "identity, deflate, gzip"));
  Submitted(nghttp2_submit_response(session_, call.stream_, headers.data(), headers.size(),
                                    &Callbacks::kProvider));
}

// Clients retry a call only if its status comes without headers before it.
void GrpcSession::SubmitStatusAlone(int32_t stream, const GrpcStatus& status) {
  const std::vector<GrpcHeader> trailers = ToTrailers(status);
  const HeaderList headers = ResponseHeaders(trailers);
  Submitted(nghttp2_submit_response(session_, stream, headers.data(), headers.size(), nullptr));
}

void GrpcSession::SubmitTrailers(GrpcCall& call) {
  THOLOS_CHECK(!std::exchange(call.finished_, true));
  if (!call.has_headers_ && call.encoding_ == GrpcCall::Encoding::kUnknown) SubmitHeaders(call, {});
  if (!call.has_headers_)
    return SubmitStatusAlone(call.stream_,
                             call.failure_ == nullptr ? GrpcStatus() : *call.failure_);
  if (call.failure_ == nullptr) {
    const nghttp2_nv ok = ConstantHeader("grpc-status", "0");
    return Submitted(nghttp2_submit_trailer(session_, call.stream_, &ok, 1));
  }
  const std::vector<GrpcHeader> trailers = ToTrailers(*call.failure_);
  HeaderList list;
  for (const GrpcHeader& trailer : trailers) list.push_back(Header(trailer.name, trailer.value));
  Submitted(nghttp2_submit_trailer(session_, call.stream_, list.data(), list.size()));
}

void GrpcSession::OfferData(GrpcCall& call) {
  if (!call.has_headers_) SubmitHeaders(call, {});
  if (std::exchange(call.is_deferred_, false))
    Submitted(nghttp2_session_resume_data(session_, call.stream_));
  owner_.OnOutput();
}

}  // namespace tholos::rpc
