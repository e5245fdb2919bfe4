// Nodes that wait for their turns: how they come into a change of the ring together, and out of it one
// by one.
#include <algorithm>
#include <tuple>
#include <utility>

#include "base/strings.h"
#include "cluster/metadata.h"
#include "cluster/ring_entries.h"

namespace tholos::cluster {
namespace {

using ring::NodeStatus;

bool GetsData(const Metadata& now, const ring::NodeId& node) {
  const ring::ClusterState::Ptr state = now.State();
  for (const data::KeyspaceSchema* keyspace : now.schema->keyspaces()) {
    const auto ranges = state->Ranges(keyspace->name);
    if (!ranges.ok()) continue;
    for (const ring::RangeReplicas& range : *ranges) {
      if (std::find(range.pending.begin(), range.pending.end(), node) != range.pending.end())
        return true;
    }
  }
  return false;
}

// The member, if any, of that state and with these tokens.
Member* With(NodeStatus status, const std::vector<data::Token>& tokens, Metadata* next) {
  for (auto& [id, member] : next->members)
    if (member.node.status == status && member.node.tokens == tokens) return &member;
  return nullptr;
}

}  // namespace

absl::Status CheckStays(const Metadata& now, const ring::NodeInfo& node) {
  if (node.status == NodeStatus::kJoining)
    return Refused(base::StrCat(NameOf(node), " is bootstrapping. Cancel that instead"));
  const bool replaced = std::any_of(now.turns.begin(), now.turns.end(), [&node](const auto& turn) {
    return turn.second.replaces == node.id;
  });
  if (node.status == NodeStatus::kNormal && !now.turns.contains(node.id) && !replaced)
    return absl::OkStatus();
  return absl::AbortedError(base::StrCat(NameOf(node), " is already leaving"));
}

absl::Status PutTurn(const ring::NodeId& node, Turn turn, Metadata* next) {
  if (!next->HasTurns()) return Refused("nodes of an older release are in the cluster");
  next->turns[node] = std::move(turn);
  next->members_epoch = next->epoch;
  return absl::OkStatus();
}

absl::Status PutJoinInTurn(const Join& join, Metadata* next) {
  if (join.replaces.has_value()) {
    const auto dead = next->members.find(*join.replaces);
    if (dead == next->members.end()) {
      return Refused(base::StrCat("node ", join.replaces->ToString(),
                                  ", which is to be replaced, is not a member"));
    }
    if (absl::Status status = CheckStays(*next, dead->second.node); !status.ok()) return status;
  }
  Member member = join.member;
  member.node.status = NodeStatus::kJoining;
  member.node.tokens.clear();
  const ring::NodeId id = member.node.id;
  const Turn turn{join.replaces, join.replaces.has_value(), join.forced};
  if (absl::Status status = PutTurn(id, turn, next); !status.ok()) return status;
  next->members[id] = std::move(member);
  return absl::OkStatus();
}

absl::Status PutNoTurns(Metadata* next) {
  if (next->turns.empty()) return Refused("no change of the ring is under way");
  std::erase_if(next->members, [next](const auto& member) { return next->IsToJoin(member.first); });
  next->turns.clear();
  next->members_epoch = next->epoch;
  return absl::OkStatus();
}

absl::Status PutAdmit(const Admit& admit, Metadata* next) {
  if (absl::Status status = CheckQuiet(*next); !status.ok() && !next->TakesNodes()) return status;
  if (admit.members_epoch != next->members_epoch)
    return absl::AbortedError("other nodes came in since tokens were chosen");
  const Metadata before = *next;
  // All data that nobody has any more are given up, or none; who leaves is waited for, or is dead.
  std::optional<bool> forced, dead;
  for (const auto& [id, tokens] : admit.nodes) {
    const auto found = next->turns.find(id);
    if (found == next->turns.end())
      return Refused(base::StrCat("node ", id.ToString(), " does not wait for a turn"));
    const Turn turn = found->second;
    ring::NodeInfo& node = next->members.at(id).node;
    const bool joins = next->IsToJoin(id);
    const bool leaves = !joins || turn.replaces.has_value();
    if (forced.value_or(turn.forced) != turn.forced ||
        (leaves && dead.value_or(turn.dead) != turn.dead)) {
      return Refused("a removal of dead nodes or a forced change cannot run together with others");
    }
    forced = turn.forced;
    if (leaves) {
      dead = turn.dead;
      ring::NodeInfo& leaving = joins ? next->members.at(*turn.replaces).node : node;
      if (joins) node.tokens = leaving.tokens;
      leaving.status = NodeStatus::kLeaving;
    } else {
      node.tokens = tokens;
    }
    if (node.tokens.empty()) return Refused(base::StrCat(NameOf(node), " got no tokens"));
    next->turns.erase(found);
  }
  if (!forced.has_value()) return Refused("no node is named");
  next->tokens_pinned = false;
  if (const std::string lacks = KeyspaceThatLacks(*next); !lacks.empty() && !*forced)
    return Refused(
        base::StrCat("there would be fewer nodes than keyspace ", lacks, " has replicas"));
  if (!next->ring_change.has_value()) {
    BeginRingChange({.forced = *forced, .dead = dead.value_or(false)}, next);
    return absl::OkStatus();
  }
  if (*forced) return Refused("a forced change cannot run together with others");
  next->ring_change->dead = dead.value_or(false);
  return WidenRingChange(before, next);
}

absl::Status PutWithdraw(const Withdraw& withdraw, Metadata* next) {
  const auto found = next->members.find(withdraw.node);
  if (found == next->members.end())
    return Refused(base::StrCat("node ", withdraw.node.ToString(), " is not a member"));
  ring::NodeInfo& node = found->second.node;
  if (next->turns.contains(withdraw.node)) {
    if (next->IsToJoin(withdraw.node)) next->members.erase(found);
    next->turns.erase(withdraw.node);
    next->members_epoch = next->epoch;
    return absl::OkStatus();
  }
  const auto change = FindRingChange(withdraw.plan, next);
  if (!change.ok()) return change.status();
  const std::string name = NameOf(node);
  if ((*change)->MovesOrRebuilds(node.id)) return WithdrawMove(node, next);
  if (node.status == NodeStatus::kNormal)
    return Refused(base::StrCat(name, " neither joins nor leaves"));
  if ((*change)->switched) {
    return Refused(base::StrCat("it is too late to cancel: ", (*change)->what,
                                ", and all data have been moved"));
  }
  const absl::Status whole = CancelTheWhole(node);
  if ((*change)->narrowed) return whole;
  const bool joins = node.status == NodeStatus::kJoining;
  Member* const stays = joins ? With(NodeStatus::kLeaving, node.tokens, next) : &found->second;
  if (!joins && With(NodeStatus::kJoining, node.tokens, next) != nullptr) {
    return Refused(base::StrCat(name, " is replaced: cancel the node that takes its place"));
  }
  Turn turn;
  if (stays != nullptr) {
    stays->node.status = NodeStatus::kNormal;
    // For the others it is the same if this one would have had its place on the same rack.
    (*change)->narrowed = !joins || std::tie(stays->node.datacenter, stays->node.rack) !=
                                        std::tie(node.datacenter, node.rack);
    turn = {stays->node.id, /*dead=*/true, (*change)->forced};
  }
  const ring::NodeId back = stays == nullptr ? ring::NodeId() : stays->node.id;
  if (joins && withdraw.returns) {
    node.tokens.clear();
    next->turns[withdraw.node] = turn;
  } else if (joins) {
    next->members.erase(found);
  }
  // What it got before it was to leave is out of date.
  if (stays != nullptr && GetsData(*next, back)) return whole;
  if (!KeyspaceThatLacks(*next).empty() && !(*change)->forced) return whole;
  (*change)->received.clear();
  (*change)->what = DescribeMoves(*next, **change);
  (*change)->plan = next->members_epoch = next->epoch;
  return absl::OkStatus();
}

}  // namespace tholos::cluster
