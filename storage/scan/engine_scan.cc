// The engine's, the shard's and the table's side of scanning.h.
#include <utility>

#include "base/errors.h"
#include "base/status_macros.h"
#include "storage/scan/scan_step.h"
#include "storage/sharded_engine.h"

namespace tholos::storage {
namespace {

constexpr size_t kScanStepsWaitingMax = 1024;

}  // namespace

absl::Status Table::AddScanCursors(const data::TokenRange& range,
                                   std::deque<ScanCursor>* cursors) const {
  THOLOS_RETURN_IF_ERROR(damage_);
  const sstable::TokenInterval wanted = sstable::IntervalOf(range);
  if (!active_->empty()) cursors->emplace_back(active_, wanted);
  for (const Frozen& frozen : frozen_) cursors->emplace_back(frozen.memtable, wanted);
  for (ScanCursor& cursor : *cursors) cursor.may_have_dropped_cells = !dropped_cells().empty();
  for (const Part& part : parts_) {
    if (!part.table->MayContain(data::Selection{.range = range})) continue;
    if (part.whole) {
      cursors->emplace_back(part.table, wanted).may_have_dropped_cells = MayHaveDroppedCells(part);
      continue;
    }
    for (const auto& interval : sstable::Intersection(part.live.held, wanted))
      cursors->emplace_back(part.table, interval).may_have_dropped_cells =
          MayHaveDroppedCells(part);
  }
  return absl::OkStatus();
}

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
  absl::Status status = table->AddScanCursors(step->command().range, &cursors);
  if (status.ok()) status = co_await step->Run(&cursors);
  NoteCorruptRead(*table, status);
  co_return status;
}

base::Task<absl::StatusOr<data::ScanResult>> ShardedEngine::Scan(const data::ScanCommand& command,
                                                                 base::Deadline deadline) {
  ScanStep step(command, deps_.clock, deadline);
  const sstable::TokenInterval tokens = sstable::IntervalOf(command.range);
  for (int shard = ShardOf(tokens.first); shard <= ShardOf(tokens.last) && !step.ended(); ++shard) {
    const auto index = static_cast<size_t>(shard);
    THOLOS_CO_RETURN_IF_ERROR(co_await base::RunOn(LoopOf(index), shards_[index]->Scan(&step)));
  }
  co_return step.Finish();
}

}  // namespace tholos::storage
