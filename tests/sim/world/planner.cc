#include "tests/sim/world/planner.h"

#include <algorithm>

#include "base/checksum.h"
#include "base/strings.h"

namespace tholos::sim {

void Planner::Add(PlanStep step) {
  steps_.push_back(std::move(step));
  if (on_step_ != nullptr) on_step_(steps_.back());
}

std::string_view Planner::KindInReplay(const std::string& name) const {
  const auto step = std::ranges::find(replay_->steps, name, &PlanStep::name);
  return step == replay_->steps.end() ? std::string_view() : step->kind;
}

std::optional<Planner::Step> Planner::Next(std::string_view series,
                                           const std::vector<std::string_view>& kinds) {
  const std::string path = base::StrCat(part_, part_.empty() ? "" : "/", series);
  const std::string name = base::StrCat(path, ".", ++lengths_[path]);
  base::RandomStream random(base::Checksum64(name, seed_));
  std::string_view kind = kinds[random.Below(kinds.size())];
  if (replay_ != nullptr) kind = KindInReplay(name);
  if (kind.empty() || std::ranges::count(kinds, kind) == 0) return std::nullopt;
  Add({name, std::string(kind)});
  return Step{name, kind, random};
}

bool Planner::HasFeature(std::string_view name, bool drawn) {
  const std::string step = base::StrCat("feature.", name);
  const bool has = replay_ == nullptr ? drawn : KindInReplay(step) == "on";
  if (has) Add({step, "on"});
  return has;
}

void Planner::Note(std::string what) {
  if (steps_.empty()) return;
  steps_.back().notes.push_back(std::move(what));
  if (on_step_ != nullptr) on_step_(steps_.back());
}

base::RandomStream& Planner::StreamOf(Actor actor) {
  const uint64_t seed = base::Checksum64(
      actor.function, base::Checksum64(actor.file, base::Checksum64(part_, seed_)));
  return streams_.try_emplace({part_, actor.file, actor.function}, seed).first->second;
}

}  // namespace tholos::sim
