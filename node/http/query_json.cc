#include "node/http/query_json.h"

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "base/error_cause.h"
#include "base/errors.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cql/json/json_codec.h"
#include "cql/rows.h"
#include "cql/text.h"

namespace tholos::node::http {
namespace {

constexpr std::string_view kJsonType = "application/json; charset=utf-8";

bool TakeQueryMember(const cql::JsonMember& member, ConsoleQuery* query) {
  const std::string& name = member.name;
  cql::QueryOptions& options = query->options;
  if (const auto* number = std::get_if<cql::JsonNumber>(&member.value.value)) {
    if (name == "request_time" && absl::SimpleAtoi(number->text, &options.request_time)) {
      options.timestamp = options.request_time;
      return options.request_time > 0;
    }
    return name == "page_size" && absl::SimpleAtoi(number->text, &options.page_size) &&
           options.page_size > 0;
  }
  if (const bool* flag = std::get_if<bool>(&member.value.value)) {
    (name == "tracing" ? options.tracing : query->as_text) = *flag;
    return name == "tracing" || name == "as_text";
  }
  const auto* text = std::get_if<std::string>(&member.value.value);
  if (text == nullptr) return false;
  if (name == "paging_state") return absl::Base64Unescape(*text, &options.paging_state);
  if (name == "request_id") {
    std::string bytes;
    const auto id = base::Uuid::FromBytes(absl::Base64Unescape(*text, &bytes) ? bytes : "");
    if (id.ok()) options.request_id = *id;
    return id.ok();
  }
  if (name == "consistency") {
    const auto level = coordinator::ConsistencyFromName(*text);
    if (level.ok()) options.consistency = *level;
    return level.ok();
  }
  (name == "query" ? query->text : options.keyspace) = *text;
  return name == "query" || name == "keyspace";
}

std::string CellAsJson(const data::DataType& type, std::optional<std::string_view> value,
                       bool as_text) {
  if (!value) return "null";
  return as_text ? cql::QuoteJson(type.ToDisplay(*value)) : cql::ToJson(type, std::string(*value));
}

void AppendRowsAsJson(const cql::RowsResult& rows, bool as_text, std::string* json) {
  *json += R"(,"columns":[)" +
           absl::StrJoin(*rows.columns, ",", [](std::string* out, const cql::ResultColumn& column) {
             base::StrAppend(out, R"({"name":)", cql::QuoteJson(column.name), R"(,"type":)",
                             cql::QuoteJson(column.type.name()), "}");
           });
  *json += R"(],"rows":[)";
  cql::RowsReader reader(rows);
  for (uint32_t row = 0; row < rows.row_count; ++row) {
    *json += row == 0 ? "[" : ",[";
    for (size_t i = 0; i < rows.columns->size(); ++i)
      base::StrAppend(json, i == 0 ? "" : ",",
                      CellAsJson((*rows.columns)[i].type, reader.Next(), as_text));
    *json += "]";
  }
  *json += R"(],"paging_state":)" + cql::QuoteJson(absl::Base64Escape(rows.paging_state));
}

std::string TracingMember(const std::optional<base::Uuid>& id) {
  return id ? R"(,"tracing_id":)" + cql::QuoteJson(id->ToString()) : "";
}

}  // namespace

absl::StatusOr<ConsoleQuery> ParseConsoleQuery(std::string_view body) {
  THOLOS_ASSIGN_OR_RETURN(const cql::JsonValue json, cql::ParseJson(body));
  const auto* members = std::get_if<cql::JsonObject>(&json.value);
  if (members == nullptr) return absl::InvalidArgumentError("the body must be a JSON object");
  ConsoleQuery query;
  for (const cql::JsonMember& member : *members) {
    if (!TakeQueryMember(member, &query))
      return absl::InvalidArgumentError("'" + cql::Abbreviate(member.name) +
                                        "' is unknown or has a wrong value");
  }
  return query;
}

Page ResultPage(const cql::QueryResult& result, bool as_text, std::string_view role) {
  const auto quote = [](std::string* out, const std::string& text) {
    *out += cql::QuoteJson(text);
  };
  std::string json = base::StrCat(R"({"role":)", cql::QuoteJson(role), R"(,"warnings":[)",
                                  absl::StrJoin(result.warnings, ",", quote), "]",
                                  TracingMember(result.tracing_id));
  if (const auto* rows = std::get_if<cql::RowsResult>(&result.result))
    AppendRowsAsJson(*rows, as_text, &json);
  if (const auto* use = std::get_if<cql::SetKeyspaceResult>(&result.result))
    json += R"(,"keyspace":)" + cql::QuoteJson(use->keyspace);
  return {200, std::move(json) + "}", kJsonType};
}

Page ErrorPage(int status, const absl::Status& error) {
  using Kind = base::RequestErrorKind;
  const auto typed = base::GetRequestError(error);
  // These two invite a driver's retry, so they prove that nothing was applied.
  const bool had_no_effect =
      status < 500 || (typed.has_value() &&
                       (typed->kind == Kind::kUnavailable || typed->kind == Kind::kOverloaded));
  return {
      status,
      base::StrCat(
          R"({"code":")", absl::StatusCodeToString(error.code()), R"(","error":)",
          cql::QuoteJson(base::ToStd(error.message())), had_no_effect ? R"(,"no_effect":true)" : "",
          base::CauseOf(error) == base::ErrorCause::kRequestId ? R"(,"cause":"REQUEST_ID")" : "",
          TracingMember(base::GetTracingId(error)), "}"),
      kJsonType};
}

}  // namespace tholos::node::http
