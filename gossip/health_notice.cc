#include "gossip/health_notice.h"

#include <charconv>

#include "base/strings.h"

namespace tholos::gossip {

std::string HealthNotice::DescribeStorage() const {
  const std::string_view consequence = withdrawn ? ", so it has withdrawn" : "";
  if (troubles.rejects_writes) return base::StrCat("it rejects writes", consequence);
  if (disk == DiskState::kFailed) return base::StrCat("its disk has failed", consequence);
  if (troubles.writes_stall) return base::StrCat("its writes do not end", consequence);
  if (disk == DiskState::kHanging) return base::StrCat("its disk hangs", consequence);
  if (withdrawn) return "its disk works again, and it returns if that lasts";
  if (troubles.flushes_fail) return "its flushes fail";
  return disk == DiskState::kSlow ? "its disk is slow, so requests prefer other replicas" : "";
}

std::string HealthNotice::Describe() const {
  std::string text = DescribeStorage();
  if (troubles.refuses_connections)
    base::StrAppend(&text, text.empty() ? "" : "; ", "it refuses new connections");
  return text;
}

std::string HealthNotice::Encode() const {
  const int bits = (troubles.rejects_writes ? 1 : 0) | (troubles.writes_stall ? 2 : 0) |
                   (troubles.flushes_fail ? 4 : 0) | (troubles.refuses_connections ? 8 : 0);
  return base::StrCat(static_cast<int>(disk), withdrawn ? " 1 " : " 0 ",
                      absl::ToInt64Microseconds(sync_time), " ", bits);
}

HealthNotice HealthNotice::Of(const EndpointState* state) {
  const std::string_view text = state == nullptr ? "" : state->Get(StateKey::kHealth);
  if (text.size() < 5 || text[0] < '0' || text[0] > '3') return {};
  int64_t micros = 0;
  const auto [rest, error] = std::from_chars(text.begin() + 4, text.end(), micros);
  if (error != std::errc()) return {};
  unsigned bits = 0;  // Release 0.6 sends none.
  if (rest != text.end()) std::from_chars(rest + 1, text.end(), bits);
  return {static_cast<DiskState>(text[0] - '0'),
          text[2] == '1',
          absl::Microseconds(micros),
          {(bits & 1U) != 0, (bits & 2U) != 0, (bits & 4U) != 0, (bits & 8U) != 0}};
}

}  // namespace tholos::gossip
