// Builds of materialized views, and the removal of former keys, without all replicas and across datacenters.
#include "coordinator/views/build_progress.h"
#include "rpc/verbs/read_many.h"
#include "tests/sim/scenarios/view_story.h"

namespace tholos::sim {
namespace {

using enum coordinator::ConsistencyLevel;

// How many former keys a second read pays for. The first must meet some.
uint64_t StaleAgain(ViewStory& story, const std::string& from = "t.b WHERE v = 1",
                    ViewStory::Level level = kQuorum) {
  const auto read = [&] {
    const uint64_t before = story.cluster().Counter(0, "tholos_view_stale_entries_total");
    EXPECT_EQ(story.Run(0, "SELECT k FROM " + from, level), absl::OkStatus());
    story.Pass(0.5);
    return story.cluster().Counter(0, "tholos_view_stale_entries_total") - before;
  };
  EXPECT_GT(read(), 0);
  return read();
}

void SetRows(ViewStory& story, int rows, const std::string& how) {
  for (int first = 0; first < rows; first += 100)
    EXPECT_EQ(
        story.Run(0, base::StrCat("UPDATE t.a ", how, " WHERE k IN ", ViewStory::Keys(first, 100)),
                  kLocalQuorum),
        absl::OkStatus());
}

// A build is slower for some seconds after clients' requests. A simulated scheduler's clock runs only during work, so waiting is no help.
void ForgetClients(ViewStory& story) {
  for (const int n : story.cluster().InUse()) {
    story.Kill(n);
    EXPECT_TRUE(story.Boot(n));
  }
  story.Pass(10);
}

bool StillBuilds(ViewStory& story) {
  return coordinator::IsBuilding(*story.cluster().node(1)->cluster()->schema().FindView("t", "b"));
}

bool CrossesTheLink(ViewStory& story, const auto& message) {
  int ends_in_first = 0;
  for (const int n : {0, 1, 2})
    ends_in_first +=
        (message.from == story.cluster().name(n)) + (message.to == story.cluster().name(n));
  return ends_in_first == 1;
}

TEST(ViewBuild, IsSlowerBesideClientsAndEntersEveryRow) {
  const auto seconds_of_build = [](bool has_clients) {
    ViewStory story({});
    SetRows(story, 3000, "SET v = 1");
    ForgetClients(story);
    const auto pass = [&](int millis) {
      for (int i = 0; i < millis; ++i) {
        for (int n = 0; n < 3 && has_clients; ++n)
          story.cluster().Query(n, base::StrCat("SELECT v FROM t.a WHERE k = ", i), {},
                                absl::Seconds(5), [](const auto&) {});
        story.Pass(0.001);
      }
    };
    pass(1000);
    story.Create();
    int seconds = 0;
    for (; seconds < 60 && StillBuilds(story); ++seconds) pass(1000);
    EXPECT_FALSE(StillBuilds(story));
    EXPECT_TRUE(story.Agrees());
    return seconds;
  };
  EXPECT_GT(seconds_of_build(true), seconds_of_build(false) + 1);
}

TEST(FormerKeys, ArePaidForOnceAfterABuildWithOldTimestampsAndWithANodeDown) {
  ViewStory story({});
  SetRows(story, 100, "USING TIMESTAMP 1 SET v = 1");
  story.Create();
  story.Kill(2);
  SetRows(story, 100, "USING TIMESTAMP 2 SET v = 2");
  EXPECT_EQ(StaleAgain(story), 0);
  SetRows(story, 100, "USING TIMESTAMP 3 SET v = 1");
  EXPECT_EQ(StaleAgain(story, "t.b WHERE v = 2"), 0);
  ASSERT_TRUE(story.Boot(2));
  EXPECT_TRUE(story.Agrees(2));
}

TEST(FormerKeys, OfExpiredRowsArePaidForOnce) {
  ViewStory story({});
  story.Create();
  story.Execute(
      "CREATE MATERIALIZED VIEW t.c AS SELECT * FROM t.a WHERE k IS NOT NULL PRIMARY KEY (k)");
  // One of the two expires at least 32 seconds before its entries.
  for (const int ttl : {136, 168})
    story.Execute(base::StrCat("INSERT INTO t.a (k, v) VALUES (", ttl, ", 1) USING TTL ", ttl));
  story.Pass(116);
  for (const size_t live : {1, 0}) {
    story.Pass(32);
    for (const std::string view : {"t.b", "t.c"})
      EXPECT_EQ(story.Numbers(0, "SELECT v FROM " + view).size(), live);
  }
  story.Pass(1);
  const uint64_t met = story.cluster().Counter(0, "tholos_view_stale_entries_total");
  EXPECT_GE(met, 2);
  EXPECT_EQ(story.cluster().Counter(0, "tholos_view_cleaned_entries_total"), met);
}

TEST(FormerKeys, GoWhileTheDatacentersDifferButNotBeforeBothHaveALaterValue) {
  for (const bool seeded : {true, false}) {
    ViewStory story({seeded ? "entries_cleaned_locally" : "", "hints_dropped"},
                    ViewStory::TwoDatacenters());
    story.Create();
    story.Pass(5);
    for (const char* how : {"SET v = 3", "SET v = 1"}) SetRows(story, 100, how);
    story.Pass(1);
    bool loses_writes = true;
    story.cluster().network().SetFilter([&](const auto& message) {
      return loses_writes && CrossesTheLink(story, message) ? kLost : absl::ZeroDuration();
    });
    SetRows(story, 100, "SET v = 2");
    story.Pass(60);
    loses_writes = false;
    story.Pass(30);
    EXPECT_EQ(StaleAgain(story, "t.b WHERE v = 3", kLocalQuorum), 0);
    EXPECT_EQ(StaleAgain(story, "t.b WHERE v = 1", kLocalQuorum), seeded ? 0 : 100);
    EXPECT_EQ(story.Agrees(3, kLocalQuorum), !seeded);
  }
}

TEST(ViewBuild, NeedsOnlyTheReplicasThatTheRingHas) {
  ViewStory story({}, 7);
  EXPECT_TRUE(story.Run(0, kSetOneRow, kThree).ok());
  story.Create();
  EXPECT_FALSE(StillBuilds(story));
  EXPECT_TRUE(story.Agrees(1, kOne));
  EXPECT_TRUE(story.Run(0, kChangeOneRow, kThree).ok());
  EXPECT_EQ(StaleAgain(story, "t.b", kOne), 0);
}

// Node 2 misses the build, and node `lacking` has missed an acknowledged write.
bool BuildsFromAQuorum(const char* bug, int lacking) {
  ViewStory story({bug});
  story.cluster().network().SetFilter([](const auto& message) {
    return message.verb == rpc::Verb::kHint ? kLost : absl::ZeroDuration();
  });
  story.Kill(lacking);
  EXPECT_TRUE(story.Run(2, kSetManyRows).ok());
  EXPECT_TRUE(story.Boot(lacking));
  story.Kill(2);
  story.Create();
  // A read of the table would repair the rows, and enter them.
  return story.Numbers(1, "SELECT v FROM t.b", kQuorum).size() == 9 && story.Agrees();
}

TEST(ViewBuild, FindsEveryAcknowledgedRowWithANodeDown) {
  EXPECT_TRUE(BuildsFromAQuorum("", 0) && BuildsFromAQuorum("", 1));
  EXPECT_FALSE(BuildsFromAQuorum("view_built_by_one", 0) &&
               BuildsFromAQuorum("view_built_by_one", 1));
}

TEST(ViewBuild, AddsWhatOnlyAReturningReplicaHas) {
  ExpectOnlyBugFails({"absent_replica_not_scanned"}, 3, [](ViewStory& story) {
    story.Execute(kChangeOneRow);
    story.DelayWrites({kLost});
    story.Send(kSetManyRows, kOne);
    story.Pass(1);
    story.Kill(0);
    story.Create();
    EXPECT_TRUE(story.Agrees());
    story.cluster().network().SetFilter([](const auto& message) {
      return message.verb == rpc::Verb::kHint ? kLost : absl::ZeroDuration();
    });
    EXPECT_TRUE(story.Boot(0));
    EXPECT_FALSE(story.Numbers(0, "SELECT v FROM t.b", kLocalOne).empty());
    story.Pass(5);
    EXPECT_EQ(story.cluster()
                  .QueryAndWait(1, "SELECT v FROM t.b", AtLevel(kAll))
                  .value()
                  .warnings.empty(),
              !StillBuilds(story));
    return story.Agrees(1, kAll) && !StillBuilds(story);
  });
}

// A failed write has changed a row on node 0 alone, which then misses the build. The second scan is stalled, and a read has repaired the row.
void SpreadValueThatTheBuildMissed(ViewStory& story) {
  EXPECT_TRUE(story.Run(0, kSetOneRow, kAll).ok());
  story.DelayWrites({kLost});
  story.Send(kChangeOneRow);
  story.Pass(1);
  story.Kill(0);
  story.Create();
  story.cluster().network().SetFilter([](const auto& message) {
    using enum rpc::Verb;
    return std::set{kHint, kRepairRead, kRepairDigest}.contains(message.verb)
               ? kLost
               : absl::ZeroDuration();
  });
  EXPECT_TRUE(story.Boot(0));
  EXPECT_EQ(story.Numbers(0, "SELECT v FROM t.a WHERE k = 1"), std::vector<uint64_t>{2});
  EXPECT_TRUE(StillBuilds(story));
}

TEST(ViewBuild, AReadRepairEntersAValueThatTheBuildMissed) {
  ExpectOnlyBugFails({"repairs_lack_entries"}, 3, [](ViewStory& story) {
    SpreadValueThatTheBuildMissed(story);
    return story.Numbers(1, "SELECT v FROM t.b WHERE v = 2", kQuorum).size() == 1;
  });
}

// The first bug stands for a pass or a stream, which bring no entries either.
TEST(ViewBuild, AFormerKeyStaysUntilAValueThatTheBuildMissedHasItsEntry) {
  for (const bool seeded : {true, false}) {
    ViewStory story({"repairs_lack_entries", seeded ? "only_entry_cleaned" : ""});
    SpreadValueThatTheBuildMissed(story);
    EXPECT_EQ(StaleAgain(story), 0);
    EXPECT_EQ(story.Agrees(), !seeded);
  }
}

TEST(ViewBuild, AndTheSweepReadNoPageFromAnotherDatacenter) {
  constexpr int kRows = 4000;
  ViewStory story({}, ViewStory::TwoDatacenters());
  SetRows(story, kRows, "SET v = 1");
  ForgetClients(story);
  size_t far_pages = 0;
  std::set<int64_t> proof_rounds;  // in units of the round trip
  story.cluster().network().SetFilter([&](const auto& message) {
    if (!CrossesTheLink(story, message)) return absl::ZeroDuration();
    far_pages += std::set{rpc::Verb::kRepairRead, rpc::Verb::kRepairDigest, rpc::Verb::kReadData,
                          rpc::Verb::kReadDigest}
                     .count(message.verb);
    if (message.verb == rpc::kReadManyVerb && !message.answer)
      proof_rounds.insert(story.simulation().now().nanos / 80'000'000);
    return absl::Milliseconds(40);
  });
  story.Create();
  story.Pass(4);
  EXPECT_FALSE(StillBuilds(story));
  SetRows(story, kRows, "SET v = 2");
  story.Pass(630);
  EXPECT_EQ(far_pages, 0);
  EXPECT_LE(proof_rounds.size(), 12);
  for (const int n : {0, 3}) {
    EXPECT_TRUE(story.Agrees(n, kLocalQuorum));
    EXPECT_EQ(story.cluster().Counter(n, "tholos_view_stale_entries_total"), 0);
  }
  EXPECT_TRUE(story.Agrees());
  EXPECT_GT(far_pages, 0);
}

TEST(ViewBuild, SendsNoEntryToAnotherDatacenter) {
  ViewStory story({}, ViewStory::TwoDatacenters());
  SetRows(story, 500, "SET v = 1");
  story.Pass(1);
  size_t far_writes = 0;
  story.cluster().network().SetFilter([&](const auto& message) {
    if (CrossesTheLink(story, message))
      far_writes += std::set{rpc::Verb::kWrite, rpc::Verb::kForwardWrite, rpc::Verb::kReplayWrite,
                             rpc::Verb::kHint}
                        .count(message.verb);
    return absl::ZeroDuration();
  });
  story.Create();
  story.Pass(10);
  EXPECT_FALSE(StillBuilds(story));
  EXPECT_EQ(far_writes, 0);
  for (const int n : {0, 3}) EXPECT_TRUE(story.Agrees(n, kLocalQuorum));
  EXPECT_TRUE(story.Agrees());
}

TEST(ViewBuild, ServesLocalReadsWhileAnotherDatacenterIsAbsent) {
  CqlStory story({{"a"}, {"a"}, {"a"}, {"b"}},
                 "{'class': 'NetworkTopologyStrategy', 'a': 3, 'b': 1}");
  ASSERT_TRUE(story.Start() && story.CreateTable("a", "k int PRIMARY KEY, v bigint"));
  story.Execute(kSetOneRow);
  story.Kill(3);
  ASSERT_EQ(story.Run(0,
                      "CREATE MATERIALIZED VIEW t.b AS SELECT * FROM t.a WHERE v IS NOT NULL "
                      "PRIMARY KEY (v, k)"),
            absl::OkStatus());
  EXPECT_EQ(story.Numbers(1, "SELECT v FROM t.b", kLocalQuorum).size(), 1);
  EXPECT_TRUE(absl::IsInvalidArgument(story.Run(1, "SELECT v FROM t.b")));
  ASSERT_TRUE(story.Boot(3));
  story.simulation().RunFor(absl::Seconds(5));
  EXPECT_EQ(story.Numbers(3, "SELECT v FROM t.b").size(), 1);
}

TEST(ViewBuild, KeepsTheProgressOfLevel12AndForgetsThatOfFormerSites) {
  using coordinator::BuildProgress;
  const replica::TokenSet half = {sstable::PartOfTokens(0, 2)};
  data::ViewBuild old;
  replica::PutTokenSet(&old.done_tokens, half);
  data::ViewBuild build;
  BuildProgress::Of(old, {""}).Store(&build);
  EXPECT_EQ(build.done_tokens, old.done_tokens);

  BuildProgress progress = BuildProgress::Of(old, {"a", "b"});
  progress.by_site["a"] = {sstable::TokenInterval::All()};
  progress.Store(&build);
  EXPECT_FALSE(build.complete);
  EXPECT_EQ(BuildProgress::Of(build, {"a", "b"}).by_site, progress.by_site);
  EXPECT_EQ(BuildProgress::Of(build, {"a"}).Readable(), half);
}

}  // namespace
}  // namespace tholos::sim
