// Indexes on a simulated cluster: vector search behind stale entries, and the tables that show a build.
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/random.h"
#include "cql/testing/memory_node.h"
#include "data/similarity.h"
#include "gmock/gmock.h"
#include "tests/sim/scenarios/story.h"

namespace tholos::sim {
namespace {

using enum coordinator::ConsistencyLevel;
using Embedding = std::vector<float>;

enum class Staleness : uint8_t { kDeleted, kExpired, kEmbeddedAgain };

// The table t.docs, and a model of its live rows. The row `id` is in the partition id % 20.
class Documents : public CqlStory {
 public:
  static constexpr uint64_t kRows = 600;
  static constexpr uint64_t kLimit = 10;

  Documents(size_t nodes, size_t dimension)
      : CqlStory(nodes, static_cast<int>(nodes)), dimension_(dimension) {}

  bool Load() {
    if (!Start() ||
        !CreateTable("docs", base::StrCat("k bigint, id bigint, tag bigint, v vector<float, ",
                                          dimension_, ">, PRIMARY KEY (k, id)")) ||
        !Execute("CREATE INDEX ON t.docs (v) USING 'sai' WITH OPTIONS = {'similarity_function': "
                 "'euclidean'}")) {
      return false;
    }
    query_ = Draw(0);
    for (uint64_t id = 0; id < kRows; ++id) Write(id, live_[id] = Draw(0), 0);
    return true;
  }

  // These are the rows nearest to the query, which is the worst case.
  void MakeStale(Staleness how, size_t count) {
    for (const uint64_t id : Nearest(count, 1)) {
      if (how == Staleness::kEmbeddedAgain) {
        Write(id, live_[id] = Draw(3), 0);
        continue;
      }
      if (how == Staleness::kExpired) Write(id, live_[id], 1);
      if (how == Staleness::kDeleted)
        Must(base::StrCat("DELETE FROM t.docs WHERE k = ", id % 20, " AND id = ", id));
      live_.erase(id);
    }
    simulation().RunFor(absl::Seconds(2));
  }

  void Flush() {
    bool flushed = false;
    cluster().FlushAndCompact(0, false, [&flushed] { flushed = true; });
    EXPECT_TRUE(Await([&] { return flushed; }, absl::Minutes(1), "the flush"));
  }

  // The share of the nearest live rows that a search returns, with a filter for every second row if `every` is 2.
  double Recall(int node, uint64_t every) {
    const std::vector<uint64_t> wanted = Nearest(kLimit, every);
    const std::vector<uint64_t> found = Search(node, every == 1 ? "" : "WHERE tag = 0");
    EXPECT_EQ(found.size(), wanted.size());
    const auto hits = std::ranges::count_if(
        found, [&](uint64_t id) { return std::ranges::count(wanted, id) > 0; });
    return static_cast<double>(hits) / static_cast<double>(wanted.size());
  }

  std::vector<uint64_t> Search(int node, const std::string& where) {
    return Numbers(
        node,
        base::StrCat("SELECT id FROM t.docs ", where, " ORDER BY v ANN OF ", Literal(query_),
                     " LIMIT ", kLimit, where.empty() ? "" : " ALLOW FILTERING"),
        kQuorum);
  }

 private:
  static std::string Literal(const Embedding& vector) {
    return base::StrCat("[", absl::StrJoin(vector, ","), "]");
  }

  Embedding Draw(float offset) {
    Embedding vector(dimension_);
    for (float& component : vector)
      component = offset + static_cast<float>(draws_.Between(-64, 64)) / 64;
    return vector;
  }

  void Must(const std::string& statement) { EXPECT_EQ(Run(0, statement), absl::OkStatus()); }

  void Write(uint64_t id, const Embedding& vector, int ttl) {
    Must(base::StrCat("INSERT INTO t.docs (k, id, tag, v) VALUES (", id % 20, ", ", id, ", ",
                      id % 2, ", ", Literal(vector), ") USING TTL ", ttl));
  }

  std::vector<uint64_t> Nearest(size_t count, uint64_t every) const {
    std::vector<std::pair<float, uint64_t>> all;
    for (const auto& [id, vector] : live_) {
      if (id % every == 0)
        all.emplace_back(-data::SimilarityOf(data::Similarity::kEuclidean, query_, vector), id);
    }
    std::ranges::sort(all);
    std::vector<uint64_t> ids(std::min(count, all.size()));
    for (size_t i = 0; i < ids.size(); ++i) ids[i] = all[i].second;
    return ids;
  }

  const size_t dimension_;
  base::RandomStream draws_{7};
  Embedding query_;
  std::map<uint64_t, Embedding> live_;
};

class StaleVectors : public ::testing::TestWithParam<Staleness> {};

// Half, 90 %, 97 % and 99 % of the rows are stale in turn.
TEST_P(StaleVectors, DoNotHideTheNearestLiveRows) {
  Documents docs(1, 8);
  ASSERT_TRUE(docs.Load());
  for (const size_t more : {300, 240, 42, 12}) {
    docs.MakeStale(GetParam(), more);
    for (const bool flushed : {false, true}) {
      SCOPED_TRACE(base::StrCat(more, " more are stale, flushed: ", flushed));
      if (flushed) docs.Flush();
      EXPECT_GE(docs.Recall(0, 1), 0.9);
      EXPECT_GE(docs.Recall(0, 2), 0.9);
    }
  }
}

// Node 2 misses the changes, and the node that holds its hints is down.
TEST_P(StaleVectors, OfOneReplicaDoNotHideThemEither) {
  Documents docs(3, 8);
  ASSERT_TRUE(docs.Load());
  docs.Kill(2);
  docs.MakeStale(GetParam(), 200);
  docs.cluster().Kill(0);
  docs.cluster().Boot(2);
  docs.simulation().RunFor(absl::Seconds(30));
  EXPECT_GE(docs.Recall(2, 1), 0.9);
}

INSTANTIATE_TEST_SUITE_P(All, StaleVectors,
                         ::testing::Values(Staleness::kDeleted, Staleness::kExpired,
                                           Staleness::kEmbeddedAgain));

// The candidates of one partition take more bytes than its share of a page.
TEST(VectorSearch, ReadsAllCandidatesOfLargeRows) {
  Documents docs(1, 8);
  ASSERT_TRUE(docs.Load());
  ASSERT_TRUE(docs.Execute("ALTER TABLE t.docs ADD body text"));
  docs.MakeStale(Staleness::kDeleted, 100);
  const std::vector<uint64_t> nearest = docs.Search(0, "");
  ASSERT_EQ(nearest.size(), Documents::kLimit);
  const uint64_t partition = std::ranges::max(nearest) % 20;
  for (uint64_t id = partition; id < Documents::kRows; id += 20) {
    ASSERT_TRUE(docs.Execute(base::StrCat("UPDATE t.docs SET body = '", std::string(12000, 'x'),
                                          "' WHERE k = ", partition, " AND id = ", id)));
  }
  EXPECT_EQ(docs.Recall(0, 1), 1);
  EXPECT_EQ(docs.Recall(0, 2), 1);
  EXPECT_THAT(docs.Search(0, "WHERE id < 50"),
              ::testing::AllOf(::testing::SizeIs(10), ::testing::Each(::testing::Lt(50))));
}

TEST(IndexTables, ShowAnIndexAsBuiltOnlyWhenItAnswers) {
  Documents docs(1, 2);
  ASSERT_TRUE(docs.Load());
  const auto show = [&](const std::string& select) {
    return cql::Show(docs.cluster().QueryAndWait(0, select));
  };
  const std::string info =
      "SELECT index_name FROM system.\"IndexInfo\" WHERE table_name = 't' AND index_name = "
      "'by_tag'";
  const std::string view =
      "SELECT is_queryable, is_building FROM system_views.sai_column_indexes WHERE keyspace_name = "
      "'t' AND index_name = 'by_tag'";
  for (int i = 0; i < 100; ++i)
    docs.cluster().machine(0).files().FailNext(
        {.op = base::sim::DiskOp::kOpen, .path_contains = "/indexes/"});
  ASSERT_TRUE(docs.Execute("CREATE INDEX by_tag ON t.docs (tag) USING 'sai'"));
  docs.simulation().RunFor(absl::Seconds(1));
  EXPECT_THAT(show(info), ::testing::Not(::testing::HasSubstr("by_tag")));
  EXPECT_THAT(show(view), ::testing::HasSubstr("false | true"));
  EXPECT_FALSE(docs.Run(0, "SELECT id FROM t.docs WHERE tag = 1").ok());
  EXPECT_EQ(docs.Recall(0, 2), 1) << "with ALLOW FILTERING a search reads everything instead";
  docs.cluster().machine(0).files().ForgetPlannedFaults();
  docs.simulation().RunFor(absl::Seconds(10));
  EXPECT_THAT(show(info), ::testing::HasSubstr("by_tag"));
  EXPECT_THAT(show(view), ::testing::HasSubstr("true | false"));
  EXPECT_EQ(docs.Numbers(0, "SELECT id FROM t.docs WHERE tag = 1").size(), Documents::kRows / 2);
}

TEST(IndexOptions, ThatHaveNoEffectAreWarnedOf) {
  cql::MemoryNode node;
  node.Run(
      "CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}");
  node.Run("CREATE TABLE t.docs (k int PRIMARY KEY, v text)");
  const auto created = node.Execute(
      "CREATE CUSTOM INDEX ON t.docs (v) USING 'SASIIndex' WITH OPTIONS = "
      "{'analyzed': 'true', 'tokenization_enable_stemming': 'true'}");
  ASSERT_TRUE(created.ok()) << created.status();
  EXPECT_THAT(
      created->warnings,
      ::testing::ElementsAre(::testing::HasSubstr("'tokenization_enable_stemming' has no effect")));
}

}  // namespace
}  // namespace tholos::sim
