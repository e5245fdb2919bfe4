// Episodes in which the ring stays as it is: faults, the passing of time, and damaged disks.
#include <utility>

#include "base/strings.h"
#include "tests/sim/year/disks.h"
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

// A node refuses to start while another lists it as having lacked writes for longer than
// gc_grace_seconds. Hints that expire after a repair are listed like that, so the operator clears
// them.
Task<void> Year::ClearRepairedNeeds() {
  const size_t errors = world_.cluster().errors().size();
  if (std::exchange(start_errors_seen_, errors) != errors)
    co_await admin_.ClearRepairNeeds(repaired_before_);
}

// Purging is safe without anti-entropy repair only if every tombstone that it may take is on all
// replicas. So the clients pause from before the repair until the time has passed. A node may be
// away for all that time, and miss the writes after it.
Task<void> Year::Purge() {
  SimCluster& cluster = world_.cluster();
  const bool repairs = !world_.Has(Feature::kPurgeUnrepaired);
  Rules rules = DisturbWrites();
  ledger_burst_ = true;
  co_await base::SleepFor(absl::Seconds(2));
  ledger_burst_ = false;
  co_await world_.PauseClients();
  rules.clear();
  co_await AwaitRest();
  // A delete that failed must not reach a single replica after the repair.
  Links::Handle held = world_.links().Add({.verbs = {rpc::Verb::kHint, rpc::Verb::kReplayWrite}});
  const bool absence = world_.Sometimes(Feature::kLongAbsence, 0.7);
  if (!absence) co_await base::SleepFor(absl::Milliseconds(2100));
  if (repairs) {
    co_await RepairAll();
    repaired_before_ = world_.now() + 60 * kSecond;
  }
  const int away = world_.AnyNode();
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
  if (!world_.Has(Feature::kStalledHints)) {
    held.reset();
    co_await base::SleepFor(absl::Seconds(7));
  }
  for (const int n : world_.Serving()) {
    (void)co_await admin_.Flush(n);
    (void)co_await admin_.Compact(n);
  }
  held.reset();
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
  if (world_.Has(Feature::kStalledHints)) co_await base::SleepFor(absl::Seconds(7));
  co_await Audit();
  co_await admin_.ClearRepairNeeds(repaired_before_);
}

// After a repair the other replicas have all that this node loses, so no QUORUM read may notice.
// In particular, the node must not erase their counter increments when it leads again.
Task<void> Year::LoseRecentWrites(bool rollback) {
  using enum Feature;
  SimCluster& cluster = world_.cluster();
  if (Replication::Of(world_).total() < 2) co_return;
  const int n = world_.AnyNode();
  base::sim::DiskImage& disk = cluster.machine(n).files().image();
  const auto count = [this, n]() -> Task<void> {
    for (int i = 0; i < 6 && world_.Has(kCounters); ++i) co_await tables_.Increment(n);
  };
  co_await count();
  // Tombstones that the others have purged must not be in the part that is lost.
  co_await world_.Insist("a flush", [this, n] { return admin_.Flush(n); });
  const DirectoryCopy copy =
      rollback ? CopyDirectory(disk, cluster.DataDirectory(n)) : DirectoryCopy();
  Rules rules = world_.Has(kLoseUnrepaired) ? DisturbWrites() : Rules();
  co_await count();
  co_await base::SleepFor(world_.Millis(200, 1500));
  co_await world_.PauseClients();
  rules.clear();
  co_await AwaitRest();
  if (!world_.Has(kLoseUnrepaired)) co_await RepairAll();
  if (!world_.Has(kPaxosAfterLoss)) locks_.RetireKeys(/*local_only=*/false);
  const Micros began = world_.now();
  ++world_.report().faults;
  co_await storm_.Kill(n, false);
  world_.Note(
      base::StrCat("n", n, rollback ? " is rolled back" : " loses the tail of its commit log"));
  if (rollback) ReplaceDirectory(disk, cluster.DataDirectory(n), copy);
  if (!rollback) CutCommitLog(disk, cluster.DataDirectory(n), world_.random());
  if (!world_.Has(kTrustDamagedNode)) world_.timeline().damages.push_back({began, world_.now()});
  const size_t errors = cluster.errors().size();
  storm_.BootIfDown(n);
  co_await world_.Await("a start or its refusal",
                        [&] { return cluster.serving(n) || cluster.errors().size() > errors; });
  if (!rollback && !cluster.serving(n)) {
    co_await storm_.Kill(n, false);
    world_.Note(base::StrCat("n", n, " starts without its commit log"));
    RemoveCommitLog(disk, cluster.DataDirectory(n));
    storm_.BootIfDown(n);
  }
  if (world_.Chance(0.3)) world_.ResumeClients();
  co_await AwaitRest();
  co_await count();
  world_.ResumeClients();
  co_await base::SleepFor(absl::Seconds(1));
  co_await Audit();
  if (world_.Has(kTrustDamagedNode)) co_return;
  co_await world_.PauseClients();
  co_await RepairAll();
  world_.ResumeClients();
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
  world_.Note(base::StrCat("n", n, " is drained"));
  (void)co_await admin_.Drain(n);
  co_await storm_.Kill(n, false);
  storm_.BootIfDown(n);
  co_await AwaitRest();
  if (taken) {
    world_.Note(base::StrCat("n", n, " restores the snapshot"));
    co_await world_.Insist("a restore", [&] { return admin_.Restore(n, table, name); });
    (void)co_await admin_.RemoveSnapshot(n, table, name);
  }
  tables_stay_ = false;
  co_await Audit();
}

}  // namespace tholos::sim::year
