// What a replica is asked to compute over a token range, and its result (docs/internals/scans.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "data/read.h"
#include "data/scan/exact_sum.h"

namespace tholos::data {

// A command has at most this many filters, and as many aggregates and GROUP BY columns.
inline constexpr size_t kScanTermsMax = 64;
// A step ends with the token at which it has scanned this many bytes, or has groups or rows of
// that many.
inline constexpr uint64_t kScanStepBytes = 8 << 20;
inline constexpr uint64_t kScanGroupBytes = 1 << 20;
// Groups by value and rows take at most this much memory. Beyond it, ordinary reads take over.
inline constexpr uint64_t kScanResultBytesMax = 2 << 20;

// A regular column that has one cell, or a counter.
struct ScanColumn {
  ColumnId id = 0;
  DataType type;
};

// A row passes if the column is not null and compares to one of `values` in an accepted way.
struct ScanFilter {
  static constexpr uint8_t kLess = 1, kEqual = 2, kGreater = 4;
  ScanColumn column;
  uint8_t accepted = kEqual;
  std::vector<std::string> values;
};

struct ScanAggregate {
  // The numbers are on the wire.
  enum class Kind : uint8_t { kCountRows = 0, kCount = 1, kSum = 2, kMin = 3, kMax = 4 };
  Kind kind = Kind::kCountRows;
  ScanColumn column;  // Unused by kCountRows.
  // Sums need integers or floating-point numbers, and extremes need values of a fixed size.
  bool IsSupported() const;
};

enum class ScanOutput : uint8_t {
  kTotal,        // All rows are one group.
  kByPartition,  // Each partition is a group.
  kByValue,      // Rows with equal values in the `group_by` columns are a group.
  kRows,         // The rows themselves. The command has a filter and no aggregate.
};

struct ScanCommand {
  // The result of a later token range follows that of an earlier one, so a page can end between them.
  bool is_in_token_order() const {
    return output == ScanOutput::kByPartition || output == ScanOutput::kRows;
  }

  TableId table;
  TokenRange range;
  int64_t now_seconds = 0;
  std::vector<ScanFilter> filters;
  std::vector<ScanAggregate> aggregates;
  ScanOutput output = ScanOutput::kTotal;
  // For kByValue. Only groups whose keys (group_key.h) are greater than `groups_after` are wanted.
  std::vector<ScanColumn> group_by;
  std::string groups_after;
  // For kRows: the static and regular columns to return, in ascending order.
  std::vector<ColumnId> projection;
  bool wants_digest = false;
  // A step ends with the token at which it reaches one of these. With kRows, each returned row counts
  // as a group. With kByValue, the step goes on and keeps the groups with the smallest keys.
  uint64_t rows_max = 1 << 16;
  uint64_t groups_max = 1 << 16;
};

// One aggregate over some rows.
struct PartialAggregate {
  int64_t count = 0;  // Of the rows or values that were taken.
  __int128 integer_sum = 0;
  ExactSum float_sum;
  Value extreme;
};

// A group has at least one row.
struct ScanGroup {
  DecoratedKey key;  // The partition's key, or with kByValue the group's key and token 0.
  std::vector<PartialAggregate> aggregates;
};

struct ScanResult {
  std::vector<ScanGroup> groups;  // In the order of their keys.
  // The last token that the result covers, if that is before the end of the range.
  std::optional<Token> end;
  // Covers all scanned data, with tombstones and rows that fail a filter. 0 if not wanted.
  base::Hash128 digest;
  uint64_t tombstones = 0;
  // For kRows: the partitions that have a matching row, and the number of rows that were scanned.
  std::vector<Partition> partitions;
  uint64_t scanned_rows = 0;
  // The step gave up at `end` and has neither groups nor rows. Only with kByValue and kRows.
  bool too_large = false;
};

// The layouts are in docs/internals/format-internode.md. Decoders return kDataLoss for malformed bytes, and for
// a result that cannot belong to `command`.
std::string EncodeScanCommand(const ScanCommand& command);
absl::StatusOr<ScanCommand> DecodeScanCommand(std::string_view bytes);
std::string EncodeScanResult(const ScanResult& result);
absl::StatusOr<ScanResult> DecodeScanResult(const ScanCommand& command, std::string_view bytes);

}  // namespace tholos::data
