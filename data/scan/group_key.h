// The key of a group in GROUP BY on arbitrary columns. Keys compare by memcmp as their values do, one
// column after the other, and null comes first. No key is empty.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "data/types/data_type.h"

namespace tholos::data {

void AppendGroupKeyPart(const DataType& type, std::optional<std::string_view> value,
                        std::string* key);
// Takes one value from the front of `*key`. kDataLoss if it is malformed.
absl::StatusOr<Value> TakeGroupKeyPart(const DataType& type, std::string_view* key);

}  // namespace tholos::data
