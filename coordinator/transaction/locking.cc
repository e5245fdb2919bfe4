// How an attempt gets its locks: all at once, or one after the other where transactions have lately conflicted.
//
// A lock that is sent together with the anchor's can be found before the anchor has one. The finder takes the transaction for over,
// so the anchor's lock must not arrive afterwards. The other locks therefore name its ballot, the finder uses a higher one, and the
// attempt gives way if the anchor needs a second ballot. It also gives way at a conflict, because waiting out of order could deadlock.
#include <algorithm>

#include "base/async/when_all.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/decide/common.h"
#include "coordinator/decide/resend.h"
#include "coordinator/transaction/attempt.h"

namespace tholos::coordinator {
namespace {

// The ballots for one lock. They can outlast their request, because a stalled disk of this node knows no deadline.
struct LockRound {
  Deciding deciding;
  ReadMemory::Room room;
  base::Event done;
  absl::StatusOr<data::Timestamp> ballot = absl::DeadlineExceededError("");
  data::Partition found;
  base::MonotonicTime proposed;
  std::vector<data::Timestamp> recent;
  uint64_t needed = 0;
  std::vector<base::Uuid> noted;
};

base::Task<void> RunLockRound(Proposer& proposer, const base::Clock& clock,
                              std::shared_ptr<LockRound> round) {
  Deciding& deciding = round->deciding;
  deciding.needed = &round->needed;
  deciding.lock_names = &round->recent;
  deciding.decide = [&](const data::Partition& found, data::Timestamp) {
    round->found = found;
    round->proposed = clock.Now();
    return std::optional<data::Mutation>();
  };
  deciding.repeated = [&](const std::vector<base::Uuid>& before) {
    round->noted.insert(round->noted.end(), before.begin(), before.end());
  };
  replica::Ballot written;
  round->ballot = co_await proposer.Decide(deciding, &written);
  round->done.Set();
}

}  // namespace

// The rounds share it, and can outlast their attempt.
struct Transactor::AtOnce {
  void GiveWay() {
    gives_way = true;
    decided.Set();
  }

  size_t missing = 0;
  data::Timestamp anchor_ballot = data::kNoTimestamp;
  bool gives_way = false;
  base::Event anchor_begun;
  base::Event decided;  // All locks are held, or the attempt gives way.
};

base::Task<absl::Status> Transactor::LockAll(const Transaction& transaction, SharedReads& shared,
                                             Attempt& attempt) {
  THOLOS_CO_RETURN_IF_ERROR(co_await TakeTurns(attempt));
  // This can wait for the locks of others, so it comes before the attempt has any.
  if (attempt.lock_order.size() < attempt.places.size()) {
    const absl::Status read = co_await shared.Read(attempt.places, &attempt.found);
    if (absl::IsDeadlineExceeded(read) && transaction.may_write)
      co_return OutcomeUnknown(ConsistencyLevel::kSerial,
                               "the transaction timed out while it read, and was not applied");
    if (!read.ok()) co_return read;
    attempt.not_before = shared.not_before();
    attempt.read_bytes = shared.bytes();
    THOLOS_CO_RETURN_IF_ERROR(Charge(1 + attempt.read_bytes, attempt));
  }
  if (MayLockAtOnce(attempt)) co_return co_await LockAtOnce(transaction, attempt);
  for (const size_t partition : attempt.lock_order) {
    THOLOS_CO_RETURN_IF_ERROR(co_await Lock(transaction, partition, attempt, nullptr));
    // The anchor is locked first. A guard that came before the lock would take the transaction for over.
    Guard(transaction, attempt);
  }
  co_return absl::OkStatus();
}

void Transactor::Guard(const Transaction& transaction, Attempt& attempt) {
  if (transaction.may_write && attempt.guarded == nullptr)
    attempt.guarded =
        batches_.Guard({attempt.record.id, shard_.clock.WallMicros(), {Encode(attempt.record)}},
                       attempt.options.deadline);
}

bool Transactor::MayLockAtOnce(const Attempt& attempt) {
  const base::MonotonicTime now = shard_.clock.Now();
  return !attempt.in_order && attempt.lock_order.size() > 1 && attempt.record.anchors.size() == 1 &&

         std::ranges::none_of(attempt.lock_order, [&](size_t i) {
           return contended_.Has(attempt.places[i].key.token, now);
         });
}

base::Task<absl::Status> Transactor::LockAtOnce(const Transaction& transaction, Attempt& attempt) {
  const auto all = std::make_shared<AtOnce>();
  all->missing = attempt.lock_order.size();
  std::vector<base::Task<absl::Status>> locks;
  locks.reserve(all->missing);
  for (const size_t partition : attempt.lock_order)
    locks.push_back(LockOrGiveWay(transaction, partition, attempt, all));
  const std::vector<absl::Status> locked = co_await base::WhenAll(std::move(locks));
  attempt.gave_way = all->gives_way;
  for (const absl::Status& status : locked)
    if (!status.ok() && !absl::IsAborted(status)) co_return status;
  co_return absl::OkStatus();
}

base::Task<absl::Status> Transactor::LockOrGiveWay(const Transaction& transaction, size_t partition,
                                                   Attempt& attempt, std::shared_ptr<AtOnce> all) {
  if (partition != attempt.lock_order.front()) {
    co_await all->anchor_begun.Wait();
    if (all->gives_way) co_return absl::OkStatus();
    attempt.record.timestamp = all->anchor_ballot;
    Guard(transaction, attempt);
  }
  const absl::Status locked = co_await Lock(transaction, partition, attempt, all);
  if (!locked.ok()) all->GiveWay();
  all->anchor_begun.Set();
  if (--all->missing == 0) all->decided.Set();
  co_await all->decided.Wait();
  // Another round of this attempt may be waiting for a transaction that needs this lock. If the release fails, the lease ends it.
  if (all->gives_way && locked.ok()) co_await attempt.resolver.Release(attempt.record.id);
  co_return locked;
}

void Transactor::ReportTo(const std::shared_ptr<AtOnce>& all, bool is_anchor, Deciding* deciding) {
  deciding->on_conflict = [this, all, token = deciding->place.key.token] {
    contended_.Add(token, shard_.clock.Now());
    all->GiveWay();
  };
  if (!is_anchor) return;
  deciding->on_ballot = [this, all](data::Timestamp ballot) {
    if (!all->anchor_begun.is_set()) {
      all->anchor_ballot = ballot;
      all->anchor_begun.Set();
    } else if (!shard_.options.faults.Has("second_anchor_ballot_kept")) {
      all->GiveWay();
    }
  };
}

// It waits for half of its time at most. Under overload, each would otherwise begin just before its deadline, and none would end.
base::Task<absl::Status> Transactor::TakeTurns(Attempt& attempt) {
  const base::MonotonicTime now = shard_.clock.Now();
  for (; attempt.turns < attempt.lock_order.size(); ++attempt.turns) {
    if (!co_await turns_.Take(attempt.places[attempt.lock_order[attempt.turns]],
                              now + (attempt.options.deadline - now) / 2))
      co_return base::Overloaded(
          "the transaction was not applied: too many wait for one of its partitions");
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> Transactor::Lock(const Transaction& transaction, size_t partition,
                                          Attempt& attempt, std::shared_ptr<AtOnce> all) {
  const replica::DecisionPlace& place = attempt.places[partition];
  Deciding deciding{.place = place,
                    .read = ReadOfAll({&transaction.reads[partition]}),
                    .deadline = attempt.options.deadline,
                    .trace = attempt.options.trace,
                    .may_write = true,
                    .not_before = std::max(PresentTime(shard_.time), attempt.not_before),
                    .lock = Encode(attempt.record),
                    .transaction = attempt.record.id,
                    .clock = attempt.clock};
  deciding.read.now_seconds = std::min(deciding.read.now_seconds, deciding.not_before / 1'000'000);

  if (all != nullptr) ReportTo(all, partition == attempt.lock_order.front(), &deciding);
  deciding.requests = NotesOf(transaction);
  if (const auto note = SupersededNoteOf(transaction)) deciding.requests.push_back(*note);

  uint64_t& limit = deciding.read.bytes_max;
  limit = ReadSizes::LimitFor(sizes_.Expected(place.table, ReadSizes::Kind::kPartition), 1 << 20);
  while (true) {
    const auto round = std::make_shared<LockRound>();
    round->deciding = deciding;
    if (limit > kSmallRead) {
      THOLOS_CO_ASSIGN_OR_RETURN(
          round->room, co_await shard_.reads.memory.Wait(kRowCopies * ReadMemory::ChargeOf(limit),
                                                         deciding.deadline));
    }
    shard_.work.background.SpawnNow(RunLockRound(decider_.proposer(), shard_.clock, round));
    co_await round->done.WaitUntil(deciding.deadline);
    const absl::StatusOr<data::Timestamp>& ballot = round->ballot;
    if (ballot.ok()) {
      attempt.resolver.AddLock(place, *ballot, std::move(round->recent));
      if (attempt.read_bytes > kReadBytesMax) break;
      if (transaction.read_page == nullptr) attempt.found[partition] = std::move(round->found);
      attempt.repeated |= IsRepeated(transaction, round->noted);
      attempt.superseded |= IsSuperseded(transaction, round->noted);
      attempt.lock_time = shard_.clock.Now() - round->proposed;
      const size_t bytes = data::ApproximateBytes(attempt.found[partition]);
      sizes_.Observe(place.table, ReadSizes::Kind::kPartition, static_cast<int64_t>(bytes));
      attempt.read_bytes += bytes;
      if (attempt.read_bytes > kReadBytesMax) break;
      co_return Charge(1 + bytes, attempt);
    }
    if (absl::IsDeadlineExceeded(ballot.status()))
      co_return OutcomeUnknown(
          ConsistencyLevel::kSerial,
          "the transaction timed out while it waited for a lock, and was not applied");
    if (!absl::IsOutOfRange(ballot.status())) co_return ballot.status();
    if (limit >= kReadBytesMax) break;
    limit = std::min(kReadBytesMax, std::max(round->needed + (round->needed / 8), 4 * limit));
  }
  co_return base::InvalidRequest(base::StrCat("a transaction may read ", kReadBytesMax, " bytes"));
}

}  // namespace tholos::coordinator
