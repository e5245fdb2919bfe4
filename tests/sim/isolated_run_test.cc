#include "tests/sim/isolated_run.h"

#include "base/check.h"
#include "gmock/gmock.h"

namespace tholos::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

RunReport AbortsAtSeedThree(const RunOptions& options) {
  options.on_step({"fault.1", "kill"});
  options.on_step({"fault.1", "kill", {"n2 is killed"}});
  (void)options.faults.Has("hints_dropped");
  THOLOS_CHECK(options.seed != 3) << "the third seed";
  RunReport report;
  report.reads = options.seed;
  return report;
}

TEST(IsolatedRun, AnAbortIsAViolationWithItsPlan) {
  const RunReport report = RunIsolated(AbortsAtSeedThree, {.seed = 3, .notes_places = true});
  EXPECT_THAT(report.violations,
              ElementsAre(AllOf(HasSubstr("the third seed"), HasSubstr("n2 is killed"))));
  ASSERT_EQ(report.plan.size(), 1);
  EXPECT_EQ(report.plan[0].kind, "kill");
  EXPECT_THAT(report.places, ElementsAre("hints_dropped"));
}

TEST(IsolatedRun, AnAbortNamesItsSeedAndCostsNoOther) {
  std::map<uint64_t, uint64_t> reads;
  RunIsolatedSeeds(AbortsAtSeedThree, {.seed = 2}, 4, 2,
                   [&reads](uint64_t seed, const RunReport& report) {
                     EXPECT_EQ(report.violations.empty(), seed != 3);
                     reads[seed] = report.reads;
                   });
  EXPECT_EQ(reads, (std::map<uint64_t, uint64_t>{{2, 2}, {3, 0}, {4, 4}, {5, 5}}));
}

}  // namespace
}  // namespace tholos::sim
