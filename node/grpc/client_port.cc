#include "node/grpc/client_port.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "base/async/scheduler.h"
#include "base/real/block_on.h"
#include "node/descriptors.h"

namespace tholos::node {
namespace {

base::Task<void> RunFunction(std::function<void()> work) { co_return work(); }

}  // namespace

ClientPort::ClientPort(CallContext& context, const rpc::TlsContext* tls)
    : context_(context), tls_(tls), shards_(context.shard_count()) {}

void ClientPort::Add(std::string path, Method method) {
  THOLOS_CHECK(methods_.emplace(std::move(path), std::move(method)).second);
}

const ClientPort::Method* ClientPort::Find(std::string_view path) const {
  const auto found = methods_.find(base::ToAbsl(path));
  return found == methods_.end() ? nullptr : &found->second;
}

void ClientPort::RunOnShard(int shard, std::function<void()> work) {
  base::BlockOn(context_.shard(shard), RunFunction(std::move(work)));
}

void ClientPort::Listen(std::vector<int> sockets, Kind kind) {
  RunOnShard(0, [&] {
    for (const int socket : sockets) {
      listeners_.push_back(std::make_unique<rpc::Listener>(
          socket, [this, kind](int fd) { Accept(fd, kind); },
          /*reserve_parts=*/0));
    }
  });
}

void ClientPort::Accept(int fd, Kind kind) {
  const int on = 1;
  if (kind == Kind::kTcp) {
    if (IsReservedDescriptor(fd)) {
      context_.failures().NoteRefusedConnection();
      close(fd);
      return;
    }
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    ++tcp_connections_;
  }
  const int count = context_.shard_count();
  int shard = (last_shard_ + 1) % count;
  for (int each = 0; each < count; ++each)
    if (shards_[each].assigned < shards_[shard].assigned) shard = each;
  last_shard_ = shard;
  ++shards_[shard].assigned;
  context_.shard(shard).Post([this, shard, fd, kind] {
    auto connection = std::make_unique<ClientConnection>(*this, shard, fd, kind == Kind::kLocal);
    const void* const key = connection.get();
    shards_[shard].connections.emplace(key, std::move(connection));
  });
}

void ClientPort::Remove(ClientConnection& connection) {
  Shard& shard = shards_[connection.shard()];
  if (!connection.is_local_socket()) --tcp_connections_;
  --shard.assigned;
  THOLOS_CHECK(shard.connections.erase(&connection) == 1);
}

void ClientPort::ForEachConnection(void (ClientConnection::*work)()) {
  for (int shard = 0; shard < context_.shard_count(); ++shard) {
    RunOnShard(shard, [&] {
      std::vector<ClientConnection*> all;
      for (const auto& [key, connection] : shards_[shard].connections)
        all.push_back(connection.get());
      for (ClientConnection* const connection : all) (connection->*work)();
    });
  }
}

void ClientPort::Stop(absl::Duration last_answers) {
  const auto await = [this](absl::Time until, auto is_done) {
    while (!std::ranges::all_of(shards_, is_done) && absl::Now() < until)
      absl::SleepFor(absl::Milliseconds(2));
  };
  const auto has_no_connection = [](const Shard& shard) { return shard.assigned == 0; };
  RunOnShard(0, [this] { listeners_.clear(); });
  ForEachConnection(&ClientConnection::SendAway);
  await(absl::Now() + last_answers, has_no_connection);
  while (!std::ranges::all_of(shards_, has_no_connection))
    ForEachConnection(&ClientConnection::Close);
  await(absl::InfiniteFuture(), [](const Shard& shard) { return shard.live_calls == 0; });
  // The piece of work that has dropped the last call may still be running.
  for (int shard = 0; shard < context_.shard_count(); ++shard)
    base::BlockOn(context_.shard(shard), base::AwaitQueuedWork());
}

}  // namespace tholos::node
