// Entries that deal with nodes which die while the ring changes. All need format level 6.
//
//   Leave, again    A node that joins, leaves or waits for its turn is declared dead, or its change is forced.
//   Preempt         The running change takes in the removal of dead nodes, and is planned anew.
//   Excuse          The running change stops waiting for a node that is down and stays a member.
//
// Until a change is switched, reads go by the old ring and every write reaches a quorum of it. A change can
// therefore be planned anew at any point before that, provided that everything is streamed again.
#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/metadata.h"
#include "cluster/ring_entries.h"
#include "cluster/system_replication.h"
#include "ring/features.h"
#include "ring/transfers.h"

namespace tholos::cluster {
namespace {

using ring::NodeStatus;

// The change gets a new name, under which no node has streamed anything (moved_ranges.h).
void RestartRingChange(Metadata* next) {
  RingChange change = *next->ring_change;
  for (const auto& [id, member] : next->members) {
    const bool rebuilt = change.rebuilds.contains(id) && change.received.contains(id);
    if (change.MovesOrRebuilds(id) && !rebuilt) next->cancelled.insert(id);
  }
  if (feature::kIntent.WasOnAt(next->FormatLevel())) change.first_began = change.id();
  change.tokens_after.clear();
  change.weights_after.clear();
  change.rebuilds.clear();
  change.received.clear();
  change.evens_out = change.narrowed = false;
  BeginRingChange(std::move(change), next);
}

void DeclareDead(const ring::NodeId& id, Metadata* next) {
  RingChange& change = *next->ring_change;
  if (change.dead) return;
  change.declared_dead.insert(id);
  change.dead = std::ranges::all_of(next->members, [&change](const auto& member) {
    return member.second.node.status != NodeStatus::kLeaving ||
           change.declared_dead.contains(member.first);
  });
  if (change.dead) change.declared_dead.clear();
}

absl::Status RemoveJoiningNode(const Leave& leave, Metadata* next) {
  if (next->IsToJoin(leave.node)) return PutWithdraw({.node = leave.node}, next);
  const ring::NodeInfo node = next->members.at(leave.node).node;
  if (next->ring_change->switched) {
    return absl::AbortedError(base::StrCat(
        NameOf(node), " has all its data and becomes a member in a moment. Remove it then"));
  }
  next->ring_change->forced |= leave.forced;
  // A withdrawal lets the other nodes keep what they have streamed.
  Metadata withdrawn = *next;
  if (PutWithdraw({next->ring_change->plan, leave.node}, &withdrawn).ok()) {
    *next = std::move(withdrawn);
    return absl::OkStatus();
  }
  next->members.erase(leave.node);
  for (auto& [id, member] : next->members) {
    if (member.node.status == NodeStatus::kLeaving && member.node.tokens == node.tokens)
      member.node.status = NodeStatus::kNormal;
  }
  if (const std::string keyspace = KeyspaceThatLacks(*next);
      !keyspace.empty() && !next->ring_change->forced) {
    return TooFewNodes(node, keyspace);
  }
  RestartRingChange(next);
  return absl::OkStatus();
}

absl::Status CheckRecoveryLevel(const Metadata& now) {
  if (feature::kRecovery.WasOnAt(now.FormatLevel())) return absl::OkStatus();
  return Refused("nodes of an older release are in the cluster");
}

}  // namespace

bool Metadata::RemovesAsDead(const ring::NodeId& id) const {
  const auto member = members.find(id);
  return ring_change.has_value() && member != members.end() &&
         member->second.node.status == NodeStatus::kLeaving &&
         (ring_change->dead || ring_change->declared_dead.contains(id));
}

absl::Status PutRepeatedLeave(const Leave& leave, Metadata* next) {
  const ring::NodeInfo& node = next->members.at(leave.node).node;
  absl::Status refusal = CheckStays(*next, node);
  if (node.status == NodeStatus::kJoining)
    return leave.dead ? RemoveJoiningNode(leave, next) : refusal;
  // A repeated removal is accepted, so that the command can wait for its end. A repeated decommission
  // is accepted only if it adds --force.
  const auto accepts = [&leave](bool dead, bool forced) {
    return leave.dead || (leave.forced && !forced && !dead);
  };
  for (auto& [id, turn] : next->turns) {
    if (turn.replaces.value_or(id) != leave.node) continue;
    if (!accepts(turn.dead, turn.forced) || (turn.replaces.has_value() && !leave.forced))
      return refusal;
    turn.dead |= leave.dead;
    turn.forced |= leave.forced;
    next->members_epoch = next->epoch;
    return absl::OkStatus();
  }
  if (!next->ring_change.has_value()) return refusal;
  RingChange& change = *next->ring_change;
  if (!accepts(next->RemovesAsDead(leave.node), change.forced)) return refusal;
  change.forced |= leave.forced;
  if (leave.dead) DeclareDead(leave.node, next);
  change.what = DescribeMoves(*next, change);
  return absl::OkStatus();
}

absl::Status PutPreempt(const Preempt& preempt, Metadata* next) {
  THOLOS_RETURN_IF_ERROR(CheckRecoveryLevel(*next));
  if (preempt.members_epoch != next->members_epoch)
    return absl::AbortedError("the ring has changed since");
  if (!next->ring_change.has_value() || next->ring_change->switched || preempt.nodes.empty())
    return Refused("no change of the ring waits for these nodes");
  for (const ring::NodeId& id : preempt.nodes) {
    const auto found = next->turns.find(id);
    if (found == next->turns.end() || !found->second.dead)
      return Refused(base::StrCat("node ", id.ToString(), " removes or replaces no dead node"));
    const Turn turn = found->second;
    next->turns.erase(found);
    ring::NodeInfo& dead = next->members.at(turn.replaces.value_or(id)).node;
    if (turn.replaces.has_value()) next->members.at(id).node.tokens = dead.tokens;
    dead.status = NodeStatus::kLeaving;
    DeclareDead(dead.id, next);
    next->ring_change->forced |= turn.forced;
  }
  next->tokens_pinned = false;
  RestartRingChange(next);
  return absl::OkStatus();
}

// The node may miss a range only if no live node gives that range up: the remaining replicas then keep all
// that is left of it. For the keyspaces of users the change must also be forced, because until the node
// is rebuilt it answers reads without the rows.
std::optional<std::set<std::string>> KeyspacesLeftUnstreamed(const Metadata& now,
                                                             const ring::ClusterState& state,
                                                             const ring::NodeId& node) {
  const auto member = now.members.find(node);
  if (!feature::kRecovery.WasOnAt(now.FormatLevel()) || !now.ring_change.has_value() ||
      now.ring_change->switched || now.ring_change->MovesOrRebuilds(node) ||
      member == now.members.end() || member->second.node.status != NodeStatus::kNormal) {
    return std::nullopt;
  }
  std::set<std::string> keyspaces;
  for (const ring::Transfer& transfer : ring::TransfersTo(state, node)) {
    if (transfer.keyspace == kExpendableKeyspace) continue;
    const ring::ReplicaSet& leaving = ring::ReplicasOf(state, transfer).leaving;
    const auto dead = [&now](const ring::NodeId& id) { return now.RemovesAsDead(id); };
    if (leaving.empty() || !std::ranges::all_of(leaving, dead)) return std::nullopt;
    if (!now.ring_change->forced && !FollowsRing(transfer.keyspace)) return std::nullopt;
    keyspaces.insert(transfer.keyspace);
  }
  return keyspaces;
}

absl::Status PutExcuse(const Excuse& excuse, Metadata* next) {
  THOLOS_RETURN_IF_ERROR(CheckRecoveryLevel(*next));
  THOLOS_ASSIGN_OR_RETURN(RingChange* const change, FindRingChange(excuse.plan, next));
  const auto keyspaces = KeyspacesLeftUnstreamed(*next, *next->State(), excuse.node);
  if (!keyspaces.has_value())
    return Refused(base::StrCat("the change cannot go on without node ", excuse.node.ToString()));
  if (!change->received.insert(excuse.node).second) return absl::OkStatus();
  for (const std::string& keyspace : *keyspaces) next->unstreamed.emplace(excuse.node, keyspace);
  return absl::OkStatus();
}

void ForgetWhatIsResolved(Metadata* next) {
  std::optional<RingChange>& change = next->ring_change;
  if (change.has_value()) {
    std::erase_if(change->declared_dead,
                  [next](const ring::NodeId& id) { return !next->RemovesAsDead(id); });
  }
  std::erase_if(next->unstreamed, [&](const auto& entry) {
    const auto& [node, keyspace] = entry;
    if (!next->members.contains(node) || next->schema->FindKeyspace(keyspace) == nullptr)
      return true;
    if (!change.has_value() || !change->received.contains(node)) return false;
    const auto rebuild = change->rebuilds.find(node);
    return rebuild != change->rebuilds.end() &&
           (rebuild->second.keyspace.empty() || rebuild->second.keyspace == keyspace);
  });
}

}  // namespace tholos::cluster
