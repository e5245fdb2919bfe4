#include "cluster/hello.h"

#include "gtest/gtest.h"

namespace tholos::cluster {
namespace {

base::Uuid Id(uint8_t n) {
  base::Uuid id;
  id.bytes[0] = n;
  return id;
}

TEST(Hello, ComesBackAndIsRefusedWhenCut) {
  Hello hello{.state = Hello::State::kUpgraded, .cluster_name = "c", .id = Id(1), .log = Id(2)};
  hello.epoch = 300;
  hello.members = 3;
  hello.has_keyspaces = true;
  hello.self.emplace().node.internode = {"a", 1};
  hello.schema = data::Schema().Encode();
  const std::string bytes = Encode(hello);
  const auto again = DecodeHello(bytes);
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(Encode(*again), bytes);
  EXPECT_EQ(again->self, hello.self);
  for (size_t cut = 0; cut < bytes.size(); ++cut) {
    EXPECT_FALSE(DecodeHello(bytes.substr(0, cut)).ok()) << cut;
  }
}

// At most one of two clusters that were founded apart gives way, and never one with data.
TEST(Hello, OneOfTwoEmptyClustersGivesWay) {
  const auto cluster = [](uint8_t log, uint64_t members, bool keyspaces) {
    return Hello{.state = Hello::State::kMember,
                 .log = Id(log),
                 .members = members,
                 .has_keyspaces = keyspaces};
  };
  const Hello empty1 = cluster(1, 1, false), empty2 = cluster(2, 1, false);
  EXPECT_FALSE(GivesWay(empty1, empty2));
  EXPECT_TRUE(GivesWay(empty2, empty1));
  EXPECT_FALSE(GivesWay(empty1, empty1)) << "the same";
  const Hello full = cluster(3, 1, true), many = cluster(4, 3, false);
  EXPECT_TRUE(GivesWay(empty1, full));
  EXPECT_TRUE(GivesWay(empty1, many));
  EXPECT_FALSE(GivesWay(full, empty1));
  EXPECT_FALSE(GivesWay(many, empty1));
  EXPECT_FALSE(GivesWay(full, many)) << "both have something to lose";
  EXPECT_FALSE(GivesWay(empty1, Hello{.state = Hello::State::kNew}));
}

}  // namespace
}  // namespace tholos::cluster
