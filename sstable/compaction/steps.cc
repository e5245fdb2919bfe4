#include "sstable/compaction/steps.h"

#include <algorithm>
#include <span>

#include "base/check.h"

namespace tholos::sstable {

TokenIntervals StepsOf(const std::vector<data::Token>& split_points) {
  TokenIntervals steps = {TokenInterval::All()};
  for (const data::Token point : split_points) {
    THOLOS_CHECK(point > steps.back().first) << "split points ascend";
    steps.back().last = point - 1;
    steps.push_back({.first = point});
  }
  return steps;
}

std::vector<data::Token> WithStepsHalved(const std::vector<data::Token>& split_points,
                                         const std::vector<CompactionCandidate>& inputs,
                                         const TokenInterval& slice, uint64_t bytes_max) {
  std::vector<data::Token> points = split_points;
  for (TokenIntervals open = Intersection(StepsOf(split_points), slice); !open.empty();) {
    const TokenInterval step = open.back();
    open.pop_back();
    double bytes = 0;
    for (const CompactionCandidate& input : inputs) {
      if (const auto common = Intersection(input.tokens, step))
        bytes += static_cast<double>(input.bytes) * common->width() / input.tokens.width();
    }
    if (static_cast<uint64_t>(bytes) <= bytes_max || step.width() * kFragmentsMax <= slice.width())
      continue;
    for (const data::Token middle : SplitPoints(step, 2)) {
      points.push_back(middle);
      open.insert(open.end(), {{step.first, middle - 1}, {middle, step.last}});
    }
  }
  std::ranges::sort(points);
  return points;
}

bool StepRoom::TryAdd(const CompactionCandidate& input, uint64_t bytes_max) {
  const auto step_of = [this](data::Token token) {
    return bytes_.begin() +
           (std::ranges::upper_bound(split_points_, token) - split_points_.begin());
  };
  const std::span steps(step_of(input.tokens.first),
                        step_of(std::max(input.tokens.first, input.tokens.last)) + 1);
  // How much of a file was dropped is only an estimate.
  const uint64_t bytes = input.bytes + std::min(input.dropped_bytes, input.bytes / 8);
  if (std::ranges::max(steps) + bytes > bytes_max) return false;
  for (uint64_t& step : steps) step += bytes;
  return true;
}

uint64_t StepRoom::peak() const { return std::ranges::max(bytes_); }

}  // namespace tholos::sstable
