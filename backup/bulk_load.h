// The way in for bulk data: SSTables from a store, a directory or snapshots reach the replicas of today's
// ring.
//
//   files of any ring      ══════ ═══ ═════════   ═══════  (any number of copies, overlapping)
//   today's ranges         |  A B C  |  B C D  |  C D A |
//   pieces                 [ 1 ][ 2 ][    3    ][   4   ]
//
// One replica of a piece merges the files' parts into new SSTables, so that the source is read once and
// its copies become one. All replicas, pending ones too, then take these and add them in one step. A piece
// is done when all of them have it under one ring. Anything else is planned and done again, which is
// harmless because merging is idempotent.
#pragma once

#include <string>
#include <vector>

#include "backup/coverage.h"
#include "backup/peers.h"

namespace tholos::backup {

struct BulkLoad {
  data::TableId table;
  std::string location;  // of the files that are on no node
  std::vector<SourceFile> files;
  bool only_here = false;  // Only this node can read the location.
  bool resumable =
      false;  // The table is loaded only from these files, so progress is kept on disk.
  bool skip_damaged =
      false;  // Damaged and missing files are left out, also if no other replicas cover them.
  Redundancy redundancy = {};
};

struct Piece {
  sstable::TokenInterval tokens;
  ring::ReplicaSet replicas;
  uint64_t source_bytes = 0;  // roughly
};

// The bytes of the files within the tokens, if their partitions are spread evenly.
uint64_t EstimateBytes(const std::vector<SourceFile>& files, const TokenSet& tokens);
// Pure. Leaves out the tokens that are done or in no file.
std::vector<Piece> PlanPieces(const std::vector<ring::RangeReplicas>& ranges,
                              const std::vector<SourceFile>& files, const TokenSet& done,
                              uint64_t piece_bytes);

// Waits for nodes that are down. After an error, part of the data may be in the table.
Task<absl::Status> RunBulkLoad(Context& context, Peers& peers, Job& job, BulkLoad load);

std::string ProgressDirectory(const Context& context);

}  // namespace tholos::backup
