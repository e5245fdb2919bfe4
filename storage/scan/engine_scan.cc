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

base::Task<absl::Status> RunStepOver(const RangeView& view, data::DroppedCells dropped,
                                     ScanStep* step) {
  std::deque<ScanCursor> cursors;
  view.AddScanCursors(dropped, &cursors);
  co_return co_await step->Run(&cursors);
}

}  // namespace

base::Task<absl::Status> ShardEngine::Scan(ScanStep* step) {
  const base::Gate::Holder holder = gate_.Enter();
  if (!holder) co_return absl::UnavailableError("storage: the node is stopping");
  if (scans_.own_waiters() >= kScanStepsWaitingMax)
    co_return base::Overloaded("too many scans wait");
  const base::Semaphore::Units admitted = co_await scans_.Acquire(1);
  THOLOS_CO_RETURN_IF_ERROR(CheckDeadline(step->deadline()));
  THOLOS_CO_ASSIGN_OR_RETURN(const TablePtr table, FindTable(step->command().table));
  metrics_.reads.Add();
  const CompactionThrottle::Reading reading(*throttle_);
  step->set_dropped(table->dropped_cells());
  step->purgeable() = table->NewPurgeableParts();
  const RangeView view(layout_.sharding(), co_await table->views()->Consistent(),
                       {.range = step->command().range});
  CursorMemory::Share memory(*cursor_memory_, view.runs());
  THOLOS_CO_RETURN_IF_ERROR(co_await memory.Await(deps_.clock, step->deadline()));
  absl::Status status = view.damage();
  if (status.ok())
    status = co_await memory.Run(deps_.executor, shard_,
                                 RunStepOver(view, table->dropped_cells(), step));
  if (table->NoteDeadParts(step->purgeable())) budget_->WakeAll();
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
