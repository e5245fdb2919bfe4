// StarvationCheck: every simulated loop checks its scheduler with this model.
//
// Whenever a piece of a class runs, each other queue that has work is owed its fraction of a piece, by shares. No queue may be owed
// kOwedMax before it runs. The credit of idle classes explains up to a fifth of that.
#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "base/async/owner.h"

namespace tholos::base::sim {

class StarvationCheck {
 public:
  static constexpr double kOwedMax = 2000;

  void Queued(const WorkOwner& owner) {
    Waiting& queue = waiting_[{owner.work_class, owner.is_long()}];
    ++queue.pieces;
    queue.shares = owner.shares;
  }

  // False: another queue starves.
  [[nodiscard]] bool Ran(const WorkOwner& owner) {
    const auto own = waiting_.find({owner.work_class, owner.is_long()});
    double all_shares = 0;
    for (const auto& [key, queue] : waiting_) all_shares += queue.shares;
    bool is_fair = true;
    for (auto& [key, queue] : waiting_) {
      if (owner.work_class != WorkOwner::kNode) queue.owed += queue.shares / all_shares;
      is_fair &= queue.owed < kOwedMax;
    }
    own->second.owed = 0;
    if (--own->second.pieces == 0) waiting_.erase(own);
    return is_fair;
  }

 private:
  struct Waiting {
    size_t pieces = 0;
    double shares = 0;
    double owed = 0;
  };
  std::map<std::pair<uint32_t, bool>, Waiting> waiting_;
};

}  // namespace tholos::base::sim
