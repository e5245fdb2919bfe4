#include "base/async/scheduler.h"

#include <map>
#include <string>

#include "base/async/scope.h"
#include "base/async/when_all.h"
#include "base/random.h"
#include "base/sim/starvation_check.h"
#include "base/sim/test_world.h"
#include "gtest/gtest.h"

namespace tholos::base {
namespace {

constexpr WorkOwner kWeb = {.work_class = 10};
constexpr WorkOwner kWebScan = {.work_class = 10, .slices = WorkOwner::kShortSlices};
constexpr WorkOwner kReports = {.work_class = 11, .shares = 250};

class Scheduling : public testing::Test {
 protected:
  void Add(WorkOwner owner, int count = 1) {
    for (int i = 0; i < count; ++i) scheduler_.Push({{}, {}, owner});
  }
  WorkOwner Run(int64_t nanos = Scheduler::kSliceNanos) {
    const WorkOwner owner = scheduler_.BeginPiece().owner;
    now_ += nanos;
    scheduler_.EndPiece();
    return owner;
  }
  // How many of the next pieces are of `counted`, if each is ready again at once.
  int CountOf(WorkOwner counted, int pieces) {
    int count = 0;
    for (int i = 0; i < pieces; ++i) {
      const WorkOwner owner = Run();
      count += owner == counted ? 1 : 0;
      Add(owner);
    }
    return count;
  }

  int64_t now_ = 0;
  Scheduler scheduler_{[this] { return now_; }};
};

TEST_F(Scheduling, SharesDecideAndNotTheNumberOfRequests) {
  Add(kReports, 1000);
  Add(kWeb);
  EXPECT_NEAR(CountOf(kWeb, 5000), 4000, 20);
}

TEST_F(Scheduling, TellsTheLoadOfClientsAndRemembersItThroughAPause) {
  const auto after = [this](WorkOwner owner, int64_t seconds, int64_t per_second, int64_t micros) {
    for (int64_t i = 0; i < seconds * per_second; ++i) {
      now_ += (1'000'000'000 / per_second) - (micros * 1000);
      // The node's work between them ends each slice.
      Add(WorkOwner::Maintenance());
      Run(0);
      Add(owner);
      Run(micros * 1000);
    }
    return scheduler_.client_load();
  };
  EXPECT_EQ(after(kWeb, 10, 20, 50), ClientLoad::kNone);
  EXPECT_EQ(after(WorkOwner::Maintenance(), 2, 1000, 500), ClientLoad::kNone);
  EXPECT_EQ(after(kWeb, 2, 1000, 50), ClientLoad::kLight);
  EXPECT_EQ(after(kWeb, 2, 1000, 500), ClientLoad::kHeavy);
  EXPECT_EQ(after(WorkOwner::Maintenance(), 3, 10, 50), ClientLoad::kLight);
  EXPECT_EQ(after(WorkOwner::Maintenance(), 3, 10, 50), ClientLoad::kNone);
}

TEST_F(Scheduling, ALightClassAndAShortRequestGoNext) {
  Add(kWebScan, 1000);
  CountOf(kWebScan, 100);
  for (const WorkOwner light : {kReports, kWeb, WorkOwner()}) {
    Add(light);
    EXPECT_EQ(Run(), light);
  }
}

TEST_F(Scheduling, LongRequestsKeepAFifthOfTheirClass) {
  Add(kWeb, 1000);
  Add(kWebScan);
  EXPECT_NEAR(CountOf(kWebScan, 5000), 1000, 20);
}

TEST_F(Scheduling, AnIdleClassSavesNothingUp) {
  Add(kReports);
  CountOf(kReports, 100'000);
  Add(kWeb);
  EXPECT_GE(CountOf(kReports, 100), 14);
}

TEST_F(Scheduling, OneClassAndTheNodeKeepTheirOrder) {
  RandomStream random(1);
  for (uint64_t i = 1; i <= 500; ++i)
    Add({.statement = i, .work_class = random.Chance(0.2) ? WorkOwner::kNode : 10});
  for (uint64_t i = 1; i <= 500; ++i) ASSERT_EQ(Run(2000).statement, i);
  EXPECT_FALSE(scheduler_.contended());
}

TEST_F(Scheduling, TheNodeWaitsOnlyBrieflyForABacklog) {
  Add(kWeb, 1000);
  Add({});
  while (Run() == kWeb) ASSERT_LE(now_, Scheduler::kNodeWaitNanos + Scheduler::kBatchSliceNanos);
}

TEST_F(Scheduling, OnlyARoleThatIsAloneRunsInACallback) {
  const auto runs = [&](WorkOwner owner) {
    return scheduler_.TryRunNow(owner, [&] {
      EXPECT_EQ(CurrentOwner(), owner);
      now_ += Scheduler::kBatchSliceNanos;
    });
  };
  Add(kWeb);
  Run();
  EXPECT_FALSE(runs(kReports) || runs(kWebScan));
  EXPECT_TRUE(runs(kWeb) && runs(kWeb));
  EXPECT_FALSE(runs(kWeb));
  scheduler_.Resume();
  EXPECT_TRUE(runs(kWeb));
  Add(kReports);
  EXPECT_FALSE(runs(kWeb));
}

TEST_F(Scheduling, TinyPiecesAreChargedInFullAndLetAnotherRoleIn) {
  Add(kWeb, 1000);
  CountOf(kWeb, 1);
  for (int i = 0; i < 3; ++i) Run(1000);
  Add(kReports);
  for (int i = 0; Run(1000) == kWeb; ++i) ASSERT_LT(i, 8);
  while (scheduler_.size() > 0) Run(1000);
  EXPECT_EQ(scheduler_.TakeUsedNanos()[1], std::pair(kWeb.work_class, now_ - 1000));
}

TEST_F(Scheduling, NothingOvertakesTheNodeOrItsOwnQueueAndNobodyStarves) {
  RandomStream random(sim::SeedFromEnvironment());
  sim::StarvationCheck check;
  std::map<uint64_t, WorkOwner> waiting;
  for (uint64_t number = 1; number < 20'000; ++number) {
    WorkOwner owner{.statement = number, .work_class = static_cast<uint32_t>(random.Below(4))};
    if (owner.work_class == 1) owner.shares = 10;
    if (owner.work_class != WorkOwner::kNode && random.Chance(0.5))
      owner.slices = WorkOwner::kShortSlices;
    Add(waiting[number] = owner);
    check.Queued(owner);
    if (random.Chance(0.01)) scheduler_.TakeUsedNanos();
    while (waiting.size() > random.Below(60)) {
      const WorkOwner ran = Run(random.Between(25'000, 600'000));
      ASSERT_TRUE(check.Ran(ran));
      for (auto earlier = waiting.begin(); earlier->first != ran.statement; ++earlier)
        ASSERT_TRUE(earlier->second.work_class != WorkOwner::kNode &&
                    earlier->second.account() != ran.account());
      waiting.erase(ran.statement);
    }
  }
}

TEST(StarvationCheck, FindsASchedulerWithStrictPriorities) {
  sim::StarvationCheck check;
  check.Queued(kWebScan);
  bool is_fair = true;
  for (int i = 0; i < 5000 && is_fair; ++i) {
    check.Queued(kWeb);
    is_fair = check.Ran(kWeb);
  }
  EXPECT_FALSE(is_fair);
}

TEST(StatementLedger, KeepsWhatIsStillCharged) {
  StatementLedger ledger;
  for (uint64_t other = 2; other < 20'002; ++other) {
    ledger.Charge(other, 1);
    if (other % 1000 == 0) ledger.Charge(1, 5);
  }
  EXPECT_EQ(ledger.NanosOf(1), 100);
  EXPECT_EQ(ledger.NanosOf(2), 0);
}

Task<void> WaitAs(WorkOwner owner, Event* event) {
  EXPECT_EQ(CurrentOwner(), kWeb);
  const OwnerScope scope(owner);
  co_await event->WaitUntil(Loop::Current().clock().Now() + absl::Seconds(1));
  EXPECT_EQ(CurrentOwner(), owner);
}

TEST(WorkOwner, StaysWithItsCoroutine) {
  sim::RunTask([]() -> Task<void> {
    const OwnerScope as_web(kWeb);
    Event set;
    Event never;
    Scope scope;
    scope.SpawnNow(WaitAs(kReports, &set));
    scope.Spawn(WaitAs(kWebScan, &never));
    set.Set();
    std::vector<Task<void>> children;
    children.push_back(WaitAs(kReports, &never));
    children.push_back(WaitAs(kWebScan, &never));
    co_await WhenAll(std::move(children));
    co_await scope.Stop();
    EXPECT_EQ(CurrentOwner(), kWeb);
    for (int i = 0; i < 400; ++i) co_await YieldIfDue();
    EXPECT_EQ(CurrentOwner(), kWebScan);
  });
}

}  // namespace
}  // namespace tholos::base
