#include "cluster/redundancy.h"

#include <algorithm>
#include <set>

#include "cluster/ring_entries.h"
#include "cluster/ring_plan.h"
#include "cluster/system_replication.h"

namespace tholos::cluster {
namespace {

// With fewer, the death of one more stops the metadata log.
constexpr size_t kNodesLeftMin = 3;

std::string ObstacleInKeyspace(const ring::ClusterState& state, const std::string& keyspace,
                               const ring::NodeInfo& dead) {
  const auto strategy = state.StrategyOf(keyspace);
  const auto ranges = state.Ranges(keyspace);
  if (!strategy.ok() || !ranges.ok())
    return base::StrCat("the replicas of keyspace ", keyspace, " are unknown");
  const bool is_simple = (*strategy)->kind == ring::ReplicationStrategy::Kind::kSimple;
  const uint32_t factor = (*strategy)->FactorIn(dead.datacenter);
  if (factor == 0) return "";
  const auto is_peer = [&](const ring::NodeId& id) {
    return id != dead.id && (is_simple || state.Find(id)->datacenter == dead.datacenter);
  };
  const std::string where = is_simple ? "" : " in datacenter " + dead.datacenter;
  for (const ring::RangeReplicas& range : *ranges) {
    if (std::ranges::count(range.replicas, dead.id) > 0 &&
        (std::ranges::count_if(range.replicas, is_peer) <= factor / 2 ||
         range.replicas.size() - 1 <= (*strategy)->factor / 2))
      return base::StrCat("some rows of keyspace ", keyspace, " have no quorum", where,
                          " without it");
  }
  size_t nodes = 0;
  std::set<std::string> racks;
  for (const auto& [id, node] : state.nodes()) {
    if (!is_peer(id)) continue;
    ++nodes;
    racks.insert(node.rack);
  }
  if (nodes < factor)
    return base::StrCat("keyspace ", keyspace, " needs ", factor, " nodes", where, ", and ", nodes,
                        " would remain");
  if (!is_simple && racks.size() < factor && !racks.contains(dead.rack))
    return base::StrCat("it is the last node of rack ", dead.rack, ", which keyspace ", keyspace,
                        " needs");
  return "";
}

}  // namespace

Admit AdmissionOfDead(const Metadata& now, const NodeSet& waiting) {
  Admit admit{.members_epoch = now.members_epoch};
  for (const ring::NodeId& id : waiting) {
    if (!now.turns.at(id).dead) continue;
    admit.nodes[id];
    if (!Apply(now, now.epoch + 1, admit).verdict.ok()) admit.nodes.erase(id);
  }
  return admit;
}

std::optional<GiveWay> ChooseWayToGive(const Metadata& now, const NodeSet& stalled,
                                       const NodeSet& down) {
  if (!now.ring_change.has_value() || stalled.empty()) return std::nullopt;
  const GiveWay whole{.plan = now.ring_change->plan};
  const Applied cleared = Apply(now, now.epoch + 1, whole);
  if (!cleared.verdict.ok()) return std::nullopt;
  const Metadata& free = *cleared.next;
  NodeSet waiting;
  // Otherwise the change is about dead nodes alone, and would only begin again.
  bool has_others =
      !now.ring_change->tokens_after.empty() || !now.ring_change->rebuilds.empty() ||
      !std::ranges::all_of(now.ring_change->replication_before,
                           [](const auto& keyspace) { return FollowsRing(keyspace.first); });
  for (const auto& [id, turn] : free.turns) {
    has_others |= !turn.dead && !now.turns.contains(id);
    if (down.contains(turn.replaces.value_or(id)) && !(turn.replaces && down.contains(id)))
      waiting.insert(id);
  }
  const Admit admit = AdmissionOfDead(free, waiting);
  if (!has_others || admit.nodes.empty()) return std::nullopt;
  const Metadata::Ptr restoring = Apply(free, free.epoch + 1, admit).next;
  if (!FindObstacles(*restoring, down).blockers.empty()) return std::nullopt;
  const std::vector<ring::NodeId> receivers = ring::Receivers(*restoring->State());
  const auto was_waiting = [&now](const auto& node) { return now.turns.contains(node.first); };
  const auto is_needed = [&](const ring::NodeId& id) {
    return std::ranges::count(receivers, id) > 0;
  };
  if (std::ranges::none_of(admit.nodes, was_waiting) && std::ranges::all_of(stalled, is_needed))
    return std::nullopt;
  // If only new nodes are in the way, the others keep what they have streamed.
  const GiveWay joins{whole.plan, stalled};
  return Apply(now, now.epoch + 1, joins).verdict.ok() ? joins : whole;
}

std::string ObstacleToRemoval(const Metadata& now, const ring::NodeId& node, const NodeSet& down,
                              const data::Schema& system) {
  if (down.size() > 1)
    return base::StrCat(down.size(), " nodes are down, which may be a network partition");
  if (now.ring_change.has_value()) return "the ring is changing: " + now.ring_change->what;
  if (!now.turns.empty()) return DescribeTurns(now);
  if (!now.unstreamed.empty()) return "a node has not streamed all of its data yet";
  if (now.members.size() <= kNodesLeftMin) return "fewer than three nodes would remain";
  const ring::ClusterState::Ptr state = now.State();
  for (const data::KeyspaceSchema* keyspace : now.schema->keyspaces()) {
    if (FollowsRing(keyspace->name) || system.FindKeyspace(keyspace->name) != nullptr) continue;
    std::string obstacle = ObstacleInKeyspace(*state, keyspace->name, now.members.at(node).node);
    if (!obstacle.empty()) return obstacle;
  }
  const Applied begun = Apply(now, now.epoch + 1, RemoveUnattended{now.members_epoch, node});
  if (!begun.verdict.ok()) return std::string(begun.verdict.message());
  if (!FindObstacles(*begun.next, down).blockers.empty())
    return "it may have writes that no other node has";
  return "";
}

}  // namespace tholos::cluster
