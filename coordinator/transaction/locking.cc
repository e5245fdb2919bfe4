// How an attempt gets its locks: first, in order, those where transactions have lately conflicted, and then the others at once.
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
  ChosenLock chosen;
  uint64_t needed = 0;
  std::vector<base::Uuid> noted;
};

base::Task<void> RunLockRound(Proposer& proposer, const base::Clock& clock,
                              std::shared_ptr<LockRound> round) {
  Deciding& deciding = round->deciding;
  deciding.needed = &round->needed;
  deciding.chosen_lock = &round->chosen;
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

absl::Status ReadsTooMuch() {
  return base::InvalidRequest(base::StrCat("a transaction may read ", kReadBytesMax, " bytes"));
}

}  // namespace

// The rounds share it, and can outlast their attempt.
struct Transactor::AtOnce {
  void GiveWay() {
    gives_way = true;
    decided.Set();
  }

  size_t missing = 0;
  const Locked* anchor = nullptr;  // Null: it is locked already.
  data::Timestamp anchor_ballot = data::kNoTimestamp;
  bool gives_way = false;
  base::Event anchor_begun;
  base::Event decided;  // All locks are held, or the attempt gives way.
};

void Transactor::PlanLocks(Attempt& attempt) {
  std::vector<Locked>& locks = attempt.locks;
  const auto order = [](const replica::DecisionPlace& each) {
    return std::tie(each.decisions, each.key, each.table);
  };
  const auto order_of_lock = [&order](const Locked& lock) { return order(lock.place); };
  const auto find = [&](const replica::DecisionPlace& wanted) {
    const auto next = std::ranges::lower_bound(locks, order(wanted), {}, order_of_lock);
    return std::pair(next, next != locks.end() && order_of_lock(*next) == order(wanted));
  };
  for (const MemberPtr& member : attempt.members) {
    for (const size_t i : member->part.locks) {
      const replica::DecisionPlace& wanted = member->part.places[i];
      if (const auto [next, exists] = find(wanted); !exists) locks.insert(next, {wanted});
    }
  }
  bool gave_way = false;
  for (const MemberPtr& member : attempt.members) {
    Member::Part& part = member->part;
    gave_way |= member->gave_way > 0;
    part.locks.clear();
    for (size_t i = 0; i < part.places.size(); ++i) {
      const auto [lock, exists] = find(part.places[i]);
      if (!exists) continue;
      // Another member's lock would overtake a read without one.
      member->shared.Remove(i);
      part.locks.push_back(i);
      part.lock_numbers.push_back(lock - locks.begin());
      lock->users.push_back({member.get(), i});
    }
  }
  for (Locked& lock : locks)
    lock.waits = (gave_way && !attempt.is_group()) || popular_.IsContended(lock.place.key.token);
  // The anchors go first, unless there is only one and it can go with the others.
  const bool anchors_wait = gave_way || locks.size() <= 1 ||
                            locks.front().place.decisions != locks.back().place.decisions;
  for (auto first = locks.begin(); first != locks.end();) {
    const auto end = std::find_if(first, locks.end(), [first](const Locked& lock) {
      return lock.place.decisions != first->place.decisions;
    });
    auto anchor = std::ranges::find_if(first, end, &Locked::waits);
    if (anchor == end) anchor = first;
    anchor->waits |= anchors_wait;
    attempt.record.anchors.push_back(anchor->place);
    first = end;
  }
}

base::Task<absl::Status> Transactor::LockAll(Attempt& attempt) {
  for (Locked& lock : attempt.locks) {
    if (!lock.waits) continue;
    if (attempt.read_bytes > kReadBytesMax) co_return ReadsTooMuch();
    lock.failure = co_await Lock(lock, attempt, nullptr);
    if (!lock.failure.ok()) co_return lock.failure;
    // The anchor is locked first. A guard that came before the lock would take the transaction for over.
    Guard(attempt);
  }
  if (!std::ranges::all_of(attempt.locks, &Locked::waits))
    THOLOS_CO_RETURN_IF_ERROR(co_await LockAtOnce(attempt));
  co_return attempt.read_bytes > kReadBytesMax ? ReadsTooMuch() : absl::OkStatus();
}

void Transactor::Guard(Attempt& attempt) {
  if (attempt.may_write && attempt.guarded == nullptr)
    attempt.guarded = batches_.Guard(
        {attempt.record.id, shard_.clock.WallMicros(), {Encode(attempt.record)}}, attempt.deadline);
}

base::Task<absl::Status> Transactor::LockAtOnce(Attempt& attempt) {
  const auto all = std::make_shared<AtOnce>();
  std::vector<base::Task<absl::Status>> locks;
  for (Locked& lock : attempt.locks)
    if (!lock.waits) locks.push_back(LockOrGiveWay(lock, attempt, all));
  all->missing = locks.size();
  if (locks.size() == attempt.locks.size()) {
    all->anchor = attempt.locks.data();
  } else {
    locks.push_back(ReleaseIfGivingWay(attempt, all));
  }
  const std::vector<absl::Status> locked = co_await base::WhenAll(std::move(locks));
  attempt.gave_way = all->gives_way;
  for (const absl::Status& status : locked)
    if (!status.ok()) co_return status;
  co_return absl::OkStatus();
}

base::Task<absl::Status> Transactor::LockOrGiveWay(Locked& lock, Attempt& attempt,
                                                   std::shared_ptr<AtOnce> all) {
  if (all->anchor != nullptr && all->anchor != &lock) {
    co_await all->anchor_begun.Wait();
    if (all->gives_way) co_return absl::OkStatus();
    attempt.record.timestamp = all->anchor_ballot;
    Guard(attempt);
  }
  const absl::Status locked = co_await Lock(lock, attempt, all);
  if (!locked.ok()) all->GiveWay();
  all->anchor_begun.Set();
  if (--all->missing == 0) all->decided.Set();
  if (locked.ok()) co_return co_await ReleaseIfGivingWay(attempt, all);
  if (!absl::IsAborted(locked)) lock.failure = locked;
  co_return lock.failure;
}

// Another round of this attempt may be waiting for a transaction that needs its locks. If the release fails, the lease ends them.
base::Task<absl::Status> Transactor::ReleaseIfGivingWay(Attempt& attempt,
                                                        std::shared_ptr<AtOnce> all) {
  co_await all->decided.Wait();
  if (all->gives_way) co_await attempt.resolver.Release(attempt.record.id);
  co_return absl::OkStatus();
}

void Transactor::ReportTo(const std::shared_ptr<AtOnce>& all, bool is_anchor, Deciding* deciding) {
  deciding->on_conflict = [all] { all->GiveWay(); };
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

Deciding Transactor::BallotsFor(const Locked& lock, const Attempt& attempt) {
  std::vector<const data::ReadCommand*> reads;
  std::vector<base::Uuid> notes;
  for (const auto& [member, read] : lock.users) {
    reads.push_back(&member->transaction.reads[read]);
    AskForNotes(member->transaction, &notes);
  }
  Deciding deciding{.place = lock.place,
                    .read = ReadOfAll(reads),
                    .timestamps = attempt.members.size(),
                    .requests = std::move(notes),
                    .deadline = attempt.deadline,
                    .trace = attempt.trace,
                    .may_write = true,
                    .not_before = std::max(PresentTime(shard_.time), attempt.not_before),
                    .lock = Encode(attempt.record),
                    .transaction = attempt.record.id,
                    .held = attempt.resolver.held(),
                    .clock = attempt.clock};
  deciding.read.now_seconds = std::min(deciding.read.now_seconds, deciding.not_before / 1'000'000);
  return deciding;
}

bool Transactor::HoldsUpOthers(const Locked& lock, const Attempt& attempt) const {
  return lock.users.size() < attempt.members.size() ||
         std::ranges::any_of(
             attempt.locks,
             [&](const Locked& held) { return turns_.HasWaiterWithout(held.place, lock.place); });
}

// kCancelled: it has waited long enough at the cost of others.
base::Task<absl::Status> Transactor::Lock(Locked& lock, Attempt& attempt,
                                          std::shared_ptr<AtOnce> all) {
  Deciding deciding = BallotsFor(lock, attempt);
  if (all != nullptr) ReportTo(all, all->anchor == &lock, &deciding);
  const data::TableId& table = lock.place.table;
  const size_t readers = std::clamp<size_t>(deciding.read.slices.size(), 1, lock.users.size());
  uint64_t& limit = deciding.read.bytes_max;
  limit = std::min<uint64_t>(
      kReadBytesMax,
      readers * ReadSizes::LimitFor(sizes_.Expected(table, ReadSizes::Kind::kPartition), 1 << 20));
  while (true) {
    const auto round = std::make_shared<LockRound>();
    round->deciding = deciding;
    if (limit > readers * kSmallRead) {
      THOLOS_CO_ASSIGN_OR_RETURN(
          round->room, co_await shard_.reads.memory.Wait(kRowCopies * ReadMemory::ChargeOf(limit),
                                                         deciding.deadline));
    }
    shard_.work.background.SpawnNow(RunLockRound(decider_.proposer(), shard_.clock, round));
    if (!co_await round->done.WaitUntil(
            std::min(deciding.deadline, shard_.clock.Now() + attempt.patience)) &&
        HoldsUpOthers(lock, attempt)) {
      round->deciding.deadline = shard_.clock.Now();
      co_return absl::CancelledError("a partition is slow");
    }
    co_await round->done.WaitUntil(deciding.deadline);
    const absl::StatusOr<data::Timestamp>& ballot = round->ballot;
    if (ballot.ok()) {
      attempt.resolver.AddLock(lock.place, *ballot, std::move(round->chosen));
      if (attempt.read_bytes > kReadBytesMax) break;
      if (attempt.members[0]->transaction.read_page == nullptr) lock.rows = std::move(round->found);
      for (const auto& [member, read] : lock.users) {
        if (!member->transaction.forward.has_value() ||
            !shard_.options.faults.Has("forward_notes_ignored"))
          member->part.earlier =
              std::max(member->part.earlier, EarlierOf(member->transaction, round->noted));
      }
      attempt.lock_time = shard_.clock.Now() - round->proposed;
      const size_t bytes = data::ApproximateBytes(lock.rows);
      sizes_.Observe(table, ReadSizes::Kind::kPartition, static_cast<int64_t>(bytes / readers));
      attempt.read_bytes += bytes;
      co_return Charge(1 + bytes, attempt);
    }
    if (absl::IsDeadlineExceeded(ballot.status())) co_return LockTimedOut();
    if (!absl::IsOutOfRange(ballot.status())) co_return ballot.status();
    if (limit >= kReadBytesMax) co_return ReadsTooMuch();
    limit = std::min(kReadBytesMax, std::max(round->needed + (round->needed / 8), 4 * limit));
  }
  // LockAll reports it, because no single partition is to blame.
  co_return absl::OkStatus();
}

}  // namespace tholos::coordinator
