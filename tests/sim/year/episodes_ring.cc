// Planned ring changes, and the faults that are aimed at their steps.
#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "base/async/when_all.h"
#include "base/strings.h"
#include "cluster/metadata_log.h"
#include "tests/sim/year/year.h"

namespace tholos::sim::year {
namespace {

std::vector<rpc::Verb> MetadataVerbs() {
  return {rpc::Verb::kLogMessage, rpc::Verb::kLogFetch, rpc::Verb::kLogFollow, rpc::Verb::kLogRead,
          rpc::Verb::kEpoch};
}

}  // namespace

std::optional<int> Year::SpareMachine(int datacenter, NodeSet taken) {
  SimCluster& cluster = world_.cluster();
  for (int n = 0; n < cluster.size(); ++n) {
    if (!cluster.in_use(n) && cluster.datacenter(n) == datacenter && (taken & Only(n)) == 0)
      return n;
  }
  return std::nullopt;
}

// Three nodes stay, so that the metadata log outlives the death of one.
bool Year::CanSpare(NodeSet gone) {
  return Replication::Of(world_).Fits(world_, gone) && Replication{3, 0, true}.Fits(world_, gone);
}

bool Year::RingIsChanging() {
  const cluster::Metadata::Ptr now = world_.Metadata();
  return now->ring_change.has_value() || !now->turns.empty() ||
         now->members.size() != world_.cluster().InUse().size();
}

void Year::RingChangeBegins(bool loses_replicas) {
  Timeline& timeline = world_.timeline();
  if (timeline.ring_changes.empty() || timeline.ring_changes.back().ended != kNever) {
    timeline.ring_changes.push_back({world_.now()});
    ++world_.report().ring_changes;
  }
  if (!loses_replicas) return;
  timeline.replica_losses.push_back({world_.now()});
  locks_.RetireKeys(/*local_only=*/true);
}

Task<void> Year::RingChangeEnds() {
  co_await AwaitEndOfRingChange();
  co_await Audit();
}

Task<void> Year::AwaitEndOfRingChange() {
  co_await storm_.Stop();
  co_await AwaitRest();
  Timeline& timeline = world_.timeline();
  timeline.ring_changes.back().ended = world_.now();
  for (Span& span : timeline.replica_losses) {
    if (span.ended != kNever) continue;
    span.ended = world_.now();
    locks_.RetireKeys(/*local_only=*/true);
  }
}

Task<void> Year::ChangeRing(Begin begin, std::optional<int> subject, bool may_cancel) {
  RingChangeBegins(/*loses_replicas=*/false);
  const Overlap overlap = DrawOverlap();
  if (overlap == Overlap::kLongPause) {
    co_await ChangeRingOverLongPause(std::move(begin));
    co_return co_await RingChangeEnds();
  }
  const bool overtakes = world_.Sometimes(Feature::kSlowWrites, 0.35);
  Rules rules = overtakes ? Rules() : DisturbWrites();
  // A simulated node streams its data in milliseconds. This keeps the change open after it has.
  if (!overtakes && world_.Chance(0.6)) {
    rules.push_back(
        world_.links().Add({.verbs = {rpc::Verb::kLogPropose}, .delay = world_.Millis(100, 1200)}));
  }
  if (world_.Chance(0.6)) storm_.Start(absl::Seconds(7));
  ledger_burst_ = true;
  std::vector<Task<void>> tasks;
  if (overtakes) {
    tasks.push_back(OvertakeWrites());
  } else if (world_.Sometimes(Feature::kCutAtSwitch, 0.7)) {
    tasks.push_back(CutAtSwitch());
  } else if (world_.Sometimes(Feature::kStaleMetadata, 0.7)) {
    tasks.push_back(HoldBackMetadata());
  }
  const auto change = [&]() -> Task<void> {
    co_await base::SleepFor(world_.Millis(500, 1500));
    co_await begin();
    ledger_burst_ = false;
    co_await RunOverlap(overlap);
    if (may_cancel && world_.Sometimes(Feature::kCancel, 0.5)) co_await CancelSoon(subject);
    (void)co_await world_.Within(absl::Seconds(8), [this] { return !RingIsChanging(); });
  };
  tasks.push_back(change());
  co_await base::WhenAll(std::move(tasks));
  rules.clear();
  co_await RingChangeEnds();
}

Task<void> Year::CancelSoon(std::optional<int> subject) {
  if (world_.Chance(0.8)) {
    (void)co_await world_.Within(absl::Seconds(5),
                                 [this] { return world_.Metadata()->ring_change.has_value(); });
  }
  co_await base::SleepFor(world_.Millis(0, 300));
  (void)co_await admin_.Cancel(world_.Chance(0.5) ? subject : std::nullopt);
}

// The node goes on planning requests by the old ring, and is alive for all others.
Task<void> Year::HoldBackMetadata() {
  const int n = world_.AnyNode();
  world_.Note(base::StrCat("n", n, " does not receive the metadata log"));
  const Rules rules = {world_.links().Add({.from = Only(n), .verbs = MetadataVerbs()}),
                       world_.links().Add({.to = Only(n), .verbs = MetadataVerbs()})};
  co_await base::SleepFor(world_.Millis(3000, 7000));
}

// Writes that were planned by the old ring arrive after the new replicas have streamed their ranges,
// and before the change ends. One node gets none of them, so a replica that leaves is part of their
// quorum.
Task<void> Year::OvertakeWrites() {
  constexpr int kWrites = 60;
  world_.Note("streaming overtakes writes");
  StallHints();
  const Rules rules = {
      world_.links().Add({.verbs = {rpc::Verb::kWrite}, .delay = world_.Millis(700, 1200)}),
      world_.links().Add({.to = Only(world_.AnyNode()), .verbs = {rpc::Verb::kWrite}}),
      world_.links().Add({.verbs = {rpc::Verb::kLogPropose}, .delay = absl::Milliseconds(1200)})};
  bool begun = false;
  const auto write = [&](int number) -> Task<void> {
    co_await base::SleepFor(number * absl::Milliseconds(100));
    begun = begun || world_.Metadata()->ring_change.has_value();
    if (begun) co_return;
    (void)co_await tables_.InsertIntoLedger(world_.AnyNode(), number, Level::kQuorum,
                                            absl::Seconds(2));
  };
  std::vector<Task<void>> writes;
  writes.reserve(kWrites);
  for (int number = 0; number < kWrites; ++number) writes.push_back(write(number));
  co_await base::WhenAll(std::move(writes));
}

// Two replicas miss the switch and can still answer QUORUM reads by the old ring between them. So
// the others must not acknowledge a write without them, until these two have been away for the 30 s
// that the manual names.
Task<void> Year::CutAtSwitch() {
  SimCluster& cluster = world_.cluster();
  std::vector<int> stale = world_.Shuffled(world_.Serving());
  std::erase_if(stale, [&](int n) { return cluster.node(n)->metadata().log().is_leader(); });
  stale.resize(std::min<size_t>(stale.size(), Replication::Of(world_).total() == 1 ? 1 : 2));
  NodeSet cut = 0;
  for (const int n : stale) cut |= Only(n);
  std::vector<int64_t> partitions;
  for (int64_t p = 0; p < Tables::kLedgerPartitions; ++p) {
    const std::vector<int> replicas = world_.ReplicasOf(p);
    const auto count =
        std::ranges::count_if(replicas, [cut](int n) { return (cut & Only(n)) != 0; });
    if (static_cast<size_t>(count) > replicas.size() / 2) partitions.push_back(p);
  }
  if (partitions.empty()) co_return;
  const Links::Handle lag =
      world_.links().Add({.to = cut, .verbs = MetadataVerbs(), .delay = absl::Milliseconds(80)});
  const Links::Handle slow_fetch = world_.links().Add(
      {.from = cut, .verbs = {rpc::Verb::kLogFetch}, .delay = absl::Milliseconds(80)});
  const Micros limit = world_.now() + 9 * kSecond;
  for (bool seen = false;; co_await base::SleepFor(absl::Milliseconds(20))) {
    const cluster::Metadata::Ptr now = world_.Metadata();
    // The change may have ended since the last poll.
    if (now->ring_change.has_value() ? now->ring_change->switched : seen) break;
    if (world_.now() > limit) co_return;
    seen = now->ring_change.has_value();
  }
  world_.Note(base::StrCat("cut off at the switch: n", stale.front(), " n", stale.back()));
  // Unlike a rule, a cut also loses the messages that are on their way.
  std::vector<int> others;
  for (const int other : cluster.InUse()) {
    if ((cut & Only(other)) != 0) continue;
    others.push_back(other);
    for (const int n : stale) {
      cluster.network().Cut(cluster.name(other), cluster.name(n));
      cluster.network().Cut(cluster.name(n), cluster.name(other));
    }
  }
  co_await base::SleepFor(absl::Milliseconds(1500));
  const auto probe = [&](int64_t partition) -> Task<void> {
    (void)co_await tables_.InsertIntoLedger(world_.Pick(others), partition, Level::kQuorum,
                                            absl::Milliseconds(400));
    co_await base::SleepFor(absl::Milliseconds(1));
    co_await tables_.ReadLedger(world_.Pick(stale), partition, absl::Milliseconds(600));
  };
  std::vector<Task<void>> probes;
  probes.reserve(partitions.size());
  for (const int64_t partition : partitions)
    if (!others.empty()) probes.push_back(probe(partition));
  co_await base::WhenAll(std::move(probes));
  cluster.network().HealAll();
}

Task<void> Year::Join() {
  SimCluster& cluster = world_.cluster();
  std::vector<int> joining;
  NodeSet taken = 0;
  for (int left = world_.Chance(0.3) ? 2 : 1; left > 0; --left) {
    const auto datacenter = static_cast<int>(world_.random().Between(0, cluster.datacenters() - 1));
    const std::optional<int> n = SpareMachine(datacenter, taken);
    if (!n.has_value() || cluster.InUse().size() + joining.size() >= kNodesMax) continue;
    joining.push_back(*n);
    taken |= Only(*n);
  }
  if (joining.empty()) co_return;
  const auto begin = [&]() -> Task<void> {
    for (const int n : joining) {
      world_.Note(base::StrCat("n", n, " joins"));
      cluster.Join(n);
    }
    co_return;
  };
  co_await ChangeRing(begin, joining.back());
}

Task<void> Year::BeginDecommission(int n) {
  const auto attempt = [this, n]() -> Task<absl::Status> {
    const cluster::Metadata::Ptr now = world_.Metadata();
    const std::optional<ring::NodeId> id = world_.IdOf(n);
    const bool begun = id.has_value()
                           ? now->turns.contains(*id) ||
                                 now->members.at(*id).node.status == ring::NodeStatus::kLeaving
                           : now->epoch > 0;
    co_return begun ? absl::OkStatus() : co_await admin_.Decommission(n);
  };
  co_await world_.Insist(base::StrCat("the decommission of n", n), attempt);
}

Task<void> Year::Decommission() {
  std::vector<int> leaving;
  NodeSet gone = 0;
  const size_t wanted = world_.Chance(0.3) ? 2 : 1;
  for (const int n : world_.Shuffled(world_.cluster().InUse())) {
    if (leaving.size() == wanted || !CanSpare(gone | Only(n))) continue;
    leaving.push_back(n);
    gone |= Only(n);
  }
  if (leaving.empty()) co_return;
  const auto begin = [&]() -> Task<void> {
    for (const int n : leaving) co_await BeginDecommission(n);
  };
  co_await ChangeRing(begin, leaving.back());
}

Task<void> Year::Move() {
  const int n = world_.AnyNode();
  // A node that has the only replica of a range cannot fetch it anew.
  const bool rebuilds = Replication::Of(world_).total() >= 3 && world_.Chance(0.25);
  const bool balances = world_.Chance(0.2);
  const bool weighs = world_.Has(Feature::kWeights) && world_.Chance(0.6);
  const auto begin = [&]() -> Task<void> {
    if (weighs) co_return co_await intent_.Weigh(n);
    intent_.NoteMove(n);
    (void)co_await (rebuilds ? admin_.Rebuild(n) : balances ? admin_.Balance() : admin_.Move(n));
  };
  co_await ChangeRing(begin, n);
}

Task<void> Year::SendAlter(Replication next) {
  const std::string text = "ALTER KEYSPACE y WITH " + next.ToCql();
  world_.Note(text);
  const auto attempt = [&]() -> Task<absl::Status> {
    if (Replication::Of(world_) == next) co_return absl::OkStatus();
    const RequestPtr request = world_.NewRequest(world_.AnyNode(), Level::kQuorum, text);
    co_return (co_await world_.Send(request, {.timeout = absl::Seconds(4)})).status;
  };
  co_await world_.Insist(text, attempt);
}

Task<void> Year::AlterKeyspace(Replication next, bool may_cancel) {
  RingChangeBegins(/*loses_replicas=*/true);
  co_await ChangeRing([&] { return SendAlter(next); }, std::nullopt, may_cancel);
}

Task<void> Year::ChangeReplication() {
  const Replication now = Replication::Of(world_);
  std::vector<Replication> choices = Replication::Choices(world_);
  std::erase_if(choices, [&](const Replication& next) {
    return next == now || (now.LosesRangesBy(next) && !world_.Has(Feature::kFewerReplicas));
  });
  if (!choices.empty()) co_await AlterKeyspace(world_.Pick(choices), /*may_cancel=*/true);
}

// The old replicas alone are then a majority of the old and the new ones together, and no quorum of
// the new ones.
Task<void> Year::Evacuate() {
  const Replication before{3, 0};
  const Replication after{0, world_.Chance(0.8) ? 1 : 2};
  if (!before.Fits(world_) || !after.Fits(world_)) co_return;
  if (Replication::Of(world_) != before) co_await AlterKeyspace(before, /*may_cancel=*/false);
  NodeSet second = 0;
  for (const int n : world_.cluster().InUse())
    if (world_.cluster().datacenter(n) == 1) second |= Only(n);
  StallHints();
  Links::Handle lossy;
  const auto begin = [&]() -> Task<void> {
    lossy = world_.links().Add({.to = second, .verbs = {rpc::Verb::kWrite}, .share = 0.5});
    co_await SendAlter(after);
    (void)co_await world_.Within(absl::Seconds(3), [this] { return !RingIsChanging(); });
    lossy.reset();
  };
  RingChangeBegins(/*loses_replicas=*/true);
  co_await ChangeRing(begin, std::nullopt);
}

// Rows are deleted and purged while some of their former replicas are none. What these nodes had
// must not show when they are replicas again.
Task<void> Year::RangesReturn() {
  const Replication first = Replication::Of(world_);
  std::vector<Replication> choices = Replication::Choices(world_);
  std::erase_if(choices, [&](const Replication& next) { return !first.LosesRangesBy(next); });
  const bool alters = !choices.empty() && world_.Chance(0.7);
  co_await (alters ? AlterKeyspace(world_.Pick(choices), /*may_cancel=*/false) : Move());
  for (int i = 0; i < 12; ++i) co_await tables_.DeleteFromLedger();
  co_await Purge();
  co_await (alters ? AlterKeyspace(first, /*may_cancel=*/false) : Move());
}

// A node that leaves holds the only hints for some writes. Afterwards their replica must get them,
// or be listed as needing repair.
Task<void> Year::LeaveWithHints() {
  std::vector<int> nodes = world_.Shuffled(world_.cluster().InUse());
  const auto leaver = std::ranges::find_if(nodes, [this](int n) { return CanSpare(Only(n)); });
  if (leaver == nodes.end()) co_return;
  const int n = *leaver;
  nodes.erase(leaver);
  // Writes to another datacenter go through a relay there.
  std::erase_if(nodes, [&](int each) {
    return world_.cluster().datacenter(each) != world_.cluster().datacenter(n);
  });
  if (nodes.empty()) co_return;
  const int target = nodes.front();
  tables_stay_ = true;
  co_await world_.PauseClients();
  stalled_hints_.reset();
  Links::Handle cut = world_.links().Add(
      {.from = Only(n), .to = Only(target), .verbs = {rpc::Verb::kWrite, rpc::Verb::kHint}});
  std::vector<std::pair<Tables::LedgerRow, std::vector<int>>> rows;
  for (int64_t p = 0; p < Tables::kLedgerPartitions && rows.size() < 4; ++p) {
    std::vector<int> replicas = world_.ReplicasOf(p);
    if (!absl::c_linear_search(replicas, target) || absl::c_linear_search(replicas, n)) continue;
    Tables::LedgerRow row =
        co_await tables_.InsertIntoLedger(n, p, Level::kQuorum, absl::Milliseconds(400));
    if (row.insert->result == Result::kDone) rows.emplace_back(std::move(row), std::move(replicas));
  }
  co_await base::SleepFor(absl::Milliseconds(500));
  RingChangeBegins(/*loses_replicas=*/false);
  world_.ResumeClients();
  co_await BeginDecommission(n);
  (void)co_await world_.Within(absl::Seconds(15), [&] { return !world_.cluster().in_use(n); });
  cut.reset();
  co_await RingChangeEnds();
  const auto attempt = [&]() -> Task<absl::Status> {
    if (co_await admin_.IsListedForRepair(target)) co_return absl::OkStatus();
    for (const auto& [row, replicas] : rows) {
      if (world_.ReplicasOf(row.partition) == replicas && !co_await tables_.ReplicaHas(target, row))
        co_return absl::DataLossError(base::StrCat("n", target, " lacks ", row.insert->ToString()));
    }
    co_return absl::OkStatus();
  };
  co_await world_.Insist("the delivery of a decommissioned node's hints", attempt,
                         absl::Seconds(1));
  tables_stay_ = false;
}

// The system keyspaces must follow the ring down to one node by themselves.
Task<void> Year::ShrinkToOne() {
  world_.Note("episode: shrink_to_one");
  std::vector<int> nodes = world_.Shuffled(world_.cluster().InUse());
  co_await AlterKeyspace({1, 0, true}, /*may_cancel=*/false);
  nodes.pop_back();
  RingChangeBegins(/*loses_replicas=*/false);
  for (const int n : nodes) co_await BeginDecommission(n);
  co_await RingChangeEnds();
}

}  // namespace tholos::sim::year
