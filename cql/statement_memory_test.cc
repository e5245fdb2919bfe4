// What statements allocate, against what they are charged.
#include "cql/statement_memory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <malloc.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <string>

#include "absl/strings/str_replace.h"
#include "base/errors.h"
#include "base/strings.h"
#include "cql/testing/memory_node.h"

namespace {

// Of this program's one thread.
int64_t live_bytes = 0;
int64_t peak_bytes = 0;

}  // namespace

void* operator new(size_t size) {
  void* const memory = std::malloc(size);
  if (memory == nullptr) std::abort();
  live_bytes += static_cast<int64_t>(malloc_usable_size(memory));
  peak_bytes = std::max(peak_bytes, live_bytes);
  return memory;
}

void operator delete(void* memory) noexcept {
  live_bytes -= static_cast<int64_t>(malloc_usable_size(memory));
  std::free(memory);
}

void operator delete(void* memory, size_t /*size*/) noexcept { operator delete(memory); }

namespace tholos::cql {
namespace {

using testing::HasSubstr;

// `pattern` so many times, with # as the number.
std::string Repeated(const std::string& pattern, int count, const std::string& between = ", ") {
  std::string all;
  for (int i = 0; i < count; ++i)
    base::StrAppend(&all, i == 0 ? "" : between,
                    absl::StrReplaceAll(pattern, {{"#", std::to_string(i)}}));
  return all;
}

void CreateTables(MemoryNode& node) {
  node.Run(
      "CREATE KEYSPACE k WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 1}");
  node.Run("USE k");
  node.Run(
      "CREATE TABLE t (p int, c int, v text, l list<int>, m map<int, text>, PRIMARY KEY (p, c))");
  node.Run("CREATE TABLE long_keys (p int, a text, b text, v int, PRIMARY KEY (p, a, b))");
  node.Run("CREATE TABLE wide (p int PRIMARY KEY, " +
           Repeated("a_column_with_a_long_name_# text", 100) + ")");
}

TEST(PlanBytes, AFullCacheOfAnyFormHoldsAboutItsLimit) {
  constexpr int64_t kLimit = 4 << 20;
  const std::string insert = "INSERT INTO t (p, c, v) VALUES (1, #, 'x')";
  const std::string forms[] = {
      "SELECT v FROM t WHERE p = ? AND c = ?",
      "SELECT * FROM wide WHERE p = 1",
      "SELECT JSON * FROM wide",
      "SELECT " + Repeated("v", 200) + " FROM t",
      "SELECT " + Repeated("c + # * p", 200) + " FROM t",
      "SELECT " + Repeated("max(writetime(v))", 200) + " FROM t",
      "SELECT v FROM t WHERE p IN (" + Repeated("#", 1000) + ")",
      "SELECT v FROM t WHERE p IN (" + Repeated("?", 1000) + ")",
      "SELECT v FROM long_keys WHERE p = 1 AND (a, b) IN (" + Repeated("('#', '')", 500) + ")",
      "SELECT v FROM t WHERE " + Repeated("l CONTAINS #", 200, " AND ") + " ALLOW FILTERING",
      Repeated(insert, 1),
      "INSERT INTO t (p, c, v) VALUES (1, 1, '" + std::string(50'000, 'x') + "')",
      "INSERT INTO t (p, c, l) VALUES (1, 1, [" + Repeated("#", 1000) + "])",
      "INSERT INTO t (p, c, l) VALUES (1, 1, [" + Repeated("?", 1000) + "])",
      "INSERT INTO wide JSON ?",
      "INSERT INTO wide (p) VALUES (1) IF NOT EXISTS",
      "UPDATE t SET " + Repeated("m[#] = ?", 300) + " WHERE p = 1 AND c = 1",
      "UPDATE t SET v = 'x' WHERE p = 1 AND c = 1 IF " + Repeated("m[#] = 'x'", 300, " AND "),
      "DELETE FROM t WHERE p = 1",
      "DELETE " + Repeated("m[#]", 300) + " FROM t WHERE p = 1 AND c = 1",
      "BEGIN BATCH " + Repeated(insert, 100, " ") + " APPLY BATCH",
      "BEGIN BATCH " + Repeated("INSERT INTO wide JSON ?", 5, " ") + " APPLY BATCH",
      "BEGIN TRANSACTION LET r = (SELECT * FROM wide WHERE p = 1); IF r IS NULL THEN " +
          Repeated(insert, 20, "; ") + "; END IF COMMIT TRANSACTION",
      "CREATE TABLE other (p int PRIMARY KEY, " + Repeated("a# text", 100) + ")",
      "DESCRIBE SCHEMA"};
  for (const std::string& form : forms) {
    MemoryNode node({.prepared_bytes_max = 64 << 10, .prepared_plan_bytes_max = kLimit});
    CreateTables(node);
    const int64_t before = live_bytes;
    int number = 0;
    const auto prepare = [&] { node.Prepare(base::StrCat(form, " /* ", ++number, " */")); };
    for (int i = 0; i < 4; ++i) prepare();
    const int64_t one = std::max<int64_t>((live_bytes - before) / number, 1024);
    while (number < 4 * kLimit / one) prepare();
    const int64_t held = live_bytes - before;
    EXPECT_LT(held, kLimit * 5 / 4) << form.substr(0, 80);
    EXPECT_GT(held, kLimit / 20) << form.substr(0, 80);
  }
}

class Expansion : public testing::Test {
 protected:
  Expansion() { CreateTables(node_); }

  // The result, which must have taken no more memory than this.
  std::string Within(int64_t bytes, const std::string& query) {
    const int64_t before = peak_bytes = live_bytes;
    const std::string result = Show(node_.Execute(query));
    EXPECT_LT(peak_bytes - before, bytes) << query.substr(0, 20);
    return result;
  }

  MemoryNode node_;
  const std::string value_ = "'" + std::string(100'000, 'x') + "'";
  const std::string keys_ = "(" + Repeated("#", 2000) + ")";
};

TEST_F(Expansion, AWriteOfTooManyRowsIsRefusedBeforeItIsBuilt) {
  const std::string update = "UPDATE t SET v = " + value_;
  const std::string of_rows = update + " WHERE p = 1 AND c IN " + keys_;
  for (const std::string& query :
       {of_rows, "BEGIN BATCH " + of_rows + " APPLY BATCH",
        "BEGIN UNLOGGED BATCH " + update + " WHERE c = 1 AND p IN " + keys_ + " APPLY BATCH"}) {
    EXPECT_THAT(Within(8 << 20, query), HasSubstr("at once, the limit is 67108864"));
  }
  EXPECT_EQ(node_.Rows("SELECT * FROM t").row_count, 0U);
}

TEST_F(Expansion, TheProductOfLongKeysIsRefusedBeforeItIsBuilt) {
  const std::string texts = "(" + Repeated("'#" + std::string(2000, 'x') + "'", 300) + ")";
  const std::string where = " WHERE p = 1 AND a IN " + texts + " AND b IN " + texts;
  for (const char* head : {"SELECT v FROM long_keys", "DELETE FROM long_keys"})
    EXPECT_THAT(Within(16 << 20, head + where), HasSubstr("bytes, the limit is 33554432"));
}

TEST_F(Expansion, SoIsABatchThatIsDecided) {
  node_.Run(
      "CREATE TABLE ranges (p int, a text, b text, c int, s int STATIC, PRIMARY KEY (p, a, b, c))");
  const std::string texts = "(" + Repeated("'#" + std::string(1000, 'x') + "'", 40) + ")";
  const std::string deletes = Repeated(
      "DELETE FROM ranges WHERE p = 1 AND a IN " + texts + " AND b IN " + texts + " AND c > 0", 40,
      " ");
  EXPECT_THAT(Within(128 << 20, "BEGIN BATCH UPDATE ranges SET s = 1 WHERE p = 1 IF s = 5 " +
                                    deletes + " APPLY BATCH"),
              HasSubstr("at once, the limit is 67108864"));
}

TEST(PlanBytes, APlanThatExceedsTheCacheIsKept) {
  MemoryNode node({.prepared_plan_bytes_max = 1 << 20});
  CreateTables(node);
  const int64_t before = live_bytes;
  for (const char* last : {"1", "2", "3"})
    node.Prepare("SELECT v FROM t WHERE p IN (" + Repeated("#", 20'000) + ", " + last + ")");
  EXPECT_GT(live_bytes - before, 2 << 20);
  EXPECT_LT(live_bytes - before, 6 << 20);
}

// The partitions are written a few at a time, and the list of the last one is too short.
TEST_F(Expansion, AnErrorInALaterPartitionLeavesTheEarlierOnesAlone) {
  node_.Run("UPDATE t SET l = [1] WHERE c = 1 AND p IN (" + Repeated("#", 99) + ")");
  EXPECT_THAT(Show(node_.Execute("UPDATE t SET l[0] = 2 WHERE c = 1 AND p IN (" +
                                 Repeated("#", 100) + ")")),
              HasSubstr("error invalid"));
  EXPECT_EQ(node_.Rows("SELECT p FROM t WHERE l CONTAINS 1 ALLOW FILTERING").row_count, 99U);
  node_.Run("UPDATE t SET l[0] = 2 WHERE c = 1 AND p IN (" + Repeated("#", 99) + ")");
  EXPECT_EQ(node_.Rows("SELECT p FROM t WHERE l CONTAINS 2 ALLOW FILTERING").row_count, 99U);
}

class Accounts : public testing::Test {
 protected:
  static constexpr size_t kPool = 3 << 20;
  base::Deadline Soon() { return world_.clock().Now() + absl::Seconds(1); }

  base::sim::TestWorld world_;
  base::Metrics metrics_;
  Overdraft node_{10 * kPool, metrics_};
  StatementPools one_{MemoryPool(kPool), node_};
  StatementPools other_{MemoryPool(kPool), node_};
};

TEST_F(Accounts, OneRequestMayExceedThePoolAndOnlyASecondOneWaits) {
  world_.Run([&]() -> base::Task<void> {
    StatementMemory older;
    StatementMemory second;
    EXPECT_TRUE(older.TryCharge(one_, kPool / 10));
    {
      StatementMemory large;
      StatementMemory smaller;
      EXPECT_TRUE(large.TryCharge(one_, 100 * kPool));
      EXPECT_TRUE(smaller.TryCharge(one_, kPool / 10));
      const absl::Status refused = co_await second.Charge(one_, kPool, Soon());
      EXPECT_TRUE(absl::IsResourceExhausted(refused)) << refused;
    }
    EXPECT_TRUE(second.TryCharge(one_, kPool));
  });
  EXPECT_EQ(one_.shard.held() + node_.bytes, 0U);
}

TEST_F(Accounts, ShardsShareTheOverdraft) {
  world_.Run([&]() -> base::Task<void> {
    StatementMemory second;
    {
      StatementMemory first;
      EXPECT_TRUE(first.TryCharge(one_, 8 * kPool));
      EXPECT_THAT(first.CheckFits(one_, 3 * kPool).message(),
                  HasSubstr("needs over 33 MiB of memory, the limit is 30 MiB"));
      const base::Deadline deadline = Soon();
      EXPECT_TRUE(absl::IsResourceExhausted(co_await second.Charge(other_, 8 * kPool, deadline)));
      EXPECT_GT(world_.clock().Now() + absl::Milliseconds(10), deadline);
      // Now that it has overdrawn, it does not wait.
      EXPECT_TRUE(second.TryCharge(other_, kPool));
      EXPECT_TRUE(absl::IsResourceExhausted(co_await second.Charge(other_, 8 * kPool, Soon())));
      EXPECT_LE(world_.clock().Now(), deadline);
    }
    EXPECT_TRUE(second.TryCharge(other_, 8 * kPool));
  });
  EXPECT_EQ(other_.shard.held() + node_.bytes, 0U);
}

}  // namespace
}  // namespace tholos::cql
