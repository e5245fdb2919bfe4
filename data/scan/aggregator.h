// ScanAggregator: applies a command's filters and aggregates to rows. Replicas give it encoded rows,
// and the coordinator gives it reconciled ones where replicas differ.
#pragma once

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

  void BeginPartition(const DecoratedKey& key);
  // Takes a canonical row body (codec.h) without decoding it. Returns false, having done nothing, if
  // the row has a tombstone, an expired value or a collection, is malformed, or `covering` shadows a
  // part of it. Such a row must be decoded and given to AddRow.
  bool TryAddEncoded(std::string_view body, const Deletion& covering);
  // Nothing in `row` is shadowed. Dead rows are ignored. kDataLoss for a malformed counter.
  absl::Status AddRow(const Row& row);
  // A partition that has a live static cell and no live row counts as a row of nulls.
  void AddStaticRowAlone();

  bool partition_has_rows() const { return partition_has_rows_; }
  // The groups have reached the command's groups_max, or kScanGroupBytes.
  bool IsFull() const;
  std::vector<ScanGroup> TakeGroups() { return std::move(groups_); }

 private:
  struct Slot {
    ScanColumn column;
    size_t fixed_size = 0;
    bool present = false;
    std::string_view value;
    std::string counter;
  };
  size_t SlotOf(const ScanColumn& column);
  bool SetValue(uint64_t column, std::string_view value);
  bool PassesFilters() const;
  void Accumulate();

  const ScanCommand& command_;
  std::vector<Slot> slots_;  // The present row's values of the columns that the command names.
  std::vector<size_t> filter_slots_;
  std::vector<size_t> aggregate_slots_;
  DecoratedKey key_;
  bool partition_has_rows_ = false;
  bool group_is_open_ = false;
  std::vector<ScanGroup> groups_;
  size_t key_bytes_ = 0;  // Of all groups.
};

// Appends the groups of later tokens. Without by_partition, it merges them into the only group.
void AppendScanGroups(const ScanCommand& command, std::vector<ScanGroup> later,
                      std::vector<ScanGroup>* groups);
// Whether `groups` have reached the command's groups_max, or about kScanGroupBytes of memory. Their keys
// have `key_bytes` in all.
bool AreScanGroupsFull(const ScanCommand& command, const std::vector<ScanGroup>& groups,
                       size_t key_bytes);

}  // namespace tholos::data
