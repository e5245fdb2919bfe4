#include "repair/trusted_clock.h"

#include <algorithm>
#include <cstdlib>

#include "base/strings.h"

namespace tholos::repair {
namespace {

constexpr absl::Duration kProbation = absl::Hours(1);
// Within this time the peers have told whether their clocks have jumped too.
constexpr absl::Duration kPeersTold = absl::Seconds(15);
// A node whose peers stay away trusts its own clock after this time.
constexpr absl::Duration kComparisonTimeMax = absl::Minutes(10);

}  // namespace

TrustedClock::TrustedClock(const base::Clock& clock, const gossip::SkewView& skew, base::Log& log)
    : clock_(clock),
      skew_(skew),
      log_(log),
      slack_seconds_(
          absl::ToInt64Seconds(std::clamp(skew.max(), absl::Seconds(2), absl::Hours(24)))),
      started_(clock.Now()),
      first_offset_seconds_(clock.WallSeconds() - MonotonicSeconds()),
      offset_seconds_(first_offset_seconds_) {}

int64_t TrustedClock::ClusterSeconds() const {
  return (clock_.WallMicros() - skew_.ErrorMicros()) / 1'000'000;
}

int64_t TrustedClock::LeadAt(int64_t cluster_seconds) const {
  const int64_t lead = cluster_seconds - MonotonicSeconds() - offset_seconds_.load();
  return lead > slack_seconds_ ? lead : 0;
}

int64_t TrustedClock::LeadSeconds() const { return LeadAt(ClusterSeconds()); }

int64_t TrustedClock::Seconds() const {
  const int64_t now = ClusterSeconds();
  return now - LeadAt(now);
}

void TrustedClock::Observe(bool has_peers, const std::vector<PeerClock>& peers) {
  const base::MonotonicTime now = clock_.Now();
  const int64_t offset = ClusterSeconds() - MonotonicSeconds();
  if (!compared_) {
    // The peers have not yet told of a jump that has only just happened.
    const bool has_jumped =
        clock_.WallSeconds() - MonotonicSeconds() > first_offset_seconds_ + slack_seconds_;
    int64_t of_peers = offset;
    // A lead counts from the cluster's time as that peer sees it. If this node sees an earlier one, the lead goes back too far.
    for (const PeerClock& peer : peers)
      of_peers = std::min(of_peers, std::max(offset - peer.lead_seconds,
                                             peer.trusted_seconds - MonotonicSeconds()));
    offset_seconds_ = has_jumped ? std::min(of_peers, first_offset_seconds_) : of_peers;
    compared_ = !has_peers || skew_.confirmed() || skew_.ahead() != absl::ZeroDuration() ||
                skew_.max() == absl::InfiniteDuration() || now - started_ > kComparisonTimeMax;
    return;
  }
  const int64_t jump = offset - offset_seconds_;
  if (std::abs(jump) > slack_seconds_) {
    if (!jumped_.has_value() && jump > 0) {
      log_.Warning(
          "clock",
          base::StrCat("the time has jumped ahead by ", absl::FormatDuration(absl::Seconds(jump)),
                       ". For up to an hour, compaction and repair go on from the earlier time"));
    }
    const absl::Duration lasted = now - jumped_.emplace(jumped_.value_or(now));
    // A peer that keeps showing this time without a jump has had it all along.
    const bool peer_agrees =
        jump > 0 && skew_.confirmed() && std::ranges::count(peers, 0, &PeerClock::lead_seconds) > 0;
    if (!peer_agrees || lasted == absl::ZeroDuration()) unconfirmed_ = now;
    if (lasted < kProbation && now - unconfirmed_ < kPeersTold) return;
  }
  jumped_.reset();
  offset_seconds_ = offset;
}

}  // namespace tholos::repair
