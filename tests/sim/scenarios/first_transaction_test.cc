// A transaction never erases an acknowledged plain write, unless the table has transactional_mode = 'off'.
#include "gmock/gmock.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

using Level = coordinator::ConsistencyLevel;

class PlainAndTransaction : public CqlStory {
 public:
  explicit PlainAndTransaction(const base::SeededBugs& faults = {})
      : CqlStory(3, 3, {.seed = 3, .faults = faults}) {
    EXPECT_TRUE(Start());
  }

  void Create(const std::string& table) {
    EXPECT_TRUE(CreateTable(table, "k int PRIMARY KEY, v bigint"));
    EXPECT_EQ(Run(0, "UPDATE t." + table + " SET v = 0 WHERE k = 1", Level::kAll),
              absl::OkStatus());
  }

  // Node 2 stamps a plain write, whose messages take `lag`. Then node 0 increments the value. Node 2 hears of no schema if `deaf`.
  bool Erases(const std::string& table, absl::Duration lag, bool deaf = false) {
    cluster().network().SetFilter([lag, deaf](const rpc::SimNetwork::Sent& sent) {
      const bool of_log = sent.verb >= rpc::Verb::kLogMessage && sent.verb <= rpc::Verb::kEpoch;
      if (deaf && of_log && (sent.to == "n2" || sent.from == "n2")) return absl::InfiniteDuration();
      if (deaf && sent.to == "n2" &&
          (sent.verb == rpc::Verb::kPrepare || sent.verb == rpc::Verb::kAccept))
        return absl::InfiniteDuration();
      if (sent.to == "n2" && sent.verb == rpc::Verb::kPrepare) return lag;
      return sent.from == "n2" && !sent.answer && sent.verb == rpc::Verb::kWrite
                 ? lag
                 : absl::ZeroDuration();
    });
    // The schema change times out, but is in force on the others.
    if (deaf)
      EXPECT_FALSE(
          Run(0, "BEGIN TRANSACTION DELETE FROM t." + table + " WHERE k = 2; COMMIT TRANSACTION")
              .ok());
    std::optional<bool> acknowledged;
    cluster().Query(2, "UPDATE t." + table + " SET v = 100 WHERE k = 1", AtLevel(Level::kQuorum),
                    absl::Seconds(10), [&](const auto& result) { acknowledged = result.ok(); });
    simulation().RunFor(absl::Milliseconds(1));
    EXPECT_EQ(Run(0, "BEGIN TRANSACTION UPDATE t." + table +
                         " SET v += 1 WHERE k = 1; COMMIT TRANSACTION"),
              absl::OkStatus());
    EXPECT_TRUE(
        Await([&] { return acknowledged.has_value(); }, absl::Minutes(1), "the plain write"));
    cluster().network().SetFilter(nullptr);
    simulation().RunFor(absl::Seconds(15));
    return acknowledged == true && Numbers(0, "SELECT v FROM t." + table).at(0) < 100;
  }
};

TEST(FirstTransaction, ErasesNoPlainWriteThatIsUnderWayOrFollows) {
  for (const bool seeded : {false, true}) {
    PlainAndTransaction story({seeded ? "first_transaction_orders_nothing" : ""});
    int erased = 0;
    for (const int lag_ms : {0, 2, 5, 10, 20, 50, 200, 900}) {
      const std::string table = base::StrCat("a", lag_ms);
      story.Create(table);
      erased += story.Erases(table, absl::Milliseconds(lag_ms)) ? 1 : 0;
      ASSERT_TRUE(story.Execute("UPDATE t." + table + " SET v = 0 WHERE k = 1"));
      erased += story.Erases(table, absl::Milliseconds(lag_ms)) ? 1 : 0;
    }
    EXPECT_EQ(erased > 0, seeded);
  }
}

TEST(FirstTransaction, ErasesNoWriteOfANodeThatHasMissedTheMode) {
  for (const bool seeded : {false, true}) {
    PlainAndTransaction story({seeded ? "ordered_table_not_fenced" : ""});
    story.Create("a");
    ASSERT_TRUE(
        story.Execute("DELETE FROM t.a WHERE k = 2 IF EXISTS"));  // It creates the table of Paxos.
    EXPECT_EQ(story.Erases("a", absl::Milliseconds(1500), /*deaf=*/true), seeded);
  }
}

TEST(FirstTransaction, TellsItsClientOnce) {
  PlainAndTransaction story;
  story.Create("a");
  const std::string increment =
      "BEGIN TRANSACTION UPDATE t.a SET v += 1 WHERE k = 1; COMMIT TRANSACTION";
  EXPECT_THAT(story.cluster().QueryAndWait(0, increment, AtLevel(Level::kQuorum))->warnings,
              testing::ElementsAre(testing::HasSubstr("t.a with transactional_mode")));
  EXPECT_THAT(story.cluster().QueryAndWait(1, increment, AtLevel(Level::kQuorum))->warnings,
              testing::IsEmpty());
}

TEST(FirstTransaction, LeavesATableThatHasChosenOff) {
  PlainAndTransaction story;
  story.Create("a");
  ASSERT_TRUE(story.Execute("ALTER TABLE t.a WITH transactional_mode = 'off'"));
  EXPECT_TRUE(story.Erases("a", absl::Milliseconds(200)));
  EXPECT_EQ(story.Run(0, "UPDATE t.a USING TIMESTAMP 5 SET v = 1 WHERE k = 2"), absl::OkStatus());
}

}  // namespace
}  // namespace tholos::sim
