// Increments of one partition, summed, and what a leader makes of them: its shards (data/counter.h),
// after they have counted so much more. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/uuid.h"
#include "data/partition.h"
#include "data/read.h"

namespace tholos::coordinator {

// A client's mutation of a table of counters, in parts.
struct CountedParts {
  // What a leader has to count; the key alone if there is nothing.
  data::Mutation increments;
  // What is written as it is: deletions.
  data::Mutation others;
};
CountedParts SplitCounted(data::Mutation mutation);

// The one who counts. Its shard in a counter is data::ShardHost(id, birth). The default is the owner
// of increments with a request id before the first cut; no node has that id.
struct ShardOwner {
  base::Uuid id = {};
  data::Timestamp birth = 0;
};

// The id of the owner of a Paxos instance's increments. It is nil for the instance of the whole cluster.
base::Uuid OwnerIdOfInstance(uint64_t instance);

// The least clock that the next version of a shard may have.
struct ShardClock {
  data::Timestamp now = 0;
  // A shard must be newer than every fold of its counter. With other replicas, this one may not
  // have the fold yet, so the clock is at least the owner's birth, which is above every cut. The
  // only replica needs to exceed the counter's own cells alone. A cut from a clock that was wrong
  // then does not affect other counters.
  bool only_replica = false;
};

// A row with a counter that has more shards than its replicas need.
struct CrowdedRow {
  std::optional<std::string> clustering;  // nothing: the static row
  data::Timestamp cut_min = 0;            // a fold with a smaller cut would not help
  friend bool operator==(const CrowdedRow&, const CrowdedRow&) = default;
};

class Increments {
 public:
  Increments(data::TableId table, data::DecoratedKey key) : table_(table), key_(std::move(key)) {}

  // kDataLoss if `update` has anything but increments that are to be counted. kInvalid if a sum overflows.
  absl::Status Add(const data::Partition& update);
  // Counters: what it takes to read and to write them.
  size_t size() const { return sums_.size(); }
  const data::DecoratedKey& key() const { return key_; }
  const data::TableId& table() const { return table_; }

  // Reads all that Count needs.
  data::ReadCommand Read(int64_t now_seconds) const;
  // The next shards of `owner`, given what is there. kInvalid if a counter would overflow.
  absl::StatusOr<data::Mutation> Count(const data::Partition& before, const ShardOwner& owner,
                                       const ShardClock& clock) const;

 private:
  data::TableId table_;
  data::DecoratedKey key_;
  // By clustering key, nothing for the static row, and column.
  std::map<std::pair<std::optional<std::string>, data::ColumnId>, int64_t> sums_;
};

// Returns the rows of `written`, a result of Count on `before`, with a counter that now has more
// unfolded shards than `replicas`. One shard for each Paxos instance is allowed on top.
absl::StatusOr<std::vector<CrowdedRow>> FindCrowdedRows(const data::Partition& before,
                                                        const data::Partition& written,
                                                        size_t replicas);

}  // namespace tholos::coordinator
