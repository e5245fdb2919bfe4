#include "data/schema/cdc.h"

#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "base/errors.h"
#include "base/strings.h"
#include "data/types/shown.h"

namespace tholos::data {

// The extension has the TTL and the size, each in four bytes in big-endian order.
CdcLimits CdcLimitsOf(const TableSchema& table) {
  const auto found = table.options.extensions.find(kCdcExtension);
  uint64_t packed = 0;
  if (found == table.options.extensions.end() || found->second.size() != 18 ||
      !absl::SimpleHexAtoi(found->second, &packed))
    return {};
  return {static_cast<int32_t>((packed >> 32) & 0x7FFFFFFF),
          static_cast<int32_t>(packed & 0x7FFFFFFF)};
}

void SetCdcLimits(CdcLimits limits, TableSchema* table) {
  table->options.extensions.erase(kCdcExtension);
  if (limits == CdcLimits()) return;
  table->options.extensions[kCdcExtension] =
      absl::StrFormat("0x%08x%08x", limits.ttl_seconds, limits.size_mib_max);
}

absl::Status SetCdc(const OptionMap& options, TableSchema* table) {
  CdcLimits limits;
  for (const auto& [key, given] : options) {
    const std::string value = absl::AsciiStrToLower(given);
    const char* expected = nullptr;
    bool flag = false;
    if (key == "enabled") {
      if (!absl::SimpleAtob(value, &table->options.cdc)) expected = "true or false";
    } else if (key == "ttl") {
      if (!absl::SimpleAtoi(value, &limits.ttl_seconds) || limits.ttl_seconds < 0)
        expected = "a number of seconds";
    } else if (key == "max_size_in_mb") {
      if (!absl::SimpleAtoi(value, &limits.size_mib_max) || limits.size_mib_max < 4 ||
          limits.size_mib_max > 16384)
        expected = "a number from 4 to 16384";
    } else if (key == "preimage") {
      if (!absl::SimpleAtob(value, &flag) || flag)
        expected = "false (changes have no earlier values)";
    } else if (key == "postimage") {
      if (!absl::SimpleAtob(value, &flag)) expected = "true or false";
    } else if (key == "delta") {
      if (value != "full" && value != "keys") expected = "full or keys";
    } else {
      return base::ConfigError(
          base::StrCat("cdc: unknown option ", Shown(key), "; use enabled, ttl or max_size_in_mb"));
    }
    if (expected != nullptr)
      return base::ConfigError(
          base::StrCat("cdc: ", key, " must be ", expected, ", not ", Shown(given)));
  }
  if (!options.contains("enabled"))
    return base::ConfigError("cdc: the map needs 'enabled': true or false");
  SetCdcLimits(limits, table);
  return absl::OkStatus();
}

OptionMap CdcOptionsOf(const TableSchema& table) {
  const CdcLimits limits = CdcLimitsOf(table);
  return {{"enabled", table.options.cdc ? "true" : "false"},
          {"max_size_in_mb", base::StrCat(limits.size_mib_max)},
          {"ttl", base::StrCat(limits.ttl_seconds)}};
}

}  // namespace tholos::data
