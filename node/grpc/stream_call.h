// StreamCall: a call that a coroutine serves. The calls that are not tuned for each microsecond are such.
//
//   Task<absl::Status> Echo(StreamCall& call) {
//     while (auto message = co_await call.Read()) THOLOS_CO_RETURN_IF_ERROR(co_await call.Write(*std::move(message)));
//     co_return absl::OkStatus();
//   }
//
// The call ends with the coroutine's status. Its public functions are for the worker shard (client_call.h).
#pragma once

#include <functional>
#include <list>
#include <optional>
#include <string>

#include "base/async/event.h"
#include "node/grpc/client_call.h"
#include "node/grpc/client_port.h"
#include "node/grpc/status.h"

namespace tholos::node {

class StreamCall;

struct StreamMethod {
  enum class Shard : uint8_t {
    kOfConnection,
    kFirst,
    kNext
  };  // The last is ClientConnection::NextShard.
  std::function<base::Task<absl::Status>(StreamCall&)> serve;
  Shard shard = Shard::kOfConnection;
  bool has_one_request = true;
  bool may_pause_reading = false;  // as in ClientCall::Traits
  bool has_notices = false;        // Its response has a field for v1::Notice.
  rpc::GrpcStatus (*to_status)(const absl::Status&) = ToGrpcStatus;
};

void AddStreamMethod(ClientPort& port, std::string path, StreamMethod method);

class StreamCall final : public ClientCall {
 public:
  // `method` outlives the call.
  StreamCall(const CallStart& start, const StreamMethod& method);

  CallContext& context() const { return context_; }
  const rpc::GrpcHeaders& headers() const { return headers_; }
  void CountRequest() {
    RunOn(home_, [this] { CountRequests(1); });
  }
  // For a call that does not use LogIn(), and has found its credentials valid.
  void Trust();

  // Nothing: the client sends no more, or the reading was stopped.
  base::Task<std::optional<std::string>> Read();
  void StopReading();
  // The request of a call that has one.
  base::Task<absl::StatusOr<std::string>> ReadOnly();
  base::Task<absl::Status> ReadOnly(google::protobuf::Message* request);

  // REQUIRES: written() is set. It is set again when the connection has taken the message, or the call is gone.
  void StartWrite(std::string message);
  base::Event& written() { return written_; }
  base::Task<absl::Status> Write(std::string message);
  // Ends the call without a status.
  void Cancel();

  // `notify` is called once, when the client has gone, unless the coroutine has ended before.
  void WhenGone(std::function<void()> notify);

 private:
  void OnOpened() override;
  bool OnMessage(std::string_view message) override;
  void OnPeerEnded(absl::Status why) override;
  void OnWritable() override;
  void OnProduced() override;
  void OnGone() override;
  base::Task<void> Run(std::shared_ptr<ClientCall> self);

  const StreamMethod& method_;
  const rpc::GrpcHeaders headers_;
  base::Loop& worker_;
  // These belong to the home shard.
  std::optional<std::string> next_response_;  // It waits for a notice to be sent.
  bool sends_response_ = false;
  // These belong to the worker.
  std::list<std::string> inbox_;
  bool reads_ended_ = false;
  bool has_read_ = false;
  base::Event readable_;
  base::Event written_;
  std::function<void()> when_gone_;
};

}  // namespace tholos::node
