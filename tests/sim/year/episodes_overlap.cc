// Second episodes, which run during a ring change or while a node restores what it has lost.
#include "base/strings.h"
#include "tests/sim/year/year.h"

namespace tholos::sim::year {

Year::Overlap Year::DrawOverlap() {
  // In the order of the enum.
  const std::vector<std::string_view> kinds = {"",          "restarts", "ring_change",
                                               "sick_disk", "repair",   "long_pause"};
  if (!world_.Has(Feature::kOverlap)) return Overlap::kNone;
  const auto step = world_.planner().Next("overlap", kinds);
  return step.has_value()
             ? static_cast<Overlap>(std::ranges::find(kinds, step->kind) - kinds.begin())
             : Overlap::kNone;
}

Task<void> Year::RunOverlap(Overlap overlap) {
  if (overlap == Overlap::kNone) co_return;
  co_await base::SleepFor(world_.Millis(0, 600));
  const int n = world_.AnyNode();
  if (overlap == Overlap::kRestarts) {
    world_.InstallNewRelease();
    for (const int each : world_.Shuffled(world_.cluster().InUse())) {
      co_await StopNode(each);
      co_await base::SleepFor(world_.Millis(0, 500));
      storm_.BootIfDown(each);
      co_await base::SleepFor(world_.Millis(200, 1500));
    }
  } else if (overlap == Overlap::kRingChange) {
    co_await BeginFurtherChange(/*may_leave=*/false);
  } else if (overlap == Overlap::kSickDisk) {
    world_.Note(base::StrCat("the disk of n", n, " hangs"));
    ++world_.report().faults;
    co_await HangDisk(n, world_.now() + (world_.random().Between(2, 15) * kSecond));
  } else if (overlap == Overlap::kRepair) {
    world_.Note(base::StrCat("a repair and a scrub of n", n));
    (void)co_await admin_.Repair(world_.Pick<std::string>({"cells", "ledger", "counters"}));
    (void)co_await admin_.Scrub(n);
  }
}

// A refusal is as right as a change that waits for its turn.
Task<void> Year::BeginFurtherChange(bool may_leave) {
  RingChangeBegins(/*loses_replicas=*/false);
  const int n = world_.AnyNode();
  const std::optional<int> spare = SpareMachine(world_.cluster().datacenter(n));
  if (spare.has_value() && world_.cluster().InUse().size() < kNodesMax && world_.Chance(0.4)) {
    world_.Note(base::StrCat("n", *spare, " joins too"));
    world_.cluster().Join(*spare);
  } else if (may_leave && CanSpare(Only(n)) && world_.Chance(0.5)) {
    (void)co_await admin_.Decommission(n);
  } else {
    intent_.NoteMove(n);
    (void)co_await admin_.Move(n);
  }
}

// Deletes that some replicas have missed outlast gc_grace_seconds in the middle of the change.
Task<void> Year::ChangeRingOverLongPause(Begin begin) {
  Rules rules = DisturbWrites();
  for (int i = 0; i < 6 && world_.Has(Feature::kDeletes); ++i) co_await tables_.DeleteFromLedger();
  co_await world_.PauseClients();
  rules.clear();
  co_await base::SleepFor(absl::Milliseconds(2100));
  co_await AwaitRest();
  rules.push_back(
      world_.links().Add({.verbs = {rpc::Verb::kLogPropose}, .delay = world_.Millis(300, 1200)}));
  co_await begin();
  co_await base::SleepFor(world_.Millis(0, 2000));
  co_await Leap(absl::Microseconds(kGrace) + absl::Minutes(world_.random().Between(1, 600)));
  co_await FlushSome(0.9);
  world_.ResumeClients();
  (void)co_await world_.Within(absl::Seconds(8), [this] { return !RingIsChanging(); });
}

}  // namespace tholos::sim::year
