#include "base/sim/trace.h"

// Most strings have a few bytes, and a call into the library would cost more than their hash.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "absl/strings/str_format.h"
#include "base/strings.h"

namespace tholos::base::sim {

void Trace::Fold(MonotonicTime now, std::string_view who, std::string_view what, uint64_t a,
                 uint64_t b) {
  const uint64_t numbers[] = {
      hash_, static_cast<uint64_t>(now.nanos),    a,
      b,     XXH3_64bits(who.data(), who.size()), XXH3_64bits(what.data(), what.size())};
  hash_ = XXH3_64bits(numbers, sizeof numbers);
  ++entries_;
  if (!sink_) return;
  sink_(absl::StrFormat("%14.6fms %-10s %s %d %d", static_cast<double>(now.nanos) / 1e6,
                        ToAbsl(who), ToAbsl(what), a, b));
}

}  // namespace tholos::base::sim
