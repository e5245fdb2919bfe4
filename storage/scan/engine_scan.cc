// The engine's and the shard's side of scanning.h.
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "storage/scan/scan_step.h"
#include "storage/sharded_engine.h"
#include "storage/shards/range_view.h"

namespace tholos::storage {
namespace {

constexpr size_t kScanStepsWaitingMax = 1024;

}  // namespace

base::Task<absl::Status> ShardEngine::Scan(ScanStep* step) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return absl::UnavailableError("storage: the node is stopping");
  if (scans_.waiters() >= kScanStepsWaitingMax) co_return base::Overloaded("too many scans wait");
  const base::Semaphore::Units admitted = co_await scans_.Acquire(1);
  THOLOS_CO_RETURN_IF_ERROR(CheckDeadline(step->deadline()));
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(step->command().table));
  metrics_.reads.Add();
  const CompactionThrottle::Reading reading(*throttle_);
  std::deque<ScanCursor> cursors;
  step->set_dropped(table->dropped_cells());
  const RangeView view(layout_.sharding(), co_await table->views()->Consistent(),
                       {.range = step->command().range});
  view.AddScanCursors(table->dropped_cells(), &cursors);
  absl::Status status = view.damage();
  if (status.ok()) status = co_await step->Run(&cursors);
  co_return NoteFailedRead(*table, status);
}

base::Task<absl::StatusOr<data::ScanResult>> ShardedEngine::Scan(const data::ScanCommand& command,
                                                                 base::Deadline deadline) {
  ScanStep step(command, deps_.clock, deadline);
  const size_t shard = NextReader();
  THOLOS_CO_RETURN_IF_ERROR(co_await base::RunOn(LoopOf(shard), shards_[shard]->Scan(&step)));
  co_return step.Finish();
}

}  // namespace tholos::storage
