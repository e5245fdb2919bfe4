// Checks by exhaustive enumeration that quorums intersect through every small ring change.
//
// A change passes through four phases: before, streaming, switched and after. For each pair of levels that
// promises that a read sees a write, the test takes every set of replicas that can acknowledge the write
// and every set that can answer the read, as the real planner and the real Progress count them.
#include <algorithm>
#include <array>
#include <bit>
#include <map>
#include <string>
#include <unordered_set>
#include <vector>

#include "base/strings.h"
#include "coordinator/plan_cache.h"
#include "coordinator/progress.h"
#include "coordinator/replica_plan.h"
#include "gtest/gtest.h"
#include "ring/transfers.h"

namespace tholos::coordinator {
namespace {

using Level = ConsistencyLevel;
using NodeMask = uint32_t;  // Bit i stands for node i.
using ReplicationOptions = std::map<std::string, std::string>;

// Node i has the token 10 * (i + 1). All rotations of a ring are enumerated, so one token is enough.
constexpr data::Token kExaminedToken = 10;
constexpr char kExaminedKeyspace[] = "k";

ring::NodeId IdAt(size_t index) {
  ring::NodeId id;
  id.bytes[15] = static_cast<uint8_t>(index);
  return id;
}
NodeMask BitOf(const ring::NodeId& id) { return NodeMask{1} << id.bytes[15]; }
NodeMask MaskOf(const ring::ReplicaSet& nodes) {
  NodeMask mask = 0;
  for (const ring::NodeId& id : nodes) mask |= BitOf(id);
  return mask;
}

struct Replication {
  std::string name;
  ReplicationOptions options;
  ring::ReplicationStrategy strategy;
  data::Schema::Ptr schema;
};

Replication MakeReplication(std::string name, const ReplicationOptions& options) {
  data::TableSchema table{.id = IdAt(99), .keyspace = kExaminedKeyspace, .name = "t"};
  table.columns = {{"p", data::DataType(data::TypeId::kInt), data::ColumnKind::kPartitionKey}};
  const data::Schema schema =
      *data::Schema().WithKeyspace({.name = kExaminedKeyspace, .replication = options}, 1);
  return {std::move(name), options, *ring::ReplicationStrategy::Parse(options),
          std::make_shared<const data::Schema>(*schema.WithTable(table, 2))};
}

std::vector<Replication> SmallReplications() {
  std::vector<Replication> all;
  for (int factor = 1; factor <= 5; ++factor) {
    all.push_back(MakeReplication(
        base::StrCat("simple=", factor),
        {{"class", "SimpleStrategy"}, {"replication_factor", std::to_string(factor)}}));
  }
  for (int both = 1; both < 16; ++both) {
    ReplicationOptions options{{"class", "NetworkTopologyStrategy"}};
    if (both % 4 > 0) options["dc1"] = std::to_string(both % 4);
    if (both / 4 > 0) options["dc2"] = std::to_string(both / 4);
    all.push_back(MakeReplication(base::StrCat("dc1=", both % 4, ",dc2=", both / 4), options));
  }
  return all;
}

// Every ring of `size` nodes in two datacenters in which at most `moving_max` nodes join or leave.
std::vector<std::vector<ring::NodeInfo>> SmallRings(size_t size, int moving_max) {
  size_t count = 1;
  for (size_t i = 0; i < size; ++i) count *= 6;
  std::vector<std::vector<ring::NodeInfo>> rings;
  for (size_t number = 0; number < count; ++number) {
    int moving = 0;
    for (size_t i = 0, rest = number; i < size; ++i, rest /= 6) moving += rest % 3 != 1 ? 1 : 0;
    if (moving > moving_max) continue;
    std::vector<ring::NodeInfo>& nodes = rings.emplace_back();
    for (size_t i = 0, rest = number; i < size; ++i, rest /= 6) {
      nodes.push_back({.id = IdAt(i),
                       .datacenter = rest % 6 < 3 ? "dc1" : "dc2",
                       .status = static_cast<ring::NodeStatus>(1 + rest % 3),
                       .tokens = {kExaminedToken * static_cast<data::Token>(i + 1)}});
    }
  }
  return rings;
}

// The ring at rest, without the nodes that have the status `absent`.
std::vector<ring::NodeInfo> RingWithout(std::vector<ring::NodeInfo> nodes,
                                        ring::NodeStatus absent) {
  std::erase_if(nodes, [&](const ring::NodeInfo& node) { return node.status == absent; });
  for (ring::NodeInfo& node : nodes) node.status = ring::NodeStatus::kNormal;
  return nodes;
}

struct RingChange {
  std::vector<ring::NodeInfo> nodes;
  const Replication* from;
  const Replication* to;
};

std::string DescribeChange(const RingChange& change) {
  std::string text = base::StrCat(change.from->name, " to ", change.to->name, " on");
  for (const ring::NodeInfo& node : change.nodes)
    base::StrAppend(&text, " ", node.datacenter, ":", ring::NodeStatusName(node.status));
  return text;
}

// The examined token's replicas under each replication; none if the ring has too few nodes for it.
std::vector<NodeMask> ReplicaMasks(const std::vector<ring::NodeInfo>& nodes,
                                   const std::vector<Replication>& replications) {
  std::vector<ring::RingToken> tokens;
  for (const ring::NodeInfo& node : nodes) {
    const uint16_t datacenter = node.datacenter == "dc1" ? 0 : 1;
    tokens.push_back({node.tokens[0], node.id, datacenter, datacenter});
  }
  std::vector<NodeMask> masks;
  const std::vector<std::string> datacenters = {"dc1", "dc2"};
  for (const Replication& replication : replications) {
    ring::ReplicaSet replicas;
    if (!tokens.empty())
      replicas = ring::Placement(replication.strategy, tokens, datacenters).From(0);
    masks.push_back(replicas.size() == replication.strategy.factor ? MaskOf(replicas) : 0);
  }
  return masks;
}

// Changes are alike if their replications are, and if as many nodes of each datacenter stay, come and go.
std::vector<RingChange> DistinctChanges(const std::vector<Replication>& replications) {
  std::vector<RingChange> changes;
  std::unordered_set<uint64_t> seen;
  for (const auto& [size, moving_max] : {std::pair(4, 4), std::pair(5, 2), std::pair(6, 1)}) {
    for (const std::vector<ring::NodeInfo>& nodes : SmallRings(size, moving_max)) {
      const auto olds = ReplicaMasks(RingWithout(nodes, ring::NodeStatus::kJoining), replications);
      const auto news = ReplicaMasks(RingWithout(nodes, ring::NodeStatus::kLeaving), replications);
      NodeMask dc1 = 0;
      for (const ring::NodeInfo& node : nodes) dc1 |= node.datacenter == "dc1" ? BitOf(node.id) : 0;
      for (size_t from = 0; from < olds.size(); ++from) {
        for (size_t to = 0; olds[from] != 0 && to < news.size(); ++to) {
          if (news[to] == 0) continue;
          uint64_t shape = from * news.size() + to;
          for (const NodeMask part : {olds[from] & news[to], olds[from], news[to]})
            shape =
                shape * 64 + uint64_t{8} * std::popcount(part & dc1) + std::popcount(part & ~dc1);
          if (seen.insert(shape).second)
            changes.push_back({nodes, &replications[from], &replications[to]});
        }
      }
    }
  }
  return changes;
}

enum ChangePhase : uint8_t { kBefore, kStreaming, kSwitched, kAfter };
using Phases = std::array<ring::ClusterState::Ptr, 4>;

Phases PhasesOf(const RingChange& change) {
  ring::Transition transition{.replication_before = {{kExaminedKeyspace, change.from->options}}};
  Phases phases;
  phases[kBefore] = ring::ClusterState::Make(
      1, RingWithout(change.nodes, ring::NodeStatus::kJoining), change.from->schema);
  phases[kStreaming] = ring::ClusterState::Make(2, change.nodes, change.to->schema, transition);
  transition.switched = true;
  phases[kSwitched] = ring::ClusterState::Make(3, change.nodes, change.to->schema, transition);
  phases[kAfter] = ring::ClusterState::Make(
      4, RingWithout(change.nodes, ring::NodeStatus::kLeaving), change.to->schema);
  return phases;
}

struct Operation {
  Planner planner;
  Level level;
};

// The smallest sets of replicas whose answers complete the operation; none if it is unavailable.
std::vector<NodeMask> QuorumsOf(const ring::ClusterState& state, Operation operation,
                                const std::string& datacenter, const base::SeededBugs& faults) {
  gossip::LivenessView::Set alive;
  for (const auto& [id, node] : state.nodes()) alive.insert(id);
  const std::vector<std::string>& names = state.datacenters();
  const auto own = std::ranges::find(names, datacenter);
  const auto own_id = own == names.end() ? ring::kNoDatacenter
                                         : static_cast<ring::DatacenterId>(own - names.begin());
  const auto plan =
      operation.planner({.level = operation.level,
                         .strategy = **state.StrategyOf(kExaminedKeyspace),
                         .replicas = **state.FindTokenReplicas(kExaminedKeyspace, kExaminedToken),
                         .datacenters = names,
                         .alive = alive,
                         .self = IdAt(31),
                         .own_datacenter = own_id,
                         .faults = faults});
  if (!plan.ok()) return {};
  NodeMask targets = 0;
  for (const ReplicaPlan::Target& target : plan->targets) targets |= BitOf(target.node);
  std::vector<NodeMask> quorums;
  // The subsets of the targets come in ascending order, so each comes after all that it contains.
  for (NodeMask mask = -targets & targets; mask != 0; mask = (mask - targets) & targets) {
    bool is_smallest = true;
    for (const NodeMask quorum : quorums) is_smallest = is_smallest && (quorum & ~mask) != 0;
    if (!is_smallest) continue;
    Progress progress(plan->needs);
    for (const ReplicaPlan::Target& target : plan->targets)
      if ((mask & BitOf(target.node)) != 0) progress.Already(target.group, target.other_group);
    if (progress.verdict() == Verdict::kEnough) quorums.push_back(mask);
  }
  return quorums;
}

// Whether a node that streams by `transfer` is sure to get what `holders` have. It streams from the node
// that it replaces if that one is alive, and otherwise from any of the others that are enough.
bool IsSureToReceive(const ring::Transfer& transfer, NodeMask holders) {
  const auto can_miss = [holders](const ring::ReplicaSet& sources, size_t needed) {
    return static_cast<size_t>(std::popcount(MaskOf(sources) & ~holders)) >= needed;
  };
  if (transfer.replaced.has_value() && (BitOf(*transfer.replaced) & holders) == 0) return false;
  return !can_miss(transfer.others, transfer.others_needed) ||
         !can_miss(transfer.far, transfer.far_needed);
}

using Streams = std::vector<std::pair<ring::NodeId, ring::Transfer>>;

Streams StreamsOf(const ring::ClusterState& state) {
  Streams streams;
  for (const auto& [id, node] : state.nodes()) {
    for (ring::Transfer& transfer : ring::TransfersTo(state, id))
      if (transfer.range.Contains(kExaminedToken)) streams.emplace_back(id, std::move(transfer));
  }
  return streams;
}

NodeMask AfterStreaming(const Streams& streams, NodeMask holders) {
  NodeMask all = holders;
  for (const auto& [receiver, transfer] : streams)
    if (IsSureToReceive(transfer, holders)) all |= BitOf(receiver);
  return all;
}

struct VisibilityPromise {
  Operation write;
  Operation read;
  bool streamed;  // Streaming keeps it for what was written before the change.
};

// Both operations are coordinated in dc1. The enumeration has the mirror image of every change.
constexpr VisibilityPromise kPromises[] = {
    {{PlanWrite, Level::kQuorum}, {PlanRead, Level::kQuorum}, true},
    {{PlanWrite, Level::kLocalQuorum}, {PlanRead, Level::kLocalQuorum}, true},
    {{PlanWrite, Level::kEachQuorum}, {PlanRead, Level::kLocalQuorum}, true},
    {{PlanWrite, Level::kEachQuorum}, {PlanRead, Level::kQuorum}, true},
    {{PlanWrite, Level::kQuorum}, {PlanRead, Level::kEachQuorum}, true},
    {{PlanWrite, Level::kAll}, {PlanRead, Level::kOne}, true},
    {{PlanWrite, Level::kLocalQuorum}, {PlanRead, Level::kAll}, true},
    {{PlanDecision, Level::kSerial}, {PlanDecision, Level::kSerial}, true},
    {{PlanDecision, Level::kLocalSerial}, {PlanDecision, Level::kLocalSerial}, true},
    // Streaming reads enough sources to cover a quorum, not every replica.
    {{PlanWrite, Level::kAny}, {PlanRead, Level::kAll}, false},
    {{PlanWrite, Level::kOne}, {PlanRead, Level::kAll}, false},
    {{PlanWrite, Level::kLocalOne}, {PlanRead, Level::kAll}, false},
    {{PlanWrite, Level::kTwo}, {PlanRead, Level::kAll}, false},
    {{PlanWrite, Level::kThree}, {PlanRead, Level::kAll}, false},
};

bool AllIntersect(const std::vector<NodeMask>& writes, const std::vector<NodeMask>& reads) {
  for (const NodeMask write : writes) {
    for (const NodeMask read : reads)
      if ((write & read) == 0) return false;
  }
  return true;
}

// Adds a line to `broken` for each pair of phases in which a read can miss a write.
void CheckPromise(const RingChange& change, const Phases& phases, const Streams& streams,
                  const VisibilityPromise& promise, const std::string& datacenter,
                  const base::SeededBugs& faults, std::vector<std::string>* broken) {
  std::array<std::vector<NodeMask>, 4> reads;
  for (size_t phase = kBefore; phase <= kAfter; ++phase)
    reads[phase] = QuorumsOf(*phases[phase], promise.read, datacenter, faults);
  const auto check = [&](const std::vector<NodeMask>& writes, size_t written, size_t read) {
    if (AllIntersect(writes, reads[read])) return;
    broken->push_back(base::StrCat(DescribeChange(change), ": in ", datacenter, " a read at ",
                                   ConsistencyName(promise.read.level), " in phase ", read,
                                   " misses a write at ", ConsistencyName(promise.write.level),
                                   " of phase ", written));
  };
  // Streaming may be over when a write arrives. A read may be planned by any phase: its coordinator may
  // be behind, or the change may be cancelled.
  for (const size_t written : {kStreaming, kSwitched}) {
    const auto writes = QuorumsOf(*phases[written], promise.write, datacenter, faults);
    for (size_t read = kBefore; read <= kAfter; ++read) check(writes, written, read);
  }
  std::vector<NodeMask> earlier = QuorumsOf(*phases[kBefore], promise.write, datacenter, faults);
  check(earlier, kBefore, kStreaming);
  // Streaming does not wait for a datacenter that the new replication does not name, because it may be
  // lost. What that datacenter alone has acknowledged before the change needs a repair first.
  const bool is_dropped = change.from->strategy.by_datacenter.contains(datacenter) &&
                          !change.to->strategy.by_datacenter.contains(datacenter);
  const bool is_local_write_read_elsewhere =
      promise.write.level == Level::kLocalQuorum && promise.read.level == Level::kAll;
  if (!promise.streamed || (is_dropped && is_local_write_read_elsewhere)) return;
  for (NodeMask& holders : earlier) holders = AfterStreaming(streams, holders);
  for (const size_t read : {kSwitched, kAfter}) check(earlier, kBefore, read);
}

std::vector<std::string> BrokenPromises(const RingChange& change, const base::SeededBugs& faults) {
  const Phases phases = PhasesOf(change);
  const Streams streams = StreamsOf(*phases[kStreaming]);
  std::vector<std::string> broken;
  for (const VisibilityPromise& promise : kPromises) {
    CheckPromise(change, phases, streams, promise, "dc1", faults, &broken);
  }
  return broken;
}

TEST(JointQuorumsTest, QuorumsIntersectThroughEverySmallChange) {
  const std::vector<Replication> replications = SmallReplications();
  const std::vector<RingChange> changes = DistinctChanges(replications);
  EXPECT_GT(changes.size(), 1000);
  for (const RingChange& change : changes) {
    for (const std::string& broken : BrokenPromises(change, base::kNoSeededBugs))
      ADD_FAILURE() << broken;
  }
}

TEST(JointQuorumsTest, OneCountForBothReplicaSetsLosesWrites) {
  const Replication from =
      MakeReplication("dc1=3", {{"class", "NetworkTopologyStrategy"}, {"dc1", "3"}});
  const Replication to =
      MakeReplication("dc2=1", {{"class", "NetworkTopologyStrategy"}, {"dc2", "1"}});
  RingChange change{.from = &from, .to = &to};
  for (size_t i = 0; i < 4; ++i) {
    change.nodes.push_back({.id = IdAt(i),
                            .datacenter = i < 3 ? "dc1" : "dc2",
                            .tokens = {kExaminedToken * static_cast<data::Token>(i + 1)}});
  }
  EXPECT_TRUE(BrokenPromises(change, base::kNoSeededBugs).empty());
  EXPECT_FALSE(BrokenPromises(change, {"quorums_merged"}).empty());
}

}  // namespace
}  // namespace tholos::coordinator
