#include "cql/repeatable_values.h"

#include <set>

#include "gtest/gtest.h"

namespace tholos::cql {
namespace {

constexpr int64_t kSomeMicros = 1'769'853'600'123'456;

RepeatableValues ValuesOfRequest(uint8_t id, int64_t micros = kSomeMicros) {
  return RepeatableValues::Of(base::Uuid{.bytes = {id}}, micros).value();
}

// Attempts may go to nodes of different releases.
TEST(RepeatableValues, NeverChange) {
  RepeatableValues values = ValuesOfRequest(1);
  EXPECT_EQ(values.NextUuid().ToString(), "c42a8d39-63b5-47e7-8145-4321309d5b35");
  EXPECT_EQ(values.NextTimeUuid().ToString(), "9ae72680-fe8b-11f0-ade9-9fa3d0fba3a9");
}

TEST(RepeatableValues, DifferWithinAndBetweenRequests) {
  std::set<base::Uuid> seen;
  for (RepeatableValues values :
       {ValuesOfRequest(1), ValuesOfRequest(2), ValuesOfRequest(1, kSomeMicros + 1)}) {
    uint64_t ticks = 0;
    for (int i = 0; i < 100; ++i) {
      const base::Uuid time = values.NextTimeUuid();
      EXPECT_GT(TimeUuidTicks(time), std::exchange(ticks, TimeUuidTicks(time)));
      EXPECT_EQ(TimeUuidMillis(time), kSomeMicros / 1000);
      seen.insert({time, values.NextUuid()});
    }
  }
  EXPECT_EQ(seen.size(), 600U);
}

TEST(RepeatableValues, NeedAnIdAndAPlausibleTime) {
  EXPECT_FALSE(RepeatableValues::Of(std::nullopt, kSomeMicros).has_value());
  for (const int64_t micros : {int64_t{0}, int64_t{-1}, kSomeMicros / 1000, kSomeMicros * 1000})
    EXPECT_FALSE(RepeatableValues::Of(base::Uuid(), micros).has_value()) << micros;
}

}  // namespace
}  // namespace tholos::cql
