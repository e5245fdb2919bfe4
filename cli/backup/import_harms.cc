#include "cli/backup/import_harms.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cli/view_reader.h"

namespace tholos::cli {
namespace {

struct TableWrites {
  bool exist = false;
  bool were_flushed = false;     // Only a flush or a compaction purges.
  int64_t unpurged_seconds = 0;  // No younger tombstone is gone.
  std::string doubt = {};        // why the cluster could not tell
};

TableWrites WritesOf(Connection& connection, const data::TableSchema& table) {
  const absl::StatusOr<ViewContents> view =
      ReadView(connection, "table_writes", "flushed, unpurged_seconds",
               absl::StrCat("keyspace_name = ", data::QuoteString(table.keyspace),
                            " AND table_name = ", data::QuoteString(table.name)));
  if (!view.ok()) return {true, true, 0, std::string(view.status().message())};
  if (!view->warnings.empty()) return {true, true, 0, view->warnings[0]};
  if (view->rows.empty()) return {};
  return {true, view->rows[0].at("flushed").boolean(),
          view->rows[0].at("unpurged_seconds").bigint()};
}

}  // namespace

absl::Status CheckHarms(Connection& connection, const data::TableSchema& table,
                        int64_t newest_seconds, int64_t now_seconds,
                        const AcceptedHarms& accepted) {
  const TableWrites writes = WritesOf(connection, table);
  if (!writes.exist) return absl::OkStatus();
  std::vector<std::string> harms;
  // A deletion that is missing from the files came after their newest write.
  const int64_t kept_seconds = writes.unpurged_seconds;
  if (!accepted.returning_rows && writes.were_flushed &&
      newest_seconds < now_seconds - kept_seconds)
    harms.push_back(absl::StrCat(
        "Its tombstones can be gone after ", kept_seconds,
        " seconds, and the files are older, so rows that were deleted or have expired since can "
        "return. Raise gc_grace_seconds and import a snapshot from after that, or accept "
        "that with --allow-returning-rows"));
  const auto has = [&table](data::TypeId id) {
    return std::ranges::any_of(table.columns, [id](const data::ColumnSchema& column) {
      return column.type.id() == id && (id != data::TypeId::kList || column.type.multi_cell());
    });
  };
  if (!accepted.lost_counts && has(data::TypeId::kCounter))
    harms.emplace_back(
        "A counter that was incremented here can ignore the imported count. Truncate the table "
        "first, or accept that with --allow-lost-counts");
  // Each cluster gives a list's elements ids of its own, so equal writes do not merge.
  if (!accepted.repeated_elements && has(data::TypeId::kList))
    harms.emplace_back(
        "Elements of a list that were written to both clusters would appear twice. If there are "
        "none, or to accept that, give --allow-repeated-elements");
  if (harms.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      writes.doubt.empty() ? "clients have written to it"
                           : absl::StrCat("clients may have written to it (", writes.doubt, ")"),
      ". ", absl::StrJoin(harms, ". ")));
}

}  // namespace tholos::cli
