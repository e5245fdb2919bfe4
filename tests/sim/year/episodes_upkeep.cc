// Episodes in which the ring stays as it is: faults, the passing of time, and maintenance.
#include <utility>

#include "base/strings.h"
#include "tests/sim/year/year.h"

namespace tholos::sim::year {

Task<void> Year::BadDay() {
  Rules rules = world_.Chance(0.5) ? DisturbWrites() : Rules();
  storm_.Start(absl::Seconds(7));
  co_await base::SleepFor(absl::Seconds(7));
  rules.clear();
  co_await storm_.Stop();
  co_await Audit();
}

Task<void> Year::PaxosCuts() {
  co_await world_.PauseClients();
  for (int key = 0; key < 8; ++key) co_await locks_.CutRoundsShort();
  co_await Audit();
}

// The nodes restart one by one, unless a fault has restarted them already.
Task<void> Year::Upgrade() {
  const auto is_done = [this] { return world_.Metadata()->FormatLevel() == cluster::kFormatLevel; };
  if (is_done()) co_return;
  world_.Note("episode: upgrade");
  world_.InstallNewRelease();
  Rules rules = DisturbWrites();
  if (world_.Chance(0.5)) storm_.Start(absl::Seconds(7));
  for (const int n : world_.Shuffled(world_.cluster().InUse())) {
    if (world_.cluster().machine(n).running()) co_await storm_.Kill(n, /*power_loss=*/false);
    storm_.BootIfDown(n);
    co_await base::SleepFor(world_.Millis(500, 2000));
  }
  rules.clear();
  co_await storm_.Stop();
  co_await world_.Await("the end of the upgrade", is_done);
  co_await Audit();
}

// All processes stand still while the time passes, so a month costs no more than a second.
Task<void> Year::Leap(absl::Duration time) {
  SimCluster& cluster = world_.cluster();
  world_.Note(base::StrCat(absl::FormatDuration(time), " pass"));
  std::vector<int> running = cluster.InUse();
  std::erase_if(running, [&](int n) { return cluster.machine(n).frozen(); });
  for (const int n : running) cluster.machine(n).Freeze();
  co_await base::SleepFor(time);
  for (const int n : running) cluster.machine(n).Thaw();
  tables_.ForgetBatches();
}

// The clients pause until the time has passed. A node may be away for all that time, and miss the
// writes after it.
Task<void> Year::Purge() {
  SimCluster& cluster = world_.cluster();
  const bool repairs = !world_.Has(Feature::kPurgeUnrepaired);
  Rules rules = DisturbWrites();
  ledger_burst_ = true;
  co_await base::SleepFor(absl::Seconds(2));
  ledger_burst_ = false;
  const int away = world_.AnyNode();
  if (!repairs && world_.Has(Feature::kDeletes)) {
    rules.push_back(world_.links().Add(
        {.to = Only(away), .verbs = {rpc::Verb::kWrite, rpc::Verb::kForwardWrite}}));
    StallHints();
    for (int i = 0; i < 6; ++i) co_await tables_.DeleteFromLedger();
  }
  co_await world_.PauseClients();
  rules.clear();
  co_await AwaitRest();
  Links::Handle held = world_.links().Add({.verbs = {rpc::Verb::kHint, rpc::Verb::kReplayWrite}});
  const bool absence = world_.Sometimes(Feature::kLongAbsence, 0.7);
  if (!absence) co_await base::SleepFor(absl::Milliseconds(2100));
  if (repairs) {
    // The horizon lags behind a pass, and must come to lie after the last delete.
    co_await Leap(absl::Seconds(27));
    co_await AwaitRest();
    co_await RepairAll();
  }
  const Micros repaired = repairs ? world_.now() : 0;
  const uint64_t how = world_.random().Below(3);
  if (absence) {
    ++world_.report().faults;
    world_.Note(base::StrCat("n", away,
                             how == 0   ? " is frozen"
                             : how == 1 ? " is cut off"
                                        : " stops"));
    if (how == 0) cluster.machine(away).Freeze();
    if (how == 1) rules = world_.links().CutOff(Only(away));
    if (how == 2) co_await storm_.Kill(away, false);
  }
  co_await Leap(world_.Chance(0.6)
                    ? absl::Microseconds(kGrace) + absl::Minutes(world_.random().Between(1, 60))
                    : absl::Hours(world_.random().Between(13, int64_t{24} * 120)));
  if (repairs && !world_.Has(Feature::kStalledHints)) {
    held.reset();
    co_await base::SleepFor(absl::Seconds(7));
  }
  // Scheduled passes run meanwhile, or find that a node is down.
  if (world_.Has(Feature::kScheduledRepair))
    co_await base::SleepFor(absl::Seconds(absence ? 15 : 3));
  for (const int n : world_.Serving()) {
    (void)co_await admin_.Flush(n);
    (void)co_await admin_.Compact(n);
  }
  if (repairs) held.reset();
  stalled_hints_.reset();
  world_.ResumeClients();
  if (absence) {
    co_await base::SleepFor(absl::Seconds(2));
    world_.Note(base::StrCat("n", away, " is back"));
    rules.clear();
    cluster.machine(away).Thaw();
    storm_.BootIfDown(away);
  }
  co_await world_.PauseClients();
  // A repair spreads whatever a replica has kept of deleted rows, unless a hint brings the deletion first.
  if (!repairs) {
    co_await AwaitRest();
    co_await RepairAll();
    tables_.ForgetBatches();
    co_await tables_.Audit();
    held.reset();
  }
  if (world_.Has(Feature::kStalledHints)) co_await base::SleepFor(absl::Seconds(7));
  co_await Audit();
  co_await admin_.ClearRepairNeeds(repaired);
}

// Restoring a snapshot adds old data, which changes nothing as long as no tombstone was purged and
// the table was not emptied.
Task<void> Year::SnapshotAndDrain() {
  const int n = world_.AnyNode();
  const auto table = world_.Pick<std::string>({"cells", "ledger", "counters", "locks"});
  const std::string name = base::StrCat("s", world_.NextValue());
  tables_stay_ = true;
  co_await world_.PauseClients();
  co_await AwaitRest();
  world_.ResumeClients();
  world_.Note(base::StrCat("n", n, " takes a snapshot of ", table));
  const bool taken = (co_await admin_.Snapshot(n, table, name)).ok();
  co_await base::SleepFor(absl::Seconds(1));
  co_await world_.Insist("the hold of the format level", [&] { return admin_.HoldUpgrade(n); });
  world_.Note(base::StrCat("n", n, " is drained"));
  (void)co_await admin_.Drain(n);
  co_await storm_.Kill(n, false);
  storm_.BootIfDown(n);
  co_await AwaitRest();
  co_await world_.Insist("the end of the hold", [&] { return admin_.FinalizeUpgrade(n); });
  if (taken) {
    world_.Note(base::StrCat("n", n, " restores the snapshot"));
    co_await world_.Insist("a restore", [&] { return admin_.Restore(n, table, name); });
    (void)co_await admin_.RemoveSnapshot(n, table, name);
  }
  tables_stay_ = false;
  co_await Audit();
}

}  // namespace tholos::sim::year
