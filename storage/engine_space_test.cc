// The space of expired rows, deleted rows and dropped columns comes back without a command.
#include <deque>
#include <iostream>

#include "base/strings.h"
#include "data/schema/alter.h"
#include "gtest/gtest.h"
#include "sstable/reader.h"
#include "storage/table_stats.h"
#include "storage/testing/engine_world.h"

namespace tholos::storage {
namespace {

constexpr int32_t kDay = 86400;

class SpaceWorld : public EngineWorld {
 public:
  SpaceWorld(const std::string& strategy, int64_t grace_seconds) : EngineWorld(1, 1) {
    table = *TestSchema(1, grace_seconds)->FindTable(TestTableId(0));
    table.options.compaction = {{"class", strategy + "CompactionStrategy"}};
    // These flushes are tiny. Without this the whole table would stay on level 0, and be merged every few hours.
    if (strategy == "Unified") table.options.compaction["flush_size_override"] = "1KiB";
    schema = SchemaNow();
    options.memtable_bytes_max = 64 << 20;
    options.mutation_bytes_max = 64 << 10;
    options.commitlog_segment_bytes = 1 << 20;
    options.commitlog_bytes_max = 64 << 20;
    EXPECT_EQ(OpenNow(), absl::OkStatus());
  }

  data::Schema::Ptr SchemaNow() const {
    return std::make_shared<const data::Schema>(TestSchema(0)->WithTable(table, 100).value());
  }
  data::Row NewRow(data::Timestamp timestamp, int32_t ttl, size_t bytes) {
    std::string value(bytes, ' ');
    for (char& byte : value) byte = static_cast<char>(random.Next());
    data::Row row{.clustering = base::StrCat(timestamp)};
    row.liveness = ttl == 0 ? data::Liveness::At(timestamp)
                            : data::Liveness::Expiring(timestamp, ttl, now_seconds());
    row.cells.push_back(ttl == 0 ? data::Cell::Value(0, timestamp, value)
                                 : data::Cell::Expiring(0, timestamp, value, ttl, now_seconds()));
    return row;
  }
  void Write(int key, data::Partition update) {
    update.key = data::DecoratedKey::Of(base::StrCat("p", key));
    std::ranges::sort(update.rows, {}, &data::Row::clustering);
    ASSERT_EQ(world.Run(Apply({table.id, std::move(update)})), absl::OkStatus());
  }
  void Flush() { ASSERT_EQ(world.Run(engine->Flush(std::nullopt)), absl::OkStatus()); }
  // The engine gets the last minute of that time to work in.
  void Pass(absl::Duration time) {
    constexpr absl::Duration kWork = absl::Seconds(65);
    world.node().clock().StepWall(time - kWork);
    world.Run([=]() -> base::Task<void> { co_await base::SleepFor(kWork); });
  }
  data::Timestamp Now() { return world.clock().WallMicros(); }
  TableStats Stats() { return *world.Run(engine->Stats(table.id)); }
  uint64_t Count(std::string_view name) {
    return metrics.AddCounter(name, "", {{"shard", "0"}}).value();
  }
  uint32_t LiveRows() {
    const data::ReadCommand all{.table = table.id,
                                .row_limit = 1 << 30,
                                .bytes_limit = 1 << 30,
                                .now_seconds = now_seconds()};
    return data::CountLiveRows(*world.Run(engine->Read(all, Soon())), all.now_seconds);
  }

  data::TableSchema table;
  base::RandomStream random{1};
};

// Four writers whose clocks differ by seconds. One row in fifty is up to six hours late. Live data is what was flushed
// within the TTL. Returns the highest ratio of the table's size to that.
double MonthOfATimeSeries(const std::string& strategy, int64_t grace_seconds, size_t value_bytes) {
  constexpr int kWriters = 4;
  constexpr int kRowsPerHour = 30;
  constexpr size_t kHoursAlive = 72;
  SpaceWorld w(strategy, grace_seconds);
  std::deque<uint64_t> flushed = {0};
  double worst = 0;
  for (int hour = 0; hour < 30 * 24; ++hour) {
    for (int writer = 0; writer < kWriters; ++writer) {
      data::Partition update;
      for (int64_t i = 0; i < kRowsPerHour; ++i) {
        const int64_t late = w.random.Chance(0.02) ? w.random.Between(0, kDay / 4) : 0;
        const int64_t ago = (i * 3600 / kRowsPerHour) + (int64_t{writer} * 15) + late;
        update.rows.push_back(w.NewRow(w.Now() - (ago * 1'000'000) - i, 3 * kDay, value_bytes));
      }
      w.Write(writer, std::move(update));
    }
    w.Flush();
    flushed.push_back(w.Count("tholos_flushed_bytes_total"));
    if (flushed.size() > kHoursAlive + 1) flushed.pop_front();
    worst = std::max(worst, static_cast<double>(w.Stats().sstable_bytes) /
                                static_cast<double>(flushed.back() - flushed.front()));
    if (hour % 100 == 99) EXPECT_EQ(w.LiveRows(), kHoursAlive * kWriters * kRowsPerHour);
    w.Pass(absl::Hours(1));
  }
  std::cout << strategy << ", grace " << grace_seconds << " s, values of " << value_bytes
            << " bytes: at most " << worst << " times the live data; rewritten "
            << static_cast<double>(w.Count("tholos_compaction_written_bytes_total")) /
                   static_cast<double>(flushed.back())
            << " times\n";
  return worst;
}

TEST(EngineSpace, AMonthOfATimeSeriesStaysBelowTwiceItsLiveData) {
  for (const char* strategy : {"Unified", "TimeWindow"}) {
    EXPECT_LT(MonthOfATimeSeries(strategy, 0, 8), 2);
    EXPECT_LT(MonthOfATimeSeries(strategy, int64_t{10} * kDay, 200), 2);
    // Keys stay for the grace period, so tiny values can take the space of 13 days and a window.
    EXPECT_LT(MonthOfATimeSeries(strategy, int64_t{10} * kDay, 8), 5);
  }
}

TEST(EngineSpace, AMostlyExpiredFileIsRewrittenOnceAfterTheInterval) {
  SpaceWorld w("SizeTiered", 0);
  for (int key = 0; key < 100; ++key)
    w.Write(key, {.rows = {w.NewRow(w.Now(), key == 0 ? 0 : 60, 1000)}});
  w.Flush();
  w.Pass(absl::Hours(23));
  EXPECT_EQ(w.Stats().cells, 100);
  EXPECT_EQ(w.Stats().droppable_tombstones, 99);
  for (int day = 0; day < 5; ++day) w.Pass(absl::Hours(25));
  EXPECT_EQ(w.Stats().cells, 1);
  EXPECT_EQ(w.Count("tholos_compactions_total"), 1);
}

TEST(EngineSpace, DeletionsMeetTheirRowsIfTheyCoverEnough) {
  for (const int deleted : {5, 60}) {
    SpaceWorld w("SizeTiered", kDay);
    for (int key = 0; key < 100; ++key) w.Write(key, {.rows = {w.NewRow(w.Now(), 0, 1000)}});
    w.Flush();
    for (int key = 0; key < deleted; ++key) w.Write(key, {.deletion = {w.Now(), w.now_seconds()}});
    w.Flush();
    w.Pass(absl::Hours(25));
    EXPECT_EQ(w.Stats().cells, deleted == 5 ? 100 : 40);
    EXPECT_EQ(w.LiveRows(), 100 - deleted);
  }
}

TEST(EngineSpace, SmallTombstonesFreeTheLargeRowsThatTheyCover) {
  for (const char* strategy : {"SizeTiered", "TimeWindow"}) {
    for (const bool overwrites : {false, true}) {
      SpaceWorld w(strategy, 0);
      const auto write = [&w](int key, int number, int32_t ttl, size_t bytes) {
        data::Row row = w.NewRow(w.Now(), ttl, bytes);
        row.clustering = base::StrCat(number);
        w.Write(key, {.rows = {row}});
      };
      for (int i = 0; i < 200; ++i) write(std::min(i, 20), i, 0, 500);
      w.Flush();
      w.Pass(absl::Hours(48));
      for (int i = 20; overwrites && i < 200; ++i) write(20, i, 3, 1);
      if (!overwrites) w.Write(20, {.deletion = {w.Now(), w.now_seconds()}});
      w.Flush();
      for (int day = 0; day < 3; ++day) w.Pass(absl::Hours(25));
      EXPECT_EQ(w.Stats().cells, 20) << strategy << " " << overwrites;
      EXPECT_EQ(w.LiveRows(), 20);
    }
  }
}

TEST(EngineSpace, DeletedPartitionsGoWhileOthersAreWritten) {
  for (const char* strategy : {"SizeTiered", "TimeWindow"}) {
    SpaceWorld w(strategy, 0);
    for (int i = 0; i < 1000; ++i) w.Write(i % 10, {.rows = {w.NewRow(w.Now(), 0, 100)}});
    w.Flush();
    w.Pass(absl::Hours(48));
    for (int key = 0; key < 9; ++key) w.Write(key, {.deletion = {w.Now(), w.now_seconds()}});
    for (int i = 0; i < 100; ++i) w.Write(10, {.rows = {w.NewRow(w.Now(), 0, 100)}});
    w.Flush();
    w.Pass(absl::Hours(25));
    EXPECT_EQ(w.Stats().cells, 200) << strategy;
  }
}

TEST(EngineSpace, AnOldRowWithoutATtlHoldsNoLaterWindowAndStaysShadowed) {
  SpaceWorld w("TimeWindow", 0);
  const data::Row old = w.NewRow(w.Now(), 0, 10);
  for (const int key : {0, 1}) w.Write(key, {.rows = {old}});
  w.Flush();
  w.Pass(absl::Hours(48));
  for (int key = 1; key < 100; ++key) {
    data::Row row = w.NewRow(w.Now(), 60, 10);
    row.clustering = old.clustering;
    w.Write(key, {.rows = {row}});
  }
  w.Flush();
  for (int day = 0; day < 3; ++day) w.Pass(absl::Hours(25));
  EXPECT_EQ(w.Stats().cells, 1);
  EXPECT_EQ(w.LiveRows(), 1);
}

TEST(EngineSpace, ADroppedColumnLeavesTheDiskWithOneRewrite) {
  SpaceWorld w("Unified", int64_t{10} * kDay);
  for (int key = 0; key < 100; ++key) {
    data::Row row = w.NewRow(w.Now(), 0, 1000);
    row.liveness = {};
    // Column 1 stays, and the other is newer than this node's schema.
    if (key < 2)
      row.cells.push_back(data::Cell::Value(key == 0 ? 1 : w.table.next_column_id, w.Now(), "v"));
    w.Write(key, {.rows = {row}});
  }
  w.Flush();
  w.table = *data::DropColumns(w.table, {w.table.FindById(0)->name}, /*dropped_micros=*/1);
  w.schema = w.SchemaNow();
  ASSERT_EQ(w.world.Run(w.engine->SetSchema(w.schema)), absl::OkStatus());
  EXPECT_EQ(w.LiveRows(), 2);
  w.Pass(absl::Minutes(2));
  EXPECT_EQ(w.Stats().cells, 2);
  w.Write(0, {.rows = {{.clustering = "later", .liveness = data::Liveness::At(w.Now())}}});
  w.Flush();
  w.StopNow();
  w.BootWithShards(1);
  ASSERT_EQ(w.OpenNow(), absl::OkStatus());
  w.Pass(absl::Hours(48));
  EXPECT_EQ(w.Count("tholos_compactions_total"), 1);
}

// The estimate of overwritten rows rests on these keys.
TEST(EngineSpace, SampledKeysAreKeysOfTheSSTable) {
  EngineWorld w(1, 1);
  w.options.memtable_bytes_max = w.options.commitlog_bytes_max = 64 << 20;
  w.options.commitlog_segment_bytes = 1 << 20;
  ASSERT_TRUE(w.OpenNow().ok());
  for (uint64_t key = 0; key < 1500; ++key)
    ASSERT_TRUE(w.world.Run(w.Apply(NoiseRow(key, 1, 8000))).ok());
  ASSERT_TRUE(w.world.Run(w.engine->Flush(std::nullopt)).ok());
  w.StopNow();
  const std::vector<std::string> files = w.Files();
  const auto path =
      std::ranges::find_if(files, [](const std::string& file) { return file.ends_with(".sst"); });
  const auto table = w.world.Run(sstable::SSTable::Open(
      w.world.files(), {.path = *path, .generation = 1, .table = TestTableId(0)}));
  ASSERT_TRUE(table.ok()) << table.status();
  for (const size_t wanted : {2, 256}) {
    const auto keys = (*table)->SampleKeys(wanted);
    EXPECT_GE(keys.size(), 2);
    for (const data::DecoratedKey& key : keys)
      EXPECT_EQ(data::DecoratedKey::Of(key.key).token, key.token);
  }
}

}  // namespace
}  // namespace tholos::storage
