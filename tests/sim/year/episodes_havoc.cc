// Havoc: several nodes lose data at once, while others are down, the ring changes and clocks are wrong.
// Such faults can destroy acknowledged writes, so havoc ends the run, and only vault.h judges it.
#include <algorithm>
#include <bit>
#include <utility>

#include "base/async/when_all.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "repair/service.h"
#include "rpc/verbs/repair.h"
#include "tests/sim/year/year.h"

namespace tholos::sim::year {
namespace {

constexpr std::string_view kBlowRollback = "rollback";
constexpr std::string_view kBlowCutLog = "lost_commit_log";
constexpr std::string_view kBlowDamage = "damage";
constexpr std::string_view kBlowDeleteDirectory = "lost_directory";
constexpr std::string_view kBlowDeath = "death";

void RemoveVaultDirectory(base::sim::DiskImage& disk, const std::string& data_directory) {
  const std::string tables = data_directory + "/tables";
  DirectoryCopy copy = CopyDirectory(disk, tables);
  std::erase_if(copy,
                [&](const auto& file) { return file.first.starts_with(tables + "/y.vault"); });
  ReplaceDirectory(disk, tables, copy);
}

}  // namespace

Task<void> Year::Havoc() {
  world_.planner().BeginPart("havoc");
  world_.Note("episode: havoc");
  co_await world_.PauseClients();
  (void)co_await world_.Execute("DROP KEYSPACE IF EXISTS y");
  std::vector<Replication> choices = Replication::Choices(world_);
  std::erase_if(choices, [](const Replication& each) { return each.total() < 2; });
  if (choices.empty()) co_return;
  const std::string replication = world_.Pick(choices).ToCql();
  havoc_.grace = absl::Seconds(world_.Chance(0.5) ? 10 : 1800);
  world_.Note(base::StrCat(replication, ", grace ", absl::FormatDuration(havoc_.grace)));
  (void)co_await world_.Execute("CREATE KEYSPACE IF NOT EXISTS y WITH " + replication);
  co_await vault_.Create(havoc_.grace);
  co_await side_tables_.Create(havoc_.grace);
  watchers_.Add("y.vault");
  world_.UseHavocSettings(/*hints=*/world_.Chance(0.3));
  for (const int n : world_.cluster().InUse()) world_.cluster().Kill(n);
  co_await base::SleepFor(absl::Milliseconds(10));
  for (const int n : world_.cluster().InUse()) storm_.BootIfDown(n);
  co_await AwaitRest();
  co_await vault_.Insert(60, /*with_ttl=*/true);
  co_await side_tables_.Write();
  co_await Recover();
  if (world_.Has(Feature::kBusyTable)) co_await KeepTableBusy();
  if (world_.Has(Feature::kSilentLoss)) co_await LoseRowsSilently();
  co_await PrepareHavoc();
  co_await WreakHavoc();
  co_await Recover();
  co_await watchers_.CheckCopies();
  co_await CheckSideTables();
}

Task<void> Year::WriteInHavoc() {
  co_await vault_.Insert(15);
  co_await side_tables_.Write();
}

Task<void> Year::CheckSideTables() {
  co_await side_tables_.Check(std::popcount(havoc_.struck) <= 1 && !havoc_.has_ring_change);
  if ((co_await side_tables_.CompareView()).ok()) co_return;
  co_await Leap(absl::Minutes(20));
  co_await Recover();
  co_await world_.Insist(
      "the sweep of the view", [this] { return side_tables_.CompareView(); }, absl::Seconds(3));
}

Task<void> Year::FlushSome(double compacting) {
  for (const int n : world_.Serving()) {
    if (world_.Chance(0.85)) (void)co_await admin_.Flush(n);
    if (world_.Chance(compacting)) (void)co_await admin_.Compact(n);
  }
}

Task<void> Year::StopNode(int n) {
  if (!world_.cluster().machine(n).running()) co_return;
  if (world_.Chance(0.5)) (void)co_await admin_.Drain(n);
  world_.Note(base::StrCat("n", n, " stops"));
  if (world_.cluster().machine(n).running()) world_.cluster().Kill(n);
  co_await base::SleepFor(absl::Milliseconds(10));
}

// The copies are from before deletes that get purged, and may differ in their schemas.
Task<void> Year::PrepareHavoc() {
  SimCluster& cluster = world_.cluster();
  co_await FlushSome(0);
  for (const int n : world_.Shuffled(cluster.InUse())) {
    if (world_.Chance(0.2)) co_await StopNode(n);
    havoc_.copies[n] = CopyDirectory(cluster.machine(n).files().image(), cluster.DataDirectory(n));
    storm_.BootIfDown(n);
    co_await AwaitRest();
    if (!world_.Sometimes(Feature::kForks, 0.5)) continue;
    (void)co_await world_.Execute(base::StrCat("ALTER TABLE y.vault WITH comment = '", n, "'"));
  }
  co_await vault_.Delete(15);
  co_await WriteInHavoc();
  co_await FlushSome(0);
  if (world_.Chance(0.2)) co_return;
  co_await Leap(havoc_.grace + absl::Seconds(40));
  co_await Recover();
  co_await FlushSome(0.6);
  if (world_.Chance(0.75)) co_return;
  // Every replica acknowledges these writes, so only the next pass can find that some hide them.
  co_await vault_.WriteDeletedRowsAgain();
  co_await Leap(havoc_.grace + absl::Seconds(40));
  co_await Recover();
}

Task<void> Year::StepClocks() {
  SimCluster& cluster = world_.cluster();
  std::vector<int> nodes = world_.Shuffled(cluster.InUse());
  nodes.resize(world_.Pick<size_t>({1, 2, nodes.size()}));
  const absl::Duration step =
      world_.Pick<int>({-1, 1}) *
      world_.Pick<absl::Duration>({absl::Minutes(2), absl::Hours(24), absl::Hours(24 * 50)});
  for (const int n : nodes) {
    world_.Note(base::StrCat("the clock of n", n, " steps by ", absl::FormatDuration(step)));
    cluster.wall_clocks().Step(n, step);
    havoc_.steps[n] = step;
  }
  co_await vault_.Delete(4);
  co_await FlushSome(0.5);
  co_await base::SleepFor(world_.Millis(0, 14000));
  co_await vault_.Delete(4);
  co_await FlushSome(0.9);
  if (world_.Chance(0.7)) {
    CorrectClocks();
  } else if (nodes.size() > 1) {
    // The nodes restart while most clocks may agree on the wrong time.
    // Rows with a TTL may then expire and come back with the clocks, and neither sends a change.
    watchers_.ExcuseRows("y.vault", vault_.ForgetRowsWithTtl());
  }
}

void Year::CorrectClocks() {
  if (!havoc_.steps.empty()) world_.Note("the clocks are corrected");
  for (const auto& [n, step] : std::exchange(havoc_.steps, {}))
    world_.cluster().wall_clocks().Step(n, -step);
}

Task<void> Year::WreakHavoc() {
  const bool clocks_first = world_.Chance(0.5);
  if (clocks_first && world_.Has(Feature::kClockSteps)) co_await StepClocks();
  if (world_.planner().Next("absence", {"stop", "stop", "stop", "", ""}).has_value()) {
    const int away = world_.AnyNode();
    havoc_.away = Only(away);
    co_await StopNode(away);
  }
  Rules rules = DisturbWrites();
  if (!clocks_first && world_.Has(Feature::kClockSteps)) co_await StepClocks();
  co_await WriteInHavoc();
  co_await vault_.Delete(6);
  co_await base::SleepFor(world_.Chance(0.2) ? absl::Seconds(12) : world_.Millis(0, 2000));
  co_await FlushSome(0.4);
  // The nodes stay incomplete for a while.
  rules.push_back(
      world_.links().Add({.verbs = {rpc::kRepairVerb}, .delay = world_.Millis(0, 400)}));
  for (int strikes = world_.Pick<int>({0, 1, 1, 2, 2}), i = 0; i < strikes; ++i) {
    co_await Strike(/*may_roll_back=*/i == 0 || !world_.Has(Feature::kHavocInChange));
    co_await WriteInHavoc();
    if (i == 0 && world_.Has(Feature::kHavocInChange)) co_await BeginAnyRingChange();
    co_await base::SleepFor(world_.Millis(0, 4000));
    for (const int n : world_.Serving()) {
      if (!world_.Chance(0.15)) continue;
      co_await StopNode(n);
      storm_.BootIfDown(n);
    }
  }
}

Task<void> Year::Strike(bool may_roll_back) {
  SimCluster& cluster = world_.cluster();
  (void)co_await world_.Within(absl::Seconds(8), [this] { return !world_.Serving().empty(); });
  std::vector<int> victims = world_.Shuffled(world_.Serving());
  if (victims.empty()) co_return;
  const bool forks = may_roll_back && world_.Has(Feature::kForks);
  victims.resize(std::min(victims.size(), forks ? 7 : world_.Pick<size_t>({1, 1, 2, 2, 3})));
  NodeSet struck = 0;
  for (const int n : victims) struck |= Only(n);
  havoc_.struck |= struck;
  const auto strike = [&](int n) {
    std::vector kinds = {kBlowRollback, kBlowRollback,        kBlowCutLog,
                         kBlowDamage,   kBlowDeleteDirectory, kBlowDeath};
    if (forks) kinds = {kBlowRollback};
    auto step = world_.planner().Next("blow", kinds);
    if (!step.has_value()) return;
    std::string_view blow = step->kind;
    if (blow == kBlowRollback && (!may_roll_back || !havoc_.copies.contains(n))) blow = kBlowDamage;
    if (blow == kBlowDeath && (std::exchange(havoc_.has_death, true) || RingIsChanging()))
      blow = kBlowDamage;
    base::sim::DiskImage& disk = cluster.machine(n).files().image();
    const std::string directory = cluster.DataDirectory(n);
    ++world_.report().faults;
    std::string what = "dies for good";
    if (blow == kBlowDeath) cluster.Retire(n);
    if (blow == kBlowRollback) {
      what = "is rolled back";
      ReplaceDirectory(disk, directory, havoc_.copies.at(n));
    } else if (blow == kBlowCutLog) {
      what = "loses its commit log";
      RemoveCommitLog(disk, directory);
    } else if (blow == kBlowDamage) {
      what = "has damage in " + DamageSSTables(disk, directory, kKeyspace, step->random);
    } else if (blow == kBlowDeleteDirectory) {
      what = "loses the table's directory";
      RemoveVaultDirectory(disk, directory);
    }
    world_.Note(base::StrCat("n", n, " ", what));
  };
  const cluster::Metadata::Ptr before = world_.Metadata();
  for (const int n : victims) cluster.Kill(n);
  co_await base::SleepFor(absl::Microseconds(1));
  co_await vault_.Suffer(before, struck, 0, [&] { std::ranges::for_each(victims, strike); });
  for (const int n : victims) {
    storm_.BootIfDown(n);
    if (world_.Chance(0.3)) co_await base::SleepFor(world_.Millis(0, 5000));
  }
  co_await base::SleepFor(world_.Millis(2000, 5000));
}

// A refusal is as right as a change that waits.
Task<void> Year::BeginAnyRingChange() {
  SimCluster& cluster = world_.cluster();
  if (world_.Serving().empty() || RingIsChanging()) co_return;
  havoc_.has_ring_change = true;
  // A change streams from a quorum, and does not wait for a leaving replica that is down.
  if (havoc_.away != 0) co_await vault_.Suffer(world_.Metadata(), 0, havoc_.away, [] {});
  const int n = world_.AnyNode();
  const std::optional<int> spare = SpareMachine(cluster.datacenter(n));
  if (spare.has_value() && world_.Chance(0.25)) {
    world_.Note(base::StrCat("n", *spare, " joins"));
    cluster.Join(*spare);
  } else if (CanSpare(Only(n)) && world_.Chance(0.3)) {
    (void)co_await admin_.Decommission(n);
  } else {
    Replication next = Replication::Of(world_);
    --(next.dc2 > 0 ? next.dc2 : next.dc1);
    if (world_.Chance(0.3)) next = world_.Pick(Replication::Choices(world_));
    const std::string text = "ALTER KEYSPACE y WITH " + next.ToCql();
    world_.Note(text);
    (void)co_await world_.Send(world_.NewRequest(n, Level::kQuorum, text));
  }
}

// A node whose metadata log has forked has stopped, and is replaced like a dead one.
Task<void> Year::ReplaceLostNodes() {
  const auto lost = [this] {
    std::vector<Dead> dead;
    for (int n = 0; n < world_.cluster().size(); ++n) {
      const std::optional<ring::NodeId> id = world_.IdOf(n);
      if (!world_.cluster().in_use(n) && id.has_value()) dead.push_back({n, *id});
    }
    return dead;
  };
  if (lost().empty()) co_return;
  co_await base::SleepFor(absl::Seconds(10));
  co_await vault_.Suffer(world_.Metadata(), 0, 0, [] {});
  co_await TakeOverIfVotersAreLost();
  std::vector<Task<void>> replacing;
  for (const Dead& dead : lost())
    replacing.push_back(ReplaceDead(dead, dead.machine, /*may_force=*/true));
  co_await base::WhenAll(std::move(replacing));
}

// The operator starts all nodes, takes note of reported losses, and waits for "ok".
Task<void> Year::Recover() {
  SimCluster& cluster = world_.cluster();
  CorrectClocks();
  for (const int n : cluster.InUse()) storm_.BootIfDown(n);
  // Writes end, and peers exchange their marks and their gossip.
  co_await base::SleepFor(absl::Seconds(world_.Has(Feature::kForks) ? 10 : 4));
  const auto attempt = [&]() -> Task<absl::Status> {
    co_await ReplaceLostNodes();
    for (const int n : world_.Serving()) {
      if (cluster.Gauge(n, "tholos_repair_unrecoverable_tables") > 0)
        THOLOS_CO_RETURN_IF_ERROR(co_await admin_.Scrub(n, /*discard=*/true));
    }
    if (!world_.AtRest()) co_return absl::UnavailableError("the cluster is not at rest");
    for (const int n : cluster.InUse()) {
      if (cluster.node(n)->cluster()->schema().digest() != world_.Metadata()->schema->digest())
        co_return absl::UnavailableError("nodes at the same epoch have different schemas");
    }
    co_return co_await vault_.CheckIfOk();
  };
  co_await world_.Insist("the return to ok", attempt, absl::Milliseconds(700));
  world_.Note("all nodes report ok");
}

// A pass over the table takes longer than its interval, and every range is written meanwhile.
Task<void> Year::KeepTableBusy() {
  if (havoc_.grace > absl::Minutes(1)) co_return;
  world_.Note("the table is busy");
  const auto limit = [this](uint64_t bytes_per_second) {
    for (const int n : world_.Serving())
      world_.cluster().node(n)->repair().SetRate(bytes_per_second);
  };
  limit(400);
  const Micros since = world_.now() + 2 * kSecond;
  const auto attempt = [&]() -> Task<absl::Status> {
    for (const int n : world_.Serving()) {
      world_.cluster()
          .node(n)
          ->repair()
          .state()
          .MarksOf(vault_.id())
          ->Add({sstable::TokenInterval::All()});
    }
    co_return co_await admin_.CheckRepaired(since);
  };
  co_await world_.Insist("a pass over every range of a busy table", attempt, absl::Seconds(2));
  limit(repair::Options().bytes_per_second);
}

// Nothing tells the node of this loss, so only the slow full comparison can find it.
Task<void> Year::LoseRowsSilently() {
  co_await Leap(havoc_.grace + absl::Seconds(40));
  co_await Recover();
  const int n = world_.AnyNode();
  world_.Note(base::StrCat("n", n, " loses its rows silently"));
  const auto drop = [this](node::Node& node) {
    return node.engine().DropRanges(vault_.id(), {data::TokenRange()});
  };
  co_await world_.Insist("a silent loss", [&] { return world_.Call(n, drop); });
  co_await Leap(absl::Hours(8 * 24));
  co_await Recover();
}

}  // namespace tholos::sim::year
