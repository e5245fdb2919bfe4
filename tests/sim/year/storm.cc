#include "tests/sim/year/storm.h"

#include <limits>
#include <utility>

#include "base/strings.h"
#include "tests/sim/year/disks.h"

namespace tholos::sim::year {

void Storm::Start(absl::Duration length) {
  stopping_.Reset();
  ++running_;
  world_.Spawn(Counted(Run(length)));
}

Task<void> Storm::Stop() {
  stopping_.Set();
  co_await world_.Await("the end of all faults", [this] { return running_ == 0; });
}

Task<void> Storm::Counted(Task<void> fault) {
  co_await std::move(fault);
  --running_;
}

Task<void> Storm::Lasts(absl::Duration time) {
  (void)co_await stopping_.WaitUntil(base::Loop::Current().clock().Now() + time);
}

Task<void> Storm::Run(absl::Duration length) {
  const Micros end = world_.now() + absl::ToInt64Microseconds(length);
  while (true) {
    co_await Lasts(world_.Millis(100, 3000));
    if (stopping_.is_set() || world_.now() > end) co_return;
    Strike();
  }
}

void Storm::Strike() {
  using enum Feature;
  std::vector<std::string_view> kinds;
  for (const Feature kind :
       {kCrashes, kCrashes, kPartitions, kPartitions, kFreezes, kBadLinks, kBadDisks})
    kinds.push_back(world_.Has(kind) ? NameOf(kind) : "");
  auto step = world_.planner().Next("fault", kinds);
  if (!step.has_value()) return;
  auto& [name, kind, random] = *step;
  const auto start = [this](Task<void> fault) {
    ++running_;
    ++world_.report().faults;
    world_.Spawn(Counted(std::move(fault)));
  };
  const int n = World::Shuffled(world_.cluster().InUse(), random).front();
  if (kind == NameOf(kCrashes) && random.Chance(0.1)) {
    for (const int each : world_.cluster().InUse())
      start(Crash(each, true, base::RandomStream(random.Next())));
  } else if (kind == NameOf(kCrashes)) {
    const bool power_loss = random.Chance(0.5);
    start(Crash(n, power_loss, random));
  } else if (kind == NameOf(kPartitions)) {
    start(Partition(random));
  } else if (kind == NameOf(kFreezes)) {
    start(Freeze(n, random));
  } else {
    start(kind == NameOf(kBadLinks) ? BadLinks(random) : BadDisk(n, random));
  }
}

Task<void> Storm::Kill(int n, bool power_loss, base::RandomStream& random) {
  world_.Note(base::StrCat("n", n, power_loss ? " loses power" : " is killed"));
  power_loss ? world_.cluster().PowerLoss(n) : world_.cluster().Kill(n);
  co_await base::SleepFor(random.Chance(0.6) && world_.Has(Feature::kQuickRestarts)
                              ? absl::Milliseconds(random.Between(10, 500))
                              : absl::Milliseconds(random.Between(2600, 3500)));
}

void Storm::BootIfDown(int n) {
  SimCluster& cluster = world_.cluster();
  if (!cluster.in_use(n) || cluster.machine(n).running()) return;
  world_.Note(base::StrCat("n", n, " boots"));
  cluster.Boot(n);
}

Task<void> Storm::Crash(int n, bool power_loss, base::RandomStream random) {
  SimCluster& cluster = world_.cluster();
  if (!cluster.machine(n).running()) co_return;
  co_await Kill(n, power_loss, random);
  if (!cluster.machine(n).running() && random.Chance(0.7) && world_.Has(Feature::kLostHints)) {
    world_.Note(base::StrCat("n", n, " loses its hints"));
    const std::string directory = cluster.DataDirectory(n) + "/hints";
    DirectoryCopy copy = CopyDirectory(cluster.machine(n).files().image(), directory);
    std::erase_if(copy, [](const auto& entry) { return entry.first.ends_with(".hints"); });
    ReplaceDirectory(cluster.machine(n).files().image(), directory, copy);
  }
  BootIfDown(n);
}

Task<void> Storm::Partition(base::RandomStream random) {
  SimCluster& cluster = world_.cluster();
  const std::vector<int> nodes = World::Shuffled(cluster.InUse(), random);
  const bool datacenter = cluster.datacenters() > 1 && random.Chance(0.3);
  const size_t count = random.Chance(0.4) ? 2 : 1;
  NodeSet cut = 0;
  std::string names;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (datacenter ? cluster.datacenter(nodes[i]) == 0 : i >= count) continue;
    cut |= Only(nodes[i]);
    base::StrAppend(&names, " n", nodes[i]);
  }
  std::vector<Links::Handle> rules = world_.links().CutOff(cut);
  const bool one_way = random.Chance(0.25);
  if (one_way) rules[random.Below(2)].reset();
  world_.Note(base::StrCat("cut off", one_way ? " in one direction:" : ":", names));
  co_await Lasts(absl::Milliseconds(random.Between(200, 6000)));
  world_.Note("connected again:" + names);
}

Task<void> Storm::Freeze(int n, base::RandomStream random) {
  base::sim::SimNode& machine = world_.cluster().machine(n);
  if (machine.frozen()) co_return;
  world_.Note(base::StrCat("n", n, " is frozen"));
  machine.Freeze();
  co_await Lasts(absl::Milliseconds(random.Between(100, 6000)));
  world_.Note(base::StrCat("n", n, " is thawed"));
  machine.Thaw();
}

Task<void> Storm::BadLinks(base::RandomStream random) {
  if (std::exchange(links_bad_, true)) co_return;
  const auto share = [&random] { return random.Chance(0.5) ? random.Unit() * 0.2 : 0; };
  world_.Note("all links are bad");
  world_.cluster().SetLinkFaults({.slow_messages = share(),
                                  .slow = absl::Milliseconds(random.Between(10, 1500)),
                                  .loss = share(),
                                  .duplicates = share()});
  co_await Lasts(absl::Milliseconds(random.Between(500, 5000)));
  world_.cluster().SetLinkFaults({});
  links_bad_ = false;
}

Task<void> Storm::BadDisk(int n, base::RandomStream random) {
  if (std::exchange(disk_bad_, true)) co_return;
  base::sim::SimFileSystem& files = world_.cluster().machine(n).files();
  base::sim::DiskFaults& faults = files.faults();
  const std::vector<double*> rates = {&faults.write_errors, &faults.sync_errors,
                                      &faults.read_errors, &faults.stalls, nullptr};
  double* const rate = rates[random.Below(rates.size())];
  if (rate != nullptr) *rate = random.Unit() * 0.2;
  // Another program takes the free space, or also all that becomes free.
  if (rate == nullptr) files.SetCapacity(n % 2 == 0 ? files.image().UsedBytes() : 0);
  world_.Note(base::StrCat("the disk of n", n, rate == nullptr ? " is full" : " is bad"));
  co_await Lasts(absl::Milliseconds(random.Between(100, 4000)));
  const bool failed = faults.write_errors + faults.sync_errors > 0;
  faults = base::sim::DiskFaults();
  files.SetCapacity(world_.cluster().disk_bytes());
  disk_bad_ = false;
  // A commit log that failed acknowledges nothing until the node restarts.
  const bool power_loss = random.Chance(0.5);
  if (failed) co_await Crash(n, power_loss, random);
}

}  // namespace tholos::sim::year
