// Starts without the disk of a directory, or with the wrong one.
#include "storage/directories.h"
#include "tests/sim/scenarios/healing_story.h"

namespace tholos::sim {
namespace {

class StampsTest : public testing::Test, public HealingStory {
 protected:
  // One row is in an SSTable, and one only in the commit log. Node 2 is then stopped.
  void SetUp() override {
    ASSERT_TRUE(Create());
    Insert(1, 1, Level::kAll);
    CompactedBytes(2);
    Insert(1, 2, Level::kAll);
    simulation().RunFor(absl::Seconds(5));
    Kill(2);
  }
  // Returns what was there.
  year::DirectoryCopy Mount(const std::string& path, const year::DirectoryCopy& files) {
    base::sim::DiskImage& disk = cluster().machine(2).files().image();
    year::DirectoryCopy before = year::CopyDirectory(disk, path);
    year::ReplaceDirectory(disk, path, files);
    return before;
  }
  void ExpectRefusal(const std::string& text) {
    const year::DirectoryCopy before = Copy(2);
    cluster().Boot(2);
    simulation().RunFor(absl::Seconds(3));
    ASSERT_FALSE(cluster().serving(2)) << text;
    EXPECT_THAT(cluster().errors().back(), testing::HasSubstr(text));
    cluster().Kill(2);
    EXPECT_TRUE(Copy(2) == before) << text;
  }
  void ExpectAllRowsAfterAStart() {
    ASSERT_TRUE(Boot(2));
    simulation().RunFor(absl::Minutes(2));
    EXPECT_TRUE(cluster().SameContents("t", "rows"));
    EXPECT_THAT(Numbers(2, "SELECT c FROM t.rows"), testing::ElementsAre(1, 2));
    Kill(2);
  }
};

TEST_F(StampsTest, EachMissingDiskStopsTheStartAndNothingChanges) {
  for (const std::string_view name : storage::kNodeDirectories) {
    const std::string path = base::StrCat("/data/", name);
    const year::DirectoryCopy disk = Mount(path, {});
    ExpectRefusal(path);
    Mount(path, disk);
  }
  ExpectAllRowsAfterAStart();
}

TEST_F(StampsTest, ALostDiskIsRestoredAndRefusedIfItComesBack) {
  for (const std::string path : {"/data/commitlog", "/data/tables"}) {
    const year::DirectoryCopy lost = Mount(path, {{path + "/accept", ""}});
    ExpectAllRowsAfterAStart();
    const year::DirectoryCopy replacement = Mount(path, lost);
    EXPECT_FALSE(replacement.contains(path + "/accept"));
    ExpectRefusal(path + " is not the directory that this node last used");
    Mount(path, replacement);
  }
}

TEST_F(StampsTest, ALostMetadataLogCannotBeAccepted) {
  Mount("/data/metadata", {{"/data/metadata/accept", ""}});
  ExpectRefusal("replace the node");
}

TEST_F(StampsTest, AnotherNodesDiskCannotBeAccepted) {
  year::DirectoryCopy other =
      year::CopyDirectory(cluster().machine(0).files().image(), "/data/commitlog");
  other["/data/commitlog/accept"] = "";
  Mount("/data/commitlog", other);
  ExpectRefusal("has files of node " + cluster().node(0)->id().ToString());
}

TEST_F(StampsTest, ACommitLogWithoutItsDataDirectoryStartsNoNewNode) {
  year::DirectoryCopy files = Copy(2);
  std::erase_if(files, [](const auto& file) {
    return !file.first.starts_with("/data/commitlog") && file.first != "/data/node.lock";
  });
  Mount("/data", files);
  ExpectRefusal("node.meta is missing");
}

TEST_F(StampsTest, ADirectoryWithoutStampsNeedsItsCommitLogAndIsStamped) {
  year::DirectoryCopy files = Copy(2);
  EXPECT_EQ(std::erase_if(files,
                          [](const auto& file) {
                            return file.first.ends_with("/.stamp") || file.first == "/data/stamps";
                          }),
            6);
  Mount("/data", files);
  const year::DirectoryCopy log = Mount("/data/commitlog", {});
  ExpectRefusal("/data/commitlog is empty");
  Mount("/data/commitlog", log);
  ExpectAllRowsAfterAStart();
  Mount("/data/hints", {});
  ExpectRefusal("/data/hints is empty");
}

}  // namespace
}  // namespace tholos::sim
