// Transactor: coordinates transactions over several partitions (docs/internals/transactions.md).
//
// An attempt locks the partitions that it may write (locking.cc), and reads the others without a lock (shared_reads.h).
// It evaluates the transaction on those rows, and commits (resolver.h). The locks are released after the answer. An attempt that
// another request aborts or overtakes is repeated.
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
  base::Task<absl::StatusOr<bool>> TryWithoutLocks(const Transaction& transaction,
                                                   RequestOptions options);
  // Ends the transaction of an encoded record that the batchlog has kept.
  base::Task<absl::Status> Finish(std::string record, base::Deadline deadline);

 private:
  struct Attempt;
  struct AtOnce;

  base::Task<absl::Status> RunAttempts(Transaction& transaction, const RequestOptions& options);
  // False: another request has aborted it.
  base::Task<absl::StatusOr<bool>> Try(const Transaction& transaction, SharedReads& shared,
                                       Attempt& attempt);
  base::Task<absl::Status> Plan(const Transaction& transaction, const SharedReads& shared,
                                Attempt& attempt);
  base::Task<absl::Status> LockAll(const Transaction& transaction, SharedReads& shared,
                                   Attempt& attempt);
  base::Task<absl::Status> TakeTurns(Attempt& attempt);
  bool MayLockAtOnce(const Attempt& attempt);
  base::Task<absl::Status> LockAtOnce(const Transaction& transaction, Attempt& attempt);
  base::Task<absl::Status> LockOrGiveWay(const Transaction& transaction, size_t partition,
                                         Attempt& attempt, std::shared_ptr<AtOnce> all);
  void ReportTo(const std::shared_ptr<AtOnce>& all, bool is_anchor, Deciding* deciding);
  // `all` is null if the locks are taken in order.
  base::Task<absl::Status> Lock(const Transaction& transaction, size_t partition, Attempt& attempt,
                                std::shared_ptr<AtOnce> all);
  void Guard(const Transaction& transaction, Attempt& attempt);
  absl::Status MakeCommit(const Transaction& transaction, Attempt& attempt);
  base::Task<absl::Status> MeetLevel(Attempt& attempt);
  base::Task<void> End(std::shared_ptr<Attempt> attempt, base::Gate::Holder inside);
  absl::Status Charge(size_t bytes, Attempt& attempt);

  ShardContext& shard_;
  Decider& decider_;
  BatchWriter& batches_;
  base::RandomStream random_;
  PartitionTurns turns_;
  RecentPartitions changing_;   // as in SharedReads
  RecentPartitions contended_;  // Transactions on these lock in order.
  ReadSizes sizes_;
  base::Counter& aborts_;
  base::Counter& lock_micros_;
};

}  // namespace tholos::coordinator
