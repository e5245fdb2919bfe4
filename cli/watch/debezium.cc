#include "cli/watch/debezium.h"

#include "absl/strings/escaping.h"
#include "cql/json/json_codec.h"

namespace tholos::cli {
namespace {

using ChangeKind = client::Change::Kind;

// The operation, and the name of the kind.
std::pair<std::string_view, std::string_view> NamesOfKind(ChangeKind kind) {
  constexpr std::pair<std::string_view, std::string_view> kOfKind[] = {
      {"c", "insert"},           {"u", "update"}, {"d", "delete"},  {"d", "delete_range"},
      {"d", "delete_partition"}, {"u", "static"}, {"r", "current"}, {"t", "reset"},
      {"m", "too_large"}};
  return kOfKind[static_cast<size_t>(kind) - 1];
}

void AddJsonMember(const client::Column& column, std::optional<std::string_view> bytes,
                   std::string* members, cql::JsonStyle style = cql::JsonStyle::kCql) {
  base::StrAppend(members, members->empty() ? "" : ", ", cql::QuoteJson(column.name), ": ",
                  cql::ToJson(column.type, data::Value(bytes), style));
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

// All columns, of which those from `known` on are null.
std::string PortableRow(const client::Row& row, size_t known) {
  std::string members;
  for (size_t i = 0; i < row.size(); ++i)
    AddJsonMember(row.columns()[i], i < known ? row.raw(i) : std::nullopt, &members,
                  cql::JsonStyle::kPortable);
  return "{" + members + "}";
}

// Ends the line. `more` are further members of `source`.
void AddEventSource(const client::Change& change, std::string_view more, int64_t now_millis,
                    std::string* line) {
  const client::Column& first = change.values.columns()->front();
  base::StrAppend(line, R"(, "source": {"connector": "tholos", "keyspace": )",
                  cql::QuoteJson(first.keyspace), R"(, "table": )", cql::QuoteJson(first.table),
                  more, R"(, "kind": ")", NamesOfKind(change.kind).second, R"(", "snapshot": )",
                  change.id.empty() ? R"("true")" : R"("false")");
  if (!change.id.empty())
    base::StrAppend(line, R"(, "id": ")", absl::BytesToHexString(change.id), R"(", "ts_us": )",
                    change.timestamp);
  if (change.first_expiry != 0) base::StrAppend(line, R"(, "first_expiry": )", change.first_expiry);
  if (change.row_expiry != 0) base::StrAppend(line, R"(, "row_expiry": )", change.row_expiry);
  base::StrAppend(line, R"(, "ts_ms": )", change.id.empty() ? now_millis : change.timestamp / 1000,
                  R"(}, "ts_ms": )", now_millis, "}");
}

std::string_view WhatDebeziumLacks(const client::Change& change, bool whole_table) {
  switch (change.kind) {
    case ChangeKind::kDeleteRange:
      return "the deletion of a range of rows";
    case ChangeKind::kDeletePartition:
      return "the deletion of a partition";
    case ChangeKind::kTooLarge:
      return "a row that is too large to send";
    case ChangeKind::kReset:
      return whole_table ? "" : "the reset of a part of a table";
    default:
      return "";
  }
}

}  // namespace

std::string ToDebezium(const client::ChangeBatch& batch, const client::Change& change,
                       int64_t now_millis) {
  const std::string_view op = NamesOfKind(change.kind).first;
  const client::Row row = change.row();
  const size_t key_size =
      batch.partition_key_size +
      (change.kind == ChangeKind::kDelete || op == "m" ? batch.clustering_key_size : 0);
  std::string line =
      base::StrCat(R"({"op": ")", op, R"(", "before": )", RowAsJson(row, op == "d" ? key_size : 0),
                   R"(, "after": )", RowAsJson(row, op == "d" || op == "m" ? 0 : row.size()));
  if (op == "m") base::StrAppend(&line, R"(, "key": )", RowAsJson(row, key_size));
  if (change.kind == ChangeKind::kDeleteRange)
    base::StrAppend(&line, R"(, "range": {"start": )", BoundAsJson(row, key_size, change.start),
                    R"(, "end": )", BoundAsJson(row, key_size, change.end), "}");
  AddEventSource(change, "", now_millis, &line);
  return line;
}

absl::Status StrictDebezium::RefuseStatic(std::string_view column) {
  return absl::FailedPreconditionError(
      base::StrCat("Debezium's format cannot express the static column ", column,
                   ". Select the others with --columns"));
}

absl::StatusOr<std::string> StrictDebezium::Line(const client::ChangeBatch& batch,
                                                 const client::Change& change, bool is_first,
                                                 int64_t now_millis) const {
  const auto [op, kind] = NamesOfKind(change.kind);
  const client::Row row = change.row();
  const size_t key_size =
      std::min(row.size(), batch.partition_key_size + batch.clustering_key_size);
  const auto refusal = [&](std::string_view what, std::string_view name) {
    return absl::FailedPreconditionError(
        base::StrCat("Debezium's format cannot express ", what,
                     key_size == 0 ? "" : ", at " + RowAsJson(row, key_size),
                     ". Use the default format, or add --skip ", name,
                     " if the consumer may keep outdated rows"));
  };
  if (change.kind == ChangeKind::kStatic || (op == "t" && is_first) ||
      std::ranges::count(skipped, kind) > 0)
    return "";
  if (const std::string_view lacks = WhatDebeziumLacks(change, whole_table); !lacks.empty())
    return refusal(lacks, kind);
  if (change.first_expiry != 0 && std::ranges::count(skipped, "expiry") == 0)
    return refusal("the expiry of a row with a TTL", "expiry");
  std::string line =
      base::StrCat(R"({"op": ")", op, R"(", "before": )",
                   op == "u" || op == "d" ? PortableRow(row, key_size) : "null", R"(, "after": )",
                   op == "d" || op == "t" ? "null" : PortableRow(row, row.size()));
  AddEventSource(
      change,
      base::StrCat(R"(, "db": )", cql::QuoteJson(change.values.columns()->front().keyspace),
                   R"(, "name": "tholos", "version": )", cql::QuoteJson(version)),
      now_millis, &line);
  return line;
}

}  // namespace tholos::cli
