// A node that is its own seed loses its data directory.
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

TEST(WipedSeed, StopsAndReplacesItsOldSelf) {
  ProcessCluster cluster(3);
  cluster.set_seeds(1);
  cluster.StartAll();
  ASSERT_TRUE(cluster.WaitUp(3));
  for (const char* statement :
       {"CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "3}",
        "CREATE TABLE ks.t (k int PRIMARY KEY)", "INSERT INTO ks.t (k) VALUES (1)"}) {
    ASSERT_TRUE(cluster.Execute(0, statement, v1::CONSISTENCY_ALL).ok()) << statement;
  }
  ASSERT_TRUE(Eventually(absl::Seconds(30), [&] {
    grpc::ClientContext context;
    v1::GetMetadataLogResponse log;
    return cluster.admin(2).GetMetadataLog(&context, {}, &log).ok() && log.voters_size() == 3;
  }));
  cluster.Kill(0);
  std::filesystem::remove_all(cluster.directory(0));
  // The second start is a supervisor's.
  for (int start = 0; start < 2; ++start) {
    cluster.Start(0);
    ASSERT_EQ(cluster.AwaitEnd(0), 1);
  }
  const std::string address = absl::StrCat(cluster.address(0), ":7000");
  EXPECT_THAT(cluster.LogOf(0), testing::HasSubstr("empty directory with --replace " + address));

  std::filesystem::remove_all(cluster.directory(0));
  cluster.set_extra_arguments({"--shards", "2", "--replace", address});
  cluster.Start(0);
  EXPECT_TRUE(Eventually(absl::Seconds(90), [&] {
    return cluster.Number(0, "SELECT count(*) FROM ks.t", v1::CONSISTENCY_ALL) == 1;
  }));
}

}  // namespace
}  // namespace tholos::cluster_test
