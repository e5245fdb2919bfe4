#include "cql/analysis/context.h"

#include <type_traits>
#include <utility>
#include <variant>
#include "coordinator/system_schema.h"

#include "cql/system_tables.h"
#include "cql/text.h"
#include "data/schema/staging.h"
#include "data/schema/views.h"

namespace tholos::cql {

absl::Status NotSupportedAt(Position position, std::string_view feature) {
  return ErrorAt(position, feature, " is not supported yet");
}

absl::Status NoKeyspaceAt(Position position) {
  return ErrorAt(position,
                 "No keyspace has been specified. USE a keyspace, or explicitly specify "
                 "keyspace.tablename");
}

absl::Status NotModifiableAt(Position position, std::string_view keyspace) {
  return base::MakeRequestError(
      {.kind = base::RequestErrorKind::kUnauthorized},
      base::StrCat(ToString(position), " keyspace ", keyspace, " is not user-modifiable"));
}

namespace {

struct KeyspaceOf {
  template <typename T>
  std::string operator()(const T& statement) const {
    constexpr bool kOfData =
        std::is_same_v<T, SelectStatement> || std::is_same_v<T, InsertStatement> ||
        std::is_same_v<T, UpdateStatement> || std::is_same_v<T, DeleteStatement>;
    if constexpr (kOfData) return statement.table.keyspace;
    return "";
  }
  std::string operator()(const BatchStatement& batch) const {
    std::string common;
    for (const BatchStatement::Modification& each : batch.modifications) {
      std::string keyspace = std::visit(*this, each);
      if (keyspace.empty() || (!common.empty() && keyspace != common)) return "";
      common = std::move(keyspace);
    }
    return common;
  }
};

}  // namespace

std::optional<std::string> OwnKeyspace(const Statement& statement) {
  std::string keyspace = std::visit(KeyspaceOf(), statement);
  return keyspace.empty() ? std::nullopt : std::optional<std::string>(std::move(keyspace));
}

absl::StatusOr<std::string> ResolveKeyspace(const QualifiedName& name,
                                            const AnalysisContext& context) {
  if (!name.keyspace.empty()) return name.keyspace;
  if (!context.keyspace.empty()) return context.keyspace;
  return NoKeyspaceAt(name.position);
}

absl::Status CheckNotView(const data::Schema& schema, std::string_view keyspace,
                          const QualifiedName& name) {
  const data::ViewPtr view = schema.FindView(keyspace, name.name);
  if (view == nullptr) return absl::OkStatus();
  return ErrorAt(
      name.position, view->shown->QualifiedName(), " is a materialized view of ", view->table->name,
      ". It takes only SELECT outside transactions, and ALTER or DROP MATERIALIZED VIEW");
}

absl::StatusOr<TablePtr> ResolveTable(const QualifiedName& name, const AnalysisContext& context) {
  absl::StatusOr<std::string> keyspace = ResolveKeyspace(name, context);
  if (!keyspace.ok()) return keyspace.status();
  if (*keyspace == coordinator::kLocalKeyspace) {
    return ErrorAt(name.position, "keyspace ", *keyspace,
                   " is what each node keeps for its own work: it can be described, but neither "
                   "read nor written");
  }
  // A restore reads the roles that it has staged. The keyspace's permissions protect them.
  const bool staged_roles = *keyspace == "system_auth" && data::IsStagingName(name.name);
  if (TablePtr table = context.state->schema().FindTable(*keyspace, name.name);
      table != nullptr && (staged_roles || !coordinator::IsHiddenTable(name.name))) {
    return table;
  }
  if (TablePtr table = FindSystemTable(*keyspace, name.name)) return table;
  if (absl::Status status = CheckNotView(context.state->schema(), *keyspace, name); !status.ok())
    return status;
  if (!KeyspaceExists(context.state->schema(), *keyspace)) {
    return ErrorAt(name.position, "keyspace ", QuoteName(*keyspace), " does not exist");
  }
  // Programs look for one of both: Cassandra calls it so until 4, and from 5 on.
  return ErrorAt(name.position, "unconfigured table ", name.name, ": table ", name.name,
                 " does not exist in keyspace ", *keyspace);
}

absl::StatusOr<TablePtr> ResolveWritableTable(const QualifiedName& name,
                                              const AnalysisContext& context) {
  absl::StatusOr<TablePtr> table = ResolveTable(name, context);
  if (table.ok() && IsSystemTable(**table)) {
    return ErrorAt(name.position, "table ", (*table)->QualifiedName(), " is read-only");
  }
  return table;
}

absl::StatusOr<const data::ColumnSchema*> ResolveColumn(const data::TableSchema& table,
                                                        const Identifier& name) {
  const data::ColumnSchema* column = table.Find(name.name);
  if (column != nullptr) return column;
  return ErrorAt(name.position, "Undefined column name ", Abbreviate(name.name), " in table ",
                 table.QualifiedName());
}

}  // namespace tholos::cql
