#include "cli/debezium.h"

#include "absl/strings/escaping.h"
#include "cql/json/json_codec.h"

namespace tholos::cli {
namespace {

using ChangeKind = client::Change::Kind;

void AddJsonMember(const client::Column& column, std::optional<std::string_view> bytes,
                   std::string* members) {
  base::StrAppend(members, members->empty() ? "" : ", ", cql::QuoteJson(column.name), ": ",
                  cql::ToJson(column.type, data::Value(bytes)));
}

std::string RowAsJson(const client::Row& row, size_t columns) {
  if (columns == 0) return "null";
  std::string members;
  for (size_t i = 0; i < columns; ++i) AddJsonMember(row.columns()[i], row.raw(i), &members);
  return "{" + members + "}";
}

std::string BoundAsJson(const client::Row& row, size_t first_column,
                        const client::Change::Bound& bound) {
  if (bound.values.empty()) return "null";
  std::string members;
  for (size_t i = 0; i < bound.values.size(); ++i)
    AddJsonMember(row.columns()[first_column + i], bound.values[i], &members);
  return base::StrCat(R"({"key": {)", members, R"(}, "inclusive": )",
                      bound.inclusive ? "true" : "false", "}");
}

}  // namespace

std::string ToDebezium(const client::ChangeBatch& batch, const client::Change& change,
                       int64_t now_millis) {
  constexpr std::pair<std::string_view, std::string_view> kNames[] = {
      {"c", "insert"},           {"u", "update"}, {"d", "delete"},  {"d", "delete_range"},
      {"d", "delete_partition"}, {"u", "static"}, {"r", "current"}, {"t", "reset"}};
  const auto [op, kind] = kNames[static_cast<size_t>(change.kind) - 1];
  const client::Row row = change.row();
  const client::Column& first = change.values.columns()->front();
  const size_t key_size = batch.partition_key_size +
                          (change.kind == ChangeKind::kDelete ? batch.clustering_key_size : 0);
  std::string line =
      base::StrCat(R"({"op": ")", op, R"(", "before": )", RowAsJson(row, op == "d" ? key_size : 0),
                   R"(, "after": )", RowAsJson(row, op == "d" ? 0 : row.size()));
  if (change.kind == ChangeKind::kDeleteRange)
    base::StrAppend(&line, R"(, "range": {"start": )", BoundAsJson(row, key_size, change.start),
                    R"(, "end": )", BoundAsJson(row, key_size, change.end), "}");
  base::StrAppend(&line, R"(, "source": {"connector": "tholos", "keyspace": )",
                  cql::QuoteJson(first.keyspace), R"(, "table": )", cql::QuoteJson(first.table),
                  R"(, "kind": ")", kind, R"(", "snapshot": )",
                  change.id.empty() ? R"("true")" : R"("false")");
  if (!change.id.empty())
    base::StrAppend(&line, R"(, "id": ")", absl::BytesToHexString(change.id), R"(", "ts_us": )",
                    change.timestamp);
  if (change.first_expiry != 0)
    base::StrAppend(&line, R"(, "first_expiry": )", change.first_expiry);
  if (change.row_expiry != 0) base::StrAppend(&line, R"(, "row_expiry": )", change.row_expiry);
  base::StrAppend(&line, R"(, "ts_ms": )", change.id.empty() ? now_millis : change.timestamp / 1000,
                  R"(}, "ts_ms": )", now_millis, "}");
  return line;
}

}  // namespace tholos::cli
