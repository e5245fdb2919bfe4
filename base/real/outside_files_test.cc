#include "base/real/outside_files.h"

#include <atomic>
#include <filesystem>
#include <memory>
#include <thread>
#include <vector>

#include "absl/synchronization/notification.h"
#include "base/real/block_on.h"
#include "base/real/real_executor.h"
#include "base/strings.h"
#include "gtest/gtest.h"

namespace tholos::base {
namespace {

class OutsideTest : public testing::Test {
 protected:
  ~OutsideTest() override { Release(); }

  template <typename T>
  T Await(Task<T> task) {
    return BlockOn(executor_->shard(0), std::move(task));
  }
  // The call blocks its resource until Release.
  absl::Status Hang(const std::string& resource, OutsidePatience patience) {
    const auto calls = OutsideCalls::To(resource);
    if (!calls.ok()) return calls.status();
    hung_.push_back(resource);
    const auto call = [released = released_] {
      released->WaitForNotification();
      return Task<absl::Status>::Ready(absl::OkStatus());
    };
    return Await((*calls)->Run<absl::Status>(call, patience));
  }
  void Release() {
    if (!released_->HasBeenNotified()) released_->Notify();
    for (const std::string& resource : hung_) {
      while (!Await(MakeOutsideFiles({resource})->Exists("/")).ok()) std::this_thread::yield();
    }
  }

  RealClock clock_;
  const std::unique_ptr<RealExecutor> executor_ = RealExecutor::Start({.shards = 1}, clock_);
  const std::shared_ptr<absl::Notification> released_ = std::make_shared<absl::Notification>();
  std::vector<std::string> hung_;
};

TEST_F(OutsideTest, FilesAreWrittenAndRead) {
  const std::string path = StrCat(testing::TempDir(), "/outside-", clock_.Now().nanos);
  const auto files = MakeOutsideFiles({"the location"});
  const std::string text((3 * File::kBlockBytes) + 1, 'x');
  ASSERT_EQ(Await(WriteFileAtomically(*files, path, text)), absl::OkStatus());
  EXPECT_EQ(Await(ReadFile(*files, path, 1 << 20)).value(), text);
  EXPECT_EQ(Await(files->Remove(path)), absl::OkStatus());
  EXPECT_FALSE(std::filesystem::exists(path));
  EXPECT_TRUE(absl::IsNotFound(Await(files->Open(path, OpenMode::kRead)).status()));
}

TEST_F(OutsideTest, AResourceThatHangsFailsItsOwnCallsAloneUntilItResponds) {
  const absl::Status silence = absl::UnavailableError("a does not respond");
  EXPECT_EQ(Hang("a", {.time = absl::Milliseconds(10)}), silence);
  RealFileSystem own(*executor_);
  const auto files =
      MakeOutsideFiles({"a", {.time = absl::InfiniteDuration()}, &own, "/proc/self/"});
  EXPECT_EQ(Await(files->Exists("/")).status(), silence);
  EXPECT_EQ(Await(files->Exists("/proc/selfish")).status(), silence);
  EXPECT_TRUE(Await(files->Exists("/proc/self/fd")).value());
  EXPECT_TRUE(Await(MakeOutsideFiles({"b"})->Exists("/")).value());
  Release();
  EXPECT_TRUE(Await(files->Exists("/")).value());
}

TEST_F(OutsideTest, AStopAbandonsACall) {
  const std::atomic<bool> stop = true;
  EXPECT_TRUE(absl::IsUnavailable(Hang("a", {.time = absl::InfiniteDuration(), .stop = &stop})));
}

TEST_F(OutsideTest, ThreadsAreBounded) {
  for (size_t i = 0; i < 2 * OutsideCalls::kResourcesMax; ++i)
    EXPECT_FALSE(Hang(StrCat(i), {.time = absl::Milliseconds(1)}).ok());
  EXPECT_LE(hung_.size(), OutsideCalls::kResourcesMax);
  EXPECT_GE(hung_.size(), OutsideCalls::kResourcesMax / 2);
}

}  // namespace
}  // namespace tholos::base
