#include "cluster/truncation.h"

#include "base/errors.h"
#include "gmock/gmock.h"

namespace tholos::cluster {
namespace {

TEST(TruncationTest, IsRefusedUntilEveryMemberCanReadTheEntry) {
  Metadata now;
  for (const uint8_t n : {1, 2}) {
    Member member;
    member.node.id.bytes[15] = n;
    member.node.internode = {"host" + std::to_string(n), 7000};
    now.members[member.node.id] = member;
  }
  EXPECT_TRUE(CheckTruncation(now, {"ks"}, {}).ok());
  now.members.rbegin()->second.format_level = kMovesLevel;
  EXPECT_TRUE(CheckTruncation(now, {}, {}).ok());
  const absl::Status refused = CheckTruncation(now, {"ks"}, {});
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(base::GetRequestError(refused)->kind, base::RequestErrorKind::kTruncate);
  EXPECT_THAT(std::string(refused.message()),
              testing::HasSubstr("host2:7000 runs an earlier release"));
}

}  // namespace
}  // namespace tholos::cluster
