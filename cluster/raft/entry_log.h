// The log in memory: entries without a gap behind a start, and the voters that they name.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/raft/types.h"

namespace tholos::cluster::raft {

class EntryLog {
 public:
  // Empty, behind `start`.
  explicit EntryLog(SnapshotInfo start);

  uint64_t first_index() const { return start_.last.index + 1; }  // that it may have
  uint64_t last_index() const { return start_.last.index + entries_.size(); }
  Position last() const { return entries_.empty() ? start_.last : PositionOf(*entries_.back()); }
  const SnapshotInfo& start() const { return start_; }
  size_t size() const { return entries_.size(); }
  uint64_t data_bytes() const { return data_bytes_; }

  // The term is known for the entries that are here, and for the one before the first.
  std::optional<uint64_t> TermAt(uint64_t index) const;
  bool Has(uint64_t index) const { return index >= first_index() && index <= last_index(); }
  // Only what it has.
  const EntryPtr& At(uint64_t index) const;
  // From `index` on, until they have `bytes_max`; the first one whatever its size.
  std::vector<EntryPtr> From(uint64_t index, uint64_t bytes_max) const;

  // The entry behind the last one.
  void Append(EntryPtr entry);
  // Forgets the entry `index` and all behind it.
  void TruncateFrom(uint64_t index);
  // Forgets the entries up to `index`, which stays known as the start.
  void CompactTo(uint64_t index);

  // Those that the last entry about them names, and its index (0: they are from the start).
  const std::vector<NodeId>& voters() const { return voters_.back().second; }
  uint64_t voters_index() const { return voters_.back().first; }
  // As of the entry `index`, or of the start.
  const std::vector<NodeId>& VotersAt(uint64_t index) const;
  // The entries up to there as a snapshot that has them would be described.
  SnapshotInfo InfoAt(uint64_t index) const;

 private:
  static Position PositionOf(const Entry& entry) { return {entry.term, entry.index}; }

  SnapshotInfo start_;
  std::deque<EntryPtr> entries_;
  uint64_t data_bytes_ = 0;
  std::vector<std::pair<uint64_t, std::vector<NodeId>>> voters_;  // by index; never empty
};

// What is on disk: the sum of all batches that were written.
struct Stored {
  HardState state;
  EntryLog log{SnapshotInfo()};

  void Add(const Batch& batch);
};

}  // namespace tholos::cluster::raft
