#include "cql/statements/filtered_read.h"

#include <algorithm>
#include <limits>

#include "base/status_macros.h"
#include "coordinator/read/range_plan.h"

namespace tholos::cql {

base::Task<absl::StatusOr<coordinator::ReadPage>> FilteredRead::Fetch(Request& request,
                                                                      data::ReadCommand read,
                                                                      uint32_t wanted,
                                                                      uint64_t* skipped) {
  const data::Token first = read.after ? read.after->key.token : read.RoutingToken();
  if (read.after && !coordinator::IsStartOfToken(*read.after)) gap_end_ = std::max(gap_end_, first);
  if (first <= gap_end_) co_return co_await ReadGap(request, std::move(read));
  scan_.after = read.after;
  scan_.command.groups_max = wanted;
  coordinator::ScanPage page;
  THOLOS_CO_ASSIGN_OR_RETURN(const bool scanned, co_await request.services->coordinator.Scan(
                                                     scan_, request.routing, &page));
  gap_end_ = scanned ? page.read_until.value_or(gap_end_) : std::numeric_limits<data::Token>::max();
  // Every call advances or fails. Otherwise a client could get the same empty page for ever.
  if (!scanned || (page.next && page.next->key.token <= first))
    co_return co_await ReadGap(request, std::move(read));
  uint64_t matches = 0;
  for (const data::Partition& partition : page.partitions) matches += partition.rows.size();
  matches_ += matches;
  *skipped += page.scanned_rows - std::min(page.scanned_rows, matches);
  co_return coordinator::ReadPage{.partitions = std::move(page.partitions),
                                  .next = std::move(page.next),
                                  .tombstones = page.tombstones};
}

base::Task<absl::StatusOr<coordinator::ReadPage>> FilteredRead::ReadGap(
    Request& request, data::ReadCommand read) const {
  const bool ends_early =
      gap_end_ < std::numeric_limits<data::Token>::max() && read.range.Contains(gap_end_ + 1);
  if (ends_early) read.range.end = gap_end_;
  auto page = co_await request.services->coordinator.Read(std::move(read), request.routing);
  if (page.ok() && !page->next && ends_early) page->next = coordinator::StartOfToken(gap_end_ + 1);
  co_return page;
}

}  // namespace tholos::cql
