// The value of a partition's header entry (format.h), with its static row still encoded.
#pragma once

#include <string_view>

#include "absl/status/statusor.h"
#include "data/partition.h"

namespace tholos::sstable {

struct HeaderValue {
  data::Deletion deletion;
  std::string_view static_body;  // It is unchecked, and empty if there is no static row.
};
// kDataLoss if malformed.
absl::StatusOr<HeaderValue> SplitHeader(std::string_view value);

}  // namespace tholos::sstable
