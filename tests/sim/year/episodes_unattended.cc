// remove_dead_after is set, and nobody gives a command. A single dead node goes if that is safe, and nodes that are cut off together stay.
#include <algorithm>

#include "base/strings.h"
#include "cluster/metadata_log.h"
#include "cluster/ring_mover.h"
#include "tests/sim/year/year.h"

namespace tholos::sim::year {
namespace {

constexpr absl::Duration kDeadFor = absl::Seconds(15);
// It also covers the failure detector, an election, and the leader's confirmations.
constexpr absl::Duration kRemovalBegins = absl::Seconds(55);

bool SomeNodeLeaves(World& world, size_t members) {
  const cluster::Metadata::Ptr now = world.Metadata();
  return now->members.size() < members ||
         std::ranges::any_of(
             now->members,
             [](const auto& member) {
               return member.second.node.status == ring::NodeStatus::kLeaving;
             });
}

Task<absl::Status> AskForObstacle(node::Node& node, std::string* obstacle) {
  for (const auto& removal : co_await node.ring().UnattendedRemovals())
    *obstacle = removal.obstacle;
  co_return absl::OkStatus();
}

}  // namespace

Task<void> Year::SetRemoveDeadAfter(std::string value) {
  co_await world_.Insist("the change of remove_dead_after",
                         [&] { return admin_.StoreSetting("remove_dead_after", value); });
}

Task<void> Year::CutOffTwo() {
  const std::vector<int> nodes = world_.Shuffled(world_.cluster().InUse());
  world_.Note(base::StrCat("n", nodes[0], " and n", nodes[1], " are cut off"));
  ++world_.report().faults;
  Rules cut = world_.links().CutOff(Only(nodes[0]) | Only(nodes[1]));
  const auto leaves = [&] { return SomeNodeLeaves(world_, nodes.size()); };
  bool removed = co_await world_.Within(kDeadFor + absl::Seconds(20), leaves);
  // They return one by one.
  cut = world_.links().CutOff(Only(nodes[0]));
  removed = removed || co_await world_.Within(kDeadFor / 2, leaves);
  cut.clear();
  if (removed) world_.Violation("a node was removed unattended in a partition");
  co_await AwaitRest();
}

Task<void> Year::UnattendedRemoval() {
  SimCluster& cluster = world_.cluster();
  const Replication replication = Replication::Of(world_);
  const int n = world_.AnyNode();
  if (replication.total() < 2 || cluster.node(n)->metadata().log().voters().size() < 3) co_return;
  co_await SetRemoveDeadAfter(absl::FormatDuration(kDeadFor));
  if (cluster.InUse().size() >= 5 && world_.Chance(0.6)) co_await CutOffTwo();

  const int local =
      replication.simple || cluster.datacenter(n) == 0 ? replication.dc1 : replication.dc2;
  const bool is_safe = CanSpare(Only(n)) && (local == 0 || local >= 3);
  const bool may_force = replication.HasOneReplicaIn(cluster.datacenter(n));
  const size_t members = cluster.InUse().size();
  const Dead dead = Die(n);
  const bool begins =
      co_await world_.Within(kRemovalBegins, [&] { return SomeNodeLeaves(world_, members); });
  if (begins && !is_safe)
    world_.Violation("a node was removed unattended, although that is not safe");
  if (begins) {
    world_.Note(base::StrCat("n", n, " is removed unattended"));
    co_await world_.Await("the end of the unattended removal",
                          [&] { return !world_.Metadata()->members.contains(dead.id); });
  } else {
    std::string obstacle;
    const absl::Status asked = co_await world_.Call(
        world_.AnyNode(),
        [&obstacle](node::Node& node) { return AskForObstacle(node, &obstacle); });
    if (asked.ok() && obstacle.empty())
      world_.Violation("a dead node is not removed, and no reason is given");
    world_.Note(base::StrCat("n", n, " is not removed: ", obstacle));
  }
  co_await SetRemoveDeadAfter("");
  // An obstacle may have passed at the last moment.
  if (SomeNodeLeaves(world_, members)) {
    co_await RemoveDead(dead, may_force);
  } else {
    co_await ReplaceDead(dead, n, may_force);
  }
  co_await RingChangeEnds();
}

}  // namespace tholos::sim::year
