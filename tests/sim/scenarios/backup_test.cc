// Backups and restores of whole clusters.
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "backup/repository.h"
#include "data/schema/staging.h"
#include "gmock/gmock.h"
#include "tests/sim/scenarios/backup_story.h"

namespace tholos::sim {
namespace {

using ::testing::HasSubstr;
using Level = BackupStory::Level;
using Mode = backup::RestoreRequest::Mode;

std::vector<std::string> KeysBelow(const backup::MemoryStores& stores, const std::string& prefix) {
  std::vector<std::string> keys;
  for (const auto& [key, bytes] : stores.objects)
    if (key.starts_with(prefix)) keys.push_back(key);
  return keys;
}

bool HasStagingTable(BackupStory& story, int n = 0) {
  return std::ranges::any_of(story.cluster().node(n)->cluster()->schema().tables(),
                             [](const auto& table) { return data::IsStagingName(table->name); });
}

TEST(BackupTest, ComesBackInAClusterOfAnySizeAndDatacenter) {
  backup::MemoryStores stores(1);
  {
    BackupStory story(stores, 4);
    story.CreateRows(3);
    story.Insert(0, 300);
    story.Run("DELETE FROM t.rows WHERE k IN (1, 2)");
    ExpectOk(story.BackUp());
  }
  for (const int nodes : {1, 5}) {
    BackupStory story(stores, nodes, 10 + nodes, "elsewhere");
    const BackupStory::Outcome plan = story.RestoreTables({.plan_only = true});
    EXPECT_THAT(plan.lines, HasSubstr(nodes == 1 ? "elsewhere: 1}" : "elsewhere: 3}"));
    EXPECT_THAT(plan.lines, HasSubstr("t.rows is created from t.rows in backup "));
    EXPECT_FALSE(story.Query("SELECT * FROM t.rows").ok());
    ExpectOk(story.RestoreTables({}));
    EXPECT_EQ(story.Totals(), "298,298");
    size_t copies = 0;
    for (const int n : story.cluster().InUse()) {
      const data::TableId table =
          story.cluster().node(n)->cluster()->schema().FindTable("t", "rows")->id;
      copies +=
          story.On(n, [&](node::Node& node) { return node.engine().Stats(table); })->partitions;
    }
    EXPECT_NEAR(copies, 300 * std::min(nodes, 3), 15) << "a node has only its own rows";
  }
}

TEST(BackupTest, HasEveryAcknowledgedWriteWithANodeDownAndWaitsForAQuorum) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3);
  story.CreateRows(3);
  story.Kill(1);
  story.Insert(0, 20);
  story.cluster().network().Cut("n0", "n1");
  story.cluster().network().Cut("n1", "n0");
  story.cluster().Boot(1);
  story.Pass(absl::Seconds(10));
  const BackupStory::Outcome without_one = story.BackUp();
  ExpectOk(without_one);
  EXPECT_THAT(without_one.lines, HasSubstr("10.0.0.2:7000 is down"));

  story.Kill(1);
  story.Kill(2);
  EXPECT_THAT(story.BackUp().status.ToString(), HasSubstr("too few replicas of t.rows"));
  EXPECT_EQ(KeysBelow(stores, "backups/").size(), 1);
  const BackupStory::Outcome partial = story.BackUp({.partial = true});
  EXPECT_THAT(partial.lines, HasSubstr("the backup is partial"));

  BackupStory other(stores, 2, 7);
  EXPECT_THAT(other.RestoreTables({.id = partial.backup_id}).status.ToString(),
              HasSubstr("is partial"));
  EXPECT_THAT(other.RestoreTables({}).lines, HasSubstr(without_one.backup_id));
  EXPECT_EQ(other.Totals(), "20,20");
}

TEST(BackupTest, ReplacesInOneStepAndRepairDoesNotUndoIt) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3, /*seed=*/6);  // This seed has scheduled repair.
  story.CreateRows(3);
  story.Insert(0, 200);
  ExpectOk(story.BackUp());
  story.Insert(100, 200, 2);
  const auto job = story.BeginRestore(story.NewId(), {.names = {"t.rows"}});
  std::set<std::string> seen;
  for (int n = 0; !(*job)->done.is_set(); ++n) {
    const std::string totals =
        story.Rows("SELECT count(*), sum(v) FROM t.rows", Level::kQuorum, n % 3);
    if (absl::ascii_isdigit(totals[0])) seen.insert(totals);
  }
  ExpectOk(story.Finish(job));
  story.Pass(absl::Minutes(2));
  seen.insert(story.Totals());
  EXPECT_THAT(seen, ::testing::ElementsAre("200,200", "300,500"));
}

TEST(BackupTest, MergeKeepsNewerWritesAndRefusesOtherColumns) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3);
  story.CreateRows(2);
  story.Insert(0, 10);
  ExpectOk(story.BackUp());
  story.Run("TRUNCATE t.rows");
  story.Insert(8, 4, 100);
  story.Run("DELETE FROM t.rows WHERE k = 0");
  ExpectOk(story.RestoreTables({.names = {"t"}, .mode = Mode::kMerge}));
  EXPECT_EQ(story.Totals(), "11,407");
  story.Run("CREATE TABLE t.other (k int PRIMARY KEY, a text, v int)");
  EXPECT_THAT(story.RestoreTables({.names = {"t.rows"}, .as = "t.other", .mode = Mode::kMerge})
                  .status.ToString(),
              HasSubstr("column v is missing, or was added in another order"));
}

TEST(BackupTest, CountersTtlsIndexesTypesAndDroppedColumnsComeOutRightUnderAnotherName) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3);
  story.CreateRows(3);
  for (const char* statement :
       {"CREATE TYPE t.point (x int)", "CREATE TYPE t.unused (x int)",
        "CREATE TABLE t.hits (k int PRIMARY KEY, n counter)",
        "UPDATE t.hits SET n = n + 5 WHERE k = 1", "ALTER TABLE t.rows ADD gone text",
        "ALTER TABLE t.rows ADD at list<frozen<point>>", "CREATE INDEX by_v ON t.rows (v)",
        "INSERT INTO t.rows (k, v, gone, at) VALUES (1, 7, 'x', [{x: 3}])",
        "INSERT INTO t.rows (k, v) VALUES (2, 7) USING TTL 100", "ALTER TABLE t.rows DROP gone"}) {
    story.Run(statement);
  }
  ExpectOk(story.BackUp());
  story.Run("UPDATE t.hits SET n = n + 100 WHERE k = 1");
  ExpectOk(story.RestoreTables({.names = {"t"}, .as = "u"}));
  ExpectOk(story.RestoreTables({.names = {"t.rows"}, .as = "t.copy"}));
  ExpectOk(story.RestoreTables({.names = {"t.hits"}}));
  story.Run("ALTER TABLE u.rows ADD gone text");
  EXPECT_EQ(story.Rows("SELECT k, gone, at FROM u.rows WHERE v = 7"),
            "1,null,[{x: 3}] 2,null,null");
  EXPECT_EQ(story.Rows("SELECT type_name FROM system_schema.types WHERE keyspace_name = 'u'"),
            "point unused");
  EXPECT_EQ(story.Rows("SELECT index_name FROM system_schema.indexes WHERE keyspace_name = 't'"),
            "by_v copy_by_v");
  EXPECT_EQ(story.Rows("SELECT gc_grace_seconds, comment FROM system_schema.tables WHERE "
                       "keyspace_name = 't' AND table_name = 'copy'"),
            "864000,");
  story.Run("UPDATE t.hits SET n = n + 1 WHERE k = 1");
  EXPECT_EQ(story.Rows("SELECT n FROM t.hits"), "6");
  story.Pass(absl::Seconds(100));
  EXPECT_EQ(story.Rows("SELECT k FROM t.copy WHERE v = 7"), "1");
  story.cluster().PowerLoss(0);
  story.Boot(0);
  EXPECT_EQ(story.Totals("u.rows"), "1,7");
}

TEST(BackupTest, RolesComeBackOnlyWhenAskedFor) {
  backup::MemoryStores stores(1);
  {
    BackupStory story(stores, 1);
    story.CreateRows(1);
    story.Run("CREATE ROLE shop WITH LOGIN = true");
    ExpectOk(story.BackUp());
  }
  BackupStory story(stores, 3, 7);
  story.Run("CREATE ROLE own");
  ExpectOk(story.RestoreTables({}));
  EXPECT_EQ(story.Rows("SELECT role FROM system_auth.roles"), "own");
  ExpectOk(story.RestoreTables({.names = {"system_auth"}, .roles = true}));
  EXPECT_EQ(story.Rows("SELECT role FROM system_auth.roles"), "own shop");
}

TEST(BackupTest, ADamagedOrMissingObjectIsNamedAndNothingIsHalfRestored) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3);
  story.CreateRows(1);
  story.Run("CREATE TABLE t.first (k int PRIMARY KEY, v int)");
  story.Run("INSERT INTO t.first (k, v) VALUES (1, 1)");
  story.Insert(0, 100);
  ExpectOk(story.BackUp());
  story.Run("TRUNCATE t.first");
  story.Insert(100, 1);
  const std::string key =
      std::ranges::max(KeysBelow(stores, "data/"), {},
                       [&](const std::string& each) { return stores.objects[each].size(); });
  for (const bool missing : {false, true}) {
    missing ? void(stores.objects.erase(key)) : void(stores.objects[key][20] ^= 1);
    const auto store = stores.Open();
    const auto verified =
        story.On(0, [&](node::Node&) { return backup::VerifyBackups(*store, {}); });
    EXPECT_THAT(verified->problems, ::testing::ElementsAre(HasSubstr(key)));
    EXPECT_THAT(story.RestoreTables({}).status.ToString(), HasSubstr(key));
    EXPECT_THAT(story.RestoreTables({.names = {"t"}, .as = "u"}).lines,
                HasSubstr("No table was created or replaced"));
    EXPECT_EQ(story.Totals("t.first"), "0,0");
    EXPECT_EQ(story.Totals(), "101,101");
    EXPECT_FALSE(HasStagingTable(story));
    EXPECT_EQ(story.cluster().node(0)->cluster()->schema().FindKeyspace("u"), nullptr);
  }
  EXPECT_THAT(story.RestoreTables({.partial = true}).lines, HasSubstr("is PARTIAL"));
  EXPECT_EQ(story.Totals("t.first"), "1,1");
}

TEST(BackupTest, OtherReplicasCoverADamagedFileUntilAQuorumIsLost) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3);
  story.CreateRows(3);
  story.Insert(0, 20);
  ExpectOk(story.BackUp());
  const std::vector<std::string> keys = KeysBelow(stores, "data/");
  stores.objects[keys.front()][20] ^= 1;
  EXPECT_THAT(story.RestoreTables({}).lines,
              ::testing::AllOf(HasSubstr(keys.front()), HasSubstr("is complete")));
  EXPECT_EQ(story.Totals(), "20,20");
  for (size_t i = 1; i < keys.size(); ++i) stores.objects.erase(keys[i - 1]);
  EXPECT_THAT(story.RestoreTables({}).status.ToString(), HasSubstr("is missing"));
}

TEST(BackupTest, ADamagedFileTakesOnlyTheOldFilesOfItsReplicaWithIt) {
  for (const bool old : {false, true}) {
    backup::MemoryStores stores(1);
    BackupStory story(stores, 3);
    story.CreateRows(3);
    story.Insert(0, 20);
    ExpectOk(story.BackUp());
    const std::string first = KeysBelow(stores, "data/").front();
    story.Insert(20, 20);
    if (old) story.Run("ALTER TABLE t.rows WITH gc_grace_seconds = 0");
    ExpectOk(story.BackUp());
    stores.objects.erase(first);
    EXPECT_EQ(absl::StrContains(story.RestoreTables({}).lines, "left out too"), old);
    EXPECT_EQ(story.Totals(), "40,40");
  }
}

TEST(BackupTest, OnlyTheDroppedTablesOfAnExpiredBackupStay) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 1);
  story.CreateRows(1);
  story.Insert(0, 5);
  story.Run(
      "CREATE KEYSPACE other WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
      "1}");
  story.Run("CREATE TABLE other.data (k int PRIMARY KEY)");
  ExpectOk(story.SetSchedule(absl::Minutes(1), absl::Minutes(1), absl::ZeroDuration()));
  story.Pass(absl::Seconds(90));
  story.Run("DROP KEYSPACE t");
  story.Pass(absl::Minutes(6));
  const auto store = stores.Open();
  const auto listing = story.On(0, [&](node::Node&) { return backup::ListBackups(*store); });
  EXPECT_THAT(listing->backups.at(0).manifest.names, ::testing::ElementsAre("t"));
  EXPECT_EQ(listing->backups.at(0).tables, 1);
  EXPECT_TRUE(listing->backups.at(1).manifest.whole());
  ExpectOk(story.RestoreTables({.names = {"t"}}));
  EXPECT_EQ(story.Totals(), "5,5");
}

TEST(BackupTest, DroppedRolesComeBackAndNoneIsRemoved) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3);
  story.CreateRows(3);
  for (const char* statement :
       {"CREATE ROLE team", "CREATE ROLE ada", "GRANT team TO ada",
        "GRANT SELECT ON t.rows TO team", "CREATE ROLE gone", "DROP ROLE gone"})
    story.Run(statement);
  ExpectOk(story.BackUp());
  story.Run("DROP ROLE team");
  story.Run("ALTER ROLE ada WITH LOGIN = true");
  EXPECT_THAT(story.RestoreTables({.roles = true}).lines, HasSubstr("Role team is back"));
  EXPECT_EQ(story.Rows("SELECT role, member_of FROM system_auth.roles"), "ada,{'team'} team,null");
  EXPECT_EQ(story.Rows("SELECT resource FROM system_auth.role_permissions WHERE role = 'team'"),
            "data/t/rows");
  EXPECT_FALSE(HasStagingTable(story));

  auto later = stores.objects;
  ExpectOk(story.BackUp());
  later.swap(stores.objects);
  BackupStory other(stores, 1, 7);
  other.Pass(absl::Minutes(1));
  other.Run("CREATE ROLE own");
  other.Run("CREATE ROLE gone");
  ExpectOk(other.RestoreTables({.roles = true}));
  EXPECT_EQ(other.Rows("SELECT role FROM system_auth.roles", Level::kOne), "ada gone own team");
  stores.objects.merge(later);
  EXPECT_THAT(other.RestoreTables({.roles = true}).lines, HasSubstr("Role ada gets the can_login"));
}

TEST(BackupTest, AValueNeverMovesToAnotherFieldOfItsType) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 1);
  story.CreateRows(1);
  story.Run("CREATE TYPE t.account (payee text, payer text)");
  story.Run("ALTER TABLE t.rows ADD a list<frozen<account>>");
  ExpectOk(story.BackUp());
  story.Run("ALTER TYPE t.account RENAME payee TO receiver");
  EXPECT_THAT(story.RestoreTables({}).lines, HasSubstr("taken to have been renamed"));
  story.Run("ALTER TYPE t.account RENAME payer TO payee");
  EXPECT_THAT(story.RestoreTables({}).status.ToString(), HasSubstr("the data has (payee, payer)"));
  EXPECT_THAT(story.RestoreTables({.mode = Mode::kMerge}).status.ToString(),
              HasSubstr("another type"));
}

TEST(BackupTest, EndsBesideTruncatesAndRestoresLongNames) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3);
  story.CreateRows(3);
  const std::string stem = "t." + std::string(210, 'x');
  for (int i = 0; i < 20; ++i)
    story.Run(base::StrCat("CREATE TABLE ", stem, i, " (k int PRIMARY KEY, v int)"));
  story.Run("INSERT INTO " + stem + "7 (k, v) VALUES (1, 5)");
  const auto job = story.BeginBackup(story.NewId());
  for (int i = 0; i < 200 && !(*job)->done.is_set(); ++i) {
    story.Pass(absl::Milliseconds(50));
    story.Run("TRUNCATE t.rows");
  }
  ASSERT_TRUE((*job)->done.is_set());
  ExpectOk(story.RestoreTables({}));
  EXPECT_EQ(story.Totals(stem + "7"), "1,5");
}

TEST(BackupTest, FilesAreSentOnceUnlessTheBackupIsFull) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3);
  story.CreateRows(3);
  story.Insert(0, 50);
  ExpectOk(story.BackUp());
  const std::vector<std::string> first = KeysBelow(stores, "data/");
  EXPECT_THAT(story.BackUp().lines, HasSubstr("of which 0 bytes were sent"));
  EXPECT_EQ(KeysBelow(stores, "data/"), first);
  for (const std::string& key : first) stores.objects[key][20] ^= 1;
  ExpectOk(story.BackUp({.full = true}));
  EXPECT_THAT(story.BackUp().lines, HasSubstr("of which 0 bytes were sent"));
  ExpectOk(story.RestoreTables({}));
  EXPECT_THAT(KeysBelow(stores, "pending/"), ::testing::IsEmpty());
}

TEST(BackupTest, ARestoreGoesOnAfterItsNodeRestartsAndIsNeverDoneTwice) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3);
  story.CreateRows(3);
  story.Insert(0, 1500);
  ExpectOk(story.BackUp());
  story.Run("TRUNCATE t.rows");
  const base::Uuid id = story.NewId();
  {
    const auto job = story.BeginRestore(id, {});
    story.Await([&] { return (*job)->done_bytes > 0; });
    stores.down = true;
    story.Pass(absl::Seconds(10));
    EXPECT_FALSE((*job)->done.is_set());
    story.cluster().PowerLoss(0);
  }
  story.Boot(0);
  stores.down = false;
  ExpectOk(story.BackUp());  // of the empty table; the job keeps to the backup that it began with
  EXPECT_TRUE(HasStagingTable(story));
  EXPECT_EQ(story.Totals(), "0,0");
  EXPECT_EQ(story.Rows("SELECT table_name FROM system_schema.tables WHERE keyspace_name = 't'"),
            "rows");
  const auto again = story.BeginRestore(id, {});
  story.cluster().Join(3);
  ExpectOk(story.Finish(again));
  story.AwaitRest();
  story.Insert(2000, 1);
  story.Pass(absl::Seconds(1));  // The last replica gets the row.
  ExpectOk(story.Finish(story.BeginRestore(id, {}, 1)));
  EXPECT_EQ(story.Totals(), "1501,1501");
}

TEST(BackupTest, TheScheduleSurvivesItsNodeAndPrunes) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3);
  story.CreateRows(3);
  story.Insert(0, 5);
  const std::string by_hand = story.BackUp().backup_id;
  ExpectOk(story.SetSchedule(absl::Minutes(1), absl::Seconds(150), absl::ZeroDuration()));
  for (int n = 0; n < 3; ++n) {
    story.Kill(n);
    story.Pass(absl::Seconds(70));
    const auto last =
        story.cluster().Counter((n + 1) % 3, "tholos_backup_last_success_timestamp_seconds");
    EXPECT_LT(story.Now() / 1'000'000 - static_cast<int64_t>(last), 70);
    story.Boot(n);
  }
  const std::vector<std::string> kept = KeysBelow(stores, "backups/");
  EXPECT_THAT(kept, ::testing::SizeIs(5));
  EXPECT_THAT(kept, ::testing::Contains("backups/" + by_hand));
}

TEST(BackupTest, ANewClusterOfTheSameNameDoesNotPruneTheOldOnesBackups) {
  backup::MemoryStores stores(1);
  const auto run_for_minutes = [&stores](uint64_t seed, int minutes) {
    BackupStory story(stores, 1, seed);
    ExpectOk(story.SetSchedule(absl::Minutes(1), absl::Minutes(1), absl::ZeroDuration()));
    story.Pass(absl::Minutes(minutes));
    return KeysBelow(stores, "backups/");
  };
  const std::vector<std::string> old = run_for_minutes(1, 1);
  ASSERT_THAT(old, ::testing::Not(::testing::IsEmpty()));
  EXPECT_THAT(run_for_minutes(2, 5), ::testing::IsSupersetOf(old));
}

TEST(BackupTest, ARestoreGuessesNeitherTheClusterNorThatAnotherTableMayGo) {
  backup::MemoryStores stores(1);
  std::optional<BackupStory> story(std::in_place, stores, 1);
  story->CreateRows(1);
  story->Insert(0, 5);
  const std::string lost = story->BackUp().backup_id;
  story.emplace(stores, 1, /*seed=*/7);
  story->CreateRows(1);
  ExpectOk(story->BackUp());
  EXPECT_THAT(story->RestoreTables({}).status.ToString(), ::testing::HasSubstr("--backup " + lost));
  story->Run("CREATE TABLE t.other (k int PRIMARY KEY)");
  EXPECT_THAT(
      story->RestoreTables({.id = lost, .names = {"t.rows"}, .as = "t.other"}).status.ToString(),
      ::testing::HasSubstr("t.other exists"));
  ExpectOk(story->RestoreTables({.id = lost}));
  EXPECT_EQ(story->Totals(), "5,5");
}

}  // namespace
}  // namespace tholos::sim
