#include "cql/statements/value_groups.h"

#include <iterator>

#include "base/status_macros.h"

namespace tholos::cql {

absl::Status ValueGroups::Add(const std::string& key, Evaluation& evaluation) {
  // A node of the map, with its key object and the allocator's overhead.
  constexpr size_t kNodeBytes = 96;
  const bool full = groups_.size() >= groups_max_;
  if (key <= after_ || (full && key > groups_.rbegin()->first)) return absl::OkStatus();
  Entry& entry = groups_.try_emplace(key, selection_).first->second;
  THOLOS_RETURN_IF_ERROR(entry.group.Add(evaluation));
  bytes_ -= entry.bytes;
  entry.bytes = kNodeBytes + key.size() + entry.group.bytes();
  bytes_ += entry.bytes;
  if (groups_.size() > groups_max_) {
    bytes_ -= groups_.rbegin()->second.bytes;
    groups_.erase(std::prev(groups_.end()));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> ValueGroups::FinishFirst(Evaluation& evaluation, RowsResult* out) {
  auto first = groups_.extract(groups_.begin());
  bytes_ -= first.mapped().bytes;
  THOLOS_RETURN_IF_ERROR(first.mapped().group.Finish(evaluation, out));
  return std::move(first.key());
}

}  // namespace tholos::cql
