// Remembers the partitions that requests have lately competed for, and names the one proposer that should get their statements.
//
// It is a hint and no lease. If two nodes disagree, their ballots compete as they would without it.
#pragma once

#include <array>
#include <atomic>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "base/executor.h"
#include "coordinator/cluster_view.h"

namespace tholos::coordinator {

// Thread-safe, so that a node's shards learn from each other. A race loses a note at worst.
class PopularPartitions {
 public:
  PopularPartitions(const base::Clock& clock, const base::Executor& executor)
      : clock_(clock), executor_(executor) {}

  // Another proposer has outbid this node, or is at work there. That counts for a second and `longer`.
  void NoteConflict(data::Token token, absl::Duration longer = {});
  // A request waits behind another one of its shard.
  void NoteQueue(data::Token token) { Warm(token); }
  // The node has not answered a statement, and gets none for a while.
  void Avoid(const ring::NodeId& node);

  bool IsContended(data::Token token) const;
  // It grows with each note, and is 0 after a second without one.
  int32_t HeatOf(data::Token token) const;
  // Nothing: a request of this serial level should run on the current shard.
  std::optional<ReplicaPlan::Target> ProposerOf(ClusterView& cluster, const data::TableId& table,
                                                data::Token token, ConsistencyLevel serial) const;

 private:
  static constexpr size_t kSlots = 256;
  // The times are monotonic nanoseconds.
  struct Slot {
    std::atomic<data::Token> token = data::kMinToken;
    std::atomic<int32_t> heat = 0;
    std::atomic<int64_t> warm_until = 0;
    std::atomic<int64_t> contended_until = 0;
  };
  static size_t IndexOf(data::Token token) { return static_cast<uint64_t>(token) % kSlots; }
  // Null: a more popular partition keeps the slot.
  Slot* Warm(data::Token token);
  bool IsAvoided(const ring::NodeId& node) const;

  const base::Clock& clock_;
  const base::Executor& executor_;
  std::array<Slot, kSlots> slots_;
  mutable absl::Mutex mutex_;
  ring::NodeId avoided_ ABSL_GUARDED_BY(mutex_);
  base::MonotonicTime avoided_until_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::coordinator
