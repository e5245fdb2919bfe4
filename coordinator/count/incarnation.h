// CounterIncarnation: the identity under which this node counts.
//
// A leader continues a shard from what its own replica has. That is right only if the replica has
// lost nothing since the shard began, and no file can prove it: the data directory may be an old
// copy. So the identity is random, lives in memory alone, and is replaced whenever data may be gone:
//
//   the process starts          the commit log may have been cut, or the disk restored
//   the ring changes            the node may have dropped a range and streamed it back
//   the wall clock jumps ahead  the machine may have been resumed from a snapshot with its memory
//   a cut is announced          shards born at or before it are going to be folded (cuts.h)
//
// An identity's birth is above the largest cut that the node knows.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "base/async/task.h"
#include "base/clock.h"
#include "base/clock_jumps.h"
#include "base/mutex.h"
#include "base/random.h"
#include "base/seeded_bugs.h"
#include "coordinator/count/increments.h"
#include "replica/own_table.h"
#include "ring/cluster_state.h"
#include "storage/engine.h"

namespace tholos::coordinator {

// A node has one. It is usable from every shard.
class CounterIncarnation {
 public:
  struct Deps {
    const base::Clock& clock;
    storage::Engine& engine;  // keeps the cut in system_local.clock
    ring::NodeId self;
    const base::SeededBugs& faults;
  };
  CounterIncarnation(const Deps& deps, base::RandomStream random);

  // Reads the cut of earlier runs. A damaged one is no error, because the peers know it too.
  base::Task<absl::Status> Load();

  // A leader holds the lease until its own replica has the increment.
  using Lease = std::shared_ptr<const ShardOwner>;
  // `ring_epoch` is ring::Transition::epoch of the state that makes this node a replica.
  Lease Acquire(uint64_t ring_epoch);
  // Paxos orders the increments with a request id, so all nodes share one owner for each cut and each Paxos instance
  // (replica::DecisionPlace::datacenter).
  ShardOwner OwnerOfRequestIds(uint64_t instance) const;

  // Returns the largest cut that this node knows, or 0.
  data::Timestamp cut() const;
  // Ends the identity if it was born at or before `cut`. That takes effect at once; OK means that
  // the cut is also durable.
  base::Task<absl::Status> RaiseCut(data::Timestamp cut, base::Deadline deadline);
  // Returns true while a lease is held on an identity that was born at or before `cut`.
  bool IsCountingUpTo(data::Timestamp cut);

  // The cut on disk may be outdated. This says whether peers have confirmed it since the start, and
  // since the last jump of the clock.
  bool IsCutConfirmed();
  void ConfirmCut();

 private:
  void CheckClock() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Retire() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Deps deps_;
  replica::OwnTable table_;
  std::atomic<data::Timestamp> stored_cut_ = 0;  // at least this is on disk

  mutable base::Mutex mutex_;
  base::RandomStream random_ ABSL_GUARDED_BY(mutex_);
  Lease current_ ABSL_GUARDED_BY(mutex_);  // null until it is needed
  // Only those with rounds in progress are kept.
  std::vector<std::weak_ptr<const ShardOwner>> retired_ ABSL_GUARDED_BY(mutex_);
  uint64_t ring_epoch_ ABSL_GUARDED_BY(mutex_) = 0;
  data::Timestamp cut_ ABSL_GUARDED_BY(mutex_) = 0;
  bool cut_confirmed_ ABSL_GUARDED_BY(mutex_) = false;
  base::ClockJumps jumps_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::coordinator
