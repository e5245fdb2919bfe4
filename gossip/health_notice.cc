#include "gossip/health_notice.h"

#include <charconv>

#include "base/strings.h"

namespace tholos::gossip {

std::string HealthNotice::Describe() const {
  const std::string_view consequence = withdrawn ? ", so it has withdrawn" : "";
  if (disk == DiskState::kFailed) return base::StrCat("its disk has failed", consequence);
  if (disk == DiskState::kHanging) return base::StrCat("its disk hangs", consequence);
  if (withdrawn) return "its disk works again, and it returns if that lasts";
  return disk == DiskState::kSlow ? "its disk is slow, so requests prefer other replicas" : "";
}

std::string HealthNotice::Encode() const {
  return base::StrCat(static_cast<int>(disk), withdrawn ? " 1 " : " 0 ",
                      absl::ToInt64Microseconds(sync_time));
}

HealthNotice HealthNotice::Of(const EndpointState* state) {
  const std::string_view text = state == nullptr ? "" : state->Get(StateKey::kHealth);
  int64_t micros = 0;
  if (text.size() < 5 || text[0] < '0' || text[0] > '3' ||
      std::from_chars(text.begin() + 4, text.end(), micros).ec != std::errc())
    return {};
  return {static_cast<DiskState>(text[0] - '0'), text[2] == '1', absl::Microseconds(micros)};
}

}  // namespace tholos::gossip
