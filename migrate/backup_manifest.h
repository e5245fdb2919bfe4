// The manifests and schemas in backups of Medusa and ScyllaDB Manager. All errors are kDataLoss or kInvalidArgument.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "migrate/schema_script.h"

namespace tholos::migrate {

// Also after decompression.
inline constexpr uint64_t kBackupManifestBytesMax = 256 << 20;

struct ManifestTable {
  TableName name;
  std::string id;         // 32 digits
  std::string directory;  // relative to the node's SSTables, and never outside of them
  std::map<std::string, std::optional<uint64_t>> data_files = {};  // names, with sizes if known
};

struct BackupManifest {
  std::vector<ManifestTable> tables;
  bool is_differential = false;  // of Medusa: the files are shared with other backups
};

// `name` is that of the backup.
absl::StatusOr<BackupManifest> ParseMedusaManifest(std::string_view json, std::string_view name);
// Returns the nodes of one datacenter.
absl::StatusOr<std::set<std::string>> ParseMedusaTokenMap(std::string_view json);

absl::StatusOr<BackupManifest> ParseManagerManifest(std::string_view json);
// Returns the CQL statements of schema_with_internals.json.
absl::StatusOr<std::string> ParseManagerSchema(std::string_view json);

absl::StatusOr<std::string> GunzipManifest(std::string_view bytes);

}  // namespace tholos::migrate
