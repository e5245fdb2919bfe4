// The background faults: one after another at random, each of which mends itself within seconds.
#pragma once

#include <vector>

#include "base/async/event.h"
#include "tests/sim/year/world.h"

namespace tholos::sim::year {

class Storm {
 public:
  explicit Storm(World& world) : world_(world) {}

  // Faults begin until Stop is called or `length` has passed.
  void Start(absl::Duration length);
  // Returns when all faults are mended and all processes are booted.
  Task<void> Stop();

  // Kills the process, and returns when it may be booted again.
  Task<void> Kill(int n, bool power_loss) { return Kill(n, power_loss, world_.random()); }
  void BootIfDown(int n);

 private:
  Task<void> Run(absl::Duration length);
  Task<void> Counted(Task<void> fault);
  Task<void> Lasts(absl::Duration time);
  void Strike();
  Task<void> Kill(int n, bool power_loss, base::RandomStream& random);
  Task<void> Crash(int n, bool power_loss, base::RandomStream random);
  Task<void> Partition(base::RandomStream random);
  Task<void> Freeze(int n, base::RandomStream random);
  Task<void> BadLinks(base::RandomStream random);
  Task<void> BadDisk(int n, base::RandomStream random);

  World& world_;
  base::Event stopping_;
  int running_ = 0;
  bool links_bad_ = false;
  bool disk_bad_ = false;
};

}  // namespace tholos::sim::year
