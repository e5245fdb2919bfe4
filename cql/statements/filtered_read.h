// FilteredRead: the pages of a token range, for a SELECT whose filters the replicas can apply.
//
// Scans return only the matching rows, and of those only the columns that the statement uses. Ordinary
// reads fill the gaps: the rest of a partition in which a page has ended, very large partitions, and
// tokens for which replicas differ or fail. The caller therefore applies all filters again.
#pragma once

#include <cstdint>
#include <utility>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "coordinator/coordinator.h"
#include "coordinator/read/scan_request.h"
#include "cql/plan.h"

namespace tholos::cql {

// Belongs to one execution.
class FilteredRead {
 public:
  // `command` asks for rows.
  explicit FilteredRead(data::ScanCommand command)
      : scan_{.command = std::move(command), .paged = true} {}

  size_t filter_count() const { return scan_.command.filters.size(); }
  // The rows that scans have returned so far.
  uint64_t matches() const { return matches_; }
  // As Coordinator::Read of `read`, which has the scan's range and no slices. The caller can use `wanted`
  // matching rows. The rows that replicas have filtered out are added to `*skipped`.
  base::Task<absl::StatusOr<coordinator::ReadPage>> Fetch(Request& request, data::ReadCommand read,
                                                          uint32_t wanted, uint64_t* skipped);

 private:
  base::Task<absl::StatusOr<coordinator::ReadPage>> ReadGap(Request& request,
                                                            data::ReadCommand read) const;

  coordinator::ScanRequest scan_;
  uint64_t matches_ = 0;
  data::Token gap_end_ =
      data::kMinToken;  // Ordinary reads are used up to and including this token.
};

}  // namespace tholos::cql
