// MutationBuilder: collects rows and tombstones, in any order, into one encoded mutation for each partition.
//
// A row is encoded when it is added, into the string that becomes the mutation. That string is the result, unless the partition has
// more than rows, or its rows came out of order. Then they are copied once. The result is what the merge law gives of the parts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "data/balanced_merge.h"
#include "data/encoded_mutation.h"
#include "data/range_tombstones.h"
#include "data/row_parts.h"

namespace tholos::data {

class MutationBuilder {
 public:
  // The key is not empty, and within kKeyBytesMax.
  struct Target {
    const TableId& table;
    std::string_view key;
  };

  // What is empty adds nothing, not even its partition. The parts of a row are in order.
  void AddRow(const Target& target, std::string_view clustering, const RowParts& row);
  void AddStaticRow(const Target& target, const RowParts& row);
  void AddDeletions(const Target& target, const Deletion& deletion, const RangeTombstones& ranges);

  // If all goes to one partition, its mutation has about this size.
  void ExpectBytes(size_t bytes) { expected_bytes_ = bytes; }

  // It grows with each addition that is not empty.
  uint64_t additions() const { return additions_; }
  // Partitions are numbered in the order in which they came.
  size_t size() const { return updates_.size(); }
  const DecoratedKey& key(size_t partition) const { return updates_[partition].mutation.key; }
  // It may be called once for each partition, after the last addition.
  EncodedMutation Take(size_t partition);
  void Clear();

 private:
  static void MergeRangesInto(RangeTombstones* into, RangeTombstones from);
  struct Head {
    Partition partition;  // It gets the range tombstones at the end.
    BalancedMerge<RangeTombstones, MergeRangesInto> ranges = {};
  };
  struct Update {
    EncodedMutation mutation;
    size_t rows_at = 0;                 // in its bytes, behind a row count of one byte
    std::vector<size_t> later_rows_at;  // of all but the first
    std::unique_ptr<Head> head;         // all but the rows; null: nothing
  };

  // A new one has room for `row_bytes`.
  Update& UpdateOf(const Target& target, size_t row_bytes);
  Update& Begin(const Target& target, size_t row_bytes);
  static bool IsAscending(const Update& update);
  static Head& HeadOf(Update& update);
  static std::string Rebuilt(Update& update);

  absl::InlinedVector<Update, 2> updates_;
  // It is filled only once there are too many to search.
  absl::flat_hash_map<std::pair<TableId, std::string>, size_t> numbers_;
  size_t expected_bytes_ = 0;
  uint64_t additions_ = 0;
};

}  // namespace tholos::data
