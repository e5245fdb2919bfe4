// A SELECT as the description of what to watch.
#include "base/errors.h"
#include "base/status_macros.h"
#include "cql/statements/select_plan.h"
#include "cql/watchable.h"

namespace tholos::cql {

absl::StatusOr<WatchedRows> SelectPlan::Watched(Request& request) const {
  const Restrictions& where = spec_.where;
  if (spec_.viewed)
    return base::InvalidRequest("a materialized view cannot be watched: watch " +
                                spec_.viewed->QualifiedName());
  if (spec_.distinct || spec_.reversed || spec_.nearest || spec_.grouping || spec_.limit ||
      spec_.per_partition_limit)
    return base::InvalidRequest("Watch does not support DISTINCT, ORDER BY, GROUP BY or LIMIT");
  if (where.has_filters() || where.restricts_clustering() || where.has_partition_in() ||
      (where.has_partition_keys() && where.has_token_bounds()))
    return base::InvalidRequest(
        "Watch supports only a WHERE that names one whole partition or a token() range");
  const std::vector<ColumnRef> columns = spec_.selection.PlainColumns();
  const auto name = [](const ColumnRef& each) { return each.column->name; };
  if (!std::ranges::equal(columns, result_columns(), {}, name, &ResultColumn::name))
    return base::InvalidRequest(
        "Watch selects * or plain columns, without functions, aliases or JSON");
  WatchedRows watched{.table = spec_.table};
  if (!spec_.all_columns)
    std::ranges::transform(columns, std::back_inserter(watched.columns), name);
  if (where.has_partition_keys()) {
    THOLOS_RETURN_IF_ERROR(where.PartitionKey(request, &watched.key.emplace()));
    return watched;
  }
  THOLOS_ASSIGN_OR_RETURN(const auto range, where.Tokens(request));
  if (!range.has_value()) return base::InvalidRequest("the token range to watch is empty");
  watched.range = *range;
  return watched;
}

}  // namespace tholos::cql
