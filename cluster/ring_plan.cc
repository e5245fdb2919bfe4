#include "cluster/ring_plan.h"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/async/loop.h"
#include "base/host.h"
#include "base/random.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/ring_entries.h"
#include "ring/token_allocator.h"
#include "ring/transfers.h"
#include "sstable/compaction/token_interval.h"

namespace tholos::cluster {
namespace {

// The first `count` of `nodes` that are not dead.
void AddFirst(const Metadata& now, const ring::ReplicaSet& nodes, size_t count,
              ring::ReplicaSet* out) {
  for (const ring::NodeId& node : nodes) {
    if (count == 0 || now.RemovesAsDead(node)) continue;
    out->push_back(node);
    --count;
  }
}

}  // namespace

base::Task<Admit> ChooseTurns(Metadata::Ptr metadata, std::set<ring::NodeId> ready) {
  const Metadata& now = *metadata;
  std::vector<std::pair<int, ring::NodeId>> order;
  for (const ring::NodeId& id : ready) {
    const bool joins = now.IsToJoin(id) && !now.turns.at(id).replaces.has_value();
    order.emplace_back(joins ? 2 : now.turns.at(id).dead ? 0 : 1, id);
  }
  std::sort(order.begin(), order.end());
  base::RandomStream random(now.epoch);
  std::vector<ring::NodeInfo> nodes = now.Nodes();
  const ring::Weights weights = now.Weights();
  Admit admit{.members_epoch = now.members_epoch};
  for (const auto& [rank, id] : order) {
    co_await base::Yield();  // with a hundred nodes the tokens of one take some 25 ms
    std::vector<data::Token> tokens;
    if (rank == 2) {
      const std::vector<ring::NodeInfo> rivals = ring::RivalsOf(now.members.at(id).node, nodes);
      const double weight = ring::WeightOf(weights, id);
      tokens = ring::AllocateTokens(rivals, ring::TokenCountFor(weight, rivals, weights), random,
                                    weights, weight);
    }
    admit.nodes[id] = tokens;
    if (!Apply(now, now.epoch + 1, admit).verdict.ok()) {
      admit.nodes.erase(id);
      continue;
    }
    for (ring::NodeInfo& node : nodes) {
      if (node.id == id)
        node.tokens = tokens;  // none: it leaves, or has those of the one that it replaces
    }
  }
  co_return admit;
}

absl::StatusOr<RingPlan> PlanRingChange(const Metadata& now, const Change& change) {
  const Applied applied = Apply(now, now.epoch + 1, change);
  if (!applied.verdict.ok()) return applied.verdict;
  RingPlan plan;
  if (!applied.next->ring_change.has_value()) return plan;
  plan.what = applied.next->ring_change->what;
  for (const auto& [id, member] : applied.next->members)
    plan.addresses[id] = member.node.internode.ToString();
  const ring::ClusterState::Ptr state = applied.next->State();
  std::map<std::tuple<ring::NodeId, ring::NodeId, std::string>, double> shares;
  for (const ring::NodeId& to : ring::Receivers(*state)) {
    for (const ring::Transfer& transfer : ring::TransfersTo(*state, to)) {
      if (std::ranges::count(ring::ReplicasOf(*state, transfer).natural, to) == 0)
        plan.gains[transfer.keyspace][to] += sstable::IntervalOf(transfer.range).width() / 0x1p64;
      const bool from_replaced =
          transfer.replaced.has_value() && !applied.next->RemovesAsDead(*transfer.replaced);
      // As the receiver will choose them while all are alive.
      ring::ReplicaSet sources;
      if (from_replaced) {
        sources = {*transfer.replaced};
      } else {
        AddFirst(*applied.next, transfer.others, transfer.others_needed, &sources);
        AddFirst(*applied.next, transfer.far, transfer.far_needed, &sources);
      }
      if (sources.empty()) sources.emplace_back();
      for (const ring::NodeId& from : sources)
        shares[{to, from, transfer.keyspace}] +=
            sstable::IntervalOf(transfer.range).width() / 0x1p64;
    }
  }
  for (const auto& [move, share] : shares)
    plan.moves.push_back({std::get<0>(move), std::get<1>(move), std::get<2>(move), share});
  Metadata after = *applied.next;
  after.ring_change->switched = true;
  for (const auto& [id, weight] : after.ring_change->weights_after)
    after.weights[id].thousandths = weight;
  plan.after = std::make_shared<const Metadata>(std::move(after));
  return plan;
}

base::Task<absl::StatusOr<RingPlan>> PlanJoin(Metadata::Ptr now, Newcomers newcomers) {
  THOLOS_CO_RETURN_IF_ERROR(CheckQuiet(*now));
  base::RandomStream random(now->epoch);
  std::set<ring::NodeId> nodes;
  for (uint32_t number = 1; number <= newcomers.count; ++number) {
    Join join{.replaces = newcomers.replaces, .in_turn = true};
    ring::NodeInfo& node = join.member.node;
    node = {.id = ring::NodeId::Random(random),
            .internode = {base::StrCat("new", number), 7000},
            .datacenter = newcomers.datacenter,
            .rack = newcomers.racks[(number - 1) % newcomers.racks.size()]};
    Applied applied = Apply(*now, now->epoch + 1, join);
    THOLOS_CO_RETURN_IF_ERROR(applied.verdict);
    if (newcomers.weight != 0) {
      applied =
          Apply(*applied.next, applied.next->epoch + 1,
                SetWeight{.node = node.id, .thousandths = newcomers.weight, .is_configured = true});
      THOLOS_CO_RETURN_IF_ERROR(applied.verdict);
    }
    now = std::move(applied.next);
    nodes.insert(node.id);
  }
  const Admit admit = co_await ChooseTurns(now, std::move(nodes));
  co_return PlanRingChange(*now, admit);
}

std::string DescribeTurns(const Metadata& now) {
  std::vector<std::string> joining, leaving;
  for (const auto& [id, turn] : now.turns) {
    (now.IsToJoin(id) ? joining : leaving).push_back(now.members.at(id).node.internode.ToString());
  }
  std::vector<std::string> parts;
  if (!joining.empty()) parts.push_back(Those(joining, "waits to join", "wait to join"));
  if (!leaving.empty()) parts.push_back(Those(leaving, "waits to leave", "wait to leave"));
  return absl::StrJoin(parts, "; ");
}

absl::StatusOr<ring::NodeId> FindMember(const Metadata& now, std::string_view name) {
  // The port is 0 if the name has none.
  const base::Endpoint named = base::ParseHostAndPort(name, 0).value_or(base::Endpoint());
  std::vector<ring::NodeId> found;
  std::string listed;
  for (const auto& [id, member] : now.members) {
    const base::Endpoint& address = member.node.internode;
    if (name == id.ToString()) return id;
    const bool is_client_address = named.port != 0 && named == member.node.client;
    if (!is_client_address && named != address && (named.port != 0 || named.host != address.host))
      continue;
    found.push_back(id);
    base::StrAppend(&listed, listed.empty() ? "" : ", ", id.ToString(), " (",
                    ring::NodeStatusName(member.node.status), ")");
  }
  if (found.size() == 1) return found[0];
  if (found.empty())
    return absl::NotFoundError(base::StrCat("there is no node ", name, " in this cluster"));
  return absl::FailedPreconditionError(
      base::StrCat("several nodes have the address ", name, ". Name one by its host id: ", listed));
}

}  // namespace tholos::cluster
