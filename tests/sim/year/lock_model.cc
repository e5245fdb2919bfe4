#include "tests/sim/year/lock_model.h"

#include <set>
#include <utility>

namespace tholos::sim::year {
namespace {

class Linearizer {
 public:
  // A step that is not `certain` may have taken effect or not, and its answer says nothing.
  void Add(const LockStep& step, bool certain) {
    if (certain) certain_ |= uint64_t{1} << steps_.size();
    steps_.push_back(&step);
  }

  // Whether the steps that are not in `placed` can follow in some order. The recursion is at most
  // kLockStepsMax deep.
  bool Completes(uint64_t placed, int64_t value) {
    if ((placed & certain_) == certain_) return true;
    if (!tried_.emplace(placed, value).second) return false;
    Micros first_end = kNever;
    for (size_t i = 0; i < steps_.size(); ++i)
      if ((placed >> i & 1) == 0) first_end = std::min(first_end, steps_[i]->request->ended);
    for (size_t i = 0; i < steps_.size(); ++i) {
      const LockStep& step = *steps_[i];
      const uint64_t bit = uint64_t{1} << i;
      if ((placed & bit) != 0 || step.request->began > first_end) continue;
      const bool applies = step.expected == value;
      if ((certain_ & bit) != 0) {
        if (step.found == value && Completes(placed | bit, applies ? step.next : value))
          return true;
        continue;
      }
      if (applies && Completes(placed | bit, step.next)) return true;
      // A step without effect is dropped only when it keeps later ones from being placed.
      if (step.request->ended == first_end && Completes(placed | bit, value)) return true;
    }
    return false;
  }

 private:
  std::vector<const LockStep*> steps_;
  uint64_t certain_ = 0;
  std::set<std::pair<uint64_t, int64_t>> tried_;
};

}  // namespace

// Each stretch between two wipes is a history of its own, which begins with a free register.
std::string CheckLockHistory(const std::vector<LockStep>& steps, const std::vector<Wipe>& wipes,
                             Micros until) {
  for (size_t era = 0; era <= wipes.size(); ++era) {
    const Wipe* before = era > 0 ? &wipes[era - 1] : nullptr;
    const Wipe* after = era < wipes.size() ? &wipes[era] : nullptr;
    Linearizer linearizer;
    std::string history;
    for (const LockStep& step : steps) {
      const Request& request = *step.request;
      if (request.result == Result::kNotApplied && !step.expected.has_value()) continue;
      if (before != nullptr && before->IsAfter(request)) continue;
      if (after != nullptr && after->IsBefore(request)) continue;
      history += "\n    " + request.ToString();
      const bool certain = request.result == Result::kDone && request.ended <= until &&
                           (before == nullptr || before->IsBefore(request)) &&
                           (after == nullptr || after->IsAfter(request));
      if (certain || (step.expected.has_value() && request.result != Result::kNotApplied))
        linearizer.Add(step, certain);
    }
    if (linearizer.Completes(0, kFree)) continue;
    return "no order explains these conditional writes and serial reads" +
           (before == nullptr ? ""
                              : ", after the table was emptied at " + TimeText(before->ended)) +
           history;
  }
  return "";
}

}  // namespace tholos::sim::year
