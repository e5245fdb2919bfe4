#include "cluster/fresh_start.h"

#include <cerrno>
#include <string>

#include "base/sim/test_world.h"
#include "base/strings.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/directories.h"

namespace tholos::cluster {
namespace {

using ::testing::HasSubstr;

// The stamped directory /data of a node whose fork is undecided.
class ForkedNode : public testing::Test {
 protected:
  ForkedNode() {
    for (const std::string_view name : storage::kNodeDirectories)
      Create(base::StrCat("/data/", name, "/.stamp"));
    Create("/data/stamps");
    const std::string message = base::StrCat(kForkUndecided, "--replace ", id_);
    EXPECT_EQ(world_.Run(MarkForked(world_.files(), "/data", message)), absl::OkStatus());
  }
  void Create(const std::string& path) {
    EXPECT_TRUE(disk().MakeDirectories(path.substr(0, path.rfind('/'))).ok());
    EXPECT_TRUE(disk().Open(path, base::OpenMode::kCreate).ok());
  }
  // Returns the error's message, or an empty text.
  std::string Start(const std::string& replace) {
    return std::string(world_.Run(SetAsideIfForked(world_.files(), "/data", replace)).message());
  }
  base::sim::DiskImage& disk() { return world_.files().image(); }

  base::sim::TestWorld world_{1};
  const std::string id_ = "11111111-2222-4333-8444-555555555555";
  const std::string aside_ = "/data/forked-" + id_;
};

TEST_F(ForkedNode, MovesItsFilesOnlyToReplaceItself) {
  ASSERT_TRUE(world_.Run(MarkForked(world_.files(), "/data", "--replace " + id_)).ok());
  for (const char* other : {"", "99999999-2222-4333-8444-555555555555"})
    EXPECT_EQ(Start(other), "--replace " + id_);
  EXPECT_EQ(Start(id_), "");
  EXPECT_TRUE(disk().Exists(aside_ + "/tables/.stamp"));
  EXPECT_FALSE(disk().Exists("/data/forked"));
}

TEST_F(ForkedNode, StartsAsUsualWhileTheForkIsUndecided) {
  EXPECT_EQ(Start(""), "");
  EXPECT_TRUE(disk().Exists("/data/tables/.stamp"));
  EXPECT_FALSE(disk().Exists("/data/forked"));
}

TEST_F(ForkedNode, KeepsAMountPointThatTheOperatorHasEmptied) {
  Create("/data/tables/lost+found/file");
  world_.files().FailNext(
      {.op = base::sim::DiskOp::kRename, .path_contains = "tables", .error = EBUSY});
  EXPECT_THAT(Start(id_), HasSubstr("the hidden ones, to " + aside_ + "/tables, and start again"));
  EXPECT_EQ(Start(""), "--replace " + id_) << "the other directories have moved";
  EXPECT_THAT(Start(id_), HasSubstr("/data/tables still has files"));
  ASSERT_TRUE(disk().Rename("/data/tables/.stamp", aside_ + "/tables/.stamp").ok());
  EXPECT_EQ(Start(id_), "");
  EXPECT_TRUE(disk().Exists("/data/tables/lost+found"));
}

TEST_F(ForkedNode, DoesNotTakeAnEmptyMountPointForItsDisk) {
  ASSERT_TRUE(disk().Remove("/data/tables/.stamp").ok());
  EXPECT_THAT(Start(id_), HasSubstr("/data/tables is empty or missing"));
  Create(aside_ + "/tables/.stamp");
  EXPECT_EQ(Start(id_), "");
}

}  // namespace
}  // namespace tholos::cluster
