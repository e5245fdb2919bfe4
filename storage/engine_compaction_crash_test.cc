// The power is cut at every file operation of a compaction in steps that purges tombstones, and every operation fails in
// turn. The deleted rows are in one wide file, which outlives the narrow files that have their tombstones.
#include "base/strings.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/testing/engine_world.h"

namespace tholos::storage {
namespace {

class SteppedCompaction {
 public:
  explicit SteppedCompaction(std::string_view bug = {}, uint64_t seed = 5) : w_(seed, 1) {
    w_.schema = TestSchema(1, /*gc_grace_seconds=*/0);
    w_.options.compactions_per_shard = 0;
    w_.options.faults = bug;
    files().SetCapacity(2 << 20);
    w_.world.Run(Prepare());
    w_.world.RunFor(absl::Seconds(2));
  }

  base::sim::SimFileSystem& files() { return w_.world.files(); }
  // Returns whether it succeeded.
  bool Run() {
    bool done = false;
    w_.world.RunOrCrash([&] { return Compact(&done); });
    files().CancelCrash();
    files().ForgetPlannedFaults();
    return done;
  }
  std::string WhatIsWrong() {
    const auto seen = w_.world.Run(w_.Scan(table_));
    if (!seen.ok()) return seen.status().ToString();
    const VisibleTable expected = model_.Visible(table_, w_.now_seconds());
    if (seen->size() > expected.size()) return "deleted rows are back";
    return *seen == expected ? "" : "rows are lost";
  }
  void KillAndOpen() {
    w_.world.KillAndBoot();
    EXPECT_EQ(w_.OpenNow(), absl::OkStatus());
  }
  // It also lets the compaction finish.
  std::string WhatIsWrongAfterRestart() {
    w_.world.PowerLossAndBoot();
    if (const absl::Status opened = w_.OpenNow(); !opened.ok()) return opened.ToString();
    std::string wrong = WhatIsWrong();
    if (wrong.empty()) {
      EXPECT_TRUE(Run());
      const TableStats stats = *w_.world.Run(w_.engine->Stats(table_));
      EXPECT_GE(stats.sstables, 3);
      EXPECT_EQ(stats.tombstones + stats.dropped_bytes, 0);
      wrong = WhatIsWrong();
    }
    w_.StopNow();
    EXPECT_THAT(w_.Orphans(), testing::IsEmpty());
    return wrong;
  }

 private:
  static constexpr uint64_t kKeys = 40;

  base::Task<void> Apply(data::Mutation mutation) {
    model_.Apply(mutation);
    EXPECT_TRUE((co_await w_.Apply(std::move(mutation))).ok());
  }
  base::Task<void> Prepare() {
    EXPECT_TRUE((co_await w_.Open()).ok());
    for (uint64_t key = 0; key < kKeys; ++key) co_await Apply(NoiseRow(key, 1, 600));
    for (const bool lower : {true, false}) {
      EXPECT_TRUE((co_await w_.engine->Flush(table_)).ok());
      for (uint64_t key = 0; key < kKeys; key += 3) {
        data::Mutation deletion = NoiseRowDeletion(key, 2, w_.now_seconds());
        if ((deletion.update.key.token < 0) == lower) co_await Apply(std::move(deletion));
      }
    }
    EXPECT_TRUE((co_await w_.engine->Flush(table_)).ok());
  }
  base::Task<void> Compact(bool* done) { *done = (co_await w_.engine->CompactAll(table_)).ok(); }

  EngineWorld w_;
  const data::TableId table_ = TestTableId(0);
  Model model_;
};

std::string FirstFaultOfAnyCut(std::string_view bug) {
  for (uint64_t cut = 1;; ++cut) {
    SteppedCompaction compaction(bug);
    compaction.files().CrashAtOperation(compaction.files().operations() + cut);
    const bool done = compaction.Run();
    if (const std::string wrong = compaction.WhatIsWrongAfterRestart(); !wrong.empty())
      return base::StrCat(wrong, " after operation ", cut);
    if (done) return cut > 80 ? "" : "too few operations";
  }
}

TEST(EngineCompactionCrash, PowerLossAtEveryOperation) { EXPECT_EQ(FirstFaultOfAnyCut(""), ""); }

TEST(EngineCompactionCrash, InputsThatAreReleasedTooEarlyAreFound) {
  EXPECT_THAT(FirstFaultOfAnyCut("inputs_released_early"), testing::StartsWith("rows are lost"));
  EXPECT_THAT(FirstFaultOfAnyCut("inputs_released_singly"),
              testing::StartsWith("deleted rows are back"));
}

TEST(EngineCompactionCrash, EveryOperationFails) {
  using base::sim::DiskOp;
  for (const DiskOp op : {DiskOp::kOpen, DiskOp::kRead, DiskOp::kWrite, DiskOp::kSync,
                          DiskOp::kRename, DiskOp::kSyncDirectory}) {
    bool done = false;
    for (int skip = 0; !done; ++skip) {
      SCOPED_TRACE(base::StrCat(DiskOpName(op), " ", skip));
      SteppedCompaction compaction;
      compaction.files().FailNext({.op = op, .path_contains = "ks.t0", .skip = skip});
      done = compaction.Run();
      EXPECT_TRUE(!done || skip >= 4);
      EXPECT_EQ(compaction.WhatIsWrong(), "");
      ASSERT_EQ(compaction.WhatIsWrongAfterRestart(), "");
    }
  }
}

// The next process reads a manifest whose name is not durable yet, and removes the inputs.
TEST(CompactionCrash, APowerLossFollowsTheStartAfterAKill) {
  bool done = false;
  // The seed decides which unsynced names a power loss keeps.
  for (uint64_t seed = 0; !done; ++seed) {
    const uint64_t operation = 1 + (seed / 6);
    SteppedCompaction compaction({}, seed);
    compaction.files().CrashAtOperation(compaction.files().operations() + operation,
                                        /*power_loss=*/false);
    done = compaction.Run();
    compaction.KillAndOpen();
    ASSERT_EQ(compaction.WhatIsWrongAfterRestart(), "") << "killed at operation " << operation;
  }
}

}  // namespace
}  // namespace tholos::storage
