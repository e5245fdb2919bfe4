// The values of a statement in one text of bytes.
#pragma once

#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cql/query_processor.h"

namespace tholos::node {

// From the layout of ExecuteRequest.raw_values (proto/tholos/v1/tholos.proto). kInvalid names the
// value.
absl::StatusOr<std::vector<cql::BoundValue>> FromRawValues(std::string_view raw);

// No bytes: no id. kInvalid: they are no UUID.
absl::StatusOr<std::optional<base::Uuid>> ToRequestId(std::string_view bytes);

}  // namespace tholos::node
