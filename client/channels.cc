#include "client/channels.h"

#include <grpcpp/channel.h>

#include <utility>

namespace tholos::client {

namespace pb = ::tholos::v1;

namespace {

constexpr int kMessageBytesMax = 256 << 20;

}  // namespace

bool Channels::Link::is_connected() const {
  return channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
}

Channels::Link Channels::OpenLink(const std::string& address, absl::Duration first_pause) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(kMessageBytesMax);
  arguments.SetMaxSendMessageSize(kMessageBytesMax);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // Calls are tried again here, where it is known what may be.
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  // The first one is how long a connection may take to be made, which each call limits by itself.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 600'000);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS,
                   static_cast<int>(absl::ToInt64Milliseconds(first_pause)));
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 1000);
  // A node that froze, or a network that lost the way back, sends no end of the connection.
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 5'000);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  const std::shared_ptr<grpc::Channel> channel = OpenChannel(address, arguments, login_);
  return {Keep(channel), channel.get()};
}

std::shared_ptr<pb::Tholos::Stub> Channels::Keep(const std::shared_ptr<grpc::Channel>& channel) {
  std::unique_ptr<Stub> stub = pb::Tholos::NewStub(channel);
  {
    std::lock_guard lock(yard_->mutex);
    ++yard_->out;
  }
  return std::shared_ptr<Stub>(stub.release(), [yard = yard_](Stub* used) {
    std::lock_guard lock(yard->mutex);
    yard->back.emplace_back(used);
    --yard->out;
    yard->changed.notify_all();
  });
}

void Channels::Bury() {
  std::vector<std::unique_ptr<Stub>> back;
  {
    std::lock_guard lock(yard_->mutex);
    back.swap(yard_->back);
  }
}

void Channels::Close() {
  std::unique_lock lock(yard_->mutex);
  yard_->changed.wait(lock, [this] { return yard_->out == 0; });
  lock.unlock();
  Bury();
}

}  // namespace tholos::client
