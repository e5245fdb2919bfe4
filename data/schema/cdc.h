// The map form of the table option `cdc`, as in ScyllaDB. TableOptions::cdc says whether the table has a
// change log. Limits other than the defaults are stored among its extensions, which earlier releases ignore.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "data/schema/schema.h"

namespace tholos::data {

inline constexpr char kCdcExtension[] = "change_log";

struct CdcLimits {
  int32_t ttl_seconds = 86400;  // 0: entries do not expire
  int32_t size_mib_max = 1024;  // on each node
  friend bool operator==(const CdcLimits&, const CdcLimits&) = default;
};

CdcLimits CdcLimitsOf(const TableSchema& table);
void SetCdcLimits(CdcLimits limits, TableSchema* table);
// kInvalidArgument names the key or the value that is wrong.
absl::Status SetCdc(const OptionMap& options, TableSchema* table);
// The inverse of SetCdc.
OptionMap CdcOptionsOf(const TableSchema& table);

}  // namespace tholos::data
