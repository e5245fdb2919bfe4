#include "cluster/ring_plan.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cluster {
namespace {

TEST(FindMember, AnAddressThatTwoMembersHaveNeedsAHostId) {
  Metadata now;
  ring::NodeId first;
  ring::NodeId second;
  first.bytes[15] = 1;
  second.bytes[15] = 2;
  now.members[first].node.internode = {"[fd00::1]", 7000};
  EXPECT_EQ(FindMember(now, "fd00:0::1").value_or(second), first);
  now.members[second].node.internode = {"[fd00::1]", 7000};
  const std::string refusal(FindMember(now, "[fd00::1]:7000").status().message());
  EXPECT_THAT(refusal, testing::HasSubstr(first.ToString()));
  EXPECT_THAT(refusal, testing::HasSubstr(second.ToString()));
  EXPECT_EQ(FindMember(now, second.ToString()).value_or(first), second);
}

}  // namespace
}  // namespace tholos::cluster
