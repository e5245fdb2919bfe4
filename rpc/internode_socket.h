// InternodeSocket: a GrpcSocket that carries one call of kInternodeMethod, and lives as long as it.
//
// A silent peer is pinged at the second tick without a byte from it. At the fourth the connection is given up, 6 to 8 seconds after the last
// sign of life. So is a peer whose greeting does not come.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "rpc/frame.h"
#include "rpc/grpc_socket.h"

namespace tholos::rpc {

inline constexpr std::string_view kInternodeMethod = "/tholos.internode.v1.Internode/Stream";

// A message of ours is at most one batch, which exceeds its target by at most one largest body.
inline constexpr size_t kGrpcMessageBytesMax = kMessageBytesMax + (size_t{4} << 20);
// The window carries 80 MB/s on a link of 100 ms.
inline constexpr GrpcLimits kInternodeLimits = {
    .calls_max = 1, .window_bytes = 8 << 20, .frame_bytes_max = 1 << 20};

// Confined to the loop that it was made on, from the constructor to OnClosed. It may be destroyed anywhere.
class InternodeSocket final : private GrpcSocket::Owner {
 public:
  // No event comes inside another, or after OnClosed.
  class Owner {
   public:
    // One whole message of the peer, valid during the call. False: no more are wanted.
    virtual bool OnMessage(std::string_view message) = 0;
    // Once: the peer sends nothing more. OK if it merely said so, and else the status of its trailers, or how the call broke.
    virtual void OnPeerEnded(absl::Status why) = 0;
    // What Write() took is with the kernel, or (false) will never be.
    virtual void OnWritten(bool ok) = 0;
    // Once: the connection is gone. This may destroy the socket.
    virtual void OnClosed(absl::Status why) = 0;

   protected:
    ~Owner() = default;
  };

  // Takes `fd`, which is connected and non-blocking. `owner` lives until OnClosed.
  InternodeSocket(GrpcSession::Side side, int fd, Owner& owner, SocketTls tls);

  // The dialling side first begins the call.
  void Call(const std::string& authority);
  // One at a time. OnWritten() follows, perhaps at once.
  void Write(GrpcMessage message);
  // The dialled side ends the call after what is being written, and closes when the peer has the status.
  void Finish(const absl::Status& status);
  // No message is taken after the one that OnMessage has.
  void Pause() { call_.Pause(); }
  void Resume() { call_.Resume(); }
  // OnClosed follows before this returns, or after the present event.
  void Close(absl::Status why) { socket_->Close(std::move(why)); }

  void set_message_bytes_max(size_t bytes) { call_.set_message_bytes_max(bytes); }
  const GrpcSocket& socket() const { return *socket_; }

 private:
  class OnlyCall final : public GrpcCall {
   public:
    explicit OnlyCall(InternodeSocket& of) : of_(of) {}

   private:
    bool OnMessage(std::string_view message) override;
    void OnPeerEnded(absl::Status why) override { of_.PeerEnded(std::move(why)); }
    void OnMalformed(absl::Status why) override { of_.Close(absl::DataLossError(why.message())); }
    void OnClosed(absl::Status why) override;
    InternodeSocket& of_;
  };

  absl::StatusOr<GrpcCall*> OnRequest(const GrpcHeaders& headers) override;
  bool OnFlushed() override;
  void OnTick() override;
  void OnClosed(absl::Status why) override;
  void PeerEnded(absl::Status why);

  Owner& owner_;
  OnlyCall call_{*this};
  const std::shared_ptr<GrpcSocket> socket_;
  int ticks_ = 0;
  bool called_ = false;
  bool greeted_ = false;  // A message has come.
  bool peer_ended_ = false;
  bool writing_ = false;
};

}  // namespace tholos::rpc
