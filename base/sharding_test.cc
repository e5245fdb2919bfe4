#include "base/sharding.h"

#include "base/random.h"
#include "gtest/gtest.h"

namespace tholos::base {
namespace {

TEST(Sharding, EachRoundHasAStripeOfEveryShard) {
  const Sharding sharding{4, 2};
  for (int64_t stripe = -8; stripe < 8; ++stripe)
    EXPECT_EQ(sharding.ShardOf(stripe * (int64_t{1} << 60)), (stripe + 8) % 4);
  EXPECT_EQ(sharding.ShardOf(INT64_MAX), 3);
  EXPECT_EQ(sharding.FirstTokenOf(2, INT64_MAX - 5), std::nullopt);
}

TEST(Sharding, FindsTheStartOfTheNextStripe) {
  RandomStream random(1);
  for (int i = 0; i < 20'000; ++i) {
    const Sharding sharding{2 + static_cast<int>(random.Below(255)),
                            static_cast<int>(random.Below(13))};
    const auto token = static_cast<int64_t>(random.Next());
    const auto shard = static_cast<int>(random.Below(sharding.count));
    const std::optional<int64_t> first = sharding.FirstTokenOf(shard, token);
    ASSERT_LE(static_cast<uint64_t>(first.value_or(INT64_MAX)) - static_cast<uint64_t>(token),
              UINT64_MAX >> sharding.bits);
    if (!first.has_value()) continue;
    ASSERT_EQ(sharding.ShardOf(*first), shard);
    ASSERT_TRUE(*first == token || sharding.ShardOf(*first - 1) != shard);
    ASSERT_EQ(sharding.FirstTokenOf(shard, token, *first - 1), std::nullopt);
  }
}

}  // namespace
}  // namespace tholos::base
