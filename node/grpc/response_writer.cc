#include "node/grpc/response_writer.h"

#include "base/check.h"
#include "cql/protocol/result.h"
#include "cql/rows.h"
#include "node/grpc/convert.h"
#include "node/grpc/proto_wire.h"
#include "node/grpc/values.h"

namespace tholos::node {
namespace {

// Beyond this, all are forgotten and encoded again when they are needed.
constexpr size_t kKnownBytesMax = 4 << 20;

}  // namespace

void ResponseWriter::Append(const cql::QueryResult& result, const ResponseOptions& options,
                            std::string* out) {
  const auto* const rows = std::get_if<cql::RowsResult>(&result.result);
  if (rows != nullptr) Append(*rows, options, out);
  const bool has_rest = rows == nullptr && !std::holds_alternative<cql::VoidResult>(result.result);
  if (!has_rest && result.warnings.empty() && !result.tracing_id.has_value()) return;
  v1::ExecuteResponse rest;
  if (const auto* keyspace = std::get_if<cql::SetKeyspaceResult>(&result.result)) {
    rest.set_set_keyspace(keyspace->keyspace);
  } else if (const auto* change = std::get_if<cql::SchemaChangeResult>(&result.result)) {
    v1::SchemaChange* const message = rest.mutable_schema_change();
    message->set_change(change->change);
    message->set_target(change->target);
    message->set_keyspace(change->keyspace);
    message->set_name(change->name);
  }
  for (const std::string& warning : result.warnings) rest.add_warnings(warning);
  if (result.tracing_id) rest.set_tracing_id(std::string(result.tracing_id->AsBytes()));
  THOLOS_CHECK(rest.AppendToString(out));
}

void ResponseWriter::Append(const cql::RowsResult& rows, const ResponseOptions& options,
                            std::string* out) {
  using Page = v1::RowsPage;
  const NestedField page(v1::ExecuteResponse::kRowsFieldNumber, Estimate(rows), out);
  std::string_view new_id;
  if (!options.skip_columns) {
    KnownColumns& known = Know(rows.columns);
    if (!options.result_id.empty() && known.id.empty())
      known.id = cql::protocol::MetadataId(*rows.columns);
    if (options.result_id.empty() || options.result_id != known.id) {
      if (!options.result_id.empty()) new_id = known.id;
      if (known.encoded.empty()) {
        Page columns;
        for (const cql::ResultColumn& column : *rows.columns)
          ToColumn(column, columns.add_columns());
        known.encoded = columns.SerializeAsString();
      }
      out->append(known.encoded);
    }
  }
  if (options.format == v1::ROW_FORMAT_RAW) {
    PutBytesField(Page::kRawRowsFieldNumber, rows.rows, out);
  } else if (options.format != v1::ROW_FORMAT_ARROW) {
    AppendTypedRows(rows, out);
  }
  PutVarintField(Page::kRowCountFieldNumber, rows.row_count, out);
  PutBytesField(Page::kPagingStateFieldNumber, rows.paging_state, out);
  PutBytesField(Page::kResultIdFieldNumber, new_id, out);
  if (options.format != v1::ROW_FORMAT_ARROW) return;
  THOLOS_CHECK(options.arrays != nullptr);
  for (const v1::ArrowArray& array : *options.arrays)
    PutMessageField(Page::kArraysFieldNumber, array, out);
}

ResponseWriter::KnownColumns& ResponseWriter::Know(const cql::ResultReceiver::Columns& columns) {
  if (const auto found = known_.find(columns.get()); found != known_.end()) return found->second;
  if (known_bytes_ > kKnownBytesMax) {
    known_.clear();
    known_bytes_ = 0;
  }
  // An entry has each name twice.
  known_bytes_ += sizeof(KnownColumns);
  for (const cql::ResultColumn& column : *columns)
    known_bytes_ += 2 * (sizeof(column) + column.name.size() + column.type.name().size());
  return known_[columns.get()] = {columns};
}

void ResponseWriter::AppendTypedRows(const cql::RowsResult& rows, std::string* out) {
  cql::RowsReader reader(rows);
  for (uint32_t i = 0; i < rows.row_count; ++i) {
    const NestedField row(v1::RowsPage::kRowsFieldNumber, rows.rows.size() / rows.row_count, out);
    for (const cql::ResultColumn& column : *rows.columns) {
      const std::optional<std::string_view> bytes = reader.Next();
      const ScratchValue value(values_, bytes.value_or("").size());
      if (bytes.has_value()) ToTypedValue(column.type, *bytes, &*value);
      PutMessageField(v1::Row::kValuesFieldNumber, *value, out);
    }
  }
}

}  // namespace tholos::node
