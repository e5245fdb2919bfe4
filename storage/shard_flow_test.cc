// Writes that wait for memory or for the commit log use no processor meanwhile.
#include <cstdint>

#include "base/file_system.h"
#include "data/codec.h"
#include "gtest/gtest.h"
#include "storage/commitlog/shipping.h"
#include "storage/testing/engine_world.h"

namespace tholos::storage {
namespace {

class WaitingWrite : public testing::Test {
 protected:
  static constexpr uint64_t kFewSteps = 500;

  absl::Status Write(absl::Duration patience) {
    return w_.world.Run(w_.engine->Apply(data::EncodeMutation(NoiseRow(++rows_, 1, 2000)),
                                         w_.world.clock().Now() + patience));
  }

  // Writes until one times out. Returns the simulation's steps during that one.
  uint64_t StepsOfTheFirstTimeout() {
    while (rows_ < 10'000) {
      const uint64_t before = w_.world.simulation().steps();
      const absl::Status written = Write(absl::Milliseconds(500));
      if (written.ok()) continue;
      EXPECT_TRUE(absl::IsDeadlineExceeded(written)) << written;
      return w_.world.simulation().steps() - before;
    }
    ADD_FAILURE() << "no write had to wait";
    return 0;
  }

  LogShipping shipping_{"/spool"};
  EngineWorld w_{base::sim::SeedFromEnvironment(), 1};
  uint64_t rows_ = 0;
};

TEST_F(WaitingWrite, SleepsWhileFlushesFail) {
  w_.options.memtable_bytes_max = 64 << 10;
  ASSERT_EQ(w_.OpenNow(), absl::OkStatus());
  // A small frozen memtable leaves the active one beyond the budget.
  ASSERT_EQ(Write(absl::Seconds(1)), absl::OkStatus());
  for (int i = 0; i < 1000; ++i)
    w_.world.files().FailNext({.op = base::sim::DiskOp::kWrite, .path_contains = "ks.t0"});
  EXPECT_FALSE(w_.world.Run(w_.engine->Flush(TestTableId(0))).ok());
  EXPECT_LT(StepsOfTheFirstTimeout(), kFewSteps);
  w_.world.files().ForgetPlannedFaults();
  EXPECT_EQ(Write(absl::Minutes(2)), absl::OkStatus());
  w_.StopNow();
}

TEST_F(WaitingWrite, SleepsWhileTheLogCannotBeSpooled) {
  shipping_.Switch(true);
  w_.shipping = &shipping_;
  w_.options.commitlog_bytes_max = 64 << 10;
  ASSERT_EQ(w_.OpenNow(), absl::OkStatus());
  ASSERT_EQ(w_.world.Run(base::WriteFileAtomically(w_.world.files(), "/spool", "no directory")),
            absl::OkStatus());
  EXPECT_LT(StepsOfTheFirstTimeout(), kFewSteps);
  EXPECT_TRUE(w_.LogHas("stays until it is shipped or spooled"));
  ASSERT_EQ(w_.world.Run(w_.world.files().Remove("/spool")), absl::OkStatus());
  EXPECT_EQ(Write(absl::Seconds(1)), absl::OkStatus());
  w_.StopNow();
}

}  // namespace
}  // namespace tholos::storage
