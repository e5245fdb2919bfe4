#include "node/health/outcome_judge.h"

#include <algorithm>

#include "node/health/disk_judge.h"

namespace tholos::node {
namespace {

// Writes have waited for so long, and none of their shard was stored. A flush of 1 GiB on a slow volume takes a third of that.
constexpr int64_t kStallTicks = 60 * DiskJudge::kTicksPerSecond;
constexpr int64_t kFailingFlushTicks = 3 * DiskJudge::kTicksPerSecond;
// Drivers that were refused come back within this time.
constexpr int64_t kRefusalTicks = 30 * DiskJudge::kTicksPerSecond;

}  // namespace

void OutcomeJudge::Tick(const Sample& sample) {
  ++now_;
  last_.shards.resize(sample.shards.size());
  stalled_ticks_.resize(sample.shards.size());
  bool flush_fails = false;
  for (size_t i = 0; i < sample.shards.size(); ++i) {
    const storage::WriteOutcomes& now = sample.shards[i];
    const storage::WriteOutcomes& before = last_.shards[i];
    is_suspect_ |= now.rejected > before.rejected;
    stalled_ticks_[i] = now.waiting > 0 && now.stored == before.stored ? stalled_ticks_[i] + 1 : 0;
    flush_fails |= now.flush_fails;
  }
  if (sample.disk_is_full) {
    is_suspect_ = troubles_.rejects_writes = flush_fails = false;
    std::ranges::fill(stalled_ticks_, 0);
  }
  failing_flush_ticks_ = flush_fails ? failing_flush_ticks_ + 1 : 0;
  if (sample.refused_connections > last_.refused_connections) refuses_until_ = now_ + kRefusalTicks;
  troubles_.writes_stall =
      std::ranges::any_of(stalled_ticks_, [](int64_t ticks) { return ticks >= kStallTicks; });
  troubles_.flushes_fail = failing_flush_ticks_ >= kFailingFlushTicks;
  troubles_.refuses_connections = now_ < refuses_until_;
  last_ = sample;
}

bool OutcomeJudge::TrialIsDue() const {
  return !in_trial_ && now_ >= next_trial_ && (is_suspect_ || troubles_.rejects_writes);
}

void OutcomeJudge::BeginTrial() {
  in_trial_ = true;
  is_suspect_ = false;
}

void OutcomeJudge::EndTrial(bool was_written) {
  in_trial_ = false;
  next_trial_ = now_ + DiskJudge::kTicksPerSecond;
  troubles_.rejects_writes = !was_written;
}

}  // namespace tholos::node
