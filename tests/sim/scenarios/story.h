// A small cluster for tests that tell a fixed course of events through CQL.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "gtest/gtest.h"
#include "tests/sim/workloads/workload_base.h"

namespace tholos::sim {

// Start() creates the keyspace `t` with this replication.
class CqlStory : public Workload {
 public:
  using Level = coordinator::ConsistencyLevel;

  CqlStory(std::vector<Place> places, std::string replication, RunOptions options = {.seed = 3})
      : Workload({.seed = options.seed, .faults = options.faults, .is_scenario = true},
                 {.places = std::move(places), .replication = std::move(replication)}) {}
  CqlStory(size_t nodes, int factor, RunOptions options = {.seed = 3})
      : CqlStory(std::vector<Place>(nodes),
                 base::StrCat("{'class': 'SimpleStrategy', 'replication_factor': ", factor, "}"),
                 options) {}
  using Workload::Await, Workload::cluster, Workload::CreateTable, Workload::Execute,
      Workload::simulation, Workload::Start;

  absl::Status Run(int n, const std::string& statement, Level level = Level::kQuorum) {
    return cluster().QueryAndWait(n, statement, AtLevel(level)).status();
  }
  // The first column of every row, which is a bigint.
  std::vector<uint64_t> Numbers(int n, const std::string& select, Level level = Level::kAll) {
    const auto result = cluster().QueryAndWait(n, select, AtLevel(level));
    EXPECT_TRUE(result.ok()) << select << ": " << result.status();
    const Rows rows = result.ok() ? RowsOf(*result) : Rows();
    std::vector<uint64_t> numbers(rows.rows.size());
    for (size_t i = 0; i < numbers.size(); ++i) numbers[i] = BigintAt(rows, i, 0).value_or(0);
    return numbers;
  }
  // Both return when the failure detectors have noticed.
  void Kill(int n) {
    cluster().Kill(n);
    simulation().RunFor(absl::Seconds(30));
  }
  bool Boot(int n) {
    cluster().Boot(n);
    return Await([&] { return cluster().AllUp(); }, absl::Minutes(1), "the restart");
  }
};

}  // namespace tholos::sim
