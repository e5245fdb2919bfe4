#include "base/job_runner.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "base/sim/test_world.h"
#include "gmock/gmock.h"

namespace tholos::base {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class Jobs : public testing::Test {
 protected:
  void TearDown() override { world_.Run(runner_.Stop()); }
  // Each step notes its second, and returns `outcome_`.
  void Start(JobOptions options) {
    options.name = "test.job";
    runner_.Start(options, [this] {
      seconds_.push_back(
          absl::ToInt64Seconds(world_.clock().Now() - began_ + absl::Milliseconds(100)));
      return outcome_;
    });
  }
  void Pass(double seconds) { world_.RunFor(absl::Seconds(seconds)); }
  JobStatus Status() { return metrics_.jobs().Read(world_.clock()).at(0); }

  sim::TestWorld world_;
  Metrics metrics_;
  JobRunner runner_{metrics_, world_.log()};
  Event trigger_;
  const MonotonicTime began_ = world_.clock().Now();
  std::vector<int64_t> seconds_;
  absl::Status outcome_;
};

TEST_F(Jobs, RunByTheirPeriodAndTheirTrigger) {
  Start({.period = absl::Seconds(10), .at_once = true, .trigger = &trigger_});
  Pass(13);
  trigger_.Set();
  Pass(15);
  EXPECT_THAT(seconds_, ElementsAre(0, 10, 13, 23));
  EXPECT_EQ(Status().steps, 4);
  EXPECT_NEAR(Status().last_success_seconds, world_.clock().WallSeconds() - 5, 1);
}

TEST_F(Jobs, BackOffWhateverTheirTriggerDoes) {
  outcome_ = absl::DataLossError("a bad sector");
  Start({.at_once = true,
         .trigger = &trigger_,
         .retry = absl::Seconds(1),
         .retry_max = absl::Seconds(4)});
  Pass(8);
  trigger_.Set();
  Pass(4);
  EXPECT_THAT(seconds_, ElementsAre(0, 1, 3, 7, 11));
  EXPECT_GT(Status().failing_for, absl::Seconds(11));
  EXPECT_THAT(metrics_.RenderText(), HasSubstr("tholos_job_failing{name=\"test.job\"} 1"));
  outcome_ = absl::OkStatus();
  Pass(100);
  EXPECT_EQ(Status().failing_for, std::nullopt);
  EXPECT_EQ(Status().failures, 5);
  EXPECT_EQ(Status().last_error, "a bad sector");
  EXPECT_THAT(world_.log().lines(), ElementsAre("W test: the job test.job fails: a bad sector",
                                                "I test: the job test.job works again"));
}

TEST_F(Jobs, AreFailingAfterAMinuteOfErrorsThatMayPass) {
  outcome_ = absl::UnavailableError("a peer is down");
  Start({.period = absl::Seconds(50), .at_once = true});
  Pass(99);
  EXPECT_EQ(Status().failing_for, std::nullopt) << "its errors are only 50 seconds apart";
  EXPECT_THAT(world_.log().lines(), testing::IsEmpty());
  Pass(2);
  EXPECT_NE(Status().failing_for, std::nullopt);
}

TEST_F(Jobs, AreFailingWhileAStepIsOverdueUnlessTheyAreBulkWork) {
  const auto hang = [this]() -> Task<void> { co_await trigger_.Wait(); };
  runner_.Start({.name = "test.a", .at_once = true}, hang);
  runner_.Start({.name = "test.bulk", .is_bulk = true, .at_once = true}, hang);
  Pass(599);
  EXPECT_FALSE(Status().failing_for.has_value());
  Pass(2);
  EXPECT_GE(Status().failing_for, absl::Minutes(10));
  EXPECT_THAT(Status().last_error, HasSubstr("has not ended"));
  EXPECT_FALSE(metrics_.jobs().Read(world_.clock()).at(1).failing_for.has_value());
  trigger_.Set();
  Pass(1);
  EXPECT_FALSE(Status().failing_for.has_value());
}

TEST_F(Jobs, KeepTheirErrorOverASkippedStepAndEndWithASuccess) {
  int steps = 0;
  runner_.Start({.name = "test.job", .period = absl::Seconds(1), .until_ok = true}, [&](Job& job) {
    if (++steps == 1) return absl::InternalError("broken");
    return steps == 2 ? job.Skip() : absl::OkStatus();
  });
  Pass(2.5);
  EXPECT_NE(Status().failing_for, std::nullopt);
  Pass(10);
  EXPECT_EQ(steps, 3);
  EXPECT_EQ(Status().instances, 0);
  EXPECT_EQ(Status().failing_for, std::nullopt);
}

TEST_F(Jobs, RestAlthoughTheyAreTriggered) {
  int steps = 0;
  runner_.Start({.name = "test.job", .at_once = true, .trigger = &trigger_}, [&](Job& job) {
    ++steps;
    trigger_.Set();
    job.RestFor(absl::Seconds(2));
  });
  Pass(5);
  EXPECT_EQ(steps, 3);
}

TEST_F(Jobs, HaveTheirClassAndTheirJitter) {
  RandomStream random(1);
  WorkOwner owner;
  runner_.Start({.name = "test.other", .at_once = true, .owner = WorkOwner::Maintenance()},
                [&owner] { owner = CurrentOwner(); });
  Start({.period = absl::Seconds(100), .jitter = &random});
  Pass(2000);
  EXPECT_EQ(owner, WorkOwner::Maintenance());
  std::vector<int64_t> pauses(seconds_.size());
  std::adjacent_difference(seconds_.begin(), seconds_.end(), pauses.begin());
  EXPECT_THAT(std::ranges::min(pauses), testing::AllOf(testing::Ge(49), testing::Lt(80)));
  EXPECT_THAT(std::ranges::max(pauses), testing::AllOf(testing::Gt(120), testing::Le(151)));
}

TEST_F(Jobs, StopInTheMiddleOfASleepWithoutAnError) {
  runner_.Start({.name = "test.job", .at_once = true}, [this]() -> Task<absl::Status> {
    co_return co_await runner_.Sleep(absl::Hours(1)) ? absl::OkStatus()
                                                     : absl::InternalError("stopped");
  });
  Pass(3);
  EXPECT_EQ(Status().running, 1);
  world_.Run(runner_.Stop(), absl::Seconds(1));
  EXPECT_EQ(Status().failures, 0);
  EXPECT_GE(Status().time, absl::Seconds(2.9));
  Start({.at_once = true});
  Pass(1);
  EXPECT_THAT(seconds_, testing::IsEmpty());
}

}  // namespace
}  // namespace tholos::base
