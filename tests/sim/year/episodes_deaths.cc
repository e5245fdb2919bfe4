// Machines that are lost for good. The operator gives the documented commands, and then every
// change must end.
#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "base/async/when_all.h"
#include "base/strings.h"
#include "cluster/metadata_log.h"
#include "tests/sim/year/year.h"

namespace tholos::sim::year {
namespace {

// The operator watches a change wait for so long before giving force.
constexpr Micros kPatience = 12 * kSecond;

}  // namespace

Year::Dead Year::Die(int n) {
  RingChangeBegins(/*loses_replicas=*/true);
  world_.Note(base::StrCat("n", n, " dies for good"));
  ++world_.report().faults;
  const Dead dead{n, world_.IdOf(n).value_or(ring::NodeId())};
  world_.cluster().Retire(n);
  return dead;
}

// Where a quorum of a range is lost, only a repair before keeps its writes, and nothing keeps its
// Paxos state. The clients stay paused.
Task<void> Year::PrepareForLoss() {
  co_await world_.PauseClients();
  co_await AwaitRest();
  co_await RepairAll();
  if (world_.Metadata()->schema->FindTable(kKeyspace, "scores") != nullptr)
    co_await world_.Insist("the repair of scores", [this] { return admin_.Repair("scores"); });
  locks_.RetireKeys(/*local_only=*/false);
  banks_.Retire();
}

Task<void> Year::TakeOverIfVotersAreLost() {
  SimCluster& cluster = world_.cluster();
  const int n = world_.AnyNode();
  const std::vector<ring::NodeId> voters = cluster.node(n)->metadata().log().voters();
  const auto alive = std::ranges::count_if(world_.Serving(), [&](int each) {
    return absl::c_linear_search(voters, cluster.node(each)->id());
  });
  if (static_cast<size_t>(alive) > voters.size() / 2) co_return;
  intent_.Forget();
  co_await world_.Insist("the take-over of the metadata log",
                         [this, n] { return admin_.TakeOverMetadataLog(n); });
  world_.Note(base::StrCat("n", n, " has taken the metadata log over"));
}

Task<void> Year::RemoveDead(Dead dead, bool may_force) {
  const Micros began = world_.now();
  bool given[2] = {};  // without and with force
  const auto attempt = [&]() -> Task<absl::Status> {
    const cluster::Metadata::Ptr now = world_.Metadata();
    const auto member = now->members.find(dead.id);
    if (member == now->members.end())
      co_return now->epoch > 0 ? absl::OkStatus() : absl::UnavailableError("no node serves");
    const bool force = world_.now() > began + kPatience && may_force;
    absl::Status status;
    if (member->second.node.status == ring::NodeStatus::kJoining) {
      status = co_await admin_.Cancel(dead.machine);
    } else if (!given[force]) {
      status = co_await admin_.Remove(dead.machine, force);
      given[force] = status.ok();
    }
    co_return status.ok() ? absl::UnavailableError("the change does not end") : status;
  };
  co_await world_.Insist(base::StrCat("the removal of n", dead.machine), attempt);
}

Task<void> Year::ReplaceDead(Dead dead, int machine, bool may_force) {
  SimCluster& cluster = world_.cluster();
  const Micros began = world_.now();
  bool forced = false;
  co_await base::SleepFor(absl::Milliseconds(1));
  const auto attempt = [&]() -> Task<absl::Status> {
    const cluster::Metadata::Ptr now = world_.Metadata();
    if (now->epoch > 0 && !now->members.contains(dead.id)) co_return absl::OkStatus();
    if (!cluster.in_use(machine)) {
      world_.Note(base::StrCat("n", machine, " replaces n", dead.machine));
      cluster.Join(machine, dead.machine);
    } else if (!forced && world_.now() > began + kPatience && may_force) {
      forced = true;
      world_.Note(base::StrCat("n", machine, " restarts with replace_forced"));
      world_.SetReplaceForced(machine, true);
      co_await storm_.Kill(machine, false);
      storm_.BootIfDown(machine);
    }
    co_return absl::UnavailableError("the change does not end");
  };
  co_await world_.Insist(base::StrCat("the replacement of n", dead.machine), attempt);
  world_.SetReplaceForced(machine, false);
}

// The machine that takes its place may be the same one with a new disk.
Task<void> Year::DeadNode() {
  if (Replication::Of(world_).total() < 2) co_return;
  const int n = world_.AnyNode();
  const bool removes = CanSpare(Only(n)) && world_.Chance(0.5);
  const std::optional<int> spare = SpareMachine(world_.cluster().datacenter(n));
  const bool may_force = Replication::Of(world_).HasOneReplicaIn(world_.cluster().datacenter(n));
  Rules rules = DisturbWrites();
  ledger_burst_ = true;
  co_await base::SleepFor(world_.Millis(500, 1500));
  ledger_burst_ = false;
  const auto holds_majority = [&](node::Node& node) {
    const std::vector<ring::NodeId> voters = node.metadata().log().voters();
    return voters.size() < 3 && absl::c_linear_search(voters, node.id());
  };
  const bool loses_majority =
      absl::c_linear_search(world_.Serving(), n) && holds_majority(*world_.cluster().node(n));
  const Dead dead = Die(n);
  if (world_.Chance(0.5) && !loses_majority) storm_.Start(absl::Seconds(7));
  co_await base::SleepFor(world_.Millis(0, 1000));
  rules.clear();
  // Right after a take-over, the log has fewer than three voters.
  if (loses_majority) co_await TakeOverIfVotersAreLost();
  co_await (removes ? RemoveDead(dead, may_force)
                    : ReplaceDead(dead, world_.Chance(0.5) ? n : spare.value_or(n), may_force));
  co_await RingChangeEnds();
}

// The node that dies is the one that joins, leaves or moves, or any other.
Task<void> Year::DeathInChange() {
  SimCluster& cluster = world_.cluster();
  const std::vector<int> nodes = world_.Shuffled(cluster.InUse());
  const std::optional<int> spare = SpareMachine(cluster.datacenter(nodes[0]));
  const bool joins = spare.has_value() && world_.Chance(0.35);
  const bool leaves = !joins && world_.Chance(0.6);
  const int subject = joins ? *spare : nodes[0];
  const int victim = world_.Chance(0.5) ? subject : nodes[1];
  if (Replication::Of(world_).total() < 3 || !CanSpare(Only(victim) | (leaves ? Only(subject) : 0)))
    co_return;
  const bool may_force = Replication::Of(world_).HasOneReplicaIn(cluster.datacenter(victim));
  RingChangeBegins(/*loses_replicas=*/false);
  Links::Handle slow =
      world_.links().Add({.verbs = {rpc::Verb::kRangeExport}, .delay = world_.Millis(50, 400)});
  if (joins) {
    world_.Note(base::StrCat("n", subject, " joins"));
    cluster.Join(subject);
  } else if (leaves) {
    co_await BeginDecommission(subject);
  } else {
    intent_.NoteMove(subject);
    (void)co_await admin_.Move(subject);
  }
  (void)co_await world_.Within(absl::Seconds(8),
                               [this] { return world_.Metadata()->ring_change.has_value(); });
  co_await base::SleepFor(world_.Millis(0, 500));
  slow.reset();
  if (cluster.in_use(victim) && world_.IdOf(victim).has_value())
    co_await RemoveDead(Die(victim), may_force);
  co_await RingChangeEnds();
}

Task<void> Year::SeveralDead() {
  SimCluster& cluster = world_.cluster();
  if (Replication::Of(world_).total() < 3) co_return;
  std::vector<int> nodes = world_.Shuffled(cluster.InUse());
  // Voters die first, so that a small cluster loses the majority of its metadata log.
  const std::vector<ring::NodeId> voters = cluster.node(nodes[0])->metadata().log().voters();
  std::ranges::stable_partition(
      nodes, [&](int n) { return absl::c_linear_search(voters, cluster.node(n)->id()); });
  const bool remove_first = CanSpare(Only(nodes[0])) && world_.Chance(0.7);
  const bool remove_second =
      CanSpare(Only(nodes[1]) | (remove_first ? Only(nodes[0]) : 0)) && world_.Chance(0.7);
  co_await PrepareForLoss();
  const Dead first = Die(nodes[0]);
  const Dead second = Die(nodes[1]);
  co_await TakeOverIfVotersAreLost();
  world_.ResumeClients();
  const auto mend = [this](Dead dead, bool removes, absl::Duration after) -> Task<void> {
    co_await base::SleepFor(after);
    co_await (removes ? RemoveDead(dead, true) : ReplaceDead(dead, dead.machine, true));
  };
  std::vector<Task<void>> tasks;
  tasks.push_back(mend(first, remove_first, absl::ZeroDuration()));
  tasks.push_back(mend(second, remove_second, world_.Millis(0, 10000)));
  co_await base::WhenAll(std::move(tasks));
  co_await RingChangeEnds();
}

// The manual says: ALTER KEYSPACE without the datacenter, and then remove its nodes.
Task<void> Year::LostDatacenter() {
  SimCluster& cluster = world_.cluster();
  std::vector<int> lost = cluster.InUse();
  std::erase_if(lost, [&](int n) { return cluster.datacenter(n) == 0; });
  const Replication wide{3, std::min(2, static_cast<int>(lost.size()))};
  if (lost.empty() || !wide.Fits(world_)) co_return;
  if (const Replication now = Replication::Of(world_); now.simple || now.dc1 != 3) {
    if (now.LosesRangesBy(wide) && !world_.Has(Feature::kFewerReplicas)) co_return;
    co_await AlterKeyspace(wide, /*may_cancel=*/false);
  }
  co_await PrepareForLoss();
  std::vector<Dead> dead;
  dead.reserve(lost.size());
  for (const int n : lost) dead.push_back(Die(n));
  co_await TakeOverIfVotersAreLost();
  world_.ResumeClients();
  co_await SendAlter({3, 0});
  // That change, or one of a system keyspace, needs the lost nodes as sources, and prints the forced removal as its way out.
  const bool interrupted = world_.Metadata()->ring_change.has_value();
  const bool one_by_one = !interrupted && world_.Chance(0.5);
  const auto remove = [&](Dead each) -> Task<void> {
    while (one_by_one && each.id != dead.front().id &&
           world_.Metadata()->members.contains(dead.front().id)) {
      co_await base::SleepFor(absl::Milliseconds(500));
    }
    co_await RemoveDead(each, interrupted);
  };
  std::vector<Task<void>> removals;
  removals.reserve(dead.size());
  for (const Dead& each : dead) removals.push_back(remove(each));
  co_await base::WhenAll(std::move(removals));
  co_await RingChangeEnds();
}

}  // namespace tholos::sim::year
