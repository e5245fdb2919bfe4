#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "base/real/block_on.h"
#include "base/real/real_clock.h"
#include "base/real/real_executor.h"
#include "base/real/real_file_system.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "migrate/source_tables.h"
#include "migrate/testing/samples.h"

namespace tholos::migrate {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class SourceTablesTest : public testing::Test {
 protected:
  SourceTablesTest() {
    for (const std::string& directory :
         {kOrders, kOrders + "/snapshots/old", kOrders + "/snapshots/new", kOrders + "/backups",
          kOrders + "/.index", std::string("/n1/system/local"), std::string("/n1/backups/items")})
      PutFiles(world_, directory, {{"nb-1-big-Data.db", ""}});
  }

  // "TABLE DIRECTORY" for each file, and then the problems.
  std::vector<std::string> Found(SourceSearch search) {
    const SourceTables found = world_.Run(FindSourceTables(world_.files(), std::move(search)));
    std::vector<std::string> lines;
    for (const auto& [name, table] : found.tables) {
      for (const std::string& file : table.data_files)
        lines.push_back(name.ToString() + " " + file.substr(0, file.rfind('/')));
    }
    for (const absl::Status& why : found.left_out) lines.emplace_back(why.message());
    lines.insert(lines.end(), found.warnings.begin(), found.warnings.end());
    return lines;
  }

  static inline const std::string kOrders = "/n1/shop/orders-a0953f1001e911f2abe577a1cc4d54f2";
  static inline const std::string kOtherId = "-b0953f1001e911f2abe577a1cc4d54f2";
  static inline const SampleFiles kOneSSTable = {{"nb-1-big-Data.db", ""}};
  static inline const SampleFiles kWithSchema = {
      {"nb-1-big-Data.db", ""}, {"schema.cql", "CREATE TABLE k.t (a int PRIMARY KEY);"}};
  base::sim::TestWorld world_;
};

TEST_F(SourceTablesTest, TakesLiveFilesOrOneSnapshot) {
  EXPECT_THAT(Found({.paths = {"/n1", kOrders}}),
              ElementsAre("backups.items /n1/backups/items", "shop.orders " + kOrders));
  EXPECT_THAT(Found({.paths = {"/n1"}, .snapshot = "new"}),
              ElementsAre("shop.orders " + kOrders + "/snapshots/new"));
  EXPECT_THAT(Found({.paths = {kOrders + "/snapshots"}}),
              ElementsAre(HasSubstr("--snapshot NAME")));
}

TEST_F(SourceTablesTest, TakesWhatIsNamedAndWarnsOfMixedSnapshots) {
  EXPECT_THAT(Found({.paths = {kOrders + "/snapshots/old", kOrders + "/backups/nb-1-big-Data.db"},
                     .into = TableName{"a", "b"}}),
              ElementsAre("a.b " + kOrders + "/backups", "a.b " + kOrders + "/snapshots/old"));
  EXPECT_THAT(Found({.paths = {kOrders + "/snapshots/old", kOrders}}),
              testing::Contains(HasSubstr("not of the same snapshot")));
}

TEST_F(SourceTablesTest, JoinsTheDisksOfANodeAndSkipsViews) {
  const std::string table = "/k/t" + kOtherId + "/snapshots/s";
  const std::string view = "/k/v-c0953f1001e911f2abe577a1cc4d54f2/snapshots/s";
  const SampleFiles manifest = {
      {"manifest.json", R"({"sstables": [{"toc_name": "nb-1-big-TOC.txt"}]})"}};
  PutFiles(world_, "/d1" + table, manifest);
  PutFiles(world_, "/d1" + view,
           {{"schema.cql", "CREATE MATERIALIZED VIEW k.v AS SELECT * FROM k.t;"}});
  for (const std::string& path : {table, view}) PutFiles(world_, "/d2" + path, kOneSSTable);
  EXPECT_THAT(Found({.paths = {"/d1", "/d2"}, .snapshot = "s"}), ElementsAre("k.t /d2" + table));
  PutFiles(world_, "/other" + table, manifest);
  EXPECT_THAT(Found({.paths = {"/d1", "/d2", "/other"}, .snapshot = "s"}),
              testing::Contains(HasSubstr("is missing")));
}

TEST(SchemaScriptTest, MendsWhatRealReleasesWrite) {
  const auto script = ParseSchemaScript(
      "CREATE TABLE k.t (\n k int PRIMARY KEY,\n n text MASKED WITH system.mask_inner(1, null),\n "
      "a int\n m map<int, int>\n);\n"
      "CREATE CUSTOM INDEX ON k.t (n) USING 'x' WITH OPTIONS { 'mode': 'CONTAINS' };");
  ASSERT_TRUE(script.ok()) << script.status();
  EXPECT_EQ(script->table.columns.size(), 4);
  EXPECT_THAT(script->ignored, ElementsAre(HasSubstr("the mask on line 3"), HasSubstr("an index")));
}

TEST_F(SourceTablesTest, ReportsMissingDataFiles) {
  PutFiles(world_, "/k/t",
           {{"nb-1-big-Data.db", ""},
            {"nb-1-big-TOC.txt", ""},
            {"nb-2-big-Statistics.db", ""},
            {"nb-2-big-TOC.txt", ""},
            {"nb-3-big-CompressionInfo.db", ""},
            {"manifest.json",
             R"({"files":["nb-1-big-Data.db","nb-4-big-Data.db",".index/nb-1-big-Data.db"]})"}});
  PutFiles(world_, "/k/u", {{"nb-5-big-TOC.txt", ""}, {"manifest.json", "{"}});
  EXPECT_THAT(
      Found({.paths = {"/k"}}),
      ElementsAre("k.t /k/t", HasSubstr("/k/t/nb-2-big-Data.db is missing"),
                  HasSubstr("/k/t/nb-3-big-Data.db is missing"),
                  HasSubstr("/k/t/nb-4-big-Data.db is missing, although manifest.json"),
                  HasSubstr("/k/u/manifest.json"), HasSubstr("/k/u/nb-5-big-Data.db is missing")));
  EXPECT_THAT(Found({.paths = {"/k/t/nb-1-big-Data.db"}}), ElementsAre("k.t /k/t"));
}

TEST_F(SourceTablesTest, SearchesDirectoriesThatOnlyResembleATable) {
  const std::string node = "/all/node" + kOtherId;
  for (const std::string& directory : {std::string("/all/stray"), std::string("/all/stray/a/t"),
                                       node + "/b/t", node + "/backups/t"})
    PutFiles(world_, directory, kOneSSTable);
  PutFiles(world_, "/all/system/copy", kWithSchema);
  EXPECT_THAT(Found({.paths = {"/all"}}),
              ElementsAre("a.t /all/stray/a/t", "all.stray /all/stray", "b.t " + node + "/b/t",
                          "backups.t " + node + "/backups/t", "k.t /all/system/copy"));
}

TEST_F(SourceTablesTest, ReportsOtherSubdirectoriesOfATable) {
  PutFiles(world_, kOrders + "/upload", kOneSSTable);
  PutFiles(world_, kOrders + "/snapshots/new/more", kOneSSTable);
  EXPECT_THAT(Found({.paths = {kOrders}, .into = TableName{"a", "b"}}),
              ElementsAre("a.b " + kOrders, HasSubstr("/upload seems to be inside")));
  EXPECT_THAT(Found({.paths = {kOrders}, .snapshot = "new"}),
              ElementsAre(testing::EndsWith("/new"), HasSubstr("/more seems to be inside")));
}

TEST_F(SourceTablesTest, LeavesOutADirectoryWithADamagedSchema) {
  for (const char* text : {"", "CREATE TABLE k.t (a int PRIMA",
                           "CREATE TABLE k.t (a int PRIMARY KEY, b int);"
                           "ALTER TABLE k.t DROP b USING TIMESTAMP 17"}) {
    PutFiles(world_, "/k/t", {{"nb-1-big-Data.db", ""}, {"schema.cql", text}});
    EXPECT_THAT(Found({.paths = {"/k"}}),
                ElementsAre(testing::ContainsRegex("/k/t/schema.cql.*Repair or remove")));
  }
}

TEST_F(SourceTablesTest, NeverTakesSnapshotsOrBackupsUnasked) {
  PutFiles(world_, "/k/t/backups", kOneSSTable);
  PutFiles(world_, "/k/t/snapshots/old", kWithSchema);
  EXPECT_THAT(Found({.paths = {"/k"}}), ElementsAre(HasSubstr("/k/t/backups seems to hold"),
                                                    HasSubstr("/old seems to hold a snapshot")));
  EXPECT_THAT(Found({.paths = {"/k"}, .snapshot = "old"}), ElementsAre("k.t /k/t/snapshots/old"));
  EXPECT_THAT(Found({.paths = {"/k/t/backups"}}), ElementsAre("k.t /k/t/backups"));
}

TEST_F(SourceTablesTest, MergesIncarnationsOfATableOnlyOnRequest) {
  PutFiles(world_, "/n1/shop/orders" + kOtherId, kOneSSTable);
  EXPECT_THAT(Found({.paths = {"/n1/shop"}}), ElementsAre(HasSubstr("has different ids")));
  EXPECT_THAT(Found({.paths = {"/n1/shop"}, .into = TableName{"a", "b"}}),
              ElementsAre("a.b " + kOrders, "a.b /n1/shop/orders" + kOtherId));

  PutFiles(world_, "/copy", ReadSample("nb/orders"));
  EXPECT_THAT(Found({.paths = {"/copy", kOrders}}), testing::Each(testing::StartsWith("shop.")));
  EXPECT_THAT(Found({.paths = {"/copy", "/n1/shop/orders" + kOtherId}}),
              ElementsAre(HasSubstr("has different ids")));
}

TEST_F(SourceTablesTest, FindsAnEmptyTableByItsSchema) {
  PutFiles(world_, "/empty", {{"schema.cql", "CREATE TABLE k.t (a int PRIMARY KEY)"}});
  const SourceTables found = world_.Run(FindSourceTables(world_.files(), {.paths = {"/empty"}}));
  EXPECT_TRUE(found.left_out.empty());
  EXPECT_EQ(found.tables.at({"k", "t"}).scripts.size(), 1);
}

TEST_F(SourceTablesTest, TakesATypeThatTheSchemaLacksFromTheNewestFile) {
  SampleFiles files = ReadSample("nb/orders");
  std::string& schema = files.at("schema.cql");
  schema.erase(0, schema.find("CREATE TABLE"));
  PutFiles(world_, "/orders", files);
  const SourceTables found = world_.Run(FindSourceTables(world_.files(), {.paths = {"/orders"}}));
  const SchemaScript& script = found.tables.at({"shop", "orders"}).scripts.at(0);
  ASSERT_EQ(script.types.size(), 1);
  EXPECT_THAT(cql::ToCql(script.types[0]), HasSubstr("street text, zip int, city text"));
}

// The simulated file system has no symbolic links.
class ImportLinksTest : public testing::Test {
 protected:
  ImportLinksTest() {
    EXPECT_NE(mkdtemp(root_.data()), nullptr);
    std::filesystem::create_directories(root_ + "/data/k");
    std::filesystem::create_directories(root_ + "/disk");
    std::ofstream(root_ + "/disk/nb-1-big-Data.db") << "rows";
    std::filesystem::create_symlink(root_ + "/disk", root_ + "/data/k/t");
  }
  ~ImportLinksTest() override { std::filesystem::remove_all(root_); }

  SourceTables Find() {
    return base::BlockOn(executor_->shard(0),
                         FindSourceTables(files_, {.paths = {root_ + "/data"}}));
  }

  std::string root_ = testing::TempDir() + "import-links-XXXXXX";
  base::RealClock clock_;
  const std::unique_ptr<base::RealExecutor> executor_ =
      base::RealExecutor::Start({.shards = 1, .background = 1}, clock_);
  base::RealFileSystem files_{*executor_};
};

TEST_F(ImportLinksTest, TheSearchFollowsLinksAndReportsBrokenOnesAndCycles) {
  std::filesystem::create_symlink(root_ + "/unmounted", root_ + "/data/k/u");
  const SourceTables found = Find();
  EXPECT_THAT(found.tables.at({"k", "t"}).data_files,
              ElementsAre(root_ + "/data/k/t/nb-1-big-Data.db"));
  EXPECT_THAT(found.left_out.at(0).ToString(), HasSubstr("/k/u is a broken symbolic link"));

  for (const char* name : {"/data/k/x", "/data/k/y", "/data/k/z"})
    std::filesystem::create_symlink(".", root_ + name);
  const SourceTables cyclic = Find();
  EXPECT_TRUE(cyclic.tables.empty());
  EXPECT_THAT(cyclic.left_out.back().ToString(), HasSubstr("cycle of symbolic links"));
}

TEST_F(ImportLinksTest, AWorkDirectoryMustNotBeALink) {
  const auto lock =
      base::BlockOn(executor_->shard(0), LockWorkDirectory(files_, root_ + "/data/k/t"));
  EXPECT_THAT(lock.status().ToString(), HasSubstr("is a symbolic link"));
}

TEST(SchemaScript, RunsOnlyDefinitionsAndLeavesOutRefusedOptions) {
  const auto script = ParseSchemaScript(
      "CREATE TABLE k.t (a int PRIMARY KEY) WITH ID = a0953f10-01e9-11f2-abe5-77a1cc4d54f2 AND "
      "no_such_option = 1 AND comment = 'c'; DROP KEYSPACE k; ALTER TABLE other.t ADD b int");
  ASSERT_TRUE(script.ok());
  const SchemaScript adapted = AdaptedScript(*script, {"x", "y"});
  ASSERT_EQ(adapted.table.options.size(), 1);
  EXPECT_EQ(adapted.table.options[0].name, "comment");
  EXPECT_EQ(cql::ToCql(adapted.alterations.at(0).table), "x.y");
  EXPECT_THAT(adapted.ignored, ElementsAre(testing::_, HasSubstr("no_such_option")));
  EXPECT_FALSE(ParseSchemaScript("DROP TABLE k.t").ok());
}

}  // namespace
}  // namespace tholos::migrate
