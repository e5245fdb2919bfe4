// Resolver: the Paxos rounds that end a transaction, for its coordinator and for whoever meets one of its locks.
//
//   anchor    lock ──> commit ── all writes reach a quorum ──> settled
//               └───── superseded: the transaction is aborted ──┘
//   others    lock ─────────────────────────────────────────────── settled, only after the anchor
//
// So a transaction whose record has left its anchor is over, and nobody but its coordinator needs to know how it ended.
#pragma once

#include <optional>
#include <vector>

#include "coordinator/decide/proposer.h"
#include "coordinator/decide/settled_note.h"
#include "coordinator/transaction/record.h"

namespace tholos::coordinator {

// For one transaction. Confined to the proposer's shard.
class Resolver {
 public:
  Resolver(Proposer& proposer, base::Deadline deadline)
      : proposer_(proposer), shard_(proposer.shard_), deadline_(deadline) {}

  // For a proposer that finds a record as the newest proposal. True: it may supersede the record. Otherwise this has
  // waited for the transaction or has finished it, and the proposer prepares again.
  base::Task<absl::StatusOr<bool>> Pass(const Deciding& deciding, const Standing& standing,
                                        Proposer::Attempts* attempts);
  // Completes the transaction if it may have committed, and aborts it otherwise.
  base::Task<absl::Status> Finish(TransactionRecord record);

  // The rest is for the transaction's coordinator. Proposer::Decide has returned `ballot` for the lock.
  void AddLock(const replica::DecisionPlace& place, data::Timestamp ballot, ChosenLock lock);
  // Its locks so far, with their ballots.
  std::vector<std::pair<replica::DecisionPlace, data::Timestamp>> held() const;
  // Not below any ballot of the transaction.
  data::Timestamp latest() const { return latest_; }
  // Commits the record's writes. Without writes, it confirms that all locks were held at one time. False: it was aborted.
  base::Task<absl::StatusOr<bool>> Commit(const TransactionRecord& record);
  // A commit was proposed, and is not known to be complete or superseded.
  bool in_doubt() const { return in_doubt_; }
  // Requires !in_doubt(). Settles the known locks and commits. True: a quorum has each note.
  base::Task<bool> Release(base::Uuid id);
  void set_deadline(base::Deadline deadline) { deadline_ = deadline; }

 private:
  // What is done to a lock that is still there.
  enum class Aim : uint8_t { kCommit, kAbort, kConfirm };
  // With all but kHeld, the transaction is over: all its writes are at a quorum, or none will ever be sent.
  enum class Outcome : uint8_t {
    kHeld,
    kWritten,
    kGone,       // The record has left the anchor, and no proposal of this call was chosen.
    kUncertain,  // The record has left the anchor.
  };
  // What a look at its anchor says of a transaction whose lock was found elsewhere.
  enum class AtAnchor : uint8_t {
    kUnclear,
    kSeemsGone,  // Only a ballot proves that, because the anchor's lock may be on its way.
    kReplaced,   // A later lock of the waiter's own transaction was chosen there, so it is over.
  };
  struct Ballots {
    const TransactionRecord& record;
    size_t anchor = 0;
    Aim aim = Aim::kAbort;
    Deciding deciding;
    Proposer::Attempts attempts = {};
    std::vector<data::Timestamp> proposed = {};
  };
  // These return nothing if the ballot was lost.
  using Step = base::Task<absl::StatusOr<std::optional<Outcome>>>;
  Step RunBallot(Ballots* run);
  Step CommitWithoutPrepare(Ballots* run);
  Step ChooseCommit(Ballots* run, replica::Ballot ballot, Proposal proposal,
                    const TransactionRecord& commit);
  Step ConfirmGone(Ballots* run, replica::Ballot ballot, const Standing& standing);

  base::Task<absl::StatusOr<Outcome>> Conclude(const TransactionRecord& record, size_t anchor,
                                               Aim aim);
  // At the first anchor from `first` on whose keyspace exists. Nothing: there is none.
  Step ConcludeFrom(const TransactionRecord& record, size_t first, Aim aim);
  base::Task<absl::Status> Apply(std::string body);
  base::Task<absl::StatusOr<Standing>> Inspect(const Deciding& deciding);
  base::Task<AtAnchor> LookAtAnchor(const TransactionRecord& record, const Deciding& deciding);
  Deciding About(const replica::DecisionPlace& place) const;
  bool Exists(const data::TableId& table) const;
  bool HasTime() const { return shard_.clock.Now() < deadline_; }

  Proposer& proposer_;
  ShardContext& shard_;
  base::Deadline deadline_;
  data::Timestamp latest_ = 0;
  bool in_doubt_ = false;
  bool helps_ = false;  // It may be sending writes long after they were made.
  std::vector<SettledNote> notes_;
};

}  // namespace tholos::coordinator
