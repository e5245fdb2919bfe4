// Writer: takes a mutation to all replicas and answers when the level's number has it durably.
//
// What a write meets here, in this order, stands in docs/internals/coordinator.md: Write has the gates for a
// client's mutation by itself, WriteAgain those that every write meets.
#pragma once

#include <map>
#include <memory>

#include "absl/status/status.h"
#include "base/async/run_now.h"
#include "base/async/task.h"
#include "coordinator/coordinator.h"
#include "coordinator/replica_plan.h"
#include "coordinator/shard_context.h"
#include "coordinator/write/forward.h"
#include "coordinator/write/remote_queue.h"
#include "coordinator/write_type.h"
#include "replica/write.h"

namespace tholos::coordinator {

// Confined to its shard.
class Writer {
 public:
  explicit Writer(ShardContext& shard) : shard_(shard) {}

  // Coordinator::Write. After the answer the remaining replicas are still waited for, until the
  // deadline, in the background.
  base::Task<absl::Status> Write(const data::Mutation& mutation, RequestOptions options);
  base::Task<absl::Status> Write(data::EncodedMutation mutation, RequestOptions options);

  // Write of what was accepted before: whatever its timestamp, and however much there is to do.
  base::Task<absl::Status> WriteAgain(replica::WritePtr write, RequestOptions options);

  // A client's mutation, checked. kInvalid; kOverloaded: of its partition are too many.
  absl::StatusOr<replica::WritePtr> Accept(data::EncodedMutation mutation, base::MonotonicTime now);
  // Before a write of this timestamp is sent: no later one of this node will be below it.
  // kOverloaded if that cannot be promised now.
  base::Task<absl::Status> Cover(data::Timestamp timestamp, base::Deadline deadline);
  // A write, and where to. Nothing was sent.
  struct Prepared {
    replica::WritePtr write;
    ReplicaPlan plan;
    base::Semaphore::Units room;  // until no replica is waited for any more
    bool applied_here = false;    // this node's replica has it
  };
  // What is known of a write that is still to be made.
  struct Expected {
    data::TableId table;
    data::Token token = 0;
    size_t bytes = 0;
  };
  // `write` is null. kInvalid, kUnavailable, kOverloaded.
  absl::StatusOr<Prepared> Prepare(const Expected& write, const RequestOptions& options) const;
  absl::StatusOr<Prepared> Prepare(replica::WritePtr write, const RequestOptions& options) const;
  // The rest of Write. The caller is inside the shard's gate, the deadline within its bounds.
  base::Task<absl::Status> Send(Prepared write, WriteType type, RequestOptions options);
  // `options` outlive the task.
  base::Task<absl::Status> SendFor(Prepared write, WriteType type, const RequestOptions& options);
  // The same for the parts of a batch, side by side. Returns the first error.
  base::Task<absl::Status> SendParts(std::vector<Prepared> parts, WriteType type,
                                     const RequestOptions& options);

  CommitFence& commits() { return shard_.commits; }

  // views/write_entries.cc. An error says nothing about the rows. Entries of a view that is gone count as written.
  bool HasViews(const data::TableId& table) const {
    return !shard_.cluster.state.Get()->schema().ViewsOf(table).empty();
  }
  base::Task<absl::Status> WriteEntriesFor(replica::WritePtr write, RequestOptions options);
  // Each has one row. `clock` is as in replica::Write::Of.
  base::Task<absl::Status> WriteEntries(std::vector<data::Mutation> entries, RequestOptions options,
                                        data::Timestamp clock = data::kNoTimestamp);

 private:
  // One write, held by everybody who works on it (request.h).
  struct Request;
  // One that this node's replica alone has to have.
  struct Alone;

  base::Task<absl::Status> Measure(base::Gate::Holder inside, replica::WritePtr write,
                                   RequestOptions options, base::MonotonicTime start,
                                   bool of_client);
  // Both work on what Measure holds. `sent`: this node's replica was given the write already.
  base::Task<absl::Status> Perform(const replica::WritePtr& write, RequestOptions& options,
                                   bool sent);
  base::Task<absl::Status> PerformLater(const replica::WritePtr& write, RequestOptions& options,
                                        bool sent);
  std::shared_ptr<Alone> ApplyAlone(const replica::WritePtr& write, const RequestOptions& options);
  base::RunningNow ApplyAlone(base::Gate::Holder inside, std::shared_ptr<Alone> alone,
                              replica::WritePtr write, replica::Request how);
  absl::StatusOr<ReplicaPlan> Plan(const Expected& write, ConsistencyLevel level) const;
  base::Task<absl::Status> WriteEntry(data::Mutation entry, RequestOptions options,
                                      data::Timestamp clock);

  // send.cc. Null: the node is stopping.
  std::shared_ptr<Request> Begin(Prepared write, const RequestOptions& options);
  void SendAll(const std::shared_ptr<Request>& request);
  // To one that is not this node.
  void SendOver(size_t target, const std::shared_ptr<Request>& request);
  bool Took(const ReplicaPlan::Target& replica, const absl::Status& applied,
            Request& request) const;
  base::Task<void> SendTo(ReplicaPlan::Target replica, std::shared_ptr<Request> request);
  // To this node.
  base::RunningNow ApplyHere(ReplicaPlan::Target replica, std::shared_ptr<Request> request);
  base::Task<void> HintFor(ring::NodeId replica, std::shared_ptr<Request> request);

  // send_remote.cc
  struct RemoteCopy;
  struct Relaying;
  struct Relay {
    base::MonotonicTime silent_until;
    base::MonotonicTime checked_until;
    size_t checks = 0;
  };
  RemoteQueue& QueueTo(ring::DatacenterId datacenter) const;
  // Lists the replicas behind a full queue as dead. kOverloaded: the level needs them, and too many writes wait for them.
  absl::Status SpillRemoteCopies(ReplicaPlan* plan) const;
  void HintForDead(const std::shared_ptr<Request>& request);
  void HintForAll(const std::vector<ring::NodeId>& replicas, bool whole_datacenter,
                  const std::shared_ptr<Request>& request);
  void SendToDatacenter(std::vector<ReplicaPlan::Target> replicas,
                        const std::shared_ptr<Request>& request);
  base::Task<void> SendThroughRelays(std::vector<ReplicaPlan::Target> left,
                                     std::shared_ptr<RemoteCopy> copy);
  base::Task<void> SendToRelay(ReplicaClient::Message message, std::shared_ptr<Relaying> attempt,
                               std::shared_ptr<RemoteCopy> copy);
  // Settles the replica, or adds it to `*again`.
  base::Task<void> AwaitForwarded(const Relaying& attempt, size_t other, RemoteCopy& copy,
                                  std::vector<ReplicaPlan::Target>* again);
  void Settle(const ReplicaPlan::Target& replica, const absl::Status& applied, RemoteCopy& copy);
  bool MayRelay(const ring::NodeId& node) const;
  base::Task<void> CheckRelay(ring::NodeId relay, ring::NodeId neighbour);

  ShardContext& shard_;
  std::map<ring::NodeId, Relay> relays_;
  // A new datacenter renumbers the others, which then share their queues for one timeout.
  mutable std::map<ring::DatacenterId, RemoteQueue> remote_queues_;
};

}  // namespace tholos::coordinator
