// Ledger: up to when each range is repaired, and which ranges of this node lack data.
//
// A pass that began at time T and ended on all replicas proves that each of them has every tombstone that
// any of them had at T. The horizon is T less the time that a write may have been under way. Compaction
// purges only below it. Every replica keeps the horizon for itself, and a new replica starts without one.
//
// The files are sealed (cluster/sealed_file.h); docs/internals/repair.md has their layout:
//
//   repair.ledger   the records (records.h)
//   repair.marks    the marks of unrepaired writes. It exists only between a clean stop and the next start.
//                   Without it, everything counts as written.
//
// ReconciledUpTo is thread-safe. Everything else is confined to shard 0.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/async/semaphore.h"
#include "base/mutex.h"
#include "repair/context.h"
#include "repair/groups.h"
#include "repair/records.h"
#include "storage/reconciled.h"

namespace tholos::repair {

class Ledger final : public storage::ReconciledHorizon {
 public:
  explicit Ledger(Context& context) : context_(context) {}

  // Before the engine opens. Returns false if the ledger is damaged, so that gaps may have been forgotten.
  base::Task<absl::StatusOr<bool>> Load();
  // After the engine has opened, and before the first write. Returns whether the last stop was clean.
  base::Task<absl::StatusOr<bool>> LoadMarks();
  // After the last write.
  base::Task<void> SaveMarks();
  // Makes all changes so far durable. A failure is logged and stays in save_error() until a save succeeds.
  base::Task<absl::Status> Save();
  // The same for changes whose loss only repeats work. It does nothing if a large ledger was saved a short time ago.
  base::Task<absl::Status> SaveIfDue();
  const absl::Status& save_error() const { return save_error_; }

  int64_t ReconciledUpTo(const data::TableId& table, data::Token first,
                         data::Token last) const override;
  int64_t TrustedSeconds(int64_t wall_seconds) const override;
  bool AllReadNewestStatistics() const override;
  int64_t HorizonOf(int64_t pass_began_seconds) const;

  // The groups are kept until the epoch changes.
  std::shared_ptr<const std::vector<Group>> Groups(const ring::ClusterState& state,
                                                   const std::string& keyspace) const;

  TableRecord Get(const data::TableId& table) const;
  // The same without a copy. It is valid until the next change or suspension.
  const TableRecord& Peek(const data::TableId& table) const;
  // Changes the record in memory, and tells the replica of its gap.
  void Change(const data::TableId& table, const std::function<void(TableRecord&)>& change);
  // It comes before a pass is recorded. Purges go by the earlier passes until a save has been tried.
  void HoldHorizon(const data::TableId& table);
  void OpenGap(const data::TableId& table, const Gap& more);
  base::Task<absl::Status> RecordArrival(data::TableId table, replica::Arrival arrival);
  // Returns when the token's horizon is durably at or before this wall second. It stays there until the next pass.
  base::Task<absl::Status> LimitHorizon(data::TableId table, data::Token token, int64_t seconds);
  const NodeRecord& node() const { return node_; }
  NodeRecord& ChangeNode() {
    ++changes_;
    return node_;
  }
  // Every range gets a pass that begins after this wall second.
  void NoteCrash(int64_t seconds);
  // Only passes that began after this second, and that do not lie in the future, have followed the last crash.
  int64_t CrashSeconds() const;
  // Notes the last crash again if the clock has been set back, or has reached the passes from before it.
  void FitCrashToClock();
  // The mark is saved with the next change.
  void NoteMark(int64_t mark) { node_.mark = mark; }
  std::set<data::TableId> TablesWithUnrecoverableTokens() const;
  void KeepOnlyTablesOf(const ring::ClusterState& state);
  // Load has found no file, or a damaged one.
  bool is_new() const { return is_new_; }
  // The pass clock is never below these times (pass_clock.h).
  int64_t HighestProof() const;
  int64_t HighestArrival() const;
  void LowerProofsAndArrivals(int64_t seconds);
  // Once no pass lies in the future any more, deletions stop counting as backdated. No session may be open.
  void ForgetFuture(const data::TableId& table);
  // Forgets what is recorded of tokens that this node shares with no other. A gap there cannot be filled.
  void FitToRing(const ring::ClusterState& state, const data::TableSchema& table);

  // Files of these tables are being set aside. No session may begin on them.
  std::multiset<data::TableId> held;

 private:
  bool IsInFuture(int64_t seconds) const {
    return seconds > context_.NowSeconds() + context_.state.lag_seconds();
  }
  std::string Encode() const;
  void ReleaseHorizons(uint64_t changes);
  // Arrivals from before this second can be forgotten now.
  int64_t SeenTwiceBefore(const data::TableId& table, const TokenSet& shared);
  base::Task<absl::StatusOr<bool>> TakeMarksFile();
  std::shared_ptr<const std::vector<Group>> GroupsLocked(const ring::ClusterState& state,
                                                         const std::string& keyspace) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Context& context_;
  base::Semaphore saving_{1};
  uint64_t changes_ = 0;
  uint64_t changes_saved_ = 0;
  uint64_t changes_with_limits_ = 0;  // A save of so many has all that LimitHorizon has changed.
  uint64_t falls_ = 0;
  absl::Status save_error_;
  base::MonotonicTime save_due_;
  const TableRecord no_record_ = {};
  NodeRecord node_;
  // The time of the last crash, if passes lay in the future then. `node_` has the time of the newest of those instead.
  std::optional<int64_t> early_crash_seconds_;
  bool is_new_ = true;
  // The times of a table's proofs when a round of passes had last covered all its ranges, or at the node's start.
  struct Round {
    int64_t oldest = kNever;
    int64_t newest = kNever;
  };
  std::map<data::TableId, Round> rounds_;

  mutable base::Mutex mutex_;
  std::map<data::TableId, TableRecord> records_ ABSL_GUARDED_BY(mutex_);
  struct HeldHorizon {
    PassTimes passes;
    uint64_t until_changes = 0;  // A save of so many releases it.
  };
  std::map<data::TableId, HeldHorizon> held_horizons_ ABSL_GUARDED_BY(mutex_);
  mutable uint64_t groups_epoch_ ABSL_GUARDED_BY(mutex_) = 0;
  mutable std::map<std::string, std::shared_ptr<const std::vector<Group>>> groups_
      ABSL_GUARDED_BY(mutex_);
  struct Horizon {
    int64_t of_passes = kNever;
    int64_t limit = kUnlimited;
  };
  // By table and by tokens. It is emptied with `groups_`, and when a record changes.
  mutable std::map<data::TableId, std::map<sstable::TokenInterval, Horizon>> horizons_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::repair
