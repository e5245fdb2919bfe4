// What goes through the leader, wherever it is: entries and reads.
#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/raft/replicated_log.h"
#include "rpc/verbs/log_relay.h"

namespace tholos::cluster::raft {
namespace {

// Requests of the last seconds: more than a leader appends within a message's life.
constexpr size_t kProposalsKept = 10000;
// A leader that heard from no majority for so many heartbeats appends nothing.
constexpr int kHeartbeatsMissed = 3;

absl::Status Lost(std::string_view why) {
  return absl::UnavailableError(base::StrCat("the metadata log cannot be changed now: ", why));
}

absl::Status NoMajority() {
  return Lost(
      "a majority of its voters is not alive. Start them again; or, if they are lost for good, run "
      "`tholos metadata take-over --voters-are-lost` on the remaining node with the largest epoch");
}

absl::Status Uncertain(std::string_view why) {
  return absl::DeadlineExceededError(
      base::StrCat("the metadata log did not answer in time: ", why));
}

}  // namespace

bool ReplicatedLog::MajorityAlive() const {
  size_t alive = 0;
  for (const NodeId& id : raft_.log().voters()) {
    alive += id == options_.self || deps_.is_alive(id);
  }
  return 2 * alive > raft_.log().voters().size();
}

// Who hears from the others knows better than who is told about them.
absl::Status ReplicatedLog::CheckMajority() const {
  if (stopping()) return Lost("this node is stopping");
  if (!exists()) return Lost("this node does not have it yet");
  if (!refused_.ok()) return refused_;
  if (MajorityAlive() || raft_.Connected(kHeartbeatsMissed * options_.heartbeat)) {
    return absl::OkStatus();
  }
  return NoMajority();
}

std::optional<ReplicatedLog::Leader> ReplicatedLog::WhomToAsk() {
  const auto at = [&](const NodeId& id, bool relays) -> std::optional<Leader> {
    const std::optional<base::Endpoint> address = AddressOf(id);
    if (!address.has_value()) return std::nullopt;
    return Leader{id, *address, relays};
  };
  if (raft_.is_leader()) return Leader{options_.self, deps_.transport.self()};
  const std::optional<NodeId> known = leader();
  if (known.has_value() && deps_.is_alive(*known)) return at(*known, false);
  const std::vector<NodeId>& voters = raft_.log().voters();
  const auto is_down = [&](const NodeId& id) { return id != options_.self && !deps_.is_alive(id); };
  const bool is_voter = raft_.IsVoter(options_.self);
  const bool needs_relay = known.has_value() || (is_voter && std::ranges::any_of(voters, is_down));
  if (is_voter && !needs_relay) return std::nullopt;  // it will hear
  for (size_t i = 0; i < voters.size(); ++i) {
    const NodeId& id = voters[asked_++ % voters.size()];
    // A voter hears from its leader before gossip does.
    if (is_voter && id == known) return at(id, false);
    if (id == options_.self || is_down(id)) continue;
    if (const std::optional<Leader> voter = at(id, needs_relay); voter.has_value()) return voter;
  }
  return known.has_value() ? at(*known, false) : std::nullopt;
}

base::Task<ProposalAnswer> ReplicatedLog::Relay(rpc::Verb verb, ProposalRequest request,
                                                base::Deadline deadline) {
  const NodeId id = leader().value_or(NodeId());
  const auto address = id.IsNil() || !deps_.is_alive(id) ? std::nullopt : AddressOf(id);
  if (!address.has_value()) co_return ProposalAnswer{.outcome = Outcome::kNotLeader, .leader = id};
  co_return (co_await Ask(verb, {id, *address}, std::move(request), deadline))
      .value_or(ProposalAnswer{.outcome = Outcome::kUnknown});
}

void ReplicatedLog::NoteLeader(const NodeId& asked, const NodeId& said) {
  known_leader_ = said == asked ? NodeId() : said;
}

// Nothing has been appended when this fails.
base::Task<absl::StatusOr<ReplicatedLog::Leader>> ReplicatedLog::FindLeader(
    base::Deadline deadline) {
  for (;;) {
    Tick();
    THOLOS_CO_RETURN_IF_ERROR(CheckMajority());
    if (Now() >= deadline) co_return Lost("no leader was found in time");
    if (const std::optional<Leader> leader = WhomToAsk(); leader.has_value()) co_return *leader;
    co_await WaitForNews(deadline);
  }
}

base::Task<absl::StatusOr<ProposalAnswer>> ReplicatedLog::Ask(rpc::Verb verb, Leader leader,
                                                              ProposalRequest request,
                                                              base::Deadline deadline) {
  const absl::StatusOr<std::string> answer = co_await deps_.transport.Call(
      {.to = leader.address, .verb = verb, .body = Encode(request)}, deadline);
  if (answer.ok()) co_return DecodeProposalAnswer(*answer);
  // It was not sent, or the handler refused it.
  const absl::Status& status = answer.status();
  const bool not_done = (absl::IsUnavailable(status) && !rpc::IsBrokenOff(status)) ||
                        absl::IsResourceExhausted(status) || absl::IsFailedPrecondition(status) ||
                        absl::IsUnimplemented(status);
  co_return ProposalAnswer{.outcome = not_done ? Outcome::kNotLeader : Outcome::kUnknown};
}

base::Task<absl::StatusOr<uint64_t>> ReplicatedLog::Propose(std::string entry,
                                                            base::Deadline deadline) {
  if (entry.empty() || entry.size() > kEntryBytesMax) {
    co_return absl::InvalidArgumentError(
        base::StrCat("an entry of ", entry.size(), " bytes; 1 to ", kEntryBytesMax, " may be"));
  }
  for (;;) {
    THOLOS_CO_ASSIGN_OR_RETURN(const Leader leader, co_await FindLeader(deadline));
    // A leader that is silent for longer is one no more.
    const base::Deadline patience = std::min(deadline, Now() + 2 * options_.election_timeout);
    ProposalRequest request{id(), base::Uuid::Random(random_), entry};
    ProposalAnswer answer;
    if (leader.id == options_.self) {
      answer = co_await Append(std::move(request), patience);
    } else {
      THOLOS_CO_ASSIGN_OR_RETURN(
          answer, co_await Ask(leader.relays ? rpc::kLogRelayProposeVerb : rpc::Verb::kLogPropose,
                               leader, std::move(request), patience));
    }
    switch (answer.outcome) {
      case Outcome::kDone:
        if (!leader.relays) known_leader_ = leader.id;
        THOLOS_CO_RETURN_IF_ERROR(co_await ApplyUpTo(answer.index, leader, deadline));
        co_return answer.index;
      case Outcome::kUnknown:
        NoteLeader(leader.id, {});
        co_return Uncertain("the entry may have been appended");
      case Outcome::kNoMajority:
        co_return NoMajority();
      case Outcome::kNotLeader:
        NoteLeader(leader.id, answer.leader);
        // There is no hurry to ask the same one again.
        if (leader.relays || this->leader().value_or(leader.id) == leader.id)
          co_await WaitForNews(deadline);
        break;
      case Outcome::kLost:
        break;
    }
  }
}

base::Task<absl::Status> ReplicatedLog::ReadBarrier(base::Deadline deadline) {
  for (;;) {
    THOLOS_CO_ASSIGN_OR_RETURN(const Leader leader, co_await FindLeader(deadline));
    const base::Deadline patience = std::min(deadline, Now() + options_.election_timeout);
    ProposalAnswer answer;
    if (leader.id == options_.self) {
      answer = co_await ReadIndex(patience);
    } else {
      THOLOS_CO_ASSIGN_OR_RETURN(
          answer, co_await Ask(leader.relays ? rpc::kLogRelayReadVerb : rpc::Verb::kLogRead, leader,
                               {.log = id()}, patience));
    }
    if (answer.outcome == Outcome::kDone) {
      if (!leader.relays) known_leader_ = leader.id;
      co_return co_await ApplyUpTo(answer.index, leader, deadline);
    }
    if (Now() >= deadline) co_return Uncertain("nothing was read");
    NoteLeader(leader.id, answer.leader);
    if (leader.relays || this->leader().value_or(leader.id) == leader.id)
      co_await WaitForNews(deadline);
  }
}

// A voter hears of the commit from its leader. Where that message was lost, and on a node that is no
// voter, it is asked for. It is committed: only time may run out.
base::Task<absl::Status> ReplicatedLog::ApplyUpTo(uint64_t index, Leader leader,
                                                  base::Deadline deadline) {
  while (applied_ < index && Now() < deadline && !stopping() && exists()) {
    if (leader.id == options_.self || raft_.IsVoter(options_.self)) {
      co_await WaitApplied(index, std::min(deadline, Now() + options_.heartbeat));
    }
    if (applied_ >= index || leader.id == options_.self) continue;
    if (!(co_await CatchUp(index, leader.address, deadline)).ok()) co_await WaitForNews(deadline);
  }
  if (applied_ >= index) co_return absl::OkStatus();
  co_return Uncertain(base::StrCat("entry ", index, " is committed, and not applied here yet"));
}

base::Task<ProposalAnswer> ReplicatedLog::Append(ProposalRequest request, base::Deadline deadline,
                                                 bool relays) {
  const auto [it, first] = proposals_.try_emplace(request.id, nullptr);
  if (!first) {
    const WaitingPtr same = it->second;
    co_return co_await Settle(same, deadline);
  }
  const WaitingPtr waiting = it->second = std::make_shared<Waiting>();
  proposals_by_age_.push_back(request.id);
  if (proposals_by_age_.size() > kProposalsKept) {
    proposals_.erase(proposals_by_age_.front());
    proposals_by_age_.pop_front();
  }
  const auto end = [&](ProposalAnswer answer) {
    waiting->answer = answer;
    waiting->settled.Set();
    return answer;
  };
  if (relays && !raft_.is_leader())
    co_return end(co_await Relay(rpc::Verb::kLogPropose, std::move(request), deadline));
  const uint64_t life = life_;
  for (;;) {
    Tick();
    if (!raft_.is_leader() || life != life_ || stopping()) {
      co_return end({.outcome = Outcome::kNotLeader, .leader = leader().value_or(NodeId())});
    }
    // Nothing is appended that cannot be committed soon: then it can be said that it was not.
    if (raft_.Connected(kHeartbeatsMissed * options_.heartbeat)) {
      if (const std::optional<Position> at = raft_.Propose(request.entry); at.has_value()) {
        waiting->term = at->term;
        waiting_.emplace(at->index, waiting);
        Go();
        co_return co_await Settle(waiting, deadline);
      }
    } else if (!MajorityAlive()) {
      co_return end({.outcome = Outcome::kNoMajority});
    }
    if (Now() >= deadline) co_return end({.outcome = Outcome::kLost});
    co_await WaitForNews(deadline);
  }
}

base::Task<ProposalAnswer> ReplicatedLog::Settle(WaitingPtr waiting, base::Deadline deadline) {
  if (co_await waiting->settled.WaitUntil(deadline)) co_return waiting->answer;
  co_return ProposalAnswer{.outcome = Outcome::kUnknown};
}

void ReplicatedLog::SettleProposals() {
  while (!waiting_.empty() && waiting_.begin()->first <= raft_.state().commit) {
    const auto [index, waiting] = *waiting_.begin();
    waiting_.erase(waiting_.begin());
    // Nothing: a snapshot has taken its place.
    const std::optional<uint64_t> term = raft_.log().TermAt(index);
    waiting->answer.index = index;
    waiting->answer.outcome = !term.has_value()        ? Outcome::kUnknown
                              : *term == waiting->term ? Outcome::kDone
                                                       : Outcome::kLost;
    waiting->settled.Set();
  }
}

void ReplicatedLog::EndProposals(Outcome outcome) {
  for (const auto& [index, waiting] : std::exchange(waiting_, {})) {
    waiting->answer.outcome = outcome;
    waiting->settled.Set();
  }
}

base::Task<absl::StatusOr<std::string>> ReplicatedLog::OnPropose(rpc::Incoming incoming) {
  absl::StatusOr<ProposalRequest> request = DecodeProposalRequest(incoming.body);
  if (!request.ok()) {
    malformed_.Add();
    co_return request.status();
  }
  THOLOS_CO_RETURN_IF_ERROR(CheckLog(request->log, incoming.from));
  if (request->entry.empty()) co_return absl::InvalidArgumentError("an empty entry");
  co_return Encode(co_await Append(*std::move(request), incoming.deadline,
                                   incoming.verb == rpc::kLogRelayProposeVerb));
}

base::Task<ProposalAnswer> ReplicatedLog::ReadIndex(base::Deadline deadline) {
  Tick();
  const std::optional<uint64_t> read = raft_.AskRead();
  if (!read.has_value()) {
    co_return ProposalAnswer{.outcome = Outcome::kNotLeader, .leader = leader().value_or(NodeId())};
  }
  const auto answer = std::make_shared<base::Completion<std::optional<uint64_t>>>();
  reads_[*read] = answer;
  Go();
  const auto index = co_await answer->WaitUntil(deadline);
  reads_.erase(*read);
  if (!index.has_value()) co_return ProposalAnswer{.outcome = Outcome::kUnknown};
  if (!index->has_value()) co_return ProposalAnswer{.outcome = Outcome::kNotLeader};
  co_return ProposalAnswer{.index = **index};
}

base::Task<absl::StatusOr<std::string>> ReplicatedLog::OnRead(rpc::Incoming incoming) {
  const absl::StatusOr<ProposalRequest> request = DecodeProposalRequest(incoming.body);
  if (!request.ok()) {
    malformed_.Add();
    co_return request.status();
  }
  THOLOS_CO_RETURN_IF_ERROR(CheckLog(request->log, incoming.from));
  if (incoming.verb == rpc::kLogRelayReadVerb && !raft_.is_leader())
    co_return Encode(co_await Relay(rpc::Verb::kLogRead, *request, incoming.deadline));
  co_return Encode(co_await ReadIndex(incoming.deadline));
}

}  // namespace tholos::cluster::raft
