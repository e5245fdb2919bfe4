// Sizes in messages to people.
#pragma once

#include <cstdint>
#include <string>

#include "absl/strings/str_format.h"
#include "base/strings.h"

namespace tholos::base {

// For example "1.5 GiB".
inline std::string ShowBytes(uint64_t bytes) {
  if (bytes < 1024) return StrCat(bytes, " bytes");
  double value = static_cast<double>(bytes) / 1024;
  const char* unit = "KMGTPE";
  for (; value >= 1024; value /= 1024) ++unit;
  return absl::StrFormat("%.1f %ciB", value, *unit);
}

}  // namespace tholos::base
