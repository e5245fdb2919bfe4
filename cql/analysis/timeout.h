// USING TIMEOUT, as in ScyllaDB.
#pragma once

#include <optional>

#include "cql/analysis/context.h"
#include "cql/plan.h"

namespace tholos::cql {

absl::Status AnalyzeTimeout(const std::optional<Term>& term, const data::TableSchema& table,
                            AnalysisContext* context);

// Sets a request's deadline by the longest timeout of its statements. That replaces the deadline which the node has given
// a driver's request, for at most an hour of a read or ten minutes of a write. It only shortens any other deadline.
class StatementTimeout {
 public:
  explicit StatementTimeout(const QueryOptions& options)
      : deadline_max_(options.connection ? base::Deadline::Infinite() : options.deadline) {}

  // The timeout of a service level sets the deadline in the same way, and no statement can prolong it.
  void ApplyLevel(absl::Duration timeout, bool is_read, Request* request);
  // REQUIRES: the request has the bound values of `plan`.
  absl::Status Apply(const Plan& plan, Request* request);

 private:
  base::Deadline deadline_max_;
  absl::Duration longest_;
};

}  // namespace tholos::cql
