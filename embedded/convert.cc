#include "embedded/convert.h"

#include <utility>

#include "base/status_macros.h"
#include "node/raw_values.h"

namespace tholos::embedded {
namespace {

client::Columns ToColumns(const std::vector<cql::ResultColumn>& columns) {
  auto out = std::make_shared<std::vector<client::Column>>();
  out->reserve(columns.size());
  for (const cql::ResultColumn& column : columns) {
    out->push_back({column.keyspace, column.table, column.name, column.type});
  }
  return out;
}

}  // namespace

std::shared_ptr<const client::Prepared> ToPrepared(const cql::PreparedStatementInfo& info) {
  auto prepared = std::make_shared<client::Prepared>();
  prepared->id = info.id;
  for (const cql::ResultColumn& parameter : info.parameters) {
    prepared->markers.push_back({parameter.name, parameter.type});
  }
  return prepared;
}

absl::StatusOr<std::vector<cql::BoundValue>> ToBoundValues(const client::Prepared& prepared,
                                                           const client::Statement& statement) {
  THOLOS_ASSIGN_OR_RETURN(const client::BoundStatement bound,
                          client::BindValues(prepared, statement));
  return node::FromRawValues(bound.raw_values);
}

client::Result ToResult(cql::QueryResult result) {
  client::Result out;
  if (auto* rows = std::get_if<cql::RowsResult>(&result.result)) {
    out = client::Result(ToColumns(*rows->columns), std::move(rows->rows), rows->row_count);
    out.paging_state = std::move(rows->paging_state);
  } else if (auto* keyspace = std::get_if<cql::SetKeyspaceResult>(&result.result)) {
    out.set_keyspace = std::move(keyspace->keyspace);
  } else if (auto* change = std::get_if<cql::SchemaChangeResult>(&result.result)) {
    out.schema_change = {std::move(change->change), std::move(change->target),
                         std::move(change->keyspace), std::move(change->name)};
  }
  out.warnings = std::move(result.warnings);
  out.tracing_id = result.tracing_id;
  return out;
}

client::ChangeBatch ToChangeBatch(watch::Batch batch) {
  const client::Columns columns = ToColumns(batch.columns->all);
  client::ChangeBatch out{{},
                          std::move(batch.cursor),
                          batch.caught_up,
                          batch.columns->partition_key_size,
                          batch.columns->clustering_key_size,
                          batch.columns->static_columns};
  for (const watch::Change& change : batch.changes) {
    out.changes.push_back({static_cast<client::Change::Kind>(change.kind),
                           change.id,
                           change.row == nullptr ? client::Result(columns, "", 0)
                                                 : client::Result(columns, *change.row, 1),
                           change.timestamp,
                           change.first_expiry,
                           change.row_expiry,
                           {change.start.values, change.start.inclusive},
                           {change.end.values, change.end.inclusive}});
  }
  return out;
}

}  // namespace tholos::embedded
