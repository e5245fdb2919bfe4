// Who may read system_traces. A trace has the text of its statement, with all literals. Every role reads its own traces, and a
// role with SELECT on the table reads all.
#pragma once

#include <cstdint>
#include <string>

#include "coordinator/system_schema.h"
#include "cql/plan.h"

namespace tholos::cql {

inline bool IsTraceTable(const data::TableSchema& table) {
  return table.keyspace == coordinator::kTracesKeyspace;
}

// For TraceRequest::owner. A later role of the same name has another one.
uint64_t TraceOwnerOf(const auth::Identity& who);

// Reads one page, and removes the traces that the request's role may not see.
base::Task<absl::StatusOr<coordinator::ReadPage>> ReadTraces(std::string table, Request* request,
                                                             data::ReadCommand command);

}  // namespace tholos::cql
