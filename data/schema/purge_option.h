// The table option `purge_within_seconds`. It is stored among the table's extensions, which earlier releases ignore.
#pragma once

#include <cstdint>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "data/schema/schema.h"

namespace tholos::data {

inline constexpr char kPurgeOption[] = "purge_within_seconds";
inline constexpr int32_t kPurgeSecondsMin = 3600;

// 0: the table is purged only by the command.
inline int32_t PurgeSecondsOf(const TableSchema& table) {
  const auto found = table.options.extensions.find(kPurgeOption);
  int32_t seconds = 0;
  const bool has =
      found != table.options.extensions.end() && absl::SimpleHexAtoi(found->second, &seconds);
  return has && seconds >= kPurgeSecondsMin ? seconds : 0;
}

inline void SetPurgeSeconds(int32_t seconds, TableSchema* table) {
  table->options.extensions.erase(kPurgeOption);
  if (seconds != 0)
    table->options.extensions[kPurgeOption] =
        absl::StrCat("0x", absl::Hex(seconds, absl::kZeroPad8));
}

}  // namespace tholos::data
