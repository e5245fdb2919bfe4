// Times, sizes and errors in the words of this module's messages.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_format.h"
#include "absl/time/time.h"
#include "base/annotate.h"
#include "base/byte_words.h"
#include "base/strings.h"

namespace tholos::backup {

// For example "2026-12-24T18:30:05.25Z".
inline std::string ShowTime(int64_t micros) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", absl::FromUnixMicros(micros),
                          absl::UTCTimeZone());
}

using base::ShowBytes;

inline std::string MessageOf(const absl::Status& status) { return std::string(status.message()); }

}  // namespace tholos::backup
