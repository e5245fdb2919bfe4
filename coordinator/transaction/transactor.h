// Transactor: coordinates transactions over several partitions (docs/internals/transactions.md).
//
// A transaction reads the partitions that it does not write without a lock (shared_reads.h), and queues for the others (turns.h).
// Those that leave a queue together make one attempt. It locks their partitions (locking.cc), evaluates them in order
// (evaluation.cc), and commits once (resolver.h). The locks are released after the answers. A transaction whose attempt another
// request aborts or overtakes tries again.
#pragma once

#include <memory>
#include <vector>

#include "coordinator/decide/decider.h"
#include "coordinator/transaction/shared_reads.h"
#include "coordinator/transaction/turns.h"
#include "coordinator/write/batch.h"

namespace tholos::coordinator {

// Confined to its shard.
class Transactor {
 public:
  Transactor(ShardContext& shard, Decider& decider, BatchWriter& batches, base::RandomStream random,
             base::Metrics& metrics, int index);

  // Coordinator::Transact.
  base::Task<absl::Status> Run(Transaction transaction, RequestOptions options);
  // One attempt of a transaction that only reads one partition. False: a write has overtaken it.
  base::Task<absl::StatusOr<bool>> TryWithoutLocks(Transaction& transaction,
                                                   RequestOptions options);
  // Ends the transaction of an encoded record that the batchlog has kept.
  base::Task<absl::Status> Finish(std::string record, base::Deadline deadline);

 private:
  struct Attempt;
  struct AtOnce;
  struct Evaluated;
  struct Locked;

  // A transaction's own steps (transactor.cc).
  base::Task<absl::Status> RunAttempts(MemberPtr member);
  // False: it must try again.
  base::Task<absl::StatusOr<bool>> Try(MemberPtr member);
  base::Task<absl::Status> Plan(Member& member);
  bool Redirects(const Member& member);
  base::Task<absl::StatusOr<bool>> AwaitGroup(MemberPtr member);
  base::Task<absl::Status> AwaitPartition(Member& member, size_t partition);
  base::Task<absl::Status> MeetLevel(Member& member);

  // The steps of a group (group.cc).
  void Start(std::vector<Members> groups);
  base::Task<void> RunGroup(Members members, base::Gate::Holder inside);
  Attempt MakeAttempt(Members members);
  // An error is that of the attempt as a whole, and nothing was proposed.
  base::Task<absl::Status> RunAttempt(Attempt& attempt);
  base::Task<absl::Status> ConfirmReads(Attempt& attempt, data::Timestamp timestamp);
  base::Task<void> Commit(Attempt& attempt);
  static void Fail(Attempt& attempt, const absl::Status& error);
  base::Task<void> Release(Attempt& attempt);
  absl::Status Charge(size_t bytes, Attempt& attempt);

  // locking.cc
  void PlanLocks(Attempt& attempt);
  base::Task<absl::Status> LockAll(Attempt& attempt);
  base::Task<absl::Status> LockAtOnce(Attempt& attempt);
  base::Task<absl::Status> LockOrGiveWay(Locked& lock, Attempt& attempt,
                                         std::shared_ptr<AtOnce> all);
  base::Task<absl::Status> ReleaseIfGivingWay(Attempt& attempt, std::shared_ptr<AtOnce> all);
  void ReportTo(const std::shared_ptr<AtOnce>& all, bool is_anchor, Deciding* deciding);
  // `all` is null if the lock is taken in order.
  base::Task<absl::Status> Lock(Locked& lock, Attempt& attempt, std::shared_ptr<AtOnce> all);
  Deciding BallotsFor(const Locked& lock, const Attempt& attempt);
  bool HoldsUpOthers(const Locked& lock, const Attempt& attempt) const;
  void Guard(Attempt& attempt);

  // evaluation.cc
  absl::Status MakeCommit(Attempt& attempt, data::Timestamp last);
  Evaluated Evaluate(Member& member, Attempt& attempt, data::Timestamp timestamp);
  absl::StatusOr<Evaluated> MakeWrites(const Member& member, const Attempt& attempt,
                                       data::Timestamp timestamp);
  void AddToCommit(Member& member, Evaluated evaluated, Attempt& attempt);
  void AnswerByNotes(Member& member, const Attempt& attempt);

  ShardContext& shard_;
  Decider& decider_;
  BatchWriter& batches_;
  base::RandomStream random_;
  PopularPartitions& popular_ = decider_.proposer().popular();
  PartitionTurns turns_{shard_.clock};
  RecentPartitions changing_;  // as in SharedReads
  ReadSizes sizes_;
  base::Counter& aborts_;
  base::Counter& lock_micros_;
  base::Counter& grouped_;
};

}  // namespace tholos::coordinator
