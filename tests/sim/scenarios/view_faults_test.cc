// Scripted faults around a materialized view. Each story fails with the seeded bug that removes its rule.
#include <numeric>

#include "data/schema/views.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

class ViewStory : public CqlStory {
 public:
  explicit ViewStory(base::SeededBugs faults, int factor = 3)
      : CqlStory(3, factor, {.seed = 3, .faults = faults}) {
    EXPECT_TRUE(Start() && CreateTable("a", "k int PRIMARY KEY, v bigint"));
  }
  void Create() {
    cluster().Query(
        1,
        "CREATE MATERIALIZED VIEW t.b AS SELECT * FROM t.a WHERE v IS NOT NULL PRIMARY KEY (v, k)",
        {}, absl::Seconds(5), [](const auto&) {});
    Pass(1);
  }
  void Pass(double seconds) { simulation().RunFor(absl::Seconds(seconds)); }
  void Send(const std::string& statement, Level level = Level::kQuorum) {
    cluster().Query(0, statement, AtLevel(level), absl::Seconds(5), [](const auto&) {});
  }
  bool Agrees(int n = 1, Level level = Level::kQuorum) {
    std::vector<uint64_t> of_table = Numbers(n, "SELECT v FROM t.a", level);
    EXPECT_FALSE(of_table.empty());
    // A scan would also find a row by a former key.
    return std::ranges::is_permutation(of_table,
                                       Numbers(n, "SELECT v FROM t.b WHERE v IN (1, 2)", level)) &&
           std::ranges::is_permutation(of_table, Numbers(n, "SELECT v FROM t.b", level));
  }
  // Node 0's writes to its peers take this long each, and the last delay holds for all further ones. Hints are lost.
  void DelayWrites(std::vector<absl::Duration> delays) {
    cluster().network().SetFilter([this, delays = std::move(delays),
                                   sent = size_t{0}](const auto& message) mutable {
      if (message.verb == rpc::Verb::kHint) return absl::InfiniteDuration();
      const bool counts =
          !message.answer && message.verb == rpc::Verb::kWrite && message.from == cluster().name(0);
      return counts ? delays[std::min(sent++ / 2, delays.size() - 1)] : absl::ZeroDuration();
    });
  }
};

constexpr absl::Duration kLost = absl::InfiniteDuration();
constexpr char kSetOneRow[] = "UPDATE t.a SET v = 1 WHERE k = 1";
constexpr char kChangeOneRow[] = "UPDATE t.a SET v = 2 WHERE k = 1";
constexpr char kSetManyRows[] = "UPDATE t.a SET v = 1 WHERE k IN (1, 2, 3, 4, 5, 6, 7, 8, 9)";

// `story` returns whether the view was right.
void ExpectOnlyBugFails(base::SeededBugs bug, int factor,
                        absl::FunctionRef<bool(ViewStory&)> story) {
  for (const bool seeded : {true, false}) {
    ViewStory run(seeded ? bug : base::SeededBugs(), factor);
    EXPECT_EQ(story(run), !seeded);
  }
}

TEST(ViewFaults, ARowIsNotWrittenBeforeAQuorumHasItsEntry) {
  ExpectOnlyBugFails({"entries_written_at_one"}, 3, [](ViewStory& story) {
    story.Create();
    story.Execute(kSetOneRow);
    story.DelayWrites({kLost, {}});
    story.Send(kChangeOneRow);
    story.Pass(1);
    story.Kill(0);
    return story.Agrees();
  });
}

TEST(ViewFaults, AChangedRowShowsUnderItsNewKeyAlone) {
  for (const base::SeededBugs& bug :
       {base::SeededBugs{"commits_lack_entries"}, base::SeededBugs{"stale_entries_shown"}}) {
    ExpectOnlyBugFails(bug, 3, [](ViewStory& story) {
      story.Create();
      story.Execute(kSetOneRow);
      story.Execute(base::StrCat(kChangeOneRow, " IF v = 1"));
      return story.Agrees();
    });
  }
}

// Twenty players keep getting new scores, always above those of ten others.
bool BoardKeepsItsPlayers(ViewStory& story) {
  story.Execute(
      "CREATE TABLE t.points (player bigint, game int, score bigint, PRIMARY KEY (player, game))");
  story.Execute(
      "CREATE MATERIALIZED VIEW t.board AS SELECT * FROM t.points WHERE game IS NOT NULL AND score "
      "IS NOT NULL "
      "PRIMARY KEY (game, score, player)");
  story.Pass(1);
  int moves = 0;
  const auto score = [&moves](int player) {
    return base::StrCat(
        "UPDATE t.points SET score = ", player < 20 ? 100 + (++moves * 7919 % 10007) : player,
        " WHERE game = 1 AND player = ", player);
  };
  for (int player = 0; player < 30; ++player) story.Execute(score(player));
  std::vector<uint64_t> leaders(20);
  std::iota(leaders.begin(), leaders.end(), 0);
  // Writes overtake the reads of node 1.
  story.cluster().network().SetFilter([&story](const auto& message) {
    return absl::Milliseconds(message.answer && message.to == story.cluster().name(1) ? 50 : 0);
  });
  const auto read = [&](const std::string& what, const std::string& rest) {
    for (int i = 0; i < 3; ++i) story.Send(score(moves % 20));
    return story.Numbers(1, base::StrCat("SELECT ", what, " FROM t.board WHERE game = 1 ", rest),
                         ViewStory::Level::kQuorum);
  };
  bool right = true;
  for (int round = 0; round < 30; ++round) {
    right &= std::ranges::is_permutation(read("player", "AND score >= 100"), leaders);
    right &= std::ranges::is_permutation(read("player", "ORDER BY score DESC LIMIT 20"), leaders);
    right &= read("count(*)", "") == std::vector<uint64_t>{30};
    const std::vector<uint64_t> high = read("score", "AND score >= 5000");
    EXPECT_TRUE(std::ranges::is_sorted(high) && (high.empty() || high[0] >= 5000));
  }
  return right;
}

TEST(ViewFaults, ARowThatMovesDuringAReadIsReturnedOnce) {
  ExpectOnlyBugFails({"moving_rows_dropped"}, 3, BoardKeepsItsPlayers);
}

TEST(ViewFaults, AHintFromBeforeTheViewGetsItsEntries) {
  ExpectOnlyBugFails({"hints_lack_entries"}, 1, [](ViewStory& story) {
    story.DelayWrites({kLost});
    story.Send(kSetManyRows, ViewStory::Level::kAny);
    story.Pass(10);
    story.Create();
    story.cluster().network().SetFilter(nullptr);
    story.Pass(60);
    return story.Agrees();
  });
}

TEST(ViewFaults, AWriteThatTheBuildOvertakesGetsItsEntries) {
  ExpectOnlyBugFails({"view_not_fenced"}, 1, [](ViewStory& story) {
    story.DelayWrites({absl::Milliseconds(900)});
    story.Send(kSetManyRows);
    story.Pass(0.1);
    story.Create();
    story.Pass(5);
    return story.Agrees();
  });
}

TEST(ViewFaults, AnIncompleteViewGivesNoRows) {
  ExpectOnlyBugFails({"incomplete_view_read"}, 3, [](ViewStory& story) {
    story.Execute(kSetOneRow);
    story.Kill(2);
    story.Create();
    return absl::IsInvalidArgument(story.Run(1, "SELECT v FROM t.b"));
  });
}

TEST(ViewFaults, AnEntryStaysWhileItsRowIsOnItsWay) {
  ExpectOnlyBugFails({"early_entries_cleaned"}, 3, [](ViewStory& story) {
    story.Create();
    story.DelayWrites({absl::Seconds(1)});
    story.Send(kSetOneRow);
    story.Pass(0.1);
    EXPECT_TRUE(story.Numbers(1, "SELECT v FROM t.b").empty());
    story.Pass(5);
    return story.Agrees();
  });
}

TEST(ViewFaults, AnEntryStaysWhileAnyReplicaHasItsRow) {
  ExpectOnlyBugFails({"entries_cleaned_by_one"}, 3, [](ViewStory& story) {
    story.Create();
    story.Execute(kSetOneRow);
    story.DelayWrites({{}, kLost});
    story.Send(kChangeOneRow);
    story.Pass(0.1);
    EXPECT_TRUE(story.Agrees(0, ViewStory::Level::kOne));
    story.Pass(1);
    story.Kill(0);
    return story.Agrees();
  });
}

TEST(ViewFaults, TheTtlOfAFailedWriteEndsNoOtherEntry) {
  ViewStory story({});
  story.Create();
  story.Execute(kSetOneRow);
  story.DelayWrites({kLost});
  story.Send("UPDATE t.a USING TTL 10 SET v = 1 WHERE k = 1");
  story.Pass(30);
  EXPECT_TRUE(story.Agrees(0));
}

TEST(ViewFaults, AWriteThatCouldNotBeCompletedDoesNotBegin) {
  ViewStory story({}, 1);
  story.Create();
  story.Execute(base::StrCat(kSetOneRow, " IF v = null"));
  story.Kill(2);
  for (int k = 0; k < 40; ++k) {
    const std::string update = base::StrCat("UPDATE t.a SET v = ", k, " WHERE k = ", k, "; ");
    const std::string both = base::StrCat(update, "UPDATE t.a SET v = 0 WHERE k = ", k + 1, "; ");
    for (const std::string& write :
         {base::StrCat("INSERT INTO t.a (k, v) VALUES (", 100 + k, ", ", k, ") IF NOT EXISTS"),
          "BEGIN BATCH " + both + "APPLY BATCH",
          "BEGIN TRANSACTION " + both + "COMMIT TRANSACTION"}) {
      const absl::Status status = story.Run(0, write);
      EXPECT_TRUE(status.ok() || absl::IsUnavailable(status)) << write << ": " << status;
    }
  }
}

TEST(ViewFaults, LocalQuorumNeedsNoOtherDatacenter) {
  std::vector<Place> places(3, {.datacenter = "near"});
  places.resize(6, {.datacenter = "far"});
  CqlStory story(places, "{'class': 'NetworkTopologyStrategy', 'near': 3, 'far': 3}");
  ASSERT_TRUE(story.Start() && story.CreateTable("a", "k int PRIMARY KEY, v bigint"));
  story.Execute(
      "CREATE MATERIALIZED VIEW t.b AS SELECT * FROM t.a WHERE v IS NOT NULL PRIMARY KEY (v, k)");
  story.simulation().RunFor(absl::Seconds(30));
  for (const int n : {2, 3, 4, 5}) story.Kill(n);
  constexpr auto kLocal = CqlStory::Level::kLocalQuorum;
  for (const uint64_t v : {1, 2, 1}) {
    EXPECT_EQ(story.Run(0, base::StrCat("UPDATE t.a SET v = ", v, " WHERE k = 1"), kLocal),
              absl::OkStatus());
    EXPECT_EQ(story.Numbers(1, "SELECT v FROM t.b", kLocal), std::vector{v});
  }
}

}  // namespace
}  // namespace tholos::sim
