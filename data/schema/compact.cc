#include "data/schema/compact.h"

#include <algorithm>

#include "base/errors.h"
#include "base/strings.h"
#include "data/schema/cdc.h"
#include "data/schema/constraints.h"
#include "data/schema/indexes.h"
#include "data/schema/purge_option.h"
#include "data/schema/rate_limit.h"
#include "data/schema/tombstone_gc.h"
#include "data/schema/transactional.h"
#include "data/schema/views.h"

namespace tholos::data {
namespace {

constexpr char kExtension[] = "tholos.compact_storage";

}  // namespace

bool IsCompact(const TableSchema& table) {
  return !table.options.extensions.empty() && table.options.extensions.contains(kExtension);
}

void SetCompact(bool compact, TableSchema* table) {
  if (compact) {
    table->options.extensions[kExtension] = "0x01";
  } else {
    table->options.extensions.erase(kExtension);
  }
}

bool RowsAreTheirValues(const TableSchema& table) {
  return IsCompact(table) && !std::ranges::all_of(table.columns, &ColumnSchema::is_key);
}

absl::Status CheckCompact(const TableSchema& table) {
  if (!IsCompact(table)) return absl::OkStatus();
  std::string others;
  size_t count = 0;
  for (const ColumnSchema& column : table.columns) {
    if (column.is_key()) continue;
    base::StrAppend(&others, count++ == 0 ? "" : ", ", column.name);
    if (column.type.multi_cell()) {
      return base::InvalidRequest(
          "Non-frozen collections and UDTs are not supported with COMPACT STORAGE");
    }
    if (column.kind == ColumnKind::kStatic) {
      return base::InvalidRequest("Static columns are not supported in COMPACT STORAGE tables");
    }
  }
  const bool clustered = table.clustering_size() != 0;
  if (count == 0 && !clustered) {
    return base::InvalidRequest("No definition found that is not part of the PRIMARY KEY");
  }
  if (count > 1 && clustered) {
    return base::InvalidRequest(
        base::StrCat("COMPACT STORAGE with composite PRIMARY KEY allows no more than one column "
                     "not part of the PRIMARY KEY (got: ",
                     others, ")"));
  }
  return absl::OkStatus();
}

OptionMap ExtensionsOfUsers(const TableSchema& table) {
  OptionMap extensions = table.options.extensions;
  extensions.erase(kExtension);
  extensions.erase("tombstone_gc");
  extensions.erase(kPurgedBeforeExtension);
  extensions.erase(kCdcExtension);
  extensions.erase(kConstraintsExtension);
  extensions.erase(kPurgeOption);
  extensions.erase(kRateLimitOption);
  extensions.erase(kTransactionalMode);
  extensions.erase(kUnorderedExtension);
  std::erase_if(extensions, [](const auto& one) {
    return IsIndexExtension(one.first) || IsViewExtension(one.first);
  });
  return extensions;
}

}  // namespace tholos::data
