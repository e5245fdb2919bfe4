// Acceptor: this node's part in decisions (decisions.h): answers kPrepare and kAccept. What it promises
// and accepts is durable before it answers, and passes the replica's gates as every write does.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "replica/decisions.h"
#include "replica/replica.h"
#include "replica/timestamp_source.h"
#include "rpc/transport.h"

namespace tholos::replica {

// Usable from every shard. Lives until the transport has stopped; it has no work of its own.
class Acceptor {
 public:
  struct Deps {
    const base::Clock& clock;
    Replica& replica;
    TimestampSource& timestamps;  // follows the ballots
    Faults faults;
    const ring::ClusterStateHolder& cluster;
  };
  explicit Acceptor(Deps deps) : deps_(deps) {}

  void RegisterWith(rpc::Transport& transport);

  // These serve this node's own proposers. The message must outlive the task.
  base::Task<absl::StatusOr<PrepareAnswer>> Prepare(const PrepareMessage& message, Request request);
  base::Task<absl::StatusOr<AcceptAnswer>> Accept(const AcceptMessage& message, Request request);

 private:
  absl::Status CheckRingUnchanged(const Request& request) const;
  base::Task<absl::StatusOr<std::string>> OnPrepare(rpc::Incoming incoming);
  base::Task<absl::StatusOr<std::string>> OnAccept(rpc::Incoming incoming);

  const Deps deps_;
};

}  // namespace tholos::replica
