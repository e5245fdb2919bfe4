// Reads of materialized views whose keys change meanwhile.
#include <numeric>
#include <set>

#include "tests/sim/scenarios/view_story.h"

namespace tholos::sim {
namespace {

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

TEST(ViewMoves, ARowThatMovesDuringAReadIsReturnedOnce) {
  ExpectOnlyBugFails({"moving_rows_dropped"}, 3, BoardKeepsItsPlayers);
}

constexpr int kCrowd = 1500;

// Each statement needs several reads of the view. Rows keep moving in both directions, and another client has their former keys removed.
class Crowd {
 public:
  explicit Crowd(ViewStory& story) : story_(story) {
    story.Execute("CREATE TABLE t.p (g int, k bigint, v bigint, w int, PRIMARY KEY (g, k))");
    for (int first = 0; first < kCrowd; first += 50)
      story.Execute(base::StrCat("UPDATE t.p SET v = ", first / 50, ", w = ", first == 0 ? 1 : 0,
                                 " WHERE g = 1 AND k IN ", ViewStory::Keys(first, 50)));
    for (const auto& [name, key] : {std::pair{"ranks", "g, v, k"}, {"states", "v, g, k"}})
      story.Execute(base::StrCat("CREATE MATERIALIZED VIEW t.", name,
                                 " AS SELECT * FROM t.p WHERE g IS NOT NULL AND k IS NOT NULL AND "
                                 "v IS NOT NULL PRIMARY KEY (",
                                 key, ")"));
    story.Pass(5);
    story.cluster().network().SetFilter([&story](const auto& message) {
      return absl::Milliseconds(message.answer && message.to == story.cluster().name(1) ? 40 : 0);
    });
  }

  // Returns the first two columns.
  std::vector<std::pair<uint64_t, uint64_t>> Read(const std::string& select) {
    std::optional<absl::StatusOr<cql::QueryResult>> result;
    story_.cluster().Query(1, select, AtLevel(ViewStory::Level::kQuorum), absl::Seconds(30),
                           [&result](const auto& outcome) { result = outcome; });
    while (!result.has_value()) {
      const uint64_t k = random_.Below(50);
      const std::string former = base::StrCat(
          " WHERE g = 1 AND k = ", k, " AND v = ", std::exchange(values_[k], random_.Below(30)));
      EXPECT_TRUE(
          story_.Run(0, base::StrCat("UPDATE t.p SET v = ", values_[k], " WHERE g = 1 AND k = ", k))
              .ok());
      for (const std::string view : {"ranks", "states"})
        story_.Send(base::StrCat("SELECT k FROM t.", view, former));
      story_.Pass(0.005);
    }
    const Rows rows = RowsOf(result->value());
    std::vector<std::pair<uint64_t, uint64_t>> pairs(rows.rows.size());
    for (size_t i = 0; i < pairs.size(); ++i)
      pairs[i] = {BigintAt(rows, i, 0).value_or(0), BigintAt(rows, i, 1).value_or(0)};
    return pairs;
  }

  bool HasEachOnce(const std::string& from, size_t count) {
    auto rows = Read("SELECT v, k FROM t." + from);
    if (from.ends_with("DESC")) std::ranges::reverse(rows);
    EXPECT_TRUE(from == "states" || std::ranges::is_sorted(rows)) << from;
    std::set<uint64_t> keys;
    for (const auto& [v, k] : rows) keys.insert(k);
    return keys.size() == count && rows.size() == count;
  }

 private:
  ViewStory& story_;
  base::RandomStream random_{1};
  std::map<uint64_t, uint64_t> values_;
};

TEST(ViewMoves, LargePagesFiltersAndScansHaveEachRowOnce) {
  ViewStory story({});
  Crowd crowd(story);
  for (int round = 0; round < 2; ++round) {
    for (const std::string& from :
         std::vector<std::string>{"ranks WHERE g = 1", "ranks WHERE g = 1 ORDER BY v DESC", "ranks",
                                  "ranks PER PARTITION LIMIT 2000", "states",
                                  "states WHERE v IN " + ViewStory::Keys(0, 30)})
      EXPECT_TRUE(crowd.HasEachOnce(from, kCrowd)) << from;
    EXPECT_TRUE(crowd.HasEachOnce("ranks WHERE g = 1 AND w = 1 LIMIT 50 ALLOW FILTERING", 50));
  }
}

TEST(ViewMoves, LargeAggregatesCountEachRowOnce) {
  ExpectOnlyBugFails({"removed_entries_skipped"}, 3, [](ViewStory& story) {
    Crowd crowd(story);
    const std::vector<std::pair<uint64_t, uint64_t>> totals = {{kCrowd, kCrowd * (kCrowd - 1) / 2}};
    bool right = true;
    for (const std::string from : {"states", "ranks WHERE g = 1", "ranks GROUP BY g"})
      right &= crowd.Read("SELECT count(*), sum(k) FROM t." + from) == totals;
    return right;
  });
}

TEST(ViewMoves, RowsWhoseKeysOnlyLookEqualAreBothReturned) {
  ViewStory story({});
  story.Execute("CREATE TABLE t.d (k decimal PRIMARY KEY, v bigint)");
  story.Execute(
      "CREATE MATERIALIZED VIEW t.e AS SELECT * FROM t.d WHERE v IS NOT NULL PRIMARY KEY (v, k)");
  story.Execute("UPDATE t.d SET v = 1 WHERE k = 1.0");
  story.Execute("UPDATE t.d SET v = 2 WHERE k = 1.00");
  EXPECT_EQ(story.Numbers(0, "SELECT v FROM t.e WHERE v IN (1, 2)"), (std::vector<uint64_t>{1, 2}));
}

}  // namespace
}  // namespace tholos::sim
