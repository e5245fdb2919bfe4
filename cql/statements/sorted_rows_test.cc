// ORDER BY over several partitions, where keys, sizes and timing are awkward.
#include "cql/statements/sorted_rows.h"

#include <string>
#include <vector>

#include "base/coding.h"
#include "base/strings.h"
#include "cql/rows.h"
#include "cql/testing/memory_node.h"
#include "gmock/gmock.h"

namespace tholos::cql {
namespace {

class SortedRowsTest : public testing::Test {
 protected:
  SortedRowsTest() {
    node.Run(
        "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "1}");
  }

  // The first column of each row, and "|" between pages.
  std::string Pages(const std::string& select, QueryOptions options) {
    std::string shown;
    for (int pages = 0; pages < 100; ++pages) {
      const RowsResult page = node.Rows(select, options);
      for (const std::vector<data::Value>& row : DecodeRows(page))
        base::StrAppend(&shown, data::DecodeInt(row.at(0).value_or("")));
      if (page.paging_state.empty()) break;
      shown += "|";
      options.paging_state = page.paging_state;
    }
    return shown;
  }

  MemoryNode node;
};

TEST_F(SortedRowsTest, APageEndsAtItsBytes) {
  node.Run("CREATE TABLE ks.t (k int, c int, v blob, PRIMARY KEY (k, c))");
  for (int c = 0; c < 7; ++c) {
    const std::string insert =
        base::StrCat("INSERT INTO ks.t (k, c, v) VALUES (", c * 5 % 3, ", ", c, ", ?)");
    ASSERT_TRUE(node.Execute(insert, {.values = {{.value = std::string(800 << 10, 'v')}}}).ok());
  }
  const std::string select = "SELECT c, v FROM ks.t WHERE k IN (0, 1, 2) ORDER BY c DESC";
  EXPECT_EQ(Pages(select, {}), "654|321|0");
  EXPECT_EQ(Pages(select, {.unpaged = true}), "6543210");
}

TEST_F(SortedRowsTest, RowsOfACompactTableMayLackColumns) {
  node.Run(
      "CREATE TABLE ks.t (k int, a int, b int, v int, PRIMARY KEY (k, a, b)) WITH COMPACT STORAGE");
  for (const char* row :
       {"a, v) VALUES (1, 1, 1", "a, v) VALUES (2, 1, 2", "a, b, v) VALUES (1, 1, 1, 3",
        "a, b, v) VALUES (2, 1, 1, 4", "a, v) VALUES (1, 2, 5"})
    node.Run(base::StrCat("INSERT INTO ks.t (k, ", row, ")"));
  const std::string select = "SELECT v FROM ks.t WHERE k IN (1, 2) ORDER BY ";
  EXPECT_EQ(Pages(select + "a, b", {.page_size = 1}), "1|2|3|4|5|");
  EXPECT_EQ(Pages(select + "a DESC, b DESC", {.page_size = 1}), "5|3|4|1|2|");
}

// The missing field makes the decoded value longer than any that could be written.
TEST_F(SortedRowsTest, AKeyMayGrowWhenItIsDecoded) {
  node.Run("CREATE TABLE ks.t (k int, c frozen<tuple<blob, int>>, PRIMARY KEY (k, c))");
  std::string tuple;
  base::PutBigEndian32(&tuple, 65'530);
  tuple.append(65'530, 'x');
  ASSERT_EQ(node.Execute("INSERT INTO ks.t (k, c) VALUES (1, ?)", {.values = {{.value = tuple}}})
                .status(),
            absl::OkStatus());
  EXPECT_EQ(Pages("SELECT k FROM ks.t WHERE k IN (1, 2) ORDER BY c", {.page_size = 1}), "1|");
}

TEST_F(SortedRowsTest, APagingStateServesOnlyItsOrder) {
  node.Run("CREATE TABLE ks.t (k int, c int, PRIMARY KEY (k, c))");
  node.Run("INSERT INTO ks.t (k, c) VALUES (1, 1)");
  const std::string select = "SELECT c FROM ks.t WHERE k IN (1, 2)";
  const QueryOptions next{.paging_state =
                              node.Rows(select + " ORDER BY c", {.page_size = 1}).paging_state};
  EXPECT_EQ(node.Execute(select + " ORDER BY c LIMIT 5", next).status(), absl::OkStatus());
  for (const char* other : {"", " ORDER BY c DESC"})
    EXPECT_THAT(node.Execute(select + other, next).status().ToString(),
                testing::HasSubstr("another table or order"));
  const std::string limited = " ORDER BY c PER PARTITION LIMIT 2";
  const QueryOptions counted{.paging_state =
                                 node.Rows(select + limited, {.page_size = 1}).paging_state};
  EXPECT_THAT(node.Execute("SELECT c FROM ks.t WHERE k IN (1, 2, 3)" + limited, counted)
                  .status()
                  .ToString(),
              testing::HasSubstr("other values of the partition key"));
}

TEST_F(SortedRowsTest, TheLimitOfAPartitionCountsWhatEarlierPagesHaveReturned) {
  node.Run("CREATE TABLE ks.t (k int, c int, v int, PRIMARY KEY (k, c))");
  const auto rest_after = [this](const std::string& clauses, const std::string& change) {
    node.Run("DELETE FROM ks.t WHERE k IN (1, 2)");
    for (int v = 0; v < 8; ++v) {
      node.Run(base::StrCat("INSERT INTO ks.t (k, c, v) VALUES (", 1 + (v % 2), ", ", v / 2, ", ",
                            v, ")"));
    }
    const std::string select = "SELECT v FROM ks.t WHERE k IN (1, 2) " + clauses;
    const RowsResult first = node.Rows(select, {.page_size = 1});
    node.Run(change);
    return Pages(select, {.page_size = 1, .paging_state = first.paging_state});
  };
  const std::string deletion = "DELETE FROM ks.t WHERE k = 1 AND c = 0";
  for (const std::string& change :
       {deletion, std::string("INSERT INTO ks.t (k, c, v) VALUES (1, -1, 9)")}) {
    EXPECT_EQ(rest_after("ORDER BY c PER PARTITION LIMIT 2", change), "1|2|3|") << change;
    EXPECT_EQ(rest_after("GROUP BY k, c ORDER BY c PER PARTITION LIMIT 2", change), "1|2|3|")
        << change;
  }
  EXPECT_EQ(rest_after("GROUP BY k ORDER BY c", deletion), "1|");
}

// Partition 0 has the row 0 until it is read a second time. Each other one has the row of its number, plus one.
TEST_F(SortedRowsTest, RowsThatAreDeletedBetweenTwoRoundsDoNotShortenTheResult) {
  node.Run("CREATE TABLE ks.t (k int, c int, PRIMARY KEY (k, c))");
  const auto table = node.state.Get()->schema().FindTable("ks", "t");
  int reads_of_first = 0;
  node.coordinator.pages = [&](const data::ReadCommand& command) {
    data::Partition partition{.key = command.key.value_or(data::DecoratedKey())};
    const int k = data::DecodeInt(partition.key.key);
    if (k == 0 && reads_of_first++ > 0) return coordinator::ReadPage();
    partition.rows.push_back(
        {.clustering = *data::EncodeClustering(*table, {data::EncodeInt(k == 0 ? 0 : k + 1)}),
         .liveness = data::Liveness::At(1)});
    return coordinator::ReadPage{.partitions = {partition}};
  };
  EXPECT_EQ(Pages("SELECT c FROM ks.t WHERE k IN (0, 1, 2, 3, 4, 5, 6, 7) ORDER BY c LIMIT 3",
                  {.unpaged = true}),
            "234");
}

}  // namespace
}  // namespace tholos::cql
