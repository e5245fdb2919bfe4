#include "rpc/transport.h"

#include "absl/strings/cord.h"

namespace tholos::rpc {
namespace {

constexpr char kBrokenOffUrl[] = "tholos/broken_off";

}  // namespace

std::string_view ClassName(VerbClass stream_class) {
  switch (stream_class) {
    case VerbClass::kUrgent:
      return "urgent";
    case VerbClass::kBulk:
      return "bulk";
    case VerbClass::kHints:
      return "hints";
    case VerbClass::kRepair:
      return "repair";
    case VerbClass::kStreaming:
      return "streaming";
  }
  return "unknown";
}

absl::Status BrokenOff(absl::Status why) {
  why.SetPayload(kBrokenOffUrl, absl::Cord());
  return why;
}

bool IsBrokenOff(const absl::Status& answer) {
  return absl::IsUnavailable(answer) && answer.GetPayload(kBrokenOffUrl).has_value();
}

}  // namespace tholos::rpc
