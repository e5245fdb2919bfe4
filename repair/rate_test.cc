#include "repair/rate.h"

#include <deque>

#include "gtest/gtest.h"

namespace tholos::repair {
namespace {

// Runs the schedule for ten days over a thousand ranges, and returns the longest time between two passes of one.
absl::Duration LongestWait(uint64_t node_bytes) {
  constexpr absl::Duration kInterval = absl::Hours(24);
  std::deque<absl::Duration> passes(1000);
  const uint64_t range_bytes = node_bytes / passes.size();
  absl::Duration longest;
  for (absl::Duration now; now < 10 * kInterval; passes.pop_front()) {
    now = std::max(now, passes.front() + (kInterval / 2));
    const auto due = static_cast<uint64_t>(std::ranges::upper_bound(passes, now - (kInterval / 2)) -
                                           passes.begin());
    const DueWork work{due * range_bytes, node_bytes, kInterval, now - passes.front()};
    passes.push_back(now);
    now += absl::Seconds(static_cast<double>(range_bytes) /
                         static_cast<double>(DeriveRate({&work, 1})));
    longest = std::max(longest, now - passes.front());
  }
  return longest;
}

TEST(DerivedRate, KeepsTheIntervalAtAnySize) {
  for (const uint64_t gib : {1, 400, 4000, 40'000})
    EXPECT_LT(LongestWait(gib << 30), absl::Hours(24)) << gib;
}

TEST(DerivedRate, HasAFloorAndStaysFiniteWhenWorkIsOverdue) {
  EXPECT_EQ(DeriveRate({}), kDerivedRateMin);
  const DueWork overdue{uint64_t{100} << 30, uint64_t{100} << 30, absl::Seconds(400),
                        absl::Hours(1000)};
  EXPECT_EQ(DeriveRate({&overdue, 1}), uint64_t{1} << 30);
}

}  // namespace
}  // namespace tholos::repair
