#include "node/shard_usage.h"

#include <ctime>
#include <string>

#include "absl/synchronization/notification.h"
#include "base/real/real_clock.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace tholos::node {
namespace {

// A busy machine can add stalls of other work.
class StallLog final : public base::Log {
 public:
  void Write(base::Severity /*severity*/, std::string_view part, std::string_view line) override {
    if (part != "stall" || !line.contains("verbose") || written.HasBeenNotified()) return;
    text = line;
    written.Notify();
  }

  absl::Notification written;
  std::string text;
};

void UseProcessorFor(absl::Duration time) {
  const auto used = [] {
    timespec now = {};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return absl::DurationFromTimespec(now);
  };
  for (const absl::Duration end = used() + time; used() < end;) {
  }
}

TEST(ShardUsage, CountsAndLogsAStallWithItsShardAndRole) {
  base::RealClock clock;
  const auto executor = base::RealExecutor::Start({.shards = 2, .background = 1}, clock);
  base::Metrics metrics;
  StallLog log;
  const ShardUsage usage({*executor,
                          [](uint32_t work_class) -> std::string_view {
                            return work_class == 7 ? "verbose" : "other";
                          },
                          metrics, log});
  executor->shard(1).PostFor({.work_class = 7}, [] { UseProcessorFor(absl::Milliseconds(100)); });
  ASSERT_TRUE(log.written.WaitForNotificationWithTimeout(absl::Minutes(2)));
  EXPECT_THAT(log.text,
              testing::ContainsRegex("shard 1 was held for [0-9]+ ms by work for verbose "));
  EXPECT_THAT(metrics.RenderText(), testing::ContainsRegex("\ntholos_shard_stalls_total [1-9]"));
}

}  // namespace
}  // namespace tholos::node
