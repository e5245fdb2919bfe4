// A backup and a cluster snapshot hold each transaction and each logged batch whole or not at all.
#include "absl/strings/match.h"
#include "backup/schedule.h"
#include "gmock/gmock.h"
#include "rpc/verbs/backup.h"
#include "tests/sim/scenarios/backup_story.h"

namespace tholos::sim {
namespace {

using ::testing::HasSubstr;

// Transfers between two tables go on while it backs up.
class Transfers : public BackupStory {
 public:
  Transfers(backup::MemoryStores& stores, uint64_t seed, const base::SeededBugs& faults, int nodes,
            int factor)
      : BackupStory(stores, nodes, seed, "datacenter1", ClusterOptions().disk_bytes, nullptr,
                    faults),
        nodes_(nodes),
        random_(seed) {
    CreateRows(factor);
    Run("CREATE TABLE t.other (k int PRIMARY KEY, v int)");
  }

  void StartClients(bool transactions) {
    transactions_ = transactions;
    Run(Statement());
    cluster().network().SetFilter([this](const rpc::SimNetwork::Sent& sent) {
      if (sent.verb == rpc::kBackupVerb && sent.from == "n0" && sent.to == unreachable)
        return absl::InfiniteDuration();
      if (sent.verb == rpc::kBackupVerb && sent.to == late) return absl::Milliseconds(100);
      return absl::Microseconds(random_.Below(10'000));
    });
    for (int client = 0; client < 6; ++client) Send(client % nodes_);
    Pass(absl::Milliseconds(300));
  }
  void End() {
    ended_ = true;
    Await([this] { return open_ == 0; });
    cluster().network().SetFilter(nullptr);
  }
  // Whether both tables of the keyspace have the same transfers, and some.
  bool IsWhole(const std::string& keyspace) {
    const std::string rows = Rows("SELECT v FROM " + keyspace + ".rows", Level::kAll);
    EXPECT_THAT(rows, testing::MatchesRegex("[0-9 ]+"));
    return rows == Rows("SELECT v FROM " + keyspace + ".other", Level::kAll);
  }

  int failed = 0;
  std::string unreachable;  // for the steps of n0's backups
  std::string late;         // gets each step long after the others

 private:
  std::string Statement() {
    const int n = ++transfers_;
    return base::StrCat(transactions_ ? "BEGIN TRANSACTION" : "BEGIN BATCH",
                        " UPDATE t.rows SET v = ", n, " WHERE k = ", n,
                        "; UPDATE t.other SET v = ", n, " WHERE k = ", -n,
                        transactions_ ? "; COMMIT TRANSACTION" : "; APPLY BATCH");
  }
  void Send(int n) {
    if (ended_) return;
    cql::QueryOptions options;
    options.consistency = Level::kQuorum;
    ++open_;
    cluster().Query(n, Statement(), options, absl::Seconds(10), [this, n](const auto& result) {
      --open_;
      failed += result.ok() ? 0 : 1;
      Send(n);
    });
  }

  const int nodes_;
  base::RandomStream random_;
  bool transactions_ = false;
  bool ended_ = false;
  int open_ = 0;
  int transfers_ = 0;
};

int TornBackups(uint64_t seed, const base::SeededBugs& faults, bool transactions) {
  backup::MemoryStores stores(1);
  Transfers story(stores, seed, faults, 4, seed % 2 == 0 ? 1 : 3);
  story.StartClients(transactions);
  std::vector<std::string> ids;
  for (int i = 0; i < 3; ++i) {
    const BackupStory::Outcome outcome = story.BackUp();
    ExpectOk(outcome);
    ids.push_back(outcome.backup_id);
  }
  story.End();
  EXPECT_EQ(story.failed, 0);
  int torn = 0;
  for (size_t i = 0; i < ids.size(); ++i) {
    const std::string copy = base::StrCat("copy", i);
    ExpectOk(story.RestoreTables({.id = ids[i], .names = {"t"}, .as = copy}));
    torn += story.IsWhole(copy) ? 0 : 1;
  }
  return torn;
}

TEST(BackupCut, HasWholeTransactionsAndBatches) {
  for (const bool transactions : {false, true}) {
    for (const uint64_t seed : {2, 3})
      EXPECT_EQ(TornBackups(seed, {}, transactions), 0) << seed << transactions;
    // Whether a transfer is half done at a snapshot depends on the schedule.
    bool torn = false;
    for (uint64_t seed = 2; seed <= 20 && !torn; seed += 2)
      torn = TornBackups(seed, {"backup_is_no_cut"}, transactions) > 0;
    EXPECT_TRUE(torn) << transactions;
  }
}

TEST(BackupCut, CompletesABatchThatHasFailedHalfway) {
  for (const bool seeded : {false, true}) {
    backup::MemoryStores stores(1);
    Transfers story(stores, 3, {seeded ? "backup_leaves_batchlog" : ""}, 3, 1);
    story.cluster().network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      const bool lost =
          sent.to == "n2" && (sent.verb == rpc::Verb::kWrite || sent.verb == rpc::Verb::kHint);
      return lost ? absl::InfiniteDuration() : absl::ZeroDuration();
    });
    std::string batch = "BEGIN BATCH ";
    for (int k = 0; k < 20; ++k)
      base::StrAppend(&batch, "UPDATE t.rows SET v = 1 WHERE k = ", k, "; ");
    std::optional<absl::Status> outcome;
    story.cluster().Query(0, batch + "APPLY BATCH", {}, absl::Milliseconds(200),
                          [&](const auto& result) { outcome = result.status(); });
    story.Await([&] { return outcome.has_value(); });
    ASSERT_FALSE(outcome->ok());
    ExpectOk(story.BackUp());
    story.cluster().network().SetFilter(nullptr);
    ExpectOk(story.RestoreTables({.names = {"t.rows"}, .as = "t.copy"}));
    EXPECT_EQ(story.Totals("t.copy") == "20,20", !seeded);
  }
}

// n2 takes its snapshot last. Unless n3 pauses, n2 then has halves of the batches that n3 has begun meanwhile.
TEST(BackupCut, ReachesACoordinatorThroughAnotherNode) {
  for (const bool seeded : {false, true}) {
    backup::MemoryStores stores(1);
    Transfers story(stores, 3, {seeded ? "pause_not_forwarded" : ""}, 4, 3);
    story.unreachable = "n3";
    story.late = "n2";
    story.StartClients(/*transactions=*/false);
    const BackupStory::Outcome outcome = story.BackUp();
    ExpectOk(outcome);
    story.End();
    ExpectOk(story.RestoreTables({.id = outcome.backup_id, .names = {"t"}, .as = "copy"}));
    EXPECT_EQ(story.IsWhole("copy"), !seeded);
  }
}

// Two nodes' clocks are ahead, so a batchlog entry can seem later than the writes of its batch.
TEST(BackupCut, APointInTimeHasWholeBatches) {
  for (const bool seeded : {false, true}) {
    backup::MemoryStores stores(1);
    Transfers story(stores, 2, {seeded ? "shipped_batches_ignored" : ""}, 4, 1);
    for (const int n : {1, 2}) story.cluster().wall_clocks().Step(n, absl::Milliseconds(150));
    ExpectOk(story.SetSchedule(absl::Hours(24), absl::Hours(48), absl::Seconds(5)));
    story.Pass(absl::Seconds(30));
    story.StartClients(/*transactions=*/false);
    const int64_t first = story.Now();
    story.Pass(absl::Seconds(1));
    story.End();
    story.Pass(absl::Seconds(20));
    int torn = 0;
    for (int64_t i = 0; i < 6; ++i) {
      const std::string copy = base::StrCat("copy", i);
      ExpectOk(
          story.RestoreTables({.at_micros = first + (i * 100'000), .names = {"t"}, .as = copy}));
      torn += story.IsWhole(copy) ? 0 : 1;
      EXPECT_LT(story.Rows("SELECT v FROM " + copy + ".rows").size(),
                story.Rows("SELECT v FROM t.rows").size());
    }
    EXPECT_EQ(torn > 0, seeded);
  }
}

TEST(BackupCut, RestsBetweenPausesThatFail) {
  backup::MemoryStores stores(1);
  Transfers story(stores, 3, {}, 3, 3);
  // The step that follows the probe and the pause comes after the first lease has ended.
  int steps = 0;
  story.cluster().network().SetFilter([&steps](const rpc::SimNetwork::Sent& sent) {
    const bool is_slow = sent.verb == rpc::kBackupVerb && sent.to == "n2" && ++steps == 3;
    return is_slow ? absl::Milliseconds(1500) : absl::ZeroDuration();
  });
  const int64_t began = story.Now();
  ExpectOk(story.BackUp());
  EXPECT_GT(absl::Microseconds(story.Now() - began), absl::Milliseconds(1500) + absl::Seconds(4));
}

TEST(BackupCut, OfAClusterSnapshotIsWholeToo) {
  for (const bool seeded : {false, true}) {
    backup::MemoryStores stores(1);
    Transfers story(stores, 2, {seeded ? "backup_is_no_cut" : ""}, 4, 1);
    story.StartClients(/*transactions=*/true);
    const std::vector<std::string> names = {"first", "second", "third"};
    for (const std::string& name : names)
      ExpectOk(story.Finish(story.Begin(0, [&](backup::Service& service) {
        return service.StartSnapshot(story.NewId(), {"t"}, name, absl::Hours(1));
      })));
    story.End();
    bool whole = true;
    for (const std::string& name : names) {
      ExpectOk(story.RestoreTables({.from = BackupStory::Restore::From::kSnapshots,
                                    .id = name,
                                    .names = {"t"},
                                    .as = name}));
      whole &= story.IsWhole(name);
    }
    EXPECT_EQ(whole, !seeded);
  }
}

TEST(RestoreDefaults, ALiveTableNeedsReplaceAndKeepsItsSafeguards) {
  backup::MemoryStores stores(1);
  BackupStory story(stores, 3);
  story.replaces = false;
  story.CreateRows(3);
  story.Insert(0, 5);
  ExpectOk(story.BackUp());
  story.Insert(5, 5);
  story.Run(
      "ALTER TABLE t.rows WITH transactional_mode = 'full' AND purge_within_seconds = 864000");
  EXPECT_THAT(story.RestoreTables({.names = {"t"}}).status.ToString(),
              HasSubstr("t.rows exists. Choose --replace"));
  EXPECT_EQ(story.Totals(), "10,10");
  ExpectOk(story.RestoreTables({.names = {"t"}, .mode = BackupStory::Restore::Mode::kReplace}));
  EXPECT_EQ(story.Totals(), "5,5");
  EXPECT_THAT(story.Rows("DESCRIBE TABLE t.rows"),
              testing::AllOf(HasSubstr("transactional_mode = 'full'"),
                             HasSubstr("purge_within_seconds = 864000")));
}

TEST(RestoreDefaults, ARecoveryHasTheShippedLogsUnlessABackupIsNamed) {
  backup::MemoryStores stores(1);
  std::string id;
  {
    BackupStory story(stores, 3);
    story.CreateRows(3);
    story.Run("CREATE TABLE t.dropped (k int PRIMARY KEY)");
    story.Insert(0, 5);
    ExpectOk(story.SetSchedule(absl::Hours(24), absl::Hours(72), absl::Seconds(10)));
    story.Pass(absl::Minutes(2));
    id = story.BackUp().backup_id;
    story.Pass(absl::Seconds(30));
    story.Insert(5, 5);
    story.Run("DROP TABLE t.dropped");
    story.Pass(absl::Minutes(1));
  }
  BackupStory story(stores, 3, 11);
  story.Pass(absl::Minutes(10));
  EXPECT_THAT(story.RestoreTables({}).lines, HasSubstr("t.dropped had been dropped"));
  EXPECT_EQ(story.Totals(), "10,10");
  ExpectOk(story.RestoreTables({.id = id}));
  EXPECT_EQ(story.Totals(), "5,5");
}

// The restore asks n2 for its log only after the nodes have begun a new stream. The old one ends in the future.
TEST(RestoreDefaults, AnAbandonedLogStreamIsNotThePresent) {
  for (const bool seeded : {false, true}) {
    backup::MemoryStores stores(1);
    BackupStory story(stores, 3, 3, "datacenter1", ClusterOptions().disk_bytes, nullptr,
                      {seeded ? "new_stream_unnoticed" : ""});
    const auto step_clocks = [&story](absl::Duration step) {
      for (int n = 0; n < 3; ++n) story.cluster().wall_clocks().Step(n, step);
    };
    story.CreateRows(3);
    ExpectOk(story.SetSchedule(absl::Hours(24), absl::Hours(48), absl::Seconds(5)));
    step_clocks(absl::Minutes(5));
    story.Pass(absl::Minutes(1));
    ExpectOk(story.BackUp());
    story.Pass(absl::Seconds(10));
    step_clocks(-absl::Minutes(5));
    story.Insert(1, 1);
    const auto stream = [&story] {
      return backup::Schedule::Of(*story.cluster().node(2)->metadata().metadata()).log_stream;
    };
    const base::Uuid abandoned = stream();
    story.Pass(absl::Seconds(25));
    ASSERT_EQ(stream(), abandoned);
    story.cluster().network().SetFilter([&](const rpc::SimNetwork::Sent& sent) {
      if (sent.verb != rpc::kBackupVerb || sent.from != "n0" || stream() != abandoned)
        return absl::ZeroDuration();
      return absl::Seconds(sent.to == "n1" ? 7 : 9);
    });
    const BackupStory::Outcome outcome = story.RestoreTables(
        {.at_micros = BackupStory::Restore::kLatest, .names = {"t.rows"}, .as = "t.copy"});
    story.cluster().network().SetFilter(nullptr);
    EXPECT_EQ(outcome.status.ok() && story.Rows("SELECT k FROM t.copy").empty(), seeded)
        << outcome.status << outcome.lines;
  }
}

// The logs of the first time are complete. Those of the second are first not shipped, and then have a hole.
TEST(RestoreDefaults, ATimeThatWasShownTwiceIsNeverGuessed) {
  for (const bool seeded : {false, true}) {
    backup::MemoryStores stores(1);
    BackupStory story(stores, 3, 3, "datacenter1", ClusterOptions().disk_bytes, nullptr,
                      {seeded ? "unshipped_time_unseen" : ""});
    story.CreateRows(3);
    ExpectOk(story.SetSchedule(absl::Hours(24), absl::Hours(48), absl::Seconds(5)));
    story.Pass(absl::Minutes(6));
    for (int n = 0; n < 3; ++n) story.cluster().wall_clocks().Step(n, -absl::Minutes(5));
    story.Pass(absl::Minutes(2));
    const BackupStory::Outcome second = story.BackUp();
    ExpectOk(second);
    story.Insert(1, 1);
    BackupStory::Restore request{
        .at_micros = story.Now(), .names = {"t.rows"}, .as = "t.copy", .plan_only = true};
    const auto is_refused = [&] {
      const absl::Status status = story.RestoreTables(request).status;
      return absl::StrContains(status.message(), second.backup_id + "   the second time");
    };
    const auto before = stores.objects;
    EXPECT_EQ(is_refused(), !seeded);

    request.id = second.backup_id;
    request.plan_only = false;
    ExpectOk(story.RestoreTables(request));
    EXPECT_EQ(story.Totals("t.copy"), "1,1");

    std::erase_if(stores.objects, [&before](const auto& object) {
      return object.first.ends_with(".last") && !before.contains(object.first);
    });
    story.Pass(absl::Seconds(10));
    request.id.clear();
    request.as = "t.other";
    EXPECT_TRUE(is_refused());
  }
}

}  // namespace
}  // namespace tholos::sim
