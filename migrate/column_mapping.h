// Matches the columns of an SSTable with those of the table that it is imported into: key columns by
// position, the others by name.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "data/partition.h"
#include "migrate/entry_decoder.h"

namespace tholos::migrate {

// When columns were last dropped. Cells up to that timestamp are left out.
using DropTimes = std::map<std::string, data::Timestamp>;

// What schema.cql has of a column whose cells are left out although the source did not drop them.
enum class LocalDrop : uint8_t { kUnknownInSource, kLiveInSource };

struct ImportTarget {
  data::TableSchema table;
  DropTimes dropped;
  std::map<std::string, LocalDrop> local_drops;  // some of the columns in `dropped`
  bool is_new = false;                           // The import has just created it.
};

struct MappedColumn {
  const data::ColumnSchema* target = nullptr;  // null if no column takes its cells
  data::Timestamp dropped_at = data::kNoTimestamp;
  // If it is not OK, a cell that is newer than `dropped_at` fails with it.
  absl::Status mismatch = absl::OkStatus();
};

struct ColumnMapping {
  std::vector<MappedColumn> columns;  // one for each of Header::columns
  // A compact table without clustering columns stores its one row as the static row.
  bool static_is_row = false;
  std::optional<UserTypes> user_types;  // as the table has them, if it has any of the file's
};

// The result points into `target`. kFailedPrecondition names the column that does not fit.
absl::StatusOr<ColumnMapping> MapColumns(const Header& header, const ImportTarget& target);

}  // namespace tholos::migrate
