// Reads back the text of Metrics::RenderText.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace tholos::base {

// The sums of a node's metrics over their labels, from Prometheus text.
class MetricSums {
 public:
  explicit MetricSums(const std::string& prometheus_text);
  uint64_t Of(std::string_view name) const;  // 0 if there is none

 private:
  std::map<std::string, double, std::less<>> sums_;
};

}  // namespace tholos::base
