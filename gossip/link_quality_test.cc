#include "gossip/link_quality.h"

#include <string>
#include <string_view>

#include "gtest/gtest.h"

namespace tholos::gossip {
namespace {

// One call a second over a link of 80 ms: '.' is on time, 'r' was retransmitted, and 'x' is lost.
bool IsBadLink(std::string_view calls) {
  LinkQuality link;
  base::MonotonicTime now;
  for (const char call : calls) {
    now = now + absl::Seconds(1);
    link.Add(now,
             call == 'x' ? absl::InfiniteDuration() : absl::Milliseconds(call == 'r' ? 285 : 80));
  }
  return link.Summarize(now).is_bad();
}

TEST(LinkQuality, ScatteredLossesMakeALinkBad) {
  EXPECT_TRUE(IsBadLink("..rx.xxr.rrx.x"));
  EXPECT_FALSE(IsBadLink(""));
  EXPECT_FALSE(IsBadLink("..r......r.....x......r....r......r.."));
}

TEST(LinkQuality, AnOutageOrAnEarlierMinuteDoesNot) {
  EXPECT_FALSE(IsBadLink("....xxxxxxxxxxxxxxxxxxxxr...."));
  EXPECT_FALSE(IsBadLink("..rx.xxr.rrx.x" + std::string(40, '.')));
}

}  // namespace
}  // namespace tholos::gossip
