#include "watch/backlog.h"

#include "gmock/gmock.h"

namespace tholos::watch {
namespace {

struct WatchBacklog : testing::Test {
  void Report(const ring::NodeId& node, uint64_t offset, std::string_view body) {
    storage::ChangeEntry entry;
    entry.body = body;
    backlog.Add(node, {1, offset}, entry, /*predates_ring=*/false, {});
  }
  void DeliverFirst() { backlog.Remove(backlog.writes().begin()->first, /*remember=*/true); }

  ring::NodeId a = ring::NodeId::FromBytes(std::string(16, 'a')).value();
  ring::NodeId b = ring::NodeId::FromBytes(std::string(16, 'b')).value();
  Backlog backlog;
};

TEST_F(WatchBacklog, MergesReportsAndKeepsEachLogsFirstPosition) {
  Report(a, 10, "x");
  Report(a, 20, "y");
  Report(b, 30, "y");
  Report(b, 40, "x");
  EXPECT_EQ(backlog.writes().size(), 2U);
  DeliverFirst();
  EXPECT_EQ(backlog.FirstOf(a), (storage::ChangePosition{1, 20}));
  EXPECT_EQ(backlog.FirstOf(b), (storage::ChangePosition{1, 30}));
}

TEST_F(WatchBacklog, DropsALateReportButNotARepeatedWrite) {
  Report(a, 10, "x");
  DeliverFirst();
  Report(b, 10, "x");
  EXPECT_TRUE(backlog.empty());
  Report(b, 20, "x");
  EXPECT_FALSE(backlog.empty());
}

TEST_F(WatchBacklog, IsFullForOneLogAtATime) {
  Report(a, 10, std::string(1 << 20, 'x'));
  Report(b, 10, "y");
  EXPECT_TRUE(backlog.IsFull(a));
  EXPECT_FALSE(backlog.IsFull(b));
  DeliverFirst();
  EXPECT_FALSE(backlog.IsFull(a));
}

TEST_F(WatchBacklog, ForgetsIdsBeyondItsBytes) {
  backlog.set_bytes_max(4 << 10);
  for (uint64_t offset = 0; offset < 10'000; ++offset) {
    Report(a, offset, std::to_string(offset));
    DeliverFirst();
    backlog.ForgetOldIds({});
  }
  EXPECT_LE(backlog.bytes(), 16U << 10);
  Report(b, 1, "9999");
  EXPECT_TRUE(backlog.empty());
}

}  // namespace
}  // namespace tholos::watch
