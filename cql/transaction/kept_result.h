// The result of an applied transaction, as it is kept with the request id for a retry (replica::KeptResult).
//
//   fingerprint (fixed64) | row count (fixed32) | rows, as in rows.h
//
// The fingerprint is a hash of the role, the statement and the result's columns. Another request with the same id thus never gets
// these rows.
#pragma once

#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "base/async/task.h"
#include "cql/plan.h"

namespace tholos::cql {

inline constexpr size_t kKeptRowBytesMax = 4096;

// The id under which the result is kept, if any. A resend with a derived id gets no result.
std::optional<base::Uuid> ResultIdOf(const Request& request);

// Returns nothing if the rows are too large, or the cluster's format level is too low.
std::string EncodeKeptResult(const Request& request, uint64_t statement_hash,
                             const RowsResult& result);

// Fills in the rows of `result`, which has its columns. The partition is the one with the note of the request id. Every error is a
// write timeout. If the result is not kept, it has base::ErrorCause::kApplied.
base::Task<absl::Status> FetchKeptResult(const Request* request, uint64_t statement_hash,
                                         data::TableId table, data::DecoratedKey key,
                                         RowsResult* result);

}  // namespace tholos::cql
