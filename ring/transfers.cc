#include "ring/transfers.h"

#include <algorithm>
#include <set>
#include <utility>

#include "ring/features.h"

namespace tholos::ring {
namespace {

bool Has(const ReplicaSet& set, const NodeId& node) {
  return std::find(set.begin(), set.end(), node) != set.end();
}

ReplicaSet In(const ClusterState& state, ReplicaSet set, DatacenterId datacenter) {
  std::erase_if(set, [&](const NodeId& node) { return state.DatacenterOf(node) != datacenter; });
  return set;
}

// The nodes of a range that levels count together: those of a datacenter, or all.
struct Group {
  ReplicaSet holders;
  ReplicaSet pending;
  ReplicaSet leaving;
  uint32_t factor = 1;  // as it is, and as it will be
  uint32_t next_factor = 1;
};

size_t QuorumOf(uint32_t factor) { return factor / 2 + 1; }

// So many of the holders have, together, every write that a quorum acknowledged.
size_t CoverOf(size_t holders, uint32_t factor) {
  const size_t quorum = QuorumOf(factor);
  return holders < quorum ? 1 : holders - quorum + 1;
}

// With fewer copies than before, too few of those that will keep the range may have what a quorum had: the nodes
// that leave may all be of that quorum. Those that come will have it.
bool StayersLack(const Group& group) {
  return group.pending.size() < group.leaving.size() &&
         QuorumOf(group.factor) + group.pending.size() <
             group.leaving.size() + QuorumOf(group.next_factor);
}

class Keyspace {
 public:
  // Nothing of it moves if it has no replicas, or no tables.
  static std::optional<Keyspace> Of(const ClusterState& state, const data::KeyspaceSchema& schema) {
    const auto now = state.StrategyOf(schema.name);
    const auto next = ReplicationStrategy::Parse(schema.replication);
    if (!now.ok() || !next.ok() || state.schema().tables(schema.name).empty()) return std::nullopt;
    return Keyspace(state, schema.name, **now, *next);
  }

  std::vector<RangeReplicas> Ranges() const { return *state_->Ranges(name_); }

  bool Receives(const RangeReplicas& range, const NodeId& node) const {
    if (Has(range.pending, node) || RefetchOf(range, node) != nullptr) return true;
    if (SplitsByDatacenter(range) && Has(range.replicas, node) && !Has(range.leaving, node))
      return true;
    if (range.leaving.empty() || !Has(range.replicas, node) || Has(range.leaving, node))
      return false;
    // A replica that stays may have lost data, so the change must hear from it before other copies go.
    if (feature::kStayersReceive.WasOnAt(state_->transition().format_level) &&
        range.pending.size() < range.leaving.size())
      return true;
    return StayersLack(GroupOf(range, state_->DatacenterOf(node))) || OthersShrink(range);
  }

  void AddTransfers(const RangeReplicas& range, const NodeId& node,
                    std::vector<Transfer>* out) const {
    if (const Refetch* refetch = RefetchOf(range, node); refetch != nullptr)
      return out->push_back(Again(*refetch, range, node));
    // Levels may count in one datacenter alone: so what this one had comes from here, and a new one
    // needs what was acknowledged in any other.
    const Group own = GroupOf(range, state_->DatacenterOf(node));
    if (Has(own.holders, node) && !StayersLack(own))
      return out->push_back(FromAllDatacenters(range, node));
    if (!own.holders.empty() || now_.kind == ReplicationStrategy::Kind::kSimple) {
      out->push_back(From(own, range, node));
      return AddFar(range, own, &out->back());
    }
    for (size_t id = 0; id < state_->datacenters().size(); ++id) {
      const Group other = GroupOf(range, static_cast<DatacenterId>(id));
      if (!other.holders.empty()) out->push_back(From(other, range, node));
    }
  }

 private:
  Keyspace(const ClusterState& state, std::string name, ReplicationStrategy now,
           ReplicationStrategy next)
      : state_(&state), name_(std::move(name)), now_(std::move(now)), next_(std::move(next)) {}

  // Null unless the node is rebuilt, keeps the range, and is not the only one that does.
  const Refetch* RefetchOf(const RangeReplicas& range, const NodeId& node) const {
    const auto found = state_->transition().rebuilds.find(node);
    if (found == state_->transition().rebuilds.end()) return nullptr;
    const std::string& keyspace = found->second.keyspace;
    const bool meant = keyspace.empty() || keyspace == name_;
    return meant && range.replicas.size() > 1 && Has(range.replicas, node) ? &found->second
                                                                           : nullptr;
  }

  // Without sources if the datacenter has no copy, or is gone.
  Transfer Again(const Refetch& refetch, const RangeReplicas& range, const NodeId& node) const {
    Transfer transfer{.keyspace = name_, .range = range.range, .others = range.replicas};
    uint32_t factor = now_.factor;
    if (!refetch.datacenter.empty() && now_.kind != ReplicationStrategy::Kind::kSimple) {
      factor = now_.FactorIn(refetch.datacenter);
      std::erase_if(transfer.others, [&](const NodeId& other) {
        return state_->Find(other)->datacenter != refetch.datacenter;
      });
    }
    const size_t cover = CoverOf(transfer.others.size(), factor);
    std::erase(transfer.others, node);
    transfer.others_needed = std::min(cover, transfer.others.size());
    return transfer;
  }

  Group GroupOf(const RangeReplicas& range, DatacenterId datacenter) const {
    if (now_.kind == ReplicationStrategy::Kind::kSimple) return AllOf(range);
    const std::string& name = state_->datacenters()[datacenter];
    return {In(*state_, range.replicas, datacenter), In(*state_, range.pending, datacenter),
            In(*state_, range.leaving, datacenter), now_.FactorIn(name), next_.FactorIn(name)};
  }

  Group AllOf(const RangeReplicas& range) const {
    return {range.replicas, range.pending, range.leaving, now_.factor, next_.factor};
  }

  // A datacenter that is dropped takes with it what it alone has acknowledged, and QUORUM counts fewer copies.
  bool OthersShrink(const RangeReplicas& range) const {
    const bool dropped = std::any_of(
        range.leaving.begin(), range.leaving.end(),
        [this](const NodeId& node) { return next_.FactorIn(state_->Find(node)->datacenter) == 0; });
    return dropped || StayersLack(AllOf(range));
  }

  // Receivers and transfers enter the metadata log's Apply, so older releases must compute the same ones.
  bool AllAreUpgraded() const {
    return feature::kRecovery.WasOnAt(state_->transition().format_level);
  }

  // SimpleStrategy counted one quorum over all datacenters, and from now on each datacenter counts its
  // own. Every replica must then have all that the old quorums acknowledged.
  bool SplitsByDatacenter(const RangeReplicas& range) const {
    return AllAreUpgraded() && now_.kind == ReplicationStrategy::Kind::kSimple &&
           next_.by_datacenter.size() > 1 && CoverOf(range.replicas.size(), now_.factor) > 1;
  }

  // When quorums become smaller, the node that is replaced may lack what the old ones acknowledged.
  bool ReplacedNodeSuffices(const RangeReplicas& range) const {
    return !SplitsByDatacenter(range) && !(AllAreUpgraded() && StayersLack(AllOf(range)));
  }

  // Those that leave are asked first, and none of them is needed where enough others stay: their datacenter may be
  // dropped because it is lost.
  Transfer FromAllDatacenters(const RangeReplicas& range, const NodeId& node) const {
    Transfer transfer{.keyspace = name_, .range = range.range, .others = range.replicas};
    std::erase(transfer.others, node);
    std::stable_partition(transfer.others.begin(), transfer.others.end(),
                          [&range](const NodeId& other) { return Has(range.leaving, other); });
    transfer.others_needed = CoverOf(range.replicas.size(), now_.factor) - 1;
    return transfer;
  }

  // What a quorum of all datacenters together has may be at none of this one's that are left.
  void AddFar(const RangeReplicas& range, const Group& own, Transfer* transfer) const {
    const size_t cover = CoverOf(range.replicas.size(), now_.factor);
    const size_t near = CoverOf(own.holders.size(), own.factor);
    if (cover <= near || own.holders.size() == range.replicas.size()) return;
    transfer->far_needed = cover - near;
    for (const NodeId& node : range.replicas)
      if (!Has(own.holders, node)) transfer->far.push_back(node);
  }

  Transfer From(const Group& group, const RangeReplicas& range, const NodeId& node) const {
    Transfer transfer{.keyspace = name_, .range = range.range, .others = group.holders};
    const bool holds = Has(group.holders, node);
    transfer.others_needed = CoverOf(group.holders.size(), group.factor) - (holds ? 1 : 0);
    std::erase(transfer.others, node);
    const auto place = std::find(group.pending.begin(), group.pending.end(), node);
    if (place != group.pending.end() && group.pending.size() == group.leaving.size() &&
        ReplacedNodeSuffices(range)) {
      transfer.replaced = group.leaving[static_cast<size_t>(place - group.pending.begin())];
      std::erase(transfer.others, *transfer.replaced);
    }
    return transfer;
  }

  const ClusterState* state_;
  std::string name_;
  ReplicationStrategy now_;
  ReplicationStrategy next_;
};

}  // namespace

std::vector<Transfer> TransfersTo(const ClusterState& state, const NodeId& node) {
  std::vector<Transfer> transfers;
  if (state.transition().switched) return transfers;
  for (const data::KeyspaceSchema* schema : state.schema().keyspaces()) {
    const auto keyspace = Keyspace::Of(state, *schema);
    if (!keyspace.has_value()) continue;
    for (const RangeReplicas& range : keyspace->Ranges())
      if (keyspace->Receives(range, node)) keyspace->AddTransfers(range, node, &transfers);
  }
  return transfers;
}

const TokenReplicas& ReplicasOf(const ClusterState& state, const Transfer& transfer) {
  return **state.FindTokenReplicas(transfer.keyspace, transfer.range.end);
}

std::vector<NodeId> Receivers(const ClusterState& state) {
  std::set<NodeId> receivers;
  for (const data::KeyspaceSchema* schema : state.schema().keyspaces()) {
    const auto keyspace = Keyspace::Of(state, *schema);
    if (!keyspace.has_value()) continue;
    for (const RangeReplicas& range : keyspace->Ranges()) {
      receivers.insert(range.pending.begin(), range.pending.end());
      for (const NodeId& node : range.replicas)
        if (!state.transition().switched && keyspace->Receives(range, node)) receivers.insert(node);
    }
  }
  return {receivers.begin(), receivers.end()};
}

}  // namespace tholos::ring
