#include "cql/transaction/first_transaction.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "coordinator/transaction/record.h"
#include "cql/statements/write_plan.h"
#include "data/schema/transactional.h"
#include "ring/quorums.h"

namespace tholos::cql {
namespace {

// The table may have been truncated since, which changes its id.
absl::StatusOr<data::Schema> WithOrderedTables(const std::vector<data::TableSchema>& tables,
                                               data::Schema schema, int64_t now_micros) {
  for (const data::TableSchema& written : tables) {
    const TablePtr table = schema.FindTable(written.keyspace, written.name);
    if (table == nullptr || table->declared_id() != written.declared_id() ||
        data::HasTransactionalMode(*table))
      continue;
    data::TableSchema ordered = *table;
    data::SetTransactionalMode("mixed_reads", &ordered);
    THOLOS_ASSIGN_OR_RETURN(schema, schema.WithAlteredTable(std::move(ordered), now_micros));
  }
  return schema;
}

bool LacksMode(const TransactionProgram::Write& write) {
  return !data::HasTransactionalMode(write.plan->write_plan()->table());
}

}  // namespace

bool NeedsTransactionalMode(const TransactionProgram& program) {
  return std::ranges::any_of(program.writes, LacksMode);
}

base::Task<absl::Status> SetTransactionalModes(const TransactionProgram& program,
                                               Request& request) {
  if (request.services->faults.Has("first_transaction_orders_nothing")) co_return absl::OkStatus();
  const coordinator::ConsistencyLevel serial = coordinator::IsSerial(request.routing.consistency)
                                                   ? request.routing.consistency
                                                   : request.serial_consistency;
  std::vector<data::TableSchema> tables;
  for (const TransactionProgram::Write& write : program.writes) {
    if (!LacksMode(write)) continue;
    const data::TableSchema& table = tables.emplace_back(write.plan->write_plan()->table());
    if (serial == coordinator::ConsistencyLevel::kLocalSerial &&
        !ring::IsInOneDatacenter(*request.state, table.id))
      co_return base::InvalidRequest(base::StrCat(
          table.QualifiedName(),
          " may have replicas in several datacenters, so a transaction needs SERIAL, not "
          "LOCAL_SERIAL. With transactional_mode = 'off' it may use either, and can erase other "
          "writes"));
  }
  std::set<std::string> distinct;
  for (const data::TableSchema& table : tables) distinct.insert(table.QualifiedName());
  const std::string names = absl::StrJoin(distinct, ", ");
  const auto applied = co_await request.services->schema.Apply(
      std::bind_front(WithOrderedTables, std::move(tables)), request.routing.deadline);
  if (applied.ok()) {
    request.result.warnings.push_back("Transactions now protect " + names +
                                      " with transactional_mode = 'mixed_reads': plain writes run "
                                      "as transactions, and take no USING TIMESTAMP");
    co_return absl::OkStatus();
  }
  co_return base::Overloaded(
      base::StrCat("the transaction was not applied: as the first that writes ", names,
                   ", it must set the table's transactional_mode: ", applied.status().message()));
}

}  // namespace tholos::cql
