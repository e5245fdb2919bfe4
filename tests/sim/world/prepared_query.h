// Runs a statement as a driver and the native server do: prepared, with bound values, and by a short path if it has one.
#pragma once

#include <cstdint>
#include <string>

#include "cql/query_processor.h"

namespace tholos::sim {

struct PreparedCounts {
  uint64_t short_reads = 0;
  uint64_t short_writes = 0;
  uint64_t general = 0;
};

// The integers of `text` become bind markers, unless one stands where no marker can.
base::Task<absl::StatusOr<cql::QueryResult>> RunPrepared(cql::QueryProcessor& queries,
                                                         std::string text,
                                                         cql::QueryOptions options,
                                                         PreparedCounts* counts);

}  // namespace tholos::sim
