// GrpcSocket: a connected socket on a shard's loop with a GrpcSession over it.
//
// One system call sends what a turn has to say, one receives what has come; nobody else's thread is
// involved. Reads and writes never wait. Where the socket is full the rest waits in a buffer of
// kWireBytes, and messages behind it with their calls.
//
// With TLS (tls/tls.h) the session's bytes are sealed between it and the socket:
//
//   session --Produce--> plain --seal--> wire_ --> socket --> open --Receive--> session
//
// A dialled side that refuses the peer's certificate says so, and waits until the peer has read it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "base/async/loop.h"
#include "base/endpoint.h"
#include "base/real/fd_watch.h"
#include "base/real/real_loop.h"
#include "rpc/grpc_session.h"
#include "rpc/tls/tls.h"

namespace tholos::rpc {

struct SocketTls {
  // Null: none. A dialled socket has TLS if the peer begins with it, a dialling one in any case.
  const TlsContext* context = nullptr;
  std::string host = {};     // of the dialling side: whom the peer's certificate must name
  bool is_required = false;  // of the dialled side: it hangs up on a peer without TLS
};

// Confined to the loop it was made on, from the constructor to Close(); destroyed anywhere.
class GrpcSocket final : public base::FdHandler,
                         private GrpcSession::Owner,
                         public std::enable_shared_from_this<GrpcSocket> {
 public:
  static constexpr absl::Duration kTick = absl::Seconds(2);

  // All on the loop; nothing after OnClosed.
  class Owner {
   public:
    virtual absl::StatusOr<GrpcCall*> OnRequest(const GrpcHeaders& headers) = 0;
    // All that could be produced is with the kernel. True: the owner has sent more.
    virtual bool OnFlushed() { return false; }
    // Every kTick, unless the socket is ending.
    virtual void OnTick() = 0;
    // Once, after that of the calls: the connection is gone.
    virtual void OnClosed(absl::Status why) = 0;

   protected:
    ~Owner() = default;
  };

  // Takes `fd`, which is connected and non-blocking. `owner` lives until OnClosed.
  GrpcSocket(GrpcSession::Side side, GrpcLimits limits, int fd, Owner& owner, SocketTls tls = {});
  ~GrpcSocket();

  GrpcSession& session() { return session_; }
  // Without this, the socket reads as the node's work, and sends each message at once. With it, reading and much output are work of
  // `owner` and come in slices, and the messages of one turn of the loop leave together.
  void WorkFor(base::WorkOwner owner) { work_owner_ = owner; }
  // Sends what was submitted to the session itself.
  void Flush() { OnOutput(); }
  // Reads what is in the socket, without waiting to be told of it.
  void Poll();
  // Closes when the calls have ended and the peer has had time to read their last bytes.
  void End();
  // At once. OnClosed follows: before this returns, or if inside an event, after it.
  void Close(absl::Status why);

  // The ticks since the peer's last byte.
  int silent_ticks() const { return silent_ticks_; }
  // Null: the bytes are plain.
  const TlsSession* tls() const { return tls_.get(); }
  // The peer's address.
  base::Endpoint Peer() const;

  void OnFdReady(base::FdReadiness ready) override;

 private:
  absl::StatusOr<GrpcCall*> OnRequest(const GrpcHeaders& headers) override {
    return owner_.OnRequest(headers);
  }
  void OnOutput() override;
  void OnCallsDue() override;
  bool ShouldYield() override { return work_owner_.has_value() && base::SliceIsOver(); }

  // Does all that can be done now, or only the sending.
  enum class Scope : uint8_t { kAll, kOutput };
  void Turn(Scope scope = Scope::kAll);
  void PostTurn();
  void Read();
  // These return false if reading has to stop for now.
  bool Receive();
  bool Take(std::string_view bytes);
  bool Open();
  bool Feed(std::string_view plain);
  absl::Status Ended(absl::Status why) const;
  // More for the socket, if there is any.
  absl::Status FillWire();
  void Refuse(absl::Status why);
  void Write(Scope scope);
  bool SendWire();
  void OnTick();
  void Break(absl::Status why);
  void Shut();

  Owner& owner_;
  base::RealLoop& loop_;
  int fd_;
  std::unique_ptr<base::FdWatch> watch_;
  GrpcSession session_;
  const bool dialling_;
  const SocketTls tls_options_;
  std::optional<base::WorkOwner> work_owner_;
  std::unique_ptr<TlsSession> tls_;
  bool first_bytes_ = true;  // whether it is TLS is not known yet
  bool refusing_ = false;    // until the peer has read why
  base::Timer tick_;
  int silent_ticks_ = 0;
  int ending_ticks_ = 0;

  bool busy_ = false;    // in Turn()
  bool broken_ = false;  // to be closed when Turn() ends
  absl::Status why_;
  bool readable_ = true;     // the socket may have more
  bool openable_ = false;    // TLS may have more
  bool peer_ended_ = false;  // its end is in the socket
  std::string unread_;       // what the session has left when it yielded
  bool calls_due_ = false;
  bool turn_posted_ = false;
  bool output_posted_ = false;
  bool write_blocked_ = false;
  bool ending_ = false;
  bool shut_ = false;  // all was sent that ever will be
  std::string wire_;
  size_t wire_sent_ = 0;
};

}  // namespace tholos::rpc
