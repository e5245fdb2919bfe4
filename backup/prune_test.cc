#include "backup/directory_store.h"
#include "backup/log_index.h"
#include "backup/repository.h"
#include "backup/schedule.h"
#include "backup/testing/memory_stores.h"
#include "base/sim/test_world.h"
#include "gmock/gmock.h"

namespace tholos::backup {
namespace {

class PruneTest : public ::testing::Test {
 protected:
  static constexpr int64_t kDay = int64_t{86'400} * 1'000'000;
  static constexpr int64_t kNow = 100 * kDay;

  PruneTest() { EXPECT_TRUE(world_.Run(world_.files().MakeDirectories("/backups")).ok()); }

  static std::string DataKey(char attempt, const std::string& name) {
    return base::StrCat(kDataPrefix, std::string(16, attempt), "/", name, ".sst");
  }
  void Put(const std::string& key, const std::string& bytes = "x") {
    ASSERT_TRUE(world_.Run(store_->Put(key, bytes)).ok());
  }
  void PutBackup(int day, const std::vector<std::string>& keys, const std::string& cluster = "shop",
                 std::vector<std::string> names = {}) {
    cluster::Metadata metadata;
    metadata.cluster_name = cluster;
    BackupManifest backup{.id = base::StrCat("day", day),
                          .began_micros = day * kDay,
                          .names = std::move(names),
                          .metadata = metadata.Encode(),
                          .tables = {{}}};
    for (const std::string& key : keys) {
      Put(key);
      backup.tables[0].files.push_back({.key = key});
    }
    Put(kManifestPrefix + backup.id, EncodeFile(backup));
  }
  absl::StatusOr<Pruned> Prune(int before_day, bool plan_only = false) {
    return world_.Run(PruneBackups(
        *store_, {.now_micros = kNow, .before_micros = before_day * kDay, .plan_only = plan_only}));
  }
  bool Has(const std::string& key) { return world_.Run(store_->Get(key, 0, 1)).ok(); }

  base::sim::TestWorld world_;
  std::unique_ptr<Store> store_ =
      MakeDirectoryStore(world_.files(), "/backups", base::RandomStream(1));
};

TEST_F(PruneTest, KeepsWhatLaterBackupsShareAndTheNewestOneOfEachTable) {
  PutBackup(10, {DataKey('a', "old"), DataKey('a', "shared")});
  PutBackup(11, {DataKey('b', "foreign")}, "other");
  PutBackup(20, {DataKey('a', "shared")});
  PutBackup(30, {DataKey('c', "table")}, "shop", {"t.a"});
  PutBackup(31, {}, "shop", {"t", "u"});
  PutBackup(32, {}, "shop", {"t"});
  Put("data/notes.txt");
  EXPECT_EQ(Prune(99, /*plan_only=*/true)->objects, 2);
  EXPECT_TRUE(Has(DataKey('a', "old")));
  EXPECT_THAT(Prune(99)->ids, ::testing::ElementsAre("day10", "day30"));
  EXPECT_FALSE(Has(DataKey('a', "old")) || Has(DataKey('c', "table")));
  EXPECT_TRUE(Has(DataKey('a', "shared")) && Has(DataKey('b', "foreign")) && Has("data/notes.txt"));
}

TEST_F(PruneTest, LeavesWhatARunningBackupSendsOrReusesUntilItIsAbandoned) {
  PutBackup(10, {DataKey('a', "wanted")});
  PutBackup(20, {});
  Put(PendingKey(kNow - kDay, std::string(16, 'b')),
      EncodeFile(PendingBackup{{DataKey('a', "wanted")}}));
  Put(PendingKey(kNow - 8 * kDay, std::string(16, 'c')), EncodeFile(PendingBackup()));
  Put(DataKey('b', "sent"));
  Put(DataKey('c', "abandoned"));
  EXPECT_EQ(Prune(99)->objects, 1);
  EXPECT_TRUE(Has(DataKey('a', "wanted")) && Has(DataKey('b', "sent")));
  // A prune that was frozen before that marker was written may still remove the first of them.
  const auto safe =
      world_.Run(SafeToReuse(*store_, {DataKey('a', "wanted"), DataKey('b', "sent")}));
  EXPECT_THAT(*safe, ::testing::ElementsAre(DataKey('b', "sent")));
}

TEST_F(PruneTest, ReadsTheMarkersAgainWhenAnotherPruneHasRemovedAManifest) {
  MemoryStores stores(1);
  store_ = stores.Open();
  PutBackup(10, {DataKey('a', "reused")});
  PutBackup(20, {});
  bool has_read_markers = false;
  int marker_listings = 0;
  stores.holds = [&](std::string_view call, const std::string& key) {
    if (std::exchange(has_read_markers, false)) {
      stores.objects[PendingKey(kNow, std::string(16, 'b'))] =
          EncodeFile(PendingBackup{{DataKey('a', "reused")}});
      stores.objects.erase("backups/day10");
    }
    has_read_markers = call == "list" && key == kPendingPrefix && ++marker_listings == 3;
    return false;
  };
  EXPECT_EQ(Prune(0)->objects, 0);
  EXPECT_FALSE(Has("backups/day10"));
}

// While this prune runs, a backup ends, the next one reuses its object, and another prune removes its manifest.
TEST_F(PruneTest, KeepsWhatIsReusedFromAManifestThatComesAndGoes) {
  MemoryStores stores(1);
  store_ = stores.Open();
  PutBackup(20, {});
  const std::string first_marker = PendingKey(kNow, std::string(16, 'a'));
  Put(first_marker, EncodeFile(PendingBackup()));
  Put(DataKey('a', "reused"));
  int manifest_listings = 0;
  stores.holds = [&](std::string_view call, const std::string& key) {
    if (call != "list") return false;
    if (key == kPendingPrefix && manifest_listings == 2) stores.objects.erase(first_marker);
    if (key == kManifestPrefix && ++manifest_listings == 3)
      stores.objects[PendingKey(kNow, std::string(16, 'b'))] =
          EncodeFile(PendingBackup{{DataKey('a', "reused")}});
    return false;
  };
  EXPECT_EQ(Prune(0)->objects, 0);
  EXPECT_EQ(manifest_listings, 3);
}

TEST_F(PruneTest, RemovesNothingWhileAManifestCannotBeRead) {
  PutBackup(10, {DataKey('a', "old")});
  PutBackup(20, {DataKey('b', "new")});
  // A manifest is known by its name, or by its magic.
  const std::string named = "backups/20260131T101500.000Z-0123abcd";
  Put(named, "damaged");
  EXPECT_THAT(Prune(99).status().ToString(), ::testing::HasSubstr(named + " is damaged"));
  ASSERT_TRUE(world_.Run(store_->Remove(named)).ok());
  Put("backups/day20", base::StrCat(BackupManifest::kMagic, "damaged"));
  EXPECT_THAT(Prune(99).status().ToString(),
              ::testing::HasSubstr("/backups/backups/day20 is damaged"));
  EXPECT_TRUE(Has(DataKey('a', "old")) && Has(DataKey('b', "new")) && Has("backups/day10"));
}

TEST_F(PruneTest, KeepsTheBaseOfItsSpanAndNoLogsForAnOldManualBackup) {
  base::RandomStream random(1);
  const base::Uuid stream = base::Uuid::Random(random);
  const auto round = [&](int day) {
    return base::StrCat(StreamPrefix(stream), stream.ToString(), "/",
                        RoundName(day * kDay, (day + 9) * kDay, 0, true));
  };
  for (const int day : {10, 20, 30, 40}) {
    const BackupManifest backup{.id = base::StrCat("day", day),
                                .began_micros = day * kDay,
                                .ended_micros = day * kDay,
                                .scheduled = day > 10,
                                .log_stream = stream,
                                .metadata = cluster::Metadata().Encode()};
    Put(kManifestPrefix + backup.id, EncodeFile(backup));
    Put(round(day));
  }
  const PruneOptions options{
      .now_micros = kNow, .before_micros = 35 * kDay, .scheduled_by = ClusterKey({})};
  EXPECT_THAT(world_.Run(PruneBackups(*store_, options))->ids, ::testing::ElementsAre("day20"));
  EXPECT_FALSE(Has(round(10)) || Has(round(20)));
  EXPECT_TRUE(Has(round(30)));
  EXPECT_EQ(world_.Run(PruneBackups(*store_, options))->objects, 0);
  EXPECT_EQ(world_.Run(ReadLogIndex(*store_, stream))->pruned_micros, 29 * kDay);
}

TEST_F(PruneTest, KeepsTheLogsFromTheOldestBackupOn) {
  PutBackup(10, {});
  PutBackup(20, {});
  const auto round = [](int from_day, int to_day) {
    return base::StrCat(StreamPrefix({}), base::Uuid().ToString(), "/",
                        RoundName(from_day * kDay, to_day * kDay, 0, true));
  };
  Put(round(9, 19));
  Put(round(19, 21));
  Put(StreamMarkerKey({}));
  EXPECT_EQ(Prune(0)->objects, 0);
  EXPECT_EQ(Prune(15)->objects, 1);
  EXPECT_TRUE(Has(round(19, 21)) && Has(StreamMarkerKey({})));
}

TEST_F(PruneTest, AnObjectIsReadWholeInSeveralRequests) {
  Put("backups/large", "twelve bytes");
  for (const uint64_t step : {1, 4, 5, 12, 13})
    EXPECT_EQ(world_.Run(GetWhole(*store_, "backups/large", step)).value(), "twelve bytes");
}

}  // namespace
}  // namespace tholos::backup
