// A change log inside its engine.
#include "base/strings.h"
#include "gmock/gmock.h"
#include "storage/changes/change_logs.h"
#include "storage/testing/engine_world.h"

namespace tholos::storage {
namespace {

class ChangeLogTest : public ::testing::Test {
 protected:
  ChangeLogTest() {
    data::TableSchema table = *w_.schema->FindTable(TestTableId(0));
    EXPECT_EQ(data::SetCdc({{"enabled", "true"}, {"max_size_in_mb", "4"}}, &table),
              absl::OkStatus());
    w_.schema = std::make_shared<data::Schema>(*w_.schema->WithAlteredTable(table, 1));
    EXPECT_EQ(w_.OpenNow(), absl::OkStatus());
    start_ = End();
  }

  // An entry takes about 1 KiB.
  static data::DecoratedKey KeyOf(int n) {
    return data::DecoratedKey::Of(base::StrCat(n, std::string(1000, 'k')));
  }
  void Write(int count) {
    for (int i = 0; i < count; ++i, ++written_)
      ASSERT_EQ(
          w_.world.Run(w_.Apply({TestTableId(0), {.key = KeyOf(written_), .deletion = {1, 1}}})),
          absl::OkStatus());
  }
  void Restart(int shards = 2) {
    w_.BootWithShards(shards);
    ASSERT_EQ(w_.OpenNow(), absl::OkStatus());
  }
  ChangeLog& log() { return *w_.engine->change_logs().Find(TestTableId(0)); }
  ChangePosition End() {
    const auto end = [this]() -> base::Task<ChangePosition> { co_return log().End(); };
    return w_.world.Run(end());
  }
  // The entries of a type since the start, or -1 if the log does not reach back that far.
  int Count(sstable::TokenInterval tokens = {}, ChangeType type = ChangeType::kWrite) {
    int count = 0;
    const auto visit = [&](uint64_t, const ChangeEntry& entry) {
      count += entry.type == type ? 1 : 0;
      return true;
    };
    const std::optional<uint64_t> offset = log().Resolve(start_);
    return offset.has_value() && w_.world.Run(log().Scan(*offset, tokens, visit)).ok() ? count : -1;
  }
  void Overwrite(const std::string& path) {
    ASSERT_EQ(w_.world.Run(base::WriteFileAtomically(w_.world.files(), path, "damaged")),
              absl::OkStatus());
  }

  EngineWorld w_{1};
  ChangePosition start_;
  int written_ = 0;
};

TEST_F(ChangeLogTest, APositionOutlivesCrashesAndShardCounts) {
  for (const int shards : {2, 3, 1}) {
    Write(900);
    Restart(shards);
  }
  for (int n = 0; n < written_; n += 29) ASSERT_EQ(Count({KeyOf(n).token, KeyOf(n).token}), 1) << n;
  EXPECT_GE(Count(), written_);
  EXPECT_EQ(Count({7, 7}), 0);
}

TEST_F(ChangeLogTest, TheOldestFilesGoAtTheSizeLimit) {
  Write(7000);
  w_.world.Run(base::SleepFor(absl::Seconds(2)));
  EXPECT_EQ(Count(), -1);
  EXPECT_LE(w_.world.Run(w_.world.files().List(log().directory()))->size(), 5u);
}

TEST_F(ChangeLogTest, DamageIsNeverASilentGap) {
  for (const char* file : {"/0.log", "/state"}) {
    Write(10);
    const std::string path = log().directory() + file;
    w_.StopNow();
    Overwrite(path);
    Restart();
    EXPECT_EQ(Count(), -1) << file;
    EXPECT_TRUE(w_.LogHas(path + " is damaged"));
    start_ = End();
  }
}

TEST_F(ChangeLogTest, ACrashDuringALoadLeavesAMarker) {
  ASSERT_EQ(w_.world.Run(log().BeginLoad()), absl::OkStatus());
  EXPECT_EQ(Count({7, 7}, ChangeType::kReloaded), 0);
  Restart();
  EXPECT_EQ(Count({7, 7}, ChangeType::kReloaded), 1);
}

TEST(CdcOption, TheMapIsCheckedAndDescribed) {
  data::TableSchema table = *TestSchema(1)->FindTable(TestTableId(0));
  const auto set = [&table](data::OptionMap map) {
    return data::SetTableOption("cdc", map, &table).ToString();
  };
  EXPECT_THAT(set({{"ttl", "5"}}), ::testing::HasSubstr("needs 'enabled'"));
  EXPECT_THAT(set({{"enabled", "true"}, {"ttl", "-1"}}), ::testing::HasSubstr("ttl must be"));
  EXPECT_THAT(set({{"enabled", "true"}, {"preimage", "full"}}),
              ::testing::HasSubstr("preimage must be"));
  EXPECT_THAT(set({{"enable", "true"}}), ::testing::HasSubstr("unknown option"));
  EXPECT_FALSE(table.options.cdc);
  EXPECT_EQ(set({{"enabled", "TRUE"}, {"ttl", "60"}, {"delta", "full"}, {"postimage", "false"}}),
            "OK");
  EXPECT_EQ(data::SetTableOption("extensions", data::OptionMap(), &table), absl::OkStatus());
  EXPECT_THAT(
      data::DescribeTable(table),
      ::testing::HasSubstr("cdc = {'enabled': 'true', 'max_size_in_mb': '1024', 'ttl': '60'}"));
}

}  // namespace

}  // namespace tholos::storage
