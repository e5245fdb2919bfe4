// The help of `tholos`, and the names that its commands take.
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;

std::string OutputOfTool(const std::string& line, int exit_code = 0) {
  std::vector<std::string> words = absl::StrSplit(line, ' ');
  words.insert(words.begin(), BinaryPath("tholos"));
  const ProcessResult result = RunProcess(words);
  EXPECT_EQ(result.exit_code, exit_code) << line << ": " << result.output;
  return result.output;
}

// Returns the number of commands that begin with `parent`.
int CheckHelpBelow(const std::string& parent) {
  const std::vector<std::string> names =
      absl::StrSplit(OutputOfTool("--complete " + parent), '\n', absl::SkipEmpty());
  int count = 0;
  for (const std::string& name : names) {
    if (name == "nodetool" || name == "help") continue;
    const std::string command = parent + name;
    const std::string help = OutputOfTool("help " + command);
    EXPECT_EQ(help, OutputOfTool(command + " --help"));
    EXPECT_THAT(help, ContainsRegex("Example:\n +tholos .*" + command));
    count += 1 + CheckHelpBelow(command + " ");
  }
  return count;
}

TEST(Commands, AllHaveAnExampleAndTyposGetASuggestion) {
  EXPECT_GT(CheckHelpBelow(""), 45);
  EXPECT_THAT(OutputOfTool("help"), HasSubstr("Maintain tables:\n  repair "));
  EXPECT_THAT(OutputOfTool("help"), testing::Not(HasSubstr("  restore ")));
  EXPECT_THAT(OutputOfTool("stauts", 2), HasSubstr("`tholos status`?"));
  EXPECT_THAT(OutputOfTool("backup crate", 2), HasSubstr("`tholos backup create`?"));
  EXPECT_THAT(OutputOfTool("drain", 2), HasSubstr("`tholos nodetool drain`?"));
  EXPECT_EQ(OutputOfTool("--complete repair --prev"), "--preview\n");
}

TEST(Commands, TakeAKeyspaceAndShowTheVersion) {
  ProcessCluster cluster(1);
  cluster.StartAll();
  ASSERT_TRUE(cluster.WaitUp(1));
  for (const char* statement :
       {"CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "1}",
        "CREATE TABLE shop.a (k int PRIMARY KEY)", "CREATE TABLE shop.b (k int PRIMARY KEY)",
        "INSERT INTO shop.b (k) VALUES (1)"})
    ASSERT_TRUE(cluster.Execute(0, statement).ok());
  const std::string host = "--host " + cluster.address(0) + " ";
  OutputOfTool(host + "flush shop");
  EXPECT_THAT(OutputOfTool(host + "compact shop"), HasSubstr("shop.b: 1 SSTable became 1"));
  for (const char* command : {"repair shop", "repair scrub shop", "snapshot shop s"})
    EXPECT_THAT(OutputOfTool(host + command), ContainsRegex("shop.a.*shop.b"));
  OutputOfTool(host + "snapshot shop.a s --remove");
  OutputOfTool(host + "snapshot shop s --remove");
  OutputOfTool(host + "snapshot shop s --remove", 1);
  OutputOfTool(host + "snapshot shop monday");
  ASSERT_TRUE(cluster.Execute(0, "DROP TABLE shop.b").ok());
  EXPECT_THAT(OutputOfTool(host + "snapshot shop monday --remove"),
              HasSubstr("tholos snapshot shop.b monday --remove"));
  OutputOfTool(host + "snapshot shop.b monday --remove");
  EXPECT_THAT(OutputOfTool(host + "snapshots"), ::testing::Not(HasSubstr("monday")));
  EXPECT_THAT(OutputOfTool(host + "flush shoq", 1), HasSubstr("no keyspace shoq"));
  EXPECT_THAT(OutputOfTool(host + "repair --dropped-hints"), HasSubstr("Nothing was compared"));
  EXPECT_THAT(OutputOfTool(host + "decommission --plan " + cluster.address(0) + ":9043", 1),
              HasSubstr("last one of the cluster"));
  const std::string version = OutputOfTool("version");
  EXPECT_EQ(version, RunProcess({BinaryPath("tholosd"), "--version"}).output);
  for (const char* command : {"status", "metrics"})
    EXPECT_THAT(OutputOfTool(host + command), HasSubstr(version.substr(0, version.size() - 1)));
}

TEST(Commands, TheTombstoneWarningNamesTheWorstPartition) {
  ProcessCluster cluster(1);
  cluster.set_extra_arguments({"--set", "tombstones_warn=3"});
  cluster.StartAll();
  ASSERT_TRUE(cluster.WaitUp(1));
  const char* const script =
      "CREATE KEYSPACE s WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}; "
      "CREATE TABLE s.t (k text, c int, PRIMARY KEY (k, c)); DELETE FROM s.t WHERE k IN ('a', 'c') "
      "AND c = 1; DELETE FROM s.t WHERE k = 'b' AND c IN (1, 2, 3); SELECT c FROM s.t WHERE k IN "
      "('a', 'b', 'c');";
  EXPECT_THAT(
      RunProcess({BinaryPath("tholos"), "--host", cluster.host(0), "cql", "-e", script}).output,
      HasSubstr("the partition k = 'b' (token "));
}

}  // namespace
}  // namespace tholos::cluster_test
