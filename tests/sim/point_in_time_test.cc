// Restores to a point in time, from shipped commit logs.
#include "backup/repository.h"
#include "gmock/gmock.h"
#include "tests/sim/backup_story.h"
#include "tests/sim/year/disks.h"

namespace tholos::sim {
namespace {

class PointInTimeTest : public ::testing::Test {
 protected:
  void Start(int nodes) {
    story_.emplace(stores_, nodes);
    story_->CreateRows(nodes);
    story_->Insert(0, 10);
    ExpectOk(story_->SetSchedule(absl::Hours(24), absl::Hours(48), absl::Seconds(5)));
    story_->Pass(absl::Seconds(10));
  }
  int64_t Mark() {
    story_->Pass(absl::Milliseconds(5));
    const int64_t now = story_->Now();
    story_->Pass(absl::Milliseconds(5));
    return now;
  }
  // The totals of the table at that time, or the error.
  std::string TotalsAt(int64_t micros, const std::string& table = "t.rows") {
    const absl::Status status =
        story_
            ->RestoreTables({.at_micros = micros,
                             .names = {table},
                             .as = "t.then",
                             .mode = backup::RestoreRequest::Mode::kReplace})
            .status;
    return status.ok() ? story_->Totals("t.then") : status.ToString();
  }

  backup::MemoryStores stores_{1};
  std::optional<BackupStory> story_;
};

TEST_F(PointInTimeTest, GoesByWhenWritesWereAcceptedAndByTheSchemaOfThatTime) {
  Start(3);
  story_->Run("INSERT INTO t.rows (k, v) VALUES (10, 1) USING TIMESTAMP 9000000000000000");
  const int64_t before = Mark();
  story_->Run("INSERT INTO t.rows (k, v) VALUES (11, 1) USING TIMESTAMP 1");
  story_->Run("DELETE FROM t.rows WHERE k IN (0, 1, 2)");
  const int64_t deleted = Mark();
  story_->Run("TRUNCATE t.rows");
  story_->Insert(0, 2, 5);
  story_->Run("CREATE TABLE t.brief (k int PRIMARY KEY, v int)");
  story_->Run("INSERT INTO t.brief (k, v) VALUES (1, 42)");
  const int64_t truncated = Mark();
  story_->Run("DROP TABLE t.brief");
  EXPECT_EQ(TotalsAt(before), "11,11");
  EXPECT_EQ(TotalsAt(deleted), "9,9");
  EXPECT_EQ(TotalsAt(truncated), "2,10");
  EXPECT_EQ(TotalsAt(truncated, "t.brief"), "1,42");
  EXPECT_THAT(TotalsAt(before, "t.brief"), ::testing::HasSubstr("there is no t.brief"));
  EXPECT_THAT(TotalsAt(story_->Now() + 60'000'000), ::testing::HasSubstr("complete only until"));
  EXPECT_THAT(TotalsAt(1), ::testing::HasSubstr("ended before 1970"));
}

TEST_F(PointInTimeTest, ASingleNodeLosesNothingOverAnOutageFlushesAndAPowerLoss) {
  Start(1);
  stores_.down = true;
  story_->Insert(10, 3000);
  const int64_t during = Mark();
  story_->Insert(4000, 500);
  ExpectOk(story_->On(0, [](node::Node& node) { return node.engine().Flush(std::nullopt); }));
  const auto spooled = [this] {
    return std::ranges::count_if(
        year::CopyDirectory(story_->cluster().machine(0).files().image(), "/data/backup/spool"),
        [](const auto& entry) { return entry.second.has_value(); });
  };
  EXPECT_GT(spooled(), 0);
  story_->cluster().PowerLoss(0);
  story_->Boot(0);
  stores_.down = false;
  story_->Insert(5000, 1);
  EXPECT_EQ(TotalsAt(during), "3010,3010");
  EXPECT_EQ(TotalsAt(Mark()), "3511,3511");
  EXPECT_EQ(spooled(), 0);
}

TEST_F(PointInTimeTest, AnOldDiskLeavesAHoleThatIsNotRestoredAcross) {
  Start(1);
  base::sim::DiskImage& disk = story_->cluster().machine(0).files().image();
  story_->Kill(0);
  const year::DirectoryCopy old = year::CopyDirectory(disk, "/data");
  story_->Boot(0);
  for (int k = 10; k < 14; ++k) {
    story_->Insert(k, 1);
    story_->Pass(absl::Seconds(7));
  }
  const int64_t shipped = story_->Now() - 6'500'000;
  stores_.down = true;
  story_->Insert(20, 1);
  const int64_t unshipped = Mark();
  story_->Kill(0);
  year::ReplaceDirectory(disk, "/data", old);
  stores_.down = false;
  story_->Boot(0);
  story_->Pass(absl::Seconds(10));
  EXPECT_THAT(TotalsAt(unshipped), ::testing::HasSubstr("complete only until"));
  EXPECT_EQ(TotalsAt(shipped), "14,14");
}

TEST_F(PointInTimeTest, TheWindowEndsWhereAQuorumsLogsEnd) {
  Start(3);
  story_->Kill(2);
  story_->Insert(10, 5);
  const int64_t one_down = Mark();
  story_->Pass(absl::Seconds(7));
  story_->Kill(1);
  const auto store = stores_.Open();
  const auto listing = story_->On(0, [&](node::Node&) { return backup::ListBackups(*store); });
  ASSERT_EQ(listing->windows.size(), 1);
  EXPECT_GT(listing->windows[0].last_micros, one_down);
  EXPECT_LT(listing->windows[0].last_micros, one_down + 8'000'000);
  story_.emplace(stores_, 2, /*seed=*/7);
  EXPECT_EQ(TotalsAt(one_down), "15,15");
  EXPECT_EQ(TotalsAt(backup::RestoreRequest::kLatest), "15,15");
}

TEST_F(PointInTimeTest, DataThatWasRestoredNeedsTheBackupThatFollows) {
  Start(3);
  story_->Run("TRUNCATE t.rows");
  stores_.holds = [](std::string_view call, const std::string& key) {
    return call == "put" && key.starts_with("backups/");
  };
  ExpectOk(
      story_->RestoreTables({.names = {"t.rows"}, .mode = backup::RestoreRequest::Mode::kMerge}));
  const int64_t at_once = story_->Now();
  story_->Pass(absl::Seconds(6));
  EXPECT_THAT(TotalsAt(at_once), ::testing::HasSubstr("was restored or imported"));
  stores_.holds = nullptr;
  story_->Pass(absl::Seconds(5));
  EXPECT_EQ(TotalsAt(Mark()), "10,10");
}

TEST_F(PointInTimeTest, ANodeWhoseClockIsBehindDoesNotMoveAMistakeIntoThePast) {
  Start(3);
  story_->cluster().wall_clocks().Step(2, -absl::Seconds(40));
  story_->Pass(absl::Seconds(60));
  story_->Insert(10, 1);
  const int64_t before = Mark();
  story_->Pass(absl::Seconds(1));
  story_->Run("DELETE FROM t.rows WHERE k = 1");
  story_->Run("TRUNCATE t.rows");
  story_->Pass(absl::Seconds(10));
  EXPECT_EQ(TotalsAt(before), "11,11");
}

TEST_F(PointInTimeTest, ShippingGoesOnAfterAClockWasAhead) {
  Start(1);
  story_->cluster().wall_clocks().Step(0, absl::Hours(5));
  story_->Pass(absl::Seconds(10));
  story_->cluster().wall_clocks().Step(0, -absl::Hours(5));
  story_->Pass(absl::Seconds(60));
  story_->Insert(10, 1);
  EXPECT_EQ(TotalsAt(Mark()), "11,11");
}

}  // namespace
}  // namespace tholos::sim
