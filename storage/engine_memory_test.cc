// One budget of memory over all shards and tables.
#include "base/strings.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/testing/engine_world.h"

namespace tholos::storage {
namespace {

using base::Task;

class EngineMemory : public testing::Test {
 protected:
  EngineMemory() : w_(31, kShards) {
    w_.options.memtable_bytes_max = 256 << 10;
    w_.options.commitlog_bytes_max = 64 << 20;
    EXPECT_TRUE(w_.OpenNow().ok());
  }
  ~EngineMemory() override { w_.StopNow(); }

  // New rows of 1,000 bytes of one table, all of one shard.
  void Write(int shard, uint8_t table, int count) {
    w_.world.Run([=, this]() -> Task<void> {
      for (int written = 0; written < count;) {
        data::Mutation m{.table = TestTableId(table)};
        m.update.key = data::DecoratedKey::Of(base::StrCat("k", next_++));
        if (base::ShardOfToken(m.update.key.token, kShards) != shard) continue;
        m.update.rows.push_back(
            {.clustering = "c", .cells = {data::Cell::Value(0, next_, std::string(1000, 'v'))}});
        EXPECT_TRUE((co_await w_.Apply(m)).ok());
        ++written;
      }
    });
    w_.world.RunFor(absl::Seconds(1));
  }

  uint64_t Flushes(int shard) {
    return w_.metrics.AddCounter("tholos_flushes_total", "", {{"shard", std::to_string(shard)}})
        .value();
  }

  static constexpr int kShards = 4;
  EngineWorld w_;
  int next_ = 1;
};

TEST_F(EngineMemory, OneShardMayHaveAllOfIt) {
  Write(2, 0, 200);
  EXPECT_EQ(Flushes(2), 0u) << "three times the share of a shard";
  Write(2, 0, 80);
  EXPECT_EQ(Flushes(2), 1u);
  EXPECT_LT(w_.world.Run(w_.engine->Stats(TestTableId(0)))->memtable_bytes, 64u << 10);
}

// Four caches of a megabyte, half of which is the memtables' as long as they are empty.
class SharedMemory : public EngineMemory {
 protected:
  SharedMemory() {
    w_.StopNow();
    w_.options.cache_bytes_max = 4 << 20;
    w_.options.memory_shared = true;
    EXPECT_TRUE(w_.OpenNow().ok());
    w_.world.RunFor(absl::Seconds(2));
  }
  uint64_t CacheBytes() {
    uint64_t bytes = 0;
    for (int shard = 0; shard < kShards; ++shard) {
      bytes +=
          w_.metrics.AddGauge("tholos_block_cache_bytes", "", {{"shard", std::to_string(shard)}})
              .value();
    }
    return bytes;
  }
};

TEST_F(SharedMemory, MemtablesHaveWhatTheCachesDoNotNeed) {
  Write(2, 0, 2000);
  EXPECT_EQ(Flushes(2), 0u) << "eight times the memtables' own share";
  Write(2, 0, 400);
  EXPECT_EQ(Flushes(2), 1u);
}

TEST_F(SharedMemory, ACacheThatNeedsItsBytesGetsThemBack) {
  // More than all caches have, on disk.
  for (int shard = 0; shard < kShards; ++shard) Write(shard, 0, 2500);
  (void)w_.world.Run(w_.engine->Flush({}));
  const uint64_t flushes = Flushes(2);
  Write(2, 1, 1000);
  EXPECT_EQ(Flushes(2), flushes);
  for (int row = 1; row < next_; row += 3) {
    EXPECT_TRUE(w_.world.Run(w_.ReadRow(TestTableId(0), base::StrCat("k", row), "c")).ok());
  }
  w_.world.RunFor(absl::Seconds(2));
  EXPECT_EQ(Flushes(2), flushes + 1) << "the budget is the memtables' own again";
  EXPECT_GT(CacheBytes(), 3u << 20);
  EXPECT_LE(CacheBytes(), 4u << 20);
}

TEST_F(SharedMemory, RequestsHaveHalfOfItWhileTheyNeedIt) {
  const auto requests = std::make_shared<RequestMemory>(kShards);
  w_.StopNow();
  w_.options.request_memory = requests;
  EXPECT_TRUE(w_.OpenNow().ok());
  w_.world.RunFor(absl::Seconds(2));
  EXPECT_EQ(requests->offered(), 0u);
  requests->Tell(1, 0, /*wants_more=*/true);
  w_.world.RunFor(absl::Seconds(2));
  EXPECT_EQ(requests->offered(), 2u << 20);
  // The memtables have the other half, and the caches nothing of it, whoever has it.
  requests->Tell(1, 2 << 20, /*wants_more=*/true);
  Write(2, 0, 1000);
  EXPECT_EQ(Flushes(2), 0u);
  Write(2, 0, 400);
  EXPECT_EQ(Flushes(2), 1u);
  requests->Tell(1, 0, /*wants_more=*/false);
  w_.world.RunFor(absl::Seconds(2));
  EXPECT_EQ(requests->offered(), 0u);
  const uint64_t flushes = Flushes(2);
  Write(2, 1, 1800);
  EXPECT_EQ(Flushes(2), flushes) << "all of it is the memtables' again";
}

// The shards of the old layout run while they flush, and requests have only those of the new one.
TEST_F(SharedMemory, ASlowStartWithFewerShardsLendsNothingForTheOldOnes) {
  Write(kShards - 1, 0, 10);
  w_.BootWithShards(1);
  w_.options.request_memory = std::make_shared<RequestMemory>(1);
  w_.world.files().faults().stalls = 1;
  ASSERT_EQ(w_.OpenNow(), absl::OkStatus());
  w_.world.files().faults().stalls = 0;
  EXPECT_EQ(w_.world.Run(w_.Scan(TestTableId(0)))->size(), 10u);
}

TEST_F(EngineMemory, TheLargestTableOfAnyShardGoesFirst) {
  Write(0, 0, 100);
  Write(1, 0, 40);
  Write(1, 1, 60);
  // The shard that passes the budget has less than another one.
  Write(3, 1, 70);
  EXPECT_EQ(Flushes(0), 1u);
  EXPECT_EQ(Flushes(1), 0u);
  EXPECT_EQ(Flushes(3), 0u);
  EXPECT_EQ(w_.world.Run(w_.engine->Stats(TestTableId(0)))->sstables, 1u);
  EXPECT_EQ(w_.world.Run(w_.engine->Stats(TestTableId(1)))->sstables, 0u);
}

}  // namespace
}  // namespace tholos::storage
