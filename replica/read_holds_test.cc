#include "replica/read_holds.h"

#include "gtest/gtest.h"

namespace tholos::replica {
namespace {

base::MonotonicTime AtMillis(int millis) {
  return base::MonotonicTime() + absl::Milliseconds(millis);
}

TEST(ReadHolds, WritersGetAsMuchTimeAsTheyWereHeld) {
  const DecisionPlace place{.key = data::DecoratedKey::Of("p")};
  ReadHolds holds;
  const auto apply = [&](uint64_t reader, absl::Duration time, int millis) {
    return holds.Apply(
        *DecodeHoldMessage(Encode(HoldMessage{place.table, place.key.token, reader, time})),
        AtMillis(millis));
  };
  EXPECT_EQ(apply(1, absl::Seconds(1), 0), absl::ZeroDuration());
  EXPECT_TRUE(holds.RefusesWriter(place, AtMillis(50)));
  EXPECT_FALSE(holds.RefusesWriter({.key = data::DecoratedKey::Of("other")}, AtMillis(50)));
  apply(2, absl::Seconds(1), 60);
  apply(1, absl::ZeroDuration(), 100);
  EXPECT_FALSE(holds.RefusesWriter(place, AtMillis(100)))
      << "a late reader does not prolong the hold";
  EXPECT_EQ(apply(3, absl::Hours(1), 120), absl::Milliseconds(80));
  EXPECT_EQ(apply(3, absl::Hours(1), 200), absl::ZeroDuration());
  EXPECT_TRUE(holds.RefusesWriter(place, AtMillis(2199)));
  EXPECT_FALSE(holds.RefusesWriter(place, AtMillis(2200))) << "its reader has died";
}

TEST(ReadHolds, ACutMessageIsRefused) {
  const std::string bytes = Encode(HoldMessage{.time = kHoldMax});
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(DecodeHoldMessage(bytes.substr(0, size)).ok());
}

}  // namespace
}  // namespace tholos::replica
