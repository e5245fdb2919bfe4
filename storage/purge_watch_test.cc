// Which tombstones a compaction purges, and which compactions reads prompt.
#include "storage/purge_watch.h"

#include "base/async/when_all.h"
#include "base/strings.h"
#include "data/codec.h"
#include "gtest/gtest.h"
#include "storage/scan/scanning.h"
#include "storage/testing/engine_world.h"

namespace tholos::storage {
namespace {

// Table 0 of an engine that flushes only when it is told to.
class AgedTable {
 public:
  explicit AgedTable(int shards, int64_t gc_grace_seconds = 0, base::SeededBugs faults = {})
      : w(1, shards) {
    w.schema = TestSchema(1, gc_grace_seconds);
    w.options.faults = faults;
    w.options.commitlog_segment_bytes = 1 << 20;
    w.options.commitlog_bytes_max = w.options.memtable_bytes_max = 64 << 20;
    w.options.mutation_bytes_max = 256 << 10;
    EXPECT_TRUE(w.OpenNow().ok());
  }
  ~AgedTable() { w.StopNow(); }

  void Write(const data::Mutation& mutation) { EXPECT_TRUE(w.world.Run(w.Apply(mutation)).ok()); }
  void Flush() { EXPECT_TRUE(w.world.Run(w.engine->Flush(std::nullopt)).ok()); }
  void Wait(absl::Duration time) {
    w.world.Run([time]() -> base::Task<void> { co_await base::SleepFor(time); });
  }
  TableStats Stats() { return w.world.Run(w.engine->Stats(TestTableId(0))).value(); }
  VisiblePartition Read(uint64_t key) {
    return w.world.Run(w.ReadPartition(TestTableId(0), base::StrCat(key))).value();
  }
  uint64_t Counted(std::string_view name, int shard = 0) {
    return w.metrics.AddCounter(name, "", {{"shard", base::StrCat(shard)}}).value();
  }

  // One file that is too large to be merged with a few small ones. It has partitions from 1 on.
  void WriteOldFile() {
    for (uint64_t key = 1; key <= 300; ++key) Write(NoiseRow(key, start + 10, 10'000));
    Flush();
  }
  // The live row "c" keeps a file of these from being dropped unread.
  void DeleteRows(uint64_t key, int rows) {
    data::Mutation mutation = NoiseRow(key, start + 50, 0);
    for (int i = 0; i < rows; ++i)
      mutation.update.rows.insert(
          mutation.update.rows.end() - 1,
          {.clustering = base::StrCat(100'000 + i), .deletion = {start + 50, w.now_seconds()}});
    Write(mutation);
  }
  // `read` runs ten times a second.
  void KeepReading(int times, const std::function<void()>& read) {
    Wait(absl::Minutes(2));
    for (int i = 0; i < times; ++i) {
      read();
      Wait(absl::Milliseconds(100));
    }
  }

  EngineWorld w;
  // Files with such timestamps are too recent to be compacted for their garbage alone.
  const data::Timestamp start = w.world.clock().WallMicros();
};

constexpr std::string_view kPrompted = "tholos_prompted_compactions_total";

TEST(PromptedPurge, AQueueLosesItsTombstonesBesideOlderPartitions) {
  for (const bool flushed : {false, true}) {
    AgedTable table(1);
    table.WriteOldFile();
    table.DeleteRows(0, 2000);
    if (flushed) table.Flush();
    const uint64_t read_before = table.Counted("tholos_compaction_read_bytes_total");
    table.KeepReading(60, [&] { EXPECT_EQ(table.Read(0).rows.size(), 1U); });
    EXPECT_EQ(table.Counted(kPrompted), 1U);
    EXPECT_EQ(table.Stats().tombstones, 0U);
    EXPECT_EQ(table.Stats().memtable_bytes, 0U);
    EXPECT_LT(table.Counted("tholos_compaction_read_bytes_total") - read_before, 100'000U);
  }
}

TEST(PromptedPurge, TombstonesInTheirGracePeriodPromptNothing) {
  AgedTable table(1, /*gc_grace_seconds=*/3600);
  table.DeleteRows(0, 2000);
  table.KeepReading(60, [&] { table.Read(0); });
  EXPECT_EQ(table.Counted(kPrompted), 0U);
  EXPECT_EQ(table.Stats().flushes, 0U);
}

TEST(PromptedPurge, ALargeFileWaitsUntilReadsHaveSpentAsMuch) {
  AgedTable table(1);
  table.WriteOldFile();
  table.DeleteRows(1, 2000);
  table.Flush();
  table.KeepReading(40, [&] { table.Read(1); });
  EXPECT_EQ(table.Stats().tombstones, 2000U);
  table.KeepReading(60, [&] { EXPECT_EQ(table.Read(1).rows.size(), 1U); });
  EXPECT_EQ(table.Stats().tombstones, 0U);
}

TEST(PromptedPurge, AQueueLeavesTheLargeFileWithItsFirstPurge) {
  AgedTable table(1);
  table.WriteOldFile();
  table.Write(NoiseRowDeletion(2, table.start + 50, table.w.now_seconds()));
  for (uint64_t purges = 1; purges <= 3; ++purges) {
    const uint64_t read_before = table.Counted("tholos_compaction_read_bytes_total");
    table.DeleteRows(1, 2000);
    table.Flush();
    table.KeepReading(100, [&] { EXPECT_EQ(table.Read(1).rows.size(), 1U); });
    EXPECT_EQ(table.Counted(kPrompted), purges);
    EXPECT_EQ(table.Stats().tombstones, 0U);
    const uint64_t read = table.Counted("tholos_compaction_read_bytes_total") - read_before;
    EXPECT_EQ(read > 1'000'000, purges == 1) << read << " bytes in purge " << purges;
  }
  table.w.StopNow();
  ASSERT_TRUE(table.w.OpenNow().ok());
  for (uint64_t key = 1; key <= 300; ++key) EXPECT_EQ(table.Read(key).empty(), key == 2) << key;
}

TEST(PromptedPurge, AScanReachesTheOtherShards) {
  AgedTable table(2);
  for (uint64_t key = 0; key < 20; ++key) table.DeleteRows(key, 100);
  table.KeepReading(150,
                    [&] { EXPECT_TRUE(table.w.world.Run(table.w.Scan(TestTableId(0))).ok()); });
  EXPECT_EQ(table.Counted(kPrompted, 0) + table.Counted(kPrompted, 1), 2U);
  EXPECT_EQ(table.Stats().memtable_bytes + table.Stats().tombstones, 0U);
}

TEST(PromptedPurge, ScansAndAggregatesOverAFewQueuesSpareTheOtherFiles) {
  for (const bool aggregates : {false, true}) {
    AgedTable table(1);
    table.WriteOldFile();
    for (uint64_t key = 1000; key < 1004; ++key) table.DeleteRows(key, 1000);
    table.Flush();
    const data::ScanCommand command{.table = TestTableId(0), .now_seconds = table.w.now_seconds()};
    table.KeepReading(30, [&] {
      EngineWorld& w = table.w;
      EXPECT_TRUE(
          aggregates
              ? w.world.Run(w.engine->scanning().Scan(command, base::Deadline::Infinite())).ok()
              : w.world.Run(w.Scan(TestTableId(0))).ok());
    });
    EXPECT_EQ(table.Stats().tombstones, 0U) << aggregates;
    EXPECT_LT(table.Counted("tholos_compaction_read_bytes_total"), 1'000'000U) << aggregates;
  }
}

TEST(PromptedPurge, ReadsOfOneRowCountItsRemovedElements) {
  AgedTable table(1);
  data::Mutation mutation = NoiseRow(0, 50, 10);
  for (int i = 0; i < 5000; ++i)
    mutation.update.rows[0].cells.push_back(
        data::Cell::Tombstone(kCollectionColumn, 50, table.w.now_seconds())
            .At(base::StrCat(100'000 + i)));
  table.Write(mutation);
  table.KeepReading(60, [&] {
    EXPECT_EQ(table.w.world.Run(table.w.ReadRow(TestTableId(0), "0", "c"))->rows.at("c").size(),
              1U);
  });
  EXPECT_EQ(table.Counted(kPrompted), 1U);
  EXPECT_EQ(table.Stats().cells, 1U);
}

// Partition 1 is deleted, and so is partition 0, which has nothing older. Reads of that one prompt a compaction of the tombstones,
// which leaves the old file out.
bool RowReturnsFromAFile(base::SeededBugs faults) {
  AgedTable table(1, 0, faults);
  table.WriteOldFile();
  table.DeleteRows(0, 2000);
  table.Write(NoiseRowDeletion(1, table.start + 50, table.w.now_seconds()));
  table.Flush();
  table.KeepReading(60, [&] { table.Read(0); });
  EXPECT_EQ(table.Counted(kPrompted), 1U);
  EXPECT_LE(table.Stats().tombstones, 1U);
  return !table.Read(1).empty();
}

bool RowReturnsFromAMemtable(base::SeededBugs faults) {
  AgedTable table(1, 0, faults);
  for (const uint64_t key : {1, 2}) table.Write(NoiseRowDeletion(key, 50, table.w.now_seconds()));
  table.Write(NoiseRow(3, 60, 10));
  table.Flush();
  table.Write(NoiseRow(1, 10, 10));
  table.Wait(absl::Minutes(2));
  EXPECT_TRUE(table.w.world.Run(table.w.engine->CompactAll(TestTableId(0))).ok());
  EXPECT_LE(table.Stats().tombstones, 1U) << "a write to another partition keeps no tombstone";
  return !table.Read(1).empty();
}

TEST(PurgeWatch, TombstonesOverLiveDataStay) {
  EXPECT_FALSE(RowReturnsFromAFile({}));
  EXPECT_FALSE(RowReturnsFromAMemtable({}));
}

TEST(PurgeWatch, TheSeededBugsAreFound) {
  EXPECT_TRUE(RowReturnsFromAFile({"purged_above_file"}));
  EXPECT_TRUE(RowReturnsFromAMemtable({"purged_above_memtable"}));
}

TEST(PurgeWatch, OldWritesToOtherPartitionsDiscardNoCompaction) {
  AgedTable table(1);
  for (uint64_t key = 0; key < 500; ++key)
    table.Write(NoiseRowDeletion(key, 50, table.w.now_seconds()));
  table.Write(NoiseRow(500, 60, 10));
  table.Flush();
  table.Wait(absl::Minutes(2));
  bool compacted = false;
  const auto compact = [&]() -> base::Task<void> {
    EXPECT_TRUE((co_await table.w.engine->CompactAll(TestTableId(0))).ok());
    compacted = true;
  };
  const auto backfill = [&](uint64_t key) -> base::Task<void> {
    while (!compacted) EXPECT_TRUE((co_await table.w.Apply(NoiseRow(++key, 1, 10))).ok());
  };
  table.w.world.Run([&]() -> base::Task<void> {
    std::vector<base::Task<void>> all;
    all.push_back(backfill(1'000'000));
    all.push_back(backfill(2'000'000));
    all.push_back(compact());
    co_await base::WhenAll(std::move(all));
  });
  EXPECT_EQ(table.Counted("tholos_unsafe_purges_total"), 0U);
  EXPECT_EQ(table.Stats().tombstones, 0U);
}

TEST(PurgeWatch, AFullListStaysSafe) {
  for (const bool has_old_write : {false, true}) {
    const auto memtable = std::make_shared<Memtable>();
    const std::string old_write = data::EncodeMutation(NoiseRow(1, 10, 1));
    if (has_old_write) memtable->Apply(*data::MutationView::Parse(old_write), {});
    const auto view = std::make_shared<TableView>();
    view->memtables = {memtable};
    const auto views = std::make_shared<TableViews>(base::Sharding());
    views->Publish(0, view);
    PurgeWatch watch({.views = views, .newest_of_inputs = 50, .listed_max = 1});
    EXPECT_GT(watch.PurgeableBefore({5, "listed"}), 50);
    EXPECT_EQ(watch.PurgeableBefore({7, "unlisted"}), memtable->min_timestamp());
    watch.NoteWrite(4, 10);
    watch.NoteWrite(5, 51);
    EXPECT_TRUE(watch.IsSafe(50));
    watch.NoteWrite(7, 10);
    EXPECT_EQ(watch.IsSafe(50), has_old_write);
    watch.NoteWrite(5, 50);
    EXPECT_FALSE(watch.IsSafe(50));
  }
}

}  // namespace
}  // namespace tholos::storage
