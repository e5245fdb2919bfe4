#include "tests/sim/world/prepared_query.h"

#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/status_macros.h"
#include "cql/lexer.h"
#include "cql/point_writes.h"

namespace tholos::sim {
namespace {

std::string WithMarkers(const std::string& text, std::vector<std::string>* literals) {
  std::string marked;
  size_t copied = 0;
  cql::Lexer lexer(text);
  for (cql::Token token = lexer.Next(); token.kind != cql::TokenKind::kEnd; token = lexer.Next()) {
    if (token.kind != cql::TokenKind::kInteger) continue;
    const auto at = static_cast<size_t>(token.text.data() - text.data());
    marked += text.substr(copied, at - copied) + "?";
    copied = at + token.text.size();
    literals->emplace_back(token.text);
  }
  return marked + text.substr(copied);
}

}  // namespace

base::Task<absl::StatusOr<cql::QueryResult>> RunPrepared(cql::QueryProcessor& queries,
                                                         std::string text,
                                                         cql::QueryOptions options,
                                                         PreparedCounts* counts) {
  std::vector<std::string> values;
  const auto info = co_await queries.Prepare(WithMarkers(text, &values), {});
  if (!info.ok()) co_return co_await queries.Execute(std::move(text), std::move(options));
  for (size_t i = 0; i < values.size(); ++i) {
    THOLOS_CO_ASSIGN_OR_RETURN(values[i], info->parameters.at(i).type.FromText(values[i]));
    options.values.push_back({values[i]});
  }
  if (!options.request_id.has_value() && options.paging_state.empty()) {
    const std::vector<std::string_view> views(values.begin(), values.end());
    const cql::PointQuery query{info->id, views, options.consistency, options.page_size};
    if (const cql::RowsResult* rows = queries.ExecuteAtOnce(query, options.who)) {
      ++counts->short_reads;
      co_return cql::QueryResult{.result = *rows};
    }
    std::string raw;
    for (const std::string& value : values) {
      base::PutBigEndian32(&raw, static_cast<uint32_t>(value.size()));
      raw += value;
    }
    const cql::PointStatement statement{info->id, raw};
    const cql::PointWrite write{.statements = {&statement, 1},
                                .consistency = options.consistency,
                                .timestamp = options.timestamp,
                                .deadline = options.deadline};
    cql::QueryResult result;
    if (auto writing = dynamic_cast<cql::PointWrites&>(queries).StartWrite(write, options.who,
                                                                           &result.warnings)) {
      THOLOS_CO_RETURN_IF_ERROR(co_await *std::move(writing));
      ++counts->short_writes;
      co_return result;
    }
  }
  ++counts->general;
  co_return co_await queries.ExecutePrepared(info->id, std::move(options));
}

}  // namespace tholos::sim
