// ResponseWriter: encodes results as tholos.v1.ExecuteResponse, straight into the message that is sent.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "cql/query_processor.h"
#include "node/grpc/arrow_page.h"
#include "node/grpc/scratch_value.h"
#include "proto/tholos/v1/tholos.pb.h"

namespace tholos::node {

// How a client wants its rows.
struct ResponseOptions {
  v1::RowFormat format = v1::ROW_FORMAT_TYPED;
  bool skip_columns = false;
  std::string_view result_id = {};      // as in ExecuteRequest
  const ArrowArrays* arrays = nullptr;  // ROW_FORMAT_ARROW takes the rows from here.
};

// Confined to a shard.
class ResponseWriter {
 public:
  // Both append the fields of the response.
  void Append(const cql::QueryResult& result, const ResponseOptions& options, std::string* out);
  void Append(const cql::RowsResult& rows, const ResponseOptions& options, std::string* out);

  // About the size of the response.
  static size_t Estimate(const cql::RowsResult& rows) { return rows.rows.size() + 8; }

 private:
  // The results of one plan share their columns, so the address names them. An entry holds them, so that no others come to lie there.
  struct KnownColumns {
    cql::ResultReceiver::Columns columns;
    std::string id = {};       // Empty: not computed yet.
    std::string encoded = {};  // Likewise.
  };
  KnownColumns& Know(const cql::ResultReceiver::Columns& columns);
  void AppendTypedRows(const cql::RowsResult& rows, std::string* out);

  absl::flat_hash_map<const void*, KnownColumns> known_;
  size_t known_bytes_ = 0;  // of all entries
  ScratchValue::Memory values_;
};

}  // namespace tholos::node
