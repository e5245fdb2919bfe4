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
  Task<void> Kill(int n, bool power_loss);
  void BootIfDown(int n);

 private:
  Task<void> Run(absl::Duration length);
  Task<void> Counted(Task<void> fault);
  Task<void> Lasts(absl::Duration time);
  void Strike();
  Task<void> Crash(int n, bool power_loss);
  Task<void> Partition();
  Task<void> Freeze(int n);
  Task<void> BadLinks();
  Task<void> BadDisk(int n);

  World& world_;
  base::Event stopping_;
  int running_ = 0;
  bool links_bad_ = false;
  bool disk_bad_ = false;
};

}  // namespace tholos::sim::year
