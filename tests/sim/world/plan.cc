#include "tests/sim/world/plan.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/strings.h"

namespace tholos::sim {

absl::StatusOr<RunPlan> RunPlan::Parse(std::string_view text) {
  RunPlan plan;
  std::set<std::string> keys;
  int number = 0;
  for (absl::string_view line : absl::StrSplit(base::ToAbsl(text), '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line[0] == '#') continue;
    const std::string key(line.substr(0, line.find_first_of(" \t")));
    const std::string value(absl::StripAsciiWhitespace(line.substr(key.size())));
    const auto wrong = [&](std::string_view why) {
      return absl::InvalidArgumentError(base::StrCat("line ", number, ": ", key, " ", why));
    };
    if (value.empty()) return wrong("needs a value");
    if (!keys.insert(key).second) return wrong("is given twice");
    if (key == "workload") {
      plan.workload = value;
    } else if (key == "mutant") {
      plan.mutant = value;
    } else if (key == "expect") {
      plan.expect = value;
    } else if (key == "seed" || key == "schedule") {
      if (!absl::SimpleAtoi(value, key == "seed" ? &plan.seed : &plan.schedule))
        return wrong("needs a number");
    } else if (key.find('.') != std::string::npos) {
      plan.steps.push_back({key, value});
    } else {
      return wrong("is neither a setting nor a step");
    }
  }
  if (plan.workload.empty()) return absl::InvalidArgumentError("the plan names no workload");
  return plan;
}

std::string RunPlan::ToText() const {
  std::string text = base::StrCat("workload ", workload, "\nseed ", seed, "\n");
  if (schedule != 0) base::StrAppend(&text, "schedule ", schedule, "\n");
  if (!mutant.empty()) base::StrAppend(&text, "mutant ", mutant, "\n");
  if (!expect.empty()) base::StrAppend(&text, "expect ", expect, "\n");
  for (const PlanStep& step : steps) {
    base::StrAppend(&text, step.name, " ", step.kind, "\n");
    for (const std::string& note : step.notes)
      base::StrAppend(&text, "  # ", note.substr(0, note.find('\n')), "\n");
  }
  return text;
}

RunPlan ShrinkPlan(RunPlan plan,
                   const std::function<std::optional<RunPlan>(const RunPlan&)>& fails) {
  for (auto length = std::ssize(plan.steps); length > 0;
       length = std::min(length / 2, std::ssize(plan.steps))) {
    for (ptrdiff_t first = 0; first < std::ssize(plan.steps);) {
      RunPlan shorter = plan;
      shorter.steps.erase(shorter.steps.begin() + first,
                          shorter.steps.begin() + std::min(first + length, std::ssize(plan.steps)));
      if (std::optional<RunPlan> failed = fails(shorter)) {
        plan = *std::move(failed);
      } else {
        first += length;
      }
    }
  }
  return plan;
}

}  // namespace tholos::sim
