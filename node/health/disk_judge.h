// DiskJudge: decides from the probes of a node's disks, and from its troubles (outcome_judge.h), what the node reports of them, and when it withdraws. Pure.
//
// It counts ticks and not time, so that a process that was stopped for a while does not blame its disk.
#pragma once

#include <array>
#include <cstdint>

#include "gossip/health_notice.h"

namespace tholos::node {

class DiskJudge {
 public:
  static constexpr int64_t kTicksPerSecond = 4;

  struct Surroundings {
    bool log_has_failed = false;
    // These are of its datacenter, or of the cluster if it is alone there.
    int peers = 0;
    int writing_peers = 0;           // that are up, and whose disks neither hang nor have failed
    absl::Duration peer_sync_time;   // the median; zero: unknown
    int untroubled_peers = 0;        // of the writing ones
    gossip::Troubles troubles = {};  // its own

    bool can_do_without_it() const { return 2 * writing_peers > peers; }
  };

  bool ProbeIsDue() const;
  void BeginProbe();
  enum class Outcome : uint8_t { kWritten, kError, kNotTried };
  void EndProbe(Outcome outcome, absl::Duration took);

  void Tick(const Surroundings& around);
  const gossip::HealthNotice& notice() const { return notice_; }
  // A commit log that has failed works again only after a restart. That is due when the probes have succeeded for a while.
  bool WantsRestart() const;

 private:
  gossip::DiskState StateNow(const Surroundings& around) const;

  int64_t now_ = 0;
  bool probing_ = false;
  int64_t probed_at_ = -kTicksPerSecond;
  std::array<absl::Duration, 5> times_ = {};  // of the last probes, the newest first
  int errors_ = 0;                            // in a row
  bool last_was_written_ = false;
  int64_t unusable_ticks_ = 0;  // in a row, as are the next four
  int64_t slow_ticks_ = 0;
  int64_t usable_ticks_ = 0;
  int64_t restartable_ticks_ = 0;
  int64_t needed_ticks_ = 0;  // in which too few peers could write
  int64_t slow_until_ = 0;
  int64_t probation_ = 0;  // usable ticks before it returns
  int64_t relapses_until_ = 0;
  gossip::HealthNotice notice_;
};

}  // namespace tholos::node
