#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "migrate/source_tables.h"
#include "migrate/testing/samples.h"

namespace tholos::migrate {
namespace {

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
  base::sim::TestWorld world_;
};

TEST_F(SourceTablesTest, TakesLiveFilesOrOneSnapshot) {
  EXPECT_THAT(Found({.paths = {"/n1", kOrders}}),
              testing::ElementsAre("backups.items /n1/backups/items", "shop.orders " + kOrders));
  EXPECT_THAT(Found({.paths = {"/n1"}, .snapshot = "new"}),
              testing::ElementsAre("shop.orders " + kOrders + "/snapshots/new"));
  EXPECT_THAT(Found({.paths = {kOrders + "/snapshots"}}),
              testing::ElementsAre(testing::HasSubstr("--snapshot NAME")));
}

TEST_F(SourceTablesTest, TakesWhatIsNamedAndWarnsOfMixedSnapshots) {
  EXPECT_THAT(
      Found({.paths = {kOrders + "/snapshots/old", kOrders + "/backups/nb-1-big-Data.db"},
             .into = TableName{"a", "b"}}),
      testing::ElementsAre("a.b " + kOrders + "/backups", "a.b " + kOrders + "/snapshots/old"));
  EXPECT_THAT(Found({.paths = {kOrders + "/snapshots/old", kOrders}}),
              testing::Contains(testing::HasSubstr("not of the same snapshot")));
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
  EXPECT_THAT(cql::ToCql(script.types[0]), testing::HasSubstr("street text, zip int, city text"));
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
  EXPECT_THAT(adapted.ignored,
              testing::ElementsAre(testing::_, testing::HasSubstr("no_such_option")));
  EXPECT_FALSE(ParseSchemaScript("DROP TABLE k.t").ok());
}

}  // namespace
}  // namespace tholos::migrate
