// Which of its tables' compactions a shard runs, and when.
#include <algorithm>
#include <tuple>
#include <utility>

#include "storage/disk/disk_budget.h"
#include "storage/shard_engine.h"

namespace tholos::storage {
namespace {

// Files expire, the horizon advances and the disk fills, also while a table does not change.
constexpr absl::Duration kReplanInterval = absl::Minutes(1);
constexpr absl::Duration kShortDiskInterval = absl::Seconds(10);
constexpr absl::Duration kPickerRestMax = absl::Seconds(1);

}  // namespace

absl::Status ShardEngine::PlanCompactions(base::Job& job) {
  const base::MonotonicTime began = deps_.clock.Now();
  StartCompactions();
  // Flushes of hundreds of tables must not keep the shard picking.
  const absl::Duration took = deps_.clock.Now() - began;
  if (took > absl::Milliseconds(1)) job.RestFor(std::min(10 * took, kPickerRestMax));
  job.RunAgainIn(replan_at_ - deps_.clock.Now());
  // An error stands while its compaction waits to be tried again, and during that attempt.
  std::erase_if(compaction_errors_, [this](const auto& of) {
    const TablePtr table = FindTable(of.first).value_or(nullptr);
    return table == nullptr ||
           (!table->compaction_retry().has_value() && compactions_running_ == 0);
  });
  return compaction_errors_.empty() ? absl::OkStatus() : compaction_errors_.begin()->second;
}

void ShardEngine::ReplanAll() {
  replan_at_ = deps_.clock.Now();
  compaction_wanted_.Set();
}

// Returns the tables whose plans are new.
std::set<data::TableId> ShardEngine::UpdatePlans(bool is_short) {
  const base::MonotonicTime now = deps_.clock.Now();
  if (std::exchange(planned_as_short_, is_short) != is_short || now >= replan_at_) {
    planned_all_at_ = now;
    replan_at_ = now + (is_short ? kShortDiskInterval : kReplanInterval);
    for (const auto& [id, table] : tables_)
      if (table->sstables() > 0) unplanned_.insert(id);
    // A reader may have been the last to hold an index file.
    unchecked_indexes_.insert(unplanned_.begin(), unplanned_.end());
    indexes_wanted_.Set();
  }
  std::erase_if(plans_, [this](const auto& of) {
    return unplanned_.contains(of.first) || !tables_.contains(of.first);
  });
  for (const data::TableId& id : unplanned_) {
    const TablePtr table = FindTable(id).value_or(nullptr);
    if (table == nullptr) continue;
    CompactionPlan plan{table->CompactionBacklog(),
                        table->dropped_bytes() + (is_short ? table->ReplacedBytes() : 0),
                        {}};
    if (options_.compactions_per_shard > 0)
      plan.due = table->DueCompactionsBeside(runs_long_merge_);
    if (plan.backlog_bytes > 0 || plan.reclaimable_bytes > 0 || !plan.due.empty())
      plans_[id] = std::move(plan);
    if (const auto retry = table->compaction_retry())
      replan_at_ = std::min<base::Deadline>(replan_at_, *retry);
  }
  return std::exchange(unplanned_, {});
}

// The most urgent compactions of all tables go first.
void ShardEngine::StartCompactions() {
  using Reason = sstable::CompactionPick::Reason;
  const bool is_short = disk_->space().IsShort();
  const std::set<data::TableId> replanned = UpdatePlans(is_short);
  uint64_t backlog = 0;
  reclaimable_bytes_ = 0;
  std::vector<std::pair<TablePtr, sstable::CompactionPick>> due;
  for (const auto& [id, plan] : plans_) {
    backlog += plan.backlog_bytes;
    reclaimable_bytes_ += plan.reclaimable_bytes;
    if (compactions_running_ >= options_.compactions_per_shard && !is_short) continue;
    for (const sstable::CompactionPick& pick : plan.due) due.emplace_back(tables_.at(id), pick);
  }
  // Compactions must not pass the reserve on to a program that fills the disk.
  if (const DiskSpace space = disk_->space();
      disk_->IsContested() || (space.reserve_file > 0 && space.free < space.Unit() / 2)) {
    const bool only_small = disk_->IsContested();
    std::erase_if(due, [&](const auto& of) {
      const sstable::CompactionPick& pick = of.second;
      return std::cmp_greater(pick.room_bytes, space.Unit() / 8) &&
             (only_small || pick.freed_bytes == 0);
    });
  }
  freeing_bytes_ = running_freed_bytes_;
  for (const auto& [table, pick] : due) freeing_bytes_ += pick.freed_bytes;
  // A merge for space that waits for other compactions is not among those that are due.
  if (compactions_running_ > 0 && reclaimable_bytes_ > sstable_bytes_ / 32)
    freeing_bytes_ = std::max(freeing_bytes_, reclaimable_bytes_);
  ReportDiskUsage();
  // Space that is short must not wait ten minutes for the reads.
  throttle_->SetBacklog(shard_, is_short && freeing_bytes_ > 0 ? 100 * backlog : backlog);
  const auto urgency = [is_short](const auto& of) {
    const sstable::CompactionPick& pick = of.second;
    const bool can_wait = pick.reason == Reason::kSplit || pick.reason == Reason::kDropped ||
                          pick.reason == Reason::kJoin || pick.reason == Reason::kGarbage;
    const double gain =
        is_short ? static_cast<double>(pick.freed_bytes) / static_cast<double>(pick.bytes + 1) : 0;
    return std::tuple(pick.reason != Reason::kExpired, -gain, can_wait, pick.level, pick.bytes,
                      of.first->schema().id, pick.generations.front());
  };
  std::sort(due.begin(), due.end(),
            [&urgency](const auto& a, const auto& b) { return urgency(a) < urgency(b); });
  for (auto& [table, pick] : due) {
    if (compactions_running_ >= options_.compactions_per_shard) break;
    // Only one compaction of a shard waits for room.
    if (compactions_running_ > 0 &&
        !disk_->space().MayReserve(static_cast<int64_t>(pick.room_bytes), pick.freed_bytes > 0))
      continue;
    if ((pick.reason == Reason::kGarbage && frees_garbage_) ||
        (pick.IsLongMerge() && runs_long_merge_))
      continue;
    unplanned_.insert(table->schema().id);
    // An older plan only sets the order. The next round starts what is still due.
    if (!replanned.contains(table->schema().id)) {
      compaction_wanted_.Set();
      return;
    }
    frees_garbage_ |= pick.reason == Reason::kGarbage;
    runs_long_merge_ |= pick.IsLongMerge();
    running_freed_bytes_ += pick.freed_bytes;
    metrics_.compactions_running.Set(++compactions_running_);
    table->Claim(pick);
    jobs_.scope().Spawn(RunCompaction(table, std::move(pick)));
  }
}

base::Task<void> ShardEngine::RunCompaction(TablePtr table, sstable::CompactionPick pick) {
  const absl::Status status = co_await table->Compact(pick);  // The table sets a time to retry.
  if (status.ok() && !table->compaction_retry().has_value())
    compaction_errors_.erase(table->schema().id);
  if (!status.ok() && !absl::IsCancelled(status))
    compaction_errors_[table->schema().id] =
        base::Annotated("compaction of " + table->schema().QualifiedName(), status);
  if (pick.reason == sstable::CompactionPick::Reason::kGarbage) frees_garbage_ = false;
  if (pick.IsLongMerge()) {
    runs_long_merge_ = false;
    ReplanAll();
  }
  running_freed_bytes_ -= pick.freed_bytes;
  metrics_.compactions_running.Set(--compactions_running_);
  NoteChanged(*table);
}

}  // namespace tholos::storage
