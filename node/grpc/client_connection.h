// ClientConnection: one connection of the client port. It begins the calls, and limits a client that has not logged in.
//
// On a node that asks for passwords, a connection is a stranger's until one of its calls has logged in. A stranger gets few calls, small
// windows and a minute's time.
//
// Confined to its shard.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "cql/clients.h"
#include "node/grpc/client_call.h"
#include "rpc/grpc_socket.h"

namespace tholos::node {

class ClientPort;

// A client names the cluster that it means. If the value is empty, the response has the one to send from then on.
inline constexpr std::string_view kClusterHeader = "tholos-cluster-bin";

class ClientConnection final : private rpc::GrpcSocket::Owner {
 public:
  // Takes `fd`. The port deletes the connection when it has closed.
  ClientConnection(ClientPort& port, int shard, int fd, bool is_local_socket);

  // The client is to begin no more calls. The connection ends with its last one.
  void SendAway();
  void Close();

  // These are for its calls.
  base::Loop& loop() const { return loop_; }
  std::atomic<int64_t>& live_calls() const;
  bool is_local_socket() const { return is_local_socket_; }
  bool is_stranger() const { return is_stranger_; }
  int shard() const { return shard_; }
  // For a call that may need a whole core. The first gets this connection's shard, and further ones the next in turn.
  int NextShard();
  void NoteLogin(const Login& login);
  // The same for a call that has logged in by itself. The connection stays unlisted.
  void Trust();
  // The last login of a session that had a kLoginKeyHeader. A proxy may share the connection, so the password alone must not match.
  struct LastingLogin {
    std::string secret;  // the key and the credentials
    std::shared_ptr<const Login> login;
  };
  LastingLogin& lasting_login() { return lasting_login_; }
  void CountRequests(int64_t count) const {
    if (shown_ != nullptr) shown_->CountRequest(count);
  }

 private:
  absl::StatusOr<rpc::GrpcCall*> OnRequest(const rpc::GrpcHeaders& headers) override;
  void OnTick() override;
  void OnClosed(absl::Status why) override;
  absl::Status UseCredentials(std::string_view authorization, std::string_view cluster);
  absl::Duration AgeMax() const;

  ClientPort& port_;
  const int shard_;
  base::Loop& loop_ = base::Loop::Current();
  const bool is_local_socket_;
  bool is_stranger_;
  const std::shared_ptr<rpc::GrpcSocket> socket_;
  const base::Endpoint peer_;
  std::shared_ptr<Credentials> credentials_;  // of the last call
  LastingLogin lasting_login_;
  std::string user_agent_;
  std::shared_ptr<cql::ConnectedClient> shown_;  // from the first login on
  std::string shown_role_;
  absl::Duration age_;
  std::optional<absl::Duration> announced_at_;  // the age at its first GOAWAY
  int next_shard_ = shard_;
};

}  // namespace tholos::node
