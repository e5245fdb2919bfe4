// ReplicaQueues: the queues of one shard's requests at the replicas (replica_queue.h), those of reads
// and of writes apart, and the requests that wait until a replica has room for them.
//
// Who waits for a replica stands in its line, the earliest deadline first, which with equal timeouts
// is first come, first served:
//
//   Admit ──room──> sent ──answered──┐
//     │ none                         │ calls the first of the line, which asks Admit again
//     └──> WaitForRoom <─────────────┘
//           │ no more time left than a replica with a full queue takes, or the replica is silent
//           └──> refused
//
// So clients with so many requests under way as can be answered in time wait, however slow the
// replicas are, and what could not be answered in time is refused before it costs them anything.
#pragma once

#include <array>
#include <memory>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "base/async/event.h"
#include "base/async/holdings.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "coordinator/replica_plan.h"
#include "coordinator/replica_queue.h"
#include "ring/cluster_state.h"

namespace tholos::coordinator {

// Confined to its shard.
class ReplicaQueues {
  struct Line;

 public:
  enum class Kind : uint8_t { kRead, kWrite };

  explicit ReplicaQueues(const base::Clock& clock) : clock_(clock) {}

  // A request that is under way. Its queues outlive it.
  class UnderWay {
   public:
    UnderWay(UnderWay&& o) noexcept
        : owner_(o.owner_),
          kind_(o.kind_),
          line_(std::exchange(o.line_, nullptr)),
          sent_(o.sent_),
          account_(o.account_) {}
    UnderWay& operator=(UnderWay&&) = delete;
    ~UnderWay() {
      if (line_ != nullptr) Lost();
    }
    // OK, or an error that the replica itself gave: it was done with it.
    void Ended(const absl::Status& answer);

   private:
    friend class ReplicaQueues;
    UnderWay(ReplicaQueues* owner, Kind kind, Line* line, base::MonotonicTime sent);
    void Lost();
    ReplicaQueues* owner_;
    Kind kind_;
    Line* line_;
    base::MonotonicTime sent_;              // zero: it is not timed
    std::optional<base::Account> account_;  // if it is counted in Line::under_way
  };
  [[nodiscard]] UnderWay Send(Kind kind, const ring::NodeId& replica);

  // Whether this many answers of each group can be had of replicas with room for a request of this
  // deadline. kOverloaded names the level's need. Targets with room come first then.
  absl::Status Admit(Kind kind, base::Deadline deadline, ReplicaPlan* plan);
  // Whether it is what Admit gave.
  static bool IsRefusal(const absl::Status& status);
  // Whether this replica has room for a request of this deadline.
  bool HasRoom(Kind kind, const ring::NodeId& replica, base::Deadline deadline);
  // After `refusal` by Admit: until there may be room. False: it is too late.
  base::Task<bool> WaitForRoom(absl::Status refusal, base::Deadline deadline);

 private:
  // The requests of one kind at one replica, and those that wait for room there. Each waits for its
  // event; one that was called stays in its place until it goes on.
  struct Line {
    ReplicaQueue queue;
    uint64_t sent = 0;
    base::Holdings under_way;  // the requests that were sent beside many others
    absl::btree_map<std::pair<base::Deadline, uint64_t>, base::Event*> waiting;

    bool HasWaiting(base::Deadline earlier_than) const {
      return !waiting.empty() && waiting.begin()->first.first < earlier_than;
    }
    // Something is not under way any more.
    void CallNext();
  };
  using Replica = std::array<Line, 2>;
  Line& Of(Kind kind, const ring::NodeId& node);
  // Does what may change whether the queue is limited.
  template <typename Function>
  auto Counting(Kind kind, ReplicaQueue& queue, Function&& change);

  const base::Clock& clock_;
  uint64_t next_place_ = 0;
  std::array<int, 2> limited_{};                                          // queues, of each kind
  absl::flat_hash_map<ring::NodeId, std::unique_ptr<Replica>> replicas_;  // never iterated
};

}  // namespace tholos::coordinator
