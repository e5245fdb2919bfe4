// The costly check (base/costly_check.h) that an acceptor keeps its word: the Paxos state that it reads is never behind a ballot that
// it has granted. State can expire, move or be truncated, so the check starts anew with each epoch and each minute.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "base/clock.h"
#include "base/costly_check.h"
#include "replica/decisions.h"
#include "ring/cluster_state.h"

namespace tholos::replica {

// Only simulations touch its state, and they have one thread.
class PromiseCheck {
 public:
  PromiseCheck(const base::Clock& clock, const ring::ClusterStateHolder& cluster)
      : clock_(clock), cluster_(cluster) {}

  // Call this while the partition is locked for an update.
  void Found(const DecisionPlace& place, const DecisionState& state) {
    THOLOS_COSTLY_CHECK(state.latest() >= HighestOf(place)) << "a promise goes back";
  }
  // Call this once the promise or the proposal is stored.
  void Granted(const DecisionPlace& place, const Ballot& ballot) {
    if (!base::runs_costly_checks) return;
    // Without an entry the check has started anew since the update.
    if (const auto found = granted_.find(KeyOf(place)); found != granted_.end())
      found->second = std::max(found->second, ballot.moment);
  }

 private:
  using Key = std::tuple<data::TableId, uint64_t, std::string>;
  static Key KeyOf(const DecisionPlace& place) {
    return {place.table, place.datacenter, place.key.key};
  }
  data::Timestamp HighestOf(const DecisionPlace& place) {
    const std::pair period(cluster_.Get()->epoch(), clock_.WallSeconds() / 60);
    if (std::exchange(period_, period) != period) granted_.clear();
    return granted_.try_emplace(KeyOf(place), data::kNoTimestamp).first->second;
  }

  const base::Clock& clock_;
  const ring::ClusterStateHolder& cluster_;
  std::pair<uint64_t, int64_t> period_;
  std::map<Key, data::Timestamp> granted_;
};

}  // namespace tholos::replica
