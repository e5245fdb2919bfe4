#include "tests/sim/year/locks.h"

#include <algorithm>
#include <utility>

#include "base/async/when_all.h"
#include "base/strings.h"
#include "rpc/verbs/prepare_accept.h"
#include "tests/sim/year/tables.h"

namespace tholos::sim::year {
namespace {

// The rest of kLockStepsMax is for audits.
constexpr size_t kClientStepsMax = 40;
constexpr size_t kHotKeys = 2;

std::string LockStatement(size_t key, const LockStep& step) {
  const std::string where = base::StrCat(" WHERE p = ", key, " AND c = 0");
  if (!step.expected.has_value()) return "SELECT v FROM y.locks" + where;
  if (*step.expected == kFree) {
    return base::StrCat("INSERT INTO y.locks (p, c, v) VALUES (", key, ", 0, ", step.next,
                        ") IF NOT EXISTS");
  }
  if (step.next == kFree)
    return base::StrCat("DELETE FROM y.locks", where, " IF v = ", *step.expected);
  if (step.next % 2 == 0) {
    return base::StrCat("BEGIN TRANSACTION LET l = (SELECT v FROM y.locks", where,
                        "); SELECT l.v AS v; IF l.v = ", *step.expected,
                        " THEN UPDATE y.locks SET v = ", step.next, where,
                        "; END IF COMMIT TRANSACTION");
  }
  return base::StrCat("UPDATE y.locks SET v = ", step.next, where, " IF v = ", *step.expected);
}

int64_t FoundIn(const Answer& answer, const LockStep& step) {
  if (answer.rows.empty()) return kFree;
  const auto& row = answer.rows[0];
  if (step.expected.has_value() && NumberOf(row[0].value_or("")) != 0) return *step.expected;
  for (size_t i = 0; i < row.size(); ++i)
    if (answer.columns[i] == "v" && row[i].has_value()) return NumberOf(row[i].value_or(""));
  return kFree;
}

}  // namespace

size_t Locks::NewKey(Level level) {
  keys_.push_back({.level = level});
  return keys_.size() - 1;
}

// LOCAL_SERIAL orders the requests of one datacenter only.
int Locks::CoordinatorFor(const Key& key) {
  std::vector<int> nodes = world_.Serving();
  if (key.level == Level::kLocalSerial)
    std::erase_if(nodes, [this](int n) { return world_.cluster().datacenter(n) != 0; });
  return nodes.empty() ? -1 : world_.Pick(nodes);
}

Task<absl::Status> Locks::Step(size_t key, int n, bool writes, absl::Duration timeout) {
  Key& state = keys_[key];
  if (n < 0 || state.steps.size() == kLockStepsMax) co_return absl::OkStatus();
  LockStep& step = state.steps.emplace_back();
  if (writes) {
    step.expected = world_.Chance(0.1) ? kFree : state.last_seen;
    const bool frees = step.expected != kFree && world_.Sometimes(Feature::kDeletes, 0.3);
    step.next = frees ? kFree : world_.NextValue();
  }
  step.request = world_.NewRequest(n, state.level, LockStatement(key, step));
  const Answer answer = co_await world_.Send(step.request, {.timeout = timeout});
  if (!answer.status.ok()) co_return answer.status;
  step.found = FoundIn(answer, step);
  const bool applied = step.expected == step.found;
  const bool said_applied = writes && NumberOf(answer.rows.at(0)[0].value_or("")) != 0;
  step.request->answer = applied ? "applied" : base::StrCat("found ", step.found);
  if (applied != said_applied)
    world_.Violation("locks: a condition that holds was refused: " + step.request->ToString());
  state.last_seen = applied ? step.next : step.found;
  ++(applied ? world_.report().acknowledged : world_.report().reads);
  co_return absl::OkStatus();
}

Task<void> Locks::Use() {
  std::erase_if(hot_, [this](size_t key) {
    return keys_[key].steps.size() >= kClientStepsMax || keys_[key].retired != kNever;
  });
  while (hot_.size() < kHotKeys) {
    const bool local = world_.Sometimes(Feature::kLocalSerial, 0.5);
    hot_.push_back(NewKey(local ? Level::kLocalSerial : Level::kSerial));
  }
  size_t key = world_.Pick(hot_);
  bool writes = world_.Chance(0.7);
  if (const size_t old = world_.random().Below(keys_.size());
      world_.Chance(0.1) && keys_[old].retired == kNever) {
    key = old;
    writes = false;
  }
  (void)co_await Step(key, CoordinatorFor(keys_[key]), writes, absl::Seconds(1));
}

// The prepare phase reaches `promisers`, and the accept phase reaches nobody but the coordinator.
Task<void> Locks::CutRoundShort(size_t key, int n, NodeSet promisers, bool writes) {
  const Links::Handle prepares =
      world_.links().Add({.from = Only(n), .to = ~promisers, .verbs = {rpc::Verb::kPrepare}});
  const Links::Handle accepts =
      world_.links().Add({.from = Only(n), .verbs = {rpc::Verb::kAccept}});
  const bool far = world_.cluster().datacenters() > 1;
  (void)co_await Step(key, n, writes, absl::Milliseconds(far ? 300 : 50));
  co_await base::SleepFor(absl::Milliseconds(1));
}

// Only `acceptor` accepts a write that `n` proposes without a prepare round, and its answer is lost.
Task<void> Locks::CutFastBallotShort(size_t key, int n, int acceptor) {
  const Links::Handle others = world_.links().Add(
      {.from = Only(n), .to = ~Only(acceptor), .verbs = {rpc::kPrepareAcceptVerb}});
  const Links::Handle answers = world_.links().Add({.from = Only(acceptor), .to = Only(n)});
  co_await CutRoundShort(key, n, Only(n), true);
}

// With replicas a, b and c the hardest course is this one (CASSANDRA-12126 has the first, third and
// last step):
//
//   1. c proposes a write, which only c accepts.
//   2. a reads with b, and only a accepts its empty proposal.
//   3. A read hears from all or from a quorum, and finds nothing.
//   4. A read without a hears from c. It must not complete the write now.
Task<void> Locks::CutRoundsShort() {
  const size_t key = NewKey(Level::kSerial);
  const std::vector<int> replicas = world_.Shuffled(world_.ReplicasOf(static_cast<int64_t>(key)));
  if (replicas.size() < 3) co_return;
  if (world_.Chance(0.3)) (void)co_await Step(key, replicas[0], true, absl::Seconds(1));
  const size_t rounds = world_.Pick<size_t>({1, 2, 2, 2, 3});
  for (size_t i = 0; i < rounds; ++i) {
    // Those that have not proposed yet promise, as far as they are a quorum.
    NodeSet promisers = 0;
    for (size_t j = 0; j <= replicas.size() / 2; ++j)
      promisers |= Only(replicas[(i + j) % replicas.size()]);
    const bool writes = i == 0 || world_.Chance(0.2);
    // Three replicas skip the prepare round of a write, unless their range is moving.
    if (writes && replicas.size() == 3 && world_.Chance(0.9)) {
      co_await CutFastBallotShort(key, replicas[(i + 1) % 3], replicas[i]);
    } else {
      co_await CutRoundShort(key, replicas[i], promisers, writes);
    }
  }
  // The proposals of some keys stay open until an audit, a ring change or a leap has passed.
  if (world_.Chance(0.15)) co_return;
  const int last = replicas[rounds - 1];
  std::vector<int> left_out = {rounds == 1 ? last : -1, last, world_.Pick(replicas), -1};
  if (world_.Chance(0.3)) left_out = world_.Shuffled(left_out);
  for (const int away : left_out) {
    std::vector<int> others = replicas;
    std::erase(others, away);
    Links::Handle cut;
    if (away >= 0)
      cut = world_.links().Add(
          {.to = Only(away),
           .verbs = {rpc::Verb::kPrepare, rpc::Verb::kAccept, rpc::kPrepareAcceptVerb}});
    (void)co_await Step(key, world_.Pick(others), world_.Chance(0.1), absl::Seconds(1));
    co_await base::SleepFor(absl::Milliseconds(1));
  }
}

void Locks::RetireKeys(bool local_only) {
  for (Key& key : keys_) {
    if (!local_only || key.level == Level::kLocalSerial)
      key.retired = std::min(key.retired, world_.now());
  }
}

Task<void> Locks::AuditKey(size_t key) {
  Key& state = keys_[key];
  // LOCAL_SERIAL is unavailable in a datacenter without replicas. Leaving some keys unread keeps
  // their proposals open.
  if (state.retired == kNever && state.level == Level::kSerial && world_.Chance(0.7)) {
    co_await world_.Insist("a serial read", [this, key] {
      return Step(key, world_.AnyNode(), false, absl::Seconds(2));
    });
  }
  state.steps_checked = state.steps.size();
  const std::string wrong = CheckLockHistory({state.steps.begin(), state.steps.end()},
                                             world_.timeline().WipesOf("locks"), state.retired);
  if (!wrong.empty()) world_.Violation("locks: " + wrong);
}

Task<void> Locks::Audit() {
  std::vector<Task<void>> audits;
  for (size_t key = 0; key < keys_.size(); ++key) {
    const std::deque<LockStep>& steps = keys_[key].steps;
    const bool in_doubt = !steps.empty() && steps.back().request->result == Result::kUnknown;
    if (steps.size() > keys_[key].steps_checked || in_doubt) audits.push_back(AuditKey(key));
  }
  co_await base::WhenAll(std::move(audits));
}

}  // namespace tholos::sim::year
