// Scripted faults around a materialized view. Each story fails with the seeded bug that removes its rule.
#include "tests/sim/scenarios/view_story.h"

namespace tholos::sim {
namespace {

TEST(ViewFaults, ARowIsNotWrittenBeforeAQuorumHasItsEntry) {
  ExpectOnlyBugFails({"entries_written_at_one"}, 3, [](ViewStory& story) {
    story.Create();
    story.Execute(kSetOneRow);
    story.DelayWrites({kLost, {}});
    story.Send(kChangeOneRow);
    story.Pass(1);
    story.Kill(0);
    return story.Agrees();
  });
}

TEST(ViewFaults, AChangedRowShowsUnderItsNewKeyAlone) {
  for (const base::SeededBugs& bug :
       {base::SeededBugs{"commits_lack_entries"}, base::SeededBugs{"stale_entries_shown"}}) {
    ExpectOnlyBugFails(bug, 3, [](ViewStory& story) {
      story.Create();
      story.Execute(kSetOneRow);
      story.Execute(base::StrCat(kChangeOneRow, " IF v = 1"));
      return story.Agrees();
    });
  }
}

TEST(ViewFaults, AHintFromBeforeTheViewGetsItsEntries) {
  ExpectOnlyBugFails({"hints_lack_entries"}, 1, [](ViewStory& story) {
    story.DelayWrites({kLost});
    story.Send(kSetManyRows, ViewStory::Level::kAny);
    story.Pass(10);
    story.Create();
    story.cluster().network().SetFilter(nullptr);
    story.Pass(60);
    return story.Agrees();
  });
}

TEST(ViewFaults, AWriteThatTheBuildOvertakesGetsItsEntries) {
  ExpectOnlyBugFails({"view_not_fenced"}, 1, [](ViewStory& story) {
    story.DelayWrites({absl::Milliseconds(900)});
    story.Send(kSetManyRows);
    story.Pass(0.1);
    story.Create();
    story.Pass(5);
    return story.Agrees();
  });
}

TEST(ViewFaults, AnIncompleteViewGivesNoRows) {
  ExpectOnlyBugFails({"incomplete_view_read"}, 2, [](ViewStory& story) {
    story.Execute(kSetOneRow);
    story.Kill(2);
    story.Create();
    return absl::IsInvalidArgument(story.Run(1, "SELECT v FROM t.b"));
  });
}

TEST(ViewFaults, AnEntryStaysWhileItsRowIsOnItsWay) {
  ExpectOnlyBugFails({"early_entries_cleaned"}, 3, [](ViewStory& story) {
    story.Create();
    story.DelayWrites({absl::Seconds(1)});
    story.Send(kSetOneRow);
    story.Pass(0.1);
    EXPECT_TRUE(story.Numbers(1, "SELECT v FROM t.b").empty());
    story.Pass(5);
    return story.Agrees();
  });
}

TEST(ViewFaults, AnEntryStaysWhileAnyReplicaHasItsRow) {
  ExpectOnlyBugFails({"entries_cleaned_by_one"}, 3, [](ViewStory& story) {
    story.Create();
    story.Execute(kSetOneRow);
    story.DelayWrites({{}, kLost});
    story.Send(kChangeOneRow);
    story.Pass(0.1);
    EXPECT_TRUE(story.Agrees(0, ViewStory::Level::kOne));
    story.Pass(1);
    story.Kill(0);
    return story.Agrees();
  });
}

TEST(ViewFaults, TheTtlOfAFailedWriteEndsNoOtherEntry) {
  ViewStory story({});
  story.Create();
  story.Execute(kSetOneRow);
  story.DelayWrites({kLost});
  story.Send("UPDATE t.a USING TTL 10 SET v = 1 WHERE k = 1");
  story.Pass(30);
  EXPECT_TRUE(story.Agrees(0));
}

TEST(ViewFaults, AWriteThatCouldNotBeCompletedDoesNotBegin) {
  ViewStory story({}, 1);
  story.Create();
  story.Execute(base::StrCat(kSetOneRow, " IF v = null"));
  story.Kill(2);
  for (int k = 0; k < 40; ++k) {
    const std::string update = base::StrCat("UPDATE t.a SET v = ", k, " WHERE k = ", k, "; ");
    const std::string both = base::StrCat(update, "UPDATE t.a SET v = 0 WHERE k = ", k + 1, "; ");
    for (const std::string& write :
         {base::StrCat("INSERT INTO t.a (k, v) VALUES (", 100 + k, ", ", k, ") IF NOT EXISTS"),
          "BEGIN BATCH " + both + "APPLY BATCH",
          "BEGIN TRANSACTION " + both + "COMMIT TRANSACTION"}) {
      const absl::Status status = story.Run(0, write);
      EXPECT_TRUE(status.ok() || absl::IsUnavailable(status)) << write << ": " << status;
    }
  }
}

TEST(ViewFaults, LocalQuorumNeedsNoOtherDatacenter) {
  std::vector<Place> places(3, {.datacenter = "near"});
  places.resize(6, {.datacenter = "far"});
  CqlStory story(places, "{'class': 'NetworkTopologyStrategy', 'near': 3, 'far': 3}");
  ASSERT_TRUE(story.Start() && story.CreateTable("a", "k int PRIMARY KEY, v bigint"));
  story.Execute(
      "CREATE MATERIALIZED VIEW t.b AS SELECT * FROM t.a WHERE v IS NOT NULL PRIMARY KEY (v, k)");
  story.simulation().RunFor(absl::Seconds(30));
  for (const int n : {2, 3, 4, 5}) story.Kill(n);
  constexpr auto kLocal = CqlStory::Level::kLocalQuorum;
  for (const uint64_t v : {1, 2, 1}) {
    EXPECT_EQ(story.Run(0, base::StrCat("UPDATE t.a SET v = ", v, " WHERE k = 1"), kLocal),
              absl::OkStatus());
    EXPECT_EQ(story.Numbers(1, "SELECT v FROM t.b", kLocal), std::vector{v});
  }
}

}  // namespace
}  // namespace tholos::sim
