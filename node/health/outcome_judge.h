// OutcomeJudge: finds a node's troubles in what becomes of its writes, flushes and new connections. Pure.
//
// A rejected write only raises a suspicion. A trial write (trial_write.h) confirms it, and further ones find its end, because a node that
// has withdrawn gets no other writes. It counts the ticks of DiskJudge.
#pragma once

#include <cstdint>
#include <vector>

#include "gossip/health_notice.h"
#include "storage/write_outcomes.h"

namespace tholos::node {

class OutcomeJudge {
 public:
  struct Sample {
    std::vector<storage::WriteOutcomes> shards;
    uint64_t refused_connections = 0;  // since the start
    bool disk_is_full = false;         // That is no sickness, and has a notice of its own.
  };
  void Tick(const Sample& sample);
  const gossip::Troubles& troubles() const { return troubles_; }

  bool TrialIsDue() const;
  void BeginTrial();
  void EndTrial(bool was_written);

 private:
  int64_t now_ = 0;
  Sample last_;
  std::vector<int64_t> stalled_ticks_;  // of each shard, in a row
  int64_t failing_flush_ticks_ = 0;     // in a row
  int64_t refuses_until_ = 0;
  bool is_suspect_ = false;
  bool in_trial_ = false;
  int64_t next_trial_ = 0;
  gossip::Troubles troubles_;
};

}  // namespace tholos::node
