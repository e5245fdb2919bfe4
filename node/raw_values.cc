#include "node/raw_values.h"

#include <algorithm>

#include "base/coding.h"
#include "base/errors.h"
#include "base/strings.h"

namespace tholos::node {

absl::StatusOr<std::vector<cql::BoundValue>> FromRawValues(std::string_view raw) {
  constexpr int32_t kNull = -1;
  constexpr int32_t kUnset = -2;
  std::vector<cql::BoundValue> bound;
  // Each value takes at least 4 bytes, and most statements have few.
  bound.reserve(std::min<size_t>(raw.size() / 4, 8));
  base::Reader in(raw);
  while (in.ok() && in.remaining() > 0) {
    cql::BoundValue& value = bound.emplace_back();
    const std::string_view prefix = in.Raw(4);
    if (!in.ok()) break;
    const auto length = static_cast<int32_t>(base::LoadBigEndian32(prefix.data()));
    if (length >= 0) {
      value.value = std::string(in.Raw(static_cast<size_t>(length)));
    } else if (length == kUnset) {
      value.unset = true;
    } else if (length != kNull) {
      in.Fail();
    }
  }
  if (in.ok()) return bound;
  return base::InvalidRequest(base::StrCat("raw_values: value ", bound.size(), " is malformed"));
}

absl::StatusOr<std::optional<base::Uuid>> ToRequestId(std::string_view bytes) {
  if (bytes.empty()) return std::optional<base::Uuid>();
  const auto id = base::Uuid::FromBytes(bytes);
  if (id.ok()) return std::optional(*id);
  return base::InvalidRequest(
      base::StrCat("request_id has ", bytes.size(), " bytes, a UUID has 16"));
}

}  // namespace tholos::node
