// The transactions of one shard queue here for each partition, so that only one of them competes for its lock.
// It affects speed alone. The shard's limit on requests in flight bounds the queues.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <utility>

#include "base/async/event.h"
#include "base/async/task.h"
#include "replica/decisions.h"

namespace tholos::coordinator {

class PartitionTurns {
 public:
  bool HasWaiters(const replica::DecisionPlace& place) const {
    const auto queue = waiting_.find({place.table, place.key});
    return queue != waiting_.end() && !queue->second.empty();
  }

  // False: the deadline has passed. Otherwise Leave must follow.
  base::Task<bool> Take(replica::DecisionPlace place, base::Deadline deadline) {
    const auto [queue, is_free] = waiting_.try_emplace({place.table, place.key});
    if (is_free) co_return true;
    const auto granted = queue->second.emplace_back(std::make_shared<base::Event>());
    co_await granted->WaitUntil(deadline);
    if (!granted->is_set()) std::erase(queue->second, granted);
    co_return granted->is_set();
  }

  void Leave(const replica::DecisionPlace& place) {
    auto& queue = waiting_.at({place.table, place.key});
    if (queue.empty()) {
      waiting_.erase({place.table, place.key});
      return;
    }
    const auto next = std::move(queue.front());
    queue.pop_front();
    next->Set();
  }

 private:
  std::map<std::pair<data::TableId, data::DecoratedKey>, std::deque<std::shared_ptr<base::Event>>>
      waiting_;
};

}  // namespace tholos::coordinator
