// What a SELECT reports beside its rows.
#include "base/strings.h"
#include "coordinator/trace.h"
#include "cql/statements/select_plan.h"
#include "cql/text.h"

namespace tholos::cql {
namespace {

std::string ShownPartition(const data::TableSchema& table, const data::DecoratedKey& key) {
  constexpr size_t kValueBytesShown = 100;
  std::string text;
  const auto values = data::DecodePartitionKey(table, key.key);
  for (size_t i = 0; values.ok() && i < values->size(); ++i) {
    const data::ColumnSchema& column = table.columns[i];
    base::StrAppend(&text, i == 0 ? "" : " AND ", Abbreviate(column.name), " = ",
                    Abbreviate(column.type.ToCqlLiteral((*values)[i]), kValueBytesShown));
  }
  return base::StrCat(Abbreviate(text, 10 * kValueBytesShown), " (token ", key.token, ")");
}

std::string WhereTombstonesAre(RowReader& reader) {
  const RowReaderOptions& options = reader.options();
  if (options.by_key)
    return "; most are in the partition " +
           ShownPartition(*options.table, reader.key_of_most_tombstones());
  const std::optional<data::Position>& end = reader.state().after;
  return end.has_value() ? base::StrCat("; it scanned up to token ", end->key.token) : "";
}

}  // namespace

void SelectPlan::Report(Reading& reading) const {
  if (reading.moving && reading.moving->overflowed())
    reading.request.result.warnings.emplace_back(
        "In so large a read of a materialized view, a row whose key changes meanwhile can be "
        "missed or counted twice");
  Request& request = reading.request;
  RowReader& reader = reading.reader;
  std::vector<std::string>& warnings = request.result.warnings;
  const uint32_t rows = reading.out->row_count;
  if (spec_.viewed && request.routing.consistency == coordinator::ConsistencyLevel::kAll) {
    const data::ViewPtr view = request.state->schema().FindView(spec_.table->id);
    if (view != nullptr && view->build.complete && !view->build.done_tokens.empty())
      warnings.emplace_back(
          "The materialized view was built while a node was down. Until its second scan ends, it "
          "may lack rows that were written below QUORUM");
  }
  if (reader.tombstones() >= request.services->limits.tombstones_warn) {
    warnings.push_back(base::StrCat("the page of ", spec_.table->QualifiedName(), " met ",
                                    reader.tombstones(), " tombstones and has ", rows, " rows",
                                    WhereTombstonesAre(reader),
                                    "; statement: ", request.routing.statement));
  }
  std::string why = reading.out->paging_state.empty() ? "" : reading.answer.WhyShort();
  if (!why.empty() && reader.is_at_isolation_limit() &&
      reader.tombstones() < request.services->limits.tombstones_max)
    why = base::StrCat("it has read ", data::kIsolatedBytesMax >> 20, " MiB of one partition");
  if (!why.empty())
    warnings.push_back(
        base::StrCat(kShortPageWarning, why, ". Fetch the next pages for the remaining rows"));
  if (request.routing.trace != nullptr)
    request.routing.trace->Add(
        base::StrCat("returning ", rows, " rows; ", reader.tombstones(), " tombstones were read"));
}

}  // namespace tholos::cql
