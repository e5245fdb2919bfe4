// The transactions of one shard queue here for the partitions that they lock, and leave in groups.
//
// A transaction enters all its queues at once, so their orders agree: none starves, and no two wait for each other. When it is first
// in all of them and the partitions are free, it takes them. It takes along whoever then waits only for its group.
//
//   item       a b c d        account 1    a c        account 2   (held) d        The group is a, b and c.
//
// It affects speed alone. The shard's limit on requests in flight bounds the queues.
#pragma once

#include <list>
#include <span>
#include <tuple>
#include <vector>

#include "coordinator/partition_map.h"
#include "coordinator/transaction/member.h"

namespace tholos::coordinator {

// Confined to its shard.
class PartitionTurns {
 public:
  using Partitions = std::span<const replica::DecisionPlace>;

  explicit PartitionTurns(const base::Clock& clock) : clock_(clock) {}

  // These return the groups that have got their turn. Leave must follow for all the partitions of each.
  std::vector<Members> Enter(const MemberPtr& member);
  std::vector<Members> Withdraw(const MemberPtr& member);
  std::vector<Members> Leave(Partitions held);

  // The partition is held, or somebody waits for it.
  bool IsBusy(const replica::DecisionPlace& partition) const;
  // Somebody waits for `held` who does not need `other`.
  bool HasWaiterWithout(const replica::DecisionPlace& held,
                        const replica::DecisionPlace& other) const;
  // True: somebody waits for one of them, and it has been busy for `time` since its last pause. The caller then pauses.
  bool TakePause(Partitions held, absl::Duration time);

 private:
  struct Queue {
    std::list<MemberPtr> waiting;
    uint64_t holder = 0;  // the number of a group
    base::MonotonicTime busy_since;
  };
  using Key = std::tuple<data::TableId, data::DecoratedKey>;
  static Key KeyOf(const replica::DecisionPlace& partition) {
    return {partition.table, partition.key};
  }

  // Adds a group if the first of the queue can begin one, and forgets an unused queue.
  void Serve(const Key& key, std::vector<Members>* groups);
  // Moves the member from its queues to the group, if it waits for nobody else and fits. `held` has the group's queues.
  bool Take(MemberPtr member, Members* group, std::vector<Queue*>* held);

  const base::Clock& clock_;
  PartitionMap<Key, Queue> queues_;
  uint64_t next_group_ = 1;
};

}  // namespace tholos::coordinator
