#include "storage/disk/disk_budget.h"

#include "base/sim/test_world.h"
#include "base/strings.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::storage {
namespace {

class DiskBudgetTest : public testing::Test {
 protected:
  DiskBudgetTest() {
    world_.files().SetCapacity(1 << 20);
    EXPECT_TRUE(world_.Run(world_.files().MakeDirectories("/d")).ok());
    world_.Run(budget_.Open());
  }
  // Returns the KiB that were written before the first refusal.
  int Fill(base::FileSystem& fs) {
    for (int kib = 0;; ++kib) {
      const absl::Status status = world_.Run(
          base::WriteFileAtomically(fs, base::StrCat("/d/", ++names_), std::string(1024, 'x')));
      if (status.ok()) continue;
      EXPECT_TRUE(absl::IsResourceExhausted(status)) << status;
      return kib;
    }
  }

  base::sim::TestWorld world_{{.seed = 1}};
  DiskBudget budget_{
      {.directory = "/d", .commitlog_segment_bytes = 64 << 10}, world_.files(), world_.clock()};
  int names_ = 0;
};

TEST_F(DiskBudgetTest, EachUseLeavesRoomForTheMoreUrgentOnes) {
  std::vector<int> kib;
  for (int use = static_cast<int>(DiskUse::kHint); use >= 0; --use)
    kib.push_back(Fill(budget_.files(static_cast<DiskUse>(use))));
  EXPECT_THAT(kib, testing::ElementsAre(800, 112, 8, 8, 8, 16, 64, 4, 4));
}

TEST_F(DiskBudgetTest, AnotherProgramCannotTakeTheReserve) {
  ASSERT_TRUE(world_.Run(budget_.MaintainReserveFile()).ok());
  EXPECT_EQ(Fill(world_.files()), 1024 - 112);
  // It takes whatever becomes free, and the budget has not measured since.
  for (int i = 0; i < 20; ++i) {
    EXPECT_TRUE(world_
                    .Run(base::WriteFileAtomically(budget_.files(DiskUse::kState), "/d/state",
                                                   std::string(1024, 's')))
                    .ok());
    Fill(world_.files());
  }
  DiskBudget restarted({.directory = "/d", .commitlog_segment_bytes = 64 << 10}, world_.files(),
                       world_.clock());
  world_.Run(restarted.Open());
  EXPECT_EQ(Fill(restarted.files(DiskUse::kData)), 0);
  EXPECT_GT(Fill(restarted.files(DiskUse::kFlush)), 100);
}

TEST_F(DiskBudgetTest, AReserveFileThatWasRemovedIsMadeAgain) {
  for (int i = 0; i < 2; ++i) {
    ASSERT_TRUE(world_.Run(budget_.MaintainReserveFile()).ok());
    EXPECT_EQ(budget_.space().Room(DiskUse::kState), 1 << 20);
    ASSERT_TRUE(world_.Run(world_.files().Remove("/d/reserve")).ok());
  }
}

TEST_F(DiskBudgetTest, CompactionsDoNotPlanWithTheSameRoom) {
  DiskBudget::Reservation second(budget_);
  {
    DiskBudget::Reservation first(budget_);
    EXPECT_TRUE(first.TryTake(600 << 10, /*frees_space=*/true));
    EXPECT_FALSE(second.TryTake(600 << 10, /*frees_space=*/true));
    EXPECT_FALSE(DiskBudget::Reservation(budget_).TryTake(20 << 10, /*frees_space=*/true));
    EXPECT_TRUE(DiskBudget::Reservation(budget_).TryTake(4 << 10, /*frees_space=*/false));
    EXPECT_LT(budget_.space().Room(DiskUse::kData), 424 << 10);
  }
  EXPECT_TRUE(second.TryTake(600 << 10, /*frees_space=*/true));
}

TEST(DiskSpace, TheReserveFollowsWhatTheNodeCanUse) {
  constexpr int64_t kGibibyte = 1 << 30;
  const DiskSpace large{.free = 1000 * kGibibyte, .stored = 4000 * kGibibyte};
  EXPECT_EQ(large.Room(DiskUse::kData), 972 * kGibibyte);
  EXPECT_EQ(large.ReserveFileBytes(0), 28 * kGibibyte);
  const DiskSpace shared{.free = 2 * kGibibyte};
  EXPECT_EQ(shared.free - shared.Room(DiskUse::kData), 112 << 20);
  EXPECT_EQ(shared.ReserveFileBytes(0), 14 << 20);
}

}  // namespace
}  // namespace tholos::storage
