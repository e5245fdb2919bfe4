#include "node/log_throttle.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"

namespace tholos::node {
namespace {

constexpr size_t kLineKindsMax = 1000;
constexpr size_t kLineKindBytesMax = 300;

// Ids are hexadecimal, so the letters a to f go with the digits.
std::string KindOfLine(std::string_view line) {
  std::string kind;
  for (const char c : line) {
    if (kind.size() < kLineKindBytesMax && !absl::ascii_isxdigit(static_cast<unsigned char>(c)))
      kind += c;
  }
  return kind;
}

}  // namespace

std::optional<uint64_t> LogThrottle::Admit(std::string_view line, base::MonotonicTime now) {
  if (kinds_.size() >= kLineKindsMax) kinds_.clear();
  Kind& kind = kinds_[KindOfLine(line)];
  if (!kind.limiter.TryTake(now, kInterval, kInterval * kBurst)) {
    ++kind.left_out;
    return std::nullopt;
  }
  return std::exchange(kind.left_out, 0);
}

}  // namespace tholos::node
