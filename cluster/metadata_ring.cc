// How entries of the metadata log change the ring.
#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/errors.h"
#include "base/strings.h"
#include "cluster/metadata.h"
#include "cluster/ring_entries.h"
#include "cluster/system_replication.h"
#include "ring/features.h"
#include "ring/transfers.h"

namespace tholos::cluster {
namespace {

using ring::NodeStatus;

bool Moves(const std::vector<ring::RangeReplicas>& ranges) {
  return std::any_of(ranges.begin(), ranges.end(), [](const ring::RangeReplicas& range) {
    return !range.pending.empty() || !range.leaving.empty();
  });
}

// Members of the state `gone` are none any more, the others stay; who waits for a turn waits on.
void End(NodeStatus gone, Metadata* next) {
  std::erase_if(next->members, [&](const auto& member) {
    return member.second.node.status == gone && !next->turns.contains(member.first);
  });
  for (auto& [id, member] : next->members)
    if (!next->IsToJoin(id)) member.node.status = NodeStatus::kNormal;
  for (auto& [id, turn] : next->turns) {
    if (!turn.replaces.has_value() || next->members.contains(*turn.replaces)) continue;
    turn = {};  // nobody has that place any more
  }
  EndMoves(/*done=*/gone == NodeStatus::kLeaving, next);
  next->ring_change.reset();
  std::erase_if(next->unstreamed,
                [next](const auto& entry) { return !next->members.contains(entry.first); });
  next->members_epoch = next->epoch;
}

}  // namespace

std::string Those(std::vector<std::string> nodes, std::string_view one, std::string_view many) {
  std::sort(nodes.begin(), nodes.end());
  return base::StrCat(nodes.size() == 1 ? "node " : "nodes ", absl::StrJoin(nodes, ", "), " ",
                      nodes.size() == 1 ? one : many);
}

absl::Status AnotherIsUnderWay(const Metadata& now) {
  return absl::AbortedError(
      base::StrCat("another change of the ring is under way: ", now.ring_change->what));
}

absl::Status CheckQuiet(const Metadata& now) {
  if (!now.founded()) return Refused("there is no cluster yet");
  if (!feature::kRingChanges.WasOnAt(now.FormatLevel()))
    return Refused("the ring cannot change while nodes of an older release are in it");
  return now.ring_change.has_value() ? AnotherIsUnderWay(now) : absl::OkStatus();
}

void BeginRingChange(RingChange change, Metadata* next) {
  change.began = change.plan = next->members_epoch = next->epoch;
  change.what = DescribeMoves(*next, change);
  next->ring_change = std::move(change);
}

absl::Status WidenRingChange(const Metadata& before, Metadata* next) {
  const ring::ClusterState::Ptr old = before.State();
  next->members_epoch = next->epoch;
  const ring::ClusterState::Ptr state = next->State();
  for (const data::KeyspaceSchema* keyspace : old->schema().keyspaces()) {
    const auto moving = old->Ranges(keyspace->name);
    if (!moving.ok() || !Moves(*moving)) continue;
    const auto ranges = state->Ranges(keyspace->name);
    if (ranges.ok() && *ranges != *moving) return AnotherIsUnderWay(before);
  }
  RingChange& change = *next->ring_change;
  // Who gets nothing new has all that it will keep.
  std::erase_if(change.received, [&](const ring::NodeId& node) {
    return ring::TransfersTo(*old, node) != ring::TransfersTo(*state, node);
  });
  change.plan = next->epoch;
  change.what = DescribeMoves(*next, change);
  return absl::OkStatus();
}

absl::StatusOr<RingChange*> FindRingChange(uint64_t plan, Metadata* next) {
  if (next->ring_change.has_value() && next->ring_change->plan == plan) return &*next->ring_change;
  return Refused(base::StrCat("the change of the ring that began at epoch ", plan, " is over"));
}

std::string DescribeMoves(const Metadata& now, const RingChange& change) {
  std::vector<std::string> joining, leaving, removed, keyspaces, parts;
  std::set<ring::NodeId> replaced;
  for (const auto& [id, member] : now.members) {
    if (member.node.status != NodeStatus::kJoining || now.IsToJoin(id)) continue;
    const auto other = std::find_if(now.members.begin(), now.members.end(), [&](const auto& each) {
      return each.second.node.status == NodeStatus::kLeaving &&
             each.second.node.tokens == member.node.tokens;
    });
    if (other == now.members.end()) {
      joining.push_back(member.node.internode.ToString());
      continue;
    }
    replaced.insert(other->first);
    parts.push_back(
        base::StrCat(NameOf(member.node), " takes the place of ", NameOf(other->second.node)));
  }
  for (const auto& [id, member] : now.members) {
    if (member.node.status != NodeStatus::kLeaving || replaced.contains(id)) continue;
    const bool dead = change.dead || change.declared_dead.contains(id);
    (dead ? removed : leaving).push_back(member.node.internode.ToString());
  }
  if (!joining.empty()) parts.push_back(Those(joining, "joins", "join"));
  if (!leaving.empty()) parts.push_back(Those(leaving, "leaves", "leave"));
  if (!removed.empty()) {
    parts.push_back(
        Those(removed, change.unattended ? "is removed unattended" : "is removed", "are removed"));
  }
  DescribeMovesAndRebuilds(now, change, &parts);
  for (const auto& [name, replication] : change.replication_before) keyspaces.push_back(name);
  // It goes without saying that system keyspaces follow the nodes.
  if (!parts.empty() && feature::kRecovery.WasOnAt(now.FormatLevel()))
    std::erase_if(keyspaces, FollowsRing);
  if (!keyspaces.empty()) {
    parts.push_back(base::StrCat(
        keyspaces.size() == 1 ? "keyspace " : "keyspaces ", absl::StrJoin(keyspaces, ", "),
        keyspaces.size() == 1 ? " gets another replication" : " get another replication"));
  }
  return absl::StrJoin(parts, "; ");
}

std::string KeyspaceThatLacks(const Metadata& next) {
  // Now, and then; by datacenter, and all.
  std::map<std::string, std::pair<uint32_t, uint32_t>> nodes;
  for (const auto& [id, member] : next.members) {
    if (next.IsToJoin(id)) continue;
    const NodeStatus status = member.node.status;
    const bool leaves = status == NodeStatus::kLeaving || next.turns.contains(id);
    for (const std::string& group : {std::string(), member.node.datacenter}) {
      nodes[group].first += status == NodeStatus::kJoining ? 0 : 1;
      nodes[group].second += leaves ? 0 : 1;
    }
  }
  for (const data::KeyspaceSchema* keyspace : next.schema->keyspaces()) {
    const auto strategy = ring::ReplicationStrategy::Parse(keyspace->replication);
    if (!strategy.ok()) continue;
    if (FollowsRing(keyspace->name) && feature::kRecovery.WasOnAt(next.FormatLevel())) continue;
    const bool simple = strategy->kind == ring::ReplicationStrategy::Kind::kSimple;
    for (const auto& [group, counts] : nodes) {
      if (simple != group.empty()) continue;
      const uint32_t factor = strategy->FactorIn(group);
      if (factor <= counts.first && factor > counts.second) return keyspace->name;
    }
  }
  return "";
}

ring::Transition Metadata::Transition() const {
  ring::Transition transition{.epoch = members_epoch,
                              .format_level = FormatLevel(),
                              .type_history = type_history,
                              .schema_epoch = schema_epoch};
  if (ring_change.has_value()) {
    transition.switched = ring_change->switched;
    transition.replication_before = ring_change->replication_before;
    transition.tokens_after = ring_change->tokens_after;
    transition.rebuilds = ring_change->rebuilds;
  }
  return transition;
}

ring::ClusterState::Ptr Metadata::State() const {
  return ring::ClusterState::Make(epoch, Nodes(), schema, Transition());
}

absl::Status PutJoin(const Join& join, Metadata* next) {
  if (join.in_turn) return PutJoinInTurn(join, next);
  Member member = join.member;
  if (!feature::kRingChanges.WasOnAt(next->FormatLevel())) {
    next->members[member.node.id] = std::move(member);
    next->members_epoch = next->epoch;
    return absl::OkStatus();
  }
  if (absl::Status status = CheckQuiet(*next); !status.ok()) return status;
  if (join.replaces.has_value()) {
    const auto dead = next->members.find(*join.replaces);
    if (dead == next->members.end()) {
      return Refused(base::StrCat("node ", join.replaces->ToString(),
                                  ", which is to be replaced, is not a member"));
    }
    member.node.tokens = dead->second.node.tokens;
    dead->second.node.status = NodeStatus::kLeaving;
  }
  member.node.status = NodeStatus::kJoining;
  next->tokens_pinned = false;
  next->members[member.node.id] = std::move(member);
  BeginRingChange({.forced = join.forced, .dead = join.replaces.has_value()}, next);
  return absl::OkStatus();
}

absl::Status PutLeave(const Leave& leave, Metadata* next) {
  if (absl::Status status = CheckQuiet(*next); !status.ok() && !leave.in_turn) return status;
  const auto member = next->members.find(leave.node);
  if (member == next->members.end())
    return Refused(base::StrCat("node ", leave.node.ToString(), " is not a member"));
  ring::NodeInfo& node = member->second.node;
  if (absl::Status status = CheckStays(*next, node); !status.ok()) {
    const bool repeatable = leave.in_turn && feature::kRecovery.WasOnAt(next->FormatLevel());
    return repeatable ? PutRepeatedLeave(leave, next) : status;
  }
  const auto staying =
      std::count_if(next->members.begin(), next->members.end(), [next](const auto& each) {
        return each.second.node.status == NodeStatus::kNormal && !next->turns.contains(each.first);
      });
  if (staying == 1) return Refused(base::StrCat(NameOf(node), " is the last one of the cluster"));
  // Another one that waits to leave may have been forced to.
  const bool lacked = !KeyspaceThatLacks(*next).empty();
  const NodeStatus before = std::exchange(node.status, NodeStatus::kLeaving);
  if (const std::string keyspace = KeyspaceThatLacks(*next);
      !keyspace.empty() && !lacked && !leave.forced) {
    return TooFewNodes(node, keyspace);
  }
  if (leave.in_turn) {
    node.status = before;
    return PutTurn(leave.node, {.dead = leave.dead, .forced = leave.forced}, next);
  }
  BeginRingChange({.forced = leave.forced, .dead = leave.dead}, next);
  return absl::OkStatus();
}

absl::Status PutReceived(const Received& received, Metadata* next) {
  const auto change = FindRingChange(received.plan, next);
  if (!change.ok()) return change.status();
  (*change)->received.insert(received.node);
  return absl::OkStatus();
}

absl::Status PutSettle(const Settle& settle, Metadata* next) {
  const auto change = FindRingChange(settle.plan, next);
  if (!change.ok()) return change.status();
  if (!(*change)->switched) return Refused("not all nodes have received their data");
  End(NodeStatus::kLeaving, next);
  return absl::OkStatus();
}

absl::Status PutCancel(const CancelRingChange& cancel, Metadata* next) {
  if (!next->ring_change.has_value() && cancel.plan == next->members_epoch) return PutNoTurns(next);
  const auto change = FindRingChange(cancel.plan, next);
  if (!change.ok()) return change.status();
  if ((*change)->switched) {
    return Refused(base::StrCat("it is too late to cancel: ", (*change)->what,
                                ", and all data have been moved"));
  }
  data::Schema schema = *next->schema;
  for (const auto& [name, replication] : (*change)->replication_before) {
    data::KeyspaceSchema keyspace = *schema.FindKeyspace(name);
    keyspace.replication = replication;
    if (auto altered = schema.WithAlteredKeyspace(std::move(keyspace), 0); altered.ok())
      schema = *std::move(altered);
    next->schema_epoch = next->epoch;
  }
  next->schema = std::make_shared<const data::Schema>(std::move(schema));
  End(NodeStatus::kJoining, next);
  return absl::OkStatus();
}

std::map<std::string, std::map<std::string, std::string>> ReplicationChanged(
    const data::Schema& before, const data::Schema& next) {
  std::map<std::string, std::map<std::string, std::string>> changed;
  for (const data::KeyspaceSchema* keyspace : next.keyspaces()) {
    const data::KeyspaceSchema* old = before.FindKeyspace(keyspace->name);
    if (old != nullptr && old->replication != keyspace->replication)
      changed[keyspace->name] = old->replication;
  }
  return changed;
}

// A replica that a forced change left without its data must not become the only one before it is rebuilt.
static absl::Status CheckReplicasAreComplete(const Metadata& before, const Metadata& next,
                                             const std::string& keyspace) {
  for (const auto& [node, incomplete] : before.unstreamed) {
    if (incomplete != keyspace || FollowsRing(keyspace)) continue;
    const bool has_peers = before.State()->ReplicationFactor(keyspace).value_or(0) > 1;
    const auto after = ring::ClusterState::Make(next.epoch, next.Nodes(), next.schema);
    if (!has_peers || after->Ownership(keyspace, node).value_or(0) == 0) continue;
    return base::InvalidRequest(base::StrCat(
        "the replication of keyspace ", keyspace,
        " cannot change: ", NameOf(before.members.at(node).node),
        " has not streamed all of its data yet. Start it and let it rebuild, or remove it"));
  }
  return absl::OkStatus();
}

absl::Status PutReplication(const Metadata& before, Metadata* next) {
  auto changed = ReplicationChanged(*before.schema, *next->schema);
  if (changed.empty() || !feature::kRingChanges.WasOnAt(next->FormatLevel()))
    return absl::OkStatus();
  for (const auto& [name, replication] : changed) {
    if (absl::Status status = CheckReplicasAreComplete(before, *next, name); !status.ok())
      return status;
  }
  if (!next->ring_change.has_value()) {
    BeginRingChange({.replication_before = std::move(changed)}, next);
    return absl::OkStatus();
  }
  bool waits = !next->TakesMore();
  for (const auto& [name, replication] : changed)
    waits |= !next->ring_change->replication_before.emplace(name, replication).second;
  const absl::Status widened = waits ? AnotherIsUnderWay(before) : WidenRingChange(before, next);
  if (widened.ok()) return widened;
  return absl::AbortedError(base::StrCat("the replication of keyspace ", changed.begin()->first,
                                         " cannot change: ", base::ToStd(widened.message())));
}

void AdvanceRingChange(Metadata* next) {
  if (!next->ring_change.has_value()) return;
  RingChange& change = *next->ring_change;
  // A keyspace may have been dropped meanwhile.
  std::erase_if(change.replication_before,
                [next](const auto& of) { return next->schema->FindKeyspace(of.first) == nullptr; });
  if (!change.switched) {
    const std::vector<ring::NodeId> receivers = ring::Receivers(*next->State());
    if (!std::all_of(receivers.begin(), receivers.end(),
                     [&change](const auto& node) { return change.received.contains(node); })) {
      return;
    }
    change.switched = true;
    next->members_epoch = next->epoch;
  }
  // With more replicas than before, a quorum of the new set need not meet a quorum of the old one. Writes
  // must reach both until no node reads by the old replication, even if no replica leaves.
  const bool grown = !change.replication_before.empty() && !change.received.empty();
  if (grown && feature::kRecovery.WasOnAt(next->FormatLevel())) return;
  // Nobody is left who could be read by the old ring, and not be written to.
  if (ring::Receivers(*next->State()).empty()) End(NodeStatus::kLeaving, next);
}

}  // namespace tholos::cluster
