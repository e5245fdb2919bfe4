// Three nodes with three replicas, whose disks fill up.
#include "cluster/disk_notice.h"
#include "cluster/ring_mover.h"
#include "gmock/gmock.h"
#include "storage/disk/disk_budget.h"
#include "tests/sim/scenarios/backup_story.h"

namespace tholos::sim {
namespace {

using ::testing::HasSubstr;

class FullClusterTest : public ::testing::Test {
 protected:
  using Level = BackupStory::Level;
  static constexpr uint64_t kDiskBytes = 3 << 20;
  static constexpr int kValueBytes = 3000;

  explicit FullClusterTest(uint64_t seed = 3)
      : story_(stores_, 3, seed, "datacenter1", kDiskBytes) {
    story_.CreateRows(3);
    story_.Run("ALTER TABLE t.rows ADD noise blob");
  }

  // Rows from 0 to `rows_` are acknowledged.
  absl::Status InsertNext(Level level = Level::kAll, int n = 0) {
    std::string statement =
        base::StrCat("INSERT INTO t.rows (k, v, noise) VALUES (", rows_, ", 1, 0x");
    for (int i = 0; i < kValueBytes / 8; ++i)
      base::StrAppend(&statement, absl::Hex(random_.Next(), absl::kZeroPad16));
    absl::Status status = story_.Query(statement + ")", level, n).status();
    if (status.ok()) ++rows_;
    return status;
  }
  void FillTo(int percent) {
    while (rows_ < kDiskBytes * percent / 100 / kValueBytes)
      ASSERT_EQ(InsertNext(), absl::OkStatus());
    story_.Pass(absl::Seconds(5));
  }
  void FillUp() {
    FillTo(80);
    for (int round = 0; round < 3; ++round) {
      // The last replica with room takes rows that are not acknowledged.
      for (int refused = 0; refused < 10;) refused += InsertNext(Level::kQuorum).ok() ? 0 : 1;
      story_.Pass(absl::Seconds(5));
    }
    EXPECT_THAT(InsertNext().ToString(), HasSubstr("no space for new data"));
  }
  void ExpectAllRows(Level level = Level::kQuorum, int n = 0) {
    EXPECT_EQ(story_.Rows(
                  base::StrCat("SELECT count(*) FROM t.rows WHERE k < ", rows_, " ALLOW FILTERING"),
                  level, n),
              base::StrCat(rows_));
  }
  base::sim::SimFileSystem& DiskOf(int n) { return story_.cluster().machine(n).files(); }
  void FillWithOtherFiles(int n) {
    DiskOf(n).SetCapacity(DiskOf(n).image().UsedBytes());
    story_.Pass(absl::Seconds(3));
  }
  absl::Status Replicate(int factor) {
    return story_
        .Query(base::StrCat("ALTER KEYSPACE t WITH replication = {'class': "
                            "'NetworkTopologyStrategy', 'datacenter1': ",
                            factor, "}"))
        .status();
  }
  absl::Status RoomToLeave(int n, bool dead) {
    return story_.On(0, [&](node::Node& node) {
      return node.ring().CheckRoom(
          node.metadata().metadata(),
          cluster::Leave{.node = story_.cluster().node(n)->id(), .dead = dead});
    });
  }

  backup::MemoryStores stores_{1};
  BackupStory story_;
  base::RandomStream random_{1};
  uint64_t rows_ = 0;
};

TEST_F(FullClusterTest, GrowsWithoutAnyCommand) {
  FillUp();
  ExpectAllRows();
  story_.cluster().Join(3);
  story_.Join(4);
  story_.Pass(absl::Seconds(10));
  ExpectOk(InsertNext());
  ExpectAllRows();
  for (int n = 0; n < 3; ++n) {
    node::Node& node = *story_.cluster().node(n);
    const double share =
        *node.cluster()->Ownership("t", node.id()) * static_cast<double>(rows_ * kValueBytes);
    EXPECT_NEAR(static_cast<double>(node.disk().space().stored), share, 0.15 * share);
  }
}

TEST_F(FullClusterTest, TakesDeletesOfEveryKindAndTruncate) {
  FillUp();
  EXPECT_THAT(story_.Rows("UPDATE t.rows SET v = 2 WHERE k = 9 IF v = 1"),
              HasSubstr("no space for new data"));
  EXPECT_THAT(story_.Rows("BEGIN BATCH UPDATE t.rows SET v = 2 WHERE k = 8; DELETE FROM t.rows "
                          "WHERE k = 5; APPLY BATCH"),
              HasSubstr("no space for new data"));
  EXPECT_THAT(story_.Rows("SELECT v FROM t.rows WHERE k = 9", Level::kSerial),
              ::testing::AnyOf("1", "2"));
  story_.Kill(1);
  story_.Boot(1);
  story_.Run("DELETE FROM t.rows WHERE k = 1", Level::kAll);
  story_.Run("DELETE FROM t.rows WHERE k = 2 IF EXISTS");
  story_.Run(
      "BEGIN BATCH DELETE FROM t.rows WHERE k = 3; DELETE v FROM t.rows WHERE k = 4; APPLY BATCH");
  EXPECT_EQ(story_.Rows("SELECT k, v FROM t.rows WHERE k IN (0, 1, 2, 3, 4)"), "0,1 4,null");
  story_.Run("TRUNCATE t.rows");
  story_.Pass(absl::Seconds(12));
  ExpectOk(InsertNext());
}

TEST_F(FullClusterTest, NamesTheSnapshotsThatHoldItsSpace) {
  FillUp();
  ExpectOk(story_.Finish(story_.Begin(0, [&](backup::Service& service) {
    return service.StartSnapshot(story_.NewId(), {"t"}, "kept", absl::ZeroDuration());
  })));
  story_.Run("DROP TABLE t.rows");
  story_.Run("CREATE TABLE t.rows (k int PRIMARY KEY, v int, noise blob)");
  story_.Pass(absl::Seconds(12));
  absl::Status status;
  while (status.ok()) status = InsertNext();
  story_.Pass(absl::Seconds(5));
  EXPECT_THAT(story_.cluster().node(0)->disk().Refusal(storage::DiskUse::kData).ToString(),
              HasSubstr("snapshots hold 2."));
  EXPECT_THAT(status.ToString(), HasSubstr("no space"));
}

// Clusters of this seed have automatic repair.
class FullNodeTest : public FullClusterTest {
 protected:
  FullNodeTest() : FullClusterTest(6) {}
};

TEST_F(FullNodeTest, ANodeThatAnotherProgramFillsCoordinatesRestartsAndCatchesUp) {
  // The spare of a read repair gets all rows of the read again, and must have room for them.
  FillTo(10);
  FillWithOtherFiles(2);
  for (int i = 0; i < 200; ++i) ExpectOk(InsertNext(Level::kQuorum, 2));
  EXPECT_THAT(InsertNext().ToString(), HasSubstr("no space for new data"));
  story_.Kill(2);
  FillWithOtherFiles(2);
  story_.Boot(2);
  ExpectOk(InsertNext(Level::kQuorum, 2));
  ExpectAllRows(Level::kQuorum, 2);
  story_.Run("CREATE TABLE t.other (k int PRIMARY KEY)");
  DiskOf(2).SetCapacity(kDiskBytes);
  story_.Pass(absl::Minutes(2));
  EXPECT_TRUE(story_.cluster().Contents(2, "t", "rows").value() ==
              story_.cluster().Contents(0, "t", "rows").value());
}

TEST_F(FullClusterTest, ReadsRowsThatTheFirstFullNodeHasMissed) {
  FillTo(10);
  FillWithOtherFiles(0);
  for (int i = 0; i < 150; ++i) ExpectOk(InsertNext(Level::kQuorum));
  for (const int n : {1, 2}) FillWithOtherFiles(n);
  while (InsertNext(Level::kQuorum).ok()) {
  }
  for (uint64_t k = 0; k < rows_; ++k)
    ASSERT_EQ(story_.Rows(base::StrCat("SELECT v FROM t.rows WHERE k = ", k)), "1");
}

// The new node gets each range from two replicas.
TEST_F(FullClusterTest, ADeadNodeIsReplacedByOneOfTheSameSize) {
  FillTo(80);
  story_.cluster().Retire(2);
  story_.Pass(absl::Seconds(30));
  story_.cluster().Join(3, 2);
  story_.AwaitRest();
  ExpectAllRows(Level::kOne, 3);
}

// The replicas that stay get a second copy of their ranges first.
TEST_F(FullClusterTest, TheReplicationFactorIsLowered) {
  FillTo(80);
  ExpectOk(Replicate(1));
  story_.AwaitRest();
  story_.Pass(absl::Seconds(10));
  ExpectOk(InsertNext());
  ExpectAllRows();
}

TEST_F(FullClusterTest, RingChangesThatCannotFitAreRefused) {
  ExpectOk(Replicate(2));
  story_.AwaitRest();
  FillTo(50);
  ExpectOk(RoomToLeave(2, /*dead=*/false));
  FillTo(110);
  for (const absl::Status& refusal :
       {RoomToLeave(2, /*dead=*/false), RoomToLeave(2, /*dead=*/true), Replicate(3)})
    EXPECT_THAT(refusal.ToString(),
                ::testing::ContainsRegex("would receive about 1.. MiB and has room for"));
}

TEST_F(FullClusterTest, ARestoreThatCannotFitIsRefused) {
  FillTo(35);
  ExpectOk(story_.BackUp());
  story_.Pass(absl::Seconds(
      5));  // Gossip may still report the room that was left during the backup's flush.
  ExpectOk(story_.RestoreTables({.names = {"t.rows"}, .as = "t.second"}));
  story_.Pass(absl::Seconds(5));
  EXPECT_THAT(story_.RestoreTables({.names = {"t"}, .as = "u"}).status.ToString(),
              HasSubstr("would receive about 1."));
  EXPECT_THAT(
      story_.RestoreTables({.names = {"t"}, .as = "u", .ignore_space = true}).status.ToString(),
      HasSubstr("no space"));
  story_.Pass(absl::Seconds(12));
  ExpectOk(InsertNext());
}

TEST_F(FullClusterTest, AJoinNamesTheSourceThatItWaitsFor) {
  FillTo(1);
  ExpectOk(InsertNext());
  for (int n = 0; n < 3; ++n)
    for (int i = 0; i < 200; ++i)
      DiskOf(n).FailNext({.op = base::sim::DiskOp::kMakeDirectories,
                          .path_contains = "outgoing",
                          .error = ENOSPC});
  story_.cluster().Join(3);
  story_.Await([this] {
    return std::ranges::any_of(story_.cluster().node(0)->ring().Parts(), [](const auto& part) {
      return ::testing::Value(part.progress.waits_for,
                              ::testing::ContainsRegex("its source .*No space left"));
    });
  });
  story_.AwaitRest();
  ExpectAllRows();
}

}  // namespace
}  // namespace tholos::sim
