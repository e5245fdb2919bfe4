// Restores to a point in time, from shipped commit logs.
#include "backup/repository.h"
#include "gmock/gmock.h"
#include "tests/sim/scenarios/backup_story.h"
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

  // Returns the keys of the objects of a kind that appear after `change`, the largest first.
  std::vector<std::string> ShippedBy(const std::function<void()>& change, const std::string& kind) {
    const auto before = stores_.objects;
    change();
    story_->Pass(absl::Seconds(13));
    std::vector<std::string> keys;
    for (const auto& [key, bytes] : stores_.objects)
      if (!before.contains(key) && key.ends_with(kind)) keys.push_back(key);
    std::ranges::sort(keys, std::greater(),
                      [this](const std::string& key) { return stores_.objects[key].size(); });
    return keys;
  }
  std::string Problems() {
    const auto store = stores_.Open();
    return absl::StrJoin(
        story_->On(0, [&](node::Node&) { return backup::VerifyBackups(*store, {}); })->problems,
        "\n");
  }
  void HoldBackups() {
    stores_.holds = [](std::string_view call, const std::string& key) {
      return call == "put" && key.starts_with("backups/");
    };
  }

  static constexpr int64_t kLatest = backup::RestoreRequest::kLatest;
  backup::MemoryStores stores_{1};
  std::optional<BackupStory> story_;
};

TEST_F(PointInTimeTest, GoesByWhenWritesWereAcceptedAndByTheSchemaOfThatTime) {
  Start(3);
  story_->Run(base::StrCat("INSERT INTO t.rows (k, v) VALUES (10, 1) USING TIMESTAMP ",
                           story_->Now() + 86'400'000'000));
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
  const int64_t before = Mark();
  story_->Run("TRUNCATE t.rows");
  HoldBackups();
  ExpectOk(story_->RestoreTables(
      {.at_micros = before, .names = {"t.rows"}, .mode = backup::RestoreRequest::Mode::kMerge}));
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

TEST_F(PointInTimeTest, AMissingRoundIsReportedAndNotRestoredAcross) {
  Start(1);
  const auto keys = ShippedBy([this] { story_->Insert(10, 1); }, ".last");
  ShippedBy([this] { story_->Insert(20, 5); }, ".last");
  EXPECT_EQ(Problems(), "");
  stores_.objects.erase(keys.at(0));
  EXPECT_THAT(Problems(), ::testing::HasSubstr("is missing, from"));
  story_.emplace(stores_, 1, /*seed=*/7);
  EXPECT_THAT(TotalsAt(kLatest), ::testing::HasSubstr("The last time that can be restored is"));
  EXPECT_THAT(story_->RestoreTables({.at_micros = kLatest, .partial = true}).lines,
              ::testing::HasSubstr("is PARTIAL"));
  EXPECT_EQ(story_->Totals(), "10,10");
  ExpectOk(story_->RestoreTables(
      {.at_micros = kLatest, .mode = backup::RestoreRequest::Mode::kMerge, .partial = true}));
  EXPECT_EQ(story_->Totals(), "15,15");
}

TEST_F(PointInTimeTest, WritesJustAfterANodesDeathAreNotLeftOutSilently) {
  Start(3);
  story_->Run(
      "CREATE KEYSPACE one WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
      "1}");
  story_->Run("CREATE TABLE one.rows (k int PRIMARY KEY)");
  story_->Pass(absl::Seconds(10));
  story_->cluster().Kill(2);
  story_->Insert(10, 5);
  story_->Pass(absl::Seconds(45));
  story_.emplace(stores_, 3, /*seed=*/7);
  EXPECT_THAT(
      story_->RestoreTables({.at_micros = kLatest, .names = {"one", "t"}}).status.ToString(),
      ::testing::HasSubstr("although there are later logs"));
  EXPECT_EQ(TotalsAt(kLatest), "15,15");
}

TEST_F(PointInTimeTest, AMissingSchemaChangeIsAHole) {
  Start(1);
  const std::string key = ShippedBy([this] { story_->Run("TRUNCATE t.rows"); }, ".state").at(0);
  stores_.objects.erase(key);
  EXPECT_THAT(Problems(), ::testing::HasSubstr(key + " is missing"));
  EXPECT_THAT(TotalsAt(kLatest), ::testing::HasSubstr("complete only until"));
}

TEST_F(PointInTimeTest, OtherReplicasCoverADamagedLog) {
  Start(3);
  stores_.objects[ShippedBy([this] { story_->Run("TRUNCATE t.rows"); }, ".state").at(0)][20] ^= 1;
  stores_.objects[ShippedBy([this] { story_->Insert(0, 3); }, ".last").at(0)][20] ^= 1;
  EXPECT_EQ(TotalsAt(kLatest), "3,3");
}

TEST_F(PointInTimeTest, EveryNodeReportsAHoleUntilTheScheduleHasMendedIt) {
  Start(3);
  HoldBackups();
  for (const std::string& key : ShippedBy([this] { story_->Insert(10, 1); }, ".last"))
    stores_.objects.erase(key);
  for (const bool behind : {true, false}) {
    story_->Pass(absl::Seconds(30));
    for (const int n : story_->cluster().InUse()) {
      EXPECT_EQ(story_->cluster().Counter(n, "tholos_backup_window_behind"), behind ? 1 : 0);
      EXPECT_NE(story_->cluster().node(n)->backup().window_error().empty(), behind);
    }
    stores_.holds = nullptr;
  }
  EXPECT_EQ(TotalsAt(kLatest), "11,11");
}

TEST_F(PointInTimeTest, ARestoreLeavesTheWindowOfOtherTablesOpen) {
  Start(1);
  HoldBackups();
  EXPECT_EQ(TotalsAt(kLatest), "10,10");
  story_->Insert(10, 1);
  EXPECT_EQ(TotalsAt(kLatest), "11,11");
  EXPECT_THAT(TotalsAt(kLatest, "t.then"), ::testing::HasSubstr("t.then was restored or imported"));
}

TEST_F(PointInTimeTest, ASecondRestoreDoesNotTakeTheBackupThatTheFirstHasCaused) {
  Start(1);
  story_->Run("TRUNCATE t.rows");
  ExpectOk(story_->RestoreTables({.names = {"t.rows"}, .as = "t.trial"}));
  story_->Pass(absl::Seconds(30));
  EXPECT_THAT(story_->RestoreTables({.names = {"t.rows"}, .as = "t.second"}).lines,
              ::testing::HasSubstr("because of an earlier restore"));
  EXPECT_EQ(story_->Totals("t.second"), "10,10");
}

TEST_F(PointInTimeTest, AnEmptiedLocationIsRefusedUntilTheScheduleIsSetAgain) {
  Start(1);
  stores_.objects.clear();
  EXPECT_THAT(story_->BackUp().status.ToString(), ::testing::HasSubstr("tholos backup schedule"));
  ExpectOk(story_->SetSchedule(absl::Hours(24), absl::Hours(48), absl::Seconds(5)));
  story_->Pass(absl::Seconds(20));
  story_->Insert(10, 1);
  EXPECT_EQ(TotalsAt(kLatest), "11,11");
  EXPECT_EQ(Problems(), "");
}

TEST_F(PointInTimeTest, MissingSSTablesAndWholeLogsAreNoticed) {
  Start(3);
  std::erase_if(stores_.objects,
                [](const auto& object) { return object.first.starts_with("data/"); });
  story_->Pass(absl::Seconds(30));
  EXPECT_EQ(TotalsAt(kLatest), "10,10");
  const std::string node = story_->cluster().node(2)->id().ToString();
  story_->Kill(2);
  std::erase_if(stores_.objects,
                [&](const auto& object) { return object.first.find(node) != std::string::npos; });
  EXPECT_THAT(Problems(), ::testing::HasSubstr("there is no log of node " + node));
}

TEST_F(PointInTimeTest, TheLatestTimeIsNotBeforeTheLogsOfALaterStream) {
  Start(1);
  HoldBackups();
  for (const int seconds : {0, 3600, 1}) {
    ExpectOk(story_->SetSchedule(absl::Hours(24), absl::Hours(48), absl::Seconds(seconds)));
    story_->Pass(absl::Seconds(5));
  }
  EXPECT_FALSE(ShippedBy([this] { story_->Insert(10, 1); }, ".last").empty());
  story_.emplace(stores_, 1, /*seed=*/7);
  EXPECT_THAT(TotalsAt(kLatest), ::testing::HasSubstr("have no backup to start from"));
}

TEST_F(PointInTimeTest, ABackupAfterTheClockWentBackIsNotCombinedWithEarlierLogs) {
  Start(1);
  story_->Pass(absl::Seconds(100));
  const int64_t before = Mark();
  story_->Insert(10, 1);
  story_->Pass(absl::Seconds(10));
  story_->Kill(0);
  story_->cluster().wall_clocks().Step(0, -absl::Seconds(90));
  story_->Boot(0);
  ExpectOk(story_->BackUp());
  story_->Kill(0);
  story_.emplace(stores_, 1, /*seed=*/7);
  story_->Pass(absl::Seconds(200));
  ExpectOk(story_->RestoreTables({.at_micros = before}));
  EXPECT_EQ(story_->Totals(), "10,10");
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
