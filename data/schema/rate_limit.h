// The table option `per_partition_rate_limit`, as in ScyllaDB. It is stored among the table's extensions.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "data/schema/schema.h"

namespace tholos::data {

inline constexpr char kRateLimitOption[] = "per_partition_rate_limit";

struct RateLimit {
  static absl::StatusOr<RateLimit> FromOptions(const OptionMap& options);
  static RateLimit Of(const TableSchema& table);
  void StoreIn(TableSchema* table) const;
  OptionMap ToOptions() const;
  bool empty() const { return reads_per_second == 0 && writes_per_second == 0; }

  // 0: no limit.
  uint32_t reads_per_second = 0;
  uint32_t writes_per_second = 0;
};

}  // namespace tholos::data
