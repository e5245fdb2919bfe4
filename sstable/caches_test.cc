// Open SSTables keep within their budgets of descriptors and of memory.
#include "base/async/when_all.h"
#include "base/sim/test_world.h"
#include "base/strings.h"
#include "gmock/gmock.h"
#include "sstable/testing/tables.h"

namespace tholos::sstable {
namespace {

class CachesTest : public ::testing::Test {
 protected:
  static data::DecoratedKey Key(int n) { return data::DecoratedKey::Of(base::StrCat(n)); }

  void AddTables(int count, int keys) {
    std::vector<data::Partition> partitions(keys);
    for (int n = 0; n < keys; ++n) partitions[n] = {.key = Key(n), .deletion = {1, 1}};
    std::ranges::sort(partitions, {}, &data::Partition::key);
    for (int generation = 1; generation <= count; ++generation) {
      ASSERT_TRUE(
          world_.Run(WriteTable(world_.files(), TestWriterOptions(generation), partitions)).ok());
      OpenOptions options = TestOpenOptions(generation);
      options.files = files_.get();
      options.filters = filters_.get();
      tables_.push_back(world_.Run(SSTable::Open(world_.files(), options)).value());
    }
  }
  // Returns how many of a thousand keys pass.
  int Probe(size_t table, int first_key) {
    int passed = 0;
    for (int n = 0; n < 1000; ++n) passed += tables_[table]->MayContain(Key(first_key + n)) ? 1 : 0;
    return passed;
  }

  static constexpr uint64_t kFilterBudget = 28 << 10;
  base::sim::TestWorld world_;
  base::Metrics metrics_;
  const std::shared_ptr<FileCache> files_ =
      std::make_shared<FileCache>(world_.files(), metrics_, 3);
  const std::shared_ptr<FilterCache> filters_ =
      std::make_shared<FilterCache>(world_.files(), kFilterBudget);
  std::vector<std::shared_ptr<SSTable>> tables_;
};

TEST_F(CachesTest, ConcurrentReadsShareAFewDescriptors) {
  AddTables(20, 10);
  const auto read = [this](size_t table) -> base::Task<void> {
    EXPECT_EQ((co_await ReadTable(tables_[table])).value().size(), 10U);
    EXPECT_LE(files_->descriptors(), 3U);
  };
  std::vector<base::Task<void>> reads;
  while (reads.size() < 60) reads.push_back(read(reads.size() / 3));
  world_.Run(base::WhenAll(std::move(reads)));
  tables_.clear();
  EXPECT_EQ(files_->descriptors(), 0U);
}

TEST_F(CachesTest, AFileThatIsGoneWhenItIsOpenedAgainIsDamage) {
  AddTables(8, 10);
  ASSERT_TRUE(world_.Run(world_.files().Remove(tables_[0]->path())).ok());
  const absl::Status read = world_.Run(ReadTable(tables_[0])).status();
  EXPECT_TRUE(absl::IsDataLoss(read)) << read;
  EXPECT_THAT(read.ToString(), ::testing::HasSubstr(tables_[0]->path()));
}

TEST_F(CachesTest, FiltersFollowTheReadsAndNeverHideAKey) {
  constexpr int kKeys = 8000;
  AddTables(4, kKeys);
  EXPECT_GT(Probe(3, kKeys), 990);
  for (const size_t busy : {3, 0}) {
    for (int round = 0; round < 40; ++round) {
      Probe(busy, kKeys);
      ASSERT_EQ(world_.Run(filters_->Rebalance()), absl::OkStatus());
    }
    EXPECT_LT(Probe(busy, kKeys), 30);
    uint64_t bytes = 0;
    for (size_t table = 0; table < tables_.size(); ++table) {
      EXPECT_EQ(Probe(table, 0), 1000);
      bytes += tables_[table]->memory_bytes();
    }
    EXPECT_LE(bytes, kFilterBudget);
  }
  tables_.erase(tables_.begin(), tables_.begin() + 3);
  ASSERT_EQ(world_.Run(filters_->Rebalance()), absl::OkStatus());
  EXPECT_FALSE(filters_->IsCrowded());
  tables_.clear();
  EXPECT_EQ(filters_->usage().bytes, 0U);
}

TEST(FoldedFilter, KeepsAllKeysAtThePredictedRateOfFalsePositives) {
  constexpr int kKeys = 10'007;
  FilterBuilder builder;
  for (int n = 0; n < kKeys; ++n) builder.Add(FilterHash(base::StrCat(n)));
  const Filter whole = Filter::Parse(builder.Finish()).value();
  for (const uint32_t fold : {2, 3, 4}) {
    const Filter folded = whole.FoldedBy(fold);
    double passed = 0;
    for (int n = 0; n < kKeys; ++n) {
      ASSERT_TRUE(folded.MayContain(FilterHash(base::StrCat(n))));
      passed += folded.MayContain(FilterHash(base::StrCat(-1 - n))) ? 1 : 0;
    }
    EXPECT_NEAR(passed / kKeys, FalsePositiveRate(folded.bytes(), kKeys), 0.03);
  }
}

TEST(ChooseFolds, HalvesEqualFiltersBeforeItDropsAny) {
  std::vector<FilterDemand> filters(4, {.whole_bytes = 125'000, .keys = 100'000, .probes = 100});
  filters.push_back({.whole_bytes = 1250, .keys = 1000, .probes = 100});
  EXPECT_THAT(ChooseFolds(filters, 600'000), ::testing::Each(1));
  EXPECT_THAT(ChooseFolds(filters, 260'000), ::testing::ElementsAre(2, 2, 2, 2, 1));
  EXPECT_THAT(ChooseFolds(filters, 2000), ::testing::ElementsAre(0, 0, 0, 0, 1));
  EXPECT_THAT(ChooseFolds(filters, 0), ::testing::Each(0));
}

TEST(WholeFile, IsNotReplacedByOneThatCouldNotBeReadBack) {
  base::sim::TestWorld world;
  ASSERT_TRUE(world.Run(base::WriteFileAtomically(world.files(), "/f", "four", 4)).ok());
  EXPECT_TRUE(
      absl::IsOutOfRange(world.Run(base::WriteFileAtomically(world.files(), "/f", "seven", 4))));
  EXPECT_EQ(world.Run(base::ReadFile(world.files(), "/f", 4)).value(), "four");
}

}  // namespace
}  // namespace tholos::sstable
