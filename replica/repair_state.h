// RepairState: what the request path and repair (repair/service.h) tell each other about this node's copy.
//
//   marks   The replica marks the token of every write. Repair takes the marks and compares only those
//           tokens, so a pass costs in proportion to what was written since the last one.
//   gaps    Repair names the tokens in which this node has lost data. The replica serves no reads, Paxos
//           rounds, counter increments or streams there until repair has filled them.
//   passes  Repair tells when they begin. The replica has it record writes that look older (backdated.h).
//
// Everything here is thread-safe and in memory. Repair stores it (repair/ledger.h).
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "base/mutex.h"
#include "data/partition.h"
#include "replica/backdated.h"
#include "replica/token_set.h"
#include "ring/cluster_state.h"

namespace tholos::replica {

// One bit for each of 2^17 equal buckets of tokens. That is 16 KiB, and one bucket of a table of 1 GB is
// half a block.
class WriteMarks {
 public:
  // Call this after the write is readable. A pass that has taken the mark then sees the write.
  void Add(data::Token token) {
    const uint64_t bucket = BucketOf(token);
    std::atomic<uint64_t>& word = words_[bucket / 64];
    const uint64_t bit = uint64_t{1} << (bucket % 64);
    if ((word.load() & bit) == 0) word.fetch_or(bit);
  }
  void Add(const TokenSet& tokens);
  // Returns the marked part of `within`.
  TokenSet Peek(const TokenSet& within) const;
  // The same, and it clears the buckets that lie wholly in `within`.
  TokenSet Take(const TokenSet& within);

  // A write with a time from before this wall second is backdated. RepairState sets it.
  std::atomic<int64_t> floor_seconds = 0;

 private:
  static constexpr int kBits = 17;
  static uint64_t BucketOf(data::Token token) {
    return (static_cast<uint64_t>(token) ^ (uint64_t{1} << 63)) >> (64 - kBits);
  }
  static sstable::TokenInterval TokensOf(uint64_t bucket);

  std::array<std::atomic<uint64_t>, (1 << kBits) / 64> words_ = {};
};

class RepairState {
 public:
  // The first creates the marks. The second returns null for a table that was never written.
  std::shared_ptr<WriteMarks> MarksOf(const data::TableId& table);
  std::shared_ptr<WriteMarks> FindMarks(const data::TableId& table) const;

  void NoteWrite() {
    if (!written_.load()) written_ = true;
  }
  // Returns whether anything was written since the last call.
  bool TakeWritten() { return written_.exchange(false); }

  // The wall second at which the table's latest pass began.
  void NotePass(const data::TableId& table, int64_t seconds);
  int64_t LatestPass(const data::TableId& table) const;
  // Takes that time back to the present, if it is in the future. The pass clock stays.
  void ReturnToPresent(const data::TableId& table, int64_t now_seconds);

  // A table's pass clock is the later of its latest pass and the base (docs/internals/healing.md). Only the ledger lowers the base.
  int64_t PassClock(const data::TableId& table) const;
  int64_t base_seconds() const;
  // The base takes over the pass clocks that are in the future, so that they fall with it.
  void MoveFutureToBase(int64_t now_seconds);
  // Values from before the floor are recorded. It is at or above the base, and for each table at or above its pass clock.
  int64_t floor_seconds() const;
  void SetBase(int64_t seconds, int64_t floor_seconds);

  // Before the first write. A pass proves nothing about the `lag_seconds` before it. `record` makes an arrival durable.
  using Record = std::function<base::Task<absl::Status>(data::TableId, Arrival)>;
  using Hold = std::function<base::Task<absl::Status>(data::TableId, data::Token, int64_t)>;
  void Start(int64_t now_seconds, int64_t lag_seconds, Record record, Hold hold);
  int64_t lag_seconds() const { return lag_seconds_; }
  // Returns when a durable entry covers the arrival, whose time it sets.
  base::Task<absl::Status> RecordArrival(data::TableId table, Arrival arrival);
  void SetRecorded(const data::TableId& table, Arrivals arrivals);
  // Calls `hold`. Afterwards a value with this token and expiry is purged only after a pass that begins later.
  base::Task<absl::Status> HoldExpiry(data::TableId table, data::Token token,
                                      int64_t expiry_seconds);

  // Until the node has asked its peers whether it has lost data, every table counts as a gap.
  void SetUnverified(bool unverified);
  void SetGap(const data::TableId& table, TokenSet tokens);
  bool has_gaps() const { return has_gaps_.load(); }
  // kDataLoss names the part of `tokens` that is in a gap.
  absl::Status CheckComplete(const data::TableId& table, const TokenSet& tokens) const;

  // Only these peers could know that this node was rolled back, and they have not answered.
  void SetAwaited(ring::ReplicaSet peers);
  bool awaits_peers() const { return awaits_peers_.load(); }
  bool Awaits(const ring::NodeId& peer) const;
  // kDataLoss if `table` has Paxos state, and this node may have formed a quorum with such peers alone.
  absl::Status CheckMayVote(const ring::ClusterState& state, const ring::NodeId& self,
                            const data::TableId& table, data::Token token,
                            bool local_serial = false) const;

  void KeepOnlyTablesOf(const data::Schema& schema);

 private:
  void UpdateHasGaps() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void UpdateFloors() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  int64_t PassClockLocked(const data::TableId& table) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  int64_t BackdatedBefore(const data::TableId& table) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  int64_t lag_seconds_ = 0;
  Record record_;
  Hold hold_;
  std::atomic<bool> written_ = false;
  std::atomic<bool> has_gaps_ = false;
  std::atomic<bool> awaits_peers_ = false;
  mutable base::Mutex mutex_;
  ring::ReplicaSet awaited_ ABSL_GUARDED_BY(mutex_);
  bool unverified_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<data::TableId, std::shared_ptr<WriteMarks>> marks_ ABSL_GUARDED_BY(mutex_);
  std::map<data::TableId, int64_t> passes_ ABSL_GUARDED_BY(mutex_);
  std::map<data::TableId, int64_t> clocks_
      ABSL_GUARDED_BY(mutex_);  // passes_, less what the base has taken over
  int64_t base_seconds_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t floor_seconds_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<data::TableId, Arrivals> recorded_ ABSL_GUARDED_BY(mutex_);
  std::map<data::TableId, TokenSet> gaps_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tholos::replica
