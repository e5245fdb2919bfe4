#include "tests/sim/world/ring_operator.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "cluster/metadata_log.h"

namespace tholos::sim {
namespace {

// A change that cannot go on, as a node that it needs is dead for good, is cancelled after that.
constexpr absl::Duration kStuck = absl::Seconds(30);

base::Task<void> RunPropose(node::Node* node, cluster::Change change) {
  const base::Clock& clock = base::Loop::Current().clock();
  (void)co_await node->metadata().Propose(std::move(change), clock.Now() + absl::Seconds(10));
}

std::string Copies(int64_t count) {
  return base::StrCat("replication = {'class': 'SimpleStrategy', 'replication_factor': ", count,
                      "}");
}

std::string AddressOf(int n) { return base::StrCat("10.0.0.", n + 1); }

}  // namespace

cluster::Metadata::Ptr NewestMetadata(SimCluster& cluster) {
  cluster::Metadata::Ptr newest = std::make_shared<const cluster::Metadata>();
  for (const int n : cluster.InUse()) {
    if (!cluster.serving(n)) continue;
    const cluster::Metadata::Ptr now = cluster.node(n)->metadata().metadata();
    if (now->epoch > newest->epoch) newest = now;
  }
  return newest;
}

std::optional<ring::NodeId> MemberOf(const cluster::Metadata& now, int n) {
  for (const auto& [id, member] : now.members)
    if (member.node.internode.host == AddressOf(n)) return id;
  return std::nullopt;
}

RingOperator::RingOperator(SimCluster& cluster, Planner& planner, const Topology& topology)
    : cluster_(cluster),
      planner_(planner),
      nodes_min_(topology.copies),
      replications_(topology.other_replications),
      random_(cluster.simulation().Stream("operator")) {}

void RingOperator::Start() { Next(); }

void RingOperator::Next() {
  base::RandomStream& pauses = planner_.StreamOf(Actor());
  // The data of a simulated cluster move within a second or two.
  const absl::Duration pause =
      absl::Milliseconds(change_ != 0 ? pauses.Between(100, 1000) : pauses.Between(500, 5000));
  cluster_.simulation().After(pause, "operator", [this] {
    Act();
    Next();
  });
}

// What nobody who was asked before had heard of.
std::optional<int> RingOperator::Ghost(const cluster::Metadata& now) const {
  for (int n = 0; n < cluster_.size(); ++n)
    if (!cluster_.in_use(n) && MemberOf(now, n).has_value()) return n;
  return std::nullopt;
}

std::optional<int> RingOperator::AnyServing() {
  std::vector<int> serving;
  for (const int n : cluster_.InUse())
    if (cluster_.serving(n)) serving.push_back(n);
  if (serving.empty()) return std::nullopt;
  return serving[random_.Below(serving.size())];
}

void RingOperator::Propose(cluster::Change change) {
  const std::optional<int> n = AnyServing();
  if (!n.has_value()) return;
  cluster_.machine(*n).Spawn(RunPropose(cluster_.node(*n), std::move(change)));
}

bool RingOperator::quiet() const {
  const cluster::Metadata::Ptr now = Newest();
  const auto in_use = cluster_.InUse();
  return !dead_.has_value() && !now->ring_change.has_value() && now->turns.empty() &&
         now->members.size() == in_use.size() &&
         std::all_of(in_use.begin(), in_use.end(), [this](int n) { return cluster_.serving(n); });
}

std::string RingOperator::Describe() const {
  const cluster::Metadata::Ptr now = Newest();
  std::string text = base::StrCat("epoch ", now->epoch);
  if (now->ring_change.has_value()) {
    base::StrAppend(&text, ", ", now->ring_change->what, " since epoch ", now->ring_change->began,
                    now->ring_change->switched ? ", switched" : "", ", received by ",
                    now->ring_change->received.size());
  }
  for (const auto& [id, turn] : now->turns)
    base::StrAppend(&text, "; waits: ", id.ToString().substr(0, 8));
  for (const auto& [id, member] : now->members) {
    base::StrAppend(&text, "; ", member.node.internode.host, " ", id.ToString().substr(0, 8), " ",
                    ring::NodeStatusName(member.node.status));
  }
  if (dead_.has_value()) base::StrAppend(&text, "; dead: ", AddressOf(*dead_));
  for (const int n : cluster_.InUse())
    if (!cluster_.serving(n)) base::StrAppend(&text, "; does not serve: ", AddressOf(n));
  return text;
}

void RingOperator::Act() {
  const cluster::Metadata::Ptr now = Newest();
  const uint64_t change = now->ring_change.has_value() ? now->ring_change->plan : 0;
  if (std::exchange(change_, change) != change) change_seen_ = cluster_.simulation().now();
  if (!dead_.has_value()) dead_ = Ghost(*now);
  if (dead_.has_value()) return MendDead();
  if (finishing_) return;
  const bool busy = change != 0 || !now->turns.empty();
  std::vector<std::string_view> kinds(17, "members");
  kinds.insert(kinds.end(), 3, "move");
  if (!replications_.empty()) kinds.insert(kinds.end(), 5, "replication");
  const auto command =
      busy ? planner_.Next("interference", {"any"}) : planner_.Next("command", kinds);
  if (!command.has_value()) return;
  random_ = command->random;
  if (busy) return Interfere(*now);
  if (command->kind == "replication") return ChangeFactor();
  if (command->kind == "move") return MoveOrRebuild();
  BeginSomething();
}

void RingOperator::Interfere(const cluster::Metadata& now) {
  const uint64_t plan = now.ring_change.has_value() ? now.ring_change->plan : now.members_epoch;
  const std::optional<int> joining = AnyThat(now, ring::NodeStatus::kJoining);
  const std::optional<int> leaving = AnyThat(now, ring::NodeStatus::kLeaving);
  const uint64_t dice = random_.Below(100);
  if (dice < 2) {
    Propose(cluster::CancelRingChange{plan});
  } else if (dice < 8) {
    std::optional<int> n = joining.has_value() ? joining : leaving;
    if (!n.has_value()) n = AnyThat(now, ring::NodeStatus::kNormal);  // it may move, or be rebuilt
    if (!n.has_value()) return;
    Propose(cluster::Withdraw{plan, *MemberOf(now, *n)});
  } else if (dice < 13 && joining.has_value()) {
    cluster_.Retire(*joining);
    dead_ = joining;
  } else if (dice < 22) {
    JoinOrLeave();
  } else if (dice < 26) {
    MoveOrRebuild();
  } else if (dice < 50) {
    ChangeTables();
  }
}

std::optional<int> RingOperator::AnyThat(const cluster::Metadata& now, ring::NodeStatus status) {
  std::vector<int> those;
  for (const int n : cluster_.InUse()) {
    const std::optional<ring::NodeId> id = MemberOf(now, n);
    if (id.has_value() && now.members.at(*id).node.status == status && !now.turns.contains(*id))
      those.push_back(n);
  }
  if (those.empty()) return std::nullopt;
  return those[random_.Below(those.size())];
}

// Others may have to be cancelled first, as they wait for the dead one.
void RingOperator::MendDead() {
  const cluster::Metadata::Ptr now = Newest();
  const std::optional<ring::NodeId> id = MemberOf(*now, *dead_);
  if (now->epoch > 0 && !id.has_value()) return dead_.reset();
  if (!id.has_value()) return;
  const ring::NodeStatus status = now->members.at(*id).node.status;
  const bool stuck =
      now->ring_change.has_value() && cluster_.simulation().now() - change_seen_ > kStuck;
  if (status == ring::NodeStatus::kJoining) {
    // Half of them are left to the cluster, which goes on without them.
    if (now->turns.contains(*id) || random_.Chance(0.1))
      return Propose(
          cluster::Withdraw{now->ring_change.has_value() ? now->ring_change->plan : 0, *id});
    if (cluster_.simulation().now() - change_seen_ > 2 * kStuck && now->ring_change.has_value())
      Propose(cluster::CancelRingChange{now->ring_change->plan});
    return;
  }
  if (status == ring::NodeStatus::kLeaving) return;
  if (stuck) return Propose(cluster::CancelRingChange{now->ring_change->plan});
  const bool waits = std::any_of(now->turns.begin(), now->turns.end(), [&id](const auto& turn) {
    return turn.first == *id || turn.second.replaces == *id;
  });
  if (waits) return;
  if (MayShrink(*dead_)) return Propose(cluster::Leave{.node = *id, .dead = true, .in_turn = true});
  // Too few are left for all copies: only a new one can take its place.
  for (const int n : cluster_.InUse())
    if (!MemberOf(*now, n).has_value()) return;  // it comes
  if (const auto fresh = SpareBeside(*dead_); fresh.has_value()) cluster_.Join(*fresh, *dead_);
}

std::optional<int> RingOperator::SpareBeside(int n) {
  std::vector<int> spare;
  for (int other = 0; other < cluster_.size(); ++other) {
    if (other != n && !cluster_.in_use(other) &&
        cluster_.datacenter(other) == cluster_.datacenter(n))
      spare.push_back(other);
  }
  if (spare.empty()) return std::nullopt;
  return spare[random_.Below(spare.size())];
}

// Without n, which may be dead already; who joins does not count yet.
bool RingOperator::MayShrink(int n) const {
  const cluster::Metadata::Ptr now = Newest();
  int others = 0;
  for (const int other : cluster_.InUse()) {
    const std::optional<ring::NodeId> id = MemberOf(*now, other);
    others += other != n && cluster_.datacenter(other) == cluster_.datacenter(n) &&
              id.has_value() && now->members.at(*id).node.status == ring::NodeStatus::kNormal &&
              !now->turns.contains(*id);
  }
  return others >= nodes_min_;
}

void RingOperator::JoinOrLeave() {
  const std::vector<int> in_use = cluster_.InUse();
  const int n = in_use[random_.Below(in_use.size())];
  if (random_.Chance(0.5)) {
    const std::optional<int> fresh = SpareBeside(n);
    if (!fresh.has_value()) return;
    ++begun_;
    return cluster_.Join(*fresh);
  }
  const cluster::Metadata::Ptr now = Newest();
  const std::optional<ring::NodeId> id = MemberOf(*now, n);
  if (!MayShrink(n) || !id.has_value()) return;
  ++begun_;
  Propose(cluster::Leave{.node = *id, .in_turn = true});
}

void RingOperator::BeginSomething() {
  const std::vector<int> in_use = cluster_.InUse();
  const int n = in_use[random_.Below(in_use.size())];
  const std::optional<int> fresh = SpareBeside(n);
  switch (random_.Below(6)) {
    case 0:
    case 1:
      JoinOrLeave();
      return;
    case 2:
    case 3:
      // Several at once.
      for (int i = 0; i < 3; ++i) JoinOrLeave();
      return;
    case 4:
      if (!fresh.has_value()) return;
      ++begun_;
      cluster_.Retire(n);
      dead_ = n;
      return cluster_.Join(*fresh, n);
    default:
      if (!MayShrink(n)) return ChangeFactor();
      ++begun_;
      cluster_.Retire(n);
      dead_ = n;
  }
}

void RingOperator::Query(std::string statement, std::function<void()> then) {
  const std::optional<int> n = AnyServing();
  if (!n.has_value()) return;
  cluster_.Query(*n, std::move(statement), {}, absl::Seconds(10),
                 [then = std::move(then)](const absl::StatusOr<cql::QueryResult>& result) {
                   if (result.ok() && then) then();
                 });
}

void RingOperator::MoveOrRebuild() {
  const cluster::Metadata::Ptr now = Newest();
  const std::optional<int> n = AnyThat(*now, ring::NodeStatus::kNormal);
  if (!n.has_value()) return;
  const ring::NodeInfo& node = now->members.at(*MemberOf(*now, *n)).node;
  ++begun_;
  if (random_.Chance(0.4)) {
    const std::string& source = cluster_.place(static_cast<int>(random_.Below(3))).datacenter;
    return Propose(cluster::Rebuild{node.id, {.datacenter = random_.Chance(0.5) ? source : ""}});
  }
  std::vector<data::Token> tokens = node.tokens;
  for (data::Token& token : tokens)
    if (random_.Chance(0.7)) token = static_cast<data::Token>(random_.Next());
  Propose(cluster::Move{now->members_epoch, {{node.id, std::move(tokens)}}});
}

// A table comes, grows and goes in the keyspace whose data move.
void RingOperator::ChangeTables() {
  constexpr const char* kStatements[] = {"CREATE TABLE IF NOT EXISTS t.passing (k int PRIMARY KEY)",
                                         "INSERT INTO t.passing (k) VALUES (1)",
                                         "ALTER TABLE IF EXISTS t.passing ADD IF NOT EXISTS v text",
                                         "DROP TABLE IF EXISTS t.passing"};
  Query(kStatements[random_.Below(std::size(kStatements))]);
}

void RingOperator::ChangeFactor() {
  if (replications_.empty()) return;
  ++begun_;
  Query("ALTER KEYSPACE t WITH replication = " + replications_[random_.Below(replications_.size())],
        [this] { ChangeFactorBeside(); });
}

// A keyspace that nobody reads changes, too, while data of the other one move.
void RingOperator::ChangeFactorBeside() {
  if (finishing_) return;
  Query("CREATE KEYSPACE IF NOT EXISTS beside WITH " + Copies(2), [this] {
    Query("CREATE TABLE IF NOT EXISTS beside.t (k int PRIMARY KEY)", [this] {
      Query(base::StrCat("ALTER KEYSPACE beside WITH ", Copies(random_.Between(2, 3))));
    });
  });
}

}  // namespace tholos::sim
