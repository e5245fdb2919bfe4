// Keys from components that stay where they are. The results and the errors are those of key.h.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "data/schema/schema.h"

namespace tholos::data {

// Both replace `*key`.
absl::Status EncodePartitionKey(const TableSchema& table,
                                std::span<const std::string_view> components, std::string* key);
absl::Status EncodeClustering(const TableSchema& table,
                              std::span<const std::string_view> components, std::string* key);

}  // namespace tholos::data
