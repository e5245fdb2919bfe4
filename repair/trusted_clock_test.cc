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

}  // namespace
}  // namespace tholos::repair
