// PartitionRead: turns logged writes of one partition into changes, by reading what they touched. It does no I/O.
//
// A range deletion does not remove rows with later timestamps, and a consumer knows no timestamps. The rows that
// exist in a deleted range are therefore sent again after it.
#pragma once

#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "base/seeded_bugs.h"
#include "coordinator/coordinator.h"
#include "ring/placement.h"
#include "storage/changes/entry.h"
#include "watch/row_format.h"

namespace tholos::watch {

// A change, after the backlog's order of its write.
using OrderedChange = std::pair<uint64_t, Change>;

// Unless a write is final, its changes get ids of their own, so that they hide no later delivery of it.
enum class Standing : uint8_t {
  kFinal,
  kOrphaned,     // Only former replicas have reported it, so the read may not see it.
  kProvisional,  // The ring is changing, and no quorum of the future replicas has reported it.
};

class PartitionRead {
 public:
  struct Write {
    uint64_t order = 0;
    Standing standing = Standing::kFinal;
    size_t reports = 0;
    uint64_t ring_epoch = 0;
    bool predates_ring = false;
    size_t replicas = 0;
  };

  // `format` outlives it.
  PartitionRead(const RowFormat& format, data::DecoratedKey key)
      : format_(&format), key_(std::move(key)) {}

  // Before the first page.
  void Add(Write write, std::vector<storage::ChangedPart> parts);
  const data::DecoratedKey& key() const { return key_; }
  const absl::InlinedVector<Write, 1>& writes() const { return writes_; }

  data::ReadCommand NextCommand(int64_t now_seconds) const;
  absl::Status TakePage(const coordinator::ReadPage& page, int64_t now_seconds,
                        const base::SeededBugs& faults, std::vector<OrderedChange>* out);
  bool begun() const { return after_.has_value(); }
  bool done() const { return done_; }

  ring::ReplicaSet including;  // coordinator::RequestOptions
  bool alone = false;          // It exceeds its share of a batch.

 private:
  struct Part {
    storage::ChangedPart changed;
    Write write;
  };
  OrderedChange Identified(Change change, const Part& part, bool shows_write = false) const;
  absl::Status AddDeletions(const data::Partition& found, int64_t now_seconds,
                            std::vector<OrderedChange>* out);

  const RowFormat* format_;
  data::DecoratedKey key_;
  absl::InlinedVector<Write, 1> writes_;
  absl::InlinedVector<Part, 1> rows_;  // These have no change yet.
  std::vector<Part> others_;           // static rows, ranges and the partition
  std::vector<data::Slice> deleted_;
  std::optional<data::Position> after_;
  bool done_ = false;
};

}  // namespace tholos::watch
