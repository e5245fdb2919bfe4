// Automatic snapshots, snapshots of the whole cluster, and imports.
#include "gmock/gmock.h"
#include "storage/snapshot_keeper.h"
#include "tests/sim/scenarios/backup_story.h"

namespace tholos::sim {
namespace {

class UndropTest : public ::testing::Test {
 protected:
  using Request = backup::RestoreRequest;

  explicit UndropTest(uint64_t seed = 3) : story_(stores_, 3, seed) {}

  BackupStory::Outcome Undrop(Request request = {.names = {"t.rows"}}) {
    request.from = Request::From::kSnapshots;
    return story_.RestoreTables(std::move(request));
  }
  std::vector<backup::LocalSnapshot> SnapshotsOf(int n) {
    return *story_.On(n, [](node::Node& node) { return node.backup().snapshots().List(); });
  }
  BackupStory::Outcome SnapshotAll(const std::string& name,
                                   absl::Duration ttl = absl::ZeroDuration()) {
    const base::Uuid id = story_.NewId();
    return story_.Finish(story_.Begin(
        0, [&](backup::Service& service) { return service.StartSnapshot(id, {"t"}, name, ttl); }));
  }
  void StepClocks(absl::Duration step) {
    for (const int n : story_.cluster().InUse()) story_.cluster().wall_clocks().Step(n, step);
  }
  // All processes stand still meanwhile.
  void Leap(absl::Duration time) {
    for (const int n : story_.cluster().InUse()) story_.cluster().machine(n).Freeze();
    story_.Pass(time);
    for (const int n : story_.cluster().InUse()) story_.cluster().machine(n).Thaw();
    story_.Pass(absl::Seconds(15));
  }

  backup::MemoryStores stores_{1};
  BackupStory story_;
};

// With this seed the nodes have a clock_skew_max (settings.cc).
class UndropWithSkewLimitTest : public UndropTest {
 protected:
  UndropWithSkewLimitTest() : UndropTest(/*seed=*/5) {}
};

TEST_F(UndropTest, DoesNotSkipATableWhoseCopiesAreAllDamaged) {
  story_.CreateRows(3);
  story_.Run("CREATE TABLE t.other (k int PRIMARY KEY)");
  story_.Run("INSERT INTO t.other (k) VALUES (1)");
  story_.Insert(0, 10);
  story_.Run("DROP KEYSPACE t");
  for (const int n : story_.cluster().InUse()) {
    for (const backup::LocalSnapshot& snapshot : SnapshotsOf(n)) {
      if (snapshot.table != "other" && n != 0) continue;
      ExpectOk(story_.On(n, [&](node::Node&) {
        return base::WriteFileAtomically(
            story_.cluster().machine(n).files(),
            base::StrCat(snapshot.path, "/", storage::kSnapshotNoteFile), "damaged");
      }));
    }
  }
  EXPECT_THAT(Undrop({.names = {"t"}}).status.ToString(),
              ::testing::ContainsRegex("t.other.* is damaged"));
  ExpectOk(Undrop());
  EXPECT_EQ(story_.Totals(), "10,10");
}

TEST_F(UndropTest, BringsAKeyspaceBackAfterTheRingHasGrown) {
  story_.CreateRows(2);
  story_.Run("CREATE TABLE t.empty (k int PRIMARY KEY)");
  story_.Run("CREATE TABLE t.one (k int PRIMARY KEY, v int)");
  story_.Run("INSERT INTO t.one (k, v) VALUES (1, 9)");
  story_.Insert(0, 100);
  story_.Run("DROP KEYSPACE t");
  story_.cluster().PowerLoss(1);
  story_.Boot(1);
  story_.Join(3);
  ExpectOk(Undrop({.names = {"t"}}));
  EXPECT_EQ(story_.Totals(), "100,100");
  EXPECT_EQ(story_.Totals("t.one"), "1,9");
  EXPECT_EQ(story_.Rows("SELECT count(*) FROM t.empty"), "0");
}

TEST_F(UndropTest, ATableThatExistsAgainIsNotSkipped) {
  story_.CreateRows(3);
  story_.Insert(0, 10);
  story_.Run("DROP KEYSPACE t");
  story_.CreateRows(3);
  story_.Insert(10, 1);
  EXPECT_THAT(Undrop({.names = {"t"}}).status.ToString(), ::testing::HasSubstr("t.rows exists"));
  ExpectOk(Undrop({.names = {"t"}, .mode = backup::RestoreRequest::Mode::kMerge}));
  EXPECT_EQ(story_.Totals(), "11,11");
}

TEST_F(UndropTest, AnUploadThatHasLostPartsIsRefused) {
  story_.CreateRows(3);
  for (const bool restarts : {true, false}) {
    const base::Uuid id = story_.NewId();
    const auto append = [&](const std::string& file, uint64_t before) {
      return story_.On(0, [&](node::Node& node) {
        return node.backup().uploads().Append(id, file, before, "abc");
      });
    };
    EXPECT_TRUE(absl::IsInvalidArgument(append("../schema", 0)));
    ExpectOk(append("schema", 0));
    ExpectOk(append("schema", 3));
    restarts ? story_.Kill(0) : story_.Pass(absl::Minutes(5));
    if (restarts) story_.Boot(0);
    EXPECT_TRUE(absl::IsAborted(append("schema", 6)));
    const auto job = story_.Begin(0, [&](backup::Service& service) {
      return service.StartImport(
          id, id, {.from = backup::RestoreRequest::From::kDirectory, .names = {"t.rows"}});
    });
    EXPECT_THAT(story_.Finish(job).status.ToString(),
                ::testing::HasSubstr("lacks files that were sent"));
  }
}

TEST_F(UndropTest, KeepsEveryWriteThatWasAcknowledgedUntilTheDrop) {
  story_.CreateRows(1);
  int sent = 0;
  std::set<int> acknowledged;
  std::function<void()> write = [&] {
    const int k = sent++;
    story_.cluster().Query(k % 3, base::StrCat("INSERT INTO t.rows (k, v) VALUES (", k, ", 1)"), {},
                           absl::Seconds(5), [&, k](const auto& result) {
                             if (!result.ok()) return;
                             acknowledged.insert(k);
                             write();
                           });
  };
  for (int client = 0; client < 12; ++client) write();
  story_.Pass(absl::Milliseconds(100));
  story_.Run("DROP TABLE t.rows");
  story_.Pass(absl::Seconds(10));
  ExpectOk(Undrop());
  ASSERT_GT(acknowledged.size(), 50);
  const std::string rows = " " + story_.Rows("SELECT k FROM t.rows") + " ";
  for (const int k : acknowledged)
    EXPECT_NE(rows.find(base::StrCat(" ", k, " ")), std::string::npos) << k;
}

TEST_F(UndropTest, UndoesATruncateByMergingAndARestoreOnlyWhenTold) {
  story_.CreateRows(3);
  story_.Insert(0, 10);
  ExpectOk(story_.BackUp());
  story_.Run("TRUNCATE t.rows");
  story_.Run("TRUNCATE t.rows");
  story_.Insert(9, 2, 100);
  ExpectOk(Undrop());
  EXPECT_EQ(story_.Totals(), "11,209");
  ExpectOk(story_.RestoreTables({.names = {"t.rows"}}));
  EXPECT_EQ(story_.Totals(), "10,10");
  EXPECT_THAT(Undrop().status.ToString(), ::testing::HasSubstr("Choose --replace"));
  ExpectOk(Undrop({.names = {"t.rows"}, .mode = Request::Mode::kReplace}));
  EXPECT_EQ(story_.Totals(), "11,209");
}

TEST_F(UndropTest, SaysWhenSnapshotsAreMissing) {
  story_.CreateRows(1);
  story_.Insert(0, 60);
  story_.Run("DROP TABLE t.rows");
  for (const backup::LocalSnapshot& snapshot : SnapshotsOf(2))
    ExpectOk(
        story_.On(2, [&](node::Node& node) { return node.backup().snapshots().Remove(snapshot); }));
  EXPECT_THAT(Undrop().status.ToString(),
              ::testing::HasSubstr("too few replicas have a snapshot of t.rows"));
  EXPECT_THAT(Undrop({.names = {"t.rows"}, .partial = true}).lines,
              ::testing::HasSubstr("warning: too few"));
  EXPECT_THAT(Undrop({.names = {"t.never"}}).status.ToString(),
              ::testing::HasSubstr("no node that is up has"));
}

TEST_F(UndropTest, NamedSnapshotsOutliveTheirTableAndTheOthersExpire) {
  story_.CreateRows(3);
  story_.Run("CREATE TABLE t.unsaved (k int PRIMARY KEY) WITH allow_auto_snapshot = false");
  story_.Run("INSERT INTO t.unsaved (k) VALUES (1)");
  story_.Run("DROP TABLE t.unsaved");
  story_.Run("TRUNCATE t.rows");
  EXPECT_EQ(SnapshotsOf(0).size(), 0);
  EXPECT_THAT(Undrop({.names = {"t.unsaved"}}).status.ToString(),
              ::testing::HasSubstr("left no snapshot"));
  story_.Insert(0, 10);
  ExpectOk(SnapshotAll("monday"));
  ExpectOk(SnapshotAll("brief", absl::Hours(1)));
  EXPECT_TRUE(absl::IsAlreadyExists(SnapshotAll("monday").status));
  story_.Insert(10, 10);
  story_.Run("DROP TABLE t.rows");
  EXPECT_EQ(SnapshotsOf(0).size(), 3);
  Leap(absl::Hours(23));
  EXPECT_EQ(SnapshotsOf(0).size(), 2);
  Leap(absl::Hours(1));
  EXPECT_EQ(SnapshotsOf(0).size(), 1);
  story_.AwaitRest();
  EXPECT_TRUE(absl::IsNotFound(Undrop().status));
  ExpectOk(Undrop({.id = "monday", .names = {"t.rows"}}));
  EXPECT_EQ(story_.Totals(), "10,10");
}

TEST_F(UndropTest, AnAutomaticSnapshotGivesWayOnAFullDisk) {
  story_.CreateRows(3);
  story_.Insert(0, 10);
  ExpectOk(SnapshotAll("monday"));
  story_.Run("TRUNCATE t.rows");
  story_.Pass(absl::Seconds(6));
  EXPECT_EQ(SnapshotsOf(0).size(), 2);
  story_.cluster().machine(0).files().SetCapacity(0);
  story_.Pass(absl::Seconds(6));
  ASSERT_EQ(SnapshotsOf(0).size(), 1);
  EXPECT_EQ(SnapshotsOf(0)[0].name, "monday");
}

TEST_F(UndropTest, AKeyspaceDoesNotComeBackSilentlyWithoutATableThatGaveWay) {
  story_.CreateRows(1);
  story_.Run("CREATE TABLE t.empty (k int PRIMARY KEY)");
  story_.Insert(0, 60);
  story_.Run("DROP KEYSPACE t");
  for (const int n : story_.cluster().InUse()) {
    auto& files = story_.cluster().machine(n).files();
    files.SetCapacity(1 << 30);
    const uint64_t free = *story_.On(n, [&](node::Node&) { return files.FreeBytes("/data"); });
    files.SetCapacity((1 << 30) - free + (512 << 10));
    story_.Pass(absl::Seconds(11));
    EXPECT_THAT(SnapshotsOf(n), ::testing::IsEmpty());
    files.SetCapacity(1 << 30);
  }
  EXPECT_THAT(Undrop({.names = {"t"}}).status.ToString(),
              ::testing::HasSubstr("too few replicas have a snapshot of t.rows"));
}

TEST_F(UndropTest, ATruncatedTableIsNotMergedIntoAnotherOfItsName) {
  story_.CreateRows(3);
  story_.Insert(0, 10);
  story_.Run("TRUNCATE t.rows");
  story_.Run("DROP TABLE t.rows");
  story_.Run("CREATE TABLE t.rows (k int PRIMARY KEY, v int)");
  EXPECT_THAT(Undrop().status.ToString(), ::testing::HasSubstr("Choose --replace"));
}

TEST_F(UndropTest, AJumpOfAllClocksDoesNotAgeASnapshot) {
  story_.CreateRows(3);
  story_.Insert(0, 10);
  ExpectOk(SnapshotAll("before", absl::Hours(24)));
  story_.Run("TRUNCATE t.rows");
  StepClocks(-absl::Minutes(5));
  story_.Pass(absl::Minutes(1));
  StepClocks(absl::Hours(1200));
  story_.Pass(absl::Minutes(1));
  ExpectOk(SnapshotAll("after", absl::Hours(24)));
  Leap(absl::Hours(23));
  EXPECT_EQ(SnapshotsOf(0).size(), 3);
  Leap(absl::Hours(2));
  EXPECT_EQ(SnapshotsOf(0).size(), 0);
}

TEST_F(UndropWithSkewLimitTest, ASnapshotKeepsItsTtlIfTheCoordinatorHasJustFallenBehind) {
  story_.CreateRows(3);
  story_.Insert(0, 10);
  story_.cluster().wall_clocks().Step(0, -absl::Hours(1200));
  ExpectOk(SnapshotAll("day", absl::Hours(24)));
  Leap(absl::Hours(23));
  EXPECT_EQ(SnapshotsOf(1).size(), 1);
  Leap(absl::Hours(2));
  EXPECT_EQ(SnapshotsOf(1).size(), 0);
}

TEST_F(UndropTest, BringsBackATableThatWasDroppedWhileAllClocksWereBehind) {
  story_.CreateRows(3);
  story_.Insert(0, 10);
  StepClocks(-absl::Hours(1200));
  story_.Pass(absl::Minutes(1));
  story_.Run("DROP TABLE t.rows");
  StepClocks(absl::Hours(1200));
  story_.Pass(absl::Minutes(1));
  ExpectOk(Undrop());
  EXPECT_EQ(story_.Totals(), "10,10");
}

TEST_F(UndropTest, ASnapshotExpiresOnTimeAfterTheClocksHaveJumpedBackAndForth) {
  story_.CreateRows(3);
  story_.Insert(0, 10);
  story_.Run("DROP TABLE t.rows");
  for (int step = 0; step < 140; ++step) {
    StepClocks(absl::Hours(step % 2 == 0 ? 1200 : -1200));
    story_.Pass(absl::Seconds(6));
  }
  Leap(absl::Hours(23));
  EXPECT_EQ(SnapshotsOf(0).size(), 1);
  Leap(absl::Hours(2));
  EXPECT_EQ(SnapshotsOf(0).size(), 0);
}

TEST_F(UndropTest, ASnapshotDoesNotExpireWhileItIsRestored) {
  story_.CreateRows(3);
  story_.Insert(0, 10);
  ExpectOk(SnapshotAll("brief", absl::Seconds(50)));
  story_.Run("DROP TABLE t.rows");
  story_.Kill(2);
  const auto job = story_.BeginRestore(
      story_.NewId(), {.from = Request::From::kSnapshots, .id = "brief", .names = {"t.rows"}});
  story_.Pass(absl::Seconds(40));
  story_.Boot(2);
  ExpectOk(story_.Finish(job));
  EXPECT_EQ(story_.Totals(), "10,10");
}

TEST_F(UndropTest, ANodesOwnSnapshotFollowsTheRingAndImportsCheckTheirTable) {
  story_.CreateRows(3);
  story_.Insert(0, 100);
  story_.Pass(absl::Seconds(1));
  const absl::Status taken = story_.On(0, [](node::Node& node) {
    auto& snapshots = node.backup().snapshots();
    return snapshots.Take(node.cluster()->schema().FindTable("t", "rows")->id, "monday",
                          snapshots.ExpiryAfter(absl::Hours(24)));
  });
  ASSERT_EQ(taken, absl::OkStatus());
  story_.Join(3);
  story_.Join(4);
  story_.Run("TRUNCATE t.rows");
  ExpectOk(Undrop(
      {.id = "monday", .names = {"t.rows"}, .mode = Request::Mode::kMerge, .partial = true}));
  EXPECT_EQ(story_.Totals(), "100,100");

  story_.Run("CREATE TABLE t.same (k int PRIMARY KEY, v int)");
  story_.Run("CREATE TABLE t.other (k int PRIMARY KEY, v text)");
  const std::string path = SnapshotsOf(0).back().path;
  const auto import = [&](const char* table) {
    return story_.RestoreTables(
        {.from = Request::From::kDirectory, .location = path, .names = {table}});
  };
  EXPECT_THAT(import("t.other").status.ToString(),
              ::testing::HasSubstr("column v has another type"));
  ExpectOk(import("t.same"));
  EXPECT_EQ(story_.Totals("t.same"), "100,100");
  ASSERT_TRUE(story_.cluster().machine(0).files().image().Remove(path + "/schema").ok());
  EXPECT_THAT(import("t.same").status.ToString(),
              ::testing::HasSubstr("was written for another table"));
}

}  // namespace
}  // namespace tholos::sim
