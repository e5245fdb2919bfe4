// ScanAggregator: applies a command's filters to rows, and aggregates or collects those that pass.
// Replicas give it encoded rows, and the coordinator gives it reconciled ones where replicas differ.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "data/scan/scan.h"

namespace tholos::data {

class ScanAggregator {
 public:
  // `command` outlives the aggregator.
  explicit ScanAggregator(const ScanCommand& command);

  // The arguments stay valid until the partition's last row has been added.
  void BeginPartition(const DecoratedKey& key, const std::optional<Row>& static_row);
  // Takes a canonical row body (codec.h) without decoding it. Returns false, having done nothing, if
  // the row has a tombstone other than a collection's, an expired value or a counter that the command
  // names, is malformed, or `covering` may shadow a part of it. Such a row must be decoded and given to
  // AddRow. Unless the command wants a digest, the cells behind the last column that it names are not checked.
  bool TryAddEncoded(std::string_view clustering, std::string_view body, const Deletion& covering);
  // The tombstones of collections in the rows that TryAddEncoded has taken.
  uint64_t complex_deletions() const { return complex_deletions_; }
  // Nothing in `row` is shadowed. Dead rows are ignored. kDataLoss for a malformed counter.
  absl::Status AddRow(std::string_view clustering, const Row& row);
  // A partition that has a live static cell and no live row counts as a row of nulls.
  void EndPartition();

  // Groups by partition, or rows, have reached the command's groups_max or kScanGroupBytes.
  bool IsFull() const;
  // Groups by value, or rows, have passed kScanResultBytesMax. Further rows are then ignored.
  bool IsTooLarge() const { return too_large_; }
  std::vector<ScanGroup> TakeGroups();
  std::vector<Partition> TakePartitions() { return std::move(partitions_); }

 private:
  using Partials = std::vector<PartialAggregate>;
  // The present row's value of a column that the command names.
  struct Slot {
    ScanColumn column;
    size_t fixed_size = 0;
    bool present = false;
    std::string_view value;
    std::string counter;
  };
  struct Filter {
    const ScanFilter* filter = nullptr;
    const Slot* slot = nullptr;
    bool compares_bytes = false;  // The filter is = or IN, and equal values have equal bytes.
  };
  struct Aggregate {
    const ScanAggregate* aggregate = nullptr;
    const Slot* slot = nullptr;  // Null for kCountRows.
  };

  const Slot* SlotOf(const ScanColumn& column);
  bool SetValue(uint64_t column, std::string_view value);
  bool ParseBody(std::string_view body, const Deletion& covering);
  bool ParseBodyWithCollections(std::string_view body);
  bool PassesFilters() const;
  void Accumulate();
  Partials* OpenGroup();
  Partials* FindValueGroup();
  bool CollectEncoded(std::string_view clustering, std::string_view body, const Deletion& covering);
  void Collect(std::string_view clustering, const Row& row);
  Row Project(const Row& row) const;

  const ScanCommand& command_;
  const size_t group_bytes_;
  std::vector<Slot> slots_;   // Never reallocated.
  uint64_t columns_end_ = 0;  // A live row is not parsed from this column on.
  std::vector<Filter> filters_;
  std::vector<Aggregate> aggregates_;
  std::vector<const Slot*> group_by_;

  const DecoratedKey* key_ = nullptr;
  const std::optional<Row>* static_row_ = nullptr;
  bool partition_has_rows_ = false;
  bool partition_is_collected_ = false;
  Partials* open_group_ = nullptr;  // Of all rows, or of the present partition.

  std::vector<ScanGroup> groups_;
  std::map<std::string, Partials> value_groups_;
  std::vector<Partition> partitions_;
  uint64_t rows_ = 0;   // In partitions_.
  uint64_t bytes_ = 0;  // Of the groups or partitions.
  bool too_large_ = false;
  std::string value_key_;
  uint64_t complex_deletions_ = 0;
  std::string reduced_;
  Row decoded_;
};

}  // namespace tholos::data
