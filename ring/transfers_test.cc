#include "ring/transfers.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::ring {
namespace {

using Replication = std::map<std::string, std::string>;
using ::testing::IsEmpty;
using ::testing::UnorderedElementsAre;

NodeId Id(int number) {
  NodeId id;
  id.bytes[15] = static_cast<uint8_t>(number);
  return id;
}

NodeInfo Node(int number, std::vector<data::Token> tokens, NodeStatus status = NodeStatus::kNormal,
              std::string datacenter = "dc1") {
  NodeInfo node;
  node.id = Id(number);
  node.internode = {"10.0.0." + std::to_string(number), 7000};
  node.datacenter = std::move(datacenter);
  node.status = status;
  node.tokens = std::move(tokens);
  return node;
}

Replication Simple(int factor) {
  return {{"class", "SimpleStrategy"}, {"replication_factor", std::to_string(factor)}};
}

// A keyspace "k" with a table, and one without any.
data::Schema::Ptr SchemaOf(const Replication& replication) {
  data::Schema schema = *data::Schema().WithKeyspace({.name = "k", .replication = replication}, 1);
  schema = *schema.WithKeyspace({.name = "empty", .replication = replication}, 1);
  data::TableSchema table;
  table.id = Id(99);
  table.keyspace = "k";
  table.name = "t";
  data::ColumnSchema key;
  key.name = "p";
  key.type = data::DataType(data::TypeId::kInt);
  key.kind = data::ColumnKind::kPartitionKey;
  table.columns = {key};
  return std::make_shared<const data::Schema>(*schema.WithTable(table, 1));
}

TEST(TransfersTest, AJoiningNodeTakesARangeFromWhoeverLosesIt) {
  const auto state = ClusterState::Make(
      5, {Node(1, {10}), Node(2, {20}), Node(3, {30}), Node(4, {15}, NodeStatus::kJoining)},
      SchemaOf(Simple(2)));
  // (10, 15] was 2 3's and will be 4 2's: 3 goes. (-, 10] was 1 2's, and will be 1 4's.
  const auto transfers = TransfersTo(*state, Id(4));
  ASSERT_EQ(transfers.size(), 3);
  EXPECT_EQ(transfers[0].replaced, Id(2));
  EXPECT_EQ(transfers[0].range, (data::TokenRange{data::kMinToken, 10}));
  EXPECT_EQ(transfers[1].replaced, Id(3));
  EXPECT_EQ(transfers[1].range, (data::TokenRange{10, 15}));
  EXPECT_EQ(transfers[1].others, ReplicaSet{Id(2)});
  EXPECT_EQ(transfers[2].range, (data::TokenRange{30, data::kMinToken}));
  EXPECT_THAT(TransfersTo(*state, Id(1)), IsEmpty());
  EXPECT_THAT(Receivers(*state), UnorderedElementsAre(Id(4)));
}

TEST(TransfersTest, OfThoseThatJoinTogetherEachTakesAPlaceOfItsOwn) {
  const auto state =
      ClusterState::Make(5,
                         {Node(1, {10}), Node(2, {20}), Node(3, {30}),
                          Node(4, {12}, NodeStatus::kJoining), Node(5, {14}, NodeStatus::kJoining)},
                         SchemaOf(Simple(3)));
  // (30, 10] stays with 1, and 4 and 5 take the places of 2 and 3.
  std::vector<NodeId> places;
  for (const int node : {4, 5}) {
    for (const Transfer& transfer : TransfersTo(*state, Id(node))) {
      ASSERT_TRUE(transfer.replaced.has_value());
      EXPECT_EQ(transfer.others.size(), 2);
      if (transfer.range == data::TokenRange{30, data::kMinToken})
        places.push_back(*transfer.replaced);
    }
  }
  EXPECT_THAT(places, UnorderedElementsAre(Id(2), Id(3)));
}

TEST(TransfersTest, OfADeadNodesPlaceTheOthersTogetherKnowEverything) {
  const auto state = ClusterState::Make(
      5, {Node(1, {10}), Node(2, {20}), Node(3, {30}, NodeStatus::kLeaving), Node(4, {40})},
      SchemaOf(Simple(3)));
  for (const Transfer& transfer : TransfersTo(*state, Id(1))) {
    EXPECT_EQ(transfer.replaced, Id(3));
    EXPECT_EQ(transfer.others.size(), 2);
    EXPECT_EQ(transfer.others_needed, 2)
        << "one of the two may lack what the dead one acknowledged";
  }
}

TEST(TransfersTest, MoreCopiesComeFromThoseThatAreThere) {
  const auto state =
      ClusterState::Make(5, {Node(1, {10}), Node(2, {20}), Node(3, {30})}, SchemaOf(Simple(3)),
                         {.replication_before = {{"k", Simple(1)}}});
  for (int n = 1; n <= 3; ++n) {
    const auto transfers = TransfersTo(*state, Id(n));
    ASSERT_FALSE(transfers.empty());
    for (const Transfer& transfer : transfers) {
      EXPECT_EQ(transfer.replaced, std::nullopt);
      EXPECT_EQ(transfer.others.size(), 1);
      EXPECT_EQ(transfer.others_needed, 1);
    }
  }
}

TEST(TransfersTest, TheLastCopyTakesWhatOthersAcknowledged) {
  const std::vector<NodeInfo> nodes = {Node(1, {10}), Node(2, {20}), Node(3, {30})};
  const auto to = [&](int factor) {
    return ClusterState::Make(5, nodes, SchemaOf(Simple(factor)),
                              {.replication_before = {{"k", Simple(3)}}});
  };
  for (const Transfer& transfer : TransfersTo(*to(1), Id(1))) {
    EXPECT_EQ(transfer.others, (ReplicaSet{Id(2), Id(3)}));
    EXPECT_EQ(transfer.others_needed, 1);
  }
  EXPECT_EQ(Receivers(*to(1)).size(), 3);
  EXPECT_EQ(Receivers(*to(2)).size(), 3)
      << "what two of three had may be on one of the two alone, which may be lost next";
}

TEST(TransfersTest, OfADeadNodesPlaceAnotherDatacenterKnowsWhatItsOwnMayLack) {
  const Replication replication = {
      {"class", "NetworkTopologyStrategy"}, {"dc1", "2"}, {"dc2", "2"}};
  const auto state = ClusterState::Make(
      5,
      {Node(1, {10}), Node(2, {20}, NodeStatus::kLeaving),
       Node(3, {30}, NodeStatus::kNormal, "dc2"), Node(4, {40}, NodeStatus::kNormal, "dc2"),
       Node(5, {20}, NodeStatus::kJoining)},
      SchemaOf(replication));
  const auto transfers = TransfersTo(*state, Id(5));
  ASSERT_FALSE(transfers.empty());
  for (const Transfer& transfer : transfers) {
    EXPECT_EQ(transfer.replaced, Id(2));
    EXPECT_EQ(transfer.others, ReplicaSet{Id(1)});
    EXPECT_EQ(transfer.others_needed, 1);
    EXPECT_THAT(transfer.far, UnorderedElementsAre(Id(3), Id(4)));
    EXPECT_EQ(transfer.far_needed, 1) << "three of four acknowledged: perhaps 2, 3 and 4";
  }
}

TEST(TransfersTest, ANewDatacenterTakesFromAllOthers) {
  const Replication before = {{"class", "NetworkTopologyStrategy"}, {"dc1", "2"}, {"dc2", "1"}};
  Replication after = before;
  after["dc3"] = "1";
  const auto state =
      ClusterState::Make(5,
                         {Node(1, {10}), Node(2, {20}), Node(3, {30}, NodeStatus::kNormal, "dc2"),
                          Node(4, {40}, NodeStatus::kNormal, "dc3")},
                         SchemaOf(after), {.replication_before = {{"k", before}}});
  const auto transfers = TransfersTo(*state, Id(4));
  ASSERT_EQ(transfers.size(), 2);
  EXPECT_EQ(transfers[0].others.size(), 2);
  EXPECT_EQ(transfers[0].others_needed, 1);
  EXPECT_EQ(transfers[1].others, ReplicaSet{Id(3)});
  EXPECT_THAT(Receivers(*state), UnorderedElementsAre(Id(4)));
}

std::vector<NodeInfo> ThreeHereAndThreeThere() {
  std::vector<NodeInfo> nodes;
  for (int n = 1; n <= 6; ++n)
    nodes.push_back(Node(n, {10 * n}, NodeStatus::kNormal, n <= 3 ? "dc1" : "dc2"));
  return nodes;
}

// A QUORUM of six may be the three that go, and one that stays.
TEST(TransfersTest, WhenADatacenterIsDroppedTheOthersTakeWhatItAcknowledged) {
  const Replication both = {{"class", "NetworkTopologyStrategy"}, {"dc1", "3"}, {"dc2", "3"}};
  const auto state = ClusterState::Make(
      5, ThreeHereAndThreeThere(), SchemaOf({{"class", "NetworkTopologyStrategy"}, {"dc1", "3"}}),
      {.replication_before = {{"k", both}}});
  EXPECT_THAT(Receivers(*state), UnorderedElementsAre(Id(1), Id(2), Id(3)));
  const auto transfers = TransfersTo(*state, Id(1));
  ASSERT_EQ(transfers.size(), 1);
  EXPECT_EQ(transfers[0].others, (ReplicaSet{Id(4), Id(5), Id(6), Id(2), Id(3)}));
  EXPECT_EQ(transfers[0].others_needed, 2);
}

TEST(TransfersTest, ANodeThatIsRebuiltCountsAsHavingNothing) {
  const auto schema = SchemaOf({{"class", "NetworkTopologyStrategy"}, {"dc1", "3"}, {"dc2", "3"}});
  const auto rebuilt = [&](Refetch what) {
    const auto state = ClusterState::Make(5, ThreeHereAndThreeThere(), schema,
                                          {.rebuilds = {{Id(1), std::move(what)}}});
    EXPECT_THAT(TransfersTo(*state, Id(2)), IsEmpty());
    return TransfersTo(*state, Id(1));
  };
  const Transfer far = rebuilt({.datacenter = "dc2"}).at(0);
  EXPECT_THAT(far.others, UnorderedElementsAre(Id(4), Id(5), Id(6)));
  EXPECT_EQ(far.others_needed, 2);
  const Transfer near = rebuilt({.datacenter = "dc1"}).at(0);
  EXPECT_THAT(near.others, UnorderedElementsAre(Id(2), Id(3)));
  EXPECT_EQ(near.others_needed, 2);
  EXPECT_EQ(rebuilt({}).at(0).others_needed, 3) << "four of six are a quorum";
  EXPECT_THAT(rebuilt({.keyspace = "empty"}), IsEmpty());
}

TEST(TransfersTest, OnceSwitchedThoseWhoGoAreStillWrittenTo) {
  const auto state = ClusterState::Make(
      5, {Node(1, {10}), Node(2, {20}), Node(3, {30}), Node(4, {15}, NodeStatus::kJoining)},
      SchemaOf(Simple(1)), {.switched = true});
  EXPECT_THAT(TransfersTo(*state, Id(4)), IsEmpty());
  const TokenReplicas& replicas = **state->FindTokenReplicas("k", 12);
  EXPECT_EQ(replicas.natural, ReplicaSet{Id(4)});
  EXPECT_EQ(replicas.pending, ReplicaSet{Id(2)});
  EXPECT_THAT(Receivers(*state), UnorderedElementsAre(Id(2)));
}

}  // namespace
}  // namespace tholos::ring
