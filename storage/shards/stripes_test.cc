// Shards that own stripes: reads across them, and the SSTables that they share until a split.
#include "base/async/when_all.h"
#include "base/strings.h"
#include "data/codec.h"
#include "data/encoded_row.h"
#include "data/index_terms.h"
#include "gmock/gmock.h"
#include "storage/scan/scanning.h"
#include "storage/shards/split_picker.h"
#include "storage/shards/table_view.h"
#include "storage/storage_metrics.h"
#include "storage/testing/engine_world.h"
#include "storage/testing/index_check.h"
#include "storage/testing/range_files.h"
#include "storage/upkeep.h"

namespace tholos::storage {
namespace {

// It starts without ignored bits, and compacts only on request.
struct StripedWorld : EngineWorld {
  explicit StripedWorld(int shard_count, base::SeededBugs bugs = {}, uint64_t seed = 1)
      : EngineWorld(seed, shard_count), shards(shard_count) {
    schema = TestSchema(1, /*gc_grace_seconds=*/5);
    options.compactions_per_shard = 0;
    options.faults = bugs;
    Do(Open());
  }
  void Do(base::Task<absl::Status> task) {
    EXPECT_EQ(world.Run(std::move(task)), absl::OkStatus());
  }
  void Restart(int bits) {
    StopNow();
    world.KillAndBoot();
    sharding_bits = bits;
    Do(Open());
  }
  void Write(uint64_t rows, size_t bytes = 20) {
    for (uint64_t key = 0; key < rows; ++key) Do(Apply(NoiseRow(key, 1, bytes)));
  }
  void Flush() { Do(engine->Flush(table)); }
  size_t Rows() { return world.Run(Scan(table, 7)).value().size(); }
  template <typename Metric>
  int64_t Sum(Metric metric) {
    int64_t sum = 0;
    for (int shard = 0; shard < shards; ++shard) sum += metric(StorageMetrics(metrics, shard));
    return sum;
  }
  int64_t SharedBytes() {
    return Sum([](const StorageMetrics& of) { return of.shared_sstable_bytes.value(); });
  }

  const data::TableId table = TestTableId(0);
  const int shards;
};

// Replicas compare these bytes, so they must not depend on the sharding.
std::vector<std::string> PagesUnder(base::Sharding sharding, bool split) {
  StripedWorld w(sharding.count);
  w.schema = TestSchema(1);
  constexpr int64_t kNow = 4'000'000'000;
  MutationMaker maker(5, {.tables = 1, .partitions = 150});
  for (int i = 0; i < 900; ++i) {
    w.Do(w.Apply(maker.Next(kNow)));
    if (i == 300) w.Restart(sharding.bits);
    if (i == 400 && split) w.Do(w.engine->CompactAll(w.table));
    if (i == 600) w.Flush();
  }
  EXPECT_EQ(w.SharedBytes() > 0, sharding.striped() && !split);
  std::vector<std::string> pages;
  for (const data::TokenRange range :
       {data::TokenRange(), {-(int64_t{3} << 60), int64_t{5} << 59}}) {
    for (data::ReadCommand read{.table = w.table,
                                .range = range,
                                .row_limit = 9,
                                .bytes_limit = 5000,
                                .now_seconds = kNow};
         ;) {
      const data::ReadResult page = w.world.Run(w.engine->Read(read, w.Soon())).value();
      pages.push_back(data::EncodeReadResult(page));
      if (!page.more) break;
      read.after = data::LastPosition(page);
    }
    for (data::ScanCommand scan{.table = w.table,
                                .range = range,
                                .now_seconds = kNow,
                                .aggregates = {{}},
                                .wants_digest = true,
                                .rows_max = 40};
         ;) {
      const data::ScanResult step = w.world.Run(w.engine->scanning().Scan(scan, w.Soon())).value();
      pages.push_back(data::EncodeScanResult(step));
      if (!step.end.has_value()) break;
      scan.range.start = *step.end;
    }
  }
  return pages;
}

TEST(Stripes, PagesAndDigestsAreThoseOfOneShard) {
  const std::vector<std::string> expected = PagesUnder({1, 0}, false);
  ASSERT_GT(expected.size(), 50U);
  for (const base::Sharding sharding : {base::Sharding{3, 0}, {2, 2}, {7, 10}})
    for (const bool split : {false, true})
      EXPECT_TRUE(PagesUnder(sharding, split) == expected)
          << sharding.count << " " << sharding.bits << " " << split;
}

TEST(Stripes, OldFilesAreSplitInOnePassWithoutACommand) {
  StripedWorld w(8);
  w.Write(400);
  w.Restart(10);
  const int64_t bytes = w.SharedBytes();
  EXPECT_EQ(w.world.Run(w.engine->Stats(w.table))->sstable_bytes, static_cast<uint64_t>(bytes));
  w.options.compactions_per_shard = 2;
  w.Restart(10);
  w.world.RunFor(absl::Seconds(5));
  EXPECT_EQ(w.SharedBytes(), 0);
  EXPECT_EQ(w.Sum([](const StorageMetrics& of) { return of.compaction_read_bytes.value(); }),
            bytes);
  EXPECT_EQ(w.world.Run(w.engine->Stats(w.table))->sstables, 8U);
  EXPECT_EQ(w.world.Run(w.engine->upkeep().EndsOfLogs()).layout, 1U) << "log shipping goes on";
  EXPECT_EQ(w.Rows(), 400U);
  EXPECT_THAT(w.Orphans(), ::testing::IsEmpty());
}

TEST(Stripes, APowerLossAtAnyStepOfAConversionLosesNothing) {
  bool finished = false;
  for (uint64_t operation = 1; !finished && !HasFailure(); ++operation) {
    StripedWorld w(2, {}, operation);
    w.Write(12);
    w.Flush();
    w.Do(w.Apply(NoiseRowDeletion(0, 2, w.now_seconds())));
    w.world.KillAndBoot();
    w.world.RunFor(absl::Seconds(10));
    w.sharding_bits = 10;
    w.world.files().CrashAtOperation(w.world.files().operations() + operation);
    finished = w.world.RunOrCrash([&]() -> base::Task<void> {
      EXPECT_EQ(co_await w.Open(), absl::OkStatus());
      EXPECT_EQ(co_await w.engine->CompactAll(w.table), absl::OkStatus());
    });
    w.world.files().CancelCrash();
    w.world.PowerLossAndBoot();
    w.sharding_bits = operation % 2 == 0 ? 10 : 0;
    ASSERT_EQ(w.OpenNow(), absl::OkStatus()) << operation;
    EXPECT_EQ(w.Rows(), 11U) << operation;
    for (int key = 0; key < 12; ++key)
      EXPECT_EQ(w.world.Run(w.ReadRow(w.table, base::StrCat(key), "c")).value().empty(), key == 0)
          << operation;
  }
}

TEST(Stripes, IndexesAnswerRightAfterAConversionAndDuringItsSplit) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    StripedWorld w(4, {}, seed);
    w.schema = WithIndexes(*w.schema, false);
    w.Do(w.engine->SetSchema(w.schema));
    w.Write(120);
    w.Restart(seed % 2 == 0 ? 10 : 1);
    EXPECT_THAT(w.world.Run(w.engine->Activity()).index_builds, ::testing::IsEmpty());
    const auto table = w.schema->FindTable(w.table);
    const auto indexes = data::IndexesOf(*table);
    const data::IndexTerms terms(
        *table, *std::ranges::find(indexes, std::string("by_v0"), &data::IndexSchema::name));
    const data::IndexQuery query{
        .table = w.table, .index = "by_v0", .terms = {terms.Above("", true)}, .limit = 90};
    const data::IndexMatches expected = w.world.Run(w.engine->Find(query, w.Soon())).value();
    EXPECT_EQ(expected.places.size(), 90U);
    const auto search = [&]() -> base::Task<absl::Status> {
      for (bool shared = true; shared;) {
        shared = w.SharedBytes() > 0;
        // A page may end early while an input and an output both have its places.
        const data::IndexMatches page = (co_await w.engine->Find(query, w.Soon())).value();
        EXPECT_TRUE(page.more && page.places.size() >= 45);
        EXPECT_TRUE(std::ranges::mismatch(page.places, expected.places).in1 == page.places.end());
        co_await base::SleepFor(absl::Microseconds(300));
      }
      co_return absl::OkStatus();
    };
    std::vector<base::Task<absl::Status>> both;
    both.push_back(search());
    both.push_back(w.engine->CompactAll(w.table));
    EXPECT_THAT(w.world.Run(base::WhenAll(std::move(both))), ::testing::Each(absl::OkStatus()));
  }
}

TEST(Stripes, FilesOfTheSameShardingAreAdoptedAsTheyAre) {
  StripedWorld w(4);
  w.Write(200, 500);
  ASSERT_TRUE(w.world.Run(w.engine->Snapshot(w.table, "slices")).ok());
  w.Restart(4);
  w.Do(w.engine->CompactAll(w.table));
  w.Do(w.engine->Truncate(w.table, "stripes"));
  for (const std::string name : {"stripes", "slices"}) {
    w.Do(w.engine->RestoreSnapshot(w.table, name));
    EXPECT_EQ(w.SharedBytes() > 0, name == "slices");
    EXPECT_EQ(w.Rows(), 200U);
    w.Do(w.engine->Truncate(w.table, std::nullopt));
  }
}

// The split fails, while the shards compact their old tombstones.
size_t RowsAfterPurgeBesideASharedFile(base::SeededBugs bugs) {
  StripedWorld w(2, bugs);
  w.Write(40);
  w.Restart(10);
  for (int round = 0; round < 4; ++round) {
    for (uint64_t key = 0; key < 40; ++key)
      w.Do(w.Apply(NoiseRowDeletion(key, 2, w.now_seconds())));
    w.Flush();
  }
  w.world.RunFor(absl::Seconds(10));
  std::vector<std::string> files = w.Files();
  std::erase_if(files, [](const std::string& path) { return !path.ends_with(".sst"); });
  std::ranges::sort(files);
  const auto flip = [&] {
    EXPECT_TRUE(w.world.files().FlipBit(files[0], 9, 0) && w.world.files().FlipBit(files[1], 9, 0));
  };
  flip();
  w.options.compactions_per_shard = 2;
  w.Restart(10);
  w.world.RunFor(absl::Seconds(5));
  flip();
  EXPECT_GT(w.SharedBytes(), 0);
  return w.Rows();
}

TEST(Stripes, NoTombstoneIsPurgedAboveASharedFile) {
  EXPECT_EQ(RowsAfterPurgeBesideASharedFile({}), 0U);
  EXPECT_GT(RowsAfterPurgeBesideASharedFile({"purged_above_shared_file"}), 0U);
}

size_t RowsAfterADropDuringASplit(base::SeededBugs bugs) {
  StripedWorld w(3, bugs);
  w.Write(60);
  w.Restart(10);
  std::vector<base::Task<absl::Status>> both;
  both.push_back(w.engine->CompactAll(w.table));
  both.push_back(w.engine->DropRanges(w.table, {data::TokenRange()}));
  EXPECT_EQ(w.world.Run(base::WhenAll(std::move(both)))[1], absl::OkStatus());
  w.world.RunFor(absl::Seconds(1));
  EXPECT_THAT(w.Orphans(), ::testing::IsEmpty());
  return w.Rows();
}

TEST(Stripes, ASplitDoesNotBringBackADroppedRange) {
  EXPECT_EQ(RowsAfterADropDuringASplit({}), 0U);
  EXPECT_GT(RowsAfterADropDuringASplit({"split_undoes_drop"}), 0U);
}

TEST(Stripes, ADamagedSharedFileIsSetAsideOnAllShards) {
  for (const bool footer : {false, true}) {
    StripedWorld w(3);
    w.Write(300, 1000);
    w.Restart(10);
    const std::vector<std::string> files = w.Files();
    const std::string path = *std::ranges::find_if(
        files, [](const std::string& each) { return each.ends_with(".sst"); });
    ASSERT_TRUE(
        w.world.files().FlipBit(path, footer ? w.world.files().Peek(path)->size() - 20 : 100, 0));
    w.Restart(10);
    EXPECT_TRUE(absl::IsDataLoss(w.world.Run(w.Scan(w.table)).status()));
    const std::atomic<bool> stop = false;
    const auto damage =
        w.world.Run(w.engine->upkeep().FindDamage(w.table, /*all_files=*/false, &stop)).value();
    ASSERT_EQ(damage.size(), 1U);
    w.Do(w.engine->upkeep().SetAside(w.table, damage[0]));
    size_t left = 0;
    for (int key = 0; key < 300; ++key) {
      const data::Token token = data::TokenOf(base::StrCat(key));
      const bool found = !w.world.Run(w.ReadRow(w.table, base::StrCat(key), "c")).value().empty();
      EXPECT_TRUE(found || !sstable::Intersection(damage[0].lost, {token, token}).empty());
      left += found ? 1 : 0;
    }
    EXPECT_EQ(w.Rows(), left);
    EXPECT_THAT(w.Files(), ::testing::Not(::testing::Contains(path)));
  }
}

TEST(Stripes, AFullDiskPostponesTheConversion) {
  StripedWorld w(2);
  w.Write(20);
  w.Flush();
  for (const std::string file : {"engine.meta", ".tmp"}) {
    w.Write(30);
    w.world.files().FailNext({base::sim::DiskOp::kSync, file, 0, ENOSPC});
    w.Restart(10);
    EXPECT_EQ(w.world.executor().sharding().bits, 0) << file;
    EXPECT_EQ(w.Rows(), 30U);
  }
}

TEST(MemtableCursor, DoesNotSeeHalfOfAWrite) {
  const auto memtable = std::make_shared<Memtable>();
  const auto write = [&](data::Timestamp timestamp) {
    data::Mutation mutation = NoiseRow(1, timestamp, 8);
    mutation.update.rows.push_back(mutation.update.rows[0]);
    mutation.update.rows[1].clustering = "d";
    const std::string encoded = data::EncodeMutation(mutation);
    memtable->Apply(data::MutationView::Parse(encoded).value(), {});
  };
  write(1);
  data::Timestamp latest = 1;
  for (const MemtableReader reader : {MemtableReader::kAnyShard, MemtableReader::kOwner}) {
    const data::Selection all;
    const data::Timestamp seen = latest;
    const auto cursor = MemtableCursor(memtable, all, reader);
    ASSERT_EQ(cursor->NextPartition(), data::Step::kPartition);
    for (int row = 0; row < 2; ++row) {
      ASSERT_EQ(cursor->NextItem(), data::Step::kRow);
      if (reader == MemtableReader::kOwner) cursor->BeforeSuspend({});
      write(++latest);
      EXPECT_EQ(data::InspectRow(cursor->body(), 0).newest, seen);
    }
    EXPECT_EQ(cursor->NextItem(), data::Step::kEnd);
  }
}

TEST(PickSplit, KeepsTimeWindowsApartAndTakesALargeFileAlone) {
  const std::vector<sstable::CompactionCandidate> files = {
      {.generation = 1, .bytes = 10, .max_timestamp = 5},
      {.generation = 2, .bytes = 10, .max_timestamp = 150},
      {.generation = 3, .bytes = 10, .max_timestamp = 7}};
  EXPECT_THAT(PickSplit(files, {}, 100), ::testing::ElementsAre(1, 2, 3));
  EXPECT_THAT(PickSplit(files, {}, 5), ::testing::ElementsAre(1));
  EXPECT_THAT(PickSplit(files, {.window_micros = 100}, 100), ::testing::ElementsAre(1, 3));
}

}  // namespace
}  // namespace tholos::storage
