#include "tests/sim/checkers/counter_checker.h"

#include "base/check.h"
#include "base/strings.h"

namespace tholos::sim {

int CounterChecker::Begin(const std::string& counter) {
  std::vector<Increment>& increments = counters_[counter];
  THOLOS_CHECK(increments.size() < kIncrementsMax);
  increments.emplace_back();
  return static_cast<int>(increments.size()) - 1;
}

std::optional<std::string> CounterChecker::End(const std::string& counter, int increment,
                                               Outcome outcome) {
  Increment& ended = counters_.at(counter)[static_cast<size_t>(increment)];
  ended.outcome = outcome;
  if (outcome == Outcome::kAcknowledged) ++acknowledged_;
  if (outcome != Outcome::kNotApplied || !ended.seen) return std::nullopt;
  return base::StrCat("counter ", counter, ": increment ", increment,
                      " was seen, and then refused as not applied");
}

int CounterChecker::begun(const std::string& counter) const {
  const auto found = counters_.find(counter);
  return found == counters_.end() ? 0 : static_cast<int>(found->second.size());
}

std::vector<bool> CounterChecker::Required(const std::string& counter) const {
  std::vector<bool> required(kIncrementsMax);
  const auto found = counters_.find(counter);
  if (found == counters_.end()) return required;
  for (size_t i = 0; i < found->second.size(); ++i) {
    const Increment& increment = found->second[i];
    required[i] = increment.outcome == Outcome::kAcknowledged || increment.binds;
  }
  return required;
}

std::optional<std::string> CounterChecker::Observe(const std::string& counter,
                                                   const std::vector<bool>& required,
                                                   std::optional<uint64_t> value, Domain domain) {
  ++observations_;
  std::vector<Increment>& increments = counters_[counter];
  uint64_t left = value.value_or(0);
  for (size_t i = 0; i < kIncrementsMax; ++i, left /= 4) {
    const uint64_t times = left % 4;
    const bool may = i < increments.size() && increments[i].outcome != Outcome::kNotApplied;
    if (times > (may ? 1 : 0) || (times == 0 && required[i])) {
      return base::StrCat("counter ", counter, ": increment ", i, " was counted ", times,
                          " times, ",
                          !may          ? "and was refused, or never made"
                          : required[i] ? "and is acknowledged, or was seen before"
                                        : "and is not acknowledged");
    }
    if (times > 0) increments[i].seen = true;
    if (times > 0 && domain != kNowhere) increments[i].binds = true;
  }
  if (left == 0) return std::nullopt;
  return base::StrCat("counter ", counter, " shows ", *value);
}

std::vector<std::string> CounterChecker::counters() const {
  std::vector<std::string> names;
  for (const auto& [name, increments] : counters_) names.push_back(name);
  return names;
}

}  // namespace tholos::sim
