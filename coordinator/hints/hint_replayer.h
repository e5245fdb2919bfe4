// HintReplayer: delivers a shard's hints to nodes that are back, in order, a few at a time, at a
// rate that is bounded over all shards.
//
// A hint may be delivered twice (after a restart, or when an answer was lost): applying it twice
// changes nothing.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <set>
#include <span>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/job_runner.h"
#include "coordinator/hints/hint_store.h"
#include "coordinator/replica_client.h"
#include "coordinator/transfer/transfer_client.h"
#include "coordinator/truncations.h"
#include "gossip/liveness.h"
#include "replica/bulk_traffic.h"

namespace tholos::coordinator {

// Confined to its shard. Stopped before the store.
class HintReplayer {
 public:
  struct Deps {
    const base::Clock& clock;
    base::Log& log;
    HintStore& store;
    const ReplicaClient& replicas;
    const ring::ClusterStateHolder& cluster;
    const gossip::LivenessView& liveness;
    const Truncations& truncations;
    ring::NodeId self;           // counts as alive
    std::function<bool()> busy;  // the shard has a lot of requests in progress
    const TransferClient& transfer;
    // To all replicas that a write has now: where its target is none any more.
    std::function<base::Task<absl::Status>(replica::WritePtr, RequestOptions)> write_again;
    replica::BulkTraffic& traffic;
    base::Loop& first_shard;
    const base::SeededBugs& faults = base::kNoSeededBugs;
    // Writer::WriteEntriesFor.
    std::function<base::Task<absl::Status>(replica::WritePtr, RequestOptions)> write_entries =
        nullptr;
  };
  HintReplayer(Deps deps, base::Metrics& metrics)
      : deps_(std::move(deps)), jobs_(metrics, deps_.log) {}

  void Start();
  base::Task<void> Stop();

 private:
  void VisitAll();
  base::Task<absl::Status> Visit(ring::NodeId target);
  bool HasLeft(const ring::NodeId& target) const;
  // The target is alive, or its hints have another place to go.
  bool CanReplay(const ring::NodeId& target) const;
  // Until nothing is left, the node fails, or Stop.
  base::Task<absl::Status> Replay(HintLog* log);
  base::Task<absl::Status> WriteEntriesFor(const std::vector<Hint>& hints);
  // Lets requests go first.
  base::Task<void> Yield();
  // After `bytes` were sent: the rates, of the node and of all.
  base::Task<void> Pace(HintLog* log, uint64_t bytes);
  // `*delivered`: so many from the first on.
  base::Task<absl::Status> DeliverAll(ring::NodeId target, const std::vector<Hint>& hints,
                                      size_t* delivered, bool* put_back);
  // A hint of a table that the node does not know (yet) goes to the end of its file, so that the
  // others are not kept waiting: `*put_back`.
  base::Task<absl::Status> Deliver(ring::NodeId target, const Hint& hint, bool* put_back);
  // What is to be delivered of the hint. Null: nothing, which is counted and noted.
  replica::WritePtr ToDeliver(const ring::NodeId& target, const Hint& hint) const;
  base::Task<absl::Status> Send(ring::NodeId target, replica::WritePtr write,
                                int64_t created_micros);
  base::Task<absl::Status> SendToPresentReplicas(replica::WritePtr write, int64_t created_micros);
  // Acts on the target's response. OK: the hint is done with.
  base::Task<absl::Status> Finish(ring::NodeId target, replica::WritePtr write,
                                  int64_t created_micros, absl::Status applied, bool* put_back);
  bool IsAlive(const ring::NodeId& node) const;

  // remote_hints.cc
  struct Message;
  using Outcomes = std::map<ring::NodeId, absl::Status>;
  // Returns the live nodes through which a target in another datacenter gets its hints.
  std::vector<ring::NodeId> RelaysTo(const ring::NodeId& target) const;
  bool AwaitsLateNodes(const ring::NodeId& target);
  base::Task<absl::Status> DeliverRemotely(ring::NodeId target, std::span<const Hint> hints,
                                           size_t* delivered, bool* put_back);
  base::Task<void> DeliverMessage(Message* message, absl::Status* status, bool* put_back);
  base::Task<absl::Status> FinishRemote(ring::NodeId target, replica::WritePtr write,
                                        int64_t created_micros, Outcomes outcomes, bool* put_back);

  const Deps deps_;
  std::atomic<bool> stop_flag_ = false;
  size_t relay_turn_ = 0;
  std::map<ring::NodeId, base::MonotonicTime> last_down_;  // of datacenters
  base::JobRunner jobs_;
  std::set<ring::NodeId> visited_;  // Each of these has a job.
};

}  // namespace tholos::coordinator
