// The engine on a disk of 4 MiB.
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "sstable/format.h"
#include "storage/disk/disk_budget.h"
#include "storage/disk/snapshot_space.h"
#include "storage/range_sharing.h"
#include "storage/testing/engine_world.h"

namespace tholos::storage {
namespace {

class SmallDisk : public testing::TestWithParam<std::string> {
 protected:
  static constexpr uint64_t kDiskBytes = 4 << 20;
  static constexpr uint64_t kRowBytes = 2000;

  void SetUp() override {
    data::TableSchema table = *w_.schema->FindTable(table_);
    table.options.compaction = {{"class", GetParam() + "CompactionStrategy"}};
    w_.schema = std::make_shared<const data::Schema>(*TestSchema(0)->WithTable(table, 2));
    w_.options.commitlog_segment_bytes = 256 << 10;
    w_.options.commitlog_bytes_max = 4 << 20;
    w_.options.mutation_bytes_max = 128 << 10;
    w_.world.files().SetCapacity(kDiskBytes);
    ASSERT_TRUE(w_.OpenNow().ok());
  }
  void TearDown() override {
    Restart();
    EXPECT_TRUE(*w_.world.Run(w_.Scan(table_)) == model_.Visible(table_, w_.now_seconds()));
    w_.StopNow();
  }

  void Restart() {
    w_.world.PowerLossAndBoot();
    ASSERT_TRUE(w_.OpenNow().ok());
  }
  absl::Status Apply(const data::Mutation& mutation) {
    absl::Status status = w_.world.Run(w_.Apply(mutation));
    if (status.ok()) model_.Apply(mutation);
    return status;
  }
  absl::Status Write(uint64_t key, size_t bytes = kRowBytes) {
    return Apply(NoiseRow(key, ++timestamp_, bytes));
  }
  void FillUp() {
    for (int round = 0; round < 3; ++round) {
      while (Write(rows_).ok()) ++rows_;
      w_.world.RunFor(absl::Seconds(3));
    }
    EXPECT_THAT(Write(rows_).ToString(), testing::HasSubstr("no space for new data"));
    EXPECT_GT(rows_ * kRowBytes, kDiskBytes * 85 / 100);
  }
  void DeleteAFifth() {
    for (uint64_t key = 0; key < rows_; key += 5)
      ASSERT_EQ(Apply(NoiseRowDeletion(key, ++timestamp_, w_.now_seconds())), absl::OkStatus())
          << key;
    Restart();
    w_.world.RunFor(absl::Seconds(20));
  }
  uint64_t Used() { return w_.world.files().image().UsedBytes(); }

  EngineWorld w_{7};
  const data::TableId table_ = TestTableId(0);
  Model model_;
  uint64_t rows_ = 0;
  data::Timestamp timestamp_ = 0;
};

TEST_P(SmallDisk, RowsThatFillFourFifthsAreOverwritten) {
  for (; rows_ < kDiskBytes * 4 / 5 / kRowBytes; ++rows_) ASSERT_EQ(Write(rows_), absl::OkStatus());
  base::RandomStream random(1);
  for (uint64_t i = 0; i < rows_; ++i) ASSERT_EQ(Write(random.Below(rows_)), absl::OkStatus()) << i;
  // It is larger than the commit log's segments are by now.
  EXPECT_EQ(Write(0, 50 << 10), absl::OkStatus());
  EXPECT_FALSE(w_.LogHas("space"));
}

TEST_P(SmallDisk, DeletesMakeRoomAlsoAfterARestart) {
  FillUp();
  Restart();
  DeleteAFifth();
  EXPECT_LT(Used(), kDiskBytes * 88 / 100);
  EXPECT_EQ(Write(rows_), absl::OkStatus());
}

TEST_P(SmallDisk, RangesLeaveAFullDisk) {
  FillUp();
  const data::TokenRange range{.start = -(int64_t{1} << 60) - 12345678901234567,
                               .end = int64_t{3} << 59};
  EXPECT_EQ(w_.world.Run(w_.engine->sharing().ShareRanges(table_, {range}, "out")).status(),
            absl::OkStatus());
  EXPECT_EQ(w_.world.Run(w_.engine->RemoveExport(table_, "out")), absl::OkStatus());
  ASSERT_EQ(w_.world.Run(w_.engine->DropRanges(table_, {range})), absl::OkStatus());
  model_.Drop(table_, range);
  w_.world.RunFor(absl::Seconds(3));
  EXPECT_EQ(w_.world.Run(w_.engine->Stats(table_))->dropped_bytes, 0);
  EXPECT_LT(Used(), kDiskBytes * 88 / 100);
  EXPECT_EQ(Write(rows_), absl::OkStatus());
}

TEST_P(SmallDisk, CompactionDoesNotSpendTheReserveOnASnapshot) {
  FillUp();
  const auto& plans =
      w_.metrics.AddCounter("tholos_job_steps_total", "", {{"name", "storage.compaction"}});
  const uint64_t plans_before = plans.value();
  ASSERT_GT(plans_before, 0);
  EXPECT_EQ(w_.world.Run(w_.engine->CompactAll(table_)), absl::OkStatus());
  EXPECT_LT(plans.value() - plans_before, 500) << "what is due waits for the end";
  ASSERT_TRUE(w_.world.Run(w_.engine->Snapshot(table_, "kept")).ok());
  DeleteAFifth();
  EXPECT_GT(w_.disk->space().Room(DiskUse::kDeletion), 0);
  EXPECT_THAT(w_.world.Run(w_.engine->CompactAll(table_)).ToString(),
              testing::HasSubstr("snapshots"));
  EXPECT_GT(w_.world.Run(MeasureSnapshots(w_.world.files(), w_.options.directory))->shared_bytes,
            rows_ * kRowBytes);
  ASSERT_TRUE(w_.world.Run(w_.engine->RemoveSnapshot(table_, "kept")).ok());
  w_.world.RunFor(absl::Seconds(40));
  EXPECT_LT(Used(), kDiskBytes * 88 / 100);
}

TEST_P(SmallDisk, CompactionOfStreamedRangesComesToRest) {
  for (; rows_ < 400; ++rows_) ASSERT_EQ(Write(rows_), absl::OkStatus());
  std::vector<RangeFile> files;
  for (uint32_t i = 0; i < 64; ++i) {
    const auto range = sstable::RangeOf(sstable::PartOfTokens(i, 64));
    const auto some =
        w_.world.Run(w_.engine->ExportRanges(table_, {range}, std::to_string(i), 1 << 20));
    files.insert(files.end(), some->begin(), some->end());
  }
  ASSERT_EQ(w_.world.Run(w_.engine->Truncate(table_, std::nullopt)), absl::OkStatus());
  const std::string incoming = *w_.world.Run(w_.engine->MakeIncoming(table_, "in"));
  for (const RangeFile& file : files)
    ASSERT_TRUE(w_.world
                    .Run(w_.world.files().Link(file.path,
                                               incoming + "/" + sstable::FileName(file.generation)))
                    .ok());
  ASSERT_EQ(w_.world.Run(w_.engine->AdoptIncoming(table_, "in")), absl::OkStatus());
  w_.world.RunFor(absl::Seconds(5));
  const std::vector<std::string> at_rest = w_.Files();
  w_.world.RunFor(absl::Seconds(5));
  EXPECT_EQ(w_.Files(), at_rest);
}

INSTANTIATE_TEST_SUITE_P(Engine, SmallDisk,
                         testing::Values("Unified", "SizeTiered", "Leveled", "TimeWindow"),
                         [](const auto& test) { return test.param; });

}  // namespace
}  // namespace tholos::storage
