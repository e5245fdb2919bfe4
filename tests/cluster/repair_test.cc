// Repair on real processes, as an operator meets it: lost hints, damaged files and rolled-back directories.
#include <dirent.h>
#include <signal.h>

#include <filesystem>
#include <fstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

namespace pb = ::tholos::v1;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

// Damages every hint of a node that is down; how many files there were.
int DamageHints(const std::string& directory) {
  const std::string hints = directory + "/hints";
  DIR* listing = opendir(hints.c_str());
  if (listing == nullptr) return 0;
  int files = 0;
  while (const dirent* entry = readdir(listing)) {
    const std::string name = entry->d_name;
    if (!name.ends_with(".hints")) continue;
    std::fstream file(hints + "/" + name, std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(56 + 20 + 5);  // in the body of the first record
    file << "damage";
    ++files;
  }
  closedir(listing);
  return files;
}

class RepairTest : public testing::Test {
 protected:
  ProcessResult Tholos(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {BinaryPath("tholos"), "--host", cluster_.host(1)});
    return RunProcess(arguments);
  }
  // What node 2 has by itself.
  int64_t RowsOfNode2() {
    cluster_.Signal(0, SIGSTOP);
    cluster_.Signal(1, SIGSTOP);
    const int64_t rows =
        cluster_.Number(2, "SELECT count(*) FROM t.rows WHERE w = 1", pb::CONSISTENCY_ONE);
    cluster_.Signal(0, SIGCONT);
    cluster_.Signal(1, SIGCONT);
    return rows;
  }
  void CreateTable(int factor = 3) {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.WaitUp(3));
    ASSERT_TRUE(cluster_
                    .Execute(0, absl::StrCat("CREATE KEYSPACE t WITH replication = {'class': "
                                             "'SimpleStrategy', 'replication_factor': ",
                                             factor, "}"))
                    .ok());
    ASSERT_TRUE(
        cluster_.Execute(0, "CREATE TABLE t.rows (w int, n bigint, v text, PRIMARY KEY (w, n))")
            .ok());
  }
  // Writes 3,000 rows at ALL, flushes them, and overwrites a part of each file of node 2.
  void DamageBlocks() {
    for (int batch = 0; batch < 30; ++batch) {
      std::string text = "BEGIN UNLOGGED BATCH ";
      for (int w = 100 * batch; w < 100 * batch + 100; ++w)
        absl::StrAppend(&text, "INSERT INTO t.rows (w, n, v) VALUES (", w, ", 0, '",
                        std::hash<int>()(w) * 0x9E3779B97F4A7C15, std::string(200, 'v'), "'); ");
      ASSERT_TRUE(cluster_.Execute(0, text + "APPLY BATCH", pb::CONSISTENCY_ALL).ok());
    }
    ASSERT_EQ(RunProcess({BinaryPath("tholos"), "--host", cluster_.host(2), "flush"}).exit_code, 0);
    for (const auto& entry : std::filesystem::recursive_directory_iterator(cluster_.directory(2))) {
      if (entry.path().extension() != ".sst" ||
          entry.path().string().find("/t.rows-") == std::string::npos)
        continue;
      std::fstream file(entry.path(), std::ios::in | std::ios::out | std::ios::binary);
      file.seekp(static_cast<std::streamoff>(entry.file_size() / 3));
      file << "damage";
    }
  }
  int64_t AllRows() {
    return cluster_.Number(0, "SELECT count(*) FROM t.rows", pb::CONSISTENCY_ALL);
  }

  // 30 rows that node 2 missed, and whose hints are gone. No node repairs them by itself.
  void LoseHints() {
    cluster_.set_extra_arguments({"--shards", "2", "--set", "repair_interval=0"});
    ASSERT_NO_FATAL_FAILURE(CreateTable());
    cluster_.Kill(2);
    ASSERT_TRUE(cluster_.WaitUp(2));
    for (int i = 0; i < 30; ++i) {
      const auto status = cluster_.Execute(
          0, absl::StrCat("INSERT INTO t.rows (w, n, v) VALUES (1, ", i, ", 'missed')"));
      ASSERT_TRUE(status.ok()) << status.error_message();
    }
    ASSERT_EQ(cluster_.Terminate(0), 0);
    ASSERT_GT(DamageHints(cluster_.directory(0)), 0);
    cluster_.Start(0);
    cluster_.Start(2);
    ASSERT_TRUE(cluster_.WaitUp(3));
    ASSERT_TRUE(Eventually(absl::Seconds(30), [&] {
      return Tholos({"repair", "status"}).output.find("did not verify") != std::string::npos;
    }));
  }

  ProcessCluster cluster_{3};
};

TEST_F(RepairTest, ANodeThatIsRebuiltGetsWhatItLacks) {
  ASSERT_NO_FATAL_FAILURE(LoseHints());
  EXPECT_THAT(Tholos({"rebuild", cluster_.address(2), "--from", "nowhere"}).output,
              HasSubstr("there is no datacenter nowhere"));
  EXPECT_THAT(Tholos({"rebuild", cluster_.address(2), "--keyspace", "t", "--plan"}).output,
              HasSubstr("100.0%"));
  EXPECT_LT(RowsOfNode2(), 30);
  ASSERT_TRUE(cluster_.WaitUp(3));
  const ProcessResult rebuilt = RunProcess(
      {BinaryPath("tholos"), "nodetool", "-h", cluster_.address(2), "rebuild", "datacenter1"});
  EXPECT_EQ(rebuilt.exit_code, 0) << rebuilt.output;
  EXPECT_EQ(RowsOfNode2(), 30);
}

TEST_F(RepairTest, WhatIsListedIsRepairedAndForgotten) {
  ASSERT_NO_FATAL_FAILURE(LoseHints());
  const ProcessResult listed = Tholos({"repair", "status"});
  EXPECT_EQ(listed.exit_code, 0);
  EXPECT_THAT(listed.output, HasSubstr(cluster_.host(2))) << "who lacks writes";
  EXPECT_THAT(listed.output, HasSubstr(cluster_.host(0))) << "who has noted it";
  EXPECT_THAT(listed.output, HasSubstr("all tables"));
  EXPECT_THAT(listed.output, HasSubstr("whole ring"));
  EXPECT_LT(RowsOfNode2(), 30);
  ASSERT_TRUE(cluster_.WaitUp(3));

  // Not without all replicas: nothing is forgotten.
  cluster_.Kill(2);
  ASSERT_TRUE(cluster_.WaitUp(2));
  const ProcessResult refused = Tholos({"repair", "--dropped-hints"});
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_THAT(refused.output, HasSubstr("UNAVAILABLE"));
  EXPECT_THAT(Tholos({"repair", "status"}).output, HasSubstr("did not verify"));
  cluster_.Start(2);
  ASSERT_TRUE(cluster_.WaitUp(3));

  const ProcessResult repaired = Tholos({"repair", "--dropped-hints"});
  EXPECT_EQ(repaired.exit_code, 0) << repaired.output;
  EXPECT_THAT(repaired.output, HasSubstr("t.rows whole ring: 1 partition, 30 rows; 1 repaired"));
  EXPECT_THAT(Tholos({"repair", "status"}).output,
              AllOf(HasSubstr("t.rows"), Not(HasSubstr("Hints were dropped"))));
  EXPECT_EQ(RowsOfNode2(), 30);
  ASSERT_TRUE(cluster_.WaitUp(3));

  // And after a restart, too.
  cluster_.Kill(0);
  cluster_.Start(0);
  ASSERT_TRUE(cluster_.WaitUp(3));
  EXPECT_THAT(Tholos({"repair", "status"}).output,
              AllOf(HasSubstr("t.rows"), Not(HasSubstr("Hints were dropped"))));
}

TEST_F(RepairTest, ATableOrARangeOfItByName) {
  ASSERT_NO_FATAL_FAILURE(LoseHints());
  // The token of 1 is -4069959284402364209.
  const ProcessResult elsewhere =
      Tholos({"repair", "t.rows", "--range=0:9000000000000000000", "--rate", "0"});
  EXPECT_EQ(elsewhere.exit_code, 0) << elsewhere.output;
  EXPECT_THAT(elsewhere.output, HasSubstr("0 partitions, 0 rows; 0 repaired"));
  EXPECT_THAT(Tholos({"repair", "--preview"}).output,
              HasSubstr("t.rows whole ring: 1 partition, 30 rows; 1 to repair"));
  const ProcessResult repaired = Tholos({"repair", "t.rows"});
  EXPECT_EQ(repaired.exit_code, 0) << repaired.output;
  EXPECT_THAT(repaired.output, HasSubstr("30 rows; 1 repaired"));
  EXPECT_THAT(Tholos({"repair", "status"}).output, HasSubstr("all tables"))
      << "one table does not clear what is of all";

  for (const auto& [arguments, message] :
       std::vector<std::pair<std::vector<std::string>, std::string>>{
           {{"repair", "--range=1:2"}, "--range needs a keyspace or a table"},
           {{"repair", "t.rows", "--dropped-hints"}, "takes no keyspace or table"},
           {{"repair", "rows"}, "there is no keyspace rows"},
           {{"repair", "t.none"}, "there is no table t.none"},
           {{"repair", "t.rows", "--range=9:2"}, "'9:2' is not START:END"}}) {
    const ProcessResult result = Tholos(arguments);
    EXPECT_EQ(result.exit_code, 1) << result.output;
    EXPECT_THAT(result.output, HasSubstr(message));
  }
}

TEST_F(RepairTest, ADamagedBlockHealsWithoutACommand) {
  ASSERT_NO_FATAL_FAILURE(CreateTable());
  ASSERT_NO_FATAL_FAILURE(DamageBlocks());
  EXPECT_EQ(AllRows(), -1);
  EXPECT_TRUE(Eventually(absl::Seconds(30), [&] {
    return Tholos({"repair", "status"}).output.find("restoring " + cluster_.host(2)) !=
           std::string::npos;
  }));
  EXPECT_THAT(
      RunProcess({BinaryPath("tholos"), "--host", cluster_.host(2), "snapshot", "t.rows", "s"})
          .output,
      HasSubstr("would be incomplete"));
  EXPECT_TRUE(Eventually(absl::Seconds(60), [&] { return AllRows() == 3000; }));
  EXPECT_THAT(cluster_.LogOf(2), HasSubstr("a damaged file of t.rows was set aside"));
  EXPECT_EQ(RunProcess({BinaryPath("tholos"), "nodetool", "-h", cluster_.address(2), "verify", "t"})
                .exit_code,
            0);
  EXPECT_THAT(Tholos({"repair", "t.rows", "--preview"}).output,
              HasSubstr("3,000 rows; 0 to repair"));

  EXPECT_EQ(Tholos({"repair", "pause"}).exit_code, 0);
  EXPECT_THAT(Tholos({"repair", "status"}).output, HasSubstr("waiting: repair is paused"));
  EXPECT_EQ(Tholos({"repair", "limit", "8"}).exit_code, 0);
  EXPECT_EQ(Tholos({"repair", "resume"}).exit_code, 0);
  EXPECT_TRUE(Eventually(absl::Seconds(30), [&] {
    return Tholos({"repair", "status"}).output.find("  ok") != std::string::npos;
  }));
}

TEST_F(RepairTest, WithoutAnotherReplicaTheLostRangesAreNamedAndGivenUpOnlyOnRequest) {
  ASSERT_NO_FATAL_FAILURE(CreateTable(/*factor=*/1));
  ASSERT_NO_FATAL_FAILURE(DamageBlocks());
  EXPECT_EQ(AllRows(), -1);
  EXPECT_TRUE(Eventually(absl::Seconds(30), [&] {
    return Tholos({"repair", "status"})
               .output.find("no other replica has its rows in the token ranges (") !=
           std::string::npos;
  }));
  std::vector<std::string> scrub = {
      BinaryPath("tholos"), "--host", cluster_.host(2), "repair", "scrub", "t.rows"};
  EXPECT_EQ(RunProcess(scrub).exit_code, 1);
  EXPECT_EQ(AllRows(), -1);
  scrub.emplace_back("--discard");
  EXPECT_NE(Tholos({"repair", "--preview", "scrub", "t.rows", "--discard"}).exit_code, 0);
  EXPECT_EQ(RunProcess(scrub).exit_code, 0);
  EXPECT_THAT(AllRows(), testing::AllOf(testing::Gt(2000), testing::Lt(3000)));
}

TEST_F(RepairTest, ARolledBackNodeNoticesAndIsRestored) {
  cluster_.set_extra_arguments({"--shards", "2", "--set", "repair_interval=0"});
  ASSERT_NO_FATAL_FAILURE(CreateTable());
  ASSERT_EQ(cluster_.Terminate(2), 0);
  const std::string copy = cluster_.root() + "/copy";
  ASSERT_EQ(RunProcess({"/bin/cp", "-a", cluster_.directory(2), copy}).exit_code, 0);
  cluster_.Start(2);
  ASSERT_TRUE(cluster_.WaitUp(3));
  int rows = 0;
  // Peers hear of a node's progress about once a second, so the writes go on for several.
  const absl::Time began = absl::Now();
  ASSERT_TRUE(Eventually(absl::Seconds(30), [&] {
    const std::string insert = absl::StrCat("INSERT INTO t.rows (w, n) VALUES (1, ", rows, ")");
    rows += cluster_.Execute(0, insert, pb::CONSISTENCY_ALL).ok() ? 1 : 0;
    return rows > 0 && absl::Now() - began > absl::Seconds(5);
  }));
  cluster_.Kill(2);
  std::filesystem::remove_all(cluster_.directory(2));
  std::filesystem::rename(copy, cluster_.directory(2));
  cluster_.Start(2);
  ASSERT_TRUE(cluster_.WaitUp(3));
  ASSERT_TRUE(Eventually(absl::Seconds(60), [&] {
    return cluster_.LogOf(2).find("t.rows is complete again") != std::string::npos;
  }));
  EXPECT_THAT(cluster_.LogOf(2), HasSubstr("its data directory was rolled back"));
  EXPECT_EQ(RowsOfNode2(), rows);
}

}  // namespace
}  // namespace tholos::cluster_test
