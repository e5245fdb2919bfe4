#include "cql/statements/later_values.h"

#include <algorithm>

#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "data/pages.h"

namespace tholos::cql {
namespace {

base::Task<absl::StatusOr<bool>> HasLaterValue(const DropAsOf& drop, const data::TableSchema& table,
                                               coordinator::ConsistencyLevel level,
                                               Request& request) {
  std::vector<data::ColumnId> ids;
  for (const std::string& name : drop.columns)
    if (const data::ColumnSchema* column = table.Find(name); column != nullptr && !column->is_key())
      ids.push_back(column->id);
  if (ids.empty()) co_return false;
  const auto is_later = [&](const data::Row& row) {
    return std::ranges::any_of(row.cells, [&](const data::Cell& cell) {
      return cell.timestamp > drop.timestamp && cell.LiveAt(request.wall_seconds()) &&
             std::ranges::count(ids, cell.column) > 0;
    });
  };
  data::ReadCommand command{.table = table.id};
  command.now_seconds = request.wall_seconds();
  coordinator::RequestOptions options = request.routing;
  options.consistency = level;
  for (data::Pages pages(request.services->coordinator, std::move(command), options);
       pages.more();) {
    if (request.services->clock.Now() >= options.deadline)
      co_return absl::DeadlineExceededError("the table is too large");
    THOLOS_CO_ASSIGN_OR_RETURN(const coordinator::ReadPage page, co_await pages.Next());
    for (const data::Partition& partition : page.partitions)
      if (std::ranges::any_of(partition.rows, is_later) ||
          (partition.static_row && is_later(*partition.static_row)))
        co_return true;
  }
  co_return false;
}

}  // namespace

base::Task<absl::Status> RefuseLaterValues(DropAsOf drop, Request& request) {
  using enum coordinator::ConsistencyLevel;
  const auto table = request.state->schema().FindTable(drop.keyspace, drop.table);
  if (table == nullptr) co_return absl::OkStatus();
  absl::StatusOr<bool> found;
  // A schema script must also load where a keyspace has more replicas than the cluster has nodes.
  for (const coordinator::ConsistencyLevel level : {kAll, kQuorum, kOne}) {
    found = co_await HasLaterValue(drop, *table, level, request);
    if (absl::IsUnavailable(found.status())) continue;
    if (found.value_or(true)) break;
    if (level != kAll)
      request.result.warnings.push_back(base::StrCat(
          "Not all replicas are available. A read at ", coordinator::ConsistencyName(level),
          " found no value after the timestamp; any on other replicas are dropped too."));
    co_return absl::OkStatus();
  }
  co_return base::InvalidRequest(base::StrCat(
      "DROP cannot keep the values that were written after the timestamp, and ",
      found.ok() ? table->QualifiedName() + " has such values"
                 : base::StrCat("the search for them failed: ", found.status().message()),
      ". To drop all values, leave out USING TIMESTAMP"));
}

}  // namespace tholos::cql
