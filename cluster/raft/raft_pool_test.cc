// The step function under everything that a network and a crash can do to it (testing_pool.h).
// THOLOS_SEED and THOLOS_SEEDS choose others.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <string>

#include "base/sim/simulation.h"
#include "cluster/raft/testing_pool.h"

namespace tholos::cluster::raft {
namespace {

using base::sim::SeedCountFromEnvironment;
using base::sim::SeedFromEnvironment;

PoolOptions OptionsFor(uint64_t seed, base::SeededBugs faults) {
  return {.seed = seed, .nodes = 3 + static_cast<int>(seed % 4), .faults = faults};
}

TEST(RaftPool, KeepsItsPromises) {
  TestingPool::Counts all;
  const uint64_t first = SeedFromEnvironment();
  const uint64_t count = SeedCountFromEnvironment(2000);
  for (uint64_t seed = first; seed < first + count; ++seed) {
    TestingPool pool(OptionsFor(seed, {}));
    ASSERT_EQ(pool.Run(), "") << "seed " << seed;
    all.steps += pool.counts().steps;
    all.leaders += pool.counts().leaders;
    all.committed += pool.counts().committed;
    all.reads += pool.counts().reads;
    all.crashes += pool.counts().crashes;
    all.snapshots += pool.counts().snapshots;
    all.voter_changes += pool.counts().voter_changes;
  }
  std::printf(
      "%llu seeds, %llu steps: %llu leaders, %llu entries committed, %llu reads, %llu crashes, "
      "%llu snapshots, %llu changes of voters\n",
      static_cast<unsigned long long>(count), static_cast<unsigned long long>(all.steps),
      static_cast<unsigned long long>(all.leaders), static_cast<unsigned long long>(all.committed),
      static_cast<unsigned long long>(all.reads), static_cast<unsigned long long>(all.crashes),
      static_cast<unsigned long long>(all.snapshots),
      static_cast<unsigned long long>(all.voter_changes));
  EXPECT_GT(all.leaders, count);
  EXPECT_GT(all.committed, 10 * count);
}

// Two more need a story that chance hardly ever tells: raft_test.cc.
class RaftMutant : public testing::TestWithParam<const char*> {};

TEST_P(RaftMutant, IsFound) {
  const base::SeededBugs faults(GetParam());
  constexpr uint64_t kSeedsMax = 50000;
  for (uint64_t seed = 1; seed <= kSeedsMax; ++seed) {
    PoolOptions options = OptionsFor(seed, faults);
    options.mend = false;
    TestingPool pool(options);
    const std::string violation = pool.Run();
    if (violation.empty()) continue;
    options.faults = {};
    EXPECT_EQ(TestingPool(options).Run(), "") << "seed " << seed << " fails without the bug, too";
    std::printf("%-24s %6llu  %s\n", GetParam(), static_cast<unsigned long long>(seed),
                violation.c_str());
    return;
  }
  FAIL() << GetParam() << " survived " << kSeedsMax << " seeds";
}

INSTANTIATE_TEST_SUITE_P(All, RaftMutant,
                         testing::Values("vote_not_synced", "entries_not_synced",
                                         "commit_not_noted", "vote_for_older_log",
                                         "two_changes_of_voters", "read_without_quorum",
                                         "conflict_not_truncated", "snapshot_drops_entry",
                                         "commit_beyond_match"),
                         [](const auto& info) { return std::string(info.param); });

}  // namespace
}  // namespace tholos::cluster::raft
