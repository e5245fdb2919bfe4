// What a counter may show. Every increment of a counter adds another power of four, so that the digits of its
// value, to base 4, tell how often each was counted:
//
//   adds 1, 4, 16 and 64;  1 + 16 + 2 * 64 = 2 0 1 1 (base 4): the last was counted twice, the second never
//
// An acknowledged increment is counted once in every read that began later, one refused as not applied never, any
// other at most once. What a read has seen later ones see, too.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/checkers/checker.h"

namespace tholos::sim {

class CounterChecker {
 public:
  static constexpr int kIncrementsMax = 31;  // of one counter: 4^31 is beyond 63 bits

  // The next increment of the counter; at most kIncrementsMax. What it adds is 4 to that power.
  int Begin(const std::string& counter);
  // Returns what is wrong, or nothing.
  std::optional<std::string> End(const std::string& counter, int increment, Outcome outcome);
  int begun(const std::string& counter) const;

  // What a read that starts now must see.
  std::vector<bool> Required(const std::string& counter) const;
  // A read that started when `required` was so saw `value` (nothing: null). Returns what is wrong, or nothing.
  std::optional<std::string> Observe(const std::string& counter, const std::vector<bool>& required,
                                     std::optional<uint64_t> value, Domain domain = kEverywhere);

  uint64_t acknowledged() const { return acknowledged_; }
  uint64_t observations() const { return observations_; }
  std::vector<std::string> counters() const;

 private:
  struct Increment {
    std::optional<Outcome> outcome;  // nothing: under way
    bool seen = false;
    bool binds = false;  // it was seen by a read whose domain was not kNowhere
  };
  std::map<std::string, std::vector<Increment>> counters_;
  uint64_t acknowledged_ = 0;
  uint64_t observations_ = 0;
};

}  // namespace tholos::sim
