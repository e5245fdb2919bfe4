// `tholos import` of files that Cassandra wrote, into real nodes.
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "absl/strings/str_replace.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"

namespace tholos::cluster_test {
namespace {

using ::testing::HasSubstr;
using JsonRows = std::vector<std::string>;

const std::string kSamples = THOLOS_SOURCE_DIR "/migrate/testdata/";

// What Cassandra answered, by query.
std::map<std::string, JsonRows> RecordedAnswers(const std::string& format) {
  std::map<std::string, JsonRows> answers;
  std::ifstream in(kSamples + format + "/answers");
  JsonRows* rows = nullptr;
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with("SELECT")) {
      rows = &answers[line];
    } else if (rows != nullptr) {
      rows->push_back(line);
    }
  }
  return answers;
}

class ImportTest : public testing::Test {
 protected:
  void Start(int nodes) {
    cluster_.emplace(nodes);
    cluster_->StartAll();
    ASSERT_TRUE(cluster_->WaitUp(nodes));
  }

  ProcessResult Import(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {BinaryPath("tholos"), "--host", cluster_->host(0),
                                         "import", "--work", work_.path()});
    return RunProcess(arguments);
  }

  JsonRows Select(int node, const std::string& query) {
    v1::ExecuteResponse response;
    const grpc::Status status = cluster_->Execute(node, query, v1::CONSISTENCY_ONE, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    JsonRows rows;
    for (const v1::Row& row : response.rows().rows()) rows.push_back(row.values(0).text());
    return rows;
  }

  void ExpectAnswersOf(const std::string& format, int node) {
    const auto answers = RecordedAnswers(format);
    ASSERT_FALSE(answers.empty());
    for (const auto& [query, rows] : answers) EXPECT_EQ(Select(node, query), rows) << query;
  }

  void CheckOldTombstonesOutlastACompactionBetweenTwoImports();
  void CheckItNamesWhatItLeavesOutAndLoadsTheRest();
  void CheckItDropsNeitherMasksNorColumnsUnasked();
  void CheckItAsksWhatClientsHaveWritten();

  TemporaryDirectory work_;
  std::optional<ProcessCluster> cluster_;
};

TEST_F(ImportTest, EveryReplicaAnswersAsCassandraDid) {
  Start(2);
  const ProcessResult first = Import({kSamples + "nb"});
  ASSERT_EQ(first.exit_code, 0) << first.output;
  EXPECT_THAT(first.output, HasSubstr("Created keyspace shop with replication factor 2"));
  EXPECT_TRUE(std::filesystem::is_empty(work_.path()));
  ExpectAnswersOf("nb", 0);
  ExpectAnswersOf("nb", 1);

  ASSERT_TRUE(
      cluster_->Execute(1, "UPDATE shop.visits SET hits = hits + 10 WHERE page = 'a'").ok());
  EXPECT_THAT(Import({kSamples + "nb/visits"}).output, HasSubstr("--allow-lost-counts"));
  ASSERT_EQ(Import({"--allow-lost-counts", kSamples + "nb/visits"}).exit_code, 0);
  EXPECT_EQ(
      cluster_->Number(1, "SELECT hits FROM shop.visits WHERE page = 'a'", v1::CONSISTENCY_ALL),
      17);
}

void ImportTest::CheckOldTombstonesOutlastACompactionBetweenTwoImports() {
  ASSERT_EQ(Import({kSamples + "da/orders/da-2-bti-Data.db"}).exit_code, 0);
  for (const char* command : {"repair", "compact"}) {
    ASSERT_EQ(
        RunProcess({BinaryPath("tholos"), "--host", cluster_->host(0), command, "shop.orders"})
            .exit_code,
        0);
  }
  // The table itself knows which columns were dropped.
  const std::string copy = cluster_->root() + "/copy";
  std::filesystem::copy(kSamples + "da/orders", copy);
  std::filesystem::remove(copy + "/schema.cql");
  ASSERT_EQ(Import({"--table", "shop.orders", copy + "/da-1-bti-Data.db"}).exit_code, 0);
  ExpectAnswersOf("da", 0);
}

void ImportTest::CheckItNamesWhatItLeavesOutAndLoadsTheRest() {
  const std::string copy = cluster_->root() + "/damaged";
  std::filesystem::copy(kSamples + "oa", copy, std::filesystem::copy_options::recursive);
  std::ofstream(copy + "/orders/oa-2-big-Data.db", std::ios::in) << "damage";
  std::ofstream(copy + "/orders/ka-1-Data.db") << "old";
  std::ofstream(copy + "/orders/schema.cql", std::ios::app)
      << "CREATE INDEX ON shop.orders (total);";
  ASSERT_TRUE(cluster_
                  ->Execute(0,
                            "CREATE KEYSPACE shop WITH replication = {'class': 'SimpleStrategy', "
                            "'replication_factor': 1}")
                  .ok());
  ASSERT_TRUE(
      cluster_->Execute(0, "CREATE TABLE shop.lz4 (k int, c int, v text, PRIMARY KEY (k, c))")
          .ok());
  ASSERT_TRUE(
      cluster_->Execute(0, "CREATE TABLE shop.zstd (k int, c int, v blob, PRIMARY KEY (c, k))")
          .ok());
  const auto is_refused = [&](const char* flag) {
    const ProcessResult refused = Import({copy + "/orders"});
    EXPECT_EQ(refused.exit_code, 1);
    EXPECT_THAT(refused.output, HasSubstr(flag));
    EXPECT_LE(cluster_->Number(0, "SELECT count(*) FROM shop.orders", v1::CONSISTENCY_ONE), 0);
  };
  is_refused("--partial");
  std::filesystem::rename(copy + "/orders/ka-1-Data.db", copy + "/old");
  is_refused("nothing of it is loaded");
  std::filesystem::rename(copy + "/old", copy + "/orders/ka-1-Data.db");
  const ProcessResult partial =
      Import({"--partial", copy + "/lz4", copy + "/orders", copy + "/zstd"});
  EXPECT_EQ(partial.exit_code, 1);
  for (const char* part :
       {"oa-2-big-Data.db: offset 0: checksum mismatch", "ka-1-Data.db: unknown SSTable version",
        "column v is blob in the file, but text in shop.lz4",
        "column k is number 1 of the primary key", "shop.orders: imported 14 rows"})
    EXPECT_THAT(partial.output, HasSubstr(part));
  EXPECT_TRUE(Eventually(absl::Seconds(30), [this] {
    return cluster_->Number(0, "SELECT count(*) FROM shop.orders WHERE total = 24.80",
                            v1::CONSISTENCY_ONE) == 1;
  }));

  // The column ids of this table are not those of a new one.
  for (const char* statement :
       {"DROP TABLE shop.zstd", "DROP TABLE shop.lz4",
        "CREATE TABLE shop.lz4 (k int, c int, a int, z int, PRIMARY KEY (k, c))",
        "ALTER TABLE shop.lz4 DROP a", "ALTER TABLE shop.lz4 ADD v blob", "TRUNCATE shop.lz4"})
    ASSERT_TRUE(cluster_->Execute(0, statement).ok()) << statement;
  const ProcessResult whole = Import({kSamples + "oa"});
  ASSERT_EQ(whole.exit_code, 0) << whole.output;
  ExpectAnswersOf("oa", 0);
}

void ImportTest::CheckItDropsNeitherMasksNorColumnsUnasked() {
  const std::string copy = cluster_->root() + "/edited";
  std::filesystem::copy(kSamples + "da/orders", copy);
  std::stringstream original;
  original << std::ifstream(copy + "/schema.cql").rdbuf();
  const auto check = [&](const std::string& schema, const std::string& flag) {
    std::ofstream(copy + "/schema.cql") << schema;
    const ProcessResult refused = Import({copy});
    EXPECT_EQ(refused.exit_code, 1);
    EXPECT_THAT(refused.output, HasSubstr(flag));
    EXPECT_LE(cluster_->Number(0, "SELECT count(*) FROM shop.orders", v1::CONSISTENCY_ONE), 0);
    const ProcessResult accepted = Import({flag, copy});
    EXPECT_EQ(accepted.exit_code, 0) << accepted.output;
    EXPECT_GT(cluster_->Number(0, "SELECT count(*) FROM shop.orders", v1::CONSISTENCY_ONE), 0);
    EXPECT_TRUE(cluster_->Execute(0, "DROP KEYSPACE shop").ok());
  };
  check(absl::StrReplaceAll(original.str(),
                            {{"note text,", "note text MASKED WITH system.mask_null(),"}}),
        "--drop-masks");
  // ScyllaDB writes this file beside a schema.cql without drops.
  std::ofstream(copy + "/da-1-bti-Scylla.db").put('x');
  check(absl::StrReplaceAll(original.str(), {{"note text,", ""}}), "--drop-unlisted-columns");
}

void ImportTest::CheckItAsksWhatClientsHaveWritten() {
  const std::string orders = kSamples + "da/orders";
  const auto refusal = [&](std::vector<std::string> words) {
    words.push_back(orders);
    const ProcessResult result = Import(words);
    return result.exit_code == 0 ? "" : result.output;
  };
  ASSERT_EQ(refusal({}), "");
  ASSERT_EQ(refusal({}), "");
  ASSERT_TRUE(
      cluster_->Execute(0, "DELETE FROM shop.orders WHERE region = 'eu' AND customer = 1").ok());
  EXPECT_THAT(refusal({}), HasSubstr("--allow-repeated-elements"));
  EXPECT_EQ(refusal({"--allow-repeated-elements"}), "");
  ASSERT_EQ(
      RunProcess({BinaryPath("tholos"), "--host", cluster_->host(0), "flush", "shop"}).exit_code,
      0);
  ASSERT_TRUE(
      cluster_->Execute(0, "ALTER TABLE shop.orders WITH gc_grace_seconds = 2000000000").ok());
  // Tombstones may have been purged under the earlier grace period.
  EXPECT_THAT(refusal({"--allow-repeated-elements"}), HasSubstr("--allow-returning-rows"));
  EXPECT_EQ(refusal({"--allow-repeated-elements", "--allow-returning-rows"}), "");
  ASSERT_TRUE(cluster_->Execute(0, "TRUNCATE shop.orders").ok());
  EXPECT_EQ(refusal({}), "");

  // The files are from 1970, and this table has always kept its tombstones for longer.
  for (const char* statement : {"DROP TABLE shop.orders",
                                "CREATE TABLE shop.lz4 (k int, c int, v blob, PRIMARY KEY (k, c)) "
                                "WITH gc_grace_seconds = 2000000000",
                                "DELETE FROM shop.lz4 WHERE k = 1"})
    ASSERT_TRUE(cluster_->Execute(0, statement).ok()) << statement;
  ASSERT_EQ(
      RunProcess({BinaryPath("tholos"), "--host", cluster_->host(0), "flush", "shop"}).exit_code,
      0);
  EXPECT_EQ(Import({kSamples + "oa/lz4"}).exit_code, 0);
  EXPECT_TRUE(cluster_->Execute(0, "DROP KEYSPACE shop").ok());
}

// The checks share a node, because its start can take seconds.
TEST_F(ImportTest, KeepsOldTombstonesAndNamesWhatItLeavesOut) {
  Start(1);
  CheckItDropsNeitherMasksNorColumnsUnasked();
  CheckItAsksWhatClientsHaveWritten();
  CheckOldTombstonesOutlastACompactionBetweenTwoImports();
  ASSERT_TRUE(cluster_->Execute(0, "DROP KEYSPACE shop").ok());
  CheckItNamesWhatItLeavesOutAndLoadsTheRest();
}

}  // namespace
}  // namespace tholos::cluster_test
