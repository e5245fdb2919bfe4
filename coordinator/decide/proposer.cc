#include "coordinator/decide/proposer.h"

#include <algorithm>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/async/when_all.h"
#include "base/errors.h"
#include "base/no_space.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/decide/common.h"
#include "coordinator/decide/fast_ballot.h"
#include "coordinator/decide/reduced_rows.h"
#include "coordinator/decide/settled_note.h"
#include "coordinator/decide/stale_proposal.h"
#include "coordinator/read/split_update.h"
#include "coordinator/trace.h"
#include "coordinator/transaction/resolver.h"
#include "replica/digest.h"
#include "replica/request_notes.h"

namespace tholos::coordinator {
namespace {

// Whoever lost a ballot leaves the other one the time for its rounds, and more each time, up to eight
// times that.
constexpr absl::Duration kPauseMin = absl::Milliseconds(1);
constexpr int kDoublingsMax = 3;
// A proposer waits this long for answers that are not needed, but make a round of their own unnecessary.
constexpr absl::Duration kLateAnswers = absl::Milliseconds(1);
// A proposer waits this long for more answers with rows, if there are too few among the first.
constexpr absl::Duration kMoreRows = absl::Milliseconds(100);
// The acceptance of a fast ballot may arrive after another proposer has already committed it.
constexpr int kPausesForAcceptance = 6;

// `first` is the time of the decision.
absl::StatusOr<data::Partition> MergeRows(const Deciding& deciding,
                                          const std::vector<replica::PrepareAnswer>& answers,
                                          data::Timestamp first, const base::SeededBugs& faults) {
  data::Partition found{.key = deciding.place.key};
  absl::InlinedVector<const data::Partition*, 5> merged;
  for (const replica::PrepareAnswer& answer : answers) {
    if (!answer.rows.has_value()) continue;
    if (answer.rows->more) {
      *deciding.needed = std::max(*deciding.needed, answer.rows->needed);
      return absl::OutOfRangeError("the rows are larger than expected");
    }
    merged.push_back(answer.rows->partitions.empty() ? nullptr : answer.rows->partitions.data());
    if (merged.back() != nullptr) data::MergeInto(&found, *merged.back());
  }
  if (!ShowsWhichRowsLive(deciding.read, merged, found, first / 1'000'000) &&
      !faults.Has("reduced_rows_trusted"))
    return absl::OutOfRangeError("only whole rows show which are live");
  data::ExpirePartition(&found, deciding.read.now_seconds);
  return found;
}

uint32_t CountRows(const std::vector<replica::PrepareAnswer>& answers) {
  return static_cast<uint32_t>(
      std::count_if(answers.begin(), answers.end(),
                    [](const replica::PrepareAnswer& answer) { return answer.rows.has_value(); }));
}

bool IsCasTimeout(const absl::Status& status) {
  const auto error = base::GetRequestError(status);
  return error.has_value() && error->kind == base::RequestErrorKind::kTimeout &&
         error->write_type == WriteTypeName(WriteType::kCas);
}

// A replica that lacks the table knows of a DROP or a TRUNCATE that this node is about to learn.
bool AnyLacksTheTable(const std::vector<FailedReplica>& failed) {
  return std::ranges::any_of(failed,
                             [](const FailedReplica& one) { return absl::IsNotFound(one.why); });
}

// Evaluates the conditions on the rows of a prepare round. Null: there is nothing to write.
absl::StatusOr<std::unique_ptr<replica::Write>> MakeWrite(
    const Deciding& deciding, const absl::StatusOr<data::Partition>& found, data::Timestamp first) {
  if (!found.ok()) return found.status();
  THOLOS_ASSIGN_OR_RETURN(const std::optional<data::Mutation> made, deciding.decide(*found, first));
  if (!deciding.lock.empty())
    return std::make_unique<replica::Write>(
        replica::Write{.body = deciding.lock, .table = deciding.place.table});
  if (!made.has_value()) return nullptr;
  THOLOS_ASSIGN_OR_RETURN(replica::Write write,
                          replica::Write::Of(*made, deciding.write_bytes_max, deciding.clock));
  return std::make_unique<replica::Write>(std::move(write));
}

data::Timestamp FirstTimestampOf(const Deciding& deciding, const replica::Ballot& ballot) {
  return ballot.moment - static_cast<data::Timestamp>(deciding.timestamps) + 1;
}

Proposal MakeProposal(const Deciding& deciding, const replica::Ballot& ballot,
                      const Standing& standing, replica::Write write) {
  Proposal proposal{.recent = RecentWith(ballot.moment, standing.newest),
                    .write = std::move(write.body)};
  if (!deciding.requests.empty() && deciding.lock.empty()) proposal.requests = deciding.applied();
  if (proposal.requests.empty() || deciding.results == nullptr) return proposal;
  proposal.results = deciding.results();
  size_t bytes = proposal.write.size();
  for (const replica::KeptResult& result : proposal.results) bytes += result.bytes.size();
  if (bytes > deciding.write_bytes_max) proposal.results.clear();
  return proposal;
}

void NoteStep(const TraceHandle& trace, std::string what) {
  if (trace != nullptr) trace->Add(std::move(what));
}

}  // namespace

absl::StatusOr<Proposer::Rows> Proposer::Plan(const Deciding& deciding) {
  const ring::ClusterState& state = *shard_.cluster.state.Get();
  THOLOS_ASSIGN_OR_RETURN(
      const std::string keyspace,
      KeyspaceOf(state, deciding.outlives_table ? deciding.place.decisions : deciding.place.table));
  THOLOS_ASSIGN_OR_RETURN(const ring::ReplicationStrategy* strategy, state.StrategyOf(keyspace));
  Rows rows;
  THOLOS_ASSIGN_OR_RETURN(
      rows.plan, PlanKey(shard_.cluster, state, keyspace, deciding.place.key.token, deciding.serial,
                         PlanDecision));
  const ring::DatacenterId own = rows.plan.own_datacenter;
  const bool local =
      deciding.serial == ConsistencyLevel::kLocalSerial && own < state.datacenters().size();
  rows.copies_needed = RequiredAnswers(
      deciding.serial, local ? strategy->FactorIn(state.datacenters()[own]) : strategy->factor);
  return rows;
}

base::Task<absl::StatusOr<replica::Ballot>> Proposer::NextBallot(const Deciding& deciding,
                                                                 data::Timestamp after) {
  // The ballot is the timestamp of what is written, so only this partition's ballots may raise it
  // above the clock.
  const data::TableId& table = deciding.place.table;
  const data::Token token = deciding.place.key.token;
  const data::Timestamp now = PresentTime(shard_.time);
  after = std::max(
      {after, now - 1, deciding.not_before - 1, shard_.time.source.LatestBallot(table, token)});
  const data::Timestamp moment = after + static_cast<data::Timestamp>(deciding.timestamps);
  shard_.time.source.ObserveBallot(table, token, moment);
  const data::Timestamp sent = std::max(now, deciding.clock);
  if (!shard_.time.ceiling.Covers(sent))
    THOLOS_CO_RETURN_IF_ERROR(co_await writer_.Cover(sent, deciding.deadline));
  if (shard_.options.faults.Has("ballots_repeated"))
    co_return replica::Ballot{moment - moment % 100'000, id_};
  // The clock may repeat a moment. An acceptor promises a moment to one proposer id only, so a new
  // id for each ballot keeps two ballots of one moment from both getting a quorum.
  replica::Ballot ballot{moment, base::Uuid::Random(random_)};
  if (!deciding.may_write) replica::MarkAsReaders(&ballot);
  if (deciding.on_ballot != nullptr) deciding.on_ballot(moment);
  co_return ballot;
}

base::Task<void> Proposer::Pause(int lost, absl::Duration round, base::Deadline deadline) {
  const absl::Duration most =
      std::max(kPauseMin, round) * (int64_t{1} << std::min(lost, kDoublingsMax));
  const base::MonotonicTime until = shard_.clock.Now() + most * (0.25 + 0.75 * random_.Unit());
  co_await base::SleepFor(std::min<base::Deadline>(until, deadline) - shard_.clock.Now());
}

absl::Status Proposer::Unknown(const Deciding& deciding, const Attempts& attempts,
                               const absl::Status& cause) const {
  const Progress& progress = attempts.progress;
  return base::MakeRequestError(
      {.kind = base::RequestErrorKind::kTimeout,
       .write = true,
       .consistency = std::string(ConsistencyName(deciding.serial)),
       .required = progress.required(),
       .received = progress.answered(),
       .write_type = std::string(WriteTypeName(WriteType::kCas)),
       .contentions = static_cast<uint32_t>(attempts.lost)},
      base::StrCat("the lightweight transaction timed out, and its outcome is not known: ",
                   progress.answered(), " of ", progress.required(), " replicas answered, ",
                   attempts.lost, attempts.lost == 1 ? " ballot was lost" : " ballots were lost",
                   cause.ok() ? "" : "; ", base::ToStd(cause.message())));
}

bool Proposer::TableIsGone(const Deciding& deciding) const {
  return shard_.cluster.state.Get()->schema().FindTable(deciding.place.table) == nullptr;
}

// Every error leaves through here, so that none can claim that a proposal in doubt was not applied.
base::Task<absl::StatusOr<data::Timestamp>> Proposer::Decide(const Deciding& deciding,
                                                             replica::Ballot* written) {
  Attempts attempts;
  absl::StatusOr<std::optional<replica::Ballot>> chosen = std::nullopt;
  if (deciding.may_write) chosen = co_await TryFastBallot(deciding, *written, &attempts);
  if (chosen.ok() && chosen->has_value()) {
    *written = **chosen;
    co_return written->moment;
  }
  absl::StatusOr<data::Timestamp> outcome = data::kNoTimestamp;
  if (chosen.ok()) {
    outcome = co_await RunBallots(deciding, &attempts, written);
  } else {
    outcome = chosen.status();
  }
  if (outcome.ok() || !attempts.may_be_applied || !deciding.lock.empty() ||
      IsCasTimeout(outcome.status()) || shard_.options.faults.Has("doubts_as_refusals")) {
    co_return outcome;
  }
  co_return Unknown(deciding, attempts, outcome.status());
}

base::Task<absl::StatusOr<std::optional<replica::Ballot>>> Proposer::TryFastBallot(
    const Deciding& deciding, const replica::Ballot& written, Attempts* attempts) {
  absl::StatusOr<Rows> rows = Plan(deciding);
  if (!rows.ok() || !AllowsFastBallot(shard_, rows->plan)) co_return std::nullopt;
  replica::PrepareAcceptMessage message{{deciding.place, {}, deciding.requests, deciding.read}};
  absl::StatusOr<replica::PrepareAnswer> peeked = co_await acceptor_.Peek(
      message.prepare, {.deadline = deciding.deadline, .epoch = rows->plan.epoch});
  if (!peeked.ok() || !peeked->applied.empty()) co_return std::nullopt;
  std::vector<replica::PrepareAnswer> own;
  own.push_back(*std::move(peeked));
  const absl::StatusOr<Standing> standing = StandingOf(own);
  if (standing.ok() && standing->open() && standing->moment != written.moment)
    attempts->gives_way = GivesWay(deciding);
  if (!standing.ok() || standing->open()) co_return std::nullopt;

  const data::Timestamp latest =
      std::max(own[0].latest,
               shard_.time.source.LatestBallot(deciding.place.table, deciding.place.key.token));
  THOLOS_CO_ASSIGN_OR_RETURN(const replica::Ballot ballot,
                             co_await NextBallot(deciding, latest + FastBallotOffset(rows->plan)));
  const data::Timestamp first = FirstTimestampOf(deciding, ballot);
  absl::StatusOr<data::Partition> found = MergeRows(deciding, own, first, shard_.options.faults);
  // One replica's rows do not justify "not applied", or an error.
  const auto write = MakeWrite(deciding, found, first);
  if (!write.ok() || *write == nullptr) co_return std::nullopt;

  Proposal proposal = MakeProposal(deciding, ballot, *standing, std::move(**write));
  message.prepare.ballot = ballot;
  message.expected_latest = own[0].latest;
  message.expected_ballot = own[0].proposed;
  message.expected_proposal = std::move(own[0].proposal);
  if (rows->plan.targets.size() > 1) message.expected_rows = replica::AnswerDigest(*own[0].rows);
  own.clear();
  message.proposal = Encode(proposal);
  attempts->progress = Progress(rows->plan.needs);
  attempts->progress.Already();
  FastBallotResult result =
      co_await RunFastBallot(shard_, acceptor_, rows->plan, message, deciding.deadline);
  attempts->latest = std::max(result.latest, ballot.moment);
  attempts->gives_way = result.latest > ballot.moment && GivesWay(deciding);
  if (result.outcome == FastBallotResult::Outcome::kNotProposed) co_return std::nullopt;
  attempts->may_be_applied = true;
  if (result.outcome == FastBallotResult::Outcome::kInDoubt) {
    if (deciding.lock.empty() && !shard_.options.faults.Has("doubts_forgotten"))
      attempts->doubts.push_back({ballot.moment, deciding.remember(), *std::move(found), first,
                                  std::move(result.is_unique)});
    NoteStep(deciding.trace, "the replicas did not accept the proposal without a prepare round");
    co_return std::nullopt;
  }
  if (deciding.chosen_lock != nullptr)
    deciding.chosen_lock->is_everywhere = [all = result.is_everywhere] { return all; };
  if (deciding.trace != nullptr) NoteStep(deciding.trace, "decided without a prepare round");
  // Each of these can be as large as the write.
  std::string().swap(message.proposal);
  *found = {};
  THOLOS_CO_RETURN_IF_ERROR(co_await Write(deciding, ballot, std::move(proposal)));
  co_return ballot;
}

base::Task<absl::StatusOr<data::Timestamp>> Proposer::RunBallots(const Deciding& deciding,
                                                                 Attempts* attempts,
                                                                 replica::Ballot* written) {
  const base::SeededBugs& faults = shard_.options.faults;
  std::vector<Doubt>& doubts = attempts->doubts;
  absl::Duration took;                           // by the last round
  data::Timestamp settled = data::kNoTimestamp;  // known before the round began
  data::Timestamp tried = INT64_MAX;             // the last ballot
  const auto back_off = [&] {
    attempts->gives_way = attempts->latest >= tried && GivesWay(deciding, took);
    return Pause(++attempts->lost, took,
                 attempts->gives_way ? shard_.clock.Now() : deciding.deadline);
  };
  while (shard_.clock.Now() < deciding.deadline) {
    if (std::exchange(attempts->gives_way, false)) {
      if (auto outcome = co_await GiveWay(deciding, attempts)) co_return *std::move(outcome);
      co_await Pause(attempts->lost, took, deciding.deadline);
      continue;
    }
    // 1. A promise of a quorum, and what is there.
    const absl::StatusOr<Rows> rows = Plan(deciding);
    if (!rows.ok()) {
      if (doubts.empty() || TableIsGone(deciding)) co_return rows.status();
      co_await back_off();
      continue;
    }
    THOLOS_CO_ASSIGN_OR_RETURN(const replica::Ballot ballot,
                               co_await NextBallot(deciding, attempts->latest));
    tried = ballot.moment;
    const base::MonotonicTime began = shard_.clock.Now();
    THOLOS_CO_ASSIGN_OR_RETURN(const std::shared_ptr<PrepareRound> round,
                               co_await Prepare(deciding, *rows, ballot, attempts));
    took = shard_.clock.Now() - began;
    if (round == nullptr) {
      co_await back_off();
      continue;
    }
    THOLOS_CO_ASSIGN_OR_RETURN(Standing standing, StandingOf(round->granted()));
    if (faults.Has("old_proposals_ignored") &&
        standing.moment < ballot.moment - absl::ToInt64Microseconds(replica::kOpenMax)) {
      standing = {};
    }
    if (standing.expired && faults.Has("forgotten_means_unchosen")) standing.newest.recent.clear();
    NoteStep(deciding.trace,
             base::StrCat("promised ", ballot.moment, "; ",
                          standing.open() ? "an open proposal is there" : "nothing is open"));

    // 2. What is open is finished, and what was in doubt is known by now.
    const auto mine = std::ranges::find_if(
        doubts, [&](const Doubt& doubt) { return standing.newest.Names(doubt.moment); });
    if (mine != doubts.end() && !faults.Has("equal_ballot_taken_for_own")) {
      for (int i = 0; i < kPausesForAcceptance && !mine->IsUnique(); ++i)
        co_await Pause(i, took, deciding.deadline);
      if (!mine->IsUnique()) break;
    }
    const bool truncated = truncations_.Covers(deciding.place.table, standing.moment);
    if (IsTransactionRecord(standing.newest.write)) {
      if (mine != doubts.end()) {
        deciding.confirm(mine->number, mine->found, mine->first);
        co_return mine->moment;
      }
      Resolver resolver(*this, deciding.deadline);
      THOLOS_CO_ASSIGN_OR_RETURN(const bool passes,
                                 co_await resolver.Pass(deciding, standing, attempts));
      if (!passes) continue;
    } else if (standing.open() && standing.moment != written->moment && !truncated &&
               !faults.Has("open_ignored")) {
      if (!attempts->may_be_applied && GivesWay(deciding, took)) co_return Forwarding::Redirect();
      THOLOS_CO_ASSIGN_OR_RETURN(
          const bool recovered,
          co_await Recover(deciding, ballot, standing, mine != doubts.end(), attempts));
      if (!recovered) {
        co_await back_off();
        continue;
      }
      *written = ballot;
      if (mine == doubts.end()) continue;
    }
    if (mine != doubts.end()) {
      deciding.confirm(mine->number, mine->found, mine->first);
      co_return standing.newest.last_write();
    }
    if (std::ranges::any_of(doubts, [&](const Doubt& doubt) {
          return standing.newest.MayHaveForgotten(doubt.moment);
        })) {
      break;
    }
    if (!standing.known_to_all && standing.moment != written->moment && standing.moment > settled) {
      settled = standing.moment;
      continue;
    }

    // 3. The decision. A group's timestamps lie below its ballot, and must still follow all earlier ballots.
    const data::Timestamp first = FirstTimestampOf(deciding, ballot);
    if (standing.moment >= first ||
        std::ranges::any_of(round->granted(), [&](const replica::PrepareAnswer& answer) {
          return answer.latest >= first && answer.latest < ballot.moment;
        })) {
      attempts->latest = ballot.moment;
      continue;
    }
    if (!deciding.requests.empty()) {
      std::vector<base::Uuid> before;
      for (const replica::PrepareAnswer& answer : round->granted())
        before.insert(before.end(), answer.applied.begin(), answer.applied.end());
      deciding.repeated(std::move(before));
    }
    absl::StatusOr<data::Partition> found = MergeRows(deciding, round->granted(), first, faults);
    const auto write = MakeWrite(deciding, found, first);
    if (!write.ok() || *write == nullptr) {
      const bool quiet = doubts.empty() && co_await MaySkipAccept(*round, standing, *written);
      if (!quiet && !co_await Supersede(deciding, ballot, standing, attempts)) {
        co_await back_off();
        continue;
      }
      attempts->may_be_applied = false;
      if (!write.ok()) co_return write.status();
      co_return ballot.moment;
    }

    // 4. A quorum accepts it: it is decided.
    Proposal proposal = MakeProposal(deciding, ballot, standing, std::move(**write));
    attempts->may_be_applied = true;
    absl::Status no_space;
    if (!co_await Accept(deciding, ballot, proposal, &attempts->latest, &no_space)) {
      if (deciding.lock.empty() && !no_space.ok()) co_return no_space;
      if (deciding.lock.empty() && !faults.Has("doubts_forgotten"))
        doubts.push_back({ballot.moment, deciding.remember(), *std::move(found), first});
      co_await back_off();
      continue;
    }
    NoteStep(deciding.trace, "decided");
    *found = {};

    // 5. And written.
    THOLOS_CO_RETURN_IF_ERROR(co_await Write(deciding, ballot, std::move(proposal)));
    *written = ballot;
    co_return ballot.moment;
  }
  co_return Unknown(deciding, *attempts);
}

base::Task<absl::StatusOr<std::shared_ptr<PrepareRound>>> Proposer::Prepare(
    const Deciding& deciding, const Rows& rows, const replica::Ballot& ballot, Attempts* attempts) {
  std::shared_ptr<PrepareRound> round = PrepareRound::Begin(
      shard_, acceptor_, rows.plan, {deciding.place, ballot, deciding.requests, deciding.read},
      deciding.deadline);
  if (round == nullptr) co_return Stopping();
  co_await round->decided().WaitUntil(deciding.deadline);
  attempts->progress = round->progress();
  if (round->verdict() == Verdict::kEnough) {
    if (CountRows(round->granted()) < rows.copies_needed)
      co_await round->complete().WaitUntil(shard_.clock.Now() + kMoreRows);
    if (CountRows(round->granted()) >= rows.copies_needed) co_return round;
  }
  attempts->latest = std::max(attempts->latest, round->latest());
  if (AnyRefused(round->failed())) {
    co_await CatchUpWithRefusals(shard_.cluster, round->failed(), deciding.deadline);
  } else if (round->latest() == data::kNoTimestamp && attempts->doubts.empty() &&
             round->verdict() == Verdict::kImpossible && round->progress().failures() > 0 &&
             !AnyLacksTheTable(round->failed())) {
    co_return WithReasons(
        *shard_.cluster.state.Get(),
        round->progress().Error(
            deciding.serial,
            {.write = true, .write_type = std::string(WriteTypeName(WriteType::kCas))}),
        round->failed());
  }
  co_return std::shared_ptr<PrepareRound>();
}

base::Task<absl::StatusOr<bool>> Proposer::Recover(const Deciding& deciding,
                                                   const replica::Ballot& ballot,
                                                   const Standing& standing, bool is_own,
                                                   Attempts* attempts) {
  is_own |= !attempts->doubts.empty() && shard_.options.faults.Has("doubts_commit_stale_proposals");
  if (!is_own && IsStale(shard_, deciding.place.table, standing.moment)) {
    NoteStep(deciding.trace, "the open proposal is too old to be committed: repairing its rows");
    THOLOS_CO_ASSIGN_OR_RETURN(
        const bool committed,
        co_await RepairRowsOf(shard_, standing.newest.write, deciding.deadline));
    std::vector<base::Uuid> discarded = standing.newest.requests;
    for (base::Uuid& request : discarded) request = replica::DiscardedRequest(request);
    if (!committed && !discarded.empty() &&
        !shard_.options.faults.Has("discarded_counts_as_applied"))
      THOLOS_CO_RETURN_IF_ERROR(co_await NoteRequests(deciding, ballot, discarded));
    co_return co_await Supersede(deciding, ballot, standing, attempts);
  }
  if (!co_await Accept(deciding, ballot, standing.newest, &attempts->latest)) co_return false;
  Proposal late = standing.newest;
  THOLOS_CO_ASSIGN_OR_RETURN(
      late.write, WithRenewedDeletions(std::move(late.write), shard_.clock.WallSeconds()));
  THOLOS_CO_RETURN_IF_ERROR(co_await Write(deciding, ballot, std::move(late)));
  co_return true;
}

base::Task<bool> Proposer::Supersede(const Deciding& deciding, const replica::Ballot& ballot,
                                     const Standing& standing, Attempts* attempts) {
  const Proposal nothing{.settled = true, .recent = standing.newest.recent};
  if (!co_await Accept(deciding, ballot, nothing, &attempts->latest)) co_return false;
  NoteSettled(deciding, ballot, nothing.recent);
  co_return true;
}

base::Task<bool> Proposer::MaySkipAccept(PrepareRound& round, const Standing& standing,
                                         const replica::Ballot& written) {
  co_await round.complete().WaitUntil(shard_.clock.Now() + kLateAnswers);
  if (shard_.options.faults.Has("old_proposals_left")) co_return true;
  if (!round.complete().is_set()) co_return false;
  if (shard_.options.faults.Has("serial_read_unsettled")) {
    const absl::StatusOr<Standing> all = StandingOf(round.granted());
    co_return all.ok() && (!all->open() || all->moment == written.moment);
  }
  co_return NeedsNoAcceptRound(round.granted(), standing.open() ? written.moment : standing.moment);
}

// A chosen write is accepted by a quorum, and every later proposal names it or a later write.
base::Task<absl::StatusOr<bool>> Proposer::NothingChosenAfter(Deciding deciding,
                                                              data::Timestamp ballot) {
  THOLOS_CO_ASSIGN_OR_RETURN(const Rows rows, Plan(deciding));
  const auto round = InspectRound::Begin(
      shard_, acceptor_, rows.plan, {deciding.place, {data::kNoTimestamp, id_}, {}, deciding.read},
      deciding.deadline);
  if (round == nullptr) co_return Stopping();
  co_await round->decided().WaitUntil(deciding.deadline);
  if (round->verdict() != Verdict::kEnough) co_return false;
  THOLOS_CO_ASSIGN_OR_RETURN(const Standing standing, StandingOf(round->granted()));
  co_return standing.newest.last_write() <= ballot;
}

base::Task<absl::StatusOr<std::optional<data::Timestamp>>> Proposer::QuietBallot(
    Deciding deciding) {
  THOLOS_CO_ASSIGN_OR_RETURN(const Rows rows, Plan(deciding));
  if (!rows.plan.dead.empty()) co_return std::nullopt;
  const base::MonotonicTime began = shard_.clock.Now();
  const auto round = InspectRound::Begin(
      shard_, acceptor_, rows.plan, {deciding.place, {data::kNoTimestamp, id_}, {}, deciding.read},
      deciding.deadline);
  if (round == nullptr) co_return Stopping();
  co_await round->decided().WaitUntil(deciding.deadline);
  const base::MonotonicTime now = shard_.clock.Now();
  if (!co_await round->complete().WaitUntil(
          std::min<base::Deadline>(deciding.deadline, now + (now - began) + (5 * kLateAnswers))))
    co_return std::nullopt;
  const replica::PrepareAnswer& first = round->granted().front();
  if (shard_.options.faults.Has("open_taken_for_quiet")) co_return first.latest;
  const auto is_quiet = [&first](const replica::PrepareAnswer& answer) {
    return answer.latest == first.latest && (answer.latest == answer.proposed || answer.promised);
  };
  if (!std::ranges::all_of(round->granted(), is_quiet) ||
      !NeedsNoAcceptRound(round->granted(), data::kNoTimestamp))
    co_return std::nullopt;
  co_return first.latest;
}

base::Task<bool> Proposer::Accept(const Deciding& deciding, const replica::Ballot& ballot,
                                  Proposal proposal, data::Timestamp* latest,
                                  absl::Status* no_space) {
  const absl::StatusOr<Rows> rows = Plan(deciding);
  if (!rows.ok()) co_return false;
  const auto round = AcceptRound::Begin(
      shard_, acceptor_, rows->plan, {deciding.place, ballot, Encode(proposal)}, deciding.deadline);
  if (round == nullptr) co_return false;
  co_await round->decided().WaitUntil(deciding.deadline);
  *latest = std::max(*latest, round->latest());
  if (AnyRefused(round->failed()))
    co_await CatchUpWithRefusals(shard_.cluster, round->failed(), deciding.deadline);
  // Another ballot would meet the same full disks.
  const auto is_full = [](const FailedReplica& replica) { return base::IsNoSpace(replica.why); };
  if (no_space != nullptr &&
      2 * std::ranges::count_if(round->failed(), is_full) > std::ssize(rows->plan.targets)) {
    *no_space =
        WithReasons(*shard_.cluster.state.Get(),
                    round->progress().Error(
                        deciding.serial,
                        {.write = true, .write_type = std::string(WriteTypeName(WriteType::kCas))}),
                    round->failed());
  }
  if (deciding.chosen_lock != nullptr)
    deciding.chosen_lock->is_everywhere = [round] { return round->complete().is_set(); };
  if (shard_.options.faults.Has("accepted_by_one") && !round->granted().empty()) co_return true;
  co_return round->verdict() == Verdict::kEnough;
}

// What is decided reaches its replicas whatever becomes of this request: who does not answer gets a
// hint, and the next one about this partition finds the proposal open until it has.
base::Task<absl::Status> Proposer::Write(const Deciding& deciding, const replica::Ballot& ballot,
                                         Proposal proposal) {
  if (IsTransactionRecord(proposal.write)) {
    deciding.chosen_lock->recent = std::move(proposal.recent);
    co_return absl::OkStatus();
  }
  THOLOS_CO_ASSIGN_OR_RETURN(replica::Write parsed,
                             replica::Write::Parse(std::move(proposal.write)));
  const auto write = std::make_shared<const replica::Write>(std::move(parsed));
  const base::SeededBugs& faults = shard_.options.faults;
  const bool notes_last = faults.Has("request_notes_last");
  const ConsistencyLevel level =
      faults.Has("settled_unwritten") ? ConsistencyLevel::kOne : QuorumLevelOf(deciding.serial);
  if (!proposal.requests.empty() && std::ranges::all_of(proposal.requests, replica::IsBriefNote)) {
    std::vector<base::Task<absl::Status>> both;
    both.push_back(NoteRequests(deciding, ballot, proposal.requests, proposal.results));
    both.push_back(WriteAt(write, level, deciding));
    const std::vector<absl::Status> written = co_await base::WhenAll(std::move(both));
    for (const absl::Status& status : written)
      if (!status.ok()) co_return status;
  } else {
    // The notes come first, so that a request whose rows are on any replica is never applied again.
    if (!proposal.requests.empty() && !notes_last)
      THOLOS_CO_RETURN_IF_ERROR(
          co_await NoteRequests(deciding, ballot, proposal.requests, proposal.results));
    THOLOS_CO_RETURN_IF_ERROR(co_await WriteAt(write, level, deciding));
  }
  if (!proposal.requests.empty() && notes_last)
    THOLOS_CO_RETURN_IF_ERROR(co_await NoteRequests(deciding, ballot, proposal.requests));
  NoteSettled(deciding, ballot, std::move(proposal.recent));
  co_return absl::OkStatus();
}

base::Task<absl::Status> Proposer::NoteRequests(const Deciding& deciding,
                                                const replica::Ballot& ballot,
                                                const std::vector<base::Uuid>& requests,
                                                const std::vector<replica::KeptResult>& results) {
  data::Mutation notes =
      replica::MakeRequestNotes(*shard_.cluster.state.Get(), deciding.place, requests,
                                ballot.moment, shard_.clock.WallSeconds());
  replica::AddResults(deciding.place, results, ballot.moment, shard_.clock.WallSeconds(), &notes);
  return WriteAt(std::make_shared<const replica::Write>(replica::Write::Again(notes)),
                 QuorumLevelOf(deciding.serial), deciding);
}

base::Task<absl::Status> Proposer::WriteChosen(data::Mutation chosen, ConsistencyLevel serial,
                                               RequestOptions options) {
  const Deciding deciding{.place = {.table = chosen.table},
                          .serial = serial,
                          .deadline = options.deadline,
                          .trace = options.trace};
  if (chosen.update.IsEmpty()) co_return absl::OkStatus();
  if (options.forwarding != nullptr && options.forwarding->returns_writes) {
    options.forwarding->writes.push_back(std::move(chosen));
    co_return absl::OkStatus();
  }
  for (data::Partition& part :
       SplitUpdate(std::move(chosen.update), shard_.options.mutation_bytes_max)) {
    const auto write = std::make_shared<const replica::Write>(
        replica::Write::Again({chosen.table, std::move(part)}));
    const absl::Status written = co_await WriteAt(write, options.consistency, deciding);
    if (!written.ok())
      co_return IsCasTimeout(written) ? written : Unknown(deciding, Attempts(), written);
  }
  co_return absl::OkStatus();
}

base::Task<void> Proposer::Hold(Deciding deciding, uint64_t reader, absl::Duration time) {
  absl::StatusOr<Rows> rows = Plan(deciding);
  if (!rows.ok()) co_return;
  const auto round =
      HoldRound::Begin(shard_, acceptor_, std::move(rows->plan),
                       {deciding.place.table, deciding.place.key.token, reader, time},
                       shard_.clock.Now() + 2 * replica::kHoldMax);
  if (round != nullptr && time > absl::ZeroDuration())
    co_await round->decided().WaitUntil(deciding.deadline);
}

base::Task<absl::Status> Proposer::WriteAt(replica::WritePtr write, ConsistencyLevel level,
                                           const Deciding& deciding) {
  const RequestOptions options{
      .consistency = level, .deadline = deciding.deadline, .trace = deciding.trace};
  absl::StatusOr<Writer::Prepared> prepared = writer_.Prepare(write, options);
  while (!prepared.ok() && shard_.clock.Now() < deciding.deadline) {
    if (TableIsGone(deciding)) co_return prepared.status();
    co_await Pause(1, absl::Milliseconds(20), deciding.deadline);
    prepared = writer_.Prepare(write, options);
  }
  if (!prepared.ok()) co_return Unknown(deciding, Attempts(), prepared.status());
  co_return co_await writer_.SendFor(*std::move(prepared), WriteType::kCas, options);
}

void Proposer::NoteSettled(const Deciding& deciding, const replica::Ballot& ballot,
                           std::vector<data::Timestamp> recent) {
  absl::StatusOr<Rows> rows = Plan(deciding);
  if (!rows.ok()) return;
  SettledNote note{deciding.place, ballot.moment,
                   Encode(Proposal{.settled = true, .recent = std::move(recent)})};
  shard_.work.background.Spawn(
      SendSettledNote(shard_, std::move(rows->plan), std::move(note), deciding.deadline));
}

}  // namespace tholos::coordinator
