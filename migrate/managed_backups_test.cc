#include <string>
#include <vector>

#include "base/coding.h"
#include "base/strings.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "migrate/chunk_codec.h"
#include "migrate/source_tables.h"
#include "migrate/testing/samples.h"

namespace tholos::migrate {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// One stored block.
std::string Gzipped(const std::string& text) {
  std::string bytes = "\x1f\x8b\x08" + std::string(7, '\0') + "\x01";
  const auto size = static_cast<uint32_t>(text.size());
  base::PutFixed32(&bytes, size | (~size << 16));
  bytes += text;
  base::PutFixed32(&bytes, Crc32(text));
  base::PutFixed32(&bytes, size);
  return bytes;
}

class ManagedBackupsTest : public testing::Test {
 protected:
  // The backup "old" has generation 1, and "new" has generation 2.
  ManagedBackupsTest() {
    for (const std::string& directory : {"/m/n/data/k/t-" + kId, kManagerTable})
      PutFiles(world_, directory, {{"me-1-big-Data.db", "x"}, {"me-2-big-Data.db", "x"}});
    PutMedusa("/m/n/old/meta", "n", 1);
    PutMedusa("/m/n/new/meta", "n", 2);
    for (const std::string number : {"1", "2"}) {
      const std::string task = "task_a_tag_sm_" + number;
      PutFiles(
          world_, "/s/meta" + kNode,
          {{task + "_manifest.json.gz",
            Gzipped(base::StrCat(
                R"({"index":[{"keyspace":"k","table":"t","version":")", kId, R"(","files":["me-)",
                number,
                R"(-big-Data.db"]},{"keyspace":"k","table":"i_index","version":"1","files":null}]})"))}});
      PutFiles(world_, "/s/schema/cluster/c",
               {{task + "_schema_with_internals.json.gz",
                 Gzipped(R"([{"cql_stmt":")" + kSchema + "\"}]")}});
    }
  }

  void PutMedusa(const std::string& directory, const std::string& prefix, int generation) {
    const std::string table = base::StrCat(prefix, "/data/k/t-", kId);
    PutFiles(
        world_, directory,
        {{"schema.cql", kSchema},
         {"tokenmap.json", R"({"n":{}})"},
         {"manifest.json",
          base::StrCat(
              R"([{"keyspace":"k","columnfamily":"t-)", kId, R"(","objects":[{"size":1,"path":")",
              table, "/me-", generation, R"(-big-Data.db"},{"size":1,"path":")", table,
              R"(/.i/me-7-big-Data.db"}]},{"keyspace":"k","columnfamily":"v-1","objects":[]}])")}});
  }

  // The names of the files, and then the problems.
  std::vector<std::string> Found(const std::string& path, const std::string& backup = "") {
    found_ = world_.Run(FindSourceTables(world_.files(), {.paths = {path}, .snapshot = backup}));
    std::vector<std::string> lines;
    for (const auto& [name, table] : found_.tables) {
      EXPECT_EQ(name.ToString(), "k.t");
      EXPECT_EQ(table.scripts.size(), 1);
      for (const std::string& file : table.data_files)
        lines.push_back(file.substr(file.rfind('/') + 1, 4));
    }
    for (const absl::Status& why : found_.left_out) lines.emplace_back(why.message());
    return lines;
  }

  static inline const std::string kId = "a0953f1001e911f2abe577a1cc4d54f2";
  static inline const std::string kNode = "/cluster/c/dc/d/node/n";
  static inline const std::string kManagerTable = "/s/sst" + kNode + "/keyspace/k/table/t/" + kId;
  static inline const std::string kSchema =
      "CREATE KEYSPACE k WITH replication = {}; CREATE TYPE k.u (x int); CREATE TABLE k.other (a "
      "int PRIMARY KEY); "
      "CREATE TABLE k.t (a int PRIMARY KEY, b frozen<u>); CREATE INDEX i ON k.t (b); CREATE "
      "MATERIALIZED VIEW k.v AS SELECT * FROM k.t;";
  base::sim::TestWorld world_;
  SourceTables found_;
};

TEST_F(ManagedBackupsTest, TakesOnlyTheFilesOfOneBackupFromAnyPath) {
  for (const std::string path : {"/m", "/m/n", "/m/n/data", "/m/n/data/k"}) {
    EXPECT_THAT(Found(path, "new"), ElementsAre("me-2")) << path;
    EXPECT_THAT(Found(path), ElementsAre(HasSubstr("new, old. Choose one"))) << path;
  }
  for (const std::string path : {"/m/n/old", "/m/n/old/meta/manifest.json"})
    EXPECT_THAT(Found(path), ElementsAre("me-1"));
  for (const std::string path : {"/s", "/s/meta", "/s/sst", kManagerTable.c_str()}) {
    EXPECT_THAT(Found(path, "sm_2"), ElementsAre("me-2")) << path;
    EXPECT_THAT(Found(path, "sm_3"), ElementsAre(HasSubstr("sm_1, sm_2. Choose one"))) << path;
  }
  ASSERT_THAT(Found("/s/meta" + kNode + "/task_a_tag_sm_1_manifest.json.gz"), ElementsAre("me-1"));
  const SchemaScript& script = found_.tables.begin()->second.scripts.at(0);
  EXPECT_EQ(script.types.size() + script.indexes.size(), 2);
}

TEST_F(ManagedBackupsTest, TakesFullBackupsAndDownloads) {
  PutMedusa("/m/n/full/meta", "n/full", 3);
  PutMedusa("/download", "n", 3);
  for (const char* directory : {"/m/n/full/data/k/t-", "/download/k/t-"})
    PutFiles(world_, directory + kId, {{"me-3-big-Data.db", "x"}});
  EXPECT_THAT(Found("/m", "full"), ElementsAre("me-3"));
  EXPECT_THAT(Found("/download"), ElementsAre("me-3"));
  EXPECT_THAT(Found("/m/n/data/k/t-" + kId + "/me-1-big-Data.db", "new"),
              testing::Contains(HasSubstr("not a keyspace or table")));
  EXPECT_THAT(
      world_.Run(FindSourceTables(world_.files(), {.paths = {"/download", "/m/n/old"}})).warnings,
      testing::Contains(HasSubstr("mix different")));
  PutMedusa("/m/other/old/meta", "other", 1);
  EXPECT_THAT(Found("/m", "full"), ElementsAre("me-3", HasSubstr("/m/other has no backup full")));
}

TEST_F(ManagedBackupsTest, ReportsWhatMedusaLacks) {
  PutMedusa("/m/n/lost/meta", "n", 9);
  EXPECT_THAT(Found("/m", "lost"), ElementsAre(HasSubstr("me-9-big-Data.db is missing")));
  PutFiles(world_, "/m/n/data/k/t-" + kId, {{"me-1-big-Data.db", "other"}});
  EXPECT_THAT(Found("/m", "old"), ElementsAre(HasSubstr("has 5 bytes")));
  PutFiles(world_, "/m/n/new/meta", {{"tokenmap.json", R"({"n":{},"n2":{}})"}});
  EXPECT_THAT(Found("/m", "new"), ElementsAre("me-2", HasSubstr("1 of its 2 nodes")));
  PutFiles(world_, "/m/n2/new/meta", {{"tokenmap.json", "{}"}});
  EXPECT_THAT(Found("/m", "new"), ElementsAre("me-2", HasSubstr("unfinished")));
}

TEST_F(ManagedBackupsTest, ReportsWhatTheManagerLacks) {
  PutFiles(world_, kManagerTable, {{"me-1-big-Data.db.sm_2", ""}, {"me-2-big-Data.db.sm_2", ""}});
  EXPECT_THAT(Found("/s", "sm_1"), ElementsAre(HasSubstr("replaced by a later backup")));
  PutFiles(world_, "/s/sst" + kNode + "2", {{"file", ""}});
  EXPECT_THAT(Found("/s", "sm_2"), ElementsAre("me-2", HasSubstr("no readable manifest")));
  PutFiles(world_, "/s/meta" + kNode + "2", {{"task_a_tag_sm_2_manifest.json.gz.tmp", ""}});
  EXPECT_THAT(Found("/s", "sm_2"), ElementsAre("me-2", HasSubstr("unfinished")));
  PutFiles(world_, "/s/meta" + kNode + "2",
           {{"task_a_tag_sm_2_manifest.json.gz", Gzipped("{}").substr(0, 16)}});
  EXPECT_THAT(Found("/s", "sm_2"), ElementsAre("me-2", HasSubstr("truncated")));
}

}  // namespace
}  // namespace tholos::migrate
