// LogThrottle: keeps a fault that every request meets, such as a full disk, from flooding the log.
//
// Lines are similar if they differ only in numbers and ids. Each kind has a burst of 20 lines, and
// then one line every 10 seconds, which says how many were left out.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "base/rate_limiter.h"
#include "base/time.h"

namespace tholos::node {

// Not thread-safe.
class LogThrottle {
 public:
  static constexpr int kBurst = 20;
  static constexpr absl::Duration kInterval = absl::Seconds(10);

  // Returns nothing if the line is to be left out, and otherwise how many similar ones were before it.
  std::optional<uint64_t> Admit(std::string_view line, base::MonotonicTime now);

 private:
  struct Kind {
    base::RateLimiter limiter;
    uint64_t left_out = 0;
  };
  absl::flat_hash_map<std::string, Kind> kinds_;
};

}  // namespace tholos::node
