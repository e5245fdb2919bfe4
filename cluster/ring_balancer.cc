// Shares that have become uneven are evened out (ring/token_balance.h): the log's leader sees to it.
//
//   nodes come or go, a keyspace    ──x──x────x─────────────────────────────
//   gets a new replication                    │<── balance_after ──>│ Move, if all nodes are alive
//
// It is a change of its own, so that what somebody waits for is over first, and needs no more nodes than it must.
#include <algorithm>
#include <cmath>
#include <map>
#include <utility>

#include "absl/strings/str_format.h"
#include "cluster/proposal_time.h"
#include "cluster/ring_mover.h"
#include "ring/token_balance.h"

namespace tholos::cluster {
namespace {

// A strategy counts if it has this share of the bytes of the largest, or if that has hardly any.
constexpr double kShareOfBytesMin = 0.1;
constexpr double kBytesFreeToMove = 1 << 20;

base::Task<ring::TokensByNode> ShiftedTokens(std::vector<ring::NodeInfo> nodes,
                                             std::vector<ring::ReplicationStrategy> strategies,
                                             ring::Weights weights) {
  co_return ring::EvenOut(nodes, strategies, weights);
}

}  // namespace

std::vector<ring::ReplicationStrategy> RingMover::StrategiesInUse(const Metadata& now) const {
  std::set<ring::ReplicationStrategy> strategies;
  for (const data::KeyspaceSchema* keyspace : now.schema->keyspaces()) {
    if (options_.system_schema.FindKeyspace(keyspace->name) != nullptr) continue;
    const auto strategy = ring::ReplicationStrategy::Parse(keyspace->replication);
    if (strategy.ok()) strategies.insert(*strategy);
  }
  return {strategies.begin(), strategies.end()};
}

// A shift for one strategy moves the data of all, so a keyspace with little data must not ask for one. An unknown size counts as large.
base::Task<std::vector<ring::ReplicationStrategy>> RingMover::StrategiesThatWeigh(
    Metadata::Ptr now) const {
  std::vector<ring::ReplicationStrategy> strategies = StrategiesInUse(*now);
  if (strategies.size() < 2) co_return strategies;
  const ring::ClusterState::Ptr state = now->State();
  std::map<ring::ReplicationStrategy, double> bytes;
  double most = 0;
  for (const data::KeyspaceSchema* keyspace : now->schema->keyspaces()) {
    const auto strategy = ring::ReplicationStrategy::Parse(keyspace->replication);
    if (!strategy.ok() || options_.system_schema.FindKeyspace(keyspace->name) != nullptr) continue;
    const std::optional<double> size = co_await BytesOfKeyspace(state, keyspace->name);
    if (!size.has_value()) co_return strategies;
    most = std::max(most, bytes[*strategy] += *size * strategy->factor);
  }
  std::erase_if(strategies, [&](const auto& each) {
    return bytes[each] < (most - kBytesFreeToMove) * kShareOfBytesMin;
  });
  co_return strategies;
}

base::Task<Move> RingMover::EvenOut(Metadata::Ptr now) const {
  Move move{.members_epoch = now->members_epoch, .evens_out = true};
  auto strategies = co_await StrategiesThatWeigh(now);
  move.tokens =
      co_await base::RunOn(deps_.executor.background(),
                           ShiftedTokens(now->Nodes(), std::move(strategies), now->Weights()));
  co_return move;
}

Move RingMover::WithWeights(const Metadata& now, Move move) const {
  std::vector<ring::NodeInfo> nodes = now.Nodes();
  for (ring::NodeInfo& node : nodes)
    if (move.tokens.contains(node.id)) node.tokens = move.tokens.at(node.id);
  const ring::Weights weights = now.Weights();
  for (const auto& [id, tokens] : move.tokens) {
    std::optional<double> weight = ring::WeightOfShare(id, nodes, StrategiesInUse(now), weights);
    // While every node has everything, the ranges for which it comes first say what was meant.
    const ring::ReplicationStrategy first{
        .kind = ring::ReplicationStrategy::Kind::kNetworkTopology,
        .by_datacenter = {{now.members.at(id).node.datacenter, 1}}};
    if (!weight.has_value()) weight = ring::WeightOfShare(id, nodes, {first}, weights);
    if (!weight.has_value() ||
        std::abs((*weight / ring::WeightOf(weights, id)) - 1) <= ring::kSpreadMax)
      continue;
    move.weights[id] = static_cast<uint32_t>(std::clamp<double>(
        std::round(*weight * 100) * NodeWeight::kOne / 100, NodeWeight::kMin, NodeWeight::kMax));
  }
  return move;
}

bool RingMover::HasNewWeight(const Metadata& now) const {
  const auto stored = now.weights.find(self());
  return options_.weight != 0 && now.members.contains(self()) &&
         (stored == now.weights.end() || stored->second.configured != options_.weight);
}

base::Task<absl::Status> RingMover::RecordWeight() {
  if (!HasNewWeight(*deps_.cluster.log().metadata())) co_return absl::OkStatus();
  const auto recorded = co_await deps_.cluster.log().Propose(
      SetWeight{.node = self(), .thousandths = options_.weight, .is_configured = true},
      deps_.clock.Now() + kProposal);
  if (recorded.ok())
    deps_.log.Info("ring",
                   absl::StrFormat("this node's setting gives it the weight %g",
                                   static_cast<double>(options_.weight) / NodeWeight::kOne));
  co_return recorded.status();
}

// Nobody has asked for that change, so nobody would think of cancelling it when it waits for a node that is given up.
base::Task<absl::Status> RingMover::GiveWayToTheDead(Metadata::Ptr now) {
  const RingChange& change = *now->ring_change;
  const bool dead = std::any_of(now->turns.begin(), now->turns.end(),
                                [](const auto& turn) { return turn.second.dead; });
  if (!dead || !change.evens_out || change.switched || !change.replication_before.empty())
    co_return absl::OkStatus();
  co_return (co_await deps_.cluster.log().Propose(CancelRingChange{change.plan},
                                                  deps_.clock.Now() + kProposal))
      .status();
}

base::Task<absl::Status> RingMover::KeepEven() {
  auto& [seen, rests_since] = balance_;
  absl::Status weighed = co_await RecordWeight();
  const Metadata::Ptr now = deps_.cluster.log().metadata();
  if (!deps_.cluster.log().log().is_leader()) {
    seen = {};
    co_return weighed;
  }
  if (now->ring_change.has_value()) co_return co_await GiveWayToTheDead(now);
  if (std::pair ring(now->members_epoch, StrategiesInUse(*now)); ring != seen) {
    seen = std::move(ring);
    rests_since = deps_.clock.Now();
  }
  const bool due =
      rests_since.has_value() && deps_.clock.Now() - *rests_since >= options_.balance_after;
  const auto alive = [this](const auto& member) { return deps_.gossiper.IsAlive(member.first); };
  if (!due || now->tokens_pinned || !now->turns.empty() ||
      !std::all_of(now->members.begin(), now->members.end(), alive)) {
    co_return weighed;
  }
  double spread = ring::SpreadOf(now->Nodes(), seen.second, now->Weights());
  bool has_small_keyspace = false;
  if (spread > ring::kSpreadMax) {
    const auto strategies = co_await StrategiesThatWeigh(now);
    has_small_keyspace = strategies != seen.second;
    spread = ring::SpreadOf(now->Nodes(), strategies, now->Weights());
  }
  Move move;
  if (spread > ring::kSpreadMax) move = co_await EvenOut(now);
  if (move.tokens.empty()) {
    rests_since.reset();
    if (has_small_keyspace) rests_since = deps_.clock.Now();  // It may grow.
    co_return weighed;
  }
  if (const absl::Status room = co_await CheckRoom(now, move); !room.ok()) {
    deps_.log.Warning("ring", absl::StrFormat("the ring stays uneven, because %s", room.message()));
    rests_since = deps_.clock.Now();
    co_return weighed;
  }
  deps_.log.Info(
      "ring",
      absl::StrFormat("some nodes own %.0f%% more than others, for their weights: tokens of %d "
                      "nodes are shifted",
                      100 * spread, move.tokens.size()));
  rests_since = deps_.clock.Now();
  co_return (co_await deps_.cluster.log().Propose(std::move(move), deps_.clock.Now() + kProposal))
      .status();
}

}  // namespace tholos::cluster
