// What a register may show that is changed by conditional writes alone: whether one order of all
// operations explains all answers, in which each took effect between its call and its answer
// (linearizability).
//
// Every change writes a value of its own, which names its operation and the value that it found. So the
// values form a chain, and the order is the chain's: there is nothing to search for.
//
//   ""  <-  1  <-  4  <-  2        reads, and changes whose condition did not hold, saw one of them
//
// What ended without an answer may be in the chain, or not. If it is, then before whatever began after it
// had ended: the next one who looks makes sure of that. *Plain* reads, which do not, may miss it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"

namespace tholos::sim {

class ChainChecker {
 public:
  // An operation begins. Its number is in what it writes.
  uint64_t Begin(const std::string& key, absl::Duration now, bool plain = false);
  // What operation `number` writes over `found`.
  std::string Next(const std::string& key, uint64_t number, const std::string& found);

  // kRefused is an error that promises that nothing was written, such as UNAVAILABLE or OVERLOADED.
  enum class Outcome { kApplied, kNotApplied, kRefused, kUnknown };
  // `seen`: of one that was answered, the value that it found.
  void End(const std::string& key, uint64_t number, absl::Duration now, Outcome outcome,
           const std::string& seen);

  // Everything has ended. What is wrong with the whole history, if something is.
  std::vector<std::string> Check() const;

  std::vector<std::string> keys() const;
  uint64_t applied() const { return applied_; }
  uint64_t answered() const { return answered_; }

 private:
  struct Operation {
    absl::Duration began;
    bool plain = false;
    absl::Duration ended = absl::InfiniteDuration();
    std::optional<Outcome> outcome;
    std::string seen;
  };
  struct Register {
    std::map<uint64_t, Operation> operations;
    std::map<std::string, std::string>
        before;  // each value that may have been written: what it found
  };
  static std::optional<std::string> Check(const std::string& key, const Register& checked);

  std::map<std::string, Register> registers_;
  uint64_t next_ = 1;
  uint64_t applied_ = 0;
  uint64_t answered_ = 0;
};

}  // namespace tholos::sim
