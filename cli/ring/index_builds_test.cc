#include "cli/ring/index_builds.h"

#include <gtest/gtest.h>

namespace tholos::cli {
namespace {

TEST(IndexBuilds, SayHowFarTheyAre) {
  v1::GetActivityResponse activity;
  EXPECT_EQ(IndexBuildsText(activity), "");
  v1::IndexBuild* build = activity.add_index_builds();
  build->set_keyspace("shop");
  build->set_table("orders");
  build->set_index("by_state");
  EXPECT_EQ(IndexBuildsText(activity),
            "index by_state of shop.orders is being built on this node: 0 B of 0 B\n");
  build->set_done_bytes(uint64_t{3} << 30);
  build->set_total_bytes(uint64_t{4} << 30);
  build->set_seconds_left(199.2);
  EXPECT_EQ(IndexBuildsText(activity),
            "index by_state of shop.orders is being built on this node: 3.0 GiB of 4.0 GiB (75%), "
            "3m20s left\n");
}

}  // namespace
}  // namespace tholos::cli
