// A connection to one node, and its errors in words.
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "cli/options.h"
#include "client/login.h"
#include "proto/tholos/v1/admin.grpc.pb.h"
#include "proto/tholos/v1/tholos.grpc.pb.h"

namespace tholos::cli {

class Connection {
 public:
  // Does not connect yet. Ends the command if `host` is neither HOST[:PORT] nor a path.
  explicit Connection(const GlobalOptions& options);

  tholos::v1::Tholos::Stub& cql() { return *cql_; }
  tholos::v1::Admin::Stub& admin() { return *admin_; }
  const std::string& target() const { return target_; }

  // From now on, the node passes the calls on to the one with this host id (proto/admin_relay.h).
  void RelayTo(std::string host_id) { relay_to_ = std::move(host_id); }
  // Gives `context` the request deadline, and the node that a call is relayed to.
  void SetDeadline(grpc::ClientContext* context) const;

  // "UNAVAILABLE: cannot reach 127.0.0.1:9043: ..." or the server's own message.
  std::string Explain(const grpc::Status& status) const;

  // False if the node is in no state for the call, as after a drain. Any other error ends the command.
  bool Supports(const grpc::Status& status) const;

 private:
  absl::Duration timeout_;
  std::string target_;
  std::string relay_to_;
  std::unique_ptr<tholos::v1::Tholos::Stub> cql_;
  std::unique_ptr<tholos::v1::Admin::Stub> admin_;
};

inline bool IsSocket(const std::string& host) { return host.find('/') != std::string::npos; }
// HOST or HOST:PORT with the default port filled in; of the path of a socket what gRPC calls it.
std::string CompleteTarget(const std::string& host);
// As all connections of a command log in. Ends it if a file cannot be read.
client::Login LoginOf(const GlobalOptions& options);

// "UNAVAILABLE", ...
std::string CodeName(int grpc_code);

}  // namespace tholos::cli
