// How a proposer leaves a partition to another one.
//
// A chosen proposal names those that were chosen lately, and no older one can be chosen after it. So the winner's next proposal
// settles the loser's doubts, and the loser only has to look at it.
#include <algorithm>

#include "coordinator/decide/common.h"
#include "coordinator/decide/proposer.h"

namespace tholos::coordinator {
namespace {

constexpr int kLooksAtWinnerMax = 6;

// Repair may have copied a proposal to an acceptor that would have refused it, so an acceptor with a later promise does not count.
std::optional<Standing> ChosenAmong(const std::vector<replica::PrepareAnswer>& answers,
                                    uint32_t quorum) {
  for (const replica::PrepareAnswer& one : answers) {
    const auto agrees = [&one](const replica::PrepareAnswer& other) {
      return other.proposed == one.proposed && other.latest == one.proposed &&
             other.proposal == one.proposal;
    };
    if (std::cmp_less(std::ranges::count_if(answers, agrees), quorum)) continue;
    absl::StatusOr<Proposal> proposal = DecodeProposal(one.proposal);
    // A ballot deals with one that has expired or is malformed.
    if (proposal.ok()) return Standing{.moment = one.proposed, .newest = *std::move(proposal)};
  }
  return std::nullopt;
}

}  // namespace

bool Proposer::Redirects(const data::TableId& table, data::Token token, ConsistencyLevel serial,
                         const RequestOptions& options) {
  if (options.forwarding == nullptr || !options.forwarding->is_first_run) return false;
  const auto proposer = popular_.ProposerOf(shard_.cluster, table, token, serial);
  if (!proposer.has_value()) return false;
  const bool is_local = options.consistency == ConsistencyLevel::kLocalOne ||
                        options.consistency == ConsistencyLevel::kLocalQuorum;
  const ring::DatacenterId own = shard_.cluster.state.Get()->DatacenterOf(shard_.cluster.self);
  options.forwarding->target = {.node = proposer->node,
                                .token = token,
                                .deadline = options.deadline,
                                .returns_writes = is_local && proposer->datacenter != own,
                                .left = this};
  return true;
}

base::Task<absl::Status> Proposer::WriteReturned(data::Mutation chosen, ConsistencyLevel serial,
                                                 RequestOptions options) {
  if (!ExceedsQuorum(ConsistencyLevel::kSerial, options.consistency, shard_.cluster, chosen.table))
    co_return absl::OkStatus();
  const base::Gate::Holder inside = shard_.work.requests.Enter();
  if (!inside)
    co_return OutcomeUnknown(
        serial,
        "the statement was applied, but the node has stopped before it met the consistency level");
  co_return co_await WriteChosen(std::move(chosen), serial, std::move(options));
}

bool Proposer::GivesWay(const Deciding& deciding, absl::Duration round) {
  popular_.NoteConflict(deciding.place.key.token, 4 * round);
  return deciding.gives_way != nullptr && deciding.gives_way();
}

base::Task<std::optional<absl::StatusOr<data::Timestamp>>> Proposer::GiveWay(
    const Deciding& deciding, Attempts* attempts) {
  std::vector<Doubt>& doubts = attempts->doubts;
  if (shard_.options.faults.Has("forwarded_in_doubt")) doubts.clear();
  for (int looks = 0; !doubts.empty(); ++looks) {
    const absl::StatusOr<Rows> rows = Plan(deciding);
    const base::MonotonicTime began = shard_.clock.Now();
    if (looks == kLooksAtWinnerMax || began >= deciding.deadline || !rows.ok() ||
        rows->plan.needs.size() > 1)
      co_return std::nullopt;
    const replica::DecisionPlace& about = deciding.place;
    const auto round = InspectRound::Begin(
        shard_, acceptor_, rows->plan,
        {about, {}, {}, ReadNothing(about.table, about.key, shard_.clock.WallSeconds())},
        deciding.deadline);
    if (round == nullptr) co_return std::nullopt;
    co_await round->decided().WaitUntil(deciding.deadline);
    const base::MonotonicTime now = shard_.clock.Now();
    co_await round->complete().WaitUntil(std::min(deciding.deadline, now + (now - began)));
    const std::optional<Standing> chosen = ChosenAmong(round->granted(), rows->plan.needs[0]);
    if (chosen.has_value() && chosen->moment > doubts.back().moment) {
      const Proposal& newest = chosen->newest;
      const auto is_named = [&newest](const Doubt& doubt) { return newest.Names(doubt.moment); };
      const auto mine = std::ranges::find_if(doubts, is_named);
      if (mine == doubts.end()) {
        if (newest.MayHaveForgotten(doubts.front().moment)) co_return std::nullopt;
        break;
      }
      if (mine->IsUnique() && (newest.settled || newest.last_write() != mine->moment)) {
        deciding.confirm(mine->number, mine->found, mine->first);
        co_return mine->moment;
      }
    }
    co_await Pause(0, (now - began) / 2, deciding.deadline);
  }
  attempts->may_be_applied = false;
  co_return Forwarding::Redirect();
}

}  // namespace tholos::coordinator
