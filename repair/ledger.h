// Ledger: up to when each range is repaired, and which ranges of this node lack data.
//
// A pass that began at time T and ended on all replicas proves that each of them has every tombstone that
// any of them had at T. The horizon is T less the time that a write may have been under way. Compaction
// purges only below it. Every replica keeps the horizon for itself, and a new replica starts without one.
//
// The files are sealed (cluster/sealed_file.h); docs/internals/repair.md has their layout:
//
//   repair.ledger   passes, gaps and scrubs of each table
//   repair.marks    the marks of unrepaired writes. It exists only between a clean stop and the next start.
//                   Without it, everything counts as written.
//
// ReconciledUpTo is thread-safe. Everything else is confined to shard 0.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/async/semaphore.h"
#include "base/mutex.h"
#include "repair/context.h"
#include "repair/groups.h"
#include "storage/reconciled.h"

namespace tholos::repair {

// A wall second before all others, from which durations can still be subtracted.
inline constexpr int64_t kNever = std::numeric_limits<int64_t>::min() / 2;

// For each token, the wall second at which its latest completed pass began.
class PassTimes {
 public:
  void Set(const TokenSet& tokens, int64_t seconds);
  // Returns the smallest and the largest time of these tokens. Without tokens both are kNever.
  std::pair<int64_t, int64_t> Span(const TokenSet& tokens) const;
  // Returns those of `tokens` whose time is not in [from, to].
  TokenSet Outside(const TokenSet& tokens, int64_t from, int64_t to) const;

  // Is equal on two replicas that have seen the same passes over these tokens.
  uint64_t Digest(const TokenSet& tokens) const;

  // Each entry holds from its token up to the next one.
  std::map<data::Token, int64_t> steps = {{data::kMinToken, kNever}};
};

struct Gap {
  TokenSet tokens;
  // The node still has every tombstone from before this wall second.
  int64_t complete_before_seconds = std::numeric_limits<int64_t>::max();
  // The gap is large, so a snapshot is taken before any of it is discarded.
  bool wants_snapshot = false;
  uint64_t version = 0;  // It grows with each new loss.

  // These are not stored. A restart begins the restoring anew.
  TokenSet discarded = {};
  TokenSet filled = {};  // A pass has compared these since the loss.
  // A write or a Paxos round that this node acknowledged and lost may still be on its way to the other
  // replicas. Only a pass that begins after this time sees all of them, and closes the gap.
  base::MonotonicTime quiet = {};
};

struct TableRecord {
  PassTimes passes;
  Gap gap;
  // Every replica has lost data here. It stays until the operator has taken note.
  TokenSet unrecoverable;
  int64_t pushed_micros = 0;  // The wall time at which repair last wrote to the table here.
  int64_t scrubbed_seconds = kNever;
};

class Ledger final : public storage::ReconciledHorizon {
 public:
  explicit Ledger(Context& context) : context_(context) {}

  // What the files said about the last process.
  struct Loaded {
    bool stopped_cleanly = false;
    bool damaged = false;  // The ledger was unreadable, so gaps may have been forgotten.
  };
  // After the engine has opened, and before the first write.
  base::Task<absl::StatusOr<Loaded>> Load();
  // After the last write.
  base::Task<void> SaveMarks();
  base::Task<absl::Status> Save();

  int64_t ReconciledUpTo(const data::TableId& table, data::Token first,
                         data::Token last) const override;
  int64_t HorizonOf(int64_t pass_began_seconds) const;

  // The groups are kept until the epoch changes.
  std::shared_ptr<const std::vector<Group>> Groups(const ring::ClusterState& state,
                                                   const std::string& keyspace) const;

  TableRecord Get(const data::TableId& table) const;
  // Changes the record in memory, and tells the replica of its gap.
  void Change(const data::TableId& table, const std::function<void(TableRecord&)>& change);
  void OpenGap(const data::TableId& table, const Gap& more);
  std::set<data::TableId> TablesWithUnrecoverableTokens() const;
  void KeepOnlyTablesOf(const data::Schema& schema);

  // Files of these tables are being set aside. No session may begin on them.
  std::multiset<data::TableId> held;

 private:
  std::string EncodeRecords() const;
  bool DecodeRecords(std::string_view bytes);
  base::Task<absl::StatusOr<bool>> LoadMarks();
  std::shared_ptr<const std::vector<Group>> GroupsLocked(const ring::ClusterState& state,
                                                         const std::string& keyspace) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Context& context_;
  base::Semaphore saving_{1};
  uint64_t changes_ = 0;
  uint64_t changes_saved_ = 0;

  mutable base::Mutex mutex_;
  std::map<data::TableId, TableRecord> records_ ABSL_GUARDED_BY(mutex_);
  mutable uint64_t groups_epoch_ ABSL_GUARDED_BY(mutex_) = 0;
  mutable std::map<std::string, std::shared_ptr<const std::vector<Group>>> groups_
      ABSL_GUARDED_BY(mutex_);
  // By table and by the first token of a shard. It is emptied with `groups_`, and when a record changes.
  mutable std::map<data::TableId, std::map<data::Token, int64_t>> horizons_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::repair
