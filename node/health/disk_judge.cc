#include "node/health/disk_judge.h"

#include <algorithm>

namespace tholos::node {
namespace {

using gossip::DiskState;

constexpr int64_t Ticks(int64_t seconds) { return seconds * DiskJudge::kTicksPerSecond; }

constexpr int64_t kHangSeconds = 1;
constexpr int kProbeErrorsMax = 3;
// Trouble must last this long, so that peers that share it have reported it.
constexpr int64_t kLastingTicks = Ticks(3);
// A disk is slow if a sync takes this long, and so many times as long as its peers'. It stays slow down to half of that.
constexpr absl::Duration kSlowSyncMin = absl::Milliseconds(4);
constexpr int kSlowSyncFactor = 10;
constexpr int64_t kSlowTicksMin = Ticks(2);
constexpr int64_t kProbationTicksMin = Ticks(5);
constexpr int64_t kProbationTicksMax = Ticks(320);
constexpr int64_t kRelapseTicks = Ticks(600);

}  // namespace

// A slow probe is soon confirmed or refuted.
bool DiskJudge::ProbeIsDue() const {
  const bool is_suspect =
      notice_.disk == DiskState::kOk && times_[0] > std::max(kSlowSyncMin, 4 * notice_.sync_time);
  return !probing_ && (is_suspect || now_ - probed_at_ >= Ticks(1));
}

void DiskJudge::BeginProbe() {
  probing_ = true;
  probed_at_ = now_;
}

void DiskJudge::EndProbe(Outcome outcome, absl::Duration took) {
  probing_ = false;
  errors_ = outcome == Outcome::kError ? std::min(errors_ + 1, kProbeErrorsMax) : 0;
  last_was_written_ = outcome == Outcome::kWritten;
  std::shift_right(times_.begin(), times_.end(), 1);
  times_[0] = took;
  auto sorted = times_;
  std::ranges::sort(sorted);
  notice_.sync_time = sorted[sorted.size() / 2];
}

DiskState DiskJudge::StateNow(const Surroundings& around) const {
  if (errors_ == kProbeErrorsMax) return DiskState::kFailed;
  if ((probing_ && now_ - probed_at_ >= Ticks(kHangSeconds)) ||
      std::min(times_[0], notice_.sync_time) >= absl::Seconds(kHangSeconds))
    return DiskState::kHanging;
  const absl::Duration slow = std::max(kSlowSyncMin, kSlowSyncFactor * around.peer_sync_time);
  const bool is_slow = around.peer_sync_time > absl::ZeroDuration() &&
                       notice_.sync_time > (notice_.disk == DiskState::kOk ? slow : slow / 2);
  return is_slow ? DiskState::kSlow : DiskState::kOk;
}

void DiskJudge::Tick(const Surroundings& around) {
  ++now_;
  DiskState state = StateNow(around);
  slow_ticks_ = state == DiskState::kSlow ? slow_ticks_ + 1 : 0;
  if (state == DiskState::kSlow && notice_.disk == DiskState::kOk && slow_ticks_ < kLastingTicks)
    state = DiskState::kOk;
  restartable_ticks_ = around.log_has_failed && last_was_written_ && state <= DiskState::kSlow
                           ? restartable_ticks_ + 1
                           : 0;
  // The probe's finding is the more precise one.
  notice_.troubles = around.troubles;
  notice_.troubles.writes_stall &= state < DiskState::kHanging;
  notice_.troubles.rejects_writes &= state < DiskState::kFailed && !around.log_has_failed;
  if (around.troubles.flushes_fail) state = std::max(state, DiskState::kSlow);
  if (around.troubles.writes_stall) state = std::max(state, DiskState::kHanging);
  if (around.log_has_failed || around.troubles.rejects_writes) state = DiskState::kFailed;
  if (state != DiskState::kOk) slow_until_ = now_ + kSlowTicksMin;
  notice_.disk = now_ < slow_until_ ? std::max(state, DiskState::kSlow) : state;

  const bool is_usable = state <= DiskState::kSlow;
  usable_ticks_ = is_usable ? usable_ticks_ + 1 : 0;
  unusable_ticks_ = is_usable || !around.can_do_without_it() ? 0 : unusable_ticks_ + 1;
  if (!notice_.withdrawn && unusable_ticks_ >= kLastingTicks) {
    notice_.withdrawn = true;
    probation_ =
        now_ < relapses_until_ ? std::min(2 * probation_, kProbationTicksMax) : kProbationTicksMin;
  }
  if (!notice_.withdrawn) return;
  relapses_until_ = now_ + kRelapseTicks;
  // Beside another loss, a disk that works now is worth more than a quiet cluster. Without a majority, so are its reads.
  const int64_t needed = around.writing_peers < around.peers ? Ticks(2) : probation_;
  needed_ticks_ = around.can_do_without_it() ? 0 : needed_ticks_ + 1;
  notice_.withdrawn = usable_ticks_ < needed && needed_ticks_ < kLastingTicks;
}

// A failure soon after a start may be the one that caused that start.
bool DiskJudge::WantsRestart() const {
  return restartable_ticks_ >= Ticks(now_ < kRelapseTicks ? 60 : 10);
}

}  // namespace tholos::node
