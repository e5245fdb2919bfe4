#include "sstable/table_source.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/short_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "sstable/entry.h"
#include "sstable/header_value.h"

namespace tholos::sstable {
namespace {

// The addresses may lie outside of the block, which does no harm.
void PrefetchLaterRows(const char* row, bool reversed) {
  const auto at = reinterpret_cast<uintptr_t>(row);
  for (const uintptr_t distance : {768U, 832U, 896U})
    __builtin_prefetch(reinterpret_cast<const char*>(reversed ? at - distance : at + distance));
}

// With a partition's prefix, this is its PartitionEnd.
constexpr std::string_view kBehindRows = "\x02";
static_assert(kBehindRows[0] == kRowKind + 1);

}  // namespace

using base::Task;
using data::Step;

TableSource::TableSource(std::shared_ptr<const SSTable> table, const data::Selection& selection,
                         const Options& options)
    : selection_(selection),
      range_(options.range),
      cursor_(std::move(table), options.pattern, options.read_ahead_bytes_max),
      has_ranges_(cursor_.table().metadata().statistics.range_tombstones > 0),
      defers_static_rows_(options.defers_static_rows),
      ended_(options.empty || (selection.key.has_value() && !selection.Selects(*selection.key))),
      slices_(selection) {}

Task<absl::Status> TableSource::Wait() {
  return error_.ok() ? cursor_.Complete() : Task<absl::Status>::Ready(error_);
}

Step TableSource::Fail(absl::Status error) {
  error_ = std::move(error);
  return Step::kWait;
}

// Partitions -------------------------------------------------------------------------------------

Step TableSource::NextPartition() {
  stepping_ = false;
  while (true) {
    if (ended_ || (selection_.key.has_value() && started_ && !settled_)) return Step::kEnd;
    if (!settled_) {
      settled_ = true;
      if (!MoveToPartition()) return Step::kWait;
    }
    const std::optional<Step> step = at_slice_ ? TakeHeaderOfSlice() : TakeHeader();
    if (!step.has_value()) {
      at_slice_ = false;
      if (!SeekHeader()) return Step::kWait;
      continue;
    }
    settled_ = false;
    if (*step == Step::kPartition) {
      StartItems();
    } else {
      ended_ = true;
    }
    return *step;
  }
}

bool TableSource::MoveToPartition() {
  if (std::exchange(started_, true)) {
    if (at_next_partition_) return true;
    sought_.Assign(prefix_);
    sought_.Append(kBehindRows);
    return cursor_.TrySeekAtOrAfter(sought_.view());
  }
  if (!selection_.key.has_value()) return SeekHeader();
  // The read of one partition may begin with a slice of it.
  prefix_.reserve(sizeof(data::Token) + (2 * selection_.key->key.size()) + 2);
  AppendPartitionPrefix(selection_.key->token, selection_.key->key, &prefix_);
  slices_.Start(*selection_.key);
  at_slice_ = !slices_.empty() && (selection_.reversed || !slices_.lower().empty());
  seeks_left_ = slices_.size();
  return at_slice_ ? SeekSlice() : SeekHeader();
}

// To that of the first partition.
bool TableSource::SeekHeader() {
  if (selection_.key.has_value()) return cursor_.TrySeekAtOrAfter(prefix_);
  std::string start;
  if (range_.start != range_.end) {
    // Beyond the last token there is nothing: PartitionEnd of nothing is behind all of them.
    constexpr data::Token kMaxToken = std::numeric_limits<data::Token>::max();
    start = TokenStart(range_.start == kMaxToken ? kMaxToken : range_.start + 1);
  }
  if (selection_.after.has_value()) {
    std::string after = PartitionPrefix(selection_.after->key);
    if (!selection_.after->clustering.has_value()) after = PartitionEnd(after);
    start = std::max(start, after);
  }
  return cursor_.TrySeekAtOrAfter(start);
}

// The cursor has moved to the start of the partition's first slice. The partition's header is
// before that, so it is in the same block, or the block begins inside the partition.
std::optional<Step> TableSource::TakeHeaderOfSlice() {
  if (!cursor_.valid() || !cursor_.key().starts_with(prefix_)) return Step::kEnd;
  header_.key = *selection_.key;
  const Block& block = *cursor_.in_block().block();
  if (IsRowOf(block.first_key(), prefix_)) {
    const std::string_view indexed = cursor_.indexed_header();
    if (indexed.empty()) return std::nullopt;
    return TakeHeaderValue(indexed);
  }
  KeyBuffer key;
  key.Assign(prefix_);
  key.Append({&kHeaderKind, 1});
  const Block::Neighbours header = block.Around(key.view());
  if (!header.found) return Fail(cursor_.Corrupt("a row without its partition's header"));
  return TakeHeaderValue(header.after.value);
}

Step TableSource::TakeHeader() {
  if (!cursor_.valid()) return Step::kEnd;
  const std::string_view key = cursor_.key();
  if (selection_.key.has_value()) {
    if (!key.starts_with(prefix_)) return Step::kEnd;
    header_.key = *selection_.key;
  } else {
    const data::Token token_before = header_.key.token;
    const std::string_view prefix = key.substr(0, DecodePartitionOfEntry(key, &header_.key));
    if (prefix.empty()) return Fail(cursor_.Corrupt("malformed partition key"));
    if (header_.key.token <= token_before && prefix <= prefix_)
      return Fail(cursor_.Corrupt("partitions out of order"));
    base::AssignShort(prefix, &prefix_);
    // Partitions come in order: one that is not selected is beyond all that are.
    if (!range_.Contains(header_.key.token) || !selection_.Selects(header_.key)) return Step::kEnd;
  }
  if (!IsHeaderOf(key, prefix_))
    return Fail(cursor_.Corrupt("a row without its partition's header"));
  return TakeHeaderValue(cursor_.value());
}

Step TableSource::TakeHeaderValue(std::string_view value) {
  header_.static_row.reset();
  header_.deletion = {};
  static_body_ = {};
  if (value == std::string_view(&kBareHeader, 1)) return Step::kPartition;
  const absl::StatusOr<HeaderValue> split = SplitHeader(value);
  if (!split.ok()) return Fail(cursor_.Corrupt(base::ToStd(split.status().message())));
  header_.deletion = split->deletion;
  static_body_ = split->static_body;
  if (defers_static_rows_) return Step::kPartition;
  absl::Status decoded = DecodeStaticRow();
  return decoded.ok() ? Step::kPartition : Fail(std::move(decoded));
}

absl::Status TableSource::DecodeStaticRow() {
  if (static_body_.empty()) return absl::OkStatus();
  const absl::Status decoded =
      DecodeRow(std::exchange(static_body_, {}), &header_.static_row.emplace());
  return decoded.ok() ? decoded : cursor_.Corrupt(base::ToStd(decoded.message()));
}

// Rows and changes -------------------------------------------------------------------------------

void TableSource::StartItems() {
  at_next_partition_ = false;
  said_.clear();
  said_next_ = 0;
  row_body_ = {};
  in_effect_ = deletion_ = data::Deletion();
  changes_below_.reset();
  arrived_ = std::exchange(at_slice_, false);
  if (arrived_) {
    move_ = Move::kSeek;
    return;
  }
  slices_.Start(header_.key);
  seeks_left_ = slices_.size();
  // The first row follows the header.
  const bool seek = !slices_.empty() && (selection_.reversed || !slices_.lower().empty());
  move_ = seek ? Move::kSeek : Move::kStep;
  stepping_ = !seek && !slices_.empty();
}

bool TableSource::SkipTo(std::string_view at) {
  slices_.StartAt(at);
  seeks_left_ = slices_.size();
  move_ = Move::kSeek;
  stepping_ = at_next_partition_ = false;
  row_body_ = {};
  changes_below_.reset();
  said_.clear();
  said_next_ = 0;
  // If `at` is in a slice, the seek replaces this.
  Say(at, data::Deletion());
  return true;
}

Step TableSource::NextItem() {
  if (!stepping_) return NextOfAnyKind();
  settled_ = true;
  if (!(selection_.reversed ? cursor_.TryPrevious() : cursor_.TryNext())) {
    stepping_ = false;
    return Step::kWait;
  }
  if (cursor_.valid() && IsRowOf(cursor_.key(), prefix_)) {
    clustering_ = cursor_.key().substr(prefix_.size() + 1);
    body_ = cursor_.value();
    if (!body_.empty() && !BeginsWithChange(body_) && !IsBeyondSlice(clustering_)) {
      PrefetchLaterRows(body_.data(), selection_.reversed);
      settled_ = false;
      return Step::kRow;
    }
  }
  stepping_ = false;
  return NextOfAnyKind();
}

Step TableSource::NextOfAnyKind() {
  while (true) {
    // What a seek finds comes first, because it may replace a change at the slice's start.
    const bool seeks = move_ == Move::kSeek && !slices_.empty();
    if (!seeks) {
      if (const std::optional<Step> item = TakeItem()) return *item;
      if (slices_.empty()) return Step::kEnd;
    }
    if (!settled_ && !std::exchange(arrived_, false)) {
      // A seek ends in its slice or beyond it.
      if (seeks && seeks_left_ == 0) return Fail(cursor_.Corrupt("rows out of order"));
      settled_ = true;
      if (!MoveToItem()) return Step::kWait;
    }
    settled_ = false;
    if (absl::Status status = Arrive(); !status.ok()) return Fail(std::move(status));
  }
}

bool TableSource::MoveToItem() {
  if (move_ == Move::kSeek) return SeekSlice();
  return selection_.reversed ? cursor_.TryPrevious() : cursor_.TryNext();
}

// Forward to the last entry that is not beyond the slice's start, for what is in effect there;
// reversed to the last one in it.
bool TableSource::SeekSlice() {
  --seeks_left_;
  sought_.Assign(prefix_);
  if (selection_.reversed && slices_.upper().empty()) {
    sought_.Append(kBehindRows);
  } else {
    sought_.Append({&kRowKind, 1});
    sought_.Append(selection_.reversed ? slices_.upper() : slices_.lower());
  }
  if (!selection_.reversed) return cursor_.TrySeekAtOrBefore(sought_.view());
  return cursor_.TrySeekBefore(sought_.view());
}

// What the cursor's entry gives.
absl::Status TableSource::Arrive() {
  if (!cursor_.valid() || !cursor_.key().starts_with(prefix_)) {
    at_next_partition_ = !selection_.reversed;
    EndItems();
    return absl::OkStatus();
  }
  if (move_ == Move::kSeek) {
    THOLOS_RETURN_IF_ERROR(ArriveAtSlice());
    move_ = Move::kStep;
    if (!selection_.reversed && cursor_.key() < sought_.view()) return absl::OkStatus();
  }
  if (changes_below_.has_value()) {
    THOLOS_ASSIGN_OR_RETURN(in_effect_, InEffect());
    Say(*changes_below_, in_effect_);
    changes_below_.reset();
  }
  if (!IsRowOf(cursor_.key(), prefix_)) {
    if (!selection_.reversed) return cursor_.Corrupt("entries out of order");
    EndItems();
    return absl::OkStatus();
  }
  return ArriveAtEntry(cursor_.key().substr(prefix_.size() + 1));
}

absl::Status TableSource::ArriveAtSlice() {
  if (!has_ranges_) return absl::OkStatus();
  THOLOS_ASSIGN_OR_RETURN(in_effect_, InEffect());
  EnterSlice();
  return absl::OkStatus();
}

absl::Status TableSource::ArriveAtEntry(std::string_view clustering) {
  while (IsBeyondSlice(clustering)) {
    LeaveSlice();
    if (slices_.empty()) return absl::OkStatus();
    if (IsBeforeSlice(clustering)) {
      move_ = Move::kSeek;
      return absl::OkStatus();
    }
    EnterSlice();
  }
  absl::StatusOr<RowEntry> entry = DecodeRowEntry(cursor_.value());
  if (!entry.ok()) return cursor_.Corrupt(base::ToStd(entry.status().message()));
  if (entry->change.has_value()) {
    if (selection_.reversed) {
      if (!clustering.empty()) changes_below_ = clustering;  // below the empty key is nothing
    } else {
      in_effect_ = *entry->change;
      Say(clustering, in_effect_);
    }
  }
  row_body_ = entry->row;
  return absl::OkStatus();
}

// The partition has no further entries; what is in effect goes on through the other slices.
void TableSource::EndItems() {
  while (true) {
    LeaveSlice();
    if (slices_.empty()) return;
    EnterSlice();
  }
}

void TableSource::LeaveSlice() {
  const std::string_view end = selection_.reversed ? slices_.lower() : slices_.upper();
  if (has_ranges_ && !end.empty()) Say(end, data::Deletion());
  slices_.Pop();
}

// There is no entry between the slice's start and where in_effect_ is known to hold.
void TableSource::EnterSlice() {
  if (has_ranges_) Say(selection_.reversed ? slices_.upper() : slices_.lower(), in_effect_);
}

bool TableSource::IsBeyondSlice(std::string_view clustering) const {
  if (selection_.reversed) return clustering < slices_.lower();
  return !slices_.upper().empty() && clustering >= slices_.upper();
}

bool TableSource::IsBeforeSlice(std::string_view clustering) const {
  if (selection_.reversed) return !slices_.upper().empty() && clustering >= slices_.upper();
  return clustering < slices_.lower();
}

// The later of two changes at one place counts: one slice ends where the next begins.
void TableSource::Say(std::string_view at, const data::Deletion& deletion) {
  if (said_next_ < said_.size() && said_.back().at == at) {
    said_.back().deletion = deletion;
  } else {
    said_.push_back({std::string(at), deletion});
  }
}

std::optional<Step> TableSource::TakeItem() {
  while (said_next_ < said_.size()) {
    const data::DeletionChange& next = said_[said_next_++];
    if (next.deletion == deletion_) continue;
    clustering_ = next.at;
    deletion_ = next.deletion;
    return Step::kChange;
  }
  said_.clear();
  said_next_ = 0;
  if (row_body_.empty()) return std::nullopt;
  clustering_ = cursor_.key().substr(prefix_.size() + 1);
  body_ = std::exchange(row_body_, {});
  stepping_ = !changes_below_.has_value();
  return Step::kRow;
}

// From the cursor's entry on, up to the one behind it.
absl::StatusOr<data::Deletion> TableSource::InEffect() const {
  BlockCursor entry = cursor_.in_block();
  while (entry.valid() && IsRowOf(entry.key(), prefix_)) {
    const absl::StatusOr<RowEntry> decoded = DecodeRowEntry(entry.value());
    if (!decoded.ok()) return cursor_.Corrupt(base::ToStd(decoded.status().message()));
    if (decoded->change.has_value()) return *decoded->change;
    entry.Previous();
  }
  return data::Deletion();
}

}  // namespace tholos::sstable
