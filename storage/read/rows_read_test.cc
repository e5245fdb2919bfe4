#include "storage/read/rows_read.h"

#include <map>

#include "base/sim/test_world.h"
#include "base/status_macros.h"
#include "data/codec.h"
#include "data/testing/sources.h"
#include "data/vector_source.h"
#include "gtest/gtest.h"
#include "sstable/testing/tables.h"
#include "sstable/verifier.h"
#include "storage/read/cursor_memory.h"

namespace tholos::storage {
namespace {

using data::Partition;

// The SSTables and memtables of one shard, and the same data merged in plain decoded form.
class Layers {
 public:
  explicit Layers(uint64_t seed) : world_(seed), random_(seed) {}
  base::RandomStream& random() { return random_; }

  void AddFile(const std::vector<Partition>& partitions, bool with_bounds = true,
               bool with_marks = true) {
    const uint64_t generation = files_.size() + 1;
    sstable::WriterOptions options = sstable::TinyBlocks(generation, random_);
    options.clustering_bounds = with_bounds;
    options.partition_marks = with_marks;
    ASSERT_TRUE(world_.Run(sstable::WriteTable(world_.files(), options, partitions)).ok());
    const auto report = world_.Run(sstable::VerifyTable(world_.files(), sstable::kTestDirectory,
                                                        generation, sstable::TestTable()));
    ASSERT_TRUE(report.ok() && report->ok()) << report->ToString();
    files_.push_back(
        {.table = world_
                      .Run(sstable::SSTable::Open(world_.files(),
                                                  sstable::TestOpenOptions(generation, &cache_)))
                      .value(),
         .live = {.generation = generation,
                  .written_as = generation,
                  .held = {sstable::TokenInterval::All()}}});
    if (files_.back().table->metadata().statistics.partitions == 0) files_.back().live.held.clear();
    Remember(partitions);
  }

  void AddMemtable(const std::vector<Partition>& partitions) {
    memtables_.push_back(std::make_shared<Memtable>());
    Write(partitions);
    Remember(partitions);
  }
  // Into the latest memtable. Expected() does not get it.
  void Write(const std::vector<Partition>& partitions) {
    for (const Partition& partition : partitions) {
      const std::string encoded = data::EncodeMutation({.update = partition});
      memtables_.back()->Apply(data::MutationView::Parse(encoded).value(), {});
    }
  }

  data::ReadResult Expected(const data::ReadCommand& command) {
    std::vector<Partition> all;
    for (auto [key, partition] : merged_) {
      dropped.RemoveFrom(&partition.static_row);
      for (data::Row& row : partition.rows) dropped.RemoveFrom(&row);
      std::erase_if(partition.rows, [](const data::Row& row) { return row.IsEmpty(); });
      all.push_back(std::move(partition));
    }
    return world_.Run(data::Collect(data::VectorSource(all, data::Selection::Of(command)), command))
        .value();
  }

  data::EncodedResult Read(const data::ReadCommand& command, uint32_t turn_steps = 8192) {
    return world_.Run(Run(command, turn_steps)).value();
  }

  uint64_t BlocksTouched() const { return cache_.hits() + cache_.misses(); }

  data::DroppedCells dropped;
  base::SeededBugs faults;
  bool is_one_row = false;
  size_t files_opened = 0;
  std::function<void()> after_first_turn;

 private:
  void Remember(const std::vector<Partition>& partitions) {
    for (const Partition& partition : partitions)
      data::MergeInto(
          &merged_.try_emplace(partition.key, Partition{.key = partition.key}).first->second,
          partition);
  }

  base::Task<absl::StatusOr<data::EncodedResult>> Run(data::ReadCommand command,
                                                      uint32_t turn_steps) {
    const auto view = std::make_shared<TableView>(files_);
    view->memtables.assign(memtables_.begin(), memtables_.end());
    std::optional<RangeView> range;
    RowsRead read(command, dropped,
                  {.clock = world_.clock(),
                   .turn_steps = turn_steps,
                   .merge = {.faults = faults},
                   .is_one_row = is_one_row});
    if (command.key.has_value()) {
      read.rows().AddPartitionOf(*view);
    } else {
      read.rows().AddRangeOf(range.emplace(base::Sharding(), TableViews::Snapshot{.shards = {view}},
                                           read.selection()));
    }
    if (!read.TryFinish()) {
      if (after_first_turn != nullptr) after_first_turn();
      THOLOS_CO_RETURN_IF_ERROR(co_await read.Finish());
    }
    files_opened = read.rows().files_opened();
    co_return read.TakeResult();
  }

  base::sim::TestWorld world_;
  base::RandomStream random_;
  sstable::FifoBlockCache cache_{16 << 10};
  std::vector<ViewedFile> files_;
  std::vector<std::shared_ptr<Memtable>> memtables_;
  std::map<data::DecoratedKey, Partition> merged_;
};

constexpr data::WorldShape kLayerShape{.partitions = 4, .rows = 24};

void Postpone(data::Timestamp by, Partition* partition) {
  const auto postpone = [by](data::Timestamp& timestamp) {
    if (timestamp != data::kNoTimestamp) timestamp += by;
  };
  const auto postpone_row = [&](data::Row& row) {
    postpone(row.liveness.timestamp);
    postpone(row.deletion.timestamp);
    for (data::ComplexDeletion& each : row.complex_deletions) postpone(each.deletion.timestamp);
    for (data::Cell& cell : row.cells) postpone(cell.timestamp);
  };
  postpone(partition->deletion.timestamp);
  for (data::RangeTombstone& each : partition->range_tombstones) postpone(each.deletion.timestamp);
  if (partition->static_row.has_value()) postpone_row(*partition->static_row);
  std::ranges::for_each(partition->rows, postpone_row);
}

// Some layers are narrow, have no headers or are newer than others, so that files can be skipped.
std::vector<Partition> RandomLayer(base::RandomStream& random) {
  std::vector<Partition> partitions = data::RandomPartitions(random, kLayerShape);
  data::Slice window;
  if (random.Chance(0.6)) window.lower = data::RandomWorldClustering(random, kLayerShape);
  if (random.Chance(0.6)) window.upper = data::RandomWorldClustering(random, kLayerShape);
  if (window.IsEmpty()) window.upper.clear();
  const bool has_headers = random.Chance(0.3);
  const bool has_ranges = random.Chance(0.6);
  const bool has_rows = random.Chance(0.8);
  const bool is_plain = random.Chance(0.3);
  const auto later = static_cast<data::Timestamp>(random.Below(3) * 100);
  for (Partition& partition : partitions) {
    if (!has_headers)
      partition = {.key = partition.key,
                   .range_tombstones = partition.range_tombstones,
                   .rows = partition.rows};
    partition.range_tombstones = data::ClipRanges(partition.range_tombstones, {window});
    if (!has_ranges) partition.range_tombstones.clear();
    std::erase_if(partition.rows, [&](const data::Row& row) {
      return !has_rows || !window.Contains(row.clustering);
    });
    for (data::Row& row : partition.rows)
      if (is_plain)
        row = {
            .clustering = row.clustering,
            .cells = {data::Cell::Value(0, static_cast<data::Timestamp>(random.Below(20)), "v")}};
    data::ApplyDeletions(&partition);
    Postpone(later, &partition);
  }
  std::erase_if(partitions, [](const Partition& partition) { return partition.IsEmpty(); });
  return partitions;
}

data::ReadCommand RandomLayerCommand(base::RandomStream& random) {
  data::Selection selection = data::RandomSelection(random, kLayerShape);
  data::ReadCommand command{.key = selection.key,
                            .range = selection.range,
                            .slices = selection.slices,
                            .reversed = selection.reversed,
                            .after = selection.after,
                            .now_seconds = data::RandomSeconds(random)};
  if (command.range.start == command.range.end) command.range = {};
  if (random.Chance(0.5)) command.row_limit = 1 + random.Below(8);
  if (random.Chance(0.2)) command.per_partition_limit = 1 + random.Below(3);
  if (random.Chance(0.2)) command.bytes_limit = 1 + random.Below(2000);
  if (random.Chance(0.2)) command.bytes_max = 1 + random.Below(random.Chance(0.1) ? 3 : 2000);
  if (random.Chance(0.1)) command.row_bytes_max = 1 + random.Below(500);
  if (random.Chance(0.3)) {
    command.columns.emplace();
    for (data::ColumnId id = 0; id < 6; ++id)
      if (random.Chance(0.3)) command.columns->push_back(id);
    command.elements = data::RandomElements(random);
  }
  return command;
}

data::DroppedCells WithoutColumnsOneAndTwo() {
  data::TableSchema table{.next_column_id = 3};
  table.columns.push_back(
      {"kept", data::DataType(data::TypeId::kText), data::ColumnKind::kRegular, 0});
  table.dropped_columns.emplace_back();
  return data::DroppedCells(table);
}

// The figures that a replica notes while it writes are those that a coordinator finds in the bytes.
void ExpectFiguresOf(const data::ReadResult& expected, const data::ReadCommand& command,
                     const data::EncodedResult& result) {
  EXPECT_EQ(result.counted_bytes, data::CountBytes(expected, command.reversed));
  EXPECT_EQ(result.partitions.live_rows, data::CountLiveRows(expected, command.now_seconds));
  EXPECT_EQ(result.next, expected.more ? data::LastPosition(expected) : std::nullopt);
  const auto parsed = data::EncodedResult::Parse(result.bytes(), command);
  ASSERT_TRUE(parsed.ok()) << parsed.status();
  const auto figures = [](const data::EncodedResult& of) {
    return std::tuple(of.partitions.view(), of.partitions.count, of.partitions.live_rows, of.more,
                      of.omitted, of.needed, of.next, of.counted_bytes, of.dead_rows, of.tombstones,
                      of.newest, of.has_static_row_alone);
  };
  EXPECT_TRUE(figures(*parsed) == figures(result));
}

// Pages through random commands. False at the first page that differs from the plain one.
bool EqualsPlainMerging(uint64_t seed, base::SeededBugs faults = {}) {
  Layers layers(seed);
  base::RandomStream& random = layers.random();
  layers.faults = faults;
  if (random.Chance(0.2)) layers.dropped = WithoutColumnsOneAndTwo();
  for (uint64_t i = random.Below(7); i > 0; --i)
    layers.AddFile(RandomLayer(random), random.Chance(0.9), /*with_marks=*/(seed + i) % 4 != 0);
  for (uint64_t i = random.Below(3); i > 0; --i) layers.AddMemtable(RandomLayer(random));
  for (int i = 0; i < 15; ++i) {
    data::ReadCommand command = RandomLayerCommand(random);
    for (int page = 0; page < 4; ++page) {
      const data::ReadResult expected = layers.Expected(command);
      const data::EncodedResult result = layers.Read(command, 1 + random.Below(30));
      if (result.bytes() != data::EncodeReadResult(expected)) return false;
      ExpectFiguresOf(expected, command, result);
      if (!result.next.has_value()) break;
      command.after = result.next;
    }
  }
  return true;
}

// THOLOS_SEED=N runs the seeds from N on.
TEST(RowsRead, EqualsPlainDecodingAndMerging) {
  const uint64_t first = base::sim::SeedFromEnvironment(1);
  for (uint64_t seed = first; seed < first + 400 && !HasFailure(); ++seed)
    ASSERT_TRUE(EqualsPlainMerging(seed)) << "THOLOS_SEED=" << seed;
}

TEST(RowsRead, TheComparisonFindsASkippedFileThatWasNeeded) {
  uint64_t seed = 1;
  while (seed < 50 && EqualsPlainMerging(seed, {"needed_file_skipped"})) ++seed;
  EXPECT_LT(seed, 50U);
}

// Large versions of one row are reduced before they are merged.
TEST(RowsRead, ReducedVersionsOfARowMergeLikeWholeOnes) {
  const uint64_t first = base::sim::SeedFromEnvironment(1);
  for (uint64_t seed = first; seed < first + 600; ++seed) {
    Layers layers(seed);
    base::RandomStream& random = layers.random();
    layers.is_one_row = true;
    if (random.Chance(0.2)) layers.dropped = WithoutColumnsOneAndTwo();
    const data::DecoratedKey key = data::DecoratedKey::Of("k");
    for (uint64_t left = 2 + random.Below(3); left > 0; --left) {
      Partition version{.key = key, .rows = {data::RandomRow(random, "c", {.elements_max = 8})}};
      for (data::Cell& cell : version.rows[0].cells)
        if (!cell.tombstone) cell.value.append(400, 'x');
      if (random.Chance(0.2)) version.deletion = {static_cast<data::Timestamp>(random.Below(5)), 1};
      data::ApplyDeletions(&version);
      if (version.IsEmpty()) continue;
      left == 1 ? layers.AddMemtable({version}) : layers.AddFile({version});
    }
    for (int i = 0; i < 10; ++i) {
      data::ReadCommand command{.key = key,
                                .slices = {{"c", data::Behind("c")}},
                                .now_seconds = data::RandomSeconds(random),
                                .columns = data::ReadCommand::Columns(),
                                .elements = data::RandomElements(random)};
      for (data::ColumnId id = 0; id < 4; ++id)
        if (random.Chance(0.4)) command.columns->push_back(id);
      ASSERT_EQ(layers.Read(command).Decode(), layers.Expected(command)) << "THOLOS_SEED=" << seed;
    }
  }
}

std::string Hour(int hour) { return std::to_string(100'000 + hour); }

Partition Hours(int first, int end, data::Timestamp timestamp) {
  Partition partition{.key = data::DecoratedKey::Of("sensor")};
  for (int hour = first; hour < end; ++hour)
    partition.rows.push_back(
        {.clustering = Hour(hour), .cells = {data::Cell::Value(0, timestamp, "v")}});
  return partition;
}

TEST(RowsRead, OpensOnlyTheWindowsThatItReaches) {
  Layers layers(1);
  for (int day = 0; day < 30; ++day) layers.AddFile({Hours(24 * day, 24 * (day + 1), day)});
  const data::DecoratedKey key = data::DecoratedKey::Of("sensor");
  const auto files_for = [&](data::ReadCommand command) {
    command.key = key;
    EXPECT_EQ(layers.Read(command).Decode(), layers.Expected(command));
    return layers.files_opened;
  };
  EXPECT_EQ(files_for({.slices = {{Hour(50), Hour(53)}}}), 1U);
  EXPECT_EQ(files_for({.row_limit = 3}), 1U);
  EXPECT_EQ(files_for({.reversed = true, .row_limit = 30}), 2U);
  EXPECT_EQ(files_for({.after = data::Position{key, Hour(490)}, .row_limit = 3}), 1U);
  EXPECT_EQ(files_for({.reversed = true, .after = data::Position{key, Hour(30)}, .row_limit = 3}),
            1U);
}

TEST(RowsRead, OpensNoFileForTheStaticRowsAndDeletionsOfOtherPartitions) {
  const std::vector<Partition> others = {
      {.key = data::DecoratedKey::Of("moved"),
       .static_row = data::Row{.cells = {data::Cell::Value(2, 1, "roof")}}},
      {.key = data::DecoratedKey::Of("removed"), .deletion = {1, 0}},
      {.key = data::DecoratedKey::Of("trimmed"), .range_tombstones = {{{}, {1, 0}}}}};
  for (const bool with_marks : {false, true}) {
    Layers layers(1);
    for (int day = 0; day < 30; ++day) {
      std::vector<Partition> partitions = {Hours(24 * day, 24 * (day + 1), day + 2),
                                           others[day % others.size()]};
      // Its own tombstones and static rows count.
      if (day == 10) partitions[0].static_row = others[0].static_row;
      if (day == 20) partitions[0].range_tombstones = {{{Hour(0), Hour(51)}, {day, 0}}};
      std::ranges::sort(partitions, {}, &Partition::key);
      layers.AddFile(partitions, /*with_bounds=*/true, with_marks);
    }
    const data::ReadCommand command{.key = data::DecoratedKey::Of("sensor"),
                                    .slices = {{Hour(50), Hour(53)}}};
    EXPECT_EQ(layers.Read(command).Decode(), layers.Expected(command));
    EXPECT_EQ(layers.files_opened, with_marks ? 3U : 30U);
  }
}

TEST(RowsRead, SeeksPastWhatATombstoneCovers) {
  for (const bool reversed : {false, true}) {
    Layers layers(1);
    layers.AddFile({Hours(0, 5000, 1)});
    Partition trimmed = Hours(0, 0, 0);
    trimmed.range_tombstones = {
        {reversed ? data::Slice{Hour(10), ""} : data::Slice{"", Hour(4990)}, {2, 0}}};
    layers.AddFile({trimmed});
    const data::ReadCommand command{.key = trimmed.key, .reversed = reversed, .row_limit = 1};
    EXPECT_EQ(layers.Read(command).Decode(), layers.Expected(command));
    EXPECT_LT(layers.BlocksTouched(), 20U);
  }
}

TEST(RowsRead, SeesNothingOfAWriteThatComesBetweenItsTurns) {
  Layers layers(1);
  layers.AddMemtable({Hours(0, 3000, 1)});
  int writes = 0;
  layers.after_first_turn = [&] {
    layers.Write({Hours(0, 3000, 2)});
    ++writes;
  };
  const data::ReadCommand command{.key = data::DecoratedKey::Of("sensor")};
  EXPECT_TRUE(layers.Read(command, 100).Decode() == layers.Expected(command));
  EXPECT_EQ(writes, 1);
}

TEST(RowsRead, EndsWhenItHasLeftOutAsMuchAsAPageHolds) {
  Layers layers(1);
  Partition files = Hours(0, 30, 1);
  for (data::Row& row : files.rows)
    row.cells.push_back(data::Cell::Value(2, 1, std::string(100'000, 'x')));
  layers.AddMemtable({files});
  const data::ReadCommand command{.key = files.key, .columns = data::ReadCommand::Columns{0}};
  const data::EncodedResult result = layers.Read(command);
  EXPECT_EQ(result.Decode(), layers.Expected(command));
  EXPECT_EQ(result.partitions.live_rows, 11U);
  EXPECT_TRUE(result.more);
}

TEST(CursorMemory, AdmitsLargeReadsInTurnAndSmallOnesAlways) {
  base::sim::TestWorld world;
  CursorMemory memory(100 * CursorMemory::kRunBytes);
  const auto await = [&](CursorMemory::Share& share) {
    return world.Run(share.Await(world.clock(), world.clock().Now() + absl::Milliseconds(50)));
  };
  std::optional<CursorMemory::Share> first(std::in_place, memory, 60);
  std::optional<CursorMemory::Share> huge(std::in_place, memory, 500);
  CursorMemory::Share fitting(memory, 40);
  CursorMemory::Share small(memory, CursorMemory::kFreeRunsMax);
  EXPECT_EQ(await(*first), absl::OkStatus());
  EXPECT_TRUE(absl::IsDeadlineExceeded(await(*huge)));
  EXPECT_TRUE(absl::IsDeadlineExceeded(await(fitting)));
  EXPECT_EQ(await(small), absl::OkStatus());
  first.reset();
  EXPECT_EQ(await(*huge), absl::OkStatus());
  huge.reset();
  EXPECT_EQ(await(fitting), absl::OkStatus());
}

TEST(CursorMemory, LetsAReadPassAnEarlierOneIfBothFit) {
  base::sim::TestWorld world;
  CursorMemory memory(100 * CursorMemory::kRunBytes);
  const CursorMemory::Share earlier(memory, 50);
  CursorMemory::Share later(memory, 50);
  EXPECT_EQ(world.Run(later.Await(world.clock(), world.clock().Now())), absl::OkStatus());
}

TEST(CursorMemory, KeepsLargeReadsOnAsManyShardsAsFitAtOnce) {
  CursorMemory memory(100 * CursorMemory::kRunBytes);
  EXPECT_EQ(CursorMemory::Share(memory, CursorMemory::kFreeRunsMax).ShardFor(7), 7);
  EXPECT_EQ(CursorMemory::Share(memory, 40).ShardFor(7), 1);
  EXPECT_EQ(CursorMemory::Share(memory, 40).ShardFor(6), 0);
  EXPECT_EQ(CursorMemory::Share(memory, 500).ShardFor(7), 0);
}

}  // namespace
}  // namespace tholos::storage
