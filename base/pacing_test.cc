// The rate limiter, the back-off, and the detector of clock jumps.
#include "base/backoff.h"
#include "base/clock_jumps.h"
#include "base/rate_limiter.h"
#include "gtest/gtest.h"

namespace tholos::base {
namespace {

MonotonicTime AtSecond(double second) { return MonotonicTime() + absl::Seconds(second); }

TEST(RateLimiter, AddsCostsUpAndSavesNothing) {
  RateLimiter limiter;
  EXPECT_EQ(limiter.Take(AtSecond(-5), 100, 100), AtSecond(-4));
  EXPECT_EQ(limiter.Take(AtSecond(-5), 50, 100), AtSecond(-3.5));
  EXPECT_EQ(limiter.Take(AtSecond(-5), 50, 0), AtSecond(-5));
  EXPECT_EQ(limiter.Take(AtSecond(60), 200, 100), AtSecond(62));
  EXPECT_TRUE(limiter.TryTake(AtSecond(60), absl::Seconds(1), absl::Seconds(3)));
  EXPECT_FALSE(limiter.TryTake(AtSecond(60), absl::Seconds(1), absl::Seconds(3)));
  EXPECT_EQ(limiter.free_at(), AtSecond(63));
}

TEST(Backoff, DoublesUpToItsLimit) {
  const auto after = [](int64_t failures) {
    return Backoff(absl::Seconds(1), absl::Seconds(5), failures);
  };
  EXPECT_EQ(after(1), absl::Seconds(1));
  EXPECT_EQ(after(3), absl::Seconds(4));
  EXPECT_EQ(after(1'000'000), absl::Seconds(5));
}

TEST(ClockJumps, TellsStepsFromSlewing) {
  const auto reading = [](int64_t second, int64_t wall) {
    return ClockReading{MonotonicTime() + absl::Seconds(second), wall * 1'000'000};
  };
  ClockJumps jumps({absl::Seconds(1), 0.1});
  EXPECT_EQ(jumps.Observe(reading(0, 1000)), absl::ZeroDuration());
  EXPECT_EQ(jumps.Observe(reading(100, 1110)), absl::ZeroDuration());
  EXPECT_FALSE(jumps.JumpedWithin(absl::Hours(1)));
  EXPECT_EQ(jumps.Observe(reading(101, 1611)), absl::Seconds(500));
  EXPECT_EQ(jumps.Observe(reading(102, 1412)), absl::Seconds(-200));
  EXPECT_EQ(jumps.Observe(reading(132, 1442)), absl::ZeroDuration());
  EXPECT_TRUE(jumps.JumpedWithin(absl::Seconds(31)));
  EXPECT_FALSE(jumps.JumpedWithin(absl::Seconds(30)));
  EXPECT_EQ(jumps.GainedMicrosSince(1'050'000'000), 300'000'000);
  EXPECT_EQ(jumps.GainedMicrosSince(1'440'000'000), 0);
}

}  // namespace
}  // namespace tholos::base
