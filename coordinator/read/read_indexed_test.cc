// Rows found by a secondary index, over replicas that differ.
#include "coordinator/read/read_indexed.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "coordinator/testing/test_cluster.h"
#include "data/index_terms.h"

namespace tholos::coordinator {
namespace {

using enum ConsistencyLevel;

IndexCondition Equals(const TestCluster& cluster, const std::string& index,
                      const std::string& value) {
  const auto table = cluster.state()->schema().FindTable(TestCluster::kTable);
  const data::IndexTerms terms(*table, *data::FindIndex(*table, index));
  return {index, {terms.Equal(value)}};
}

absl::StatusOr<ReadPage> Find(TestCluster& cluster, int node, IndexCondition condition,
                              data::ReadCommand command, ConsistencyLevel level) {
  const base::Deadline deadline = cluster.sim_node(node).clock().Now() + absl::Seconds(20);
  return cluster.Run(node, [&] {
    return cluster.coordinator(node).Find(std::move(condition), std::move(command),
                                          {level, deadline});
  });
}

// Each write is at two of three replicas, as a QUORUM leaves it; at QUORUM an index finds what the
// merge of all has, page by page, whichever replica lacks what.
class IndexedReadTest : public testing::TestWithParam<int> {
 protected:
  static std::string AnyValue(base::RandomStream& random) {
    return absl::StrCat("v", random.Below(4));
  }
};

TEST_P(IndexedReadTest, FindsWhatAQuorumHas) {
  const uint64_t seed =
      base::sim::SeedFromEnvironment(0) * 1000 + static_cast<uint64_t>(GetParam());
  SCOPED_TRACE(absl::StrCat("seed ", seed));
  base::RandomStream random(seed);
  TestCluster cluster({.seed = seed, .even_slices = random.Chance(0.5), .indexed = true});
  std::map<std::string, data::Partition> everything;
  for (int i = 0; i < 80; ++i) {
    const std::string key = absl::StrCat("p", random.Below(8));
    const std::string clustering = absl::StrCat("c", random.Below(8));
    const data::Timestamp timestamp = 1 + i;
    const data::Mutation mutation = random.Chance(0.15)
                                        ? DeleteRow(key, clustering, timestamp)
                                        : PutRow(key, clustering, timestamp, AnyValue(random));
    const auto without = random.Below(3);
    for (uint64_t node = 0; node < 3; ++node) {
      if (node != without) cluster.Apply(static_cast<int>(node), mutation);
    }
    auto [at, fresh] =
        everything.try_emplace(key, data::Partition{.key = data::DecoratedKey::Of(key)});
    data::MergeInto(&at->second, mutation.update);
  }
  for (int query = 0; query < 10; ++query) {
    const std::string value = AnyValue(random);
    std::set<std::string> expected;
    for (const auto& [key, partition] : everything) {
      for (const data::Row& row : partition.rows) {
        const data::Cell* cell = row.Find(0);
        if (cell != nullptr && !cell->tombstone && cell->value == value) {
          expected.insert(absl::StrCat(key, "/", row.clustering));
        }
      }
    }
    std::set<std::string> found;
    data::ReadCommand command = ReadEverything();
    for (int pages = 0;; ++pages) {
      ASSERT_LT(pages, 200) << "no progress";
      command.row_limit = static_cast<uint32_t>(1 + random.Below(6));
      const auto page = Find(cluster, static_cast<int>(random.Below(3)),
                             Equals(cluster, "by_v", value), command, kQuorum);
      ASSERT_TRUE(page.ok()) << page.status();
      for (const data::Partition& partition : page->partitions) {
        for (const data::Row& row : partition.rows) {
          const data::Cell* cell = row.Find(0);
          if (cell == nullptr || cell->value != value) continue;
          EXPECT_TRUE(found.insert(absl::StrCat(partition.key.key, "/", row.clustering)).second)
              << "found twice";
        }
      }
      if (!page->next.has_value()) break;
      command.after = page->next;
    }
    EXPECT_EQ(found, expected) << value;
  }
}

data::Mutation PutCell(const std::string& key, const std::string& clustering, data::ColumnId column,
                       data::Timestamp timestamp, const std::string& value) {
  data::Mutation mutation = PutRow(key, clustering, timestamp, value);
  mutation.update.rows[0].cells[0].column = column;
  return mutation;
}

bool Has(const data::Row& row, data::ColumnId column, const std::string& value) {
  const data::Cell* cell = row.Find(column);
  return cell != nullptr && !cell->tombstone && cell->value == value;
}

// The same by two conditions. Each column is new at other replicas, so a row that fulfils both may do so
// at none of them.
TEST_P(IndexedReadTest, FindsWhatAQuorumHasByTwoConditions) {
  const uint64_t seed =
      base::sim::SeedFromEnvironment(0) * 1000 + static_cast<uint64_t>(GetParam());
  SCOPED_TRACE(absl::StrCat("seed ", seed));
  base::RandomStream random(seed);
  TestCluster cluster({.seed = seed, .even_slices = random.Chance(0.5), .indexed = true});
  std::map<std::string, data::Partition> everything;
  for (int i = 0; i < 300; ++i) {
    const std::string key = absl::StrCat("p", random.Below(5));
    const std::string clustering = absl::StrCat("c", random.Below(20));
    const data::Mutation mutation =
        random.Chance(0.05)
            ? DeleteRow(key, clustering, 1 + i)
            : PutCell(key, clustering, random.Chance(0.5) ? 0 : 2, 1 + i, AnyValue(random));
    const auto without = random.Below(3);
    for (uint64_t node = 0; node < 3; ++node) {
      if (node != without) cluster.Apply(static_cast<int>(node), mutation);
    }
    auto [at, fresh] =
        everything.try_emplace(key, data::Partition{.key = data::DecoratedKey::Of(key)});
    data::MergeInto(&at->second, mutation.update);
  }
  for (int query = 0; query < 16; ++query) {
    const std::string v = absl::StrCat("v", query / 4);
    const std::string w = absl::StrCat("v", query % 4);
    // The query reads everything, or one partition in either order.
    data::ReadCommand command = ReadEverything();
    if (random.Chance(0.5)) {
      command.key = data::DecoratedKey::Of(absl::StrCat("p", random.Below(5)));
      command.slices = {{"c0", "c15"}, {"c16", ""}};
      command.reversed = random.Chance(0.5);
    }
    std::vector<std::string> expected;
    for (const auto& [key, partition] : everything) {
      if (command.key.has_value() && command.key->key != key) continue;
      for (const data::Row& row : partition.rows) {
        const bool selected = !command.key.has_value() || row.clustering != "c15";
        if (selected && Has(row, 0, v) && Has(row, 2, w)) {
          expected.push_back(absl::StrCat(key, "/", row.clustering));
        }
      }
    }
    if (command.reversed) std::reverse(expected.begin(), expected.end());
    IndexCondition condition = Equals(cluster, "by_v", v);
    condition.others = {Equals(cluster, "by_w", w)};
    std::vector<std::string> found;
    for (int pages = 0;; ++pages) {
      ASSERT_LT(pages, 200) << "no progress";
      command.row_limit = static_cast<uint32_t>(1 + random.Below(20));
      const auto page =
          Find(cluster, static_cast<int>(random.Below(3)), condition, command, kQuorum);
      ASSERT_TRUE(page.ok()) << page.status();
      for (const data::Partition& partition : page->partitions) {
        for (const data::Row& row : partition.rows) {
          if (!Has(row, 0, v) || !Has(row, 2, w)) continue;
          found.push_back(absl::StrCat(partition.key.key, "/", row.clustering));
        }
      }
      if (!page->next.has_value()) break;
      command.after = page->next;
    }
    // Partitions come in the order of their tokens.
    if (!command.key.has_value()) {
      std::sort(found.begin(), found.end());
      std::sort(expected.begin(), expected.end());
    }
    EXPECT_EQ(found, expected) << v << ", " << w;
  }
}

INSTANTIATE_TEST_SUITE_P(Seeds, IndexedReadTest, testing::Range(1, 31));

TEST(IndexedRead, AStaticValueFindsItsPartition) {
  TestCluster cluster({.indexed = true});
  for (const char* key : {"a", "b"}) {
    ASSERT_TRUE(cluster.Write(0, PutStatic(key, 1, absl::StrCat("of ", key)), kAll).ok());
    for (int i = 0; i < 10; ++i) {
      ASSERT_TRUE(cluster.Write(0, PutRow(key, absl::StrCat("c", i), 2, "v"), kAll).ok());
    }
  }
  data::ReadCommand command = ReadEverything();
  command.row_limit = 4;
  size_t rows = 0;
  for (int pages = 0; pages < 20; ++pages) {
    const auto page = Find(cluster, 1, Equals(cluster, "by_s", "of b"), command, kQuorum);
    ASSERT_TRUE(page.ok()) << page.status();
    for (const data::Partition& partition : page->partitions) {
      EXPECT_EQ(partition.key.key, "b");
      rows += partition.rows.size();
    }
    if (!page->next.has_value()) break;
    command.after = page->next;
  }
  EXPECT_EQ(rows, 10);
}

TEST(IndexedRead, TheIndexWithFewerPlacesIsUsed) {
  TestCluster cluster({.indexed = true});
  for (const char* key : {"a", "b", "c"}) {
    ASSERT_TRUE(cluster.Write(0, PutStatic(key, 1, absl::StrCat("of ", key)), kAll).ok());
    for (int i = 0; i < 10; ++i) {
      ASSERT_TRUE(cluster.Write(0, PutRow(key, absl::StrCat("c", i), 2, "v"), kAll).ok());
    }
  }
  IndexCondition many = Equals(cluster, "by_v", "v");
  const IndexCondition few = Equals(cluster, "by_s", "of b");
  many.others = {few};
  const auto page = Find(cluster, 1, many, ReadEverything(), kQuorum);
  ASSERT_TRUE(page.ok()) << page.status();
  ASSERT_EQ(page->partitions.size(), 1U);
  EXPECT_EQ(page->partitions[0].key.key, "b");
  EXPECT_EQ(page->partitions[0].rows.size(), 10U);
}

// Each condition has 900 rows, both have 10.
TEST(IndexedRead, OnlyRowsThatAllIndexesHaveAreRead) {
  TestCluster cluster({.indexed = true});
  for (int i = 0; i < 1790; ++i) {
    const std::string key = absl::StrCat("p", i % 400);
    const std::string clustering = absl::StrCat("c", i);
    if (i < 900) cluster.Apply(0, PutCell(key, clustering, 0, 1, "x"));
    if (i < 900) cluster.Apply(1, PutCell(key, clustering, 0, 1, "x"));
    if (i >= 890) cluster.Apply(1, PutCell(key, clustering, 2, 1, "y"));
    if (i >= 890) cluster.Apply(2, PutCell(key, clustering, 2, 1, "y"));
  }
  IndexCondition condition = Equals(cluster, "by_v", "x");
  condition.others = {Equals(cluster, "by_w", "y")};
  for (int node = 0; node < 3; ++node) {
    size_t rows = 0;
    data::ReadCommand command = ReadEverything();
    command.row_limit = 200;
    do {
      const auto page = Find(cluster, node, condition, command, kQuorum);
      ASSERT_TRUE(page.ok()) << page.status();
      for (const data::Partition& partition : page->partitions) rows += partition.rows.size();
      command.after = page->next;
    } while (command.after.has_value());
    EXPECT_EQ(rows, 10U);
  }
}

// To find 2,000 places costs more than to read 50 rows. One that does not exist is passed over.
TEST(IndexedRead, AnIndexThatCostsMoreThanItSavesIsLeftOut) {
  TestCluster cluster({.indexed = true});
  for (int i = 0; i < 2045; ++i) {
    const std::string key = absl::StrCat("p", i % 400);
    const std::string clustering = absl::StrCat("c", i);
    if (i < 50) cluster.Apply(0, PutCell(key, clustering, 0, 1, "x"));
    if (i >= 45) cluster.Apply(0, PutCell(key, clustering, 2, 1, "y"));
  }
  IndexCondition condition = Equals(cluster, "by_w", "y");
  condition.others = {Equals(cluster, "by_v", "x"), {"nothing", {{"a", "b"}}}};
  data::ReadCommand command = ReadEverything();
  command.row_limit = 200;
  const auto page = Find(cluster, 0, condition, command, kOne);
  ASSERT_TRUE(page.ok()) << page.status();
  EXPECT_FALSE(page->next.has_value());
  size_t rows = 0;
  for (const data::Partition& partition : page->partitions) rows += partition.rows.size();
  EXPECT_GE(rows, 40U);
  EXPECT_LE(rows, 50U);
}

TEST(IndexedRead, PagesEndEarlyWhileMemoryIsScarce) {
  constexpr size_t kRows = 90;
  for (const bool scarce : {false, true}) {
    TestClusterOptions options{.indexed = true};
    if (scarce) options.coordinator.in_flight_bytes_max = 4 * kRangeReadCost;
    TestCluster cluster(options);
    for (size_t i = 0; i < kRows; ++i) {
      cluster.Apply(0, PutCell(absl::StrCat("p", i), "c", 0, 1, std::string(8000, 'x')));
      cluster.Apply(0, PutCell(absl::StrCat("p", i), "c", 2, 1, "y"));
    }
    std::multiset<std::string> keys;
    int pages = 0;
    data::ReadCommand command = ReadEverything();
    do {
      const auto page = Find(cluster, 0, Equals(cluster, "by_w", "y"), command, kOne);
      ASSERT_TRUE(page.ok()) << page.status();
      for (const data::Partition& partition : page->partitions) keys.insert(partition.key.key);
      command.after = page->next;
      ++pages;
    } while (command.after.has_value());
    EXPECT_EQ(pages, scarce ? 3 : 1);
    EXPECT_EQ(keys.size(), kRows);
    EXPECT_EQ(std::set(keys.begin(), keys.end()).size(), kRows);
  }
}

TEST(IndexedRead, ADeadReplicaIsReplaced) {
  TestCluster cluster({.indexed = true});
  ASSERT_TRUE(cluster.Write(0, PutRow("a", "c", 2, "v"), kAll).ok());
  cluster.Kill(1);  // the others still believe it to be alive
  const auto page = Find(cluster, 0, Equals(cluster, "by_v", "v"), ReadEverything(), kQuorum);
  ASSERT_TRUE(page.ok()) << page.status();
  EXPECT_EQ(page->partitions.size(), 1);
  cluster.SetAlive({0});
  const auto none = Find(cluster, 0, Equals(cluster, "by_v", "v"), ReadEverything(), kQuorum);
  EXPECT_EQ(base::GetRequestError(none.status())->kind, base::RequestErrorKind::kUnavailable);
}

TEST(IndexedRead, AnUnknownIndexIsAnError) {
  TestCluster cluster;
  const auto page = Find(cluster, 0, {"nothing", {{"a", "b"}}}, ReadEverything(), kQuorum);
  EXPECT_FALSE(page.ok());
}

}  // namespace
}  // namespace tholos::coordinator
