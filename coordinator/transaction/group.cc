// One attempt of the transactions that have left a queue together.
//
// To the replicas it is one transaction. Its members take effect one after the other, while it holds all the locks. No member gets
// an error that another has caused: one that cannot go on drops out, and after a failure that names none, each tries alone.
#include <algorithm>

#include "base/async/when_all.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "coordinator/generations.h"
#include "coordinator/trace.h"
#include "coordinator/transaction/attempt.h"

namespace tholos::coordinator {
namespace {

constexpr absl::Duration kReleaseTime = absl::Seconds(1);
// A queue pauses now and then, so that those who poll for its partition from elsewhere get the lock too.
constexpr absl::Duration kPauseForPollers = absl::Milliseconds(4);
constexpr int kWorkForEachPause = 16;
constexpr absl::Duration kWorkWithoutPauseMax = absl::Seconds(1);

}  // namespace

void Transactor::Start(std::vector<Members> groups) {
  for (Members& members : groups) {
    // A group works for its member with the most shares, and not for whoever has left the partition before it.
    base::WorkOwner owner = std::ranges::max(members, {}, [](const MemberPtr& each) {
                              return each->owner.shares;
                            })->owner;
    owner.statement = 0;
    const base::OwnerScope scope(owner);
    base::Gate::Holder inside = members[0]->inside.Another();
    // The background scope stops only after the last request has left.
    THOLOS_CHECK(shard_.work.background.Spawn(RunGroup(std::move(members), std::move(inside))));
  }
}

base::Task<void> Transactor::RunGroup(Members members, base::Gate::Holder /*inside*/) {
  Attempt attempt = MakeAttempt(std::move(members));
  // A conflict that has come up while they waited sends them to the partition's proposer.
  if (!std::ranges::all_of(attempt.members,
                           [this](const MemberPtr& each) { return Redirects(*each); })) {
    if (const absl::Status ran = co_await RunAttempt(attempt); !ran.ok()) Fail(attempt, ran);
  }
  for (const MemberPtr& member : std::exchange(attempt.members, {})) member->answered.Set();
  co_await Release(attempt);
}

Transactor::Attempt Transactor::MakeAttempt(Members members) {
  const auto [first, last] = std::ranges::minmax_element(
      members, {}, [](const MemberPtr& each) { return each->options.deadline; });
  const base::Deadline deadline = (*last)->options.deadline;
  const base::MonotonicTime now = shard_.clock.Now();
  // One member with a short timeout must not keep the others from their locks.
  const absl::Duration patience =
      std::max(((*first)->options.deadline - now) / 3, (deadline - now) / 6);
  Attempt attempt{
      std::move(members),
      deadline,
      patience,
      Resolver(decider_.proposer(), deadline),
      {.id = base::Uuid::Random(random_), .epoch = shard_.cluster.state.Get()->epoch()}};
  for (const MemberPtr& member : attempt.members) {
    attempt.record.lease = std::max(attempt.record.lease, member->lease);
    attempt.may_write |= member->transaction.may_write;
    if (attempt.trace == nullptr) attempt.trace = member->options.trace;
    if (member->transaction.own_timestamp.has_value()) attempt.clock = shard_.time.source.last();
    if (member->shared.empty()) continue;
    attempt.not_before = std::max(attempt.not_before, member->shared.not_before());
    attempt.read_bytes += member->shared.bytes();
  }
  PlanLocks(attempt);
  return attempt;
}

base::Task<absl::Status> Transactor::RunAttempt(Attempt& attempt) {
  const base::MonotonicTime began = shard_.clock.Now();
  const absl::Status locked = co_await LockAll(attempt);
  lock_micros_.Add(attempt.members.size() *
                   static_cast<uint64_t>(absl::ToInt64Microseconds(shard_.clock.Now() - began)));
  if (!locked.ok()) co_return locked;
  for (const MemberPtr& member : attempt.members) {
    if (attempt.gave_way) {
      ++member->gave_way;
    } else if (member->part.earlier != Earlier::kNothing) {
      AnswerByNotes(*member, attempt);
    }
  }
  if (attempt.gave_way) co_return absl::OkStatus();
  const data::Timestamp timestamp = std::max(attempt.resolver.latest(), attempt.not_before);
  // An error of a function counts only if the rows were of one moment.
  THOLOS_CO_RETURN_IF_ERROR(co_await ConfirmReads(attempt, timestamp));
  if (std::ranges::none_of(attempt.members,
                           [](const MemberPtr& each) { return each->part.takes_part; }))
    co_return absl::OkStatus();
  THOLOS_CO_RETURN_IF_ERROR(MakeCommit(attempt, timestamp));
  if (attempt.record.is_commit()) {
    co_await attempt.guarded->decided.WaitUntil(attempt.deadline);
    if (!attempt.guarded->stored)
      co_return base::Overloaded(
          "the transaction was not applied: no node could store it in its batchlog");
  }
  for (const MemberPtr& member : attempt.members)
    for (const replica::DecisionPlace& partition : member->part.places)
      THOLOS_CO_RETURN_IF_ERROR(KeyspaceOf(*shard_.cluster.state.Get(), partition.table).status());
  co_await Commit(attempt);
  co_return absl::OkStatus();
}

base::Task<absl::Status> Transactor::ConfirmReads(Attempt& attempt, data::Timestamp timestamp) {
  std::vector<Member*> readers;
  std::vector<base::Task<absl::StatusOr<bool>>> confirming;
  for (const MemberPtr& member : attempt.members) {
    if (!member->part.takes_part) continue;
    if (member->transaction.read_page != nullptr)
      THOLOS_CO_RETURN_IF_ERROR((co_await member->transaction.read_page(timestamp)).status());
    if (member->shared.empty()) continue;
    readers.push_back(member.get());
    confirming.push_back(member->shared.Confirm(
        member->part.found, timestamp,
        attempt.is_group() ? shard_.clock.Now() + (attempt.deadline - shard_.clock.Now()) / 4
                           : attempt.deadline));
  }
  if (readers.empty()) co_return absl::OkStatus();
  std::vector<absl::StatusOr<bool>> confirmed = co_await base::WhenAll(std::move(confirming));
  for (size_t i = 0; i < readers.size(); ++i) {
    if (confirmed[i].value_or(false)) continue;
    readers[i]->part.takes_part = false;
    readers[i]->part.outcome = std::move(confirmed[i]);
  }
  co_return absl::OkStatus();
}

// The members have the outcomes of their evaluation, which hold only if this succeeds.
base::Task<void> Transactor::Commit(Attempt& attempt) {
  const absl::StatusOr<bool> committed = co_await attempt.resolver.Commit(attempt.record);
  for (const MemberPtr& member : attempt.members) {
    Member::Part& part = member->part;
    if (!part.takes_part) continue;
    if (member->options.trace != nullptr && committed.ok())
      member->options.trace->Add(*committed ? "the transaction has committed"
                                            : "another request has aborted the transaction");
    if (committed.value_or(false)) {
      if (attempt.is_group()) grouped_.Add();
      if (member->options.forwarding != nullptr)
        member->options.forwarding->is_noted = part.is_noted;
    } else if (committed.ok() || !attempt.is_group() ||
               (part.is_noted && MayBeApplied(committed.status()))) {
      part.outcome = committed;
    } else {
      part.outcome = false;
      member->alone = true;
    }
  }
}

void Transactor::Fail(Attempt& attempt, const absl::Status& error) {
  const auto has_failed = [](const Locked& lock) { return !lock.failure.ok(); };
  const bool names_a_partition = std::ranges::any_of(attempt.locks, has_failed);
  for (const MemberPtr& member : attempt.members) {
    if (!member->part.takes_part) continue;
    member->part.is_noted = false;
    member->part.outcome = attempt.is_group() ? absl::StatusOr<bool>(false) : error;
    member->alone |= attempt.is_group() && !names_a_partition;
  }
  for (const Locked& lock : attempt.locks) {
    if (!has_failed(lock)) continue;
    for (const auto& [member, read] : lock.users) {
      if (absl::IsCancelled(lock.failure)) {
        member->part.outcome = false;
        member->part.stuck_at = read;
      } else if (lock.users.size() == 1) {
        member->part.outcome = lock.failure;
      } else {
        member->alone = true;
      }
    }
  }
}

// What fails here is left to the guards, and to the next request for each partition.
base::Task<void> Transactor::Release(Attempt& attempt) {
  Resolver& resolver = attempt.resolver;
  resolver.set_deadline(shard_.clock.Now() + kReleaseTime);
  if (resolver.in_doubt()) (co_await resolver.Finish(attempt.record)).IgnoreError();
  if (!resolver.in_doubt()) {
    const bool released = co_await resolver.Release(attempt.record.id);
    if (released && attempt.guarded != nullptr) batches_.Dismiss(*attempt.guarded);
  }
  std::vector<replica::DecisionPlace> held;
  held.reserve(attempt.locks.size());
  for (Locked& lock : attempt.locks) held.push_back(std::move(lock.place));
  const absl::Duration pause = std::min(Member::kFirstLease, kPauseForPollers + attempt.lock_time);
  if (turns_.TakePause(held, std::min(kWorkForEachPause * pause, kWorkWithoutPauseMax)))
    co_await base::SleepFor(pause);
  Start(turns_.Leave(held));
}

absl::Status Transactor::Charge(size_t bytes, Attempt& attempt) {
  attempt.memory.push_back(shard_.room.in_flight.TryAcquire(static_cast<int64_t>(bytes)));
  return attempt.memory.back() ? absl::OkStatus()
                               : base::Overloaded("too many bytes of requests in flight");
}

}  // namespace tholos::coordinator
