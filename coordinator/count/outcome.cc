#include "coordinator/count/outcome.h"

#include <algorithm>

#include "base/errors.h"
#include "base/strings.h"
#include "coordinator/progress.h"
#include "coordinator/write_type.h"

namespace tholos::coordinator {

bool MayHaveCounted(const absl::Status& error) {
  const auto typed = base::GetRequestError(error);
  return typed.has_value() && (typed->kind == base::RequestErrorKind::kTimeout ||
                               typed->kind == base::RequestErrorKind::kFailure);
}

absl::Status UnknownCount(ConsistencyLevel level, uint32_t required, const absl::Status& why) {
  Progress progress({required});
  for (uint32_t i = 0; i < required; ++i) progress.Asked();
  if (!why.ok()) progress.Failed(why);
  return progress.Error(
      level, {.write = true, .write_type = std::string(WriteTypeName(WriteType::kCounter))});
}

absl::Status JoinCounts(ConsistencyLevel level, std::span<const absl::Status> parts) {
  const auto wrong =
      std::ranges::find_if(parts, [](const absl::Status& part) { return !part.ok(); });
  if (wrong == parts.end()) return absl::OkStatus();
  const auto refused = [](const absl::Status& part) { return !part.ok() && !MayHaveCounted(part); };
  if (MayHaveCounted(*wrong) || std::ranges::all_of(parts, refused)) return *wrong;
  return UnknownCount(level, 1, absl::OkStatus());
}

}  // namespace tholos::coordinator
