// The half of MergedRows that merges the rows and changes of one partition.
//
// Each input has one range deletion in effect. The greatest is that of the merge, and where it changes, the merge gives a change.
#include "storage/read/merged_rows.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/costly_check.h"
#include "data/codec.h"
#include "data/encoded_row.h"
#include "data/mutation_view.h"

namespace tholos::storage {
namespace {

// A seek costs about as much as stepping over this many rows.
constexpr uint8_t kCoveredBeforeSeek = 4;
// While one file waits for the disk, up to so many that overlap it are read beside it.
constexpr size_t kFilesWaitingMax = 8;

// The result has no body if it is malformed.
data::RowView ViewOfBody(std::string_view body) {
  base::Reader in(body);
  const data::RowView view = data::TakeRowBodyView(&in);
  return in.AtEnd() ? view : data::RowView();
}

}  // namespace

using data::Step;

// In the order of data/source.h.
inline bool MergedRows::IsBefore(const Input& a, const Input& b) const {
  const std::string_view a_at = a.cursor->clustering();
  const std::string_view b_at = b.cursor->clustering();
  if (!selection_.reversed) {
    const int order = a_at.compare(b_at);
    return order != 0 ? order < 0 : a.item == Step::kChange && b.item == Step::kRow;
  }
  // A change without a position is above everything.
  const bool a_first = a.item == Step::kChange && a_at.empty();
  const bool b_first = b.item == Step::kChange && b_at.empty();
  if (a_first || b_first) return a_first && !b_first;
  const int order = a_at.compare(b_at);
  return order != 0 ? order > 0 : a.item == Step::kRow && b.item == Step::kChange;
}

bool MergedRows::OpensLater(const Unopened& a, const Unopened& b) const {
  if (!selection_.reversed) return b.keys->lower < a.keys->lower;
  return !a.keys->upper.empty() && (b.keys->upper.empty() || a.keys->upper < b.keys->upper);
}

// Whether a file with these bounds may have an item that is not behind the next one.
inline bool MergedRows::IsReached(const data::Slice& keys) const {
  if (items_.empty()) return true;
  const std::string_view at = items_.front()->cursor->clustering();
  if (!selection_.reversed) return keys.lower <= at;
  return keys.upper.empty() ||
         (at < keys.upper && !(at.empty() && items_.front()->item == Step::kChange));
}

void MergedRows::OpenNextFile() {
  std::ranges::pop_heap(unopened_, std::bind_front(&MergedRows::OpensLater, this));
  const Unopened next = unopened_.back();
  unopened_.pop_back();
  if (next.file->table->metadata().statistics.max_timestamp < header_->deletion.timestamp ||
      !OpenIfItHasTheKey(*next.file))
    return;
  moving_.back()->item = Step::kPartition;
  members_.push_back(moving_.back());
  last_opened_ = next.keys;
}

inline void MergedRows::SiftDown() {
  Input** const heap = items_.data();
  for (size_t at = 0, child = 1; child < items_.size(); at = child, child = (2 * at) + 1) {
    if (child + 1 < items_.size() && IsBefore(*heap[child + 1], *heap[child])) ++child;
    if (!IsBefore(*heap[child], *heap[at])) return;
    std::swap(heap[at], heap[child]);
  }
}

// The input keeps its item until it moves.
MergedRows::Input* MergedRows::PopItem() {
  Input* const first = std::exchange(items_.front(), items_.back());
  items_.pop_back();
  SiftDown();
  return first;
}

// Those before `first` wait already. False: some must wait.
bool MergedRows::AdvanceItems(size_t first) {
  size_t waiting = first;
  for (Input* input : std::span(moving_).subspan(first)) {
    Step step = input->item == Step::kPartition ? input->cursor->NextPartition() : Step::kPartition;
    if (step == Step::kPartition) {
      input->item = Step::kEnd;
      step = input->cursor->NextItem();
    }
    if (step == Step::kWait) {
      moving_[waiting++] = input;
      continue;
    }
    input->item = step;
    if (step == Step::kEnd) continue;
    size_t at = items_.size();
    items_.push_back(input);
    for (; at > 0 && IsBefore(*input, *items_[(at - 1) / 2]); at = (at - 1) / 2)
      std::swap(items_[at], items_[(at - 1) / 2]);
  }
  Shorten(&moving_, waiting);
  return waiting == 0;
}

// A cold read of files with interleaved rows would otherwise wait for one after the other.
void MergedRows::OpenOverlappingFiles() {
  if (moving_.back()->item != Step::kPartition) return;
  const data::Slice& waited_for = *last_opened_;
  while (moving_.size() < kFilesWaitingMax && !unopened_.empty() &&
         !data::Intersection(waited_for, *unopened_.front().keys).IsEmpty()) {
    const size_t waiting = moving_.size();
    OpenNextFile();
    AdvanceItems(waiting);
  }
}

Step MergedRows::NextItem() {
  if (std::exchange(first_is_used_, false)) {
    Input& first = *items_.front();
    const Step step = first.cursor->NextItem();
    first.item = step == Step::kWait ? Step::kEnd : step;
    if (first.item != Step::kEnd) {
      SiftDown();
    } else {
      PopItem();
    }
    if (step == Step::kWait) {
      moving_.push_back(&first);
      return Step::kWait;
    }
  }
  while (true) {
    if (!moving_.empty() && !AdvanceItems()) {
      OpenOverlappingFiles();
      return Step::kWait;
    }
    if (unopened_.empty() || !IsReached(*unopened_.front().keys)) break;
    OpenNextFile();
  }
  if (items_.empty()) return Step::kEnd;
  if (items_.front()->newest < covering_.timestamp && SkipCovered()) return Step::kSkipped;
  return items_.front()->item == Step::kRow ? TakeRow() : TakeChange();
}

// All of the first input is older than the deletion in effect. That deletion holds at least up to the next item of the input
// that has it.
bool MergedRows::SkipCovered() {
  Input& first = *items_.front();
  const auto cover = std::ranges::find_if(
      members_, [this](const Input* member) { return member->range_deletion == range_deletion_; });
  const bool to_the_end = first.newest < header_->deletion.timestamp ||
                          (cover != members_.end() && (*cover)->item == Step::kEnd);
  if (to_the_end) {
    PopItem()->item = Step::kEnd;
    first.range_deletion = {};
    return true;
  }
  if (++first.covered < kCoveredBeforeSeek || cover == members_.end()) return false;
  first.covered = 0;
  const std::string_view end = (*cover)->cursor->clustering();
  const data::Deletion said = first.cursor->deletion();
  if (end.empty() || !IsBefore(first, **cover) || !first.cursor->SkipTo(end)) return false;
  first.range_deletion = said;
  first_is_used_ = true;
  return true;
}

inline bool MergedRows::HasSameItem(size_t index) const {
  return index < items_.size() && items_[index]->item == source_->item &&
         items_[index]->cursor->clustering() == clustering_;
}

Step MergedRows::TakeChange() {
  source_ = items_.front();
  clustering_ = source_->cursor->clustering();
  while (HasSameItem(0)) {
    Input* const input = moving_.emplace_back(PopItem());
    input->range_deletion = input->cursor->deletion();
  }
  data::Deletion deletion;
  for (const Input* member : members_) deletion = data::Reconcile(deletion, member->range_deletion);
  if (header_->deletion.Covers(deletion.timestamp)) deletion = {};
  if (deletion == range_deletion_) return Step::kSkipped;
  range_deletion_ = deletion;
  covering_ = deletion.live() ? header_->deletion : deletion;
  return Step::kChange;
}

void MergedRows::CheckOrderOfRow() {
  if (checked_ != nullptr && checked_->key == header_->key) {
    const int order = clustering_.compare(checked_->clustering.value_or(""));
    THOLOS_CHECK(selection_.reversed ? order < 0 : order > 0) << "a merge has rows out of order";
  } else {
    THOLOS_CHECK(checked_ == nullptr || checked_->key < header_->key)
        << "a merge has partitions out of order";
    checked_ = std::make_unique<data::Position>(data::Position{header_->key});
  }
  checked_->clustering = clustering_;
}

inline Step MergedRows::TakeRow() {
  Input* const first = items_.front();
  source_ = first;
  clustering_ = first->cursor->clustering();
  body_ = first->cursor->body();
  if (base::runs_costly_checks) [[unlikely]]
    CheckOrderOfRow();
  if (HasSameItem(1) || HasSameItem(2)) return TakeVersions();
  first_is_used_ = true;
  if (!covering_.live()) {
    const data::RowView row = ViewOfBody(body_);
    if (row.body.empty()) return TakeDecoded({&first, 1});
    if (covering_.Covers(row.max_timestamp)) return Step::kSkipped;
    if (covering_.Covers(row.min_timestamp)) return TakeDecoded({&first, 1});
  }
  if (first->may_have_dropped_cells && dropped_.MayBeInBody(body_)) return TakeDecoded({&first, 1});
  return Step::kRow;
}

// A row that was overwritten as a whole needs no decoding.
Step MergedRows::TakeVersions() {
  while (HasSameItem(0)) moving_.push_back(PopItem());
  if (options_.reduces_for != nullptr && TakeReduced()) return Step::kRow;
  data::RowView newest = ViewOfBody(body_);
  for (const Input* input : std::span(moving_).subspan(1)) {
    const data::RowView other = ViewOfBody(input->cursor->body());
    if (newest.body.empty() || other.body.empty()) return TakeDecoded(moving_);
    if (data::Supersedes(other, newest)) {
      newest = other;
      source_ = input;
    } else if (!data::Supersedes(newest, other)) {
      return TakeDecoded(moving_);
    }
  }
  if (covering_.Covers(newest.min_timestamp) ||
      (source_->may_have_dropped_cells && dropped_.MayBeInBody(newest.body)))
    return TakeDecoded(moving_);
  body_ = newest.body;
  return Step::kRow;
}

// Merges only the needed cells of large versions. False: the row needs a witness, which only the whole versions have.
bool MergedRows::TakeReduced() {
  constexpr size_t kLargeBodyBytes = 1024;
  if (std::ranges::none_of(moving_, [](const Input* input) {
        return input->cursor->body().size() >= kLargeBodyBytes;
      }))
    return false;
  const data::ReadCommand& command = *options_.reduces_for;
  if (!command.columns.has_value()) return false;
  const data::NeededCells needed{*command.columns, command.elements};
  data::Row merged;
  for (const Input* input : moving_) {
    const std::string_view body = input->cursor->body();
    base::Reader in(data::KeepColumns(needed, command.now_seconds, body, &merged_body_).has_value()
                        ? std::string_view(merged_body_)
                        : body);
    data::Row version;
    if (!data::DecodeRowBody(&in, &version).ok() || !in.AtEnd()) return false;
    data::MergeInto(&merged, std::move(version));
  }
  data::ApplyDeletion(&merged, covering_);
  dropped_.RemoveFrom(&merged);
  std::erase_if(merged.cells,
                [&needed](const data::Cell& cell) { return !needed.Has(cell.column, cell.path); });
  if (!merged.LiveAt(command.now_seconds)) return false;
  merged_body_.clear();
  data::EncodeRowBody(merged, &merged_body_);
  body_ = merged_body_;
  return true;
}

Step MergedRows::TakeDecoded(std::span<Input* const> versions) {
  data::Row merged;
  for (const Input* input : versions) {
    data::Row version;
    base::Reader in(input->cursor->body());
    if (!data::DecodeRowBody(&in, &version).ok() || !in.AtEnd()) {
      error_ = input->cursor->MalformedRow();
      return Step::kWait;
    }
    data::MergeInto(&merged, std::move(version));
  }
  data::ApplyDeletion(&merged, covering_);
  dropped_.RemoveFrom(&merged);
  if (merged.IsEmpty()) return Step::kSkipped;
  merged_body_.clear();
  data::EncodeRowBody(merged, &merged_body_);
  body_ = merged_body_;
  return Step::kRow;
}

absl::Status MergedRows::MalformedRow() const { return source_->cursor->MalformedRow(); }

}  // namespace tholos::storage
