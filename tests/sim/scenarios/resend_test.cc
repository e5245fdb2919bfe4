// Requests that arrive twice, and errors that would invite a second attempt.
#include "base/errors.h"
#include "gmock/gmock.h"
#include "tests/sim/scenarios/backup_story.h"
#include "tests/sim/scenarios/ring_story.h"

namespace tholos::sim {
namespace {

class ResendTest : public ::testing::Test {
 protected:
  ResendTest() {
    story.CreateRows(3);
    story.Insert(0, 2, 0);
    story.Run("CREATE TABLE t.lists (k int PRIMARY KEY, l list<int>)");
    story.Run(
        "CREATE TABLE t.ordered (k int PRIMARY KEY, l list<int>) WITH transactional_mode = 'full'");
    story.Run("CREATE TABLE t.events (k uuid PRIMARY KEY)");
  }
  // "ok", or the kind of the error and its write type.
  std::string Send(const std::string& text, const cql::QueryOptions& options = {}, int n = 0) {
    const absl::Status status = story.cluster().QueryAndWait(n, text, options).status();
    const auto error = base::GetRequestError(status);
    if (!error.has_value()) return status.ok() ? "ok" : status.ToString();
    return base::StrCat(base::RequestErrorKindName(error->kind),
                        error->write_type.empty() ? "" : " ", error->write_type);
  }
  cql::QueryOptions FromDriver() {
    return {.timestamp = story.Now(), .client = "10.0.0.1", .connection = cql::DriverConnection{}};
  }
  // Adds 1 to row 1 if the row `tested` is not negative. With row 1 it has one partition.
  static std::string Add(int tested) {
    return base::StrCat(
        "BEGIN TRANSACTION LET a = (SELECT v FROM t.rows WHERE k = ", tested,
        "); IF a.v >= 0 THEN UPDATE t.rows SET v += 1 WHERE k = 1; END IF COMMIT TRANSACTION");
  }
  void SetBoth(int64_t value) {
    story.Run(base::StrCat("BEGIN TRANSACTION UPDATE t.rows SET v = ", value,
                           " WHERE k IN (0, 1); COMMIT TRANSACTION"));
  }
  std::string Sum() { return story.Rows("SELECT v FROM t.rows WHERE k = 1"); }

  backup::MemoryStores stores{1};
  BackupStory story{stores, 3};
};

TEST_F(ResendTest, ACopyMatchesOnlyOnAnotherConnectionOfTheSameClient) {
  for (const int tested : {0, 1}) {
    SetBoth(0);
    const cql::QueryOptions first = FromDriver();
    EXPECT_EQ(Send(Add(tested), first), "ok");
    EXPECT_EQ(Send(Add(tested), first, 1), "timeout CAS");
    EXPECT_EQ(Send(Add(tested), first), "ok");
    std::vector<cql::QueryOptions> others(4, first);
    others[0].client = "10.0.0.2";
    others[1].who.role = "other";
    others[2].timestamp = 7;
    others[3].connection = {.session = 1};
    for (const cql::QueryOptions& other : others) EXPECT_EQ(Send(Add(tested), other, 1), "ok");
    EXPECT_EQ(Sum(), "6");
  }
}

TEST_F(ResendTest, ACopyMatchesForFiveMinutes) {
  const cql::QueryOptions options = FromDriver();
  EXPECT_EQ(Send(Add(0), options), "ok");
  story.Pass(absl::Seconds(280));
  for (const int n : story.cluster().InUse()) story.cluster().FlushAndCompact(n, true, [] {});
  story.Pass(absl::Seconds(10));
  EXPECT_EQ(Send(Add(0), options, 1), "timeout CAS");
  story.Pass(absl::Seconds(20));
  EXPECT_EQ(Send(Add(0), options, 1), "ok");
  EXPECT_EQ(Sum(), "2");
}

TEST_F(ResendTest, ALateCopyDoesNotApplyWhatWasReportedAsNotApplied) {
  for (const int tested : {0, 1}) {
    for (const int value : {-1, INT32_MAX}) {
      SetBoth(value);
      const cql::QueryOptions options = FromDriver();
      EXPECT_EQ(Send(Add(tested), options), value < 0 ? "ok" : "invalid");
      SetBoth(0);
      EXPECT_EQ(Send(Add(tested), options, 1), "timeout CAS");
      EXPECT_EQ(Sum(), "0");
    }
  }
}

TEST_F(ResendTest, AnAttemptThatIsNotAppliedSupersedesTheEarlierOnes) {
  base::RandomStream random = story.cluster().simulation().Stream("ids");
  for (const std::string& text :
       {Add(0), Add(1), std::string("UPDATE t.rows SET v = 1 WHERE k = 1 IF v = 0")}) {
    const base::Uuid id = base::Uuid::Random(random);
    const auto attempt = [&](uint32_t number) {
      return Send(text, {.request_id = id, .attempt = number}, static_cast<int>(number % 3));
    };
    SetBoth(-1);
    EXPECT_EQ(attempt(3), "ok");
    SetBoth(0);
    story.Pass(absl::Minutes(10));
    for (const uint32_t late : {1, 2}) EXPECT_EQ(attempt(late), "timeout CAS") << text;
    EXPECT_EQ(Sum(), "0");
    for (const uint32_t next : {4, 5, 1}) EXPECT_EQ(attempt(next), "ok") << text;
    EXPECT_EQ(Sum(), "1");
  }
}

TEST_F(ResendTest, CoversFullTablesAndGeneratedKeys) {
  const std::string append = "UPDATE t.ordered SET l += [1] WHERE k = 1";
  for (const std::string& text : std::vector<std::string>{
           append, append + " IF EXISTS", "BEGIN BATCH " + append + " APPLY BATCH",
           "BEGIN TRANSACTION INSERT INTO t.events (k) VALUES (uuid()); COMMIT TRANSACTION"}) {
    const cql::QueryOptions options = FromDriver();
    EXPECT_EQ(Send(text, options), "ok") << text;
    EXPECT_EQ(Send(text, options, 1), "timeout CAS") << text;
  }
  EXPECT_EQ(story.Rows("SELECT l FROM t.ordered"), "[1, 1, 1]");
  EXPECT_EQ(story.Rows("SELECT count(*) FROM t.events"), "1");
}

TEST_F(ResendTest, ARequestIdMakesEveryWriteIdempotent) {
  for (const char* text :
       {"INSERT INTO t.lists (k, l) VALUES (1, [8, 2, 9, 3])",
        "UPDATE t.lists SET l[0] = null WHERE k = 1",
        "UPDATE t.lists SET l += [4] WHERE k IN (1, 2)", "DELETE l[1] FROM t.lists WHERE k = 1",
        "BEGIN BATCH UPDATE t.lists SET l = [1] + l WHERE k = 1 APPLY BATCH",
        "INSERT INTO t.events (k) VALUES (uuid())"}) {
    const cql::QueryOptions options{.timestamp = story.Now(), .request_id = story.NewId()};
    for (const int n : {0, 1}) EXPECT_EQ(Send(text, options, n), "ok") << text;
  }
  EXPECT_EQ(story.Rows("SELECT l FROM t.lists"), "[1, 2, 3, 4] [4]");
  EXPECT_EQ(story.Rows("SELECT count(*) FROM t.events"), "1");
}

TEST_F(ResendTest, AWriteWithARequestIdKeepsItsTimestamp) {
  for (const std::string where : {" WHERE k = 1", " WHERE k IN (2, 3)"}) {
    const std::string append = "UPDATE t.lists SET l += [1]" + where;
    EXPECT_EQ(Send(append, {.timestamp = 5, .request_id = story.NewId()}), "ok");
    EXPECT_EQ(Send("DELETE FROM t.lists" + where, {.timestamp = 6}), "ok");
    EXPECT_EQ(Send(append, {.timestamp = 5, .request_id = story.NewId()}), "ok");
    EXPECT_EQ(Send("UPDATE t.lists USING TIMESTAMP 7 SET l += [2]" + where,
                   {.request_id = story.NewId()}),
              "ok");
  }
  EXPECT_EQ(story.Rows("SELECT l FROM t.lists"), "[2] [2] [2]");
}

TEST_F(ResendTest, ReplicasFollowTheClockOfAWriteWithARequestId) {
  absl::Duration lead;
  for (const std::string where : {" WHERE k = 1", " WHERE k IN (2, 3)"}) {
    // Only the hybrid clock of node 0 stays ahead.
    lead += absl::Seconds(3);
    story.cluster().wall_clocks().Step(0, lead);
    EXPECT_EQ(Send("DELETE FROM t.lists WHERE k IN ()"), "ok");
    story.cluster().wall_clocks().Step(0, -lead);
    EXPECT_EQ(Send("UPDATE t.lists SET l += [1]" + where, {.request_id = story.NewId()}), "ok");
    story.Pass(absl::Milliseconds(100));
    EXPECT_EQ(Send("DELETE FROM t.lists" + where, {}, 1), "ok");
    EXPECT_EQ(story.Rows("SELECT count(*) FROM t.lists" + where), "0");
  }
}

// Under contention a proposal stays in doubt, and its requests are evaluated again when it turns out to be chosen.
TEST_F(ResendTest, ARefusalHoldsWhenMemoryBecomesFree) {
  struct OftenFull final : cql::ResultReceiver {
    absl::Status Reserve(size_t /*bytes*/) override {
      return std::exchange(full, !full) ? base::Overloaded("full") : absl::OkStatus();
    }
    bool full = true;
  };
  story.Run("ALTER TABLE t.rows ADD large text");
  story.Run("UPDATE t.rows SET large = '" + std::string(14'000, 'x') + "' WHERE k = 1");
  story.cluster().SetLinkFaults({.slow_messages = 0.3, .slow = absl::Milliseconds(3)});
  int applied = 0;
  for (int round = 0; round < 40; ++round) {
    std::array<OftenFull, 30> receivers;
    size_t answered = 0;
    for (size_t i = 0; i < receivers.size(); ++i)
      story.cluster().Query(static_cast<int>(i % 3),
                            "BEGIN TRANSACTION SELECT large, large, large, large, large FROM "
                            "t.rows WHERE k = 1; UPDATE t.rows "
                            "SET v += 1 WHERE k = 1; COMMIT TRANSACTION",
                            {.receiver = i % 5 < 2 ? &receivers[i] : nullptr}, absl::Seconds(10),
                            [&](const absl::StatusOr<cql::QueryResult>& result) {
                              ++answered;
                              applied += result.ok() ? 1 : 0;
                              EXPECT_TRUE(result.ok() || result.status().message() == "full")
                                  << result.status();
                            });
    story.cluster().simulation().RunUntil([&] { return answered == receivers.size(); },
                                          absl::Minutes(1));
    ASSERT_EQ(answered, receivers.size());
  }
  EXPECT_EQ(Sum(), base::StrCat(applied));
}

TEST_F(ResendTest, ARefusedResultLeavesNeitherAWriteNorANote) {
  struct Full final : cql::ResultReceiver {
    absl::Status Reserve(size_t /*bytes*/) override { return base::Overloaded("full"); }
  } full;
  story.Run("ALTER TABLE t.rows ADD large text");
  story.Run("UPDATE t.rows SET large = '" + std::string(14'000, 'x') + "' WHERE k IN (0, 1)");
  for (const int read : {0, 1}) {
    const std::string text = base::StrCat(
        "BEGIN TRANSACTION SELECT large, large, large, large, large FROM t.rows WHERE k = ", read,
        "; UPDATE t.rows SET v += 1 WHERE k = 1; COMMIT TRANSACTION");
    cql::QueryOptions options = FromDriver();
    options.receiver = &full;
    EXPECT_EQ(Send(text, options), "overloaded");
    options.receiver = nullptr;
    EXPECT_EQ(Send(text, options, 1), "ok");
  }
  EXPECT_EQ(Sum(), "2");
  EXPECT_EQ(Send("SELECT large, large, large, large, large FROM t.rows", {.receiver = &full}),
            "overloaded");
}

TEST_F(ResendTest, AStatementThatWroteSomePartitionsIsNotUnavailable) {
  story.Run(
      "CREATE KEYSPACE one WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
      "1}");
  story.Run("CREATE TABLE one.hits (k int PRIMARY KEY, n counter)");
  story.Run("CREATE TABLE one.lists (k int PRIMARY KEY, l list<int>)");
  story.Kill(2);
  const std::string where = " WHERE k IN (1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16)";
  EXPECT_EQ(Send("UPDATE one.hits SET n += 1" + where), "timeout COUNTER");
  EXPECT_EQ(Send("BEGIN COUNTER BATCH UPDATE one.hits SET n += 1" + where + " APPLY BATCH"),
            "timeout COUNTER");
  EXPECT_EQ(Send("UPDATE one.lists SET l += [1]" + where), "timeout SIMPLE");
  EXPECT_EQ(Send("UPDATE t.lists SET l += [1]" + where, {.consistency = BackupStory::Level::kAll}),
            "unavailable");
}

TEST(DecommissionTest, KeepsTheNodeAMemberUntilItsDriversAreDrained) {
  bool drained = false;
  RingStory story({"dc1", "dc1", "dc1", "dc1"}, RingStory::Simple(3));
  story.cluster().Configure([&drained](int, node::NodeOptions& options) {
    options.drain_drivers = [&drained] { return drained; };
  });
  story.cluster().Kill(3);
  story.cluster().Boot(3);
  ASSERT_TRUE(story.AllUpAndResting());
  ExpectOk(story.Propose(cluster::Leave{.node = story.IdOf(3), .in_turn = true}));
  story.Pass(absl::Seconds(40));
  EXPECT_EQ(story.Now()->members.size(), 4);
  drained = true;
  story.Pass(absl::Seconds(5));
  EXPECT_EQ(story.Now()->members.size(), 3);
}

}  // namespace
}  // namespace tholos::sim
