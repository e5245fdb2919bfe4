// Times, sizes and errors in the words of this module's messages.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "base/strings.h"

namespace tholos::backup {

// For example "2026-12-24T18:30:05.25Z".
inline std::string ShowTime(int64_t micros) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", absl::FromUnixMicros(micros),
                          absl::UTCTimeZone());
}

// For example "1.5 GiB".
inline std::string ShowBytes(uint64_t bytes) {
  if (bytes < 1024) return base::StrCat(bytes, " bytes");
  double value = static_cast<double>(bytes) / 1024;
  const char* unit = "KMGTPE";
  for (; value >= 1024; value /= 1024) ++unit;
  return absl::StrFormat("%.1f %ciB", value, *unit);
}

inline std::string MessageOf(const absl::Status& status) { return std::string(status.message()); }

inline absl::Status Prefixed(std::string_view prefix, const absl::Status& status) {
  if (status.ok()) return status;
  return {status.code(), base::StrCat(prefix, ": ", status.message())};
}

}  // namespace tholos::backup
