// Rows that a node stored during an earlier ownership never become visible again (cluster/range_cleanup.h).
#include <map>

#include "base/status_macros.h"
#include "gmock/gmock.h"
#include "storage/directories.h"
#include "tests/sim/scenarios/ring_story.h"

namespace tholos::sim {
namespace {

using DirectoryCopy = std::map<std::string, std::string>;

base::Task<absl::Status> CopyDirectory(base::sim::SimFileSystem* fs, std::string directory,
                                       DirectoryCopy* copy) {
  std::vector<std::string> left = {std::move(directory)};
  while (!left.empty()) {
    const std::string parent = std::move(left.back());
    left.pop_back();
    THOLOS_CO_ASSIGN_OR_RETURN(const auto entries, co_await fs->List(parent));
    for (const base::DirectoryEntry& entry : entries) {
      const std::string path = base::StrCat(parent, "/", entry.name);
      if (entry.is_directory) {
        left.push_back(path);
      } else {
        THOLOS_CO_ASSIGN_OR_RETURN((*copy)[path], fs->Peek(path));
      }
    }
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> PutBack(base::FileSystem* fs, const DirectoryCopy* copy) {
  THOLOS_CO_RETURN_IF_ERROR(co_await storage::RemoveTree(*fs, "/data"));
  for (const auto& [path, bytes] : *copy) {
    THOLOS_CO_RETURN_IF_ERROR(co_await fs->MakeDirectories(path.substr(0, path.rfind('/'))));
    THOLOS_CO_RETURN_IF_ERROR(co_await base::WriteFileAtomically(*fs, path, bytes));
  }
  co_return absl::OkStatus();
}

base::Task<absl::Status> TakeSnapshot(node::Node* node, data::TableId table) {
  co_return (co_await node->engine().Snapshot(table, "monday")).status();
}

// Node 3 is alone in dc2. It loses all its ranges, the rows are deleted and purged, and it gets the ranges back.
class Leftovers : public RingStory {
 public:
  static constexpr int kFar = 3;
  explicit Leftovers(const base::SeededBugs& faults = {})
      : RingStory({"dc1", "dc1", "dc1", "dc2"}, Spread(3, 1), faults) {}

  void Lose() {
    Alter(Spread(3, 0));
    EXPECT_TRUE(Rests());
  }
  // The change needs the node until it ends. Returns before the node has cleaned up.
  void LoseUnnoticed() {
    Alter(Spread(3, 0));
    EXPECT_TRUE(Until([this] { return !Now()->ring_change.has_value(); }));
  }
  void DeleteAndPurge() {
    Run("ALTER TABLE t.rows WITH tombstone_gc = {'mode': 'immediate'}");
    for (int k = 0; k < kRows; ++k) Run(base::StrCat("DELETE FROM t.rows WHERE k = ", k));
    Pass(absl::Seconds(30));
    int compacted = 0;
    for (const int n : {0, 1, 2}) cluster().FlushAndCompact(n, true, [&compacted] { ++compacted; });
    EXPECT_TRUE(Until([&compacted] { return compacted == 3; }));
    EXPECT_EQ(Stored(0), 0) << "the tombstones are purged";
  }
  // A node that is this far behind gets a snapshot of the metadata log.
  void OutrunTheLog() {
    for (int i = 0; i < 120; ++i) Run(base::StrCat("ALTER TABLE t.rows WITH comment = '", i, "'"));
  }
  void Regain() { Alter(Spread(3, 1)); }
  size_t RowsThatAreBack() {
    EXPECT_TRUE(AllUpAndResting());
    EXPECT_EQ(Stored(kFar, "unread"), 64) << "rows that were not deleted are streamed";
    return Count("t.rows");
  }
  // The process is dead, and the machine runs.
  void WhileStopped(
      const std::function<base::Task<absl::Status>(base::sim::SimFileSystem*)>& work) {
    cluster().Kill(kFar);
    cluster().machine(kFar).Boot();
    EXPECT_EQ(On(kFar, work(&cluster().machine(kFar).files())), absl::OkStatus());
    cluster().Kill(kFar);
    cluster().Boot(kFar);
    EXPECT_TRUE(Until([this] { return cluster().AllUp(); }));
    Pass(absl::Seconds(90));  // A node that was rolled back restores its data first.
  }
  data::TableId TableId() { return Now()->schema->FindTable("t", "rows")->id; }
};

TEST(LeftoversTest, ADatacenterIsDroppedAndAddedAgain) {
  for (const bool bug : {false, true}) {
    Leftovers story(base::SeededBugs(bug ? "leftovers_kept" : ""));
    story.Lose();
    story.DeleteAndPurge();
    EXPECT_EQ(story.Stored(Leftovers::kFar), bug ? Leftovers::kRows : 0);
    story.Regain();
    EXPECT_EQ(story.RowsThatAreBack(), bug ? Leftovers::kRows : 0);
  }
}

TEST(LeftoversTest, ANodeThatWasDownSeesOnlyTheLastMetadata) {
  Leftovers story;
  story.LoseUnnoticed();
  story.cluster().PowerLoss(Leftovers::kFar);
  story.Pass(absl::Seconds(20));
  story.DeleteAndPurge();
  story.Regain();
  story.OutrunTheLog();
  story.cluster().Boot(Leftovers::kFar);
  EXPECT_EQ(story.RowsThatAreBack(), 0);
}

TEST(LeftoversTest, ANodeThatWasCutOffStillServesTheRangesWhenItRegainsThem) {
  Leftovers story;
  story.LoseUnnoticed();
  story.cluster().network().Isolate(story.cluster().name(Leftovers::kFar));
  story.Pass(absl::Seconds(20));
  ASSERT_EQ(story.Stored(Leftovers::kFar), Leftovers::kRows);
  story.DeleteAndPurge();
  story.Regain();
  story.OutrunTheLog();
  story.cluster().network().HealAll();
  EXPECT_EQ(story.RowsThatAreBack(), 0);
}

TEST(LeftoversTest, ASnapshotIsRestoredIntoANodeThatNoLongerOwnsIt) {
  Leftovers story;
  node::Node* far = story.cluster().node(Leftovers::kFar);
  ASSERT_TRUE(story.On(Leftovers::kFar, TakeSnapshot(far, story.TableId())).ok());
  story.Lose();
  story.DeleteAndPurge();
  ASSERT_TRUE(
      story.On(Leftovers::kFar, far->engine().RestoreSnapshot(story.TableId(), "monday")).ok());
  ASSERT_EQ(story.Stored(Leftovers::kFar), Leftovers::kRows);
  story.Regain();
  EXPECT_EQ(story.RowsThatAreBack(), 0);
}

TEST(LeftoversTest, AnOldCopyOfTheDataDirectoryIsFromBeforeTheRangesWereLostAndRegained) {
  Leftovers story;
  DirectoryCopy copy;
  story.WhileStopped([&copy](auto* fs) { return CopyDirectory(fs, "/data", &copy); });
  story.Lose();
  story.DeleteAndPurge();
  story.Regain();
  ASSERT_TRUE(story.Rests());
  story.OutrunTheLog();
  story.WhileStopped([&copy](auto* fs) { return PutBack(fs, &copy); });
  EXPECT_EQ(story.Count("t.rows"), 0);
  EXPECT_THAT(story.cluster().machine(Leftovers::kFar).log().lines(),
              testing::Contains(testing::HasSubstr("Repair restores the ranges")));
  EXPECT_EQ(story.RowsThatAreBack(), 0);
}

TEST(LeftoversTest, WhatAnEarlierReleaseLeftGoesIntoASnapshot) {
  Leftovers story;
  node::Node* far = story.cluster().node(Leftovers::kFar);
  ASSERT_TRUE(story.On(Leftovers::kFar, TakeSnapshot(far, story.TableId())).ok());
  story.Lose();
  story.Pass(absl::Seconds(5));
  ASSERT_TRUE(
      story.On(Leftovers::kFar, far->engine().RestoreSnapshot(story.TableId(), "monday")).ok());
  story.WhileStopped(
      [](auto* fs) { return base::WriteFileAtomically(*fs, "/data/ring.kept", "any content"); });
  EXPECT_EQ(story.Stored(Leftovers::kFar), 0);
  base::sim::SimNode& machine = story.cluster().machine(Leftovers::kFar);
  EXPECT_THAT(machine.log().lines(),
              testing::Contains(testing::HasSubstr("the snapshot before-cleanup-")));
  EXPECT_FALSE(machine.files().Peek("/data/ring.kept").ok());
}

// The change cannot stream, because the only replica of some ranges is down.
TEST(LeftoversTest, PendingWritesSurviveARestartAndGoWithACancelledChange) {
  RingStory story({"dc1", "dc1", "dc1"}, RingStory::Simple(1));
  const size_t owned = story.Stored(1);
  story.cluster().Kill(2);
  story.Pass(absl::Seconds(20));
  story.Alter(RingStory::Simple(2));
  for (int k = 0; k < RingStory::kRows; ++k) {
    (void)story.cluster().QueryAndWait(0, base::StrCat("INSERT INTO t.rows (k) VALUES (", k, ")"),
                                       AtLevel(RingStory::Level::kOne));
  }
  story.Pass(absl::Seconds(1));
  const size_t with_pending = story.Stored(1);
  ASSERT_GT(with_pending, owned);
  story.cluster().PowerLoss(1);
  story.cluster().Boot(1);
  story.Pass(absl::Seconds(20));
  EXPECT_EQ(story.Stored(1), with_pending);
  ASSERT_TRUE(story.Propose(cluster::CancelRingChange{story.Now()->ring_change->plan}).ok());
  story.Pass(absl::Seconds(5));
  EXPECT_EQ(story.Stored(1), owned);
}

}  // namespace
}  // namespace tholos::sim
