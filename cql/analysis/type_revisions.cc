#include "cql/analysis/type_revisions.h"

#include <map>
#include <set>
#include <utility>

#include "base/coding.h"
#include "cql/lexer.h"
#include "data/schema/type_history.h"
#include "data/schema/views.h"

namespace tholos::cql {
namespace {

bool IsWholeColumn(const data::Schema& schema, const ResultColumn& receiver) {
  const data::ViewPtr view = schema.FindView(receiver.keyspace, receiver.table);
  const TablePtr table =
      view != nullptr ? view->shown : schema.FindTable(receiver.keyspace, receiver.table);
  return table != nullptr && table->Find(receiver.name) != nullptr;
}

// "[ttl]", "[limit]" and their like.
bool HasFixedType(const ResultColumn& receiver) {
  return receiver.name.starts_with('[') || receiver.name == "partition key token";
}

using ColumnsByTable = std::map<data::TypeHistory::TableName, std::set<std::string>>;

void AddAllNamedColumns(std::string_view text, const AnalysisContext& context,
                        ColumnsByTable* columns) {
  std::set<std::string> names = {context.keyspace};
  Lexer lexer(text);
  for (Token token = lexer.Next(); token.kind != TokenKind::kEnd; token = lexer.Next())
    if (IsName(token)) names.insert(NameOf(token));
  for (const std::string& keyspace : names) {
    if (context.state->schema().FindKeyspace(keyspace) == nullptr) continue;
    for (const std::string& table : names) {
      if (context.state->transition().type_history->Has({keyspace, table}))
        (*columns)[{keyspace, table}].insert(names.begin(), names.end());
    }
  }
}

}  // namespace

std::string TypeRevisionsOf(std::string_view text, const AnalysisContext& context) {
  const auto& history = context.state->transition().type_history;
  if (history == nullptr) return "";
  ColumnsByTable bound;
  bool has_derived_type = false;
  for (const ResultColumn& receiver : context.receivers) {
    if (IsWholeColumn(context.state->schema(), receiver)) {
      bound[{receiver.keyspace, receiver.table}].insert(receiver.name);
    } else {
      has_derived_type |= !HasFixedType(receiver);
    }
  }
  // The type of an element, a tuple, an argument or a transaction's condition can come from any column of the statement.
  if (has_derived_type) AddAllNamedColumns(text, context, &bound);
  std::string revisions;
  for (const auto& [table, columns] : bound) {
    for (const std::string& column : columns) {
      const size_t revision = history->RevisionOf(table, column);
      if (revision == 0) continue;
      for (const std::string& name : {table.first, table.second, column})
        base::PutBytes(&revisions, name);
      base::PutVarint(&revisions, revision);
    }
  }
  return revisions;
}

}  // namespace tholos::cql
