#include "node/grpc/stream_call.h"
#include "node/grpc/request_size.h"

#include <utility>

#include "base/async/scope.h"
#include "base/status_macros.h"

namespace tholos::node {
namespace {

base::Loop& WorkerOf(const CallStart& start, StreamMethod::Shard shard) {
  if (shard == StreamMethod::Shard::kOfConnection) return start.connection.loop();
  return start.context.shard(shard == StreamMethod::Shard::kFirst ? 0
                                                                  : start.connection.NextShard());
}

}  // namespace

void AddStreamMethod(ClientPort& port, std::string path, StreamMethod method) {
  port.Add(std::move(path), [method = std::move(method)](const CallStart& start) {
    return std::make_shared<StreamCall>(start, method);
  });
}

StreamCall::StreamCall(const CallStart& start, const StreamMethod& method)
    : ClientCall(start),
      method_(method),
      headers_(start.headers),
      worker_(WorkerOf(start, method.shard)) {
  traits_ = {.awaits_request = method.has_one_request,
             .may_pause_reading = method.may_pause_reading};
  written_.Set();
}

// The work is the node's until the method says whose it is.
void StreamCall::OnOpened() {
  if (method_.has_notices) StartNotices();
  const base::OwnerScope scope({});
  base::SpawnDetached(worker_, Run(shared_from_this()));
}

base::Task<void> StreamCall::Run(std::shared_ptr<ClientCall> /*self*/) {
  const absl::Status status = co_await method_.serve(*this);
  when_gone_ = nullptr;
  RunOn(home_, [this, converted = method_.to_status(status)]() mutable {
    SendMetadata();
    Finish(std::move(converted));
  });
}

void StreamCall::Trust() {
  RunOn(home_, [this] {
    if (connection() != nullptr) connection()->Trust();
  });
}

bool StreamCall::OnMessage(std::string_view message) {
  traits_.awaits_request = false;
  if (!method_.has_one_request) Pause();
  RunOn(worker_, [this, kept = KeepMessage(message)]() mutable {
    inbox_.push_back(std::move(kept));
    readable_.Pulse();
  });
  return !method_.has_one_request;
}

void StreamCall::OnPeerEnded(absl::Status /*why*/) {
  RunOn(worker_, [this] { StopReading(); });
}

void StreamCall::StopReading() {
  reads_ended_ = true;
  readable_.Pulse();
}

base::Task<std::optional<std::string>> StreamCall::Read() {
  if (inbox_.empty() && has_read_) RunOn(home_, [this] { Resume(); });
  while (inbox_.empty() && !reads_ended_) co_await readable_.Wait();
  if (inbox_.empty()) co_return std::nullopt;
  has_read_ = true;
  std::string message = std::move(inbox_.front());
  inbox_.pop_front();
  co_return message;
}

base::Task<absl::StatusOr<std::string>> StreamCall::ReadOnly() {
  std::optional<std::string> message = co_await Read();
  if (!message.has_value()) co_return base::InvalidRequest("the call has no request");
  co_return *std::move(message);
}

base::Task<absl::Status> StreamCall::ReadOnly(google::protobuf::Message* request) {
  THOLOS_CO_ASSIGN_OR_RETURN(const std::string message, co_await ReadOnly());
  co_return ParseRequest(message, request);
}

void StreamCall::StartWrite(std::string message) {
  THOLOS_CHECK(written_.is_set());
  if (is_gone()) return;
  written_.Reset();
  RunOn(home_, [this, message = std::move(message)]() mutable {
    HoldForStranger(message.size());
    SendMetadata();
    next_response_ = std::move(message);
    idle() ? OnWritable() : WantToSend();
  });
}

void StreamCall::OnWritable() {
  if (!next_response_.has_value()) return;
  sends_response_ = true;
  Respond(*std::exchange(next_response_, std::nullopt));
}

base::Task<absl::Status> StreamCall::Write(std::string message) {
  StartWrite(std::move(message));
  co_await written_.Wait();
  co_return is_gone() ? absl::CancelledError("the client has gone") : absl::OkStatus();
}

void StreamCall::OnProduced() {
  if (!std::exchange(sends_response_, false)) return;
  HoldForStranger(0);
  if (!is_finishing()) RunOn(worker_, [this] { written_.Set(); });
}

void StreamCall::Cancel() {
  RunOn(home_, [this] { Reset(); });
}

void StreamCall::WhenGone(std::function<void()> notify) {
  if (is_gone()) return notify();
  when_gone_ = std::move(notify);
}

void StreamCall::OnGone() {
  RunOn(worker_, [this] {
    StopReading();
    written_.Set();
    if (when_gone_ != nullptr) std::exchange(when_gone_, nullptr)();
  });
}

}  // namespace tholos::node
