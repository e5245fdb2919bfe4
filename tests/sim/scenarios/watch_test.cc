// Watch in fixed courses of events. The workload `year` has the random ones.
#include "rpc/verbs/watch.h"
#include "absl/strings/str_join.h"
#include "gmock/gmock.h"
#include "tests/sim/scenarios/ring_story.h"
#include "tests/sim/workloads/watch_consumer.h"
#include "tests/sim/year/disks.h"
#include "tests/sim/year/links.h"
#include "watch/cursor.h"

namespace tholos::sim {
namespace {

using ::testing::HasSubstr;

// The consumer has started on the empty table t.w, through node 0.
class WatchStory : public RingStory {
 public:
  WatchStory(size_t nodes, int factor, base::SeededBugs faults = {}, const std::string& where = "")
      : WatchStory(std::vector<std::string>(nodes, "dc1"), Simple(factor), faults, where) {}
  WatchStory(const std::vector<std::string>& datacenters, std::string replication,
             base::SeededBugs faults = {}, const std::string& where = "")
      : RingStory(datacenters, std::move(replication), faults),
        consumer(cluster(), "SELECT * FROM t.w" + where) {
    Run("CREATE TABLE t.w (p int, c int, s int STATIC, v text, PRIMARY KEY (p, c)) WITH cdc = "
        "true");
    consumer.on_change = [this](const watch::Change& change, const WatchConsumer::Values& values) {
      constexpr const char* kKinds[] = {"",          "insert", "update",  "delete", "range",
                                        "partition", "static", "current", "reset",  "too_large"};
      std::string& line = changes.emplace_back(kKinds[static_cast<int>(change.kind)]);
      for (size_t i = 0; i < values.size(); ++i)
        base::StrAppend(&line, " ",
                        values[i] ? consumer.columns->all[i].type.ToDisplay(*values[i]) : "-");
    };
    EXPECT_EQ(Resume(), absl::OkStatus());
    EXPECT_EQ(Changes(), "reset");
  }

  absl::Status Resume(int n = 0) {
    consumer.Connect(n);
    EXPECT_TRUE(Until([this] { return consumer.caught_up || !consumer.connected(); }));
    return consumer.status;
  }
  std::string Changes() {
    Pass(absl::Seconds(3));
    return absl::StrJoin(std::exchange(changes, {}), ", ");
  }
  std::string ChangesOf(const std::string& statement) {
    Run(statement, Level::kQuorum);
    return Changes();
  }
  void Insert(int first, int count) {
    for (int p = first; p < first + count; ++p)
      Run(base::StrCat("INSERT INTO t.w (p, c) VALUES (", p, ", 0)"), Level::kQuorum);
  }
  void Decommission(int n) {
    EXPECT_EQ(Propose(cluster::Leave{.node = IdOf(n), .in_turn = true}), absl::OkStatus());
    EXPECT_TRUE(Rests());
  }
  std::vector<year::DirectoryCopy> CopyAll() {
    std::vector<year::DirectoryCopy> copies;
    for (const int n : cluster().InUse())
      copies.push_back(
          year::CopyDirectory(cluster().machine(n).files().image(), cluster().DataDirectory(n)));
    return copies;
  }
  void RestartAll(const std::vector<year::DirectoryCopy>& copies) {
    for (const int n : cluster().InUse()) {
      cluster().Kill(n);
      year::ReplaceDirectory(cluster().machine(n).files().image(), cluster().DataDirectory(n),
                             copies[n]);
    }
    for (const int n : cluster().InUse()) cluster().Boot(n);
    Pass(absl::Seconds(30));
  }
  size_t Copied() {
    Pass(absl::Seconds(3));
    return consumer.Rows().size();
  }

  WatchConsumer consumer;
  std::vector<std::string> changes;
};

TEST(WatchTest, EachWriteIsOneChangeWithThePresentRow) {
  WatchStory story(3, 3, {}, " WHERE p = 1");
  EXPECT_EQ(story.ChangesOf("INSERT INTO t.w (p, c, v) VALUES (1, 1, 'a')"), "insert 1 1 - a");
  EXPECT_EQ(story.ChangesOf("INSERT INTO t.w (p, c, v) VALUES (2, 1, 'a')"), "");
  EXPECT_EQ(story.ChangesOf("UPDATE t.w USING TIMESTAMP 5 SET v = 'old' WHERE p = 1 AND c = 1"),
            "update 1 1 - a");
  EXPECT_EQ(story.ChangesOf("UPDATE t.w SET v = 'b' WHERE p = 1 AND c = 1 IF v = 'a'"),
            "update 1 1 - b");
  EXPECT_EQ(story.ChangesOf("UPDATE t.w SET s = 7 WHERE p = 1"), "static 1 - 7 -");
  EXPECT_EQ(story.ChangesOf("DELETE FROM t.w USING TIMESTAMP 5 WHERE p = 1"),
            "partition 1 - - -, static 1 - 7 -, current 1 1 7 b");
  EXPECT_EQ(story.ChangesOf("DELETE FROM t.w WHERE p = 1 AND c > 1"), "range 1 - - -");
  EXPECT_EQ(story.ChangesOf("ALTER TABLE t.w DROP v"), "reset, static 1 - 7, current 1 1 7");
  EXPECT_EQ(story.ChangesOf("DELETE FROM t.w WHERE p = 1 AND c = 1"), "delete 1 1 -");
  EXPECT_EQ(story.Resume(1), absl::OkStatus());
  EXPECT_EQ(story.ChangesOf("TRUNCATE t.w"), "reset");
  EXPECT_EQ(story.ChangesOf("DROP TABLE t.w"), "");
  EXPECT_THAT(story.consumer.status.ToString(), HasSubstr("t.w was dropped"));
}

TEST(WatchTest, AWriteThatIsRepeatedAfterItsTombstoneWasPurgedIsDelivered) {
  WatchStory story(1, 1);
  story.Run("ALTER TABLE t.w WITH gc_grace_seconds = 0");
  const std::string insert = "INSERT INTO t.w (p, c) VALUES (1, 1) USING TIMESTAMP 5";
  EXPECT_EQ(story.ChangesOf(insert), "insert 1 1 - -");
  EXPECT_EQ(story.ChangesOf("DELETE FROM t.w WHERE p = 1 AND c = 1"), "delete 1 1 - -");
  story.Pass(absl::Seconds(30));
  story.cluster().FlushAndCompact(0, true, [] {});
  story.Pass(absl::Seconds(3));
  EXPECT_EQ(story.ChangesOf(insert), "insert 1 1 - -");
}

TEST(WatchTest, RefusesWhatItCannotFollow) {
  WatchStory story(1, 1);
  const auto refusal = [&](const std::string& query) {
    story.consumer.request.query = query;
    EXPECT_TRUE(absl::IsInvalidArgument(story.Resume())) << query;
    return story.consumer.status.ToString();
  };
  EXPECT_THAT(refusal("SELECT * FROM t.w WHERE p = 1"), HasSubstr("another table, partition"));
  story.consumer.request.cursor.clear();
  EXPECT_THAT(refusal("SELECT * FROM t.rows WHERE k = 1"),
              HasSubstr("ALTER TABLE t.rows WITH cdc = true"));
  EXPECT_THAT(refusal("SELECT * FROM system.local"), HasSubstr("cannot be watched"));
  EXPECT_THAT(refusal("SELECT * FROM t.w WHERE p = 1 AND c = 1"), HasSubstr("whole partition"));
  EXPECT_THAT(refusal("SELECT * FROM t.w WHERE p IN (1, 2)"), HasSubstr("whole partition"));
  EXPECT_THAT(refusal("SELECT * FROM t.w WHERE v = 'a' ALLOW FILTERING"),
              HasSubstr("whole partition"));
  EXPECT_THAT(refusal("SELECT count(*) FROM t.w"), HasSubstr("plain columns"));
  EXPECT_THAT(refusal("SELECT * FROM t.w LIMIT 1"), HasSubstr("LIMIT"));
  EXPECT_THAT(refusal("TRUNCATE t.w"), HasSubstr("SELECT"));
}

TEST(WatchTest, AnEntryIsAsDurableAsItsWrite) {
  const auto copied = [](base::SeededBugs faults) {
    WatchStory story(1, 1, faults);
    story.consumer.Disconnect();
    for (int round = 0; round < 6; ++round) {
      story.Insert(10 * round, 10);
      if (round % 2 == 1)
        EXPECT_EQ(story.On(0, story.cluster().node(0)->engine().Flush(std::nullopt)),
                  absl::OkStatus());
      story.cluster().PowerLoss(0);
      story.Pass(absl::Seconds(1));
      story.cluster().Boot(0);
      EXPECT_TRUE(story.AllUpAndResting());
    }
    EXPECT_EQ(story.Resume(), absl::OkStatus());
    EXPECT_EQ(story.consumer.resets, 1);
    return story.Copied();
  };
  EXPECT_EQ(copied({}), 60u);
  EXPECT_LT(copied({"changes_not_replayed"}), 60u);
}

TEST(WatchTest, ACursorOutlivesAJoinAndADecommission) {
  WatchStory story(4, 3);
  story.consumer.Disconnect();
  story.Insert(0, 30);
  story.cluster().Join(4);
  ASSERT_TRUE(story.AllUpAndResting());
  story.Insert(30, 30);
  story.Decommission(1);
  story.Insert(60, 30);
  EXPECT_EQ(story.Resume(4), absl::OkStatus());
  EXPECT_EQ(story.Copied(), 90u);
  EXPECT_EQ(story.changes.size(), 90u);
}

TEST(WatchTest, AnOpenStreamFollowsTheOnlyReplica) {
  WatchStory story(3, 1);
  story.Insert(0, 30);
  story.Decommission(1);
  story.Insert(30, 30);
  EXPECT_EQ(story.Copied(), 60u);
  EXPECT_EQ(story.changes.size(), 60u);
}

TEST(WatchTest, ACursorIsRefusedIfTheOnlyLogHasLeft) {
  const auto resumed = [](base::SeededBugs faults) {
    WatchStory story(3, 1, faults);
    story.consumer.Disconnect();
    story.Insert(0, 30);
    story.Decommission(1);
    return story.Resume().code();
  };
  EXPECT_EQ(resumed({}), absl::StatusCode::kOutOfRange);
  EXPECT_EQ(resumed({"log_gaps_ignored"}), absl::StatusCode::kOk);
}

TEST(WatchTest, OnlyUnreadEntriesThatExpireInvalidateACursor) {
  WatchStory story(3, 3);
  story.Run("ALTER TABLE t.w WITH cdc = {'enabled': true, 'ttl': 10}");
  story.Insert(0, 5);
  EXPECT_EQ(story.Copied(), 5u);
  story.consumer.Disconnect();
  story.Pass(absl::Seconds(20));
  EXPECT_EQ(story.cluster().Counter(0, "tholos_change_log_bytes"), 0u);
  EXPECT_EQ(story.Resume(), absl::OkStatus());
  story.consumer.Disconnect();
  story.Insert(5, 1);
  story.Pass(absl::Seconds(20));
  EXPECT_EQ(story.Resume().code(), absl::StatusCode::kOutOfRange);
}

TEST(WatchTest, AJumpOfAllClocksDeletesNoRowFromTheCopy) {
  WatchStory story(3, 3);
  story.Run("ALTER TABLE t.w WITH cdc = {'enabled': true, 'ttl': 0}");
  story.Pass(absl::Seconds(10));
  story.consumer.Disconnect();
  story.Run("INSERT INTO t.w (p, c) VALUES (1, 2) USING TTL 3456000");
  for (const int n : story.cluster().InUse())
    story.cluster().wall_clocks().Step(n, absl::Hours(50 * 24));
  story.Pass(absl::Seconds(10));
  EXPECT_EQ(story.Resume(), absl::OkStatus());
  EXPECT_EQ(story.Changes(), "insert 1 2 - -");
}

TEST(WatchTest, LargeRowsAreReadInPages) {
  WatchStory story(3, 3);
  story.consumer.Disconnect();
  for (int c = 0; c < 60; ++c)
    story.Run(base::StrCat("INSERT INTO t.w (p, c, v) VALUES (1, ", c, ", '",
                           std::string(15000, 'x'), "')"));
  story.Run("DELETE FROM t.w WHERE p = 1 AND c = 40");
  EXPECT_EQ(story.Resume(), absl::OkStatus());
  EXPECT_EQ(story.Copied(), 59u);
  story.Run("DELETE FROM t.w USING TIMESTAMP 5 WHERE p = 1 AND c >= 10");
  EXPECT_EQ(story.Copied(), 59u);
  EXPECT_EQ(story.changes.size(), 61u + 1 + 49);
}

TEST(WatchTest, IsNotCaughtUpBetweenTheRoundsOfAPartition) {
  WatchStory story(1, 1);
  story.consumer.Disconnect();
  for (int c = 0; c < 1000; ++c)
    story.Run(base::StrCat("INSERT INTO t.w (p, c, v) VALUES (1, ", c, ", '", std::string(500, 'x'),
                           "')"));
  story.consumer.on_cursor = [&] {
    EXPECT_TRUE(!story.consumer.caught_up || story.consumer.Rows().size() == 1000);
  };
  EXPECT_EQ(story.Resume(), absl::OkStatus());
}

TEST(WatchTest, AResetIsInTheCursorBeforeItIsSent) {
  WatchStory story(1, 1);
  story.Insert(0, 5);
  story.consumer.crashes = [&] { return story.consumer.resets == 2; };
  story.ChangesOf("ALTER TABLE t.w DROP v");
  EXPECT_EQ(watch::Cursor::Decode(story.consumer.request.cursor)->table_version,
            watch::Cursor::kResetPending);
  story.consumer.crashes = nullptr;
  EXPECT_EQ(story.Resume(), absl::OkStatus());
  EXPECT_EQ(story.consumer.resets, 3);
  EXPECT_EQ(story.Copied(), 5U);
}

TEST(WatchTest, ARowThatIsTooLargeArrivesAsItsKey) {
  WatchStory story(3, 3);
  story.consumer.request.row_bytes_max = 1000;
  EXPECT_EQ(story.Resume(), absl::OkStatus());
  EXPECT_EQ(
      story.ChangesOf("INSERT INTO t.w (p, c, v) VALUES (1, 1, '" + std::string(1000, 'x') + "')"),
      "too_large 1 1 - -");
  EXPECT_EQ(story.ChangesOf("INSERT INTO t.w (p, c, v) VALUES (1, 2, 'a')"), "insert 1 2 - a");
  EXPECT_EQ(story.ChangesOf("ALTER TABLE t.w DROP s"), "reset, too_large 1 1 -, current 1 2 a");
  EXPECT_EQ(story.ChangesOf("UPDATE t.w SET v = 'b' WHERE p = 1 AND c = 1"), "update 1 1 b");
}

TEST(WatchTest, ALocalWatchResumesAfterARingChangeWhileAnotherDatacenterIsAway) {
  WatchStory story({"dc1", "dc1", "dc1", "dc2", "dc2"}, RingStory::Spread(3, 2));
  story.consumer.Disconnect();
  story.Insert(0, 20);
  story.cluster().Join(5);
  ASSERT_TRUE(story.AllUpAndResting());
  year::Links links(story.cluster().network(), story.simulation().Stream("links"));
  const auto away = links.Add({.to = year::Only(3) | year::Only(4)});
  story.consumer.request.options.consistency = RingStory::Level::kLocalQuorum;
  EXPECT_EQ(story.Resume(), absl::OkStatus());
  for (int p = 20; p < 40; ++p)
    story.Run(base::StrCat("INSERT INTO t.w (p, c) VALUES (", p, ", 0)"),
              RingStory::Level::kLocalQuorum);
  EXPECT_EQ(story.Copied(), 40U);
  story.Pass(absl::Minutes(1));
  EXPECT_TRUE(story.consumer.connected() && story.consumer.caught_up) << story.consumer.status;
  EXPECT_EQ(story.consumer.resets, 1);
}

// The cursor has passed a deletion that dc2 lacks. An older write then reaches dc2.
TEST(WatchTest, ALocalCursorThatIsResumedAtQuorumShowsNoDeletedRow) {
  WatchStory story({"dc1", "dc1", "dc1", "dc2"}, RingStory::Spread(3, 1));
  year::Links links(story.cluster().network(), story.simulation().Stream("links"));
  const auto cut = links.CutOff(year::Only(3));
  story.Pass(absl::Seconds(30));
  EXPECT_EQ(story.ChangesOf("DELETE FROM t.w WHERE p = 1"), "partition 1 - - -");
  story.consumer.request.options.consistency = RingStory::Level::kLocalQuorum;
  EXPECT_EQ(story.Resume(3), absl::OkStatus());
  ASSERT_TRUE(story.cluster()
                  .QueryAndWait(3, "INSERT INTO t.w (p, c) VALUES (1, 0) USING TIMESTAMP 1",
                                AtLevel(RingStory::Level::kLocalQuorum))
                  .ok());
  ASSERT_EQ(story.Copied(), 1U);
  story.consumer.request.options.consistency = RingStory::Level::kQuorum;
  EXPECT_EQ(story.Resume(), absl::OkStatus());
  EXPECT_TRUE(story.consumer.Rows().empty());
}

// Only one log has shown the write, so the other one continues at the cursor. No node knows of the rollback.
TEST(WatchTest, ARollbackOfAllNodesUndoesAWriteThatOneLogHadReported) {
  for (const bool older_poll_returns : {false, true}) {
    WatchStory story(2, 2);
    SimCluster& cluster = story.cluster();
    const auto delay_polls = [&cluster](absl::Duration requests, absl::Duration responses) {
      cluster.network().SetFilter([requests, responses](const rpc::SimNetwork::Sent& sent) {
        if (sent.verb != rpc::kPollChangesVerb || sent.from == sent.to) return absl::ZeroDuration();
        return sent.to == "n1" ? requests : responses;
      });
    };
    if (older_poll_returns) delay_polls(absl::ZeroDuration(), absl::Milliseconds(400));
    story.Insert(0, 1);
    story.Pass(absl::Milliseconds(100));
    const std::vector<year::DirectoryCopy> copies = story.CopyAll();
    delay_polls(absl::InfiniteDuration(), absl::InfiniteDuration());
    story.Insert(1, 1);
    story.Pass(absl::Seconds(1));
    ASSERT_EQ(story.consumer.Rows().size(), 2U);
    story.consumer.Disconnect();
    cluster.network().SetFilter(nullptr);
    story.RestartAll(copies);
    EXPECT_EQ(story.Resume(), absl::OkStatus());
    EXPECT_EQ(story.Copied(), 1U) << older_poll_returns;
  }
}

// The first write waits for a second report, and holds the position in node 0's log back.
TEST(WatchTest, ARollbackOfAllNodesIsNoticedIfTheCursorLagsBehindADeliveredWrite) {
  for (const bool rolled_back : {true, false}) {
    WatchStory story(2, 2);
    SimCluster& cluster = story.cluster();
    const std::vector<year::DirectoryCopy> copies = story.CopyAll();
    cluster.network().SetFilter([](const rpc::SimNetwork::Sent& sent) {
      return sent.verb == rpc::Verb::kWrite ? absl::Seconds(1) : absl::ZeroDuration();
    });
    story.Run("INSERT INTO t.w (p, c) VALUES (1, 0)", RingStory::Level::kOne);
    cluster.network().SetFilter(nullptr);
    story.consumer.on_cursor = [&story] {
      if (!story.consumer.Rows().empty()) story.consumer.Disconnect();
    };
    story.Insert(2, 1);
    story.Pass(absl::Seconds(3));
    story.consumer.on_cursor = nullptr;
    ASSERT_EQ(story.consumer.Rows().size(), 1U);
    story.RestartAll(rolled_back ? copies : story.CopyAll());
    EXPECT_EQ(story.Resume().code(),
              rolled_back ? absl::StatusCode::kOutOfRange : absl::StatusCode::kOk);
    if (!rolled_back) EXPECT_EQ(story.Changes(), "insert 2 0 - -, insert 1 0 - -, insert 2 0 - -");
  }
}

TEST(WatchTest, AnIdleStreamAnnouncesANewColumn) {
  WatchStory story(1, 1);
  EXPECT_EQ(story.ChangesOf("ALTER TABLE t.w ADD added int"), "");
  EXPECT_EQ(story.consumer.columns->all.size(), 5U);
}

TEST(WatchTest, ASnapshotNeedsOnlyAQuorum) {
  for (const int n : {1, 2}) {
    WatchStory story(3, 3);
    year::Links links(story.cluster().network(), story.simulation().Stream("links"));
    story.consumer.Disconnect();
    story.Insert(0, 30);
    story.Pass(absl::Seconds(1));
    const auto stuck =
        links.Add({.to = year::Only(n), .verbs = {rpc::Verb::kReadData, rpc::Verb::kReadDigest}});
    story.consumer.request.cursor.clear();
    EXPECT_EQ(story.Resume(), absl::OkStatus());
    EXPECT_EQ(story.Copied(), 30U);
  }
}

TEST(WatchTest, ChangesGoBeforeTheRestOfASnapshot) {
  WatchStory story(1, 1);
  story.consumer.Disconnect();
  story.Insert(0, 2100);
  story.consumer.request.cursor.clear();
  story.consumer.on_cursor = [&] { story.consumer.Disconnect(); };
  EXPECT_EQ(story.Resume(), absl::OkStatus());
  story.consumer.on_cursor = nullptr;
  story.Insert(0, 300);
  EXPECT_EQ(story.Resume(), absl::OkStatus());
  EXPECT_THAT(story.changes.back(), HasSubstr("current"));
  EXPECT_EQ(story.Copied(), 2100U);
}

TEST(WatchTest, ACursorFollowsEachMegabyte) {
  WatchStory story(1, 1);
  story.consumer.Disconnect();
  for (int p = 0; p < 20; ++p)
    story.Run(base::StrCat("INSERT INTO t.w (p, c, v) VALUES (", p, ", 0, '",
                           std::string(15000, 'x'), "')"));
  for (int i = 0; i < 200; ++i) story.Insert(0, 1);
  size_t all = 0;
  story.consumer.on_cursor = [&] {
    EXPECT_LE(story.changes.size(), 70u);
    all += std::exchange(story.changes, {}).size();
  };
  EXPECT_EQ(story.Resume(), absl::OkStatus());
  EXPECT_EQ(all, 220u);
}

TEST(WatchTest, ALargeStaticValueIsNotCopiedIntoAWholePageOfRows) {
  WatchStory story(1, 1);
  story.Run("ALTER TABLE t.w ADD large text STATIC");
  for (int c = 0; c < 100; ++c)
    story.Run(base::StrCat("INSERT INTO t.w (p, c) VALUES (1, ", c, ")"));
  story.ChangesOf("UPDATE t.w SET large = '" + std::string(15000, 'x') + "' WHERE p = 1");
  story.ChangesOf("DELETE FROM t.w USING TIMESTAMP 5 WHERE p = 1");
  EXPECT_EQ(story.Copied(), 100u);
  story.consumer.request.cursor.clear();
  story.consumer.on_cursor = [&] { EXPECT_LE(std::exchange(story.changes, {}).size(), 40u); };
  EXPECT_EQ(story.Resume(), absl::OkStatus());
  EXPECT_EQ(story.Copied(), 100u);
}

// A write may have reached only nodes 1 and 2, and the cursor has no position in the log of node 2.
TEST(WatchTest, NamesTheReplicaWithoutWhichItCannotRuleOutAGap) {
  WatchStory story(3, 3);
  year::Links links(story.cluster().network(), story.simulation().Stream("links"));
  story.consumer.Disconnect();
  story.consumer.request.cursor.clear();
  {
    const auto down = links.Add({.to = year::Only(2), .verbs = {rpc::kPollChangesVerb}});
    EXPECT_EQ(story.Resume(), absl::OkStatus());
    story.consumer.Disconnect();
  }
  {
    const auto down = links.Add({.to = year::Only(1), .verbs = {rpc::kPollChangesVerb}});
    story.Insert(0, 1);
    EXPECT_THAT(
        story.Resume().ToString(),
        HasSubstr(story.cluster().node(0)->cluster()->Find(story.IdOf(1))->internode.ToString()));
    EXPECT_EQ(story.Copied(), 1u);
  }
  EXPECT_EQ(story.Resume(), absl::OkStatus());
}

// The writes reach only the old replica, after it has exported its data.
TEST(WatchTest, AFailedWriteThatARingChangeUndoesIsUndoneInTheCopy) {
  const auto surplus = [](base::SeededBugs faults) {
    WatchStory story(2, 1, faults);
    year::Links links(story.cluster().network(), story.simulation().Stream("links"));

    auto slow = links.Add({.verbs = {rpc::Verb::kRangeRelease}, .delay = absl::Seconds(4)});
    story.Run("DROP TABLE t.rows");
    story.cluster().Join(2);
    const auto unheard =
        links.Add({.to = year::Only(2), .verbs = {rpc::Verb::kWrite, rpc::Verb::kHint}});
    EXPECT_TRUE(story.Until([&] { return story.Now()->ring_change.has_value(); }));
    for (int p = 0; story.Now()->ring_change.has_value(); ++p) {
      story.cluster().Query(0, base::StrCat("INSERT INTO t.w (p, c) VALUES (", p, ", 0)"), {},
                            absl::Milliseconds(100), [](const auto&) {});
      story.Pass(absl::Milliseconds(200));
    }
    EXPECT_TRUE(story.AllUpAndResting());
    const size_t copied = story.Copied();
    return copied - story.Count("t.w");
  };
  EXPECT_EQ(surplus({}), 0u);
  EXPECT_GT(surplus({"undone_writes_kept"}), 0u);
}

// A weight raises the ring's epoch, as does a node that asks to join. Streaming has passed the earlier writes all the same.
TEST(WatchTest, AFailedWriteIsUndoneInTheCopyAlthoughTheEpochHasRisen) {
  WatchStory story(2, 1);
  year::Links links(story.cluster().network(), story.simulation().Stream("links"));
  story.Run("DROP TABLE t.rows");
  story.consumer.Disconnect();
  const auto slow = links.Add({.verbs = {rpc::Verb::kRangeRelease}, .delay = absl::Seconds(8)});
  story.cluster().Join(2);
  const auto unheard =
      links.Add({.to = year::Only(2), .verbs = {rpc::Verb::kWrite, rpc::Verb::kHint}});
  ASSERT_TRUE(story.Until([&] { return story.Now()->ring_change.has_value(); }));
  const uint64_t began = story.Now()->members_epoch;
  for (int p = 0; story.Now()->ring_change.has_value(); ++p) {
    story.cluster().Query(0, base::StrCat("INSERT INTO t.w (p, c) VALUES (", p, ", 0)"), {},
                          absl::Milliseconds(100), [](const auto&) {});
    story.Pass(absl::Milliseconds(200));
    if (p == 20) ASSERT_TRUE(story.Propose(cluster::SetWeight{began, story.IdOf(0)}).ok());
    if (p != 35) continue;
    ASSERT_GT(story.Now()->members_epoch, began);
    ASSERT_FALSE(story.Now()->ring_change->switched);
    story.consumer.Connect(0);
  }
  EXPECT_TRUE(story.AllUpAndResting());
  ASSERT_TRUE(story.consumer.connected());
  const size_t copied = story.Copied();
  EXPECT_EQ(copied, story.Count("t.w"));
}

}  // namespace

}  // namespace tholos::sim
