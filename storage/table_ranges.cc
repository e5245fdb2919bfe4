// Token ranges of a table that leave it.
#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "storage/table.h"

namespace tholos::storage {
namespace {

using base::Task;

sstable::TokenIntervals WithoutAll(sstable::TokenIntervals held,
                                   const sstable::TokenIntervals& tokens) {
  for (const sstable::TokenInterval& interval : tokens) held = sstable::Without(held, interval);
  return held;
}

}  // namespace

Task<absl::Status> Table::PauseForDrop() {
  Pause pause;
  co_await PauseCompactions(&pause);
  if (stopping_) co_return absl::UnavailableError("storage: the table is closing");
  pause_ = std::move(pause);
  drop_.emplace();
  co_return absl::OkStatus();
}

void Table::FreezeForDrop(LogPosition end) {
  drop_->end = end;
  Freeze(end);
}

Task<absl::StatusOr<TableFiles::Change>> Table::BeginDrop(sstable::TokenIntervals tokens) {
  co_await AwaitEndOfCut();
  pause_->flushing = co_await flushing_.Acquire(1);
  if (stopping_) co_return absl::UnavailableError("storage: the table is closing");
  while (!frozen_.empty() && frozen_.front().end <= drop_->end) {
    THOLOS_CO_RETURN_IF_ERROR(co_await FlushOldest());
  }
  const auto narrow = [&](const LiveTable& live, const sstable::TokenInterval& contents) {
    LiveTable left = live;
    left.held = WithoutAll(live.held, tokens);
    if (left.held == live.held) return;
    // Tokens of which the file has nothing keep none.
    if (sstable::Intersection(left.held, contents).empty()) left.held.clear();
    drop_->left.push_back(std::move(left));
  };
  for (const Part& part : parts_) {
    const auto& later = drop_->later;
    if (std::find(later.begin(), later.end(), part.generation()) != later.end()) continue;
    narrow(part.live, sstable::ContentsOf(part.table->metadata()));
  }
  for (const Part& part : borrowed_) narrow(part.live, part.contents);
  if (!unopened_.empty()) {
    const TableFiles::Part listed = co_await files_->PartOf(options_.shard);
    for (const LiveTable& live : listed.tables) {
      // What a damaged file has is not known.
      if (std::find(unopened_.begin(), unopened_.end(), live.generation) != unopened_.end()) {
        narrow(live, sstable::TokenInterval::All());
      }
    }
  }
  co_return TableFiles::Change{.shard = options_.shard, .narrowed = drop_->left};
}

void Table::EndDrop(bool dropped) {
  if (!drop_.has_value()) return;
  if (dropped) {
    for (LiveTable& left : drop_->left) Narrow(std::move(left));
    if (unopened_.empty()) damage_ = absl::OkStatus();
    if (cached_rows_ != nullptr) cached_rows_->Clear();
    Publish();
  }
  drop_.reset();
  pause_.reset();
}

void Table::Narrow(LiveTable left) {
  if (left.held.empty()) {
    Remove({left.generation});
    std::erase(unopened_, left.generation);
    failed_inputs_.erase(left.generation);
    return;
  }
  for (Part& part : borrowed_)
    if (part.generation() == left.generation) part.live = left;
  for (Part& part : parts_) {
    if (part.generation() != left.generation) continue;
    deps_.metrics.sstable_bytes.Add(-part.disk_bytes());
    part.live = std::move(left);
    Measure(&part);
    deps_.metrics.sstable_bytes.Add(part.disk_bytes());
    return;
  }
}

}  // namespace tholos::storage
