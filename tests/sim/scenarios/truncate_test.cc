// TRUNCATE on whole clusters: nothing older survives it, nothing later is lost to it.
#include <functional>
#include <set>

#include "base/errors.h"
#include "gmock/gmock.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using enum coordinator::ConsistencyLevel;

constexpr char kRowColumns[] = "k bigint PRIMARY KEY, v bigint";

// Clients that keep every kind of request under way on one table, through all nodes.
class BusyTable {
 public:
  explicit BusyTable(CqlStory& story) : story_(story) {
    for (int client = 0; client < 12; ++client) Next(client);
  }
  void Stop() {
    running_ = false;
    EXPECT_TRUE(
        story_.Await([&] { return under_way_ == 0; }, absl::Minutes(1), "the last answers"));
  }

  // Keys are given in the order in which their writes begin.
  uint64_t next_key = 1;
  std::set<uint64_t> acknowledged;
  std::vector<std::string> errors;

 private:
  void Next(int client) {
    if (!running_) return;
    const uint64_t key = next_key++;
    const std::string insert = base::StrCat("INSERT INTO t.rows (k, v) VALUES (", key, ", 1)");
    const std::string statements[] = {
        insert,
        base::StrCat("BEGIN BATCH ", insert, "; INSERT INTO t.other (k) VALUES (", key,
                     "); APPLY BATCH"),
        base::StrCat("SELECT k FROM t.rows WHERE k = ", key / 2), "SELECT k FROM t.rows LIMIT 5"};
    const int kind = client % 4;
    ++under_way_;
    story_.cluster().Query(client % 3, statements[kind], AtLevel(kQuorum), absl::Seconds(10),
                           [=, this](const absl::StatusOr<cql::QueryResult>& result) {
                             --under_way_;
                             if (!result.ok()) errors.push_back(result.status().ToString());
                             if (result.ok() && kind < 2) acknowledged.insert(key);
                             story_.simulation().After(absl::Milliseconds(2), "client",
                                                       [=, this] { Next(client); });
                           });
  }

  CqlStory& story_;
  bool running_ = true;
  int under_way_ = 0;
};

// The number of rows that are there and should not be, or are missing.
size_t WrongRowsAfterTruncateUnderLoad(const RunOptions& options) {
  CqlStory story(3, 3, options);
  EXPECT_TRUE(story.Start() && story.CreateTable("rows", kRowColumns) &&
              story.CreateTable("other", kRowColumns));
  // This replica receives its writes long after they were acknowledged.
  story.cluster().network().link("n0", "n2").slow_messages = 0.3;
  BusyTable load(story);
  story.simulation().RunFor(absl::Milliseconds(150));
  const std::set<uint64_t> before = load.acknowledged;
  EXPECT_THAT(before, testing::Not(IsEmpty()));
  EXPECT_EQ(story.Run(1, "TRUNCATE t.rows"), absl::OkStatus());
  const uint64_t first_after = load.next_key;
  story.simulation().RunFor(absl::Milliseconds(50));
  load.Stop();
  EXPECT_THAT(load.errors, IsEmpty());
  story.simulation().RunFor(absl::Seconds(15));

  const std::vector<uint64_t> keys = story.Numbers(0, "SELECT k FROM t.rows");
  const std::set<uint64_t> found(keys.begin(), keys.end());
  size_t wrong = 0;
  for (const uint64_t key : load.acknowledged)
    wrong += found.contains(key) ? before.contains(key) : key >= first_after;
  return wrong;
}

TEST(Truncate, UnderLoadFailsNoRequestAndSeparatesOldRowsFromNew) {
  for (uint64_t seed = 1; seed <= 4; ++seed)
    EXPECT_EQ(WrongRowsAfterTruncateUnderLoad({.seed = seed}), 0) << "seed " << seed;
}

TEST(Truncate, WorksWithANodeDownWhoseHintsAndRowsDoNotReturn) {
  CqlStory story(3, 3);
  ASSERT_TRUE(story.Start() && story.CreateTable("rows", kRowColumns) &&
              story.CreateTable("hits", "k bigint PRIMARY KEY, n counter"));
  ASSERT_TRUE(story.Run(2, "INSERT INTO t.rows (k, v) VALUES (1, 1) IF NOT EXISTS", kAll).ok());
  ASSERT_TRUE(story.Run(2, "UPDATE t.hits SET n = n + 10 WHERE k = 1", kAll).ok());
  story.Kill(2);
  ASSERT_TRUE(story.Run(0, "INSERT INTO t.rows (k, v) VALUES (2, 1)").ok());
  for (const char* table : {"rows", "rows", "hits"})
    ASSERT_EQ(story.Run(1, base::StrCat("TRUNCATE t.", table)), absl::OkStatus());
  ASSERT_TRUE(story.Run(1, "INSERT INTO t.rows (k, v) VALUES (3, 1) USING TIMESTAMP 1").ok());
  story.cluster().PowerLoss(0);
  story.cluster().Boot(0);
  ASSERT_TRUE(story.Boot(2));
  story.simulation().RunFor(absl::Seconds(15));

  EXPECT_EQ(story.cluster().Counter(0, "tholos_hints_dropped_total"), 1);
  EXPECT_TRUE(story.cluster().SameContents("t", "rows"));
  EXPECT_THAT(story.Numbers(2, "SELECT k FROM t.rows"), ElementsAre(3));
  ASSERT_TRUE(story.Run(2, "INSERT INTO t.rows (k, v) VALUES (1, 2) IF NOT EXISTS").ok());
  EXPECT_THAT(story.Numbers(2, "SELECT v FROM t.rows WHERE k = 1", kSerial), ElementsAre(2));
  ASSERT_TRUE(story.Run(2, "UPDATE t.hits SET n = n + 1 WHERE k = 1", kAll).ok());
  EXPECT_THAT(story.Numbers(0, "SELECT n FROM t.hits"), ElementsAre(1));
}

// The statement is the first thing that the node does after the partition has healed.
TEST(Truncate, ACoordinatorThatMissedItWritesToTheNewGeneration) {
  for (const char* write : {"INSERT INTO t.rows (k, v) VALUES (2, 1)",
                            "BEGIN BATCH INSERT INTO t.rows (k, v) VALUES (2, 1); DELETE FROM "
                            "t.rows WHERE k = 3; APPLY BATCH"}) {
    CqlStory story(3, 3);
    ASSERT_TRUE(story.Start() && story.CreateTable("rows", kRowColumns));
    ASSERT_TRUE(story.Run(0, "INSERT INTO t.rows (k, v) VALUES (1, 1)", kAll).ok());
    rpc::SimNetwork& network = story.cluster().network();
    for (const char* other : {"n0", "n1"}) network.Cut(other, "n2");
    story.cluster().Query(0, "TRUNCATE t.rows", AtLevel(kQuorum), absl::Seconds(10),
                          [](const auto&) {});
    const auto generation = [&](int n) {
      return story.cluster().node(n)->cluster()->schema().FindTable("t", "rows")->generation;
    };
    ASSERT_TRUE(story.Await([&] { return generation(0) + generation(1) == 2; }, absl::Seconds(10),
                            "TRUNCATE"));
    ASSERT_EQ(generation(2), 0);
    network.HealAll();
    ASSERT_EQ(story.Run(2, write), absl::OkStatus());
    story.simulation().RunFor(absl::Seconds(20));
    EXPECT_THAT(story.Numbers(0, "SELECT k FROM t.rows"), ElementsAre(2)) << write;
  }
}

// Node 2 misses the DROP of one table and the CREATE of another.
TEST(ConditionalSchemaChange, IsNotAnsweredFromAStaleSchema) {
  CqlStory story(3, 3);
  ASSERT_TRUE(story.Start() && story.CreateTable("rows", kRowColumns));
  rpc::SimNetwork& network = story.cluster().network();
  for (const char* other : {"n0", "n1"}) network.Cut(other, "n2");
  story.simulation().RunFor(absl::Seconds(30));
  ASSERT_EQ(story.Run(0, "DROP TABLE t.rows"), absl::OkStatus());
  ASSERT_EQ(story.Run(0, "CREATE TABLE t.other (k int PRIMARY KEY)"), absl::OkStatus());

  const std::string create = "CREATE TABLE IF NOT EXISTS t.rows (k bigint PRIMARY KEY)";
  const auto unconfirmed = story.cluster().QueryAndWait(2, create, AtLevel(kQuorum));
  ASSERT_TRUE(unconfirmed.ok()) << unconfirmed.status();
  EXPECT_THAT(unconfirmed->warnings, ElementsAre(HasSubstr("has not confirmed")));
  EXPECT_FALSE(story.Run(2, "DROP TABLE IF EXISTS t.other").ok());

  network.HealAll();
  ASSERT_TRUE(story.Await([&] { return story.cluster().AllUp(); }, absl::Minutes(1), "healing"));
  ASSERT_EQ(story.Run(2, create), absl::OkStatus());
  EXPECT_THAT(story.Numbers(0, "SELECT k FROM t.rows"), IsEmpty());
}

TEST(Truncate, IsRefusedWhileAQuorumOfSomeRangeIsDownAndThenLosesNothing) {
  CqlStory story(3, 1);
  ASSERT_TRUE(story.Start() && story.CreateTable("rows", kRowColumns));
  story.Kill(2);
  for (int k = 0; k < 20; ++k)
    ASSERT_TRUE(story.Run(0, base::StrCat("INSERT INTO t.rows (k) VALUES (", k, ")"), kAny).ok());
  const absl::Status refused = story.Run(0, "TRUNCATE t.rows");
  ASSERT_TRUE(base::GetRequestError(refused).has_value()) << refused;
  EXPECT_EQ(base::GetRequestError(refused)->kind, base::RequestErrorKind::kUnavailable);
  EXPECT_THAT(std::string(refused.message()), HasSubstr("nothing was truncated"));
  ASSERT_TRUE(story.Boot(2));
  story.simulation().RunFor(absl::Seconds(10));
  EXPECT_EQ(story.Numbers(0, "SELECT k FROM t.rows").size(), 20);
}

// A quorum that is cut off would take writes for the old table, and lose them.
TEST(Truncate, ADroppedTableIsNotCreatedAgainWhileAQuorumIsDown) {
  CqlStory story(3, 1);
  ASSERT_TRUE(story.Start() && story.CreateTable("rows", kRowColumns));
  story.Kill(2);
  ASSERT_EQ(story.Run(0, "DROP TABLE t.rows"), absl::OkStatus());
  const std::string create = "CREATE TABLE t.rows (k bigint PRIMARY KEY)";
  EXPECT_THAT(story.Run(0, create).ToString(), HasSubstr("the table was not created"));
  EXPECT_EQ(story.Run(0, "CREATE TABLE t.other (k bigint PRIMARY KEY)"), absl::OkStatus());
  ASSERT_TRUE(story.Boot(2));
  EXPECT_EQ(story.Run(0, create), absl::OkStatus());
}

TEST(Truncate, ACounterFoldThatWasReadBeforeItIsNotWrittenAfterIt) {
  CqlStory story(3, 3);
  ASSERT_TRUE(story.Start() && story.CreateTable("hits", "k bigint PRIMARY KEY, n counter"));
  const std::string increment = "UPDATE t.hits SET n = n + 20 WHERE k = 1";
  for (const int n : {0, 1, 2}) ASSERT_TRUE(story.Run(n, increment, kAll).ok());
  story.Kill(2);
  ASSERT_TRUE(story.Boot(2));
  story.simulation().RunFor(absl::Seconds(5));
  // No client reads, so the first read is that of the fold which the fourth shard causes.
  int late_answers = 0;
  story.cluster().network().SetFilter([&late_answers](const rpc::SimNetwork::Sent& sent) {
    const bool read = sent.verb == rpc::Verb::kReadData || sent.verb == rpc::Verb::kReadDigest;
    if (!read || !sent.answer) return absl::ZeroDuration();
    ++late_answers;
    return absl::Milliseconds(700);
  });
  ASSERT_TRUE(story.Run(2, increment, kAll).ok());
  ASSERT_TRUE(story.Await([&] { return late_answers >= 2; }, absl::Minutes(2), "the fold"));
  ASSERT_EQ(story.Run(0, "TRUNCATE t.hits"), absl::OkStatus());
  story.simulation().RunFor(absl::Seconds(10));
  EXPECT_THAT(story.Numbers(0, "SELECT n FROM t.hits"), IsEmpty());
}

TEST(Truncate, KeepsTheTablesIdAndItsIndexes) {
  CqlStory story(3, 3);
  ASSERT_TRUE(story.Start() && story.CreateTable("rows", kRowColumns) &&
              story.Execute("CREATE INDEX ON t.rows (v)"));
  const auto id = [&] {
    return RowsOf(*story.cluster().QueryAndWait(0,
                                                "SELECT id FROM system_schema.tables WHERE "
                                                "keyspace_name = 't' AND table_name = 'rows'"))
        .rows;
  };
  const auto declared = id();
  ASSERT_TRUE(story.Run(0, "INSERT INTO t.rows (k, v) VALUES (1, 7)", kAll).ok());
  ASSERT_TRUE(story.Run(0, "TRUNCATE t.rows").ok());
  ASSERT_TRUE(story.Run(0, "INSERT INTO t.rows (k, v) VALUES (2, 7)", kAll).ok());
  ASSERT_TRUE(story.Run(0, "ALTER TABLE t.rows ADD w int").ok());
  EXPECT_THAT(story.Numbers(1, "SELECT k FROM t.rows WHERE v = 7"), ElementsAre(2));
  EXPECT_EQ(id(), declared);
}

TEST(Truncate, TracingGoesOnAfterItsTablesWereTruncated) {
  CqlStory story(3, 3);
  ASSERT_TRUE(story.Start() && story.CreateTable("rows", kRowColumns));
  for (const char* table : {"sessions", "events"})
    ASSERT_EQ(story.Run(0, base::StrCat("TRUNCATE system_traces.", table)), absl::OkStatus());
  cql::QueryOptions traced = AtLevel(kQuorum);
  traced.tracing = true;
  ASSERT_TRUE(story.cluster().QueryAndWait(0, "SELECT k FROM t.rows", traced).ok());
  story.simulation().RunFor(absl::Seconds(2));
  EXPECT_THAT(story.Numbers(0, "SELECT count(*) FROM system_traces.sessions"), ElementsAre(1));
}

}  // namespace
}  // namespace tholos::sim
