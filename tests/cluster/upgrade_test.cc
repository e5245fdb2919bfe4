// Data that earlier releases left, opened by this one.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

namespace fs = std::filesystem;

const std::string kArchives = THOLOS_SOURCE_DIR "/tests/cluster/data/";

// The sorted JSON documents of each table, as the file beside the archive has them.
std::string Answers(const ProcessCluster& cluster, int n, const std::string& level) {
  std::string answers;
  for (const char* table : {"every_type", "collections", "deleted", "counted"}) {
    const ProcessResult result =
        RunProcess({BinaryPath("tholos"), "--host", cluster.host(n), "cql", "-e",
                    absl::StrCat("CONSISTENCY ", level, "; SELECT JSON * FROM shop.", table, ";")});
    std::vector<std::string> documents;
    for (const auto line : absl::StrSplit(result.output, '\n')) {
      const size_t begin = line.find('{');
      const size_t end = line.rfind('}');
      if (begin != line.npos && end != line.npos)
        documents.emplace_back(line.substr(begin, end - begin + 1));
    }
    std::sort(documents.begin(), documents.end());
    absl::StrAppend(&answers, "== ", table, "\n");
    for (const std::string& document : documents) absl::StrAppend(&answers, document, "\n");
  }
  return answers;
}

std::string Expected(const std::string& release) {
  std::ifstream in(kArchives + release + ".expected");
  std::ostringstream text;
  text << in.rdbuf();
  return text.str();
}

// Three nodes of the first release, killed without warning, one of them down while the others wrote. They
// also come back at other addresses, as containers do.
void UnpackFirstRelease(ProcessCluster& cluster) {
  const std::string unpacked = cluster.root() + "/unpacked";
  fs::create_directories(unpacked);
  const ProcessResult tar =
      RunProcess({"/usr/bin/tar", "--zstd", "-xf", kArchives + "04d0da0.tar.zst", "-C", unpacked});
  ASSERT_EQ(tar.exit_code, 0) << tar.output;
  for (int n = 0; n < 3; ++n) {
    fs::remove_all(cluster.directory(n));
    fs::rename(absl::StrCat(unpacked, "/node", n + 1), cluster.directory(n));
  }
  cluster.set_extra_arguments({"--shards", "2", "--cluster-name", "kept"});
}

TEST(Upgrade, ALateNodeOfTheFirstReleaseTakesTheLogFromItsPeers) {
  ProcessCluster cluster(3);
  ASSERT_NO_FATAL_FAILURE(UnpackFirstRelease(cluster));
  const auto upgraded = [&cluster](int n) {
    return !fs::exists(cluster.directory(n) + "/schema.bin");
  };
  cluster.Start(0);
  cluster.Start(1);
  ASSERT_TRUE(Eventually(absl::Seconds(60), [&] { return upgraded(0) && upgraded(1); }));
  cluster.Start(2);
  ASSERT_TRUE(Eventually(absl::Seconds(30), [&] { return upgraded(2); }));
  EXPECT_TRUE(cluster.WaitUp(3));
}

TEST(Upgrade, ThreeNodesOfTheFirstReleaseMoveIntoTheLog) {
  ProcessCluster cluster(3);
  ASSERT_NO_FATAL_FAILURE(UnpackFirstRelease(cluster));
  cluster.StartAll();
  ASSERT_TRUE(cluster.WaitUp(3));
  const std::string expected = Expected("04d0da0");
  // Once the log has the new addresses. What the node lacks that was down comes by hints, or with these
  // reads where the hints have become too old.
  EXPECT_TRUE(
      Eventually(absl::Seconds(60), [&] { return Answers(cluster, 0, "ALL") == expected; }));
  EXPECT_TRUE(
      Eventually(absl::Seconds(60), [&] { return Answers(cluster, 2, "ONE") == expected; }));

  // The schema is in the log now: it can be changed, and what was in files of its own is gone.
  EXPECT_TRUE(Eventually(absl::Seconds(30), [&] {
    return cluster.Execute(1, "ALTER TABLE shop.counted ADD IF NOT EXISTS upgraded int").ok();
  }));
  for (int n = 0; n < 3; ++n) {
    EXPECT_TRUE(Eventually(absl::Seconds(30), [&] {
      return !fs::exists(cluster.directory(n) + "/schema.bin") &&
             !fs::exists(cluster.directory(n) + "/peers.bin");
    }));
  }
  for (int n = 0; n < 3; ++n) cluster.Kill(n);
  cluster.StartAll();
  ASSERT_TRUE(cluster.WaitUp(3));
  EXPECT_TRUE(cluster.Execute(2, "SELECT upgraded FROM shop.counted").ok());
}

}  // namespace
}  // namespace tholos::cluster_test
