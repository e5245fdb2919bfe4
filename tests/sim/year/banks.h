// The clients of tests/sim/workloads/transfers.h in a year.
#pragma once

#include "tests/sim/workloads/transfers.h"
#include "tests/sim/year/world.h"

namespace tholos::sim::year {

class Banks {
 public:
  explicit Banks(World& world);

  Task<void> SetUp();
  // One step of a client.
  Task<void> Use();
  // Paxos state is about to be lost, so the present accounts are not used any more.
  void Retire() { transfers_.Retire(); }
  // The clients are paused.
  Task<void> Audit();

 private:
  Task<void> Send(std::string text, cql::QueryOptions options, SimCluster::Done done);

  World& world_;
  Transfers transfers_;
};

}  // namespace tholos::sim::year
