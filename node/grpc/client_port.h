// ClientPort: the listening sockets of the gRPC server, its connections and its methods.
//
// Shard 0 accepts, and gives each connection to the shard that has the fewest. That shard does all its reading, TLS, HTTP/2 and writing
// (rpc/grpc_socket.h).
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "node/grpc/client_connection.h"
#include "rpc/grpc_address.h"

namespace tholos::node {

class ClientPort {
 public:
  using Method = std::function<std::shared_ptr<ClientCall>(const CallStart&)>;
  // The local socket has no TLS. It is for the operator, who may use descriptors that clients may not.
  enum class Kind : uint8_t { kTcp, kLocal };

  // The functions down to Stop block or precede Listen, so they must not run on a loop. `tls` may be null.
  ClientPort(CallContext& context, const rpc::TlsContext* tls);
  // `path` is "/SERVICE/METHOD".
  void Add(std::string path, Method method);
  // Takes the sockets.
  void Listen(std::vector<int> sockets, Kind kind);
  // Sends the clients away, closes what is open after `last_answers`, and returns when no call is left.
  void Stop(absl::Duration last_answers);
  // From any thread.
  bool HasTcpConnection() const { return tcp_connections_.load(std::memory_order_relaxed) > 0; }

  // These are for the connections.
  CallContext& context() const { return context_; }
  const rpc::TlsContext* tls() const { return tls_; }
  const Method* Find(std::string_view path) const;
  std::atomic<int64_t>& live_calls(int shard) { return shards_[shard].live_calls; }
  void Remove(ClientConnection& connection);

 private:
  struct alignas(64) Shard {
    absl::flat_hash_map<const void*, std::unique_ptr<ClientConnection>> connections;
    std::atomic<int> assigned = 0;  // also those that are on their way to the shard
    std::atomic<int64_t> live_calls = 0;
  };

  // Runs `work` on the shard, and waits for it.
  void RunOnShard(int shard, std::function<void()> work);
  void ForEachConnection(void (ClientConnection::*work)());
  void Accept(int fd, Kind kind);

  CallContext& context_;
  const rpc::TlsContext* const tls_;
  absl::flat_hash_map<std::string, Method> methods_;
  std::vector<Shard> shards_;
  std::atomic<int> tcp_connections_ = 0;
  std::vector<std::unique_ptr<rpc::Listener>> listeners_;  // on shard 0
  int last_shard_ = 0;                                     // likewise
};

}  // namespace tholos::node
