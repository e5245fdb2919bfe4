#include "node/grpc/ring_forecast.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "cluster/disk_notice.h"
#include "cluster/membership.h"
#include "cluster/ring_mover.h"
#include "cql/auth/needs.h"
#include "node/health/health.h"
#include "node/monitor/ring_checks.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::node {
namespace {

using BytesByKeyspace = std::map<std::string, double>;

struct Holding {
  double bytes = 0;
  double share = 0;  // of all data of users
};

// While there is no data, all keyspaces count alike.
Holding HoldingOf(const ring::ClusterState& state, const ring::NodeId& node,
                  const BytesByKeyspace& sizes) {
  Holding holding;
  double total = 0;
  for (const auto& [keyspace, bytes] : sizes) {
    const double owns = state.Ownership(keyspace, node).value_or(0);
    holding.bytes += owns * bytes;
    if (cql::auth::IsKeyspaceOfNodes(keyspace)) continue;
    holding.share += owns * std::max(bytes, 1.0);
    total += std::max(bytes, 1.0);
  }
  if (total > 0) holding.share /= total;
  return holding;
}

void FillNodes(Node& node, const cluster::Metadata& now, const cluster::Metadata& after,
               const BytesByKeyspace& sizes, v1::ChangeRingResponse& response) {
  std::map<ring::NodeId, uint64_t> loads;
  for (const PeerView& peer : node.Peers()) loads[peer.info.id] = peer.load_bytes;
  const ring::ClusterState::Ptr present = now.State();
  const ring::ClusterState::Ptr future = after.State();
  const ring::Weights weights = after.Weights();
  for (const auto& [id, member] : after.members) {
    const bool leaves = member.node.status == ring::NodeStatus::kLeaving;
    const Holding from = HoldingOf(*present, id, sizes);
    const Holding to = HoldingOf(*future, id, sizes);
    v1::NodeForecast& forecast = *response.add_nodes();
    forecast.set_address(member.node.internode.ToString());
    forecast.set_datacenter(member.node.datacenter);
    forecast.set_rack(member.node.rack);
    forecast.set_weight(leaves ? 0 : ring::WeightOf(weights, id));
    forecast.set_owns(from.share);
    forecast.set_owns_after(to.share);
    // The load that a node has told may be seconds old, and includes what compaction will free.
    forecast.set_load_bytes(std::max(loads[id], static_cast<uint64_t>(from.bytes)));
    forecast.set_load_bytes_after(leaves ? 0 : static_cast<uint64_t>(to.bytes));
    if (const auto disk = cluster::DiskNotice::Of(node.gossip(), id))
      forecast.set_capacity_bytes(forecast.load_bytes() + disk->room_bytes);
  }
  std::ranges::sort(*response.mutable_nodes(), {}, &v1::NodeForecast::address);
}

}  // namespace

base::Task<void> FillForecast(Node& node, cluster::Metadata::Ptr now, const cluster::RingPlan& plan,
                              v1::ChangeRingResponse& response) {
  response.set_what(plan.what);
  if (plan.after == nullptr) co_return;
  BytesByKeyspace sizes;
  const ring::ClusterState::Ptr state = now->State();
  for (const data::KeyspaceSchema* keyspace : now->schema->keyspaces())
    sizes[keyspace->name] =
        (co_await node.ring().BytesOfKeyspace(state, keyspace->name)).value_or(0);
  for (const cluster::PlannedMove& move : plan.moves) {
    v1::RingMove* message = response.add_moves();
    message->set_to(plan.addresses.at(move.to));
    if (!move.from.IsNil()) message->set_from(plan.addresses.at(move.from));
    message->set_keyspace(move.keyspace);
    message->set_share(move.share);
    if (!move.from.IsNil())
      message->set_bytes(static_cast<uint64_t>(move.share * sizes[move.keyspace]));
  }
  std::ranges::sort(*response.mutable_moves(), {}, [](const v1::RingMove& move) {
    return std::tie(move.to(), move.from(), move.keyspace());
  });
  FillNodes(node, *now, *plan.after, sizes, response);
  for (const monitor::CrowdedRack& rack : monitor::FindCrowdedRacks(*plan.after))
    response.add_warnings(base::StrCat("afterwards, ", rack.evidence, ". ", monitor::kRackAdvice));
}

void WarnOfLastSeed(Node& node, const cluster::Metadata& now, const cluster::NodeSet& leaving,
                    v1::ChangeRingResponse& response) {
  std::vector<base::Endpoint> seeds = node.health().context.membership.seeds().addresses();
  // The other nodes name a founder, which may have no seeds itself.
  if (seeds.empty()) seeds = {node.health().context.deps.transport.self()};
  bool seed_leaves = false;
  for (const auto& [id, member] : now.members) {
    if (std::ranges::count(seeds, member.node.internode) == 0) continue;
    seed_leaves |= leaving.contains(id);
    if (!leaving.contains(id) && member.node.status != ring::NodeStatus::kLeaving &&
        (!now.turns.contains(id) || now.IsToJoin(id)))
      return;
  }
  if (seed_leaves)
    response.add_warnings(
        "no seed remains. The other nodes go on and can restart, but a new node cannot join "
        "through these seeds: name remaining nodes in `seeds`");
}

}  // namespace tholos::node
