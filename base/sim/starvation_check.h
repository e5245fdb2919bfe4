// StarvationCheck: every simulated loop checks its scheduler with this model.
//
// Whenever a piece of a class runs, each other queue that has work is owed its fraction of a piece, by shares. No queue may be owed
// kOwedMax before it runs. The credit of idle classes explains up to a fifth of that.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/async/owner.h"

namespace tholos::base::sim {

class StarvationCheck {
 public:
  static constexpr double kOwedMax = 2000;

  void Queued(const WorkOwner& owner) {
    auto queue = Find(owner);
    if (queue == waiting_.end()) queue = waiting_.insert(queue, {KeyOf(owner)});
    ++queue->pieces;
    queue->shares = owner.shares;
  }

  // False: another queue starves.
  [[nodiscard]] bool Ran(const WorkOwner& owner) {
    const auto own = Find(owner);
    double all_shares = 0;
    for (const Waiting& queue : waiting_) all_shares += queue.shares;
    bool is_fair = true;
    for (Waiting& queue : waiting_) {
      if (owner.work_class != WorkOwner::kNode) queue.owed += queue.shares / all_shares;
      is_fair &= queue.owed < kOwedMax;
    }
    own->owed = 0;
    if (--own->pieces == 0) waiting_.erase(own);
    return is_fair;
  }

 private:
  using Key = std::pair<uint32_t, bool>;
  struct Waiting {
    Key key;
    size_t pieces = 0;
    double shares = 0;
    double owed = 0;
  };

  static Key KeyOf(const WorkOwner& owner) { return {owner.work_class, owner.is_long()}; }
  std::vector<Waiting>::iterator Find(const WorkOwner& owner) {
    return std::ranges::find(waiting_, KeyOf(owner), &Waiting::key);
  }

  std::vector<Waiting> waiting_;
};

}  // namespace tholos::base::sim
