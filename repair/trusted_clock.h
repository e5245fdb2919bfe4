// TrustedClock: the wall time by which repair works, and by which compaction expires and purges.
//
// A time that is too early only delays these, and one that is too late destroys data. So this clock follows
// the cluster's time, but after a jump ahead it goes on from the old time for an hour. That also covers a bad
// time server, which moves all clocks alike. A jump that only brings this node to its peers' time counts sooner.
//
// Observe is confined to shard 0, and the rest is thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "gossip/skew_view.h"

namespace tholos::repair {

struct PeerClock {
  int64_t lead_seconds = 0;
  int64_t trusted_seconds = 0;  // as of its last notice; 0 if it has not told
};

class TrustedClock {
 public:
  TrustedClock(const base::Clock& clock, const gossip::SkewView& skew, base::Log& log);

  int64_t Seconds() const;
  // How far the cluster's time has jumped ahead of Seconds().
  int64_t LeadSeconds() const;
  // False while the node's clock is known to be wrong, or has not been compared since the start.
  bool MayExpire() const { return compared_.load() && !skew_.TooWrong(); }

  // Call this about once a second, with the clocks of the live peers.
  void Observe(bool has_peers, const std::vector<PeerClock>& peers);

 private:
  int64_t MonotonicSeconds() const { return clock_.Now().nanos / 1'000'000'000; }
  int64_t ClusterSeconds() const;
  int64_t LeadAt(int64_t cluster_seconds) const;

  const base::Clock& clock_;
  const gossip::SkewView& skew_;
  base::Log& log_;
  const int64_t slack_seconds_;
  const base::MonotonicTime started_;
  const int64_t first_offset_seconds_;   // the wall time less the monotonic time, at the start
  std::atomic<int64_t> offset_seconds_;  // the trusted time less the monotonic time
  std::atomic<bool> compared_ = false;
  std::optional<base::MonotonicTime> jumped_;
  base::MonotonicTime unconfirmed_;  // No peer confirmed the jump at this time.
};

}  // namespace tholos::repair
