#include "coordinator/transaction/resolver.h"

#include <algorithm>
#include <memory>

#include "base/async/when_all.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "coordinator/decide/common.h"

namespace tholos::coordinator {
namespace {

// A record that is older than its lease by this much, by the wall clock, is not waited for.
constexpr absl::Duration kLeaseClockSlack = absl::Seconds(1);
constexpr int kPollsBeforeAnchor = 3;
constexpr absl::Duration kResolverRetry = absl::Milliseconds(20);

bool IsAbout(const SettledNote& note, const replica::DecisionPlace& place) {
  return note.place.table == place.table && note.place.key == place.key;
}

}  // namespace

bool Resolver::Exists(const data::TableId& table) const {
  return shard_.cluster.state.Get()->schema().FindTable(table) != nullptr;
}

// Its ballots count as a reader's, because a SERIAL read that holds writers back may be waiting for these rounds.
Deciding Resolver::About(const replica::DecisionPlace& place) const {
  return {.place = place,
          .read = ReadNothing(place.decisions, place.key, shard_.clock.WallSeconds()),
          .deadline = deadline_,
          .outlives_table = true};
}

// Unlike a prepare round, it writes nothing and does not disturb the holder. Without a quorum it reports nothing open.
base::Task<absl::StatusOr<Standing>> Resolver::Inspect(const Deciding& deciding) {
  THOLOS_CO_ASSIGN_OR_RETURN(Proposer::Rows rows, proposer_.Plan(deciding));
  replica::PrepareMessage message{deciding.place, {}, {}, About(deciding.place).read};
  const auto round = InspectRound::Begin(shard_, proposer_.acceptor_, std::move(rows.plan),
                                         std::move(message), deadline_);
  if (round == nullptr) co_return Stopping();
  co_await round->decided().WaitUntil(deadline_);
  co_return round->verdict() == Verdict::kEnough ? StandingOf(round->granted()) : Standing();
}

// A ballot on the anchor would accept another transaction's lock anew, and its release would then miss it. So such a lock is waited out.
base::Task<Resolver::AtAnchor> Resolver::LookAtAnchor(const TransactionRecord& record,
                                                      const Deciding& deciding) {
  const replica::DecisionPlace& anchor = record.anchors.front();
  if (anchor.table == deciding.place.table && anchor.key == deciding.place.key)
    co_return AtAnchor::kUnclear;
  const absl::StatusOr<Standing> seen = co_await Inspect(About(anchor));
  if (!seen.ok() || seen->moment == data::kNoTimestamp || seen->moment < record.timestamp)
    co_return AtAnchor::kUnclear;
  const auto there = RecordOf(seen->newest).value_or(record);
  if (!there.has_value() || (there->id != record.id && there->is_commit()))
    co_return AtAnchor::kSeemsGone;
  const auto held = std::ranges::find_if(deciding.held, [&anchor](const auto& lock) {
    return lock.first.table == anchor.table && lock.first.key == anchor.key;
  });
  if (there->id != deciding.transaction || held == deciding.held.end() ||
      held->second <= record.timestamp || record.anchors.size() > 1)
    co_return AtAnchor::kUnclear;
  latest_ = std::max(latest_, held->second);
  co_return AtAnchor::kReplaced;
}

base::Task<absl::StatusOr<bool>> Resolver::Pass(const Deciding& deciding, const Standing& standing,
                                                Proposer::Attempts* attempts) {
  THOLOS_CO_ASSIGN_OR_RETURN(std::optional<TransactionRecord> record, RecordOf(standing.newest));
  // Finish clears the deciding anchor. A record there is new: its coordinator was still trying to get that lock.
  const auto anchor = std::ranges::find_if(
      record->anchors, [this](const auto& each) { return Exists(each.decisions); });
  const base::SeededBugs& faults = shard_.options.faults;
  const bool at_anchor = anchor != record->anchors.end() && anchor->table == deciding.place.table &&
                         anchor->key == deciding.place.key && !faults.Has("lock_forgotten") &&
                         !faults.Has("relocked_anchor_passed");
  if (record->id == deciding.transaction ||
      (record->id == attempts->holder && attempts->holder_finished && !at_anchor))
    co_return true;
  if (proposer_.GivesWay(deciding) && !attempts->may_be_applied) co_return Forwarding::Redirect();
  if (deciding.on_conflict != nullptr) {
    deciding.on_conflict();
    if (!attempts->may_be_applied)
      co_return absl::AbortedError("another transaction holds the partition");
  }
  data::Timestamp proposed = standing.newest.last_write();
  absl::Duration round;
  for (int polls = 0; record.has_value() && record->id != deciding.transaction && HasTime();
       ++polls) {
    if (std::exchange(attempts->holder, record->id) != record->id) {
      attempts->lease_end =
          shard_.clock.Now() + std::min(record->lease, (deadline_ - shard_.clock.Now()) / 2);
      attempts->holder_finished = false;
    }
    const absl::Duration age =
        absl::Microseconds(PresentTime(shard_.time)) - absl::Microseconds(proposed);
    // A group that has lost its coordinator leaves many locks, and only its anchor's is worth a lease.
    AtAnchor at = AtAnchor::kUnclear;
    if (polls >= kPollsBeforeAnchor) at = co_await LookAtAnchor(*record, deciding);
    if (at != AtAnchor::kUnclear || shard_.clock.Now() >= attempts->lease_end ||
        age > record->lease + kLeaseClockSlack) {
      if (at != AtAnchor::kReplaced && !faults.Has("lock_forgotten"))
        THOLOS_CO_RETURN_IF_ERROR(co_await Finish(*record));
      co_await Release(record->id);
      attempts->holder_finished = true;
      attempts->latest = std::max(attempts->latest, latest_);
      break;
    }
    co_await proposer_.Pause(std::min(polls, 2), round, std::min(deadline_, attempts->lease_end));
    const base::MonotonicTime began = shard_.clock.Now();
    THOLOS_CO_ASSIGN_OR_RETURN(const Standing seen, co_await Inspect(deciding));
    round = shard_.clock.Now() - began;
    proposed = seen.newest.last_write();
    THOLOS_CO_ASSIGN_OR_RETURN(record, RecordOf(seen.newest));
  }
  co_return false;
}

base::Task<absl::Status> Resolver::Finish(TransactionRecord record) {
  // A table that this node does not know yet would be taken for a dropped one.
  while (shard_.cluster.state.Get()->epoch() < record.epoch) {
    if (!HasTime())
      co_return OutcomeUnknown(
          ConsistencyLevel::kSerial,
          "a transaction holds the partition, and this node does not have its schema yet");
    co_await base::SleepFor(kResolverRetry);
  }
  helps_ = true;
  if (!shard_.options.faults.Has("late_anchor_not_fenced"))
    latest_ = std::max(latest_, record.timestamp);
  for (size_t i = 0; i < record.anchors.size(); ++i) {
    THOLOS_CO_ASSIGN_OR_RETURN(const auto outcome, co_await ConcludeFrom(record, i, Aim::kAbort));
    // A dropped anchor may have chosen the commit, which a further DROP would let reach a later one.
    if (outcome == Outcome::kWritten || Exists(record.anchors[0].decisions)) break;
  }
  in_doubt_ = false;
  co_return absl::OkStatus();
}

base::Task<absl::StatusOr<bool>> Resolver::Commit(const TransactionRecord& record) {
  if (!record.is_commit()) {
    for (size_t i = 0;
         i < record.anchors.size() && !shard_.options.faults.Has("locks_not_confirmed"); ++i) {
      THOLOS_CO_ASSIGN_OR_RETURN(const Outcome outcome,
                                 co_await Conclude(record, i, Aim::kConfirm));
      if (outcome != Outcome::kHeld) co_return false;
    }
    co_return true;
  }
  const absl::StatusOr<Outcome> outcome = co_await Conclude(record, 0, Aim::kCommit);
  if (!outcome.ok() && !in_doubt_) co_return outcome.status();
  in_doubt_ = !outcome.ok() && !shard_.options.faults.Has("unlocked_in_doubt");
  if (outcome.ok() && *outcome != Outcome::kUncertain) co_return *outcome == Outcome::kWritten;
  co_return OutcomeUnknown(ConsistencyLevel::kSerial,
                           "the outcome of the transaction is not known: " +
                               (outcome.ok() ? "another node has finished it"
                                             : std::string(outcome.status().message())));
}

Resolver::Step Resolver::ConcludeFrom(const TransactionRecord& record, size_t first, Aim aim) {
  for (size_t i = first; i < record.anchors.size(); ++i) {
    const absl::StatusOr<Outcome> outcome = co_await Conclude(record, i, aim);
    if (outcome.ok()) co_return *outcome;
    if (Exists(record.anchors[i].decisions)) co_return outcome.status();
  }
  co_return std::nullopt;
}

base::Task<absl::StatusOr<Resolver::Outcome>> Resolver::Conclude(const TransactionRecord& record,
                                                                 size_t anchor, Aim aim) {
  Ballots run{record, anchor, aim, About(record.anchors[anchor])};
  run.attempts.latest = latest_;
  // A commit may follow the lock on some acceptors, even if it is never chosen.
  for (SettledNote& note : notes_)
    if (aim == Aim::kCommit && IsAbout(note, run.deciding.place)) note.lock_is_everywhere = nullptr;
  if (aim == Aim::kCommit && !helps_ && record.anchors.size() == 1 && HasTime()) {
    THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<Outcome> outcome,
                               co_await CommitWithoutPrepare(&run));
    if (outcome.has_value()) co_return *outcome;
  }
  while (HasTime()) {
    const base::MonotonicTime began = shard_.clock.Now();
    THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<Outcome> outcome, co_await RunBallot(&run));
    if (outcome.has_value()) co_return *outcome;
    // The first loss is mostly to a waiter, which then only polls.
    if (run.attempts.lost++ > 0)
      co_await proposer_.Pause(run.attempts.lost - 2, shard_.clock.Now() - began, deadline_);
  }
  co_return proposer_.Unknown(run.deciding, run.attempts);
}

// No ballot lies between the chosen lock's and the next, so a prepare round could only find that lock. If another proposer gets a
// quorum's promise for the same ballot, that quorum refuses the commit, and an abort supersedes it as a settled proposal does.
Resolver::Step Resolver::CommitWithoutPrepare(Ballots* run) {
  const replica::DecisionPlace& place = run->deciding.place;
  THOLOS_CO_RETURN_IF_ERROR(proposer_.Plan(run->deciding).status());
  const auto lock = std::ranges::find_if(
      notes_, [&place](const SettledNote& note) { return IsAbout(note, place); });
  THOLOS_CHECK(lock != notes_.end());
  THOLOS_CO_ASSIGN_OR_RETURN(const Proposal locked, DecodeProposal(lock->proposal));
  replica::Ballot ballot{lock->ballot + 1, run->record.id};
  if (shard_.options.faults.Has("commit_skips_ballots"))
    ballot.moment = std::max(ballot.moment, PresentTime(shard_.time));
  in_doubt_ = true;
  latest_ = run->attempts.latest = std::max(latest_, ballot.moment);
  run->proposed.push_back(ballot.moment);
  Proposal proposal{.recent = RecentWith(ballot.moment, locked), .write = Encode(run->record)};
  co_return co_await ChooseCommit(run, ballot, std::move(proposal), run->record);
}

Resolver::Step Resolver::RunBallot(Ballots* run) {
  const Deciding& deciding = run->deciding;
  THOLOS_CO_ASSIGN_OR_RETURN(const Proposer::Rows rows, proposer_.Plan(deciding));
  THOLOS_CO_ASSIGN_OR_RETURN(const replica::Ballot ballot,
                             co_await proposer_.NextBallot(deciding, run->attempts.latest));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto round,
                             co_await proposer_.Prepare(deciding, rows, ballot, &run->attempts));
  if (round == nullptr) co_return std::nullopt;
  latest_ = std::max(latest_, ballot.moment);
  THOLOS_CO_ASSIGN_OR_RETURN(const Standing standing, StandingOf(round->granted()));
  THOLOS_CO_ASSIGN_OR_RETURN(const auto found, RecordOf(standing.newest));
  const bool is_there = found.has_value() && found->id == run->record.id;
  if (run->aim == Aim::kConfirm) co_return is_there ? Outcome::kHeld : Outcome::kGone;
  if (is_there && found->is_commit())
    co_return co_await ChooseCommit(run, ballot, standing.newest, *found);
  if (run->aim == Aim::kCommit && (is_there || shard_.options.faults.Has("commit_without_lock"))) {
    in_doubt_ = true;
    run->proposed.push_back(ballot.moment);
    Proposal proposal{.recent = RecentWith(ballot.moment, standing.newest),
                      .write = Encode(run->record)};
    co_return co_await ChooseCommit(run, ballot, std::move(proposal), run->record);
  }
  if (!is_there) co_return co_await ConfirmGone(run, ballot, standing);
  if (!co_await proposer_.Supersede(deciding, ballot, standing, &run->attempts))
    co_return std::nullopt;
  co_return Outcome::kGone;
}

// Every anchor has the commit before the first write is sent, so it survives the DROP of any keyspace.
Resolver::Step Resolver::ChooseCommit(Ballots* run, replica::Ballot ballot, Proposal proposal,
                                      const TransactionRecord& commit) {
  std::vector<data::Timestamp> recent = proposal.recent;
  latest_ = std::max(latest_, commit.timestamp);
  if (!co_await proposer_.Accept(run->deciding, ballot, std::move(proposal), &run->attempts.latest))
    co_return std::nullopt;
  THOLOS_CO_ASSIGN_OR_RETURN(const std::optional<Outcome> next,
                             co_await ConcludeFrom(commit, run->anchor + 1, Aim::kCommit));
  if (!next.has_value()) {
    std::vector<base::Task<absl::Status>> writes;
    writes.reserve(commit.writes.size());
    for (const std::string& write : commit.writes) writes.push_back(Apply(write));
    if (helps_ && shard_.options.faults.Has("commit_half_applied")) writes.pop_back();
    const std::vector<absl::Status> written = co_await base::WhenAll(std::move(writes));
    for (const absl::Status& status : written)
      if (!status.ok()) co_return status;
  }
  AddLock(run->deciding.place, ballot.moment, {std::move(recent)});
  co_return next.value_or(Outcome::kWritten) == Outcome::kWritten ? Outcome::kWritten
                                                                  : Outcome::kUncertain;
}

// What has replaced the record may be on a minority, so it must be chosen first. Another transaction's commit needs no
// round, because its lock was chosen.
Resolver::Step Resolver::ConfirmGone(Ballots* run, replica::Ballot ballot,
                                     const Standing& standing) {
  const Deciding& deciding = run->deciding;
  const Proposal& newest = standing.newest;
  // With several anchors, a later one may have aborted after a DROP KEYSPACE.
  if (std::ranges::any_of(run->proposed, std::bind_front(&Proposal::Names, &newest)))
    co_return run->anchor + 1 == run->record.anchors.size() ? Outcome::kWritten
                                                            : Outcome::kUncertain;
  THOLOS_CO_ASSIGN_OR_RETURN(const auto other, RecordOf(newest));
  bool chosen = true;
  if (other.has_value()) {
    if (!other->is_commit())
      chosen = co_await proposer_.Accept(deciding, ballot, newest, &run->attempts.latest);
  } else if (standing.open() && Exists(deciding.place.table)) {
    const absl::StatusOr<bool> recovered =
        co_await proposer_.Recover(deciding, ballot, standing, /*is_own=*/false, &run->attempts);
    if (!recovered.ok() && Exists(deciding.place.table)) co_return recovered.status();
    chosen = recovered.value_or(false);
  } else {
    chosen = co_await proposer_.Supersede(deciding, ballot, standing, &run->attempts);
  }
  if (!chosen) co_return std::nullopt;
  co_return std::ranges::any_of(run->proposed,
                                std::bind_front(&Proposal::MayHaveForgotten, &newest))
      ? Outcome::kUncertain
      : Outcome::kGone;
}

// A write to a table that was dropped or truncated counts as made just before that.
base::Task<absl::Status> Resolver::Apply(std::string body) {
  if (helps_) {
    THOLOS_CO_ASSIGN_OR_RETURN(body,
                               WithRenewedDeletions(std::move(body), shard_.clock.WallSeconds()));
  }
  THOLOS_CO_ASSIGN_OR_RETURN(replica::Write parsed, replica::Write::Parse(std::move(body)));
  const auto write = std::make_shared<const replica::Write>(std::move(parsed));
  const Deciding about{.place = {.table = write->table}, .deadline = deadline_};
  const absl::Status status = co_await proposer_.WriteAt(write, ConsistencyLevel::kQuorum, about);
  co_return Exists(write->table) ? status : absl::OkStatus();
}

void Resolver::AddLock(const replica::DecisionPlace& place, data::Timestamp ballot,
                       ChosenLock lock) {
  latest_ = std::max(latest_, ballot);
  std::erase_if(notes_, [&](const SettledNote& note) { return IsAbout(note, place); });
  notes_.push_back({.place = place,
                    .ballot = ballot,
                    .proposal = Encode(Proposal{.settled = true, .recent = std::move(lock.recent)}),
                    .lock_is_everywhere = std::move(lock.is_everywhere)});
}

std::vector<std::pair<replica::DecisionPlace, data::Timestamp>> Resolver::held() const {
  std::vector<std::pair<replica::DecisionPlace, data::Timestamp>> locks;
  locks.reserve(notes_.size());
  for (const SettledNote& note : notes_) locks.emplace_back(note.place, note.ballot);
  return locks;
}

base::Task<bool> Resolver::Release(base::Uuid id) {
  THOLOS_CHECK(!in_doubt_);
  struct Tally {
    size_t waiting = 0;
    bool all = true;
    base::Event done;
  };
  const auto tally = std::make_shared<Tally>();
  for (SettledNote& note : std::exchange(notes_, {})) {
    absl::StatusOr<Proposer::Rows> rows = proposer_.Plan(About(note.place));
    if (!shard_.options.faults.Has("commit_time_not_promised")) note.promise = {latest_, id};
    note.on_quorum = [tally](bool stored) {
      tally->all &= stored;
      if (--tally->waiting == 0) tally->done.Set();
    };
    if (rows.ok() && shard_.work.background.Spawn(SendSettledNote(shard_, std::move(rows->plan),
                                                                  std::move(note), deadline_))) {
      ++tally->waiting;
    } else {
      tally->all = false;
    }
  }
  if (tally->waiting > 0) co_await tally->done.WaitUntil(deadline_);
  co_return tally->waiting == 0 && tally->all;
}

}  // namespace tholos::coordinator
