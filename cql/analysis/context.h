// What the analysis of one statement knows and collects.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "base/errors.h"
#include "base/strings.h"
#include "cql/analysis/key_product.h"
#include "cql/ast.h"
#include "cql/limits.h"
#include "cql/query_processor.h"
#include "ring/cluster_state.h"

namespace tholos::cql {

class RowReferences;

struct AnalysisContext {
  ring::ClusterState::Ptr state;
  std::string keyspace;  // of names without one; may be empty
  QueryLimits limits;
  uint64_t statement_hash = 0;  // of keyspace and text: binds a paging state to its statement
  std::vector<std::optional<ResultColumn>>
      parameters;  // by marker; set where its type becomes known
  RowReferences* references =
      nullptr;                  // Only where a transaction may use the rows that it has read.
  bool in_range_bound = false;  // The term stands after <, <=, > or >= in WHERE.
  std::vector<std::variant<absl::Duration, size_t>> timeouts;  // for Plan::timeouts
  std::vector<KeyProduct> key_products;                        // for Plan::key_products
  bool transactions_return_applied = true;
  // What each marker is bound to, by its own name instead of the marker's.
  std::vector<ResultColumn> receivers;

  // An estimate of the plan's memory. cql/statement_memory_test.cc compares it with what each form of statement allocates.
  size_t plan_bytes = 0;
  // An analysis stops beyond this, and its caller starts again with more memory.
  size_t plan_bytes_max = SIZE_MAX;
  absl::Status CheckPlanBytes() const {
    return plan_bytes <= plan_bytes_max ? absl::OkStatus()
                                        : absl::ResourceExhaustedError("the plan is too large");
  }
  size_t request_memory_max = kRequestMemoryMax;
  void CountText(size_t bytes, size_t tokens) { plan_bytes += 1024 + (3 * bytes) + (128 * tokens); }
  // The columns are those that the statement keeps something of. Its text need not name them.
  void CountSelect(size_t columns) { plan_bytes += 2048 + (768 * columns); }
  void CountWrite(size_t columns) { plan_bytes += 2048 + (320 * columns); }
};

// kInvalid "line 1:8 <message>".
template <typename... Pieces>
absl::Status ErrorAt(Position position, const Pieces&... pieces) {
  return base::InvalidRequest(base::StrCat(ToString(position), " ", pieces...));
}
// "line 1:1 TRUNCATE is not supported yet".
absl::Status NotSupportedAt(Position position, std::string_view feature);

// Where a name stands without a keyspace, and the session has none.
absl::Status NoKeyspaceAt(Position position);
// kUnauthorized: the keyspace's definitions are the nodes' own (system_tables.h).
absl::Status NotModifiableAt(Position position, std::string_view keyspace);

using TablePtr = std::shared_ptr<const data::TableSchema>;

// The keyspace that every table of a SELECT, INSERT, UPDATE, DELETE or BATCH is named with. Nothing:
// the session's counts.
std::optional<std::string> OwnKeyspace(const Statement& statement);

// The keyspace of an unqualified name is the session's.
absl::StatusOr<std::string> ResolveKeyspace(const QualifiedName& name,
                                            const AnalysisContext& context);
// A table of the schema or a virtual one of system_tables.h. The error names table and place.
absl::StatusOr<TablePtr> ResolveTable(const QualifiedName& name, const AnalysisContext& context);
// The same, and not a virtual one.
absl::StatusOr<TablePtr> ResolveWritableTable(const QualifiedName& name,
                                              const AnalysisContext& context);
// kInvalid if the name is that of a materialized view.
absl::Status CheckNotView(const data::Schema& schema, std::string_view keyspace,
                          const QualifiedName& name);
// "line 1:12 Undefined column name foo in table ks.t".
absl::StatusOr<const data::ColumnSchema*> ResolveColumn(const data::TableSchema& table,
                                                        const Identifier& name);

// The type that a statement names; user types of no keyspace are looked up in `keyspace`. The error
// names the place.
absl::StatusOr<data::DataType> ResolveType(const TypeName& type, std::string_view keyspace,
                                           const AnalysisContext& context);
// Whether it is 'ReversedType(..)': the order of a clustering column by the class of its type.
bool IsReversed(const TypeName& type);

}  // namespace tholos::cql
