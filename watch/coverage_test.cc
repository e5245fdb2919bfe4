#include "watch/coverage.h"

#include "gmock/gmock.h"

namespace tholos::watch {
namespace {

struct WatchCoverage : testing::Test {
  static ring::NodeId Id(char name) {
    return ring::NodeId::FromBytes(std::string(16, name)).value();
  }
  ring::NodeId a = Id('a');
  ring::NodeId b = Id('b');
  ring::NodeId c = Id('c');
  ring::NodeId d = Id('d');
  std::vector<Placement> placements = {{{0, 9}, {a, b, c}, {}}, {{10, 19}, {b, c, d}, {}}};
};

TEST_F(WatchCoverage, UndeliveredWritesTravelWithEachStreaming) {
  UnloggedData unlogged;
  unlogged[{1, b, a}] = {{0, 9}};
  unlogged[{2, c, b}] = {{5, 19}};
  EXPECT_TRUE(Inherited(unlogged, [](const ring::NodeId&) { return TokenSet(); }).empty());
  const TokensByNode inherited = Inherited(unlogged, [this](const ring::NodeId& node) {
    return node == a ? TokenSet{{3, 12}} : TokenSet();
  });
  EXPECT_EQ(TokensOf(inherited, b), (TokenSet{{3, 9}}));
  EXPECT_EQ(TokensOf(inherited, c), (TokenSet{{5, 9}}));
}

TEST_F(WatchCoverage, AllReplicasMustShareAToken) {
  TokensByNode nodes;
  nodes[a] = nodes[b] = {{0, 5}};
  nodes[c] = {{6, 19}};
  EXPECT_FALSE(HasAllReplicas(placements, nodes));
  nodes[c] = {{5, 19}};
  EXPECT_TRUE(HasAllReplicas(placements, nodes));
}

TEST_F(WatchCoverage, EveryRangeKeepsItsQuorum) {
  EXPECT_THAT(ReduceToQuorums(placements, {a, b, c, d}, 2), testing::ElementsAre(b, c));
  EXPECT_THAT(ReduceToQuorums(placements, {b, a, c, d}, 2), testing::ElementsAre(a, c, d));
}

}  // namespace
}  // namespace tholos::watch
