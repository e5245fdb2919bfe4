// The schema changed by many at once, through three real nodes of which one is frozen for a while: one
// order explains what every client was told, and all nodes end with the same.
#include <signal.h>

#include <algorithm>
#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/clock.h"
#include "base/random.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/process_cluster.h"
#include "tests/sim/checkers/schema_checker.h"

namespace tholos::cluster_test {
namespace {

namespace pb = ::tholos::v1;
using sim::SchemaChecker;
using Kind = SchemaChecker::Kind;

constexpr int kChanges = 200;
constexpr int kClients = 12;

// Tables are created with a comment, change it, and are dropped; columns of `t.wide` are added and
// dropped.
struct Change {
  std::string name;
  Kind kind;
  int value = 1;
  std::string statement;
};

Change AnyChange(base::RandomStream& random, int count) {
  const auto kind = static_cast<Kind>(random.Below(3));
  if (random.Chance(0.5)) {
    const std::string name = absl::StrCat("a", random.Below(4));
    const std::string with = absl::StrCat(" WITH comment = '", count, "'");
    return {name, kind, count,
            kind == Kind::kCreate
                ? absl::StrCat("CREATE TABLE t.", name, " (k int PRIMARY KEY)", with)
            : kind == Kind::kSet ? absl::StrCat("ALTER TABLE t.", name, with)
                                 : absl::StrCat("DROP TABLE t.", name)};
  }
  if (kind == Kind::kDrop) {
    const std::string name = absl::StrCat("c", random.Below(4));
    return {name, kind, 1, absl::StrCat("ALTER TABLE t.wide DROP ", name)};
  }
  // Some are contended for, the others stay for good.
  const std::string name =
      random.Chance(0.5) ? absl::StrCat("c", random.Below(4)) : absl::StrCat("own", count);
  return {name, Kind::kCreate, 1, absl::StrCat("ALTER TABLE t.wide ADD ", name, " int")};
}

// An error without a detail is the connection's: nobody knows what became of the statement.
SchemaChecker::Answer AnswerOf(const grpc::Status& status) {
  if (status.ok()) return SchemaChecker::Answer::kDone;
  if (status.error_details().empty()) return SchemaChecker::Answer::kUnknown;
  switch (status.error_code()) {
    case grpc::StatusCode::UNAVAILABLE:
      return SchemaChecker::Answer::kNotMade;
    case grpc::StatusCode::ALREADY_EXISTS:
    case grpc::StatusCode::INVALID_ARGUMENT:
      return SchemaChecker::Answer::kRefused;
    default:
      return SchemaChecker::Answer::kUnknown;
  }
}

class SchemaTest : public testing::Test {
 protected:
  void SetUp() override {
    cluster_.StartAll();
    ASSERT_TRUE(cluster_.WaitUp(3));
    for (const char* statement :
         {"CREATE KEYSPACE t WITH replication = {'class': 'SimpleStrategy', "
          "'replication_factor': 3}",
          "CREATE TABLE t.wide (k int PRIMARY KEY)"}) {
      const grpc::Status status = cluster_.Execute(0, statement);
      ASSERT_TRUE(status.ok()) << status.error_message();
    }
  }

  // A client of node n: one change after the other, until all have been made.
  void MakeChanges(int client) {
    const int n = client % 3;
    base::RandomStream random(static_cast<uint64_t>(client) + 1);
    while (true) {
      const int count = ++changes_;
      if (count > kChanges) return;
      const Change change = AnyChange(random, count);
      const uint64_t begun = Begin(change);
      pb::ExecuteResponse response;
      const grpc::Status status = cluster_.Execute(n, change.statement, pb::CONSISTENCY_QUORUM,
                                                   &response, absl::Seconds(20));
      End(change, begun, status);
    }
  }
  uint64_t Begin(const Change& change) {
    absl::MutexLock lock(&mutex_);
    return checker_.Begin(change.name, change.kind, change.value);
  }
  void End(const Change& change, uint64_t begun, const grpc::Status& status) {
    absl::MutexLock lock(&mutex_);
    checker_.End(change.name, begun, AnswerOf(status));
    if (!status.ok()) ++errors_[status.error_message().substr(0, 80)];
  }

  std::vector<std::vector<std::string>> Rows(int n, const std::string& query) {
    pb::ExecuteResponse response;
    const grpc::Status status =
        cluster_.Execute(n, query, pb::CONSISTENCY_ONE, &response, absl::Seconds(10));
    EXPECT_TRUE(status.ok()) << status.error_message();
    std::vector<std::vector<std::string>> rows;
    for (const pb::Row& row : response.rows().rows()) {
      std::vector<std::string>& texts = rows.emplace_back();
      for (const pb::Value& value : row.values()) texts.push_back(value.text());
    }
    return rows;
  }
  std::string SchemaOf(int n) {
    std::string schema;
    for (const auto& row : Rows(n, "DESCRIBE KEYSPACE t")) schema += row.back() + "\n";
    return schema;
  }
  // As node n has it.
  int ValueOf(int n, const std::string& name) {
    if (name.starts_with("a")) {
      const auto rows = Rows(n,
                             "SELECT comment FROM system_schema.tables WHERE keyspace_name = "
                             "'t' AND table_name = '" +
                                 name + "'");
      return rows.empty() ? SchemaChecker::kAbsent : std::stoi(rows[0][0]);
    }
    return static_cast<int>(Rows(n,
                                 "SELECT column_name FROM system_schema.columns WHERE "
                                 "keyspace_name = 't' AND table_name = 'wide' AND column_name "
                                 "= '" +
                                     name + "'")
                                .size());
  }

  ProcessCluster cluster_{3};
  std::atomic<int> changes_ = 0;
  absl::Mutex mutex_;
  SchemaChecker checker_;
  std::map<std::string, int> errors_;
};

// Each is in force on all three nodes when it returns.
TEST_F(SchemaTest, AChangeOnIdleNodesTakesMilliseconds) {
  std::vector<absl::Duration> took;
  // Other tests share the processors and the disk, so a slow round is measured again.
  for (int round = 0; round < 3; ++round) {
    for (size_t i = 0; i < took.size(); ++i) {
      ASSERT_TRUE(cluster_.Execute(0, absl::StrCat("DROP TABLE t.idle", i)).ok());
    }
    took.clear();
    for (int i = 0; i < kChanges; ++i) {
      const absl::Time start = absl::Now();
      const grpc::Status made =
          cluster_.Execute(i % 3, absl::StrCat("CREATE TABLE t.idle", i, " (k int PRIMARY KEY)"));
      took.push_back(absl::Now() - start);
      ASSERT_TRUE(made.ok()) << made.error_message();
    }
    std::sort(took.begin(), took.end());
    std::printf("CREATE TABLE on idle nodes: median %s, slowest of %d %s\n",
                absl::FormatDuration(took[kChanges / 2]).c_str(), kChanges,
                absl::FormatDuration(took.back()).c_str());
    if (took[kChanges / 2] <= absl::Milliseconds(20)) break;
  }
  EXPECT_LE(took[kChanges / 2], absl::Milliseconds(20));
}

TEST_F(SchemaTest, TwoHundredChangesAtOnceHaveOneOrder) {
  const absl::Time start = absl::Now();
  std::vector<std::thread> clients;
  for (int c = 0; c < kClients; ++c) clients.emplace_back([this, c] { MakeChanges(c); });
  ASSERT_TRUE(Eventually(absl::Seconds(60), [&] { return changes_ >= kChanges / 4; }));
  cluster_.Signal(2, SIGSTOP);
  ASSERT_TRUE(Eventually(absl::Seconds(120), [&] { return changes_ >= kChanges / 2; }))
      << "two of three nodes go on";
  cluster_.Signal(2, SIGCONT);
  for (std::thread& client : clients) client.join();
  std::printf("%d changes in %.1f s, %d acknowledged\n", kChanges,
              absl::ToDoubleSeconds(absl::Now() - start), static_cast<int>(checker_.done()));
  for (const auto& [error, count] : errors_) std::printf("%5d  %s\n", count, error.c_str());

  EXPECT_TRUE(Eventually(absl::Seconds(30),
                         [&] { return SchemaOf(0) == SchemaOf(1) && SchemaOf(0) == SchemaOf(2); }))
      << SchemaOf(0) << SchemaOf(1) << SchemaOf(2);
  for (const std::string& thing : checker_.things()) {
    const auto wrong = checker_.Check(thing, ValueOf(2, thing));
    EXPECT_FALSE(wrong.has_value()) << *wrong;
  }
  EXPECT_GT(checker_.done(), kChanges / 4);
}

}  // namespace
}  // namespace tholos::cluster_test
