#include "coordinator/transaction/turns.h"

#include <algorithm>

#include "absl/container/inlined_vector.h"
#include "base/check.h"

namespace tholos::coordinator {

std::vector<Members> PartitionTurns::Enter(const MemberPtr& member) {
  const Member::Part& part = member->part;
  for (const size_t i : part.locks) {
    const auto [queue, is_new] = queues_.try_emplace(KeyOf(part.places[i]));
    if (is_new) queue->second.busy_since = clock_.Now();
    queue->second.waiting.push_back(member);
  }
  std::vector<Members> groups;
  Serve(KeyOf(part.places[part.locks.front()]), &groups);
  return groups;
}

std::vector<Members> PartitionTurns::Withdraw(const MemberPtr& member) {
  const Member::Part& part = member->part;
  for (const size_t i : part.locks) {
    std::list<MemberPtr>& waiting = queues_.at(KeyOf(part.places[i])).waiting;
    waiting.erase(std::ranges::find(waiting, member));
  }
  std::vector<Members> groups;
  for (const size_t i : part.locks) Serve(KeyOf(part.places[i]), &groups);
  return groups;
}

std::vector<Members> PartitionTurns::Leave(Partitions held) {
  for (const replica::DecisionPlace& partition : held) queues_.at(KeyOf(partition)).holder = 0;
  std::vector<Members> groups;
  for (const replica::DecisionPlace& partition : held) Serve(KeyOf(partition), &groups);
  return groups;
}

void PartitionTurns::Serve(const Key& key, std::vector<Members>* groups) {
  const auto first = queues_.find(key);
  if (first->second.holder != 0) return;
  if (first->second.waiting.empty()) return queues_.erase(first);
  Members group;
  std::vector<Queue*> held;
  if (!Take(first->second.waiting.front(), &group, &held)) return;
  // Each member that leaves its queues may bring others to the front.
  for (size_t before = 0; std::exchange(before, group.size()) < group.size();) {
    for (size_t i = 0; i < held.size(); ++i) {
      const std::list<MemberPtr>& waiting = held[i]->waiting;
      while (!waiting.empty() && Take(waiting.front(), &group, &held)) continue;
    }
  }
  for (const MemberPtr& member : group) member->part.group_size = group.size();
  ++next_group_;
  groups->push_back(std::move(group));
}

// A group is no larger than one transaction may be, so its commit record is one that every release can finish.
bool PartitionTurns::Take(MemberPtr member, Members* group, std::vector<Queue*>* held) {
  absl::InlinedVector<Queue*, 4> queues;
  size_t partitions = held->size();
  for (const size_t i : member->part.locks) {
    Queue& queue = queues_.at(KeyOf(member->part.places[i]));
    if (queue.waiting.front() != member || (queue.holder != 0 && queue.holder != next_group_))
      return false;
    partitions += queue.holder == 0 ? 1 : 0;
    queues.push_back(&queue);
  }
  const auto excludes = [&member](const MemberPtr& other) {
    return member->alone || other->alone || AreCopies(member->transaction, other->transaction);
  };
  if (partitions > Transaction::kPartitionsMax || group->size() == Decider::kGroupMax ||
      std::ranges::any_of(*group, excludes)) {
    THOLOS_CHECK(!group->empty());
    return false;
  }
  for (Queue* const queue : queues) {
    queue->waiting.pop_front();
    if (std::exchange(queue->holder, next_group_) == 0) held->push_back(queue);
  }
  group->push_back(std::move(member));
  return true;
}

bool PartitionTurns::IsBusy(const replica::DecisionPlace& partition) const {
  return queues_.contains(KeyOf(partition));
}

bool PartitionTurns::HasWaiterWithout(const replica::DecisionPlace& held,
                                      const replica::DecisionPlace& other) const {
  return std::ranges::any_of(queues_.at(KeyOf(held)).waiting, [&other](const MemberPtr& member) {
    return std::ranges::count(member->part.places, KeyOf(other), KeyOf) == 0;
  });
}

bool PartitionTurns::TakePause(Partitions held, absl::Duration time) {
  const base::MonotonicTime now = clock_.Now();
  bool is_due = false;
  for (const replica::DecisionPlace& partition : held) {
    Queue& queue = queues_.at(KeyOf(partition));
    if (queue.waiting.empty() || now < queue.busy_since + time) continue;
    queue.busy_since = now;
    is_due = true;
  }
  return is_due;
}

}  // namespace tholos::coordinator
