// From every state of small clusters, with every set of dead nodes, the printed command leads out.
#include "cluster/ring_obstacles.h"

#include <cstdio>
#include <cstdlib>
#include <functional>
#include <set>

#include "base/random.h"
#include "cluster/system_replication.h"
#include "cluster/testing_system_keyspaces.h"
#include "cluster/testing_turns.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cluster {
namespace {

using Replication = std::map<std::string, std::string>;

Replication SimpleOf(int factor) {
  return {{"class", "SimpleStrategy"}, {"replication_factor", std::to_string(factor)}};
}

Member MemberIn(uint8_t number, std::string datacenter) {
  Member member = turns::MemberAt(number);
  member.node.tokens = {data::Token{number} * 100};
  member.node.datacenter = std::move(datacenter);
  return member;
}

Leave RemovalOfNode(uint8_t number, bool forced = false) {
  return {.node = turns::Id(number), .dead = true, .forced = forced, .in_turn = true};
}

// The metadata, and what the nodes that are alive do with it.
class SmallCluster {
 public:
  SmallCluster(const std::vector<std::string>& datacenters, const Replication& replication) {
    std::vector<Member> members;
    members.reserve(datacenters.size());
    for (const std::string& datacenter : datacenters)
      members.push_back(MemberIn(static_cast<uint8_t>(members.size() + 1), datacenter));
    data::Schema schema = *WithSystemKeyspaces({}).WithKeyspace({"ks", replication}, 5);
    EXPECT_TRUE(Put(Found{"test", members, *schema.WithTable(TableNamed("ks", "t", 200), 6)}));
    if (const auto adapted = SystemKeyspaceChange(*now_)) EXPECT_TRUE(Put(*adapted));
    while (Step({})) continue;
  }
  const Metadata* operator->() const { return now_.get(); }
  const Metadata& operator*() const { return *now_; }

  bool Put(const Change& change) {
    Applied applied = Apply(*now_, now_->epoch + 1, change);
    if (applied.verdict.ok()) now_ = std::move(applied.next);
    return applied.verdict.ok();
  }
  uint64_t Plan() const {
    return now_->ring_change.has_value() ? now_->ring_change->plan : now_->members_epoch;
  }
  bool Alter(const Replication& replication) {
    const data::Schema next = *now_->schema->WithAlteredKeyspace({"ks", replication}, 9);
    return Put(ChangeSchema{next.ChangesSince(*now_->schema), now_->schema_epoch});
  }
  bool Run(const Remedy& remedy) {
    if (remedy.verb == Remedy::Verb::kCancel) {
      return remedy.nodes.empty() ? Put(CancelRingChange{Plan()})
                                  : Put(Withdraw{Plan(), remedy.nodes[0]});
    }
    return std::ranges::all_of(remedy.nodes, [&](const ring::NodeId& node) {
      return Put(Leave{node, remedy.verb == Remedy::Verb::kRemove, remedy.forced, true});
    });
  }
  // As the leader does. Without `down`, every node is as its turn needs it.
  bool AdmitTurns(const NodeSet* down) {
    Admit admit{.members_epoch = now_->members_epoch};
    for (const auto& [id, turn] : now_->turns) {
      if (down != nullptr && ((now_->IsToJoin(id) && down->contains(id)) ||
                              (turn.dead && !down->contains(turn.replaces.value_or(id))))) {
        continue;
      }
      admit.nodes[id] = {id.bytes[0] * 100 - 450};
      if (!Apply(*now_, now_->epoch + 1, admit).verdict.ok()) admit.nodes.erase(id);
    }
    return Put(admit);
  }
  // Makes one step that needs no operator. Returns false if there is none.
  bool Step(const NodeSet& down) {
    if (!now_->ring_change.has_value()) return !now_->turns.empty() && AdmitTurns(&down);
    if (now_->ring_change->switched) return Put(Settle{Plan()});
    const ring::ClusterState::Ptr state = now_->State();
    for (const ring::NodeId& node : ring::Receivers(*state)) {
      if (down.contains(node) || now_->ring_change->received.contains(node)) continue;
      const auto possible = [&](const ring::Transfer& transfer) {
        return ChooseSources(*now_, *state, transfer, {down, down}).missing.empty();
      };
      if (std::ranges::all_of(ring::TransfersTo(*state, node), possible))
        return Put(Received{Plan(), node});
    }
    const Obstacles obstacles = FindObstacles(*now_, down);
    if (const auto preempt = PreemptionOf(*now_, obstacles.blockers, down)) return Put(*preempt);
    return obstacles.blockers.empty() && !obstacles.excusable.empty() &&
           Put(Excuse{Plan(), obstacles.excusable.begin()->first});
  }
  std::string CommandFor(const NodeSet& down) {
    while (Step(down)) continue;
    const std::optional<WayOut> way = FindWayOut(*now_, down);
    return way.has_value() ? way->remedy.Command(*now_) : "";
  }

 private:
  Metadata::Ptr now_ = std::make_shared<const Metadata>();
};

// Returns what went wrong, or nothing if all changes and turns ended with one command each.
std::string FollowTheAdvice(SmallCluster cluster, const NodeSet& down, int* commands) {
  bool advised = false;  // about the running change
  for (int step = 0; step < 100; ++step) {
    advised &= cluster->ring_change.has_value();
    if (cluster.Step(down)) continue;
    if (!cluster->ring_change.has_value() && cluster->turns.empty())
      return SystemKeyspaceChange(*cluster).has_value() ? "system keyspaces lag behind" : "";
    std::optional<Remedy> remedy;
    if (cluster->ring_change.has_value()) {
      if (std::exchange(advised, true)) return "still stuck: " + cluster->ring_change->what;
      if (const auto way = FindWayOut(*cluster, down)) remedy = way->remedy;
    } else {
      for (const auto& [id, wait] : ExplainTurns(*cluster, down))
        if (wait.remedy.has_value()) remedy = wait.remedy;
    }
    if (!remedy.has_value()) return "stuck without advice";
    const std::string command = remedy->Command(*cluster);
    const auto is_down = [&down](const ring::NodeId& id) { return down.contains(id); };
    if (remedy->verb == Remedy::Verb::kRemove && !std::ranges::all_of(remedy->nodes, is_down))
      return "names a live node: " + command;
    if (!cluster.Run(*remedy)) return "refused: " + command;
    ++*commands;
  }
  return "does not end";
}

using Action = std::pair<std::string, std::function<bool(SmallCluster&)>>;

std::vector<Action> ActionsOf(const Replication& other) {
  const auto entry = [](const Change& change) {
    return [change](SmallCluster& cluster) { return cluster.Put(change); };
  };
  const std::vector<Action> turns = {
      {"6 joins", entry(Join{.member = MemberIn(6, "dc1"), .in_turn = true})},
      {"7 replaces 3",
       entry(Join{.member = MemberIn(7, "dc1"), .replaces = turns::Id(3), .in_turn = true})},
      {"2 leaves", entry(Leave{.node = turns::Id(2), .in_turn = true})},
      {"3 is removed", entry(RemovalOfNode(3))},
      {"1 is removed by force", entry(RemovalOfNode(1, /*forced=*/true))}};
  std::vector<Action> actions = turns;
  for (const Action& turn : turns) {
    actions.emplace_back(turn.first + " at once", [turn](SmallCluster& cluster) {
      return turn.second(cluster) && cluster.AdmitTurns(nullptr);
    });
  }
  actions.emplace_back("alter", [other](SmallCluster& cluster) { return cluster.Alter(other); });
  actions.emplace_back("1 moves", [](SmallCluster& cluster) {
    return cluster.Put(Move{cluster->members_epoch, {{turns::Id(1), {250}}}});
  });
  actions.emplace_back("1 is rebuilt", entry(Rebuild{turns::Id(1)}));
  actions.emplace_back("a step", [](SmallCluster& cluster) { return cluster.Step({}); });
  actions.emplace_back("2 is withdrawn", [](SmallCluster& cluster) {
    return cluster.Put(Withdraw{cluster.Plan(), turns::Id(2)});
  });
  return actions;
}

struct Exploration {
  std::vector<Action> actions;
  std::set<std::string> seen = {};
  int cases = 0;
  int commands = 0;

  void Visit(const SmallCluster& cluster, const std::string& path, int depth) {
    if (seen.insert(cluster->Encode()).second) TryAllOutages(cluster, path);
    for (const auto& [name, act] : actions) {
      SmallCluster next = cluster;
      if (depth > 0 && !testing::Test::HasFailure() && act(next))
        Visit(next, base::StrCat(path, name, "; "), depth - 1);
    }
  }
  void TryAllOutages(const SmallCluster& cluster, const std::string& path) {
    ASSERT_EQ(Metadata::Decode(cluster->Encode())->Encode(), cluster->Encode()) << path;
    const std::vector<ring::NodeInfo> nodes = cluster->Nodes();
    for (uint32_t mask = 0; mask + 1 < 1U << nodes.size(); ++mask) {
      NodeSet down;
      std::string names;
      for (size_t i = 0; i < nodes.size(); ++i) {
        if ((mask >> i & 1) == 0) continue;
        down.insert(nodes[i].id);
        names += " " + nodes[i].internode.host;
      }
      ++cases;
      ASSERT_EQ(FollowTheAdvice(cluster, down, &commands), "") << path << "dead:" << names;
    }
  }
};

// THOLOS_RING_DEPTH=3 tries longer histories.
void Explore(const SmallCluster& cluster, const Replication& other) {
  const char* depth = std::getenv("THOLOS_RING_DEPTH");
  Exploration exploration{ActionsOf(other)};
  exploration.Visit(cluster, "", depth != nullptr && std::string_view(depth) == "3" ? 3 : 2);
  std::printf("%zu states, %d cases, %d commands\n", exploration.seen.size(), exploration.cases,
              exploration.commands);
  EXPECT_GT(exploration.commands, 1000);
}

TEST(RingObstacles, EveryStateOfThreeNodesHasAWayOut) {
  Explore(SmallCluster({"dc1", "dc1", "dc1"}, SimpleOf(1)), SimpleOf(3));
}

TEST(RingObstacles, EveryStateOfFourNodesHasAWayOut) {
  Explore(SmallCluster({"dc1", "dc1", "dc1", "dc1"}, SimpleOf(3)), SimpleOf(2));
}

TEST(RingObstacles, EveryStateOfTwoDatacentersHasAWayOut) {
  Explore(SmallCluster({"dc2", "dc1", "dc1", "dc2"},
                       {{"class", "NetworkTopologyStrategy"}, {"dc1", "1"}, {"dc2", "2"}}),
          {{"class", "NetworkTopologyStrategy"}, {"dc1", "2"}});
}

TEST(RingObstacles, ForceIsAdvisedOnlyWhereWritesMayBeLost) {
  const SmallCluster five({"dc1", "dc1", "dc1", "dc1", "dc1"}, SimpleOf(3));
  SmallCluster cluster = five;
  ASSERT_TRUE(cluster.Put(Leave{.node = turns::Id(1), .in_turn = true}));
  EXPECT_EQ(cluster.CommandFor({turns::Id(2)}), "tholos remove n2:7000");
  cluster = five;
  ASSERT_TRUE(cluster.Put(RemovalOfNode(1)));
  EXPECT_EQ(cluster.CommandFor({turns::Id(1), turns::Id(2)}),
            "tholos remove n1:7000 n2:7000 --force");
}

TEST(RingObstacles, RolesNeedNoForceWhileTheSurvivorsMeetEveryQuorum) {
  SmallCluster cluster({"dc1", "dc1", "dc2"}, {{"class", "NetworkTopologyStrategy"}, {"dc1", "2"}});
  ASSERT_TRUE(
      cluster.Put(Join{.member = MemberIn(7, "dc2"), .replaces = turns::Id(3), .in_turn = true}));
  EXPECT_EQ(SmallCluster(cluster).CommandFor({turns::Id(3)}), "");
  EXPECT_THAT(cluster.CommandFor({turns::Id(2), turns::Id(3)}), testing::EndsWith("--force"));
}

TEST(RingObstacles, AForcedChangeDoesNotSkipASourceThatWouldDropTheLastCopy) {
  SmallCluster cluster({"dc1", "dc1", "dc1"}, SimpleOf(1));
  ASSERT_TRUE(cluster.Put(Leave{.node = turns::Id(1), .forced = true, .in_turn = true}));
  EXPECT_EQ(cluster.CommandFor({turns::Id(1)}), "tholos remove n1:7000");
  EXPECT_EQ(cluster.CommandFor({turns::Id(2)}), "tholos remove n2:7000") << "nor such a receiver";
}

TEST(RingObstacles, AForcedChangeStreamsTheCopyOfAnotherDatacenter) {
  SmallCluster cluster({"dc1", "dc1", "dc2"},
                       {{"class", "NetworkTopologyStrategy"}, {"dc1", "1"}, {"dc2", "1"}});
  ASSERT_TRUE(cluster.Put(RemovalOfNode(1, /*forced=*/true)) && cluster.AdmitTurns(nullptr));
  const ring::ClusterState::Ptr state = cluster->State();
  const ring::Transfer transfer = ring::TransfersTo(*state, turns::Id(2)).at(0);
  ASSERT_EQ(transfer.keyspace, "ks");
  EXPECT_THAT(ChooseSources(*cluster, *state, transfer, {.down = {turns::Id(1)}}).nodes,
              testing::ElementsAre(turns::Id(3)));
}

TEST(RingObstacles, AnExcusedNodeIsRememberedUntilItIsRebuilt) {
  SmallCluster cluster({"dc1", "dc1", "dc1", "dc1", "dc1"}, SimpleOf(3));
  ASSERT_TRUE(cluster.Put(RemovalOfNode(1)) && cluster.AdmitTurns(nullptr));
  EXPECT_FALSE(cluster.Put(Excuse{cluster.Plan(), turns::Id(2)})) << "only if it is forced";
  ASSERT_TRUE(cluster.Put(RemovalOfNode(1, /*forced=*/true)));
  EXPECT_EQ(cluster.CommandFor({turns::Id(1), turns::Id(2)}), "");
  EXPECT_FALSE(cluster->ring_change.has_value());
  EXPECT_TRUE(cluster->unstreamed.contains({turns::Id(2), "ks"}));
  EXPECT_EQ(Metadata::Decode(cluster->Encode())->unstreamed, cluster->unstreamed);
  const data::Schema fewer = *cluster->schema->WithAlteredKeyspace({"ks", SimpleOf(1)}, 99);
  const ChangeSchema lower{fewer.ChangesSince(*cluster->schema), cluster->schema_epoch};
  EXPECT_FALSE(cluster.Put(lower)) << "it would become the only replica of data that it lacks";
  ASSERT_TRUE(cluster.Put(Rebuild{turns::Id(2)}));
  EXPECT_EQ(cluster.CommandFor({}), "");
  EXPECT_THAT(cluster->unstreamed, testing::IsEmpty());
  EXPECT_TRUE(cluster.Put(lower));
}

TEST(RingObstacles, TheNewEntriesSurviveTheLog) {
  const auto again = [](const Change& change) {
    return DecodeEntry(EncodeEntry({.id = {}, .change = change}))->change;
  };
  const auto preempt = std::get<Preempt>(again(Preempt{7, {turns::Id(1), turns::Id(2)}}));
  EXPECT_EQ(preempt.members_epoch, 7);
  EXPECT_THAT(preempt.nodes, testing::ElementsAre(turns::Id(1), turns::Id(2)));
  const auto excuse = std::get<Excuse>(again(Excuse{8, turns::Id(3)}));
  EXPECT_EQ(excuse.plan, 8);
  EXPECT_EQ(excuse.node, turns::Id(3));
}

TEST(Remedy, NamesANodeByItsHostIdIfAnotherHasItsAddress) {
  base::RandomStream random(1);
  const ring::NodeId replacement = base::Uuid::Random(random);
  const Remedy cancel{.nodes = {replacement}};
  Metadata now;
  now.members[replacement].node.internode = {"10.0.0.3", 7000};
  EXPECT_EQ(cancel.Command(now), "tholos cancel 10.0.0.3:7000");
  now.members[base::Uuid::Random(random)].node.internode = {"10.0.0.3", 7000};
  EXPECT_EQ(cancel.Command(now), "tholos cancel " + replacement.ToString());
}

}  // namespace
}  // namespace tholos::cluster
