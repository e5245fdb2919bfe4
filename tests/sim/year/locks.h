// The clients of the table `locks`, which only conditional writes change and only serial reads
// read. Each key is a register (lock_model.h) that is used until its history is full.
#pragma once

#include <deque>
#include <vector>

#include "tests/sim/year/lock_model.h"
#include "tests/sim/year/world.h"

namespace tholos::sim::year {

class Locks {
 public:
  explicit Locks(World& world) : world_(world) {}

  // One step of a client: a conditional write or a serial read.
  Task<void> Use();
  // Leaves proposals on single replicas of a new key, and then reads it through various quorums.
  Task<void> CutRoundsShort();
  // Answers from now on are not judged for the keys so far: for all of them, or for those at
  // LOCAL_SERIAL.
  void RetireKeys(bool local_only);
  // Reads the keys that have new steps and checks their histories. The clients are paused.
  Task<void> Audit();

 private:
  struct Key {
    Level level = Level::kSerial;
    std::deque<LockStep> steps;
    int64_t last_seen = kFree;
    size_t steps_checked = 0;
    Micros retired = kNever;
  };

  size_t NewKey(Level level);
  int CoordinatorFor(const Key& key);
  Task<absl::Status> Step(size_t key, int n, bool writes, absl::Duration timeout);
  Task<void> CutRoundShort(size_t key, int n, NodeSet promisers, bool writes);
  Task<void> CutFastBallotShort(size_t key, int n, int acceptor);
  Task<void> AuditKey(size_t key);

  World& world_;
  std::deque<Key> keys_;
  std::vector<size_t> hot_;
};

}  // namespace tholos::sim::year
