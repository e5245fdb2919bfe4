#include "node/grpc/ring_calls.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/metadata_log.h"
#include "cluster/ring_mover.h"
#include "cluster/ring_plan.h"
#include "cluster/token_coding.h"
#include "node/grpc/ring_forecast.h"
#include "node/health/health.h"
#include "proto/tholos/v1/admin.pb.h"

namespace tholos::node {
namespace {

namespace pb = ::tholos::v1;

constexpr absl::Duration kProposal = absl::Seconds(10);
constexpr uint32_t kNewcomersMax = 100;

std::string AddressIn(const cluster::Metadata& metadata, const ring::NodeId& id) {
  const auto member = metadata.members.find(id);
  return member == metadata.members.end() ? "" : member->second.node.internode.ToString();
}

using Request = pb::ChangeRingRequest;

absl::StatusOr<ring::NodeId> NodeOf(const Node& node, const cluster::Metadata& now,
                                    const Request& request) {
  return cluster::FindMember(now, request.node().empty() ? node.id().ToString() : request.node());
}

absl::StatusOr<uint32_t> ThousandthsOf(double weight) {
  const double thousandths = std::round(weight * cluster::NodeWeight::kOne);
  if (thousandths >= cluster::NodeWeight::kMin && thousandths <= cluster::NodeWeight::kMax)
    return static_cast<uint32_t>(thousandths);
  return base::InvalidRequest(base::StrCat("a weight is from 0.01 to 100, and not ", weight));
}

absl::StatusOr<cluster::Change> CancelOf(const cluster::Metadata& now, const Request& request) {
  const uint64_t plan = now.ring_change.has_value() ? now.ring_change->plan : now.members_epoch;
  if (!request.node().empty() && now.HasTurns()) {
    THOLOS_ASSIGN_OR_RETURN(const ring::NodeId id, cluster::FindMember(now, request.node()));
    return cluster::Withdraw{plan, id};
  }
  if (!now.ring_change.has_value() && now.turns.empty())
    return absl::FailedPreconditionError("no change of the ring is under way");
  return cluster::CancelRingChange{plan};
}

absl::StatusOr<cluster::Change> MoveOf(Node& node, const cluster::Metadata& now,
                                       const Request& request) {
  THOLOS_ASSIGN_OR_RETURN(const ring::NodeId id, NodeOf(node, now, request));
  std::vector<data::Token> tokens(request.tokens().begin(), request.tokens().end());
  const size_t count = now.members.at(id).node.tokens.size();
  if (tokens.size() > cluster::kTokensMax || (tokens.size() != count && !request.forced())) {
    return absl::FailedPreconditionError(base::StrCat(
        "node ", AddressIn(now, id), " has ", count, " tokens, and would have ", tokens.size(),
        ". List all of its tokens, or use --force for 1 to ", cluster::kTokensMax));
  }
  const cluster::Move move{now.members_epoch, {{id, std::move(tokens)}}};
  THOLOS_RETURN_IF_ERROR(cluster::Apply(now, now.epoch + 1, move).verdict);
  return node.ring().WithWeights(now, move);
}

absl::StatusOr<cluster::Change> ReplicationOf(const cluster::Metadata& now,
                                              const Request& request) {
  const data::KeyspaceSchema* before = now.schema->FindKeyspace(request.keyspace());
  if (before == nullptr)
    return absl::NotFoundError(base::StrCat("there is no keyspace ", request.keyspace()));
  data::KeyspaceSchema keyspace = *before;
  THOLOS_ASSIGN_OR_RETURN(
      keyspace.replication,
      ring::ExpandReplication({request.replication().begin(), request.replication().end()},
                              now.State()->datacenters(), before->replication));
  THOLOS_ASSIGN_OR_RETURN(const data::Schema schema,
                          now.schema->WithAlteredKeyspace(std::move(keyspace), 0));
  return cluster::ChangeSchema{schema.ChangesSince(*now.schema), now.schema_epoch};
}

absl::StatusOr<cluster::Newcomers> NewcomersOf(const Node& node, const cluster::Metadata& now,
                                               const Request& request) {
  THOLOS_ASSIGN_OR_RETURN(const ring::NodeId id, NodeOf(node, now, request));
  const ring::NodeInfo& named = now.members.at(id).node;
  if (request.action() == Request::REPLACE)
    return cluster::Newcomers{
        .datacenter = named.datacenter, .racks = {named.rack}, .replaces = id};
  if (request.count() > kNewcomersMax)
    return base::InvalidRequest(base::StrCat("a plan has at most ", kNewcomersMax, " new nodes"));
  cluster::Newcomers newcomers{
      .count = std::max(request.count(), 1u),
      .datacenter = request.datacenter().empty() ? named.datacenter : request.datacenter(),
      .racks = {request.racks().begin(), request.racks().end()}};
  if (request.weight() != 0) {
    THOLOS_ASSIGN_OR_RETURN(newcomers.weight, ThousandthsOf(request.weight()));
  }
  if (!newcomers.racks.empty()) return newcomers;
  absl::btree_set<std::string> racks;
  for (const auto& [other, member] : now.members)
    if (member.node.datacenter == newcomers.datacenter) racks.insert(member.node.rack);
  if (racks.empty()) racks.insert(named.rack);
  newcomers.racks.assign(racks.begin(), racks.end());
  return newcomers;
}

absl::StatusOr<cluster::Change> LeaveOf(const Node& node, const cluster::Metadata& now,
                                        const Request& request) {
  const bool removes = request.action() == Request::REMOVE;
  THOLOS_ASSIGN_OR_RETURN(const ring::NodeId id, NodeOf(node, now, request));
  const bool alive = id == node.id() || node.liveness().IsAlive(id);
  if (const gossip::HealthNotice health = node.health().context.NoticeOf(id); health.withdrawn) {
    return absl::FailedPreconditionError(
        base::StrCat("node ", AddressIn(now, id), " is running, but ", health.Describe(),
                     ". Wait for it, or stop it permanently and remove it"));
  }
  if (removes && alive) {
    return absl::FailedPreconditionError(base::StrCat(
        "node ", AddressIn(now, id), " is alive. Decommission it, or stop it permanently"));
  }
  if (!removes && !alive) {
    return absl::FailedPreconditionError(
        base::StrCat("node ", AddressIn(now, id),
                     " cannot be reached. If it will never be back, remove it instead"));
  }
  return cluster::Leave{
      .node = id, .dead = removes, .forced = request.forced(), .in_turn = now.HasTurns()};
}

absl::StatusOr<cluster::Change> ChangeOf(Node& node, const cluster::Metadata& now,
                                         const Request& request) {
  switch (request.action()) {
    case Request::DECOMMISSION:
    case Request::REMOVE:
      return LeaveOf(node, now, request);
    case Request::CANCEL:
      return CancelOf(now, request);
    case Request::MOVE:
      return MoveOf(node, now, request);
    case Request::REBUILD: {
      THOLOS_ASSIGN_OR_RETURN(const ring::NodeId id, NodeOf(node, now, request));
      return cluster::Rebuild{id, {request.datacenter(), request.keyspace()}};
    }
    case Request::REPLICATE:
      return ReplicationOf(now, request);
    default:
      return base::InvalidRequest("the request names no action that this release knows");
  }
}

// What it would move if it were the only one.
absl::StatusOr<cluster::RingPlan> PlanOf(const cluster::Metadata& now, cluster::Change change,
                                         bool plan_only) {
  auto* leave = std::get_if<cluster::Leave>(&change);
  // A node that joins or leaves already is part of the running change, or of its turn.
  if (leave != nullptr && now.members.at(leave->node).node.status != ring::NodeStatus::kNormal)
    return cluster::PlanRingChange(now, change);
  const bool waits = leave != nullptr && std::exchange(leave->in_turn, false) && !plan_only;
  auto plan = cluster::PlanRingChange(now, change);
  // While another change is under way nobody knows yet.
  if (waits && absl::IsAborted(plan.status())) return cluster::RingPlan();
  return plan;
}

// One call of ChangeRing.
struct RingCall {
  Node& node;
  const base::Clock& clock;
  const Request& request;
  pb::ChangeRingResponse& response;

  // Reports the plan, and refuses it if the data would not fit.
  base::Task<absl::Status> Check(cluster::Metadata::Ptr now, cluster::Change change,
                                 cluster::RingPlan plan) const {
    if (request.action() != Request::CANCEL) co_await FillForecast(node, now, plan, response);
    if (request.forced() || request.ignore_space()) co_return absl::OkStatus();
    const absl::Status room = co_await node.ring().CheckRoom(now, change);
    if (room.ok()) co_return room;
    co_return absl::FailedPreconditionError(base::StrCat(
        room.message(), request.action() == Request::REPLICATE ? "" : ", or use --ignore-space"));
  }

  base::Task<absl::Status> Begin(cluster::Change change) const {
    if (const auto* move = std::get_if<cluster::Move>(&change); move != nullptr)
      response.set_host_id(move->tokens.begin()->first.ToString());
    if (const auto* rebuild = std::get_if<cluster::Rebuild>(&change); rebuild != nullptr)
      response.set_host_id(rebuild->node.ToString());
    const auto* leave = std::get_if<cluster::Leave>(&change);
    if (leave != nullptr && leave->node == node.id() && request.followed())
      node.ring().NoteFollower();
    THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t epoch,
                               co_await node.metadata().Propose(change, clock.Now() + kProposal));
    const cluster::Metadata::Ptr now = node.metadata().metadata();
    if (response.host_id().empty()) co_return absl::OkStatus();
    if (now->ring_change.has_value()) response.set_id(now->ring_change->id());
    // It is over already if nothing had to be streamed.
    for (const cluster::RingOutcome& outcome : now->outcomes)
      if (outcome.epoch == epoch) response.set_id(outcome.id);
    co_return absl::OkStatus();
  }

  base::Task<absl::Status> PlanJoin(cluster::Metadata::Ptr now) const {
    THOLOS_CO_ASSIGN_OR_RETURN(cluster::Newcomers newcomers, NewcomersOf(node, *now, request));
    THOLOS_CO_ASSIGN_OR_RETURN(const cluster::RingPlan plan,
                               co_await cluster::PlanJoin(now, std::move(newcomers)));
    co_await FillForecast(node, now, plan, response);
    co_return absl::OkStatus();
  }

  // The weight is stored first, so it holds even if the rebalancing is cancelled or cannot begin now.
  base::Task<absl::Status> Weigh(cluster::Metadata::Ptr now) const {
    cluster::SetWeight set{.members_epoch = now->members_epoch};
    THOLOS_CO_ASSIGN_OR_RETURN(set.node, NodeOf(node, *now, request));
    THOLOS_CO_ASSIGN_OR_RETURN(set.thousandths, ThousandthsOf(request.weight()));
    const cluster::Applied weighed = cluster::Apply(*now, now->epoch + 1, set);
    THOLOS_CO_RETURN_IF_ERROR(weighed.verdict);
    const bool rests = !now->ring_change.has_value() && now->turns.empty() &&
                       std::ranges::all_of(node.Peers(), &PeerView::alive);
    cluster::Move move;
    if (rests) {
      move = co_await node.ring().EvenOut(weighed.next);
    } else {
      response.add_warnings(
          "the ring is changing, or a node is down. Rebalancing follows by itself afterwards, or "
          "with `tholos balance` if balance_after is 0");
    }
    if (!move.tokens.empty()) {
      THOLOS_CO_ASSIGN_OR_RETURN(auto plan, cluster::PlanRingChange(*weighed.next, move));
      THOLOS_CO_RETURN_IF_ERROR(co_await Check(weighed.next, move, std::move(plan)));
    }
    if (request.plan_only()) co_return absl::OkStatus();
    THOLOS_CO_ASSIGN_OR_RETURN(move.members_epoch,
                               co_await node.metadata().Propose(set, clock.Now() + kProposal));
    const absl::Status begun = move.tokens.empty() ? absl::OkStatus() : co_await Begin(move);
    if (begun.ok()) co_return begun;
    co_return absl::Status(begun.code(),
                           base::StrCat("the weight is stored, but the rebalancing may "
                                        "not have begun: ",
                                        begun.message()));
  }

  // All are checked before the first one asks for its turn. The leader admits turns that come close together as one change.
  base::Task<absl::Status> LeaveTogether(cluster::Metadata::Ptr now) const {
    std::vector<std::string> names = {request.node()};
    names.insert(names.end(), request.more_nodes().begin(), request.more_nodes().end());
    Request one = request;
    std::vector<cluster::Change> leaves;
    cluster::NodeSet leaving;
    cluster::Admit admit;
    cluster::Metadata::Ptr queued = now;
    for (const std::string& name : names) {
      if (name.empty()) co_return base::InvalidRequest("the name of a node is empty");
      one.set_node(name);
      THOLOS_CO_ASSIGN_OR_RETURN(leaves.emplace_back(), LeaveOf(node, *now, one));
      const ring::NodeId id = std::get<cluster::Leave>(leaves.back()).node;
      if (!leaving.insert(id).second)
        co_return base::InvalidRequest(
            base::StrCat("node ", AddressIn(*now, id), " is named twice"));
      const cluster::Applied applied = cluster::Apply(*queued, queued->epoch + 1, leaves.back());
      THOLOS_CO_RETURN_IF_ERROR(applied.verdict);
      queued = applied.next;
      admit.nodes[id];
    }
    admit.members_epoch = queued->members_epoch;
    auto plan = cluster::PlanRingChange(*queued, admit);
    // While another change is under way nobody knows yet.
    if (now->ring_change.has_value() && !request.plan_only()) plan = cluster::RingPlan();
    if (!plan.ok()) co_return plan.status();
    THOLOS_CO_RETURN_IF_ERROR(co_await Check(queued, admit, *std::move(plan)));
    WarnOfLastSeed(node, *now, leaving, response);
    for (size_t i = 0; i < leaves.size() && !request.plan_only(); ++i) {
      const absl::Status begun = co_await Begin(leaves[i]);
      if (!begun.ok())
        co_return absl::Status(begun.code(),
                               base::StrCat("node ", names[i], ": ", begun.message(),
                                            i == 0 ? "" : ". The nodes before it are leaving"));
    }
    co_return absl::OkStatus();
  }
};

}  // namespace

base::Task<absl::Status> RunChangeRing(Node& node, const base::Clock& clock,
                                       const pb::ChangeRingRequest& request,
                                       pb::ChangeRingResponse& response) {
  if (!request.plan_only())
    THOLOS_CO_RETURN_IF_ERROR(co_await node.metadata().log().ReadBarrier(clock.Now() + kProposal));
  const cluster::Metadata::Ptr now = node.metadata().metadata();
  const RingCall call{node, clock, request, response};
  const bool joins = request.action() == Request::JOIN || request.action() == Request::REPLACE;
  if ((joins || request.action() == Request::REPLICATE) && !request.plan_only()) {
    co_return base::InvalidRequest(
        "that can only be planned here: start the new nodes, or use ALTER KEYSPACE");
  }
  if (!request.more_nodes().empty()) {
    if (request.action() == Request::DECOMMISSION || request.action() == Request::REMOVE)
      co_return co_await call.LeaveTogether(now);
    co_return base::InvalidRequest("only a decommission or a removal takes several nodes");
  }
  if (joins) co_return co_await call.PlanJoin(now);
  if (request.action() == Request::WEIGH) co_return co_await call.Weigh(now);
  cluster::Change change;
  if (request.action() == Request::BALANCE) {
    cluster::Move move = co_await node.ring().EvenOut(now);
    if (move.tokens.empty() && !now->ring_change.has_value()) co_return absl::OkStatus();
    change = std::move(move);
  } else {
    THOLOS_CO_ASSIGN_OR_RETURN(change, ChangeOf(node, *now, request));
  }
  THOLOS_CO_ASSIGN_OR_RETURN(cluster::RingPlan plan, PlanOf(*now, change, request.plan_only()));
  THOLOS_CO_RETURN_IF_ERROR(co_await call.Check(now, change, std::move(plan)));
  if (const auto* leave = std::get_if<cluster::Leave>(&change); leave != nullptr)
    WarnOfLastSeed(node, *now, {leave->node}, response);
  if (request.action() == Request::CANCEL && now->ring_change.has_value() &&
      now->ring_change->evens_out && !now->weights.empty())
    response.add_warnings("the nodes keep their weights, which the next rebalancing follows");
  co_return request.plan_only() ? absl::OkStatus() : co_await call.Begin(std::move(change));
}

base::Task<absl::Status> RunCleanup(Node& node, data::TableId table,
                                    pb::CleanupResponse& response) {
  // The ranges are dropped a moment after a change has ended.
  for (int i = 0; i < 100 && !node.ring().HasDroppedUnowned() &&
                  !node.metadata().metadata()->ring_change.has_value();
       ++i)
    co_await base::SleepFor(absl::Milliseconds(100));
  response.set_pending(response.pending() || !node.ring().HasDroppedUnowned());
  THOLOS_CO_ASSIGN_OR_RETURN(const storage::TableStats before, co_await node.engine().Stats(table));
  response.set_freed_bytes(response.freed_bytes() + before.dropped_bytes);
  co_return co_await node.engine().Cleanup(table);
}

std::string_view StateOf(const cluster::Metadata& now, const ring::NodeInfo& node) {
  if (node.status != ring::NodeStatus::kNormal) return ring::NodeStatusName(node.status);
  // `node` is of the state in force, which may be behind `now`: the node's turn may have come already.
  const auto member = now.members.find(node.id);
  if (now.turns.contains(node.id) || member == now.members.end() ||
      member->second.node.status == ring::NodeStatus::kLeaving) {
    return ring::NodeStatusName(ring::NodeStatus::kLeaving);
  }
  const std::optional<cluster::RingChange>& change = now.ring_change;
  const bool moves =
      change.has_value() && !change->evens_out && change->tokens_after.contains(node.id);
  return moves ? "MOVING" : ring::NodeStatusName(node.status);
}

base::Task<absl::Status> FillRingChange(Node& node, pb::GetRingChangeResponse& response) {
  const cluster::Metadata::Ptr now = node.metadata().metadata();
  if (now->ring_change.has_value()) {
    response.set_id(now->ring_change->id());
    response.set_began(now->ring_change->began);
    response.set_what(now->ring_change->what);
    response.set_switched(now->ring_change->switched);
    for (const auto& [id, tokens] : now->ring_change->tokens_after)
      response.add_moving(id.ToString());
    for (const auto& [id, what] : now->ring_change->rebuilds)
      if (!now->ring_change->received.contains(id)) response.add_moving(id.ToString());
  } else if (!now->turns.empty()) {
    // Nobody knows when those that are away will come.
    if (node.ring().SomebodyWaits()) response.set_began(now->members_epoch);
    response.set_what(cluster::DescribeTurns(*now));
  }
  response.set_epoch(now->epoch);
  for (const cluster::RingOutcome& outcome : now->outcomes) {
    pb::RingOutcome* message = response.add_outcomes();
    message->set_id(outcome.id);
    message->set_epoch(outcome.epoch);
    message->set_kind(static_cast<pb::RingOutcome::Kind>(outcome.kind));
    message->set_what(outcome.what);
    message->set_reason(outcome.reason);
  }
  for (const ring::NodeId& id : now->cancelled) response.add_cancelled(id.ToString());
  for (const cluster::RingMover::Part& part : node.ring().Parts()) {
    pb::RingReceiver* receiver = response.add_receivers();
    receiver->set_host_id(part.node.ToString());
    receiver->set_address(AddressIn(*now, part.node));
    receiver->set_done(part.done);
    receiver->set_bytes(part.progress.bytes);
    receiver->set_rows(part.progress.rows);
    receiver->set_bytes_expected(part.progress.bytes_expected);
    receiver->set_seconds(part.progress.seconds);
    receiver->set_waits_for(part.progress.waits_for);
  }
  co_return absl::OkStatus();
}

}  // namespace tholos::node
