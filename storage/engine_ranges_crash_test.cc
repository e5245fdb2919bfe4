// The power is cut at every file operation of exporting, dropping and adopting a token range; and
// every operation of each kind fails in turn.
#include "base/strings.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "storage/testing/engine_world.h"
#include "storage/testing/range_files.h"

namespace tholos::storage {
namespace {

using base::Task;
using base::sim::DiskOp;

const data::TableId kTable = TestTableId(0);
// Over two of three shards.
constexpr data::TokenRange kRange{.start = -(data::Token{1} << 62), .end = data::Token{1} << 62};

data::Mutation Put(const std::string& key) {
  data::Mutation mutation{.table = kTable};
  mutation.update.key = data::DecoratedKey::Of(key);
  mutation.update.rows.push_back(
      data::Row{.clustering = "c", .cells = {data::Cell::Value(0, 10, "v")}});
  return mutation;
}

bool InRange(const std::string& key) { return kRange.Contains(data::DecoratedKey::Of(key).token); }

// Writes "old" keys, exports the range, drops it, writes "new" keys, adopts what was exported. What
// may be seen is known at every moment.
class Moving {
 public:
  explicit Moving(uint64_t seed, bool shared) : w(seed, 3), shared_(shared) {
    // So the few rows are enough for files that are linked.
    if (shared) w.options.memtable_bytes_max = 16 << 10;
  }

  Task<void> Run() {
    if (!(co_await w.Open()).ok()) co_return;
    co_await Write("old", 16, &old_);
    (void)co_await w.engine->Flush(std::nullopt);
    co_await Write("old, in memory ", 8, &old_);
    first_operation = w.world.files().operations();

    if (shared_) {
      co_await Move(co_await w.engine->sharing().ShareRanges(kTable, {kRange}, "x"));
    } else {
      co_await Move(co_await w.engine->ExportRanges(kTable, {kRange}, "x", 1 << 20));
    }
    (void)co_await w.engine->RemoveExport(kTable, "x");
    (void)co_await w.engine->CompactAll(kTable);
    co_await w.engine->Stop();
    ended = true;
  }

  void Check(const std::string& when) {
    const absl::Status opened = w.OpenNow();
    ASSERT_TRUE(opened.ok()) << opened << " " << when;
    EXPECT_EQ(Transfers(w), std::vector<std::string>{}) << when;
    const auto seen = w.world.Run(w.Scan(kTable));
    ASSERT_TRUE(seen.ok()) << seen.status() << " " << when;
    for (const std::string& key : new_) EXPECT_TRUE(seen->contains(key)) << key << " " << when;
    size_t inside = 0;
    size_t inside_seen = 0;
    for (const std::string& key : old_) {
      inside += InRange(key) ? 1 : 0;
      inside_seen += InRange(key) && seen->contains(key) ? 1 : 0;
      if (!InRange(key)) EXPECT_TRUE(seen->contains(key)) << key << " " << when;
    }
    // All or nothing.
    EXPECT_TRUE(inside_seen == 0 || inside_seen == inside) << inside_seen << " " << when;
    if (!old_may_go_ || old_must_be_back_) EXPECT_EQ(inside_seen, inside) << when;
    if (old_must_be_gone_ && !old_may_be_back_) EXPECT_EQ(inside_seen, 0u) << when;
    w.world.Run(w.engine->Stop());
    EXPECT_EQ(w.Orphans(), std::vector<std::string>{}) << when;
  }

  EngineWorld w;
  uint64_t first_operation = 0;  // of the export
  bool ended = false;

 private:
  template <typename File>
  Task<void> Move(absl::StatusOr<std::vector<File>> files) {
    old_may_go_ = true;
    const absl::Status dropped = co_await w.engine->DropRanges(kTable, {kRange});
    if (dropped.ok()) old_must_be_gone_ = true;
    co_await Write("new", 8, &new_);
    if (!files.ok()) co_return;
    const absl::Status copied = co_await Copy(*std::move(files));
    old_may_be_back_ = true;
    if (!copied.ok()) co_return;
    const absl::Status adopted = shared_ ? co_await w.engine->sharing().AdoptChecked(
                                               kTable, "y", {sstable::TokenInterval::All()})
                                         : co_await w.engine->AdoptIncoming(kTable, "y");
    if (adopted.ok()) old_must_be_back_ = true;
  }
  Task<absl::Status> Copy(std::vector<SharedFile> files) {
    return TakeShared(w.world.files(), w.engine, kTable, "y", std::move(files));
  }
  Task<absl::Status> Copy(std::vector<RangeFile> files) {
    co_return (co_await CopyIncoming(w.world.files(), w.engine, kTable, "y", std::move(files)))
        .status();
  }
  Task<void> Write(std::string prefix, int count, std::vector<std::string>* acknowledged) {
    for (int i = 0; i < count; ++i) {
      const std::string key = base::StrCat(prefix, i);
      if ((co_await w.Apply(Put(key))).ok()) acknowledged->push_back(key);
    }
  }

  const bool shared_;
  std::vector<std::string> old_;  // acknowledged
  std::vector<std::string> new_;
  bool old_may_go_ = false;
  bool old_must_be_gone_ = false;
  bool old_may_be_back_ = false;
  bool old_must_be_back_ = false;
};

void CutEverywhere(bool power_loss, bool shared) {
  constexpr uint64_t kSeed = 3;
  Moving whole(kSeed, shared);
  whole.w.world.Run(whole.Run());
  ASSERT_TRUE(whole.ended);
  whole.w.world.KillAndBoot();
  whole.Check("whole");
  int cuts = 0;
  bool ended = false;
  for (uint64_t cut = whole.first_operation; !ended; ++cut, ++cuts) {
    Moving run(kSeed, shared);
    run.w.world.files().CrashAtOperation(cut, power_loss);
    run.w.world.RunOrCrash([&]() -> Task<void> { return run.Run(); });
    ended = run.ended;
    run.w.world.files().CancelCrash();
    power_loss ? run.w.world.PowerLossAndBoot() : run.w.world.KillAndBoot();
    run.Check(base::StrCat("cut ", cut));
    if (testing::Test::HasFailure()) return;
  }
  EXPECT_GT(cuts, 150);
}

TEST(EngineRangesCrash, PowerLossAtEveryOperation) { CutEverywhere(true, false); }
TEST(EngineRangesCrash, KillAtEveryOperation) { CutEverywhere(false, false); }
TEST(EngineRangesCrash, PowerLossAtEveryOperationOfASharedOne) { CutEverywhere(true, true); }
TEST(EngineRangesCrash, KillAtEveryOperationOfASharedOne) { CutEverywhere(false, true); }

TEST(EngineRangesCrash, EveryOperationFails) {
  constexpr DiskOp kOps[] = {DiskOp::kOpen,          DiskOp::kRead,           DiskOp::kWrite,
                             DiskOp::kSync,          DiskOp::kRename,         DiskOp::kRemove,
                             DiskOp::kLink,          DiskOp::kList,           DiskOp::kSize,
                             DiskOp::kSyncDirectory, DiskOp::kMakeDirectories};
  for (const int error : {EIO, ENOSPC}) {
    for (const DiskOp op : kOps) {
      for (int skip = 0; skip < 40; skip += 1 + skip / 10) {
        const std::string when = base::StrCat(DiskOpName(op), " ", skip, " errno ", error);
        Moving run(static_cast<uint64_t>(skip) + 1, /*shared=*/skip % 3 == 1);
        run.w.world.files().FailNext(
            {.op = op, .path_contains = "ks.t0", .skip = skip, .error = error});
        run.w.world.RunOrCrash([&]() -> Task<void> { return run.Run(); });
        run.w.world.files().ForgetPlannedFaults();
        skip % 2 == 0 ? run.w.world.PowerLossAndBoot() : run.w.world.KillAndBoot();
        run.Check(when);
        if (testing::Test::HasFailure()) return;
      }
    }
  }
}

}  // namespace
}  // namespace tholos::storage
