// GrpcCall: one call of a GrpcSession, which is one HTTP/2 stream. Its user derives from it.
//
//   OnOpened ──> OnMessage ... OnPeerEnded ──> OnClosed     Each but the last may be left out.
//                Send ... Finish
//
// The peer's window opens as messages are taken, so a paused call holds at most one window. No function of this class calls an event of
// the same call before it returns, unless the session's owner produces at once. Outside a session they all do nothing.
//
// Confined to the session's thread.
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "rpc/grpc_headers.h"
#include "rpc/grpc_wire.h"

namespace tholos::rpc {

class GrpcSession;

class GrpcCall {
 public:
  GrpcCall(const GrpcCall&) = delete;
  GrpcCall& operator=(const GrpcCall&) = delete;

  bool is_open() const { return session_ != nullptr; }

  // The dialled side sends its headers now, instead of with the first message. At most once.
  void SendHeaders(std::span<const GrpcHeader> metadata);
  // REQUIRES: idle().
  void Send(GrpcMessage message);
  // Asks for OnWritable, so that the message can grow until the connection takes it.
  void WantToSend();
  // All that was sent has been produced.
  bool idle() const { return unsent_ == 0; }
  // The dialled side ends the call, after what is being sent. It takes no further message.
  void Finish(GrpcStatus status);
  bool is_finishing() const { return finishing_; }
  // Ends the call without a status, and drops what is being sent.
  void Reset();

  // No message is taken after the present one.
  void Pause() { paused_ = true; }
  void Resume();
  // How far the peer may send ahead in this call, instead of the session's limit.
  void SetWindow(int32_t bytes);
  // Further messages are dropped.
  void RefuseInput() { unwanted_ = true; }
  bool takes_input() const { return !unwanted_ && !peer_ended_; }
  // The size of the largest message that is taken, also after decompression.
  void set_message_bytes_max(size_t bytes) { message_bytes_max_ = bytes; }

  // Whether bytes wait for the peer to take them, and whether the peer owes the rest of a message.
  bool awaits_reader() const { return unsent_ > 0 || wants_to_send_; }
  bool awaits_writer() const { return prefix_size_ > 0 && !paused_; }
  // These wrap around.
  uint32_t bytes_produced() const { return bytes_produced_; }
  uint32_t bytes_received() const { return bytes_received_; }

 protected:
  GrpcCall();
  ~GrpcCall();

  virtual void OnOpened() {}
  // One whole message, valid during the call. False: no more are wanted.
  virtual bool OnMessage(std::string_view message) = 0;
  // Within OnMessage: its message, without a copy if that is possible. The view is invalid afterwards.
  std::string KeepMessage(std::string_view message);
  // The memory of unfinished and waiting messages has changed. It is 0 again before OnClosed.
  virtual void OnBuffered(size_t /*bytes*/) {}
  // Another kBulkBytes have come.
  static constexpr uint32_t kBulkBytes = 128 << 10;
  virtual void OnBulk() {}
  // The peer sends nothing more. OK if it merely said so, and else the status of its trailers.
  virtual void OnPeerEnded(absl::Status why) = 0;
  // A message cannot be taken, and no later one will be.
  virtual void OnMalformed(absl::Status why) = 0;
  // The message is in the connection's buffer.
  virtual void OnProduced() {}
  // The call is idle, and the connection would take a message now.
  virtual void OnWritable() {}
  // The last event, in which the call may be deleted. OK if its status was produced.
  virtual void OnClosed(absl::Status why) = 0;

 private:
  friend class GrpcSession;
  class Inflater;
  enum class Encoding : uint8_t { kIdentity, kZlib, kUnknown };

  // Input. The first two return how many bytes they have consumed.
  size_t Receive(std::string_view bytes);
  size_t TakeHeld();
  void Hold(std::string_view bytes);
  void ReceiveEnd(absl::Status why);
  size_t Take(std::string_view bytes);
  bool BeginMessage();
  size_t Inflate(std::string_view bytes);
  void Reserve(size_t more, size_t bytes_max);
  void Deliver(std::string_view message);
  void Refuse(absl::Status why);
  void DropInput();
  void ReportBuffered();
  // Appends the next bytes of `out_`.
  void Produce(size_t bytes, std::string* wire);

  GrpcSession* session_ = nullptr;
  int32_t stream_ = 0;
  uint32_t index_ = 0;  // among the session's calls
  uint32_t bytes_received_ = 0;
  uint32_t bytes_produced_ = 0;

  size_t message_bytes_max_ = 0;
  Encoding encoding_ = Encoding::kIdentity;
  bool paused_ = false;
  bool unwanted_ = false;
  bool peer_ended_ = false;
  bool end_is_held_ = false;
  bool is_due_ = false;  // The session is to resume or close it.
  bool is_reset_ = false;
  uint8_t prefix_size_ = 0;
  std::array<char, kGrpcPrefixBytes> prefix_ = {};
  size_t missing_ = 0;   // of the present message, as it is on the wire
  std::string partial_;  // its beginning
  std::unique_ptr<Inflater> inflater_;
  std::list<std::string> held_;  // It came while the call was paused.
  size_t held_bytes_ = 0;        // of memory
  size_t reported_ = 0;

  GrpcMessage out_;
  size_t unsent_ = 0;  // its last bytes
  bool has_headers_ = false;
  bool is_deferred_ = false;  // nghttp2 waits to be told of data.
  bool wants_to_send_ = false;
  bool finishing_ = false;
  bool finished_ = false;
  std::unique_ptr<GrpcStatus> failure_;  // Null: the status is OK.
};

}  // namespace tholos::rpc
