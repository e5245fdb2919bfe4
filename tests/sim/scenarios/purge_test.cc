// `tholos purge`, the table option, and the sweep of Paxos state.
#include "node/purge/purger.h"
#include "replica/decisions.h"
#include "tests/sim/scenarios/privacy_story.h"
#include "tests/sim/year/census.h"

namespace tholos::sim {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

absl::StatusOr<node::PurgeStatus> PollPurge(PrivacyStory& story, const node::PurgeRequest& request,
                                            int n = 0) {
  return story.On(n, [&](node::Node& node) { return node.purger().Poll(request); });
}

// Returns its report, or its error.
std::string PurgeToTheEnd(PrivacyStory& story, node::PurgeRequest request = {.names = {"t"}},
                          int n = 0) {
  auto status = PollPurge(story, request, n);
  for (int polls = 0; status.ok() && status->step != node::PurgeStep::kCount && polls < 2000;
       ++polls) {
    request.id = status->id;
    status = PollPurge(story, request, n);
  }
  if (!status.ok()) return status.status().ToString();
  std::string report = status->step == node::PurgeStep::kCount ? "complete\n" : "it does not end\n";
  for (const auto& [sentence, nodes] : status->remains) report += sentence + "\n";
  return report;
}

// Counts the proposals without a TTL on all nodes.
int LastingProposals(PrivacyStory& story) {
  int count = 0;
  for (const int n : story.cluster().InUse()) {
    const auto table =
        story.cluster().node(n)->cluster()->schema().FindTable("t", replica::kDecisionsTable);
    const auto partitions = story.On(
        n, [&](node::Node& node) { return year::ReadWholeTable(node.engine(), table->id); });
    for (const data::Partition& partition : partitions.value())
      for (const data::Row& row : partition.rows)
        for (const data::Cell& cell : row.cells) count += cell.tombstone || cell.expiring() ? 0 : 1;
  }
  return count;
}

TEST(Purge, LeavesNoValueThatWasDeletedOverwrittenExpiredOrDropped) {
  backup::MemoryStores stores(1);
  PrivacyStory story(stores, 3);
  story.CreateTables();
  story.WritePeople("kept", "KEPT");
  story.WritePeople("a", "GONE");
  story.Run("UPDATE t.people SET phone = 'GONE-phone' WHERE id = 'kept0'");
  story.Run(
      "INSERT INTO t.people (id, email, city) VALUES ('b', 'GONE-expired', 'GONE-expired') USING "
      "TTL 60");
  story.Flush();
  // One replica misses the deletions, and its hints have more old values.
  story.Kill(2);
  story.WritePeople("c", "GONE");
  for (const char* id : {"a0", "a1", "a2", "c0", "c1", "c2", "c3"})
    story.Run(base::StrCat("DELETE FROM t.people WHERE id = '", id, "'"));
  story.Run("UPDATE t.people SET email = 'new', city = 'new', notes = {} WHERE id = 'a3'");
  EXPECT_THAT(PurgeToTheEnd(story), HasSubstr("10.0.0.3:7000 is down"));
  story.Pass(absl::Minutes(1));
  story.Boot(2);
  story.Run("ALTER TABLE t.people DROP phone");
  ASSERT_THAT(story.Holders("GONE"), Not(IsEmpty()));

  const std::string report = PurgeToTheEnd(story);
  EXPECT_THAT(report, testing::StartsWith("complete"));
  EXPECT_THAT(story.Holders("GONE"), IsEmpty());
  for (const char* sentence :
       {"Tombstones of t.people", "The change log of t.people", "The Paxos state"})
    EXPECT_THAT(report, HasSubstr(sentence));
  EXPECT_THAT(report, Not(testing::AnyOf(HasSubstr("The view"), HasSubstr("did not finish"))));
  EXPECT_EQ(LastingProposals(story), 0);

  for (const int n : story.cluster().InUse()) story.cluster().PowerLoss(n);
  EXPECT_THAT(story.Holders("GONE"), IsEmpty());
  for (const int n : story.cluster().InUse()) story.cluster().Boot(n);
  story.AwaitRest();
  EXPECT_EQ(story.Rows("SELECT id FROM t.by_email", PrivacyStory::Level::kAll),
            "a3 kept0 kept1 kept2 kept3");
  EXPECT_EQ(story.Rows("SELECT count(*) FROM t.people WHERE city = 'KEPT-city'"), "4");
  // The tombstones are still there, and hide a write that comes late.
  story.Run("INSERT INTO t.people (id, city) VALUES ('a0', 'late') USING TIMESTAMP 1");
  EXPECT_EQ(story.Rows("SELECT id FROM t.people WHERE id = 'a0'"), "");
}

TEST(Purge, ReachesAReplicaThatHasLostTheDeletion) {
  backup::MemoryStores stores(1);
  PrivacyStory story(stores, 3);
  story.CreateTables();
  story.WritePeople("a", "GONE");
  story.Kill(2);
  for (int n = 0; n < 4; ++n) story.Run(base::StrCat("DELETE FROM t.people WHERE id = 'a", n, "'"));
  for (const int n : {0, 1}) {
    story.Kill(n);
    year::DirectoryCopy files = story.FilesOf(n);
    std::erase_if(files, [](const auto& file) {
      return absl::StrContains(file.first, "/hints/") && !absl::StrContains(file.first, "/.");
    });
    year::ReplaceDirectory(story.cluster().machine(n).files().image(), "/data", files);
  }
  for (const int n : story.cluster().InUse()) story.cluster().Boot(n);
  story.AwaitRest();
  EXPECT_THAT(PurgeToTheEnd(story, {.names = {"t.people"}}), testing::StartsWith("complete"));
  EXPECT_THAT(story.Holders("GONE"), IsEmpty());
}

TEST(Purge, ResumesThroughAnotherNodeAndNamesTheSnapshotOfADroppedTable) {
  backup::MemoryStores stores(1);
  PrivacyStory story(stores, 3);
  story.CreateTables();
  story.WritePeople("a", "GONE");
  story.Run("DROP MATERIALIZED VIEW t.by_email");
  story.Run("DROP TABLE t.people");
  EXPECT_THAT(PurgeToTheEnd(story, {.names = {"t.people"}}), HasSubstr("--dropped"));
  node::PurgeRequest request{.names = {"t.people"}, .dropped = true};
  request.id = PollPurge(story, request).value().id;
  story.Kill(0);
  EXPECT_THAT(PurgeToTheEnd(story, request, 1), HasSubstr("is down"));
  story.Boot(0);
  EXPECT_THAT(PollPurge(story, request, 1).value().doing,
              testing::ElementsAre(testing::Key("10.0.0.1:7000")));
  EXPECT_THAT(PurgeToTheEnd(story, request, 1), HasSubstr("The snapshot auto-dropped-"));
  EXPECT_THAT(story.Holders("GONE"), testing::Each(HasSubstr("/snapshots-of-")));
}

TEST(Purge, TheTableOptionErasesInTimeAndReportsWhenItCannot) {
  backup::MemoryStores stores(1);
  PrivacyStory story(stores, 3);
  story.CreateTables(" AND purge_within_seconds = 3600");
  EXPECT_FALSE(story.Query("ALTER TABLE t.people WITH purge_within_seconds = 60").ok());
  EXPECT_FALSE(
      story.Query("ALTER MATERIALIZED VIEW t.by_email WITH purge_within_seconds = 3600").ok());
  EXPECT_THAT(story.Rows("DESCRIBE TABLE t.people"), HasSubstr("purge_within_seconds = 3600"));
  story.Pass(absl::Minutes(3));
  story.WritePeople("a", "GONE");
  for (int n = 0; n < 4; ++n) story.Run(base::StrCat("DELETE FROM t.people WHERE id = 'a", n, "'"));
  ASSERT_THAT(story.Holders("GONE"), Not(IsEmpty()));
  story.Pass(absl::Minutes(32));
  EXPECT_THAT(story.Holders("GONE"), IsEmpty());
  story.Kill(2);
  story.Pass(absl::Minutes(60));
  EXPECT_THAT(
      story.Rows("SELECT subject FROM system_views.findings WHERE check_name = 'job_failing'",
                 PrivacyStory::Level::kOne),
      HasSubstr("node.purge"));
}

TEST(Purge, RemovesTheResultOfATransactionWhenItsReportSays) {
  backup::MemoryStores stores(1);
  PrivacyStory story(stores, 3);
  story.CreateTables();
  story.Run("INSERT INTO t.people (id, phone) VALUES ('a', 'GONE')");
  base::RandomStream ids(1);
  cql::QueryOptions options;
  options.consistency = PrivacyStory::Level::kQuorum;
  options.request_id = base::Uuid::Random(ids);
  const char* const transaction =
      "BEGIN TRANSACTION SELECT phone FROM t.people WHERE id = 'a'; "
      "DELETE FROM t.people WHERE id = 'a'; COMMIT TRANSACTION";
  ExpectOk(story.cluster().QueryAndWait(0, transaction, options).status());

  const std::string report = PurgeToTheEnd(story);
  ASSERT_THAT(story.Holders("GONE"), Not(IsEmpty()));
  const std::string words = "results of transactions for ";
  const size_t begin = report.find(words) + words.size();
  absl::Duration kept;
  ASSERT_TRUE(absl::ParseDuration(report.substr(begin, report.find('.', begin) - begin), &kept))
      << report;
  for (const int n : story.cluster().InUse()) story.cluster().machine(n).Freeze();
  story.Pass(kept);
  for (const int n : story.cluster().InUse()) story.cluster().machine(n).Thaw();
  story.Pass(absl::Minutes(1));
  EXPECT_THAT(PurgeToTheEnd(story), testing::StartsWith("complete"));
  EXPECT_THAT(story.Holders("GONE"), IsEmpty());
}

TEST(PaxosSweep, GivesATtlToTheStateOfAWriteThatAReplicaMissed) {
  backup::MemoryStores stores(1);
  PrivacyStory story(stores, 3);
  story.CreateRows(3);
  story.Run("INSERT INTO t.rows (k, v) VALUES (0, 1) IF NOT EXISTS");
  story.Pass(absl::Seconds(1));
  story.Kill(2);
  story.Run("INSERT INTO t.rows (k, v) VALUES (1, 1) IF NOT EXISTS");
  story.Boot(2);
  ASSERT_EQ(LastingProposals(story), 2);
  // The replica that missed it gets the note in the first sweep, and gives it a TTL in the next one.
  for (int sweep = 0; sweep < 2; ++sweep) {
    for (const int n : story.cluster().InUse()) story.cluster().machine(n).Freeze();
    story.Pass(absl::Hours(6));
    for (const int n : story.cluster().InUse()) story.cluster().machine(n).Thaw();
    story.Pass(absl::Minutes(1));
  }
  EXPECT_EQ(LastingProposals(story), 0);
  EXPECT_EQ(story.Rows("SELECT v FROM t.rows WHERE k = 1", PrivacyStory::Level::kSerial, 2), "1");
}

}  // namespace
}  // namespace tholos::sim
