#include "data/schema/rate_limit.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/errors.h"
#include "base/strings.h"
#include "data/types/shown.h"

namespace tholos::data {
namespace {

constexpr char kMaxReads[] = "max_reads_per_second";
constexpr char kMaxWrites[] = "max_writes_per_second";
// The extension is a blob with both rates, as 4 big-endian bytes each.
constexpr size_t kRateLimitChars = 18;

}  // namespace

absl::StatusOr<RateLimit> RateLimit::FromOptions(const OptionMap& options) {
  RateLimit limit;
  for (const auto& [name, text] : options) {
    if (name != kMaxReads && name != kMaxWrites)
      return base::ConfigError(base::StrCat(kRateLimitOption, " has ", kMaxReads, " and ",
                                            kMaxWrites, ", but no ", Shown(name)));
    uint32_t& rate = name == kMaxReads ? limit.reads_per_second : limit.writes_per_second;
    if (!absl::SimpleAtoi(text, &rate) || rate == 0)
      return base::ConfigError(
          base::StrCat(name, " must be an integer from 1 to ", UINT32_MAX, ", not ", Shown(text)));
  }
  return limit;
}

RateLimit RateLimit::Of(const TableSchema& table) {
  const auto found = table.options.extensions.find(kRateLimitOption);
  uint64_t both = 0;
  if (found == table.options.extensions.end() || found->second.size() != kRateLimitChars ||
      !absl::SimpleHexAtoi(found->second, &both))
    return {};
  return {static_cast<uint32_t>(both >> 32), static_cast<uint32_t>(both)};
}

void RateLimit::StoreIn(TableSchema* table) const {
  table->options.extensions.erase(kRateLimitOption);
  if (empty()) return;
  table->options.extensions[kRateLimitOption] =
      absl::StrCat("0x", absl::Hex(reads_per_second, absl::kZeroPad8),
                   absl::Hex(writes_per_second, absl::kZeroPad8));
}

OptionMap RateLimit::ToOptions() const {
  OptionMap options;
  if (reads_per_second != 0) options[kMaxReads] = base::StrCat(reads_per_second);
  if (writes_per_second != 0) options[kMaxWrites] = base::StrCat(writes_per_second);
  return options;
}

}  // namespace tholos::data
