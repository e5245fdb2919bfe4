// Keys from components that stay where they are. The results and the errors are those of key.h.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "data/schema/schema.h"

namespace tholos::data {

// Both replace `*key`.
absl::Status EncodePartitionKey(const TableSchema& table,
                                std::span<const std::string_view> components, std::string* key);
absl::Status EncodeClustering(const TableSchema& table,
                              std::span<const std::string_view> components, std::string* key);

// The first components of an encoded clustering key: `columns` of them, or all if it has fewer. The table has that many.
struct ClusteringPrefix {
  size_t bytes = 0;
  size_t columns = 0;
};
absl::StatusOr<ClusteringPrefix> PrefixOfClustering(const TableSchema& table, std::string_view key,
                                                    size_t columns);

}  // namespace tholos::data
