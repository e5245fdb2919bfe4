// Transactions over several partitions that meet a dead coordinator, a TRUNCATE, a DROP or a restore.

#include "backup/open_transactions.h"
#include "backup/reach.h"
#include "gmock/gmock.h"
#include "repair/service.h"
#include "tests/sim/scenarios/backup_story.h"

namespace tholos::sim {
namespace {

// Six nodes, and one row in each of four tables of two keyspaces.
class InterruptedTransaction : public ::testing::Test {
 protected:
  void Start(uint64_t seed = 3) {
    story.emplace(stores, 6, seed);
    CreateTables();
  }
  void CreateTables() {
    for (const std::string& table : tables) {
      story->Run("CREATE KEYSPACE IF NOT EXISTS " + table.substr(0, 1) +
                 " WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3}");
      story->Run("CREATE TABLE IF NOT EXISTS " + table + " (k int PRIMARY KEY, v int)");
    }
    story->Run(ToAll("v = 0"));
    story->Pass(absl::Seconds(1));
  }
  std::string ToAll(const std::string& assignment) {
    std::string text = "BEGIN TRANSACTION ";
    for (size_t i = 0; i < tables.size(); ++i)
      base::StrAppend(&text, "UPDATE ", tables[i], " SET ", assignment, " WHERE k = ", i, "; ");
    return text + "COMMIT TRANSACTION";
  }
  // The coordinator dies when it has sent so many requests that match `counts`.
  void Interrupt(int requests, const std::function<bool(rpc::Verb)>& counts) {
    SimCluster& cluster = story->cluster();
    cluster.network().SetFilter([&](const rpc::SimNetwork::Sent& sent) {
      if (sent.from != cluster.name(kCoordinator) || sent.answer || !counts(sent.verb))
        return absl::ZeroDuration();
      return requests-- > 0 ? absl::ZeroDuration() : absl::InfiniteDuration();
    });
    cluster.Query(kCoordinator, ToAll("v += 1"), {}, absl::Seconds(10), [](const auto&) {});
    story->Pass(absl::Milliseconds(200));
    cluster.Kill(kCoordinator);
    cluster.network().SetFilter(nullptr);
  }
  void ApplyHalf() {
    Interrupt(5, [](rpc::Verb verb) { return verb == rpc::Verb::kWrite; });
    story->cluster().Boot(kCoordinator);
    story->Await([this] { return story->cluster().AllUp(); });
    ASSERT_EQ(Values().size(), 2);
  }
  // The different values of the tables whose names do not begin with `except`.
  std::set<std::string> Values(BackupStory::Level level = BackupStory::Level::kQuorum,
                               const std::string& except = "-") {
    std::set<std::string> values;
    for (size_t i = tables.size(); i-- > 0;)
      if (!tables[i].starts_with(except))
        values.insert(
            story->Rows(base::StrCat("SELECT v FROM ", tables[i], " WHERE k = ", i), level));
    return values;
  }
  void ShipLogs() {
    ExpectOk(story->SetSchedule(absl::Hours(24), absl::Hours(48), absl::Seconds(5)));
    story->Pass(absl::Seconds(15));
  }
  std::set<std::string> ValuesAt(int64_t micros) {
    ExpectOk(story->RestoreTables(
        {.at_micros = micros, .names = {"s", "t"}, .mode = BackupStory::Restore::Mode::kReplace}));
    return Values();
  }

  static constexpr int kCoordinator = 5;
  const std::vector<std::string> tables = {"s.a", "s.b", "t.a", "t.b"};
  const std::set<std::string> applied = {"1"};
  backup::MemoryStores stores{1};
  std::optional<BackupStory> story;
};

TEST_F(InterruptedTransaction, IsWholeAndBlocksNobodyForLongWhereverItStops) {
  Start();
  std::set<std::string> outcomes;
  for (int requests = 0; requests < 60; requests += 2) {
    SCOPED_TRACE(requests);
    Interrupt(requests, [](rpc::Verb) { return true; });
    const int64_t began = story->Now();
    std::set<std::string> values = Values(BackupStory::Level::kSerial);
    EXPECT_LT(story->Now() - began, 1'500'000);
    EXPECT_EQ(values.size(), 1);
    outcomes.merge(values);
    story->Boot(kCoordinator);
    story->Run(ToAll("v = 0"));
    // Reads earn the speculative retries that get past the next dead replica.
    for (int i = 0; i < 10; ++i) ASSERT_THAT(Values(), ::testing::ElementsAre("0"));
  }
  EXPECT_THAT(outcomes, ::testing::ElementsAre("0", "1"));
}

TEST_F(InterruptedTransaction, IsCompletedByItsGuardsAlsoAfterAPowerLoss) {
  Start();
  ApplyHalf();
  for (const int n : story->cluster().InUse()) story->cluster().PowerLoss(n);
  for (const int n : story->cluster().InUse()) story->cluster().Boot(n);
  story->Pass(absl::Seconds(20));
  EXPECT_EQ(Values(), applied);
}

TEST_F(InterruptedTransaction, StaysWholeInTheTablesThatRemain) {
  std::vector<std::string> statements = {"DROP KEYSPACE s", "DROP KEYSPACE t"};
  for (const std::string& table : tables)
    statements.insert(statements.end(), {"TRUNCATE " + table, "DROP TABLE " + table});
  for (const std::string& statement : statements) {
    SCOPED_TRACE(statement);
    Start();
    ApplyHalf();
    story->Run(statement);
    const std::string name = statement.substr(statement.rfind(' ') + 1);
    EXPECT_EQ(Values(BackupStory::Level::kSerial, name), applied);
    if (statement.starts_with("TRUNCATE")) EXPECT_EQ(story->Rows("SELECT * FROM " + name), "");
  }
}

TEST_F(InterruptedTransaction, IsNotRepeatedAfterATruncate) {
  Start();
  for (const std::string& table : tables) {
    cql::QueryOptions options;
    options.request_id = story->NewId();
    story->Run(ToAll("v = 0"));
    ExpectOk(story->cluster().QueryAndWait(1, ToAll("v += 1"), options).status());
    story->Run("TRUNCATE " + table);
    ExpectOk(story->cluster().QueryAndWait(2, ToAll("v += 1"), options).status());
    EXPECT_EQ(Values(BackupStory::Level::kSerial, table), applied);
  }
}

TEST_F(InterruptedTransaction, IsRepeatedAndCountedAfterAnAbort) {
  Start();
  SimCluster& cluster = story->cluster();
  cluster.network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
    return sent.verb == rpc::Verb::kBatchStore ? absl::Milliseconds(700) : absl::ZeroDuration();
  });
  cluster.Query(kCoordinator, ToAll("v += 1"), {}, absl::Seconds(10), [](const auto&) {});
  story->Pass(absl::Milliseconds(100));
  cluster.network().SetFilter(nullptr);
  EXPECT_THAT(Values(BackupStory::Level::kSerial), ::testing::ElementsAre("0"));
  story->Pass(absl::Seconds(3));
  EXPECT_EQ(Values(), applied);
  EXPECT_EQ(cluster.Counter(kCoordinator, "tholos_transaction_aborts_total"), 1);
  EXPECT_GT(cluster.Counter(kCoordinator, "tholos_transaction_lock_microseconds_total"), 0);
}

TEST_F(InterruptedTransaction, IsRestoredWholeOrNotAtAll) {
  Start();
  ShipLogs();
  const int64_t before = story->Now();
  ApplyHalf();
  const int64_t half = story->Now();
  story->Pass(absl::Minutes(1));
  EXPECT_EQ(ValuesAt(half), applied);
  EXPECT_THAT(ValuesAt(before), ::testing::ElementsAre("0"));
}

TEST_F(InterruptedTransaction, IsNotSplitByARestoreWhenClocksDiffer) {
  Start();
  for (const int n : story->cluster().InUse())
    story->cluster().wall_clocks().Step(n, absl::Milliseconds(40 * n));
  ShipLogs();
  const int64_t began = story->Now();
  for (int i = 0; i < 20; ++i) story->Run(ToAll("v += 1"));
  const int64_t ended = story->Now();
  story->Pass(absl::Seconds(15));
  std::set<std::string> seen;
  for (int64_t micros = began; micros < ended; micros += (ended - began) / 8) {
    std::set<std::string> values = ValuesAt(micros);
    EXPECT_EQ(values.size(), 1) << micros - began;
    seen.merge(values);
  }
  EXPECT_GT(seen.size(), 4);
}

TEST_F(InterruptedTransaction, IsRestoredWholeIfItsCommitIsOlderThanTheLogs) {
  Start();
  ApplyHalf();
  ExpectOk(story->SetSchedule(absl::Hours(24), absl::Hours(48), absl::Seconds(5)));
  story->Pass(absl::Seconds(3));
  const int64_t before_the_guards = story->Now();
  story->Pass(absl::Minutes(1));
  EXPECT_EQ(ValuesAt(before_the_guards), applied);
}

TEST_F(InterruptedTransaction, FailsABackupWithLogsWhileItCannotBeCompleted) {
  Start();
  ShipLogs();
  ApplyHalf();
  story->cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
    return sent.verb == rpc::Verb::kWrite ? absl::InfiniteDuration() : absl::ZeroDuration();
  });
  EXPECT_THAT(story->BackUp().status.ToString(),
              ::testing::HasSubstr("a transaction cannot be completed"));
  EXPECT_THAT(story->BackUp({.partial = true}).lines,
              ::testing::ContainsRegex("is partial.*an open transaction.*is PARTIAL"));
}

TEST_F(InterruptedTransaction, MakesABackupPartialIfTooManyReplicasMayHaveLostItsCommit) {
  Start();
  story->Run(
      "CREATE KEYSPACE alone WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
      "1}");
  story->Run("CREATE TABLE alone.a (k int PRIMARY KEY)");
  ShipLogs();
  const auto lose_commits = [this](int n) {
    node::Node& node = *story->cluster().node(n);
    for (const auto& paxos : backup::TablesWithCommits(*node.metadata().metadata()->State()))
      node.repair().state().SetGap(paxos->id, {sstable::TokenInterval::All()});
  };
  lose_commits(0);
  EXPECT_THAT(story->BackUp({.partial = true}).lines, ::testing::HasSubstr("is complete"));
  for (const int n : story->cluster().InUse()) lose_commits(n);
  EXPECT_THAT(story->BackUp({.partial = true}).lines,
              ::testing::ContainsRegex("is partial.*their open transactions"));
}

TEST_F(InterruptedTransaction, IsNotRestoredFromLogsThatStopWithinTheBackup) {
  Start();
  ShipLogs();
  const auto shipped = stores.objects;
  ApplyHalf();
  ExpectOk(story->BackUp());
  for (const int n : story->cluster().InUse()) story->cluster().Kill(n);
  story.emplace(stores, 3, 4);
  std::erase_if(stores.objects, [&](const auto& object) {
    return object.first.starts_with("log") && !shipped.contains(object.first);
  });
  EXPECT_THAT(story->RestoreTables({.at_micros = backup::kEndOfTime}).status.ToString(),
              ::testing::ContainsRegex("transaction.*--partial"));
}

TEST_F(InterruptedTransaction, IsRestoredWholeIfTheClusterIsLostRightAfterABackup) {
  Start();
  ExpectOk(story->SetSchedule(absl::Hours(24), absl::Hours(48), absl::Minutes(5)));
  story->Pass(absl::Seconds(15));
  ApplyHalf();
  ExpectOk(story->BackUp());
  for (const int n : story->cluster().InUse()) story->cluster().Kill(n);
  story.emplace(stores, 3, 4);
  ExpectOk(story->RestoreTables({.at_micros = backup::kEndOfTime}));
  EXPECT_EQ(Values(), applied);
}

// The node with the slow clock ships last, and dates writes before the end of the logs that lack their commits.
TEST_F(InterruptedTransaction, IsNotSplitAtTheEndOfALostClustersLogs) {
  for (const auto& [seed, slow] : {std::pair(11, 5), {12, 5}, {13, 3}}) {
    SCOPED_TRACE(seed);
    backup::MemoryStores location{1};
    story.emplace(location, 6, seed);
    CreateTables();
    story->cluster().wall_clocks().Step(slow, absl::Milliseconds(-900));
    ExpectOk(story->SetSchedule(absl::Hours(24), absl::Hours(48), absl::Seconds(2)));
    story->Pass(absl::Seconds(15));
    for (int i = 0; i < 30; ++i) {
      story->Pass(absl::Milliseconds(150));
      story->Run(ToAll("v += 1"));
    }
    for (const int n : story->cluster().InUse())
      if (n != slow) story->cluster().Kill(n);
    story->Pass(absl::Seconds(6));
    story.emplace(location, 3, 4);
    ExpectOk(story->RestoreTables({.at_micros = backup::kEndOfTime}));
    EXPECT_THAT(Values(), ::testing::ElementsAre(::testing::Ne("0")));
    story.reset();
  }
}

}  // namespace

}  // namespace tholos::sim
