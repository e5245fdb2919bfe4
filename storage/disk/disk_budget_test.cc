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

// The files are on the simulated disk, but some directories report a device and a free space of their own.
class SecondDisk final : public base::FileSystem {
 public:
  template <typename T>
  using Result = base::Task<absl::StatusOr<T>>;
  using Done = base::Task<absl::Status>;
  SecondDisk(base::FileSystem& fs, std::vector<std::string> mounts)
      : fs_(fs), mounts_(std::move(mounts)) {}

  Result<uint64_t> DeviceOf(std::string path) override {
    co_return std::ranges::count(mounts_, path);
  }
  Result<uint64_t> FreeBytes(std::string path) override {
    return std::ranges::count(mounts_, path) > 0 ? Result<uint64_t>::Ready(free)
                                                 : fs_.FreeBytes(path);
  }
  Result<std::unique_ptr<base::File>> Open(std::string path, base::OpenMode mode) override {
    return fs_.Open(path, mode);
  }
  Done Rename(std::string from, std::string to) override { return fs_.Rename(from, to); }
  Done Remove(std::string path) override { return fs_.Remove(path); }
  Done Link(std::string from, std::string to) override { return fs_.Link(from, to); }
  Done MakeDirectories(std::string path) override { return fs_.MakeDirectories(path); }
  Result<std::vector<base::DirectoryEntry>> List(std::string path) override {
    return fs_.List(path);
  }
  Result<bool> Exists(std::string path) override { return fs_.Exists(path); }
  Done SyncDirectory(std::string path) override { return fs_.SyncDirectory(path); }
  Result<std::unique_ptr<Lock>> LockFile(std::string path) override { return fs_.LockFile(path); }

  uint64_t free = 1 << 20;

 private:
  base::FileSystem& fs_;
  const std::vector<std::string> mounts_;
};

TEST_F(DiskBudgetTest, TheCommitLogsOwnDiskLimitsHintsThenTheLogThenNewData) {
  SecondDisk disks(world_.files(), {"/d/commitlog", "/d/hints"});
  ASSERT_TRUE(world_.Run(disks.MakeDirectories("/d/hints")).ok());
  DiskBudget budget({.directory = "/d", .commitlog_segment_bytes = 64 << 10}, disks,
                    world_.clock());
  world_.Run(budget.Open());
  const auto takes_hints_with = [&](uint64_t free) {
    disks.free = free;
    world_.Run(budget.Refresh());
    return world_.Run(base::WriteFileAtomically(budget.files(DiskUse::kHint), "/d/hints/1", "hint"))
        .ok();
  };
  EXPECT_FALSE(takes_hints_with(48 << 10));
  EXPECT_EQ(budget.log_bytes(), 12 << 10);
  EXPECT_FALSE(budget.space().full);

  EXPECT_FALSE(takes_hints_with(16 << 10));
  EXPECT_FALSE(budget.HasPlentyFor(0));
  EXPECT_FALSE(budget.space().Admits(DiskUse::kData, 1));
  EXPECT_TRUE(budget.space().Admits(DiskUse::kDeletion, 1));
  EXPECT_THAT(budget.Refusal(DiskUse::kData).ToString(),
              testing::HasSubstr("the disk of /d/commitlog"));

  EXPECT_TRUE(takes_hints_with(1 << 20));
  EXPECT_TRUE(budget.HasPlentyFor(1));
}

TEST_F(DiskBudgetTest, ADirectoryOnTheDiskOfTheTablesSharesTheirBudget) {
  SecondDisk disks(world_.files(), {"/d/commitlog", "/d/tables"});
  DiskBudget budget({.directory = "/d"}, disks, world_.clock());
  world_.Run(budget.Open());
  EXPECT_TRUE(budget.Covers("/d/commitlog/1-0/1.log"));
  EXPECT_FALSE(budget.Covers("/d/hints/1"));
  EXPECT_THAT(budget.side_disks(), testing::ElementsAre(testing::Field(&SideDisk::path, "/d")));
}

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
