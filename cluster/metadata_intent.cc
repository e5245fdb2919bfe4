// The entries that store settings and weights, and those that restore redundancy without an operator.
#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "cluster/metadata.h"
#include "cluster/ring_entries.h"
#include "ring/features.h"

namespace tholos::cluster {
namespace {

// Returns the turn with which a node of the running change would do the same in a later one.
Turn TurnToRepeat(const Metadata& now, const ring::NodeInfo& node) {
  const ring::NodeInfo* replaced =
      node.status == ring::NodeStatus::kJoining ? PartnerInReplacement(now, node) : nullptr;
  Turn turn{.dead = replaced != nullptr || now.RemovesAsDead(node.id)};
  // The force may have come with a dead node that the change took in.
  turn.forced = turn.dead && now.ring_change.has_value() && now.ring_change->forced;
  if (replaced != nullptr) turn.replaces = replaced->id;
  turn.deferred = !turn.dead;
  return turn;
}

absl::Status DeferJoins(const std::set<ring::NodeId>& nodes, const RingChange& change,
                        Metadata* next) {
  for (const ring::NodeId& id : nodes) {
    const auto member = next->members.find(id);
    if (member == next->members.end() || member->second.node.status != ring::NodeStatus::kJoining ||
        next->IsToJoin(id) || PartnerInReplacement(*next, member->second.node) != nullptr)
      return Refused(base::StrCat("node ", id.ToString(), " is no new node of this change"));
    THOLOS_RETURN_IF_ERROR(PutWithdraw({change.plan, id, /*returns=*/true}, next));
    next->turns.at(id).deferred = true;
  }
  return absl::OkStatus();
}

}  // namespace

bool NeedsIntentLevel(const Change& change) {
  const auto* move = std::get_if<Move>(&change);
  return std::holds_alternative<StoreSettings>(change) ||
         std::holds_alternative<SetWeight>(change) || std::holds_alternative<GiveWay>(change) ||
         std::holds_alternative<RemoveUnattended>(change) ||
         (move != nullptr && !move->weights.empty());
}

absl::Status CheckIntentLevel(const Metadata& now) {
  if (feature::kIntent.WasOnAt(now.FormatLevel())) return absl::OkStatus();
  return Refused("this needs release 0.6 on all nodes, and a final upgrade (`tholos upgrade`)");
}

uint64_t Metadata::SettingsEpoch() const {
  uint64_t last = 0;
  for (const auto& [name, setting] : settings) last = std::max(last, setting.epoch);
  return last;
}

ring::Weights Metadata::Weights() const {
  ring::Weights all;
  for (const auto& [id, weight] : weights)
    all[id] = static_cast<double>(weight.thousandths) / NodeWeight::kOne;
  return all;
}

const ring::NodeInfo* PartnerInReplacement(const Metadata& now, const ring::NodeInfo& node) {
  if (node.status == ring::NodeStatus::kNormal || node.tokens.empty()) return nullptr;
  for (const auto& [id, member] : now.members)
    if (id != node.id && member.node.tokens == node.tokens) return &member.node;
  return nullptr;
}

absl::Status PutStoreSettings(const StoreSettings& store, Metadata* next) {
  if (store.settings_epoch != next->SettingsEpoch())
    return absl::AbortedError("the stored settings have changed since");
  for (const auto& [name, value] : store.values) next->settings[name] = {value, next->epoch};
  return absl::OkStatus();
}

absl::Status PutSetWeight(const SetWeight& set, Metadata* next) {
  if (!next->members.contains(set.node))
    return Refused(base::StrCat("node ", set.node.ToString(), " is not a member"));
  if (set.thousandths < NodeWeight::kMin || set.thousandths > NodeWeight::kMax)
    return Refused("a weight is from 0.01 to 100");
  NodeWeight& weight = next->weights[set.node];
  if (set.is_configured) {
    if (std::exchange(weight.configured, set.thousandths) == set.thousandths ||
        weight.thousandths == set.thousandths)
      return absl::OkStatus();
  } else if (set.members_epoch != next->members_epoch) {
    return absl::AbortedError("the ring has changed since");
  }
  weight.thousandths = set.thousandths;
  if (next->ring_change.has_value()) next->ring_change->weights_after.erase(set.node);
  next->tokens_pinned = false;
  next->members_epoch = next->epoch;
  return absl::OkStatus();
}

// The whole change is cancelled as an operator would do it, and its nodes ask for a turn again in the same entry.
absl::Status PutGiveWay(const GiveWay& way, Metadata* next) {
  THOLOS_ASSIGN_OR_RETURN(const RingChange* change, FindRingChange(way.plan, next));
  if (!way.joining.empty()) return DeferJoins(way.joining, *change, next);
  std::map<ring::NodeId, Turn> again;
  for (const auto& [id, member] : next->members) {
    const ring::NodeInfo& node = member.node;
    const bool is_replaced =
        node.status == ring::NodeStatus::kLeaving && PartnerInReplacement(*next, node) != nullptr;
    if (node.status != ring::NodeStatus::kNormal && !next->IsToJoin(id) && !is_replaced)
      again[id] = TurnToRepeat(*next, node);
  }
  for (const auto& [id, turn] : again) {
    next->turns[id] = turn;
    if (next->IsToJoin(id)) next->members.at(id).node.tokens.clear();
  }
  // No operator has cancelled a rebalancing, so it may begin again.
  const bool evens_out = change->evens_out;
  THOLOS_RETURN_IF_ERROR(PutCancel({way.plan}, next));
  if (evens_out) next->tokens_pinned = false;
  return absl::OkStatus();
}

absl::Status PutRemoveUnattended(const RemoveUnattended& remove, Metadata* next) {
  if (remove.members_epoch != next->members_epoch)
    return absl::AbortedError("the ring has changed since");
  if (next->stop_lease.nodes.contains(remove.node))
    return absl::AbortedError("the node's stop is reserved");
  THOLOS_RETURN_IF_ERROR(PutLeave({.node = remove.node, .dead = true}, next));
  next->tokens_pinned = false;
  THOLOS_ASSIGN_OR_RETURN(RingChange* const change, FindRingChange(next->epoch, next));
  change->unattended = true;
  change->what = DescribeMoves(*next, *change);
  return absl::OkStatus();
}

}  // namespace tholos::cluster
