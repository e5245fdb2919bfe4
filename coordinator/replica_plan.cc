#include "coordinator/replica_plan.h"

#include <algorithm>
#include <optional>
#include <tuple>

#include "absl/algorithm/container.h"
#include "absl/container/inlined_vector.h"
#include "base/errors.h"
#include "base/strings.h"

namespace tholos::coordinator {
namespace {

using ring::DatacenterId;

enum class Side { kWrite, kPaxos, kRead };

bool IsLocalLevel(ConsistencyLevel level) {
  return level == ConsistencyLevel::kLocalOne || level == ConsistencyLevel::kLocalQuorum ||
         level == ConsistencyLevel::kLocalSerial || level == ConsistencyLevel::kAllInDatacenter;
}

struct Replica {
  ReplicaPlan::Target target;
  bool pending = false;
  bool leaving = false;
  bool in_other_set = false;
  bool alive = false;
};

// TokenReplicas::natural or TokenReplicas::other.
enum class Set { kNatural, kOther };

// The datacenter whose replicas a group counts. A datacenter without nodes has no id.
struct Datacenter {
  DatacenterId id = ring::kNoDatacenter;
  std::string_view name;
};

class Planner {
 public:
  Planner(const PlanInput& input, Side side) : input_(input), side_(side) {}

  absl::StatusOr<ReplicaPlan> Make() {
    const base::SeededBugs& faults = input_.faults;
    plan_.own_datacenter = input_.own_datacenter;
    List(input_.replicas.natural, 0, /*pending=*/false);
    const bool both_sets = side_ != Side::kRead && !faults.Has("pending_not_written");
    if (both_sets) List(input_.replicas.pending, input_.replicas.natural.size(), /*pending=*/true);
    AddGroups(Set::kNatural, input_.strategy);
    if (both_sets && faults.Has("quorums_merged")) {
      AddPending();
    } else if (both_sets && input_.replicas.other_strategy != nullptr &&
               !faults.Has("pending_not_counted")) {
      AddGroups(Set::kOther, *input_.replicas.other_strategy);
    }
    if (absl::Status lacking = CheckAlive(); !lacking.ok()) return lacking;
    Divide();
    return std::move(plan_);
  }

 private:
  void List(const ring::ReplicaSet& nodes, size_t first, bool pending) {
    for (size_t i = 0; i < nodes.size(); ++i) {
      Replica& replica = replicas_.emplace_back();
      replica.target.node = nodes[i];
      replica.target.datacenter = input_.replicas.datacenters[first + i];
      replica.target.group = ReplicaPlan::kNoGroup;
      replica.pending = replica.target.pending = pending;
      replica.leaving = !pending && absl::c_linear_search(input_.replicas.leaving, nodes[i]);
      replica.in_other_set = absl::c_linear_search(input_.replicas.other, nodes[i]);
      replica.alive = nodes[i] == input_.self || input_.alive.contains(nodes[i]);
    }
  }

  // Adds the groups that the level has in one replica set.
  void AddGroups(Set set, const ring::ReplicationStrategy& strategy) {
    if (IsGroupedByDatacenter(strategy)) {
      for (const auto& [name, factor] : strategy.by_datacenter)
        AddGroup(set, Named(name), Required(factor));
      return;
    }
    if (IsLocalLevel(input_.level)) {
      const bool known = input_.own_datacenter < input_.datacenters.size();
      std::optional<Datacenter> own = Datacenter{input_.own_datacenter};
      if (known) own->name = input_.datacenters[input_.own_datacenter];
      const uint32_t need = Required(known ? strategy.FactorIn(own->name) : strategy.factor);
      if (input_.faults.Has("local_counts_remote")) own.reset();
      // A datacenter that is gaining replicas may have streamed the range already.
      const bool must_spread =
          input_.level == ConsistencyLevel::kAllInDatacenter && strategy != input_.strategy;
      if (set == Set::kNatural || (CountMembers(set, own) >= need && !must_spread))
        return AddGroup(set, own, need);
    }
    AddGroup(set, std::nullopt, Required(strategy.factor));
  }

  // Without a datacenter, the group has all replicas of the set.
  void AddGroup(Set set, const std::optional<Datacenter>& datacenter, uint32_t need) {
    if (set == Set::kOther) {
      need = std::min(need, CountMembers(set, datacenter));
      if (need == 0) return;
      for (size_t group = 0; group < plan_.needs.size(); ++group) {
        const bool same_members = absl::c_all_of(replicas_, [&](const Replica& replica) {
          return replica.target.CountsIn(group) == IsMember(replica, set, datacenter);
        });
        if (!same_members) continue;
        plan_.needs[group] = std::max(plan_.needs[group], need);
        return;
      }
    } else if (input_.level == ConsistencyLevel::kAllInRing ||
               input_.level == ConsistencyLevel::kAllInDatacenter) {
      need = std::max(1U, CountMembers(set, datacenter));
    }
    const auto group = static_cast<int16_t>(plan_.needs.size());
    plan_.needs.push_back(need);
    labels_.push_back({datacenter.has_value() ? datacenter->name : std::string_view(), set});
    for (Replica& replica : replicas_) {
      if (!IsMember(replica, set, datacenter)) continue;
      (set == Set::kNatural ? replica.target.group : replica.target.other_group) = group;
    }
  }

  bool IsMember(const Replica& replica, Set set,
                const std::optional<Datacenter>& datacenter) const {
    if (datacenter.has_value() && replica.target.datacenter != datacenter->id) return false;
    if (set == Set::kOther) return replica.in_other_set;
    return !replica.pending || input_.faults.Has("quorums_merged") ||
           input_.faults.Has("pending_not_counted");
  }

  uint32_t CountMembers(Set set, const std::optional<Datacenter>& datacenter) const {
    return static_cast<uint32_t>(absl::c_count_if(
        replicas_, [&](const Replica& replica) { return IsMember(replica, set, datacenter); }));
  }

  uint32_t Required(uint32_t factor) const {
    const bool one =
        input_.level == ConsistencyLevel::kQuorum && input_.faults.Has("quorum_of_one");
    return one ? 1 : RequiredAnswers(input_.level, factor);
  }

  bool IsGroupedByDatacenter(const ring::ReplicationStrategy& strategy) const {
    return input_.level == ConsistencyLevel::kEachQuorum &&
           !input_.faults.Has("each_quorum_is_quorum") &&
           strategy.kind == ring::ReplicationStrategy::Kind::kNetworkTopology;
  }

  Datacenter Named(std::string_view name) const {
    const auto found = absl::c_find(input_.datacenters, name);
    if (found == input_.datacenters.end()) return {.name = name};
    return {static_cast<DatacenterId>(found - input_.datacenters.begin()), name};
  }

  // The seeded bug quorums_merged, with the two functions below: one count covers both replica sets.
  void AddPending() {
    if (input_.level == ConsistencyLevel::kAny) return;
    if (input_.replicas.pending.empty() && input_.replicas.leaving.empty()) return;
    for (int16_t group = 0; group < static_cast<int16_t>(plan_.needs.size()); ++group) {
      uint32_t pending = 0, dead = 0, leaving = 0, staying = 0;
      for (const Replica& replica : replicas_) {
        if (replica.target.group != group) continue;
        pending += replica.pending;
        dead += replica.pending && !replica.alive;
        leaving += replica.leaving;
        staying += replica.alive && !replica.pending && !replica.leaving;
      }
      if (pending == 0 && leaving > 0) {
        RequireThoseThatStay(group);
      } else if (dead > 0 && pending == leaving && staying >= plan_.needs[group]) {
        CountThoseThatStay(group);
      } else {
        plan_.needs[group] += pending;
      }
    }
  }

  void RequireThoseThatStay(int16_t group) {
    uint32_t all = 0, staying = 0;
    for (const Replica& replica : replicas_) {
      if (replica.target.group != group) continue;
      ++all;
      staying += !replica.leaving;
    }
    if (staying >= plan_.needs[group]) {
      CountThoseThatStay(group);
    } else {
      plan_.needs[group] = all;
    }
  }

  void CountThoseThatStay(int16_t group) {
    for (Replica& replica : replicas_) {
      if (replica.target.group == group && (replica.pending || replica.leaving))
        replica.target.group = ReplicaPlan::kNoGroup;
    }
  }

  absl::Status CheckAlive() const {
    if (input_.level == ConsistencyLevel::kAny) {
      return replicas_.empty() ? Unavailable(1, 0, 0) : absl::OkStatus();
    }
    for (size_t group = 0; group < plan_.needs.size(); ++group) {
      const auto alive = static_cast<uint32_t>(std::count_if(
          replicas_.begin(), replicas_.end(),
          [&](const Replica& replica) { return replica.alive && replica.target.CountsIn(group); }));
      if (alive < plan_.needs[group]) return Unavailable(plan_.needs[group], alive, group);
    }
    return absl::OkStatus();
  }

  absl::Status Unavailable(uint32_t required, uint32_t alive, size_t group) const {
    base::RequestError error{.kind = base::RequestErrorKind::kUnavailable,
                             .write = side_ != Side::kRead};
    error.consistency = std::string(ConsistencyName(input_.level));
    error.required = required;
    error.alive = alive;
    const auto [datacenter, set] = labels_[group];
    const char* const why = set == Set::kNatural
                                ? ""
                                : ": the ring is changing, and the level applies to both the old "
                                  "and the new replicas (see `tholos tasks`)";
    return base::MakeRequestError(
        error, base::StrCat("consistency level ", error.consistency, " requires ", required,
                            required == 1 ? " replica" : " replicas",
                            datacenter.empty() ? "" : " in datacenter ", datacenter, ", ", alive,
                            alive == 1 ? " is alive" : " are alive", why));
  }

  void Divide() {
    // While a range moves, another datacenter may be about to get its rows from this one.
    const bool stays_local =
        (input_.level == ConsistencyLevel::kLocalSerial && side_ == Side::kPaxos) ||
        (input_.level == ConsistencyLevel::kAllInDatacenter &&
         input_.replicas.other_strategy == nullptr);
    absl::InlinedVector<std::pair<Rank, ReplicaPlan::Target>, kUsualReplicas> living;
    for (const Replica& replica : replicas_) {
      const bool is_remote = replica.target.datacenter != input_.own_datacenter;
      if (stays_local && is_remote && !replica.target.counts()) continue;
      if (!replica.alive) {
        plan_.dead.push_back(replica.target.node);
      } else if (side_ != Side::kRead || replica.target.counts()) {
        living.emplace_back(RankOf(replica.target, living.size()), replica.target);
      }
    }
    std::sort(living.begin(), living.end(),
              [](const auto& a, const auto& b) { return a.first < b.first; });
    plan_.targets.reserve(living.size());
    for (const auto& [rank, target] : living) plan_.targets.push_back(target);
  }

  // Distance, latency class, place in ring order: the smallest first.
  using Rank = std::tuple<int, int, size_t>;
  Rank RankOf(const ReplicaPlan::Target& target, size_t place) const {
    const int handicap = input_.avoided != nullptr && input_.avoided->contains(target.node) ? 3 : 0;
    if (target.node == input_.self) return {handicap, 0, place};
    const int distance = handicap + (target.datacenter == input_.own_datacenter ? 1 : 2);
    if (input_.latencies == nullptr) return {distance, 0, place};
    const auto latency = input_.latencies->find(target.node);
    const bool known = latency != input_.latencies->end();
    return {distance, known ? LatencyClass(latency->second) : 0, place};
  }

  const PlanInput& input_;
  const Side side_;
  // Every request makes a plan: the usual one without memory of its own.
  static constexpr size_t kUsualReplicas = 6;
  absl::InlinedVector<Replica, kUsualReplicas> replicas_;
  ReplicaPlan plan_;
  // For messages: the datacenter, if any, and the replica set of each group.
  absl::InlinedVector<std::pair<std::string_view, Set>, 2> labels_;
};

}  // namespace

uint32_t ReplicaPlan::required() const {
  uint32_t sum = 0;
  for (const uint32_t need : needs) sum += need;
  return sum;
}

std::string ReplicaPlan::ToString() const {
  std::string text;
  for (size_t group = 0; group < needs.size(); ++group) {
    base::StrAppend(&text, group == 0 ? "" : " and ", needs[group], " of");
    for (const Target& target : targets) {
      if (target.CountsIn(group)) base::StrAppend(&text, " ", target.node.ToString().substr(0, 8));
    }
  }
  const char* separator = "; also to ";
  for (const Target& target : targets) {
    if (target.counts()) continue;
    base::StrAppend(&text, separator, target.node.ToString().substr(0, 8));
    separator = " ";
  }
  separator = "; dead ";
  for (const ring::NodeId& node : dead) {
    base::StrAppend(&text, separator, node.ToString().substr(0, 8));
    separator = " ";
  }
  return text;
}

int LatencyClass(absl::Duration latency) {
  const int64_t nanoseconds = absl::ToInt64Nanoseconds(latency);
  int latency_class = 0;
  for (int64_t limit = 1'000'000; nanoseconds > limit && latency_class < 10; limit *= 3)
    ++latency_class;
  return latency_class;
}

absl::StatusOr<ReplicaPlan> PlanWrite(const PlanInput& input) {
  if (IsSerial(input.level)) {
    return base::InvalidRequest(base::StrCat("consistency level ", ConsistencyName(input.level),
                                             " is for conditional writes and for reads"));
  }
  return Planner(input, Side::kWrite).Make();
}

absl::StatusOr<ReplicaPlan> PlanDecision(const PlanInput& input) {
  return Planner(input, Side::kPaxos).Make();
}

absl::StatusOr<ReplicaPlan> PlanRead(const PlanInput& input) {
  if (input.level == ConsistencyLevel::kAny) {
    return base::InvalidRequest("consistency level ANY is for writes only");
  }
  return Planner(input, Side::kRead).Make();
}

}  // namespace tholos::coordinator
