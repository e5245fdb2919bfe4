// The memory of rows that a SELECT holds while it reads more.
#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "base/errors.h"
#include "base/strings.h"
#include "cql/result_receiver.h"
#include "cql/testing/memory_node.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::cql {
namespace {

struct BoundedReceiver final : ResultReceiver {
  absl::Status Reserve(size_t bytes) override {
    reserved.push_back(bytes);
    return bytes <= bytes_max ? absl::OkStatus() : base::Overloaded("full");
  }

  bool ReserveToReadOn(size_t bytes) override { return bytes <= bytes_max / 2; }

  size_t bytes_max = 0;
  std::vector<size_t> reserved;
};

// Each read brings one of 30 rows of 100 kB.
class HeldRowsTest : public testing::Test {
 protected:
  static constexpr size_t kValueBytes = 100'000;

  void SetUp() override {
    node_.Run(
        "CREATE KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
        "1}");
    node_.Run(
        "CREATE TABLE ks.t (k int, c int, v text, near vector<float, 2>, PRIMARY KEY (k, c))");
    node_.Run("CREATE CUSTOM INDEX ON ks.t (near) USING 'sai'");
    for (int c = 0; c < 30; ++c) {
      node_.Run(base::StrCat("INSERT INTO ks.t (k, c, v, near) VALUES (0, ", c, ", '",
                             std::string(kValueBytes, 'x'), "', [1, ", c, "])"));
    }
    node_.coordinator.rows_max = 1;
  }

  MemoryNode node_;
  BoundedReceiver receiver_;
};

TEST_F(HeldRowsTest, AStatementWithoutMemoryForItsRowsReadsNoMore) {
  for (const char* select :
       {"SELECT v FROM ks.t", "SELECT v FROM ks.t WHERE k = 0",
        "SELECT v FROM ks.t WHERE k IN (0, 1) ORDER BY c DESC LIMIT 3",
        "SELECT max(v) FROM ks.t WHERE k = 0 GROUP BY k, c",
        "SELECT v FROM ks.t WHERE k = 0 ORDER BY near ANN OF [1, 1] LIMIT 5"}) {
    // A coordinator does not shorten the read of a single partition (RequestOptions::isolated).
    const bool isolated = absl::StrContains(select, "k = 0") && !absl::StrContains(select, "ANN");
    node_.coordinator.rows_max = isolated ? UINT32_MAX : 1;
    for (const bool unpaged : {false, true}) {
      node_.coordinator.reads = 0;
      EXPECT_EQ(node_.Execute(select, {.unpaged = unpaged, .receiver = &receiver_}).status(),
                base::Overloaded("full"))
          << select;
      // The first read of IN has both keys. The partition that lacked room there is read again.
      EXPECT_LE(node_.coordinator.reads, absl::StrContains(select, " IN ") ? 3 : 2) << select;
    }
  }
}

TEST_F(HeldRowsTest, APageEndsEarlyAndTheNextOneContinuesIt) {
  receiver_.bytes_max = 5 * kValueBytes;
  std::vector<uint32_t> pages;
  std::string paging_state;
  do {
    const auto result = node_.Execute("SELECT v FROM ks.t LIMIT 10",
                                      {.paging_state = paging_state, .receiver = &receiver_});
    ASSERT_TRUE(result.ok()) << result.status();
    const auto& rows = std::get<RowsResult>(result->result);
    pages.push_back(rows.row_count);
    paging_state = rows.paging_state;
    if (paging_state.empty()) break;
    EXPECT_THAT(result->warnings, testing::ElementsAre(testing::HasSubstr("client_memory")));
  } while (pages.size() < 10);
  EXPECT_THAT(pages, testing::ElementsAre(3, 3, 3, 1));
}

// Large unpaged results wait for one another. The receiver would refuse all but one.
TEST_F(HeldRowsTest, RowsInTheRoomOfUnpagedResultsAreReservedOnlyAtTheEnd) {
  receiver_.bytes_max = 31 * kValueBytes;
  ASSERT_TRUE(node_.Execute("SELECT v FROM ks.t", {.unpaged = true, .receiver = &receiver_}).ok());
  ASSERT_GT(receiver_.reserved.size(), 1);
  EXPECT_GT(receiver_.reserved.back(), 30 * kValueBytes);
  receiver_.reserved.pop_back();
  EXPECT_THAT(receiver_.reserved,
              testing::Each(testing::Lt(QueryLimits().page_bytes_max + 2 * kValueBytes)));
}

TEST_F(HeldRowsTest, NearestRowsThatFitIntoNoFrameAreRefused) {
  std::string columns = "v";
  for (int i = 1; i < 100; ++i) columns += ", v";
  const auto select = [&](int limit) {
    return node_
        .Execute(base::StrCat("SELECT ", columns,
                              " FROM ks.t WHERE k = 0 ORDER BY near ANN OF [1, 30] LIMIT ", limit))
        .status();
  };
  EXPECT_EQ(select(2), absl::OkStatus()) << "rows that are replaced do not count";
  EXPECT_THAT(base::ToStd(select(30).message()), testing::HasSubstr("lower the LIMIT"));
}

}  // namespace
}  // namespace tholos::cql
