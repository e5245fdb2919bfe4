// The client of the table `documents`, whose rows have large values and user types.
//
// One statement writes a whole row, and all its columns follow from one number. So each read can tell whether a row is one that was
// written, without a model of when.
#pragma once

#include <set>

#include "tests/sim/year/world.h"

namespace tholos::sim::year {

class Documents {
 public:
  explicit Documents(World& world) : world_(world) {}

  Task<void> SetUp();
  Task<void> Use();

 private:
  Task<void> Write(int64_t partition);
  Task<void> Read(int64_t partition);

  World& world_;
  std::set<std::tuple<int64_t, int64_t, int64_t>> written_;  // partition, row, number
};

}  // namespace tholos::sim::year
