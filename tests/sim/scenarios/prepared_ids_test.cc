// When the id of a prepared statement changes, and when it must not.
#include "cluster/metadata_log.h"
#include "cql/prepared_cache.h"
#include "data/schema/type_history.h"
#include "tests/sim/scenarios/healing_story.h"

namespace tholos::sim {
namespace {

constexpr char kInsertWeight[] = "INSERT INTO t.r (k, w) VALUES (?, ?)";

class PreparedIdsTest : public testing::Test, public HealingStory {
 protected:
  void SetUp() override { ASSERT_TRUE(Start()); }
  void Do(const std::string& statement) {
    ASSERT_EQ(HealingStory::Run(0, statement), absl::OkStatus());
  }
  void Recreate(const std::string& type) {
    Do("DROP TABLE IF EXISTS t.r");
    Do("CREATE TABLE t.r (k int PRIMARY KEY, other text, w " + type + ")");
  }
  std::string IdOf(const std::string& statement, int n = 0) {
    const auto info = On(n, cluster().node(n)->queries().Prepare(statement, {}));
    EXPECT_TRUE(info.ok()) << statement << ": " << info.status();
    return info.ok() ? info->id : "";
  }
  // Earlier releases give every statement this id.
  bool HasFirstId(const std::string& statement) {
    return IdOf(statement) == cql::MakePreparedId("", statement);
  }
};

TEST_F(PreparedIdsTest, TheIdFollowsTheTypeOfABoundColumn) {
  Recreate("int");
  Recreate("int");
  EXPECT_TRUE(HasFirstId(kInsertWeight));
  Recreate("float");
  EXPECT_FALSE(HasFirstId(kInsertWeight));
  const std::string of_float = IdOf(kInsertWeight);
  Recreate("float");
  Do("TRUNCATE t.r");
  Do("ALTER TABLE t.r ADD more int");
  EXPECT_EQ(IdOf(kInsertWeight), of_float);
  Recreate("date");
  EXPECT_NE(IdOf(kInsertWeight), of_float);
  Recreate("int");
  EXPECT_TRUE(HasFirstId(kInsertWeight));
}

TEST_F(PreparedIdsTest, OnlyStatementsThatBindTheColumnChange) {
  Do("CREATE TABLE t.first (k int PRIMARY KEY)");
  Recreate("list<int>");
  Recreate("list<float>");
  for (const char* binds :
       {"UPDATE t.r SET w = :other WHERE k = 1", "UPDATE t.r SET w = w + [?] WHERE k = 1",
        "UPDATE t.r SET w[0] = ? WHERE k = 1", "DELETE FROM t.r WHERE k = 1 IF w = ?",
        "SELECT k FROM t.r WHERE w CONTAINS ? ALLOW FILTERING",
        ("BEGIN BATCH INSERT INTO t.first (k) VALUES (?); UPDATE t.r SET w = ? WHERE k = 1; "
         "APPLY BATCH"),
        ("BEGIN TRANSACTION LET a = (SELECT * FROM t.first WHERE k = 1); LET b = (SELECT * FROM "
         "t.r WHERE k = 1); "
         "IF b.w = ? THEN INSERT INTO t.first (k) VALUES (1); END IF COMMIT TRANSACTION")})
    EXPECT_FALSE(HasFirstId(binds)) << binds;
  for (const char* spared :
       {"SELECT w FROM t.r WHERE k = ? LIMIT ?",
        "UPDATE t.r USING TTL ? SET w = [1], other = :w WHERE k = ?", "INSERT INTO t.r JSON ?"})
    EXPECT_TRUE(HasFirstId(spared)) << spared;
}

TEST_F(PreparedIdsTest, AUserTypeMayGrowButNotSwapItsFields) {
  Do("CREATE TYPE t.point (a int, y int)");
  Recreate("frozen<point>");
  Do("ALTER TYPE t.point ADD z int");
  Do("ALTER TYPE t.point RENAME a TO x");
  Recreate("frozen<point>");
  EXPECT_TRUE(HasFirstId(kInsertWeight));
  Do("DROP TABLE t.r");
  Do("DROP TYPE t.point");
  Do("CREATE TYPE t.point (y int, x int, z int)");
  Recreate("frozen<point>");
  EXPECT_FALSE(HasFirstId(kInsertWeight));
}

TEST_F(PreparedIdsTest, ANodeThatCatchesUpFromASnapshotKnowsTheTypesOfADroppedKeyspace) {
  Recreate("int");
  Kill(2);
  Do("DROP KEYSPACE t");
  Do("CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}");
  Recreate("float");
  for (int i = 0; i < 120; ++i) Do(base::StrCat("ALTER TABLE t.r WITH comment = '", i, "'"));
  ASSERT_TRUE(Boot(2));
  simulation().RunFor(absl::Seconds(5));
  EXPECT_FALSE(HasFirstId(kInsertWeight));
  EXPECT_EQ(IdOf(kInsertWeight, 2), IdOf(kInsertWeight));
}

TEST_F(PreparedIdsTest, NoHistoryIsKeptWhileANodeRunsAnEarlierRelease) {
  Recreate("int");
  cluster::Metadata now = *cluster().node(0)->metadata().metadata();
  const cluster::ChangeSchema drop{now.schema->WithoutTable("t", "r", 1)->ChangesSince(*now.schema),
                                   now.schema_epoch};
  EXPECT_NE(cluster::Apply(now, now.epoch + 1, drop).next->type_history, nullptr);
  now.members.begin()->second.format_level = 12;
  EXPECT_EQ(cluster::Apply(now, now.epoch + 1, drop).next->type_history, nullptr);
}

TEST_F(PreparedIdsTest, OnlyTheOldestDroppedTablesAreForgotten) {
  Recreate("int");
  Recreate("float");
  std::string columns;
  for (int i = 1; i < 1000; ++i) base::StrAppend(&columns, ", c", i, " int");
  for (int i = 0; i < 12; ++i) {
    Do(base::StrCat("CREATE TABLE t.day", i, " (k int PRIMARY KEY", columns, ")"));
    Do(base::StrCat("DROP TABLE t.day", i));
  }
  const auto history = cluster().node(0)->metadata().metadata()->type_history;
  EXPECT_FALSE(history->Has({"t", "day1"}));
  EXPECT_TRUE(history->Has({"t", "day2"}));
  EXPECT_FALSE(HasFirstId(kInsertWeight));
}

}  // namespace
}  // namespace tholos::sim
