#include "coordinator/decide/proposer.h"

#include <algorithm>
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/trace.h"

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

absl::StatusOr<data::Partition> MergeRows(const data::DecoratedKey& key,
                                          const std::vector<replica::PrepareAnswer>& answers,
                                          int64_t now_seconds) {
  data::Partition found{.key = key};
  for (const replica::PrepareAnswer& answer : answers) {
    if (!answer.rows.has_value()) continue;
    if (answer.rows->more) {
      return base::InvalidRequest("a condition looks at more rows than a decision can read");
    }
    if (!answer.rows->partitions.empty()) data::MergeInto(&found, answer.rows->partitions[0]);
  }
  data::ExpirePartition(&found, now_seconds);
  return found;
}

uint32_t CountRows(const std::vector<replica::PrepareAnswer>& answers) {
  return static_cast<uint32_t>(
      std::count_if(answers.begin(), answers.end(),
                    [](const replica::PrepareAnswer& answer) { return answer.rows.has_value(); }));
}

void NoteStep(const TraceHandle& trace, std::string what) {
  if (trace != nullptr) trace->Add(std::move(what));
}

}  // namespace

std::vector<ConsistencyLevel> LevelsToWriteAt(ConsistencyLevel serial, ConsistencyLevel level,
                                              const ring::ClusterState& state) {
  const bool local = serial == ConsistencyLevel::kLocalSerial;
  const ConsistencyLevel base = local ? ConsistencyLevel::kLocalQuorum : ConsistencyLevel::kQuorum;
  const bool one_datacenter = state.datacenters().size() == 1;
  switch (level) {
    case ConsistencyLevel::kAny:
    case ConsistencyLevel::kOne:
    case ConsistencyLevel::kLocalOne:
    case ConsistencyLevel::kSerial:
    case ConsistencyLevel::kLocalSerial:
      return {base};
    case ConsistencyLevel::kQuorum:
    case ConsistencyLevel::kLocalQuorum:
      if (level == base || one_datacenter) return {base};
      return {base, level};
    case ConsistencyLevel::kEachQuorum:
    case ConsistencyLevel::kAll:
      return {level};
    case ConsistencyLevel::kTwo:
    case ConsistencyLevel::kThree:
      break;
  }
  return {base, level};
}

absl::StatusOr<Proposer::Rows> Proposer::Plan(const Deciding& deciding) {
  const ring::ClusterState& state = *shard_.cluster.state.Get();
  THOLOS_ASSIGN_OR_RETURN(const std::string keyspace, KeyspaceOf(state, deciding.place.table));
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
  shard_.time.source.Observe(after);
  data::Timestamp moment = data::kNoTimestamp;
  for (size_t i = 0; i < deciding.timestamps; ++i) moment = shard_.time.source.Next();
  // A clock so far ahead that nobody follows it does not keep others from deciding.
  after = std::max(after, last_moment_);
  if (moment <= after) moment = after + static_cast<data::Timestamp>(deciding.timestamps);
  last_moment_ = moment;
  if (shard_.options.faults.ballots_repeated) moment -= moment % 100'000;
  if (!shard_.time.ceiling.Covers(moment))
    THOLOS_CO_RETURN_IF_ERROR(co_await writer_.Cover(moment, deciding.deadline));
  co_return replica::Ballot{moment, id_};
}

base::Task<void> Proposer::Pause(int lost, absl::Duration round, base::Deadline deadline) {
  const absl::Duration most =
      std::max(kPauseMin, round) * (int64_t{1} << std::min(lost, kDoublingsMax));
  const base::MonotonicTime until = shard_.clock.Now() + most * (0.25 + 0.75 * random_.Unit());
  co_await base::SleepFor(std::min<base::Deadline>(until, deadline) - shard_.clock.Now());
}

absl::Status Proposer::Unknown(const Deciding& deciding, const Progress& progress, int lost) const {
  return base::MakeRequestError(
      {.kind = base::RequestErrorKind::kTimeout,
       .write = true,
       .consistency = std::string(ConsistencyName(deciding.serial)),
       .required = progress.required(),
       .received = progress.answered(),
       .write_type = std::string(WriteTypeName(WriteType::kCas)),
       .contentions = static_cast<uint32_t>(lost)},
      base::StrCat("the decision was not reached in time, or its outcome is not known: ",
                   progress.answered(), " of ", progress.required(), " replicas answered, ", lost,
                   lost == 1 ? " ballot was lost" : " ballots were lost"));
}

base::Task<absl::Status> Proposer::Decide(Deciding deciding, replica::Ballot* written) {
  const Faults& faults = shard_.options.faults;
  std::vector<Doubt> doubts;
  data::Timestamp latest = data::kNoTimestamp;
  Progress progress({1});
  int lost = 0;
  absl::Duration took;                           // by the last round
  data::Timestamp settled = data::kNoTimestamp;  // known before the round began
  while (shard_.clock.Now() < deciding.deadline) {
    // 1. A promise of a quorum, and what is there.
    absl::StatusOr<Rows> rows = Plan(deciding);
    if (!rows.ok() && doubts.empty()) co_return rows.status();
    if (!rows.ok()) {
      co_await Pause(++lost, took, deciding.deadline);
      continue;
    }
    THOLOS_CO_ASSIGN_OR_RETURN(const replica::Ballot ballot, co_await NextBallot(deciding, latest));
    const base::MonotonicTime began = shard_.clock.Now();
    const auto round = PrepareRound::Begin(
        shard_, acceptor_, rows->plan, {deciding.place, ballot, deciding.requests, deciding.read},
        deciding.deadline);
    if (round == nullptr) co_return doubts.empty() ? Stopping() : Unknown(deciding, progress, lost);
    co_await round->decided().WaitUntil(deciding.deadline);
    progress = round->progress();
    took = shard_.clock.Now() - began;
    if (round->verdict() == Verdict::kEnough && CountRows(round->granted()) < rows->copies_needed)
      co_await round->complete().WaitUntil(shard_.clock.Now() + kMoreRows);
    if (round->verdict() != Verdict::kEnough || CountRows(round->granted()) < rows->copies_needed) {
      latest = std::max(latest, round->latest());
      if (AnyRefused(round->failed())) {
        co_await CatchUpWithRefusals(shard_.cluster, round->failed(), deciding.deadline);
      } else if (round->latest() == data::kNoTimestamp && doubts.empty() &&
                 round->verdict() == Verdict::kImpossible && round->progress().failures() > 0) {
        co_return WithReasons(
            *shard_.cluster.state.Get(),
            round->progress().Error(
                deciding.serial,
                {.write = true, .write_type = std::string(WriteTypeName(WriteType::kCas))}),
            round->failed());
      }
      co_await Pause(++lost, took, deciding.deadline);
      continue;
    }
    absl::StatusOr<Standing> standing = StandingOf(round->granted(), ballot.moment);
    if (!standing.ok()) co_return standing.status();
    NoteStep(deciding.trace,
             base::StrCat("promised ", ballot.moment, "; ",
                          standing->open() ? "an open proposal is there" : "nothing is open"));

    // 2. What is open is finished, and what was in doubt is known by now.
    const auto mine = std::find_if(doubts.begin(), doubts.end(), [&](const Doubt& doubt) {
      return standing->newest.Names(doubt.moment);
    });
    const bool truncated = truncations_.Covers(deciding.place.table, standing->moment);
    if (standing->open() && standing->moment != written->moment && !truncated &&
        !faults.open_ignored) {
      if (!co_await Accept(deciding, ballot, standing->newest, &latest)) {
        co_await Pause(++lost, took, deciding.deadline);
        continue;
      }
      const absl::Status finished = co_await Write(
          deciding, ballot, standing->newest,
          mine != doubts.end() ? deciding.levels
                               : LevelsToWriteAt(deciding.serial, ConsistencyLevel::kAny,
                                                 *shard_.cluster.state.Get()));
      if (!finished.ok()) co_return Unknown(deciding, progress, lost);
      *written = ballot;
      if (mine == doubts.end()) continue;
    }
    if (mine != doubts.end()) {
      deciding.confirm(mine->number, mine->found, mine->first);
      co_return absl::OkStatus();
    }

    if (std::any_of(doubts.begin(), doubts.end(), [&](const Doubt& doubt) {
          return standing->newest.MayHaveForgotten(doubt.moment);
        })) {
      co_return Unknown(deciding, progress, lost);
    }
    if (!standing->known_to_all && standing->moment != written->moment &&
        standing->moment > settled) {
      settled = standing->moment;
      continue;
    }

    // 3. The decision.
    if (!deciding.requests.empty()) {
      std::vector<base::Uuid> before;
      for (const replica::PrepareAnswer& answer : round->granted())
        before.insert(before.end(), answer.applied.begin(), answer.applied.end());
      deciding.repeated(std::move(before));
    }
    absl::StatusOr<data::Partition> found =
        MergeRows(deciding.place.key, round->granted(), deciding.read.now_seconds);
    const data::Timestamp first =
        ballot.moment - static_cast<data::Timestamp>(deciding.timestamps) + 1;
    const absl::StatusOr<std::optional<data::Mutation>> made =
        found.ok() ? deciding.decide(*found, first)
                   : absl::StatusOr<std::optional<data::Mutation>>(found.status());
    std::shared_ptr<const replica::Write> write;
    absl::Status refused = made.status();
    if (made.ok() && made->has_value()) {
      auto checked = replica::Write::Of(**made, shard_.options.mutation_bytes_max);
      refused = checked.status();
      if (checked.ok()) write = std::make_shared<const replica::Write>(*std::move(checked));
    }
    if (write == nullptr) {
      if (doubts.empty()) {
        if (!refused.ok()) co_return refused;
        co_await round->complete().WaitUntil(shard_.clock.Now() + kLateAnswers);
        if (faults.old_proposals_left) co_return absl::OkStatus();
        if (round->complete().is_set()) {
          const auto all = StandingOf(round->granted(), ballot.moment);
          if (all.ok() && (!all->open() || all->moment == written->moment)) co_return refused;
        }
      }
      const Proposal nothing{.settled = true, .recent = standing->newest.recent};
      if (co_await Accept(deciding, ballot, nothing, &latest)) co_return refused;
      co_await Pause(++lost, took, deciding.deadline);
      continue;
    }

    // 4. A quorum accepts it: it is decided.
    Proposal proposal{.recent = RecentWith(ballot.moment, standing->newest), .write = write->body};
    if (!deciding.requests.empty()) proposal.requests = deciding.applied();
    if (!co_await Accept(deciding, ballot, proposal, &latest)) {
      if (!faults.doubts_forgotten)
        doubts.push_back({ballot.moment, deciding.remember(), *std::move(found), first});
      co_await Pause(++lost, took, deciding.deadline);
      continue;
    }
    NoteStep(deciding.trace, "decided");

    // 5. And written.
    const absl::Status done =
        co_await Write(deciding, ballot, std::move(proposal), deciding.levels);
    if (done.ok()) *written = ballot;
    co_return done;
  }
  co_return Unknown(deciding, progress, lost);
}

base::Task<bool> Proposer::Accept(const Deciding& deciding, const replica::Ballot& ballot,
                                  Proposal proposal, data::Timestamp* latest) {
  const absl::StatusOr<Rows> rows = Plan(deciding);
  if (!rows.ok()) co_return false;
  const auto round = AcceptRound::Begin(
      shard_, acceptor_, rows->plan, {deciding.place, ballot, Encode(proposal)}, deciding.deadline);
  if (round == nullptr) co_return false;
  co_await round->decided().WaitUntil(deciding.deadline);
  *latest = std::max(*latest, round->latest());
  if (AnyRefused(round->failed()))
    co_await CatchUpWithRefusals(shard_.cluster, round->failed(), deciding.deadline);
  if (shard_.options.faults.accepted_by_one && !round->granted().empty()) co_return true;
  co_return round->verdict() == Verdict::kEnough;
}

// What is decided reaches its replicas whatever becomes of this request: who does not answer gets a
// hint, and the next one about this partition finds the proposal open until it has.
base::Task<absl::Status> Proposer::Write(const Deciding& deciding, const replica::Ballot& ballot,
                                         Proposal proposal, std::vector<ConsistencyLevel> levels) {
  THOLOS_CO_ASSIGN_OR_RETURN(replica::Write parsed,
                             replica::Write::Parse(std::move(proposal.write)));
  const auto write = std::make_shared<const replica::Write>(std::move(parsed));
  if (shard_.options.faults.settled_unwritten) levels = {ConsistencyLevel::kOne};
  if (!proposal.requests.empty()) {
    // First: who finds it settled has to find them.
    const data::Mutation applied = replica::MakeApplied(deciding.place, proposal.requests,
                                                        ballot.moment, shard_.clock.WallSeconds());
    THOLOS_CO_RETURN_IF_ERROR(co_await WriteAt(
        std::make_shared<const replica::Write>(replica::Write::Again(applied)),
        LevelsToWriteAt(deciding.serial, ConsistencyLevel::kAny, *shard_.cluster.state.Get())[0],
        deciding));
  }
  for (const ConsistencyLevel level : levels)
    THOLOS_CO_RETURN_IF_ERROR(co_await WriteAt(write, level, deciding));
  proposal.settled = true;
  proposal.requests.clear();
  proposal.write.clear();
  const data::Mutation note = replica::MakeProposal(deciding.place, ballot.moment, Encode(proposal),
                                                    shard_.clock.WallSeconds());
  shard_.work.background.Spawn(NoteSettled(
      std::make_shared<const replica::Write>(replica::Write::Again(note)), deciding.deadline));
  co_return absl::OkStatus();
}

base::Task<absl::Status> Proposer::WriteAt(replica::WritePtr write, ConsistencyLevel level,
                                           const Deciding& deciding) {
  const RequestOptions options{
      .consistency = level, .deadline = deciding.deadline, .trace = deciding.trace};
  absl::StatusOr<Writer::Prepared> prepared = writer_.Prepare(write, options);
  while (!prepared.ok() && shard_.clock.Now() < deciding.deadline) {
    co_await Pause(1, absl::Milliseconds(20), deciding.deadline);
    prepared = writer_.Prepare(write, options);
  }
  if (!prepared.ok()) co_return Unknown(deciding, Progress({1}), 0);
  co_return co_await writer_.Send(*std::move(prepared), WriteType::kCas, options);
}

base::Task<void> Proposer::NoteSettled(replica::WritePtr note, base::Deadline deadline) {
  const RequestOptions options{.consistency = ConsistencyLevel::kOne, .deadline = deadline};
  auto prepared = writer_.Prepare(std::move(note), options);
  if (prepared.ok()) (void)co_await writer_.Send(*std::move(prepared), WriteType::kSimple, options);
}

}  // namespace tholos::coordinator
