// Timestamps far ahead of the clock are refused, and rows that have one can be found and deleted.
#include "gmock/gmock.h"
#include "node/purge/purger.h"
#include "tests/sim/scenarios/backup_story.h"

namespace tholos::sim {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

constexpr int64_t kHourMicros = 3'600'000'000;

TEST(FutureTimestamps, AreRefusedFromStatementsAndFromDrivers) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3);
  story.CreateRows(3);
  story.Run("CREATE TABLE t.other (k int PRIMARY KEY, v int)");
  for (const int64_t hours : {71, 73}) {
    const int64_t timestamp = story.Now() + (hours * kHourMicros);
    for (const bool by_driver : {false, true}) {
      const std::string at = by_driver ? "" : base::StrCat(" USING TIMESTAMP ", timestamp);
      cql::QueryOptions options;
      if (by_driver) options.timestamp = timestamp;
      for (const std::string& statement : {"INSERT INTO t.rows (k, v) VALUES (1, 1)" + at,
                                           "DELETE FROM t.rows" + at + " WHERE k = 2",
                                           "BEGIN BATCH" + at +
                                               " DELETE FROM t.rows WHERE k = 3; DELETE v FROM "
                                               "t.other WHERE k = 4; APPLY BATCH"}) {
        EXPECT_THAT(story.cluster().QueryAndWait(0, statement, options).status().ToString(),
                    HasSubstr(hours < 72 ? "OK" : "lies in the future"))
            << statement;
      }
    }
  }
}

std::string RemainsOfPurge(BackupStory& story) {
  node::PurgeRequest request{.names = {"t"}};
  for (int polls = 0; polls < 2000; ++polls) {
    const auto status = story.On(0, [&](node::Node& node) { return node.purger().Poll(request); });
    if (!status.ok()) return status.status().ToString();
    request.id = status->id;
    if (status->step != node::PurgeStep::kCount) continue;
    std::string remains;
    for (const auto& [sentence, nodes] : status->remains) remains += sentence + "\n";
    return remains;
  }
  return "it does not end";
}

TEST(FutureTimestamps, OfEarlierWritesAreNamedAndCanBeDeleted) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3, /*seed=*/5);  // It has the default bound on clock skew.
  story.CreateRows(3);
  story.Run(
      "CREATE TABLE t.people (k int, c text, v text, s int STATIC, PRIMARY KEY (k, c)) WITH "
      "gc_grace_seconds = "
      "60");
  story.Run("INSERT INTO t.people (k, c, v) VALUES (1, 'a', 'ordinary')");
  const auto restart_with = [&](absl::Duration bound) {
    story.cluster().Configure([bound](int, node::NodeOptions& options) {
      options.coordinator.timestamp_ahead_max = bound;
    });
    story.Kill(0);
    story.Boot(0);
  };
  restart_with(absl::InfiniteDuration());
  story.Run(
      base::StrCat("INSERT INTO t.people (k, c, v, s) VALUES (1, 'b', 'old', 7) USING TIMESTAMP ",
                   story.Now() * 1000),
      BackupStory::Level::kAll);
  restart_with(data::kTimestampAheadMax);
  const std::string findings =
      "SELECT * FROM system_views.findings WHERE check_name = 'future_timestamps'";
  EXPECT_THAT(story.Rows(findings), AllOf(HasSubstr("; k = 1 AND c = 'b'"), HasSubstr("IF EXISTS"),
                                          Not(HasSubstr("c = 'a'"))));
  EXPECT_THAT(RemainsOfPurge(story), HasSubstr("the rows: k = 1 (static s); k = 1 AND c = 'b'"));
  const std::string of_static = "DELETE s FROM t.people WHERE k = 1 IF EXISTS";
  EXPECT_THAT(story.Rows(findings), HasSubstr(of_static));
  story.Run(of_static);

  story.Run("DELETE FROM t.people WHERE k = 1 AND c = 'b' IF EXISTS");
  EXPECT_EQ(story.Rows("SELECT v FROM t.people"), "ordinary");
  EXPECT_THAT(story.Rows(findings), HasSubstr("c = 'b' (a deletion)"));
  story.Pass(absl::Minutes(5));
  EXPECT_THAT(RemainsOfPurge(story), Not(HasSubstr("dated")));
  EXPECT_EQ(story.Rows(findings), "");
  story.Run("INSERT INTO t.people (k, c, v) VALUES (1, 'b', 'new')");
  EXPECT_EQ(story.Rows("SELECT v FROM t.people"), "new ordinary");
}

}  // namespace
}  // namespace tholos::sim
