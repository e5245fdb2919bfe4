// What to compact next: a pure function of the SSTables' statistics. The strategy is explained in
// strategy.h; the driver is storage's.
//
// Levels. The density of an SSTable is its bytes divided by the share of the shard's tokens that it
// spans: a full-range flush of 64 MiB and one of four parts of a 256 MiB result, 64 MiB over a
// quarter, are a factor of four apart. With base 64 MiB and T4 (f = 4):
//
//   density   0          256 MiB        1 GiB          4 GiB
//             |-- level 0 --|-- level 1 --|-- level 2 --| ...
//
// Outputs are split at tokens that depend on the density alone, so the parts of one run line up
// with those of the next, and compactions on the upper levels are many small disjoint ones that run
// side by side.
//
//   token     -2^63                                             2^63
//   level 2   [   part 1   ][   part 2   ][   part 3   ][  part 4   ]
//             [   part 1   ]                             [  part 4   ]
//              `- pick A                                 `- pick B
//
// Space. Level by level, older versions of rows stay until their runs meet: with T4 up to three
// runs a level, and files of two to three times what is live. So where the rows that newer runs
// replace in the largest one add up to a part of it (a quarter, by default), all are merged:
//
//   largest run   [========================]    100
//   newer runs    [=====] [====] [==] [==]       28, of which 95 % replace rows of the
//   largest: 26.6
//
// How much is replaced is not in the statistics; the owner estimates it (PickerState::replacing).
// A largest run of level 0, which is a few flushes, is left to its level.
// Rows that are new cost no such merge. From halfway to the bound, levels wait: what they would
// merge will be merged soon with everything, unless runs become too many.
//
// Token ranges come and go. The bytes of ranges that were dropped stay in SSTables until these are
// rewritten: once they are 2 % of one, or the disk is short. Ranges that come from another node are
// many small SSTables side by side, which no level would ever merge: so neighbours are joined, each
// byte once.
//
//   token     -2^63                                             2^63
//   level 1        [1][2][3][4][5][6][7][8][9]
//                  `-------- joined --------'
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "data/partition.h"
#include "sstable/compaction/strategy.h"
#include "sstable/compaction/token_interval.h"

namespace tholos::sstable {

// An SSTable as far as this shard holds it.
struct CompactionCandidate {
  uint64_t generation = 0;
  uint64_t bytes = 0;
  TokenInterval tokens;  // first and last
  uint64_t partitions = 0;
  data::Timestamp min_timestamp = 0;
  data::Timestamp max_timestamp = 0;
  // Everything in it has expired, or is a tombstone, before this wall second.
  int64_t max_local_deletion_seconds = data::kNoExpiry;
  // This many bytes in the shard's part of the file are not held any more.
  uint64_t dropped_bytes = 0;
  bool spans_shards = false;  // a compaction would split it
  bool busy = false;          // a compaction has it
  // What a rewrite could free (garbage.h), as shares of the bytes: all that is past its grace period, and the values
  // that have expired.
  double droppable = 0;
  double expired_values = 0;
  uint64_t rows = 0;
  uint64_t deletions = 0;  // past their grace period
  uint64_t partitions_without_cells = 0;
  double largest_partition = 0;   // as a share of the bytes
  bool recently_written = false;  // within the strategy's tombstone_interval_seconds
  bool has_dropped_columns = false;
  // If it is a fragment of a run (steps.h): the share of the shard's tokens that its step covered. Otherwise 0.
  double fragment_share = 0;
  uint64_t tombstones = 0;
  // Reads have spent as much on the purgeable tombstones of all tables with this mark as merging those costs.
  bool slows_reads = false;
};

struct PickerState {
  std::vector<CompactionCandidate> tables;
  TokenInterval slice;       // the shard's
  uint64_t flush_bytes = 0;  // the average flush; 0: none yet
  int64_t now_micros = 0;    // wall time, for windows
  // Tombstones older than this may go.
  int64_t gc_before_seconds = std::numeric_limits<int64_t>::min();
  // The share, from 0 to 1, of the rows of some tables that replace rows of others, both by
  // generation, ascending. None: all do.
  std::function<double(const std::vector<uint64_t>& newer, const std::vector<uint64_t>& largest)>
      replacing;
  // This is the smallest timestamp in memtables: nothing in an SSTable may be dropped that could
  // shadow what they have.
  data::Timestamp memtable_min_timestamp = std::numeric_limits<data::Timestamp>::max();
  // What expires before this second has expired on all clocks.
  int64_t expired_before_seconds = std::numeric_limits<int64_t>::min();
  // What the disk allows: the size of an output, and the room of a compaction (steps.h).
  uint64_t fragment_bytes = uint64_t{1} << 60;
  uint64_t room_bytes = uint64_t{1} << 60;
  // Set while the disk is short: runs are merged once this share of the largest is replaced or deleted.
  std::optional<double> space_bound = std::nullopt;
  // A long merge for space is running. A second one would leave the shard no compaction for its flushes.
  bool has_long_merge = false;
  // Writes cost more than space: by default, runs are merged only once all of the largest is replaced.
  bool disk_is_mostly_empty = false;
};

struct CompactionPick {
  enum class Reason {
    kExpired,  // nothing in them can matter any more: to be dropped unread
    kLevel,    // enough overlap on a level
    kSpace,    // newer runs replace much of the largest one
    kWindow,   // an older time window in more than one SSTable
    kSplit,    // spans shards, or is too large for the disk that is left
    kDropped,  // some of it is not held any more
    kJoin,     // many small ones side by side
    kGarbage,  // much of it has expired or is deleted, or it has dropped columns
  };
  Reason reason = Reason::kLevel;
  int level = 0;
  uint64_t bytes = 0;
  std::vector<uint64_t> generations;  // ascending
  uint64_t replaced_bytes = 0;        // kSpace: what is expected to go
  // Outputs end before the first partition with a token at or beyond each of these.
  std::vector<data::Token> split_points;
  uint64_t room_bytes = 0;   // the disk space that it needs at its peak
  uint64_t freed_bytes = 0;  // what it is expected to free in the end
  bool prompted = false;     // kGarbage: by reads (CompactionCandidate::slows_reads)

  bool IsLongMerge() const { return reason == Reason::kSpace && bytes > uint64_t{16} << 30; }

  // "level 1: 3 4 5 9, 12345 bytes, 3 splits".
  std::string ToString() const;
  friend bool operator==(const CompactionPick&, const CompactionPick&) = default;
};

// All compactions that are due, the most urgent first: what has expired, then lower levels before
// higher ones. They share no SSTable, so any number of them may run side by side. Busy tables are
// left alone, but seen.
std::vector<CompactionPick> PickCompactions(const PickerState& state,
                                            const CompactionStrategy& strategy);

// A compaction of `tables`. If the room does not suffice, it has the densest that fit, unless merging those gains nothing.
std::optional<CompactionPick> PickFitting(CompactionPick::Reason reason,
                                          std::vector<CompactionCandidate> tables,
                                          const PickerState& state,
                                          const CompactionStrategy& strategy);

// The bytes of rows that newer runs replace or delete, estimated.
uint64_t ReplacedBytes(const PickerState& state, const CompactionStrategy& strategy);

// The bytes that compactions will have to read until nothing is due, roughly: the picks that are
// due, and for each what its result will cause further up.
uint64_t CompactionBacklog(const PickerState& state, const CompactionStrategy& strategy);

// The level of a density.
int LevelOf(double density, const CompactionStrategy& strategy, uint64_t flush_bytes);
double DensityOf(const CompactionCandidate& table, const TokenInterval& slice,
                 const CompactionStrategy& strategy);
// Into how many parts of the slice outputs of this density are split.
uint32_t SplitsOf(double density, const CompactionStrategy& strategy);
// Where outputs of a compaction of `inputs` are split.
std::vector<data::Token> SplitPointsFor(const std::vector<CompactionCandidate>& inputs,
                                        const TokenInterval& slice,
                                        const CompactionStrategy& strategy);

}  // namespace tholos::sstable
