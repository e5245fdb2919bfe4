#include "base/async/holdings.h"

#include <deque>

#include "base/async/scope.h"
#include "base/async/semaphore.h"
#include "base/sim/test_world.h"
#include "gtest/gtest.h"

namespace tholos::base {
namespace {

Semaphore::Units TakeAs(uint32_t work_class, Semaphore& pool, int64_t count) {
  const OwnerScope scope({.work_class = work_class});
  return pool.TryAcquire(count);
}

void FillAs(uint32_t work_class, Semaphore& pool, std::deque<Semaphore::Units>* held) {
  while (Semaphore::Units units = TakeAs(work_class, pool, 10)) held->push_back(std::move(units));
}

TEST(SharedPool, OneOwnerGetsTheCapacityAndNoMore) {
  Semaphore pool(Semaphore::ByOwner{6400});
  std::deque<Semaphore::Units> held;
  FillAs(10, pool, &held);
  EXPECT_EQ(pool.available(), 0);
  EXPECT_TRUE(TakeAs(11, pool, 3200));
  EXPECT_FALSE(TakeAs(11, pool, 3201));
}

TEST(SharedPool, GreedyOwnersSettleAtEqualSharesAndLeaveRoom) {
  for (const uint32_t owners : {2, 3, 10}) {
    Semaphore pool(Semaphore::ByOwner{6400});
    std::vector<std::deque<Semaphore::Units>> held(owners);
    for (uint32_t step = 0; step < 2000 * owners; ++step) {
      if (!held[step % owners].empty()) held[step % owners].pop_front();
      FillAs(10 + (step % owners), pool, &held[step % owners]);
      ASSERT_TRUE(TakeAs(9, pool, 100));
    }
    for (const auto& own : held) EXPECT_NEAR(own.size(), 960.0 / (owners + 1), 3);
  }
}

TEST(SharedPool, ACrowdIsBoundedAndAnAdministratorStillGetsIn) {
  Semaphore pool(Semaphore::ByOwner{6400});
  std::deque<Semaphore::Units> held;
  for (uint32_t owner = 10; owner < 500; ++owner) FillAs(owner, pool, &held);
  EXPECT_EQ(pool.available(), -6400);
  const OwnerScope scope(WorkOwner::Operator());
  const Semaphore::Units first = pool.TryAcquire(1000);
  EXPECT_TRUE(first);
  EXPECT_FALSE(pool.TryAcquire(1000));
}

Task<void> HoldASecond(WorkOwner owner, Semaphore* pool, std::string* order) {
  const OwnerScope scope(owner);
  const Semaphore::Units units = co_await pool->AcquireUntil(1, Deadline::Infinite());
  order->push_back(units ? static_cast<char>(owner.work_class) : '-');
  co_await base::SleepFor(absl::Seconds(1));
}

TEST(SharedPool, WaitingOwnersTakeTurnsAndAnInteractiveOneGivesUp) {
  sim::RunTask([]() -> Task<void> {
    Semaphore pool(Semaphore::ByOwner{1});
    std::string order;
    Scope scope;
    for (const uint32_t owner : {U'a', U'a', U'a', U'a', U'b', U'b'})
      scope.SpawnNow(HoldASecond({.work_class = owner}, &pool, &order));
    scope.SpawnNow(HoldASecond({.work_class = 'c', .is_interactive = true}, &pool, &order));
    co_await scope.Stop();
    EXPECT_EQ(order, "a-ababa");
    EXPECT_EQ(pool.available(), 1);
  });
}

}  // namespace
}  // namespace tholos::base
