// GrpcSession: the gRPC calls of one HTTP/2 connection, without the socket. Bytes go in and come
// out; nothing else is touched, so tests and the fuzzer drive it alone.
//
//   bytes of the peer --> Receive() --> the events of the calls (grpc_call.h)
//   their messages and statuses, Ping() --> Produce() --> bytes for the peer
//
// HTTP/2 itself (frames, header compression, flow control, settings, pings) is nghttp2's. Any gRPC
// peer can be on the other side, and it may be hostile (http2_guard.h).
//
// Confined to one thread. Produce(), Receive(), RunDueCalls() and CloseCalls() are not called from
// events; everything else may be.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "rpc/grpc_call.h"
#include "rpc/grpc_headers.h"
#include "rpc/http2_guard.h"

struct nghttp2_session;

namespace tholos::rpc {

// What the peer is told that it may send.
struct GrpcLimits {
  uint32_t calls_max = 0;    // open at a time
  int32_t window_bytes = 0;  // of each call
  uint32_t frame_bytes_max = 16 << 10;
};

class GrpcSession {
 public:
  enum class Side : uint8_t { kDialling, kDialled };

  static constexpr uint32_t kHeaderBytesMax = 16 << 10;

  class Owner {
   public:
    // The peer begins a call. The result lives until its OnClosed; an error is the call's status.
    virtual absl::StatusOr<GrpcCall*> OnRequest(const GrpcHeaders& headers) = 0;
    // Produce() has something to do.
    virtual void OnOutput() {}
    // RunDueCalls() has.
    virtual void OnCallsDue() {}
    // Receive() is to return early.
    virtual bool ShouldYield() { return false; }

   protected:
    ~Owner() = default;
  };

  GrpcSession(Side side, GrpcLimits limits, Owner& owner);
  // Closes the calls.
  ~GrpcSession();
  GrpcSession(const GrpcSession&) = delete;

  // The dialling side begins a call. `authority` is whom it dialled.
  void Call(GrpcCall& call, std::string_view path, std::string_view authority);
  // The open calls, in no order. Only the four functions above can remove one.
  std::span<GrpcCall* const> calls() const { return calls_; }
  void SetLimits(GrpcLimits limits);
  void Ping();
  // The two steps of a graceful end: the peer is to begin no more calls, and later ones are refused.
  void AnnounceGoAway();
  void GoAway();
  // The owner calls this every few seconds.
  void RenewAllowance() { guard_.Renew(); }

  // Resumes and resets the calls that asked for it.
  void RunDueCalls();
  void CloseCalls(const absl::Status& why);

  // Everything below breaks the connection where it fails.
  // Removes what it has taken from `*bytes`. That is all, unless it is interrupted().
  absl::Status Receive(std::string_view* bytes);
  // Receive() has yielded, and must be called again, even without bytes.
  bool interrupted() const { return interrupted_; }
  // Appends what is to be sent, until there are `target` bytes or nothing is left; may exceed it by
  // a frame.
  absl::Status Produce(std::string* wire, size_t target);
  // The peer's preface has come.
  bool established() const { return established_; }
  // Nothing will be sent or received any more.
  bool over() const;

 private:
  friend class GrpcCall;
  struct Callbacks;

  GrpcCall* Find(int32_t stream) const;
  void Attach(GrpcCall& call, int32_t stream);
  void Close(GrpcCall& call, absl::Status why);
  void OnRequest(int32_t stream, bool ends);
  void OnResponse(GrpcCall& call, bool first, bool ends);

  // For the calls.
  void SubmitHeaders(GrpcCall& call, std::span<const GrpcHeader> metadata);
  void SubmitTrailers(GrpcCall& call);
  void SubmitStatusAlone(int32_t stream, const GrpcStatus& status);
  void OfferData(GrpcCall& call);
  void SetWindow(GrpcCall& call, int32_t bytes);
  void MakeDue(GrpcCall& call);

  const Side side_;
  Owner& owner_;
  nghttp2_session* session_ = nullptr;
  GrpcHeaders headers_;
  std::vector<GrpcCall*> calls_;
  std::vector<int32_t> due_;  // streams
  Http2Guard guard_{side_ == Side::kDialled};
  size_t queued_frames_max_ = 0;
  uint32_t chunks_ = 0;
  bool established_ = false;
  bool interrupted_ = false;
  // These are set during Produce().
  std::string* wire_ = nullptr;
  size_t wire_target_ = 0;
  GrpcCall* producing_ = nullptr;
};

}  // namespace tholos::rpc
