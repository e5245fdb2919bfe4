// Evaluates the members of a group, each on the rows that those before it have left, and makes one commit of their writes.
#include <algorithm>

#include "base/check.h"
#include "base/status_macros.h"
#include "coordinator/overwrite.h"
#include "coordinator/transaction/attempt.h"
#include "coordinator/views/write_entries.h"

namespace tholos::coordinator {
namespace {

constexpr size_t kGroupWriteBytesMax = 2 << 20;
constexpr size_t kNoteBytes = 80;  // about, in a commit

void MergeOrMove(data::Partition* into, data::Partition more) {
  if (into->IsEmpty()) {
    *into = std::move(more);
  } else {
    data::MergeInto(into, std::move(more));
  }
}

}  // namespace

// What one member would add to the commit.
struct Transactor::Evaluated {
  struct Share {
    data::Partition update = {};
    std::string body = {};  // the encoded update, if there is one
    data::Partition notes = {};
  };
  explicit Evaluated(size_t locks) : shares(locks) {}

  std::vector<Share> shares;  // in the order of its locks
  size_t bytes = 0;
};

// The members have the timestamps up to `last`, which the ballots of the locks have left free.
absl::Status Transactor::MakeCommit(Attempt& attempt, data::Timestamp last) {
  const uint64_t bytes_max = shard_.options.mutation_bytes_max;
  data::Timestamp timestamp = last - std::ssize(attempt.members);
  const size_t budget = std::min<size_t>(kGroupWriteBytesMax, bytes_max / 2 * 3 / 4);
  size_t bytes = 0;
  bool is_full = false;
  for (const MemberPtr& member : attempt.members) {
    ++timestamp;
    Member::Part& part = member->part;
    part.takes_part &= !member->given_up && !is_full;
    if (!part.takes_part) continue;
    part.outcome = true;
    if (member->transaction.read_page != nullptr) continue;
    Evaluated evaluated = Evaluate(*member, attempt, timestamp);
    is_full = bytes > 0 && bytes + evaluated.bytes > budget;
    if (is_full) {
      // It will be too large for the next group too, unless it comes first.
      member->alone = true;
      part.takes_part = part.is_noted = false;
      part.outcome = false;
    } else if (part.is_noted) {
      bytes += evaluated.bytes;
      AddToCommit(*member, std::move(evaluated), attempt);
    }
  }
  TransactionRecord commit = attempt.record;
  commit.timestamp = last;
  for (Locked& lock : attempt.locks) {
    if (!lock.body.empty()) {
      commit.writes.push_back(std::move(lock.body));
    } else if (!lock.update.IsEmpty()) {
      THOLOS_ASSIGN_OR_RETURN(
          replica::Write write,
          replica::Write::Of({lock.place.table, std::move(lock.update)}, bytes_max, attempt.clock));
      commit.writes.push_back(std::move(write.body));
    }
    if (!lock.notes.IsEmpty())
      commit.writes.push_back(
          replica::Write::Again({lock.place.decisions, std::move(lock.notes)}).body);
  }
  if (!commit.is_commit()) return absl::OkStatus();
  bytes = Encode(commit).size();
  THOLOS_RETURN_IF_ERROR(replica::CheckWriteSize(bytes + kProposalOverhead, bytes_max / 2));
  THOLOS_RETURN_IF_ERROR(Charge(bytes, attempt));
  attempt.record = std::move(commit);
  return absl::OkStatus();
}

// Each written partition gets the note of the request id, because a TRUNCATE removes a table's notes.
Transactor::Evaluated Transactor::Evaluate(Member& member, Attempt& attempt,
                                           data::Timestamp timestamp) {
  const Transaction& transaction = member.transaction;
  Member::Part& part = member.part;
  const auto lend_rows = [&] {
    for (size_t k = 0; k < part.locks.size(); ++k)
      std::swap(part.found[part.locks[k]], attempt.locks[part.lock_numbers[k]].rows);
  };
  lend_rows();
  absl::StatusOr<Evaluated> made = MakeWrites(member, attempt, timestamp);
  lend_rows();
  if (!made.ok()) part.outcome = made.status();
  const bool applies = made.ok() && made->bytes > 0;
  part.is_noted = applies || (IsNotedUnapplied(transaction, made.status()) &&
                              !shard_.options.faults.Has("unapplied_not_noted"));
  Evaluated evaluated = std::move(made).value_or(Evaluated(part.locks.size()));
  if (!part.is_noted) return evaluated;
  const std::vector<base::Uuid> ids =
      applies ? NotesOf(transaction) : NotesOfUnapplied(transaction);
  const int64_t now = shard_.clock.WallSeconds();
  for (size_t k = 0; k < part.locks.size() && !ids.empty(); ++k) {
    Evaluated::Share& share = evaluated.shares[k];
    const bool keeps_result = part.locks[k] == transaction.note_partition;
    if (share.body.empty() && !keeps_result) continue;
    const replica::DecisionPlace& target = part.places[part.locks[k]];
    data::Mutation notes =
        replica::MakeRequestNotes(*shard_.cluster.state.Get(), target, ids, timestamp, now);
    const std::optional<base::Uuid> id = ProvingId(transaction);
    if (applies && keeps_result && id.has_value() && transaction.result != nullptr) {
      if (std::string result = transaction.result(); !result.empty()) {
        evaluated.bytes += kNoteBytes + result.size();
        replica::AddResults(target, {{*id, std::move(result)}}, timestamp, now, &notes);
      }
    }
    evaluated.bytes += (ids.size() * kNoteBytes) + target.key.key.size();
    share.notes = std::move(notes.update);
  }
  return evaluated;
}

void Transactor::AddToCommit(Member& member, Evaluated evaluated, Attempt& attempt) {
  for (size_t k = 0; k < evaluated.shares.size(); ++k) {
    Evaluated::Share& share = evaluated.shares[k];
    Locked& lock = attempt.locks[member.part.lock_numbers[k]];
    if (!share.notes.IsEmpty()) MergeOrMove(&lock.notes, std::move(share.notes));
    if (share.body.empty()) continue;
    if (NeedsMoreThanQuorum(ConsistencyLevel::kSerial, member.options, shard_.cluster,
                            lock.place.table))
      member.part.written.push_back({lock.place.table, share.update});
    lock.body = lock.update.IsEmpty() ? std::move(share.body) : std::string();
    if (lock.users.size() == 1) continue;
    if (!shard_.options.faults.Has("members_decide_blindly"))
      data::MergeInto(&lock.rows, share.update);
    MergeOrMove(&lock.update, std::move(share.update));
  }
}

absl::StatusOr<Transactor::Evaluated> Transactor::MakeWrites(const Member& member,
                                                             const Attempt& attempt,
                                                             data::Timestamp timestamp) {
  const Transaction& transaction = member.transaction;
  const Member::Part& part = member.part;
  THOLOS_ASSIGN_OR_RETURN(std::vector<data::Partition> updates,
                          transaction.decide(part.found, timestamp));
  THOLOS_CHECK(updates.size() == part.places.size());
  Evaluated evaluated(part.locks.size());
  for (size_t i = 0; i < updates.size(); ++i) {
    if (updates[i].IsEmpty()) continue;
    data::Mutation mutation{part.places[i].table, std::move(updates[i])};
    const auto lock = std::ranges::find(part.locks, i);
    THOLOS_CHECK(transaction.may_write && mutation.update.key == part.places[i].key &&
                 lock != part.locks.end());
    THOLOS_RETURN_IF_ERROR(
        CheckEntries(shard_, mutation.table, mutation.update, ConsistencyLevel::kQuorum));
    if (!transaction.own_timestamp.has_value())
      RaiseAboveExisting(part.found[i], timestamp, &mutation.update);
    THOLOS_ASSIGN_OR_RETURN(
        replica::Write write,
        replica::Write::Of(mutation, shard_.options.mutation_bytes_max, attempt.clock));
    evaluated.bytes += write.body.size();
    evaluated.shares[lock - part.locks.begin()] = {std::move(mutation.update),
                                                   std::move(write.body)};
  }
  return evaluated;
}

// A retry does not know what its first attempt wrote, so its level gets the rows that it has found.
void Transactor::AnswerByNotes(Member& member, const Attempt& attempt) {
  Member::Part& part = member.part;
  part.takes_part = false;
  if (member.given_up) return;
  if (part.earlier != Earlier::kApplied) {
    part.outcome = part.earlier == Earlier::kSuperseded ? Superseded(ConsistencyLevel::kSerial)
                                                        : TakenForResend(ConsistencyLevel::kSerial);
    return;
  }
  part.outcome = true;
  if (member.transaction.on_repeated != nullptr) member.transaction.on_repeated();
  if (member.options.forwarding != nullptr) member.options.forwarding->is_noted = true;
  for (size_t k = 0; k < part.locks.size(); ++k) {
    const Locked& lock = attempt.locks[part.lock_numbers[k]];
    if (std::ranges::count(member.transaction.only_read, part.locks[k]) == 0 &&
        NeedsMoreThanQuorum(ConsistencyLevel::kSerial, member.options, shard_.cluster,
                            lock.place.table))
      part.written.push_back({lock.place.table, lock.rows});
  }
}

}  // namespace tholos::coordinator
