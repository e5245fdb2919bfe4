// A table t.a (k, v) with a view t.b by v, for scripted faults.
#pragma once

#include "data/schema/views.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {

class ViewStory : public CqlStory {
 public:
  explicit ViewStory(base::SeededBugs faults, int factor = 3)
      : CqlStory(3, factor, {.seed = 3, .faults = faults}) {
    EXPECT_TRUE(Start() && CreateTable("a", "k int PRIMARY KEY, v bigint"));
  }
  // Nodes 0 to 2 are in one datacenter, and 3 to 5 in another.
  struct TwoDatacenters {};
  ViewStory(base::SeededBugs faults, TwoDatacenters)
      : CqlStory({{"a"}, {"a"}, {"a"}, {"b"}, {"b"}, {"b"}},
                 "{'class': 'NetworkTopologyStrategy', 'a': 3, 'b': 3}",
                 {.seed = 3, .faults = faults}) {
    EXPECT_TRUE(Start() && CreateTable("a", "k int PRIMARY KEY, v bigint"));
  }
  // "(first, first + 1, ...)"
  static std::string Keys(int first, int count) {
    std::string keys;
    for (int k = first; k < first + count; ++k) base::StrAppend(&keys, k == first ? "(" : ", ", k);
    return keys + ")";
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
    // A scan or an IN would also find a row by a former key.
    std::vector<uint64_t> by_key = Numbers(n, "SELECT v FROM t.b WHERE v = 1", level);
    std::ranges::copy(Numbers(n, "SELECT v FROM t.b WHERE v = 2", level),
                      std::back_inserter(by_key));
    return std::ranges::is_permutation(of_table, by_key) &&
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

inline constexpr absl::Duration kLost = absl::InfiniteDuration();
inline constexpr char kSetOneRow[] = "UPDATE t.a SET v = 1 WHERE k = 1";
inline constexpr char kChangeOneRow[] = "UPDATE t.a SET v = 2 WHERE k = 1";
inline constexpr char kSetManyRows[] =
    "UPDATE t.a SET v = 1 WHERE k IN (1, 2, 3, 4, 5, 6, 7, 8, 9)";

// `story` returns whether the view was right.
inline void ExpectOnlyBugFails(base::SeededBugs bug, int factor,
                               absl::FunctionRef<bool(ViewStory&)> story) {
  for (const bool seeded : {true, false}) {
    ViewStory run(seeded ? bug : base::SeededBugs(), factor);
    EXPECT_EQ(story(run), !seeded);
  }
}

}  // namespace tholos::sim
