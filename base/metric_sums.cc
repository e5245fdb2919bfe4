#include "base/metric_sums.h"

#include <algorithm>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"

namespace tholos::base {

MetricSums::MetricSums(const std::string& prometheus_text) {
  const std::vector<std::string> lines = absl::StrSplit(prometheus_text, '\n');
  for (const std::string& line : lines) {
    const size_t space = line.rfind(' ');
    if (line.starts_with('#') || space == std::string::npos) continue;
    double value = 0;
    if (!absl::SimpleAtod(line.substr(space + 1), &value)) continue;
    sums_[line.substr(0, line.find_first_of("{ "))] += value;
  }
}

uint64_t MetricSums::Of(std::string_view name) const {
  const auto found = sums_.find(name);
  return found == sums_.end() ? 0 : static_cast<uint64_t>(std::max(0.0, found->second));
}

}  // namespace tholos::base
