// What a node leaves in its log when a fatal signal ends it, and the bounds checks that raise one.
#include <csignal>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

using ::testing::HasSubstr;

TEST(CrashTest, AFatalSignalWritesAStackTraceToTheLog) {
  for (const auto& [signal, name] : {std::pair(SIGSEGV, "SIGSEGV"), {SIGABRT, "SIGABRT"}}) {
    ProcessCluster cluster(1);
    cluster.StartAll();
    ASSERT_TRUE(cluster.WaitUp(1));
    // A signal to the process may reach a thread of gRPC, whose stack has no function of ours.
    ASSERT_EQ(tgkill(cluster.pid(0), cluster.pid(0), signal), 0);
    EXPECT_NE(cluster.AwaitEnd(0), 0);
    EXPECT_THAT(cluster.LogOf(0), HasSubstr(name));
    EXPECT_THAT(cluster.LogOf(0), testing::ContainsRegex("@ +0x[0-9a-f]+ .* tholos::"));
  }
}

TEST(CrashTest, AnIndexOutOfBoundsEndsTheProcess) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  std::vector<int> one(1);
  one.reserve(2);
  EXPECT_DEATH(one[1] = 0, "__n < this->size");
}

}  // namespace
}  // namespace tholos::cluster_test
