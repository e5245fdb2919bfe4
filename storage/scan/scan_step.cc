#include "storage/scan/scan_step.h"

#include <algorithm>
#include <utility>

#include "base/async/loop.h"
#include "base/checksum.h"
#include "base/status_macros.h"
#include "data/codec.h"
#include "sstable/entry.h"

namespace tholos::storage {
namespace {

// A turn of the shard takes this many bytes of entries, which is some hundred rows.
constexpr uint64_t kScanTurnBytes = 64 << 10;
constexpr size_t kScanDigestBytes = 8 << 10;

}  // namespace

base::Task<absl::Status> ScanStep::Run(std::deque<ScanCursor>* cursors) {
  inputs_.clear();
  for (ScanCursor& cursor : *cursors) inputs_.push_back({.cursor = &cursor});
  unplaced_ = inputs_.size();
  while (!inputs_.empty() && !ended()) {
    THOLOS_CO_RETURN_IF_ERROR(RunUntilBlocked());
    if (turn_bytes_ >= kScanTurnBytes) {
      turn_bytes_ = 0;
      co_await base::Yield();
      if (clock_.Now() >= deadline_)
        co_return absl::DeadlineExceededError("storage: the deadline passed during a scan");
    } else if (unplaced_ > 0) {
      THOLOS_CO_RETURN_IF_ERROR(co_await inputs_[unplaced_ - 1].cursor->Load());
    }
  }
  EndPartition();
  co_return absl::OkStatus();
}

// Returns at the end, when the turn is over, or when the last unplaced input must load a block.
absl::Status ScanStep::RunUntilBlocked() {
  while (turn_bytes_ < kScanTurnBytes && !ended()) {
    while (unplaced_ > 0) {
      if (!inputs_[unplaced_ - 1].cursor->TryNext()) return absl::OkStatus();
      PlaceFirst();
    }
    if (inputs_.empty()) break;
    THOLOS_RETURN_IF_ERROR(TakeFirstEntry());
  }
  return absl::OkStatus();
}

// Sorts in the input that has just advanced. The range tombstone of an exhausted input reaches to
// the end of the partition.
inline void ScanStep::PlaceFirst() {
  size_t i = --unplaced_;
  const ScanCursor& cursor = *inputs_[i].cursor;
  if (!cursor.valid()) {
    ended_deletion_ = data::Reconcile(ended_deletion_, inputs_[i].range_deletion);
    may_tie_ = true;
    inputs_.erase(inputs_.begin() + static_cast<ptrdiff_t>(i));
    return;
  }
  for (; i + 1 < inputs_.size(); ++i) {
    const int order = cursor.key().compare(inputs_[i + 1].cursor->key());
    may_tie_ |= order == 0;
    if (order <= 0) break;
    std::swap(inputs_[i], inputs_[i + 1]);
    may_tie_ = true;
  }
}

inline absl::Status ScanStep::TakeFirstEntry() {
  const ScanCursor& first = *inputs_[0].cursor;
  const std::string_view key = first.key();
  size_t inputs = 1;
  if (std::exchange(may_tie_, false)) {
    while (inputs < inputs_.size() && inputs_[inputs].cursor->key() == key) ++inputs;
    may_tie_ = inputs > 1;
  }
  turn_bytes_ += inputs * (key.size() + first.value().size());
  unplaced_ = inputs;
  return !prefix_.empty() && key.starts_with(prefix_) ? TakeRow(inputs) : TakeHeader(inputs);
}

absl::Status ScanStep::TakeHeader(size_t inputs) {
  EndPartition();
  const ScanCursor& first = *inputs_[0].cursor;
  const std::string_view prefix = first.key().substr(0, first.key().size() - 1);
  absl::StatusOr<data::DecoratedKey> key = sstable::DecodePartitionPrefix(prefix);
  if (!key.ok() || first.key().back() != sstable::kHeaderKind)
    return first.Locate(absl::DataLossError("a row without its partition's header"));
  const bool full =
      entries_ >= command_.rows_max || bytes_ >= data::kScanStepBytes || aggregator_.IsFull();
  if (full && entries_ > 0 && key->token != header_.key.token) {
    result_.end = header_.key.token;
    unplaced_ = 0;
    return absl::OkStatus();
  }
  header_ = {.key = *std::move(key)};
  for (size_t i = 0; i < inputs; ++i) {
    data::PartitionHeader one;
    const absl::Status decoded = sstable::DecodeHeader(inputs_[i].cursor->value(), &one);
    if (!decoded.ok()) return inputs_[i].cursor->Locate(decoded);
    header_.deletion = data::Reconcile(header_.deletion, one.deletion);
    if (!one.static_row.has_value()) continue;
    if (!header_.static_row.has_value()) header_.static_row.emplace();
    data::MergeInto(&*header_.static_row, *std::move(one.static_row));
  }
  if (header_.static_row.has_value()) {
    data::ApplyDeletion(&*header_.static_row, header_.deletion);
    Expire(&*header_.static_row);
    if (header_.static_row->IsEmpty()) header_.static_row.reset();
  }
  for (Input& input : inputs_) input.range_deletion = {};
  ended_deletion_ = {};
  covering_ = header_.deletion;
  result_.tombstones += covering_.live() ? 0 : 1;
  prefix_.assign(prefix).push_back(sstable::kRowKind);
  encoded_.clear();
  sstable::EncodeHeader(header_, &encoded_);
  Count('p', prefix, encoded_);
  aggregator_.BeginPartition(header_.key);
  return absl::OkStatus();
}

void ScanStep::EndPartition() {
  if (prefix_.empty()) return;
  prefix_.clear();
  const std::optional<data::Row>& row = header_.static_row;
  if (aggregator_.partition_has_rows() || !row.has_value()) return;
  const auto is_live = [&](const data::Cell& cell) { return cell.LiveAt(command_.now_seconds); };
  if (std::ranges::any_of(row->cells, is_live)) aggregator_.AddStaticRowAlone();
}

inline absl::Status ScanStep::TakeRow(size_t inputs) {
  const ScanCursor& first = *inputs_[0].cursor;
  const std::string_view clustering = first.key().substr(prefix_.size());
  if (inputs > 1 || !aggregator_.TryAddEncoded(first.value(), covering_))
    return TakeDecodedRow(clustering, inputs);
  Count('r', clustering, first.value());
  return absl::OkStatus();
}

absl::Status ScanStep::TakeDecodedRow(std::string_view clustering, size_t inputs) {
  bool has_row = false;
  bool has_change = false;
  for (size_t i = 0; i < inputs; ++i) {
    const ScanCursor& cursor = *inputs_[i].cursor;
    const absl::StatusOr<sstable::RowEntry> entry = sstable::DecodeRowEntry(cursor.value());
    if (!entry.ok()) return cursor.Locate(entry.status());
    if (entry->change.has_value()) {
      has_change = true;
      inputs_[i].range_deletion = *entry->change;
    }
    if (entry->row.empty()) continue;
    data::Row other;
    const absl::Status decoded = sstable::DecodeRow(entry->row, has_row ? &other : &row_);
    if (!decoded.ok()) return cursor.Locate(decoded);
    if (std::exchange(has_row, true)) data::MergeInto(&row_, std::move(other));
  }
  if (has_change) UpdateCovering(clustering);
  if (!has_row) return absl::OkStatus();
  data::ApplyDeletion(&row_, covering_);
  Expire(&row_);
  if (row_.IsEmpty()) return absl::OkStatus();
  encoded_.clear();
  data::EncodeRowBody(row_, &encoded_);
  Count('r', clustering, encoded_);
  return aggregator_.AddRow(row_);
}

void ScanStep::UpdateCovering(std::string_view clustering) {
  data::Deletion deletion = ended_deletion_;
  for (const Input& input : inputs_) deletion = data::Reconcile(deletion, input.range_deletion);
  if (deletion.live() || header_.deletion.Covers(deletion.timestamp)) deletion = header_.deletion;
  if (deletion == covering_) return;
  covering_ = deletion;
  result_.tombstones += deletion == header_.deletion ? 0 : 1;
  encoded_.clear();
  sstable::EncodeChange(deletion, &encoded_);
  Count('c', clustering, encoded_);
}

void ScanStep::Expire(data::Row* row) {
  data::ExpireRow(row, command_.now_seconds);
  result_.tombstones += (row->deletion.live() ? 0 : 1) + row->complex_deletions.size();
  for (const data::Cell& cell : row->cells) result_.tombstones += cell.tombstone ? 1 : 0;
}

// Adds an entry of the merged data to the limits and to the digest.
inline void ScanStep::Count(char kind, std::string_view key, std::string_view value) {
  ++entries_;
  bytes_ += key.size() + value.size();
  if (!command_.wants_digest) return;
  undigested_.push_back(kind);
  base::PutBytes(&undigested_, key);
  base::PutBytes(&undigested_, value);
  if (undigested_.size() >= kScanDigestBytes) FoldDigest();
}

void ScanStep::FoldDigest() {
  base::PutFixed64(&undigested_, result_.digest.high);
  base::PutFixed64(&undigested_, result_.digest.low);
  result_.digest = base::ContentHash128(undigested_);
  undigested_.clear();
}

data::ScanResult ScanStep::Finish() {
  if (command_.wants_digest) FoldDigest();
  result_.groups = aggregator_.TakeGroups();
  return std::move(result_);
}

}  // namespace tholos::storage
