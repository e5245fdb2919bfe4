// Acceptor: this node's part in decisions (decisions.h): answers kPrepare and kAccept. What it promises
// and accepts is durable before it answers, and passes the replica's gates as every write does.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "replica/decisions.h"
#include "replica/promise_check.h"
#include "replica/read_holds.h"
#include "replica/replica.h"
#include "replica/timestamp_source.h"
#include "rpc/transport.h"

namespace tholos::replica {

struct PrepareAcceptMessage;

// Usable from every shard. Lives until the transport has stopped; it has no work of its own.
class Acceptor {
 public:
  struct Deps {
    const base::Clock& clock;
    Replica& replica;
    TimestampSource& timestamps;  // follows the ballots
    base::SeededBugs faults;
    const ring::ClusterStateHolder& cluster;
  };
  explicit Acceptor(Deps deps) : deps_(deps) {}

  void RegisterWith(rpc::Transport& transport);

  // These serve this node's own proposers. The message must outlive the task.
  base::Task<absl::StatusOr<PrepareAnswer>> Prepare(const PrepareMessage& message, Request request);
  base::Task<absl::StatusOr<AcceptAnswer>> Accept(const AcceptMessage& message, Request request);
  // Accepts the proposal if the Paxos state and the rows are as expected, and writes nothing otherwise.
  base::Task<absl::StatusOr<AcceptAnswer>> PrepareAccept(const PrepareAcceptMessage& message,
                                                         Request request);

  // What Prepare would report, without a promise. The message's ballot is not used.
  base::Task<absl::StatusOr<PrepareAnswer>> Peek(const PrepareMessage& message, Request request);
  enum class Grant : uint8_t { kPromise, kAccept };
  // Promises the ballot, or accepts the proposal, if the Paxos state is still as expected. The caller has
  // checked the rows.
  base::Task<absl::StatusOr<AcceptAnswer>> GrantIfUnchanged(const PrepareAcceptMessage& message,
                                                            Grant grant, Request request);

  base::Task<absl::StatusOr<AcceptAnswer>> Hold(HoldMessage message);

 private:
  // Paxos state expires only when this node's clock and the ballot agree that it has. So it is read by the earlier
  // of the two, and written by the later.
  int64_t ReadingSeconds(const Ballot& ballot) const;
  int64_t WritingSeconds(const Ballot& ballot) const;
  absl::Status CheckRingUnchanged(const Request& request) const;
  base::Task<absl::StatusOr<std::string>> OnPrepare(rpc::Incoming incoming);
  base::Task<absl::StatusOr<std::string>> OnAccept(rpc::Incoming incoming);
  base::Task<absl::StatusOr<std::string>> OnPrepareAccept(rpc::Incoming incoming);
  base::Task<absl::StatusOr<std::string>> OnHold(rpc::Incoming incoming);

  const Deps deps_;
  ReadHolds holds_;
  PromiseCheck promises_{deps_.clock, deps_.cluster};
};

}  // namespace tholos::replica
