// The faults of the recovery drill. Each one tries a restore while it lasts.
#include <utility>

#include "base/strings.h"
#include "tests/sim/year/disks.h"
#include "tests/sim/year/drill.h"

namespace tholos::sim::year {

Task<void> Drill::AnyFault() {
  const auto fault =
      world_.planner().Next("fault", {"gap", "lost_objects", "lost_objects", "rollback", "clocks"});
  if (!fault.has_value()) return Task<void>::Ready();
  ++world_.report().faults;
  if (fault->kind == "gap") return LeaveGap();
  if (fault->kind == "lost_objects") return LoseObjects();
  return fault->kind == "rollback" ? RollBackAll() : JumpClocks();
}

Task<void> Drill::Restart(std::vector<int> nodes, std::function<void(int)> meanwhile) {
  for (const int n : nodes) world_.cluster().Kill(n);
  co_await base::SleepFor(absl::Seconds(1));
  for (const int n : nodes) meanwhile(n);
  for (const int n : nodes) world_.cluster().Boot(n);
  co_await await_rest_();
}

Task<void> Drill::LeaveGap() {
  std::vector<int> nodes = world_.Shuffled(world_.cluster().InUse());
  if (world_.Chance(0.3)) nodes.resize(1);
  world_.Note(base::StrCat(nodes.size(), " nodes lose what they have not shipped"));
  world_.stores().down = true;
  co_await Write(2);
  if (world_.Chance(0.3)) co_await Truncate(AnyTable());
  co_await Restart(nodes, [this](int n) {
    ReplaceDirectory(world_.cluster().machine(n).files().image(),
                     world_.cluster().DataDirectory(n) + "/backup/log", {});
  });
  co_await Write(1);
  world_.stores().down = false;
  co_await RestoreAnyhow();
}

// The schedule does not read the objects, so the operator takes a full backup, as `verify` advises.
Task<void> Drill::LoseObjects() {
  std::map<std::string, std::string>& objects = world_.stores().objects;
  const std::map<std::string, std::string> before = objects;
  const auto kind = world_.Pick<std::string>({".last", ".last", ".state", ".load", ".sst"});
  co_await Write(3);
  if (kind == ".state") co_await Truncate(AnyTable());
  if (kind == ".load") co_await Undrop();
  if (kind == ".sst") co_await BackUp(/*full=*/true);
  co_await Write(3);
  const auto share = world_.Pick<double>({0.15, 0.4, 1});
  for (const auto& [key, bytes] : std::map(objects)) {
    if (before.contains(key) || !(key.ends_with(kind) || key.ends_with(kind + "-enc")) ||
        !world_.Chance(share))
      continue;
    const bool missing = bytes.empty() || world_.Chance(0.5);
    world_.Note(key + (missing ? " goes missing" : " is damaged"));
    if (missing) objects.erase(key);
    if (!missing) objects[key][world_.random().Below(bytes.size())] ^= 1;
  }
  co_await RestoreAnyhow();
  co_await RestoreAnyhow();
  co_await BackUp(/*full=*/true);
  // A scheduled backup beside the full one can be the latest, and still rest on the damaged files.
  co_await BackUp(/*full=*/false);
}

// A migration goes wrong, and the operator puts back the disks from before it.
Task<void> Drill::RollBackAll() {
  SimCluster& cluster = world_.cluster();
  std::map<int, DirectoryCopy> copies;
  for (const int n : cluster.InUse())
    copies[n] = CopyDirectory(cluster.machine(n).files().image(), cluster.DataDirectory(n));
  const auto then = history_;
  for (int64_t i = world_.random().Between(0, 12); i > 0; --i)
    (void)co_await world_.Execute(base::StrCat("ALTER TABLE d.a WITH comment = '", i, "'"));
  if (world_.Chance(0.7)) co_await Truncate(AnyTable());
  if (world_.Chance(0.3)) co_await BackUp(/*full=*/false);
  co_await Write(5);
  world_.Note("all nodes are rolled back");
  const Micros began = Clock();
  co_await Restart(cluster.InUse(), [&](int n) {
    ReplaceDirectory(cluster.machine(n).files().image(), cluster.DataDirectory(n), copies[n]);
  });
  for (const auto& [table, versions] : then) Record(table, versions.back().rows, began);
  co_await Write(1);
  co_await RestoreAnyhow();
}

void Drill::StepAllClocks(absl::Duration step) {
  for (const int n : world_.cluster().InUse()) world_.cluster().wall_clocks().Step(n, step);
  for (auto& [table, versions] : history_) {
    Record(table, Present(table), Clock() + absl::ToInt64Microseconds(step));
  }
  step_ += absl::ToInt64Microseconds(step);
}

Task<void> Drill::JumpClocks() {
  const absl::Duration step =
      world_.Pick<int>({-1, 1}) * world_.Pick<absl::Duration>({absl::Minutes(1), absl::Hours(50)});
  const std::optional<int> one = world_.Serving().size() >= 3 && world_.Chance(0.3)
                                     ? std::optional(world_.AnyNode())
                                     : std::nullopt;
  world_.Note(base::StrCat(one.has_value() ? "one clock steps" : "all clocks step", " by ",
                           absl::FormatDuration(step)));
  one.has_value() ? world_.cluster().wall_clocks().Step(*one, step) : StepAllClocks(step);
  co_await Write(2);
  if (world_.Chance(0.5)) co_await base::SleepFor(absl::Seconds(36));
  if (world_.Chance(0.3)) co_await Truncate(AnyTable());
  if (world_.Chance(0.3)) co_await BackUp(/*full=*/false);
  co_await RestoreAnyhow();
  world_.Note("the clocks are corrected");
  one.has_value() ? world_.cluster().wall_clocks().Step(*one, -step) : StepAllClocks(-step);
  co_await Write(2);
}

}  // namespace tholos::sim::year
