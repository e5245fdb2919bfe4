#include "cluster/follower.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "base/async/when_all.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace tholos::cluster {
namespace {

using gossip::StateKey;

// One attempt to bring a peer, or this node, up to an epoch may take kAttempt; kRetry passes
// between two attempts.
constexpr absl::Duration kAttempt = absl::Seconds(3);
constexpr absl::Duration kRetry = absl::Milliseconds(200);

absl::Status Stopping() { return absl::UnavailableError("the node is stopping"); }

std::string EncodeEpoch(uint64_t epoch) {
  std::string body;
  base::PutVarint(&body, epoch);
  return body;
}

absl::StatusOr<uint64_t> DecodeEpoch(std::string_view body) {
  base::Reader in(body);
  const uint64_t epoch = in.Varint();
  if (!in.AtEnd()) return absl::DataLossError("malformed epoch");
  return epoch;
}

}  // namespace

uint64_t EpochOf(const gossip::EndpointState& state) {
  uint64_t epoch = 0;
  return absl::SimpleAtoi(base::ToAbsl(state.Get(StateKey::kEpoch)), &epoch) ? epoch : 0;
}

Follower::Follower(Deps deps, base::Metrics& metrics, base::Log& log)
    : deps_(deps), jobs_(metrics, log) {
  deps_.gossiper.Observe([this](const gossip::PeerEvent& event) { OnEvent(event); });
  const auto tell = [this](uint64_t epoch) {
    deps_.transport.SetEpoch(epoch);
    deps_.gossiper.SetOwn(StateKey::kEpoch, base::StrCat(epoch));
  };
  tell(deps_.in_force.metadata()->epoch);
  deps_.in_force.Observe(tell);
}

Follower::~Follower() {
  THOLOS_CHECK(!started_ || jobs_.stopping() || base::Loop::CurrentCrashed()) << "not stopped";
}

void Follower::RegisterHandlers() {
  deps_.transport.Handle(rpc::Verb::kEpoch,
                         [this](rpc::Incoming in) { return HandleEpoch(std::move(in)); });
  base::Loop& home = base::Loop::Current();
  std::weak_ptr<bool> here = here_;
  deps_.transport.OnEpoch([this, here, &home](const base::Endpoint& from, uint64_t epoch) {
    home.Post([this, here, from, epoch] {
      if (!here.expired()) Heard(epoch, from);
    });
  });
}

void Follower::Start() { started_ = true; }

base::Task<void> Follower::Stop() {
  jobs_.BeginStop();
  co_await gate_.Close();
  co_await jobs_.Stop();
}

void Follower::OnEvent(const gossip::PeerEvent& event) {
  if (event.kind == gossip::PeerEvent::Kind::kDead) return;
  const gossip::EndpointState* state = deps_.gossiper.state().Find(event.id);
  const auto address = deps_.gossiper.AddressOf(event.id);
  if (state == nullptr || !address.has_value() || event.id == deps_.gossiper.state().self()) return;
  Heard(EpochOf(*state), *address);
}

void Follower::Heard(uint64_t epoch, const base::Endpoint& from) {
  heard_ = std::max(heard_, epoch);
  if (!started_ || jobs_.stopping() || following_ || deps_.faults.Has("newer_epochs_ignored") ||
      !deps_.log.metadata()->founded() || epoch <= deps_.log.metadata()->epoch) {
    return;
  }
  following_ = true;
  jobs_.Start({.name = "cluster.catch_up", .period = kRetry, .at_once = true, .until_ok = true},
              &Follower::Follow, this, from, size_t{0});
}

// Gossip tells an epoch once, so what fails is tried again, with another that has it, for as long as
// one that is alive does.
base::Task<absl::Status> Follower::Follow(base::Endpoint& from, size_t& attempts) {
  const base::Clock& clock = base::Loop::Current().clock();
  while (!jobs_.stopping() && deps_.log.metadata()->epoch < heard_) {
    const absl::Status status =
        co_await deps_.log.log().CatchUp(heard_, from, clock.Now() + kAttempt);
    if (status.ok()) continue;
    // The epoch may have been another cluster's. From here on only what peers gossip counts.
    heard_ = 0;
    for (const auto& [id, state] : deps_.gossiper.state().endpoints()) {
      if (deps_.gossiper.IsAlive(id)) heard_ = std::max(heard_, EpochOf(state));
    }
    const std::vector<base::Endpoint> ahead = Ahead();
    if (ahead.empty()) break;
    from = ahead[attempts++ % ahead.size()];
    co_return status;
  }
  following_ = false;
  co_return absl::OkStatus();
}

// The live nodes that tell a later epoch than this one has.
std::vector<base::Endpoint> Follower::Ahead() const {
  std::vector<base::Endpoint> ahead;
  for (const auto& [id, state] : deps_.gossiper.state().endpoints()) {
    if (!deps_.gossiper.IsAlive(id) || EpochOf(state) <= deps_.log.metadata()->epoch) continue;
    const auto address = deps_.gossiper.AddressOf(id);
    if (address.has_value()) ahead.push_back(*address);
  }
  return ahead;
}

base::Task<absl::Status> Follower::CatchUp(uint64_t epoch, base::Endpoint from,
                                           base::Deadline deadline) {
  co_return co_await base::RunOn(deps_.executor.shard(0),
                                 CatchUpHere(epoch, std::move(from), deadline));
}

base::Task<absl::Status> Follower::CatchUpHere(uint64_t epoch, base::Endpoint from,
                                               base::Deadline deadline) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  if (deps_.log.metadata()->epoch < epoch) {
    THOLOS_CO_RETURN_IF_ERROR(co_await deps_.log.log().CatchUp(epoch, std::move(from), deadline));
  }
  co_return co_await deps_.in_force.Wait(epoch, deadline);
}

base::Task<absl::Status> Follower::CatchUpWith(base::Endpoint peer, base::Deadline deadline) {
  co_return co_await base::RunOn(deps_.executor.shard(0),
                                 CatchUpWithHere(std::move(peer), deadline));
}

base::Task<absl::Status> Follower::CatchUpWithHere(base::Endpoint peer, base::Deadline deadline) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return Stopping();
  THOLOS_CO_ASSIGN_OR_RETURN(
      const std::string answer,
      co_await deps_.transport.Call({.to = peer, .verb = rpc::Verb::kEpoch, .body = EncodeEpoch(0)},
                                    deadline));
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t epoch, DecodeEpoch(answer));
  co_return co_await CatchUpHere(epoch, std::move(peer), deadline);
}

// The answer is what is in force here afterwards.
base::Task<absl::StatusOr<std::string>> Follower::HandleEpoch(rpc::Incoming incoming) {
  THOLOS_CO_ASSIGN_OR_RETURN(const uint64_t epoch, DecodeEpoch(incoming.body));
  THOLOS_CO_RETURN_IF_ERROR(co_await CatchUpHere(epoch, incoming.from, incoming.deadline));
  co_return EncodeEpoch(deps_.in_force.metadata()->epoch);
}

base::Task<Follower::Reached> Follower::TellAll(uint64_t epoch, base::Deadline deadline) {
  const Metadata::Ptr metadata = deps_.log.metadata();
  std::vector<ring::NodeId> others;
  std::vector<base::Task<bool>> telling;
  for (const auto& [id, member] : metadata->members) {
    if (id == deps_.gossiper.state().self()) continue;
    others.push_back(id);
    telling.push_back(Tell(id, epoch, deadline));
  }
  std::vector<bool> there = co_await base::WhenAll(std::move(telling));
  co_await deps_.gossiper.SpreadNow(deadline);
  Reached reached;
  for (size_t i = 0; i < others.size(); ++i) {
    // A peer may have come back while the others were told.
    if (!there[i] && deps_.gossiper.IsAlive(others[i]) &&
        base::Loop::Current().clock().Now() + kRetry < deadline)
      there[i] = co_await Tell(others[i], epoch, deadline);
    if (!there[i] && !deps_.gossiper.IsAlive(others[i])) {
      reached.away.push_back(others[i]);
      continue;
    }
    ++reached.asked;
    reached.there += there[i] ? 1 : 0;
  }
  co_return reached;
}

// Until the epoch is in force there, the deadline passes, or the peer is found dead.
base::Task<bool> Follower::Tell(ring::NodeId id, uint64_t epoch, base::Deadline deadline) {
  const base::Clock& clock = base::Loop::Current().clock();
  while (deps_.gossiper.IsAlive(id)) {
    const auto to = deps_.gossiper.AddressOf(id);
    if (!to.has_value()) co_return true;
    const auto answer = co_await deps_.transport.Call(
        {.to = *to, .verb = rpc::Verb::kEpoch, .body = EncodeEpoch(epoch)},
        std::min<base::Deadline>(deadline, clock.Now() + kAttempt));
    if (answer.ok()) co_return true;
    const base::MonotonicTime again = clock.Now() + kRetry;
    if (again >= deadline || jobs_.stopping()) co_return false;
    co_await jobs_.SleepUntil(again);
  }
  co_return false;
}

}  // namespace tholos::cluster
