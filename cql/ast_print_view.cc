#include <array>

#include "absl/strings/str_join.h"
#include "base/strings.h"
#include "cql/ast.h"

namespace tholos::cql {

std::string ViewToCql(const ViewStatement& statement) {
  constexpr std::array kVerbs = {"CREATE", "ALTER", "DROP"};
  const CreateTableStatement& view = statement.view;
  const bool creates = statement.kind == ViewStatement::Kind::kCreate;
  const char* condition = creates ? "IF NOT EXISTS " : "IF EXISTS ";
  std::string text =
      base::StrCat(kVerbs[static_cast<size_t>(statement.kind)], " MATERIALIZED VIEW ",
                   statement.conditional ? condition : "", ToCql(view.table));
  if (creates) {
    const auto name = [](std::string* out, const Identifier& each) {
      *out += QuoteName(each.name);
    };
    const PrimaryKey& key = view.primary_key;
    base::StrAppend(&text, " AS ", ToCql(statement.select), " PRIMARY KEY ((",
                    absl::StrJoin(key.partition, ", ", name), key.clustering.empty() ? ")" : "), ",
                    absl::StrJoin(key.clustering, ", ", name), ")");
  }
  std::vector<std::string> options;
  if (view.compact_storage) options.emplace_back("COMPACT STORAGE");
  const auto ordering = [](std::string* out, const Ordering& each) {
    *out += QuoteName(each.column.name) +
            (each.near.has_value() ? " ANN OF " + ToCql(*each.near) : "") +
            (each.descending ? " DESC" : " ASC");
  };
  if (!view.clustering_order.empty())
    options.push_back("CLUSTERING ORDER BY (" +
                      absl::StrJoin(view.clustering_order, ", ", ordering) + ")");
  for (const Option& option : view.options)
    options.push_back(QuoteName(option.name) + " = " + ToCql(option.value));
  return options.empty() ? text : text + " WITH " + absl::StrJoin(options, " AND ");
}

}  // namespace tholos::cql
