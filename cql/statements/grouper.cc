#include "cql/statements/grouper.h"

#include <utility>

#include "base/status_macros.h"

namespace tholos::cql {

using Next = RowReader::Next;

absl::Status Grouper::Start(Evaluation evaluation, Request& request) {
  evaluation_.emplace(std::move(evaluation));
  if (!options_.grouping) return absl::OkStatus();
  THOLOS_ASSIGN_OR_RETURN(Evaluation key, options_.grouping->Bind(request));
  key_evaluation_.emplace(std::move(key));
  return absl::OkStatus();
}

Next Grouper::Take(const RowView& view) {
  absl::StatusOr<Next> next = TakeRow(view);
  if (next.ok()) return *next;
  status_ = next.status();
  return Next::kStop;
}

absl::Status Grouper::Finish() {
  const bool empty_result = group_.empty() && options_.grouping;
  return empty_result ? absl::OkStatus() : FinishGroup();
}

// Without a grouping, a partition is read again only if none of its rows was taken.
absl::Status Grouper::Mark() {
  if (!options_.grouping) return absl::OkStatus();
  if (!group_.empty()) THOLOS_RETURN_IF_ERROR(FinishGroup());
  return answer_.Mark();
}

void Grouper::Rewind() {
  if (!options_.grouping) return;
  group_.Reset();
  answer_.Rewind();
}

absl::StatusOr<Next> Grouper::TakeRow(const RowView& view) {
  if (options_.grouping) {
    THOLOS_ASSIGN_OR_RETURN(const Next next, Separate(view));
    if (next != Next::kMore) return next;
  }
  evaluation_->view = &view;
  THOLOS_RETURN_IF_ERROR(group_.Add(*evaluation_));
  return options_.first_row_only ? Next::kSkipPartition : Next::kMore;
}

absl::StatusOr<Next> Grouper::Separate(const RowView& view) {
  key_evaluation_->view = &view;
  THOLOS_ASSIGN_OR_RETURN(std::string key, options_.grouping->KeyOf(*key_evaluation_));
  const bool same_partition = *view.partition == partition_;
  if (!group_.empty() && same_partition && key == key_) return Next::kMore;
  if (!group_.empty()) {
    THOLOS_RETURN_IF_ERROR(FinishGroup());
    if (same_partition) ++reader_.state().partition_rows;
    if (same_partition && !wants_later_groups_) return Next::kSkipPartition;
  }
  if (LimitReached()) return Next::kStopBefore;
  const std::optional<uint32_t>& limit = options_.per_partition_limit;
  if (limit && reader_.state().partition_rows >= *limit) return Next::kSkipPartition;
  if (IsLate() || answer_.StopsReader(reader_.isolates())) return Next::kStopBefore;
  partition_ = *view.partition;
  key_index_ = reader_.state().key_index;
  key_ = std::move(key);
  clustering_ = reader_.clustering();
  return Next::kMore;
}

absl::Status Grouper::FinishGroup() {
  if (reader_.state().remaining) --*reader_.state().remaining;
  THOLOS_RETURN_IF_ERROR(group_.Finish(*evaluation_, answer_.next()));
  wants_later_groups_ = answer_.Added({key_index_, clustering_});
  return absl::OkStatus();
}

}  // namespace tholos::cql
