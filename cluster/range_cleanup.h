// RangeCleanup drops the data that this node stores for token ranges outside its current ownership.
//
//   Prepare        runs before a metadata value comes into force. If the node has acquired ranges
//                  (acquisitions.h), it drops whatever the tables have of them, before the first write as
//                  a pending replica can arrive. Correctness rests on this step alone.
//   DropUnowned    runs in the background after a ring change, a start or a restore, and frees the space
//                  of everything that the node does not hold.
//
// Both look at the ring and at the tables themselves, so it does not matter how the data got there. Paxos
// state, counter shards and index postings belong to the tables of the keyspace and go with them.
//
// The file ring.epoch (docs/internals/format-node-files.md) holds the epoch of the last acquisition that was prepared.
// It is durable before that epoch comes into force, so a restart never drops a write that the node
// acknowledged as a pending replica. Without the file, the epoch of the node's metadata log takes its place.
//
// Data that may be the last copy is protected in two ways. Tokens that no other node serves are not dropped.
// And a table gets a snapshot first if the data predates this mechanism, or if the node serves the range.
//
// Shard 0 only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "base/async/semaphore.h"
#include "base/async/task.h"
#include "base/file_system.h"
#include "base/log.h"
#include "base/seeded_bugs.h"
#include "cluster/acquisitions.h"
#include "cluster/metadata.h"
#include "cluster/moved_ranges.h"
#include "replica/range_fetch.h"
#include "storage/engine.h"

namespace tholos::cluster {

class RangeCleanup {
 public:
  // Records durably that this node lacks data of tokens that it serves at this epoch.
  using OnLoss = std::function<base::Task<absl::Status>(const Metadata&, const data::TableSchema&,
                                                        sstable::TokenIntervals)>;
  struct Deps {
    base::FileSystem& fs;
    base::Log& log;
    storage::Engine& engine;
    replica::RangeFetcher& fetcher;
    MovedRanges& moved;
    const base::SeededBugs& faults;
    OnLoss on_loss = nullptr;
  };
  RangeCleanup(std::string directory, const ring::NodeId& self, Deps deps)
      : directory_(std::move(directory)), self_(self), deps_(std::move(deps)) {}

  // Reads ring.epoch and prepares `now`, the value that the node starts with. No request may be served yet.
  base::Task<absl::Status> Open(Metadata::Ptr now);
  // After an error `next` must not come into force. `suspend` is called before data is dropped that
  // requests may still reach; it holds them back until the next value is in force. Calls do not overlap.
  base::Task<absl::Status> Prepare(Metadata::Ptr next, std::function<void()> suspend);
  // `now` is in force. Returns kAborted if the ring changes meanwhile.
  base::Task<absl::Status> DropUnowned(Metadata::Ptr now);

 private:
  using Ownership = std::map<std::string, NodeTokens>;  // by keyspace
  using TokensByKeyspace = std::map<std::string, sstable::TokenIntervals>;

  bool HasSameRing(const Metadata& other) const;
  Ownership OwnershipIn(const Metadata& metadata) const;
  TokensByKeyspace AcquiredIn(const Metadata& next, const Ownership& ownership) const;
  bool HeldRecently(const std::string& keyspace, const sstable::TokenIntervals& tokens) const;
  base::Task<absl::Status> DropAcquired(const Metadata& next, const std::string& keyspace,
                                        const NodeTokens& own,
                                        const sstable::TokenIntervals& acquired);
  base::Task<absl::Status> Drop(const data::TableSchema& table,
                                const sstable::TokenIntervals& tokens, bool snapshot);
  base::Task<absl::Status> Save(uint64_t epoch, bool inherited);

  const std::string directory_;
  const ring::NodeId self_;
  const Deps deps_;
  uint64_t epoch_ = 0;       // as in ring.epoch
  bool inherited_ = false;   // The tables may have unowned data that an earlier release left.
  Metadata::Ptr newest_;     // the last value for which Prepare began
  bool prepared_ = false;    // Prepare succeeded for that value.
  Ownership ownership_;      // by the last value that was prepared
  TokensByKeyspace recent_;  // Writes of these tokens may have been accepted since DropUnowned.
  base::Semaphore dropping_{1};
};

}  // namespace tholos::cluster
