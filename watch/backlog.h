// Backlog: the writes that a stream has read from the logs and not yet delivered. It merges the reports of the
// replicas of each write. A cursor never passes a write in here.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "base/time.h"
#include "storage/changes/entry.h"
#include "watch/cursor.h"

namespace tholos::watch {

class Backlog {
 public:
  static constexpr size_t kBytesMax = 1 << 20;
  using Id = std::pair<uint64_t, uint64_t>;
  struct Write {
    Id id;
    data::Token token = 0;
    std::string body;
    // The replicas that have it, and where in their logs.
    struct Report {
      ring::NodeId node;
      uint64_t order = 0;
    };
    absl::InlinedVector<Report, 3> reports;
    base::MonotonicTime since;  // its first report, or its last failed read
    int failures = 0;
    bool predates_ring = true;  // All its reports are older than the ring change.
    bool provisional = false;   // It was delivered, and a ring change may still undo it.
  };
  // By the order of their first reports.
  using Writes = std::map<uint64_t, Write>;

  // What a report takes in here.
  static size_t BytesOf(std::string_view body) { return body.size() + 256; }
  // How much of each replica's reports it holds, and about twice that of remembered ids. It may change at any time.
  void set_bytes_max(size_t bytes) { bytes_max_ = bytes; }

  void Add(const ring::NodeId& node, storage::ChangePosition position,
           const storage::ChangeEntry& entry, bool predates_ring, base::MonotonicTime now);
  // With `remember`, the first reports of other replicas are dropped. A second report of one replica
  // is not: the same write has an effect again after a tombstone was purged, or after a cleanup.
  void Remove(uint64_t order, bool remember);
  // Ids are remembered for one to two minutes, unless they exceed their bytes.
  void ForgetOldIds(base::MonotonicTime now);

  Writes& writes() { return writes_; }
  const Writes& writes() const { return writes_; }
  bool empty() const { return writes_.empty(); }
  uint64_t last_order() const { return last_order_; }
  // Where the first undelivered write of a node's log is.
  std::optional<storage::ChangePosition> FirstOf(const ring::NodeId& node) const;
  // The tokens of the writes that each node has reported up to this order.
  TokensByNode TokensUpTo(uint64_t order) const;
  // No more of this node's log should be read.
  bool IsFull(const ring::NodeId& node) const;
  size_t bytes() const;

 private:
  struct Reported {
    absl::btree_map<uint64_t, storage::ChangePosition> positions;
    size_t bytes = 0;
  };

  // Notes the report, and returns whether it is the node's first one of a delivered write.
  bool IsLateReport(const Id& id, const ring::NodeId& node);
  // Nodes that share a bit only cause repeats.
  uint64_t BitOf(const ring::NodeId& node);

  size_t bytes_max_ = kBytesMax;
  Writes writes_;
  absl::flat_hash_map<Id, uint64_t> orders_;
  std::map<ring::NodeId, Reported> by_node_;
  uint64_t last_order_ = 0;
  // The values are the bits of the nodes that have reported the write.
  absl::flat_hash_map<Id, uint64_t> delivered_;
  absl::flat_hash_map<Id, uint64_t> delivered_earlier_;
  std::vector<ring::NodeId> numbered_;
  base::MonotonicTime rotated_;
};

}  // namespace tholos::watch
