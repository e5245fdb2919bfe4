#include "node/log_throttle.h"

#include "base/strings.h"
#include "gtest/gtest.h"

namespace tholos::node {
namespace {

TEST(LogThrottle, SimilarLinesHaveABurstAndThenAreCounted) {
  LogThrottle throttle;
  const base::MonotonicTime start;
  int written = 0;
  for (int i = 0; i < 1000; ++i)
    written += throttle.Admit(base::StrCat("write 0a", i, ".log: disk full"), start) ? 1 : 0;
  EXPECT_EQ(written, LogThrottle::kBurst);
  EXPECT_EQ(throttle.Admit("another line", start), 0);
  const base::MonotonicTime later = start + LogThrottle::kInterval;
  EXPECT_EQ(throttle.Admit("write ff.log: disk full", later), 1000 - LogThrottle::kBurst);
  EXPECT_EQ(throttle.Admit("write 1.log: disk full", later), std::nullopt);
}

}  // namespace
}  // namespace tholos::node
