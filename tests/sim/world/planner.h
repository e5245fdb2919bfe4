// Makes the random choices of a run's actors and faults, and records its steps (plan.h) or replays them.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/random.h"
#include "tests/sim/world/plan.h"

namespace tholos::sim {

// As a default argument, it names the calling function.
struct Actor {
  explicit Actor(const char* file = __builtin_FILE_NAME(),
                 const char* function = __builtin_FUNCTION())
      : file(file), function(function) {}
  std::string_view file;
  std::string_view function;
};

class Planner {
 public:
  struct Step {
    std::string name;
    std::string_view kind;
    base::RandomStream random;  // for its details
  };

  // With `replay`, which outlives this, only its steps happen.
  Planner(uint64_t seed, const RunPlan* replay, StepObserver on_step = nullptr)
      : seed_(seed), replay_(replay), on_step_(std::move(on_step)) {}

  // The next step of a series, such as "fault", or nothing if it is left out. A kind may be listed several times to make it
  // more likely, and an empty one leaves the step out.
  std::optional<Step> Next(std::string_view series, const std::vector<std::string_view>& kinds);
  // Whether the run has a feature, which without a replay is `drawn`.
  bool HasFeature(std::string_view name, bool drawn);
  void Note(std::string what);

  // Series and streams start anew in each part, so it does not matter how long the earlier ones took.
  void BeginPart(std::string name) { part_ = std::move(name); }
  // The stream stays valid after its part.
  base::RandomStream& StreamOf(Actor actor);

  const std::vector<PlanStep>& steps() const { return steps_; }

 private:
  void Add(PlanStep step);
  std::string_view KindInReplay(const std::string& name) const;

  const uint64_t seed_;
  const RunPlan* const replay_;
  const StepObserver on_step_;
  std::string part_;
  std::map<std::string, int> lengths_;  // of the series
  std::map<std::tuple<std::string, std::string_view, std::string_view>, base::RandomStream>
      streams_;
  std::vector<PlanStep> steps_;
};

}  // namespace tholos::sim
