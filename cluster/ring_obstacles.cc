#include "cluster/ring_obstacles.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/algorithm/container.h"
#include "base/strings.h"
#include "cluster/ring_entries.h"
#include "cluster/ring_plan.h"
#include "cluster/system_replication.h"
#include "ring/quorums.h"

namespace tholos::cluster {
namespace {

using Verb = Remedy::Verb;

// Returns the metadata as it is once the leader has preempted the running change wherever it can.
Metadata::Ptr AfterPreemptions(Metadata::Ptr now, const NodeSet& down) {
  // Each round ends at least one turn.
  while (const auto preempt = PreemptionOf(*now, FindObstacles(*now, down).blockers, down)) {
    Applied applied = Apply(*now, now->epoch + 1, *preempt);
    if (!applied.verdict.ok()) break;
    now = std::move(applied.next);
  }
  return now;
}

// Joining nodes come first: removing one frees the node that it was to replace.
Remedy RemovalOf(const Metadata& now, const NodeSet& nodes, bool forced) {
  Remedy remedy{.verb = Verb::kRemove, .nodes = {nodes.begin(), nodes.end()}, .forced = forced};
  std::ranges::sort(remedy.nodes, {}, [&now](const ring::NodeId& id) {
    const ring::NodeInfo& node = now.members.at(id).node;
    return std::pair(node.status != ring::NodeStatus::kJoining, node.internode);
  });
  return remedy;
}

// Returns the blockers that are left after the removal, or nothing if it is refused.
std::optional<NodeSet> BlockersAfter(Metadata::Ptr now, const Remedy& removal,
                                     const NodeSet& down) {
  for (const ring::NodeId& node : removal.nodes) {
    Applied applied =
        Apply(*now, now->epoch + 1,
              Leave{.node = node, .dead = true, .forced = removal.forced, .in_turn = true});
    if (!applied.verdict.ok()) return std::nullopt;
    now = std::move(applied.next);
  }
  return FindObstacles(*AfterPreemptions(std::move(now), down), down).blockers;
}

// Removing nodes moves ranges to others, which may be down too. So the set grows until it suffices.
std::optional<Remedy> FindRemoval(const Metadata::Ptr& now, NodeSet blockers, const NodeSet& down,
                                  bool forced) {
  NodeSet named;
  while (true) {
    const size_t count = named.size();
    for (const ring::NodeId& id : blockers)
      if (forced || !now->RemovesAsDead(id)) named.insert(id);
    for (const auto& [id, turn] : now->turns) {
      if (turn.replaces.has_value() && named.contains(*turn.replaces) && down.contains(id))
        named.insert(id);
    }
    if (named.size() == count) return std::nullopt;
    Remedy removal = RemovalOf(*now, named, forced);
    std::optional<NodeSet> left = BlockersAfter(now, removal, down);
    if (!left.has_value()) return std::nullopt;
    if (left->empty()) return removal;
    blockers = *std::move(left);
  }
}

bool CanBeAdmitted(const Metadata& now, const ring::NodeId& id) {
  // Which tokens a joining node gets does not matter here.
  return Apply(now, now.epoch + 1, Admit{now.members_epoch, {{id, {0}}}}).verdict.ok();
}

// Roles are written at QUORUM over all datacenters, so no datacenter has acknowledged any alone.
bool SurvivorsHaveAllRoles(const Metadata& now, const ring::Transfer& transfer,
                           const ring::ReplicaSet& replicas, const NodeSet& down) {
  if (!FollowsRing(transfer.keyspace) || !now.ring_change.has_value()) return false;
  const auto lacking = absl::c_count_if(replicas, [&](const ring::NodeId& node) {
    return down.contains(node) || now.ring_change->rebuilds.contains(node) ||
           now.unstreamed.contains({node, transfer.keyspace});
  });
  return static_cast<size_t>(lacking) <= replicas.size() / 2;
}

// A change of replication can take a range from a whole datacenter, or from the one replica that took a write. Cleanup would erase
// what they alone have, so each is needed until it is removed as dead. If the dead are a local quorum, that needs --force.
NodeSet LostWithReplication(const Metadata& now, const ring::ClusterState& state,
                            const ring::Transfer& transfer, const Outages& outages) {
  NodeSet lost;
  if (!state.transition().replication_before.contains(transfer.keyspace) ||
      FollowsRing(transfer.keyspace) || transfer.keyspace == kExpendableKeyspace)
    return lost;
  const ring::TokenReplicas& replicas = ring::ReplicasOf(state, transfer);
  for (const ring::NodeId& node : replicas.leaving) {
    const auto is_local = [&](const ring::NodeId& other) {
      return state.DatacenterOf(other) == state.DatacenterOf(node);
    };
    const auto is_dead = [&](const ring::NodeId& other) {
      return is_local(other) && now.RemovesAsDead(other);
    };
    if (now.RemovesAsDead(node) ? 2 * absl::c_count_if(replicas.natural, is_dead) >
                                      absl::c_count_if(replicas.natural, is_local)
                                : outages.lasting.contains(node))
      lost.insert(node);
  }
  return lost;
}

}  // namespace

StreamSources ChooseSources(const Metadata& now, const ring::ClusterState& state,
                            const ring::Transfer& transfer, const Outages& outages) {
  const auto alive = [&](const ring::NodeId& node) { return !outages.down.contains(node); };
  StreamSources sources;
  const auto choose = [&](const ring::ReplicaSet& nodes, size_t needed) {
    for (const ring::NodeId& node : nodes) {
      if (needed == 0 || !alive(node)) continue;
      sources.nodes.push_back(node);
      --needed;
    }
    for (const ring::NodeId& node : nodes)
      if (needed > 0 && !alive(node)) sources.missing.insert(node);
    return needed == 0;
  };
  bool enough = true;
  if (transfer.replaced.has_value() && alive(*transfer.replaced)) {
    sources.nodes = {*transfer.replaced};
  } else {
    enough &= choose(transfer.others, transfer.others_needed);
    enough &= choose(transfer.far, transfer.far_needed);
    if (!enough && transfer.replaced.has_value()) sources.missing.insert(*transfer.replaced);
  }
  const ring::TokenReplicas& replicas = ring::ReplicasOf(state, transfer);
  const NodeSet lost = LostWithReplication(now, state, transfer, outages);
  enough &= lost.empty();
  sources.missing.insert(lost.begin(), lost.end());
  const bool expendable = transfer.keyspace == kExpendableKeyspace;
  std::erase_if(sources.missing, [&](const ring::NodeId& node) {
    if (now.RemovesAsDead(node) &&
        SurvivorsHaveAllRoles(now, transfer, replicas.natural, outages.down)) {
      return true;
    }
    if (!expendable && !(now.ring_change.has_value() && now.ring_change->forced)) return false;
    if (now.RemovesAsDead(node)) return true;
    return outages.lasting.contains(node) &&
           (expendable || !absl::c_linear_search(replicas.leaving, node));
  });
  // The receiver may be the incomplete one: the number of sources counts on its own copy.
  const bool incomplete = absl::c_any_of(replicas.natural, [&](const ring::NodeId& node) {
    return now.unstreamed.contains({node, transfer.keyspace});
  });
  if (sources.missing.empty() && (!enough || incomplete)) {
    // No subset is known to have every write, so all that is left is streamed, from any datacenter.
    sources.nodes = replicas.natural;
    std::erase_if(sources.nodes, [&](const ring::NodeId& node) { return !alive(node); });
  }
  return sources;
}

NodeSet QuorumOfOldRing(const Metadata& now, NodeSet unaware) {
  std::erase_if(unaware, [&now](const ring::NodeId& id) { return now.RemovesAsDead(id); });
  for (const auto& [id, turn] : now.turns)
    if (turn.dead) unaware.erase(turn.replaces.value_or(id));
  if (unaware.empty() || !now.ring_change.has_value()) return {};
  Metadata before = now;
  before.ring_change->switched = false;
  // The system keyspaces are in every datacenter. They would keep the nodes of a lost one from being removed one by one.
  for (const data::KeyspaceSchema* keyspace : now.schema->keyspaces()) {
    if (!FollowsRing(keyspace->name) && keyspace->name != kExpendableKeyspace) continue;
    if (auto schema = before.schema->WithoutKeyspace(keyspace->name, 0); schema.ok())
      before.schema = std::make_shared<const data::Schema>(*std::move(schema));
  }
  const bool are_quorum =
      !ring::KeyspaceWithAQuorum(*before.State(), {unaware.begin(), unaware.end()}, /*moving=*/true)
           .empty();
  return are_quorum ? unaware : NodeSet();
}

Obstacles FindObstacles(const Metadata& now, const NodeSet& down) {
  Obstacles obstacles;
  if (down.empty() || !now.ring_change.has_value()) return obstacles;
  if (now.ring_change->switched) return {.blockers = QuorumOfOldRing(now, down)};
  const ring::ClusterState::Ptr state = now.State();
  const Outages outages{down, down};
  for (const ring::NodeId& receiver : ring::Receivers(*state)) {
    if (now.ring_change->received.contains(receiver)) continue;
    if (!down.contains(receiver)) {
      for (const ring::Transfer& transfer : ring::TransfersTo(*state, receiver))
        obstacles.blockers.merge(ChooseSources(now, *state, transfer, outages).missing);
    } else if (const auto keyspaces = KeyspacesLeftUnstreamed(now, *state, receiver)) {
      obstacles.excusable[receiver] = !absl::c_all_of(*keyspaces, FollowsRing);
    } else {
      obstacles.blockers.insert(receiver);
    }
  }
  return obstacles;
}

std::optional<Preempt> PreemptionOf(const Metadata& now, const NodeSet& blockers,
                                    const NodeSet& down) {
  Preempt preempt{.members_epoch = now.members_epoch};
  for (const auto& [id, turn] : now.turns) {
    if (!turn.dead || !blockers.contains(turn.replaces.value_or(id))) continue;
    if (!turn.replaces.has_value() || !down.contains(id)) preempt.nodes.insert(id);
  }
  if (preempt.nodes.empty()) return std::nullopt;
  return preempt;
}

std::string Remedy::Command(const Metadata& now) const {
  std::string text = verb == Verb::kRemove   ? "tholos remove"
                     : verb == Verb::kCancel ? "tholos cancel"
                                             : "tholos decommission";
  for (const ring::NodeId& id : nodes) {
    // A replacement can have the address of the dead node.
    const std::string address = now.members.at(id).node.internode.ToString();
    base::StrAppend(&text, " ", FindMember(now, address).ok() ? address : id.ToString());
  }
  return forced ? text + " --force" : text;
}

std::string WayOut::Advice(const Metadata& now) const {
  const bool one = awaited.size() == 1;
  std::string text =
      base::StrCat(one ? "Start it again; or, if it is" : "Start them again; or, if they are",
                   " lost for good, run `", remedy.Command(now), "`");
  if (remedy.forced) return text + ". Writes that no other node has are lost then";
  if (remedy.verb != Verb::kCancel) return text;
  return text + ". Then remove all lost nodes with one `tholos remove --force`";
}

std::optional<WayOut> FindWayOut(const Metadata& now, const NodeSet& down) {
  const auto start = std::make_shared<const Metadata>(now);
  WayOut way{.awaited = FindObstacles(*AfterPreemptions(start, down), down).blockers};
  if (way.awaited.empty()) return std::nullopt;
  for (const bool forced : {false, true}) {
    if (std::optional<Remedy> removal = FindRemoval(start, way.awaited, down, forced)) {
      way.remedy = *std::move(removal);
      break;
    }
  }
  return way;
}

std::map<ring::NodeId, TurnWait> ExplainTurns(const Metadata& now, const NodeSet& down) {
  std::map<ring::NodeId, TurnWait> waits;
  std::vector<ring::NodeId> eligible;
  for (const auto& [id, turn] : now.turns) {
    const Remedy cancel{.verb = Verb::kCancel, .nodes = {id}};
    if (turn.dead && !down.contains(turn.replaces.value_or(id))) {
      waits[id] = {"the node that is being removed is up again. Stop it permanently", cancel};
    } else if (now.IsToJoin(id) && down.contains(id)) {
      waits[id] = {"it cannot be reached. Start it again", cancel};
    } else {
      waits[id] = {"its turn"};
      eligible.push_back(id);
    }
  }
  const std::string keyspace = KeyspaceThatLacks(now);
  if (now.ring_change.has_value() || keyspace.empty() ||
      absl::c_any_of(eligible, [&now](const ring::NodeId& id) { return CanBeAdmitted(now, id); })) {
    return waits;
  }
  for (const ring::NodeId& id : eligible) {
    if (now.IsToJoin(id)) continue;
    Remedy remedy{down.contains(id) ? Verb::kRemove : Verb::kDecommission, {id}, /*forced=*/true};
    waits[id] = {base::StrCat("there would be fewer nodes than keyspace ", keyspace,
                              " has replicas. Lower its replication"),
                 std::move(remedy)};
  }
  return waits;
}

}  // namespace tholos::cluster
