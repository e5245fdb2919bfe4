// A read of one partition sees each write to it whole or not at all.
#include <set>

#include "gmock/gmock.h"
#include "node/node_options.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

using Level = coordinator::ConsistencyLevel;

// Each batch gives all rows of partition 0 one version. Reads of a tiny partition keep the coordinator's guess of sizes small.
class RewrittenPartition : public CqlStory {
 public:
  RewrittenPartition(uint64_t seed, const base::SeededBugs& faults, int rows, size_t row_bytes)
      : CqlStory(3, 3, {.seed = seed, .faults = faults}), rows_(rows), random_(seed) {
    EXPECT_TRUE(Start() &&
                CreateTable("rows", "p int, c int, v bigint, pad text, PRIMARY KEY (p, c)"));
    EXPECT_TRUE(Execute("INSERT INTO t.rows (p, c, v) VALUES (1, 0, 0)"));
    for (int c = 0; c < rows; ++c)
      EXPECT_TRUE(Execute(base::StrCat("INSERT INTO t.rows (p, c, v, pad) VALUES (0, ", c, ", 0, '",
                                       std::string(row_bytes, 'x'), "')")));
    cluster().network().SetFilter(
        [this](const rpc::SimNetwork::Sent&) { return absl::Microseconds(random_.Below(2000)); });
  }

  // How many of the answers have several versions. `merges`: the statement also names empty partitions.
  int TornReads(const std::string& selection, const std::string& order = "", bool merges = false) {
    const auto select = [&](int p) {
      if (merges)
        return base::StrCat("SELECT ", selection, " FROM t.rows WHERE p IN (", p,
                            ", 2, 3, 4, 5, 6, 7, 8)", order);
      return base::StrCat("SELECT ", selection, " FROM t.rows WHERE p = ", p, order);
    };
    int torn = 0;
    for (int round = 0; round < 8; ++round) {
      for (int i = 0; i < 30; ++i) EXPECT_EQ(Run(0, select(1)), absl::OkStatus());
      std::optional<absl::StatusOr<cql::QueryResult>> answer;
      cluster().Query(0, select(0), AtLevel(Level::kQuorum), absl::Seconds(10),
                      [&](auto result) { answer = std::move(result); });
      while (!answer.has_value()) Rewrite();
      EXPECT_EQ(answer->status(), absl::OkStatus());
      if (answer->ok()) torn += IsTorn(RowsOf(**answer)) ? 1 : 0;
    }
    return torn;
  }

 private:
  void Rewrite() {
    std::string batch = "BEGIN UNLOGGED BATCH ";
    ++version_;
    for (int c = 0; c < rows_; ++c)
      base::StrAppend(&batch, "UPDATE t.rows SET v = ", version_, " WHERE p = 0 AND c = ", c, "; ");
    EXPECT_EQ(Run(1, batch + "APPLY BATCH"), absl::OkStatus());
  }

  // The first two columns are versions. An aggregate has one row.
  bool IsTorn(const Rows& rows) const {
    EXPECT_THAT(rows.rows.size(), testing::AnyOf(1, rows_));
    EXPECT_EQ(rows.paging_state, "");
    std::set<std::optional<uint64_t>> versions;
    for (size_t i = 0; i < rows.rows.size(); ++i)
      versions.insert({BigintAt(rows, i, 0), BigintAt(rows, i, 1)});
    return versions.size() > 1;
  }

  const int rows_;
  base::RandomStream random_;
  int version_ = 0;
};

TEST(Isolation, APageOfOnePartitionIsOneRead) {
  for (const uint64_t seed : {1, 2, 3}) {
    RewrittenPartition story(seed, {}, 20, 2000);
    EXPECT_EQ(story.TornReads("v, v, pad"), 0) << seed;
    EXPECT_EQ(story.TornReads("v, v, pad", " ORDER BY c DESC"), 0) << seed;
    EXPECT_EQ(story.TornReads("min(v), max(v), max(pad)"), 0) << seed;
    EXPECT_EQ(story.TornReads("v, v, pad", " ORDER BY c DESC LIMIT 20", /*merges=*/true), 0)
        << seed;
  }
  RewrittenPartition seeded(3, {"page_of_several_reads"}, 20, 2000);
  EXPECT_GT(seeded.TornReads("v, v, pad"), 0);
}

TEST(Isolation, ACollectionIsReadWhole) {
  CqlStory story(3, 3);
  ASSERT_TRUE(story.Start() && story.CreateTable("bags", "p int PRIMARY KEY, m map<int, bigint>"));
  ASSERT_TRUE(story.Execute("UPDATE t.bags SET m = {0: 0} WHERE p IN (0, 1)"));
  for (int version = 1; version <= 40; ++version) {
    std::string elements;
    for (int key = 0; key < 300; ++key)
      base::StrAppend(&elements, key == 0 ? "" : ", ", key, ": ", version);
    for (int i = 0; i < 30; ++i)
      ASSERT_EQ(story.Run(0, "SELECT m FROM t.bags WHERE p = 1"), absl::OkStatus());
    story.cluster().Query(1, "UPDATE t.bags SET m = m + {" + elements + "} WHERE p = 0",
                          AtLevel(Level::kQuorum), absl::Seconds(10),
                          [](const auto& result) { EXPECT_EQ(result.status(), absl::OkStatus()); });
    story.simulation().RunFor(absl::Microseconds(50 * version));
    const std::string spread =
        "SELECT collection_max(map_values(m)) - collection_min(map_values(m)) FROM t.bags WHERE p "
        "= 0";
    EXPECT_THAT(story.Numbers(0, spread, Level::kQuorum), testing::ElementsAre(0));
    story.simulation().RunFor(absl::Seconds(1));
  }
}

TEST(Isolation, APageEndsAtTheLimitOfOneRead) {
  constexpr int kRows = 1200;
  CqlStory story(1, 1);
  story.cluster().Configure([](int, node::NodeOptions& options) {
    options.engine.memtable_bytes_max = options.engine.commitlog_bytes_max = 64 << 20;
  });
  ASSERT_TRUE(story.Start() &&
              story.CreateTable("rows", "p int, c bigint, pad text, PRIMARY KEY (p, c)"));
  for (int c = 0; c < kRows; ++c)
    ASSERT_TRUE(story.Execute(base::StrCat("INSERT INTO t.rows (p, c, pad) VALUES (0, ", c, ", '",
                                           std::string(15'000, 'x'), "')")));
  const auto result = story.cluster().QueryAndWait(
      0, "SELECT c FROM t.rows WHERE p = 0 AND pad > '' ALLOW FILTERING", {});
  ASSERT_EQ(result.status(), absl::OkStatus());
  const Rows page = RowsOf(*result);
  EXPECT_NE(page.paging_state, "");
  EXPECT_NEAR(page.rows.size(), data::kIsolatedBytesMax / 15'000.0, 50);
  EXPECT_THAT(story.Numbers(0, "SELECT count(pad) FROM t.rows WHERE p = 0"),
              testing::ElementsAre(kRows));
}

TEST(Isolation, OnlyAReadOfOnePartitionIsSerial) {
  CqlStory story(3, 3);
  ASSERT_TRUE(story.Start() && story.CreateTable("rows", "p int PRIMARY KEY, v int") &&
              story.Execute("CREATE INDEX ON t.rows (v)"));
  story.simulation().RunFor(absl::Seconds(5));
  for (const Level level : {Level::kSerial, Level::kLocalSerial}) {
    EXPECT_EQ(story.Run(0, "SELECT v FROM t.rows WHERE p = 1", level), absl::OkStatus());
    for (const std::string where : {"", " WHERE token(p) > 0", " WHERE v = 1"})
      EXPECT_THAT(story.Run(0, "SELECT v FROM t.rows" + where, level).ToString(),
                  testing::HasSubstr("read one partition"))
          << where;
  }
}

TEST(Isolation, ItHoldsBeyondTheSizeOfAnOrdinaryRead) {
  for (const bool seeded : {false, true}) {
    RewrittenPartition story(3, {seeded ? "page_of_several_reads" : ""}, 200, 8000);
    EXPECT_EQ(story.TornReads("v, v, pad") > 0, seeded);
    EXPECT_EQ(story.TornReads("min(v), max(v), max(pad)") > 0, seeded);
  }
}

}  // namespace
}  // namespace tholos::sim
