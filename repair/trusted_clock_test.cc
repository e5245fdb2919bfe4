#include "repair/trusted_clock.h"

#include "gtest/gtest.h"

namespace tholos::repair {
namespace {

class SteppedClock final : public base::Clock {
 public:
  base::MonotonicTime Now() const override { return {}; }
  int64_t WallMicros() const override { return seconds * 1'000'000; }

  int64_t seconds = 1000;
};

TEST(TrustedClock, DoesNotFollowAJumpBeforeItsFirstComparison) {
  SteppedClock clock;
  const gossip::SkewView skew(absl::Seconds(10));
  base::NullLog log;
  TrustedClock trusted(clock, skew, log);
  clock.seconds = 5'000'000;
  trusted.Observe(/*has_peers=*/false, {});
  EXPECT_TRUE(trusted.MayExpire());
  EXPECT_EQ(trusted.Seconds(), 1000);
}

TEST(TrustedClock, StartsFromTheTimeThatAPeerTrusts) {
  const auto seconds_beside = [](PeerClock peer) {
    const SteppedClock clock;
    const gossip::SkewView skew(absl::Seconds(10));
    base::NullLog log;
    TrustedClock trusted(clock, skew, log);
    trusted.Observe(/*has_peers=*/true, {PeerClock(), peer});
    return trusted.Seconds();
  };
  EXPECT_EQ(seconds_beside({.lead_seconds = 600, .trusted_seconds = 370}), 400) << "an old notice";
  EXPECT_EQ(seconds_beside({.lead_seconds = 600, .trusted_seconds = 0}), 400) << "release 0.5";
  EXPECT_EQ(seconds_beside({.lead_seconds = 600, .trusted_seconds = 998}), 1000)
      << "the peer sees the cluster at 1600";
  EXPECT_EQ(seconds_beside({.lead_seconds = 600, .trusted_seconds = 5000}), 1000);
}

}  // namespace
}  // namespace tholos::repair
