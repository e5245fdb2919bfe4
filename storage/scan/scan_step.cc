#include "storage/scan/scan_step.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/async/loop.h"
#include "base/checksum.h"
#include "base/coding.h"
#include "base/status_macros.h"
#include "data/codec.h"
#include "data/encoded_row.h"
#include "sstable/entry.h"
#include "sstable/header_value.h"
#include "storage/read/pause.h"

namespace tholos::storage {
namespace {

// The clock is read after this many bytes of entries, which is about a hundred rows.
constexpr uint64_t kScanTurnBytes = 16 << 10;
constexpr size_t kScanDigestBytes = 8 << 10;
// A step for rows gives up at this multiple of its limits, which only a very large partition reaches.
// Ordinary reads can end a page inside it.
constexpr uint64_t kScanOverrunMax = 4;

// `prefix` has at least 8 bytes. Prefixes are short, so this avoids a call of memcmp for each row.
inline bool StartsWithWords(std::string_view key, std::string_view prefix) {
  if (key.size() < prefix.size()) return false;
  const auto differ = [&](size_t at) {
    return base::LoadFixed64(key.begin() + at) ^ base::LoadFixed64(prefix.begin() + at);
  };
  uint64_t difference = differ(prefix.size() - 8);
#pragma clang loop vectorize(disable) unroll(disable)
  for (size_t at = 0; at + 8 < prefix.size(); at += 8) difference |= differ(at);
  return difference == 0;
}

bool IsBareHeader(std::string_view value) {
  return value == std::string_view(&sstable::kBareHeader, 1);
}

struct ReducedStaticRow {
  data::Row row;
  uint32_t deletions = 0;  // of the whole row
};

// What the command needs of a large static row. Nothing: the header has a tombstone or a dead cell, or is small or malformed, and
// must be decoded.
std::optional<ReducedStaticRow> ReduceStaticRow(std::string_view header,
                                                const data::ScanCommand& command) {
  constexpr size_t kLargeHeaderBytes = 128;
  if (header.size() < kLargeHeaderBytes) return std::nullopt;
  const absl::StatusOr<sstable::HeaderValue> parts = sstable::SplitHeader(header);
  if (!parts.ok() || !parts->deletion.live()) return std::nullopt;
  const data::RowFacts facts = data::InspectRow(parts->static_body, command.now_seconds);
  std::string body;
  if (facts.body_bytes != parts->static_body.size() || facts.dead_cells > 0 ||
      !data::KeepColumns({command.projection}, command.now_seconds, parts->static_body, &body))
    return std::nullopt;
  ReducedStaticRow reduced{.deletions = facts.deletions};
  if (!sstable::DecodeRow(body, &reduced.row).ok()) return std::nullopt;
  return reduced;
}

}  // namespace

base::Task<absl::Status> ScanStep::Run(std::deque<ScanCursor>* cursors) {
  for (ScanCursor& cursor : *cursors) unopened_.push_back(&cursor);
  std::ranges::sort(unopened_, std::greater(), &ScanCursor::first_token);
  while (!(inputs_.empty() && unopened_.empty()) && !ended()) {
    THOLOS_CO_RETURN_IF_ERROR(RunUntilBlocked());
    EndIfTooLarge();
    if (turn_bytes_ >= kScanTurnBytes) {
      turn_bytes_ = 0;
      if (base::SliceIsOver()) THOLOS_CO_RETURN_IF_ERROR(co_await PauseRead(clock_, deadline_));
    } else if (unplaced_ > 0) {
      THOLOS_CO_RETURN_IF_ERROR(co_await inputs_[unplaced_ - 1].cursor->Load());
    }
  }
  EndPartition();
  EndIfTooLarge();
  co_return absl::OkStatus();
}

// Adds an entry of the merged data to the limits and to the digest.
[[gnu::always_inline]] inline void ScanStep::Count(char kind, std::string_view key,
                                                   std::string_view value) {
  ++entries_;
  rows_ += kind == 'r' ? 1 : 0;
  bytes_ += key.size() + value.size();
  if (command_.wants_digest) Digest(kind, key, value);
}

[[gnu::always_inline]] inline __uint128_t ScanStep::RankOf(std::string_view key) const {
  const __uint128_t token = base::LoadBigEndian64(key.begin());
  if (prefix_.empty() || !StartsWithWords(key, prefix_)) return token << 64 | kOutside;
  const size_t size = key.size() - prefix_.size();
  const uint64_t behind_key = size < 8 ? ~uint64_t{0} >> 8 * size : 0;
  const uint64_t bytes = base::LoadBigEndian64(key.begin() + prefix_.size()) & ~behind_key;
  return token << 64 | std::min(bytes, kOutside - 1);
}

// Sorts in the input that has just advanced.
[[gnu::always_inline]] inline void ScanStep::PlaceFirst() {
  auto input = inputs_.begin() + static_cast<ptrdiff_t>(--unplaced_);
  if (!input->cursor->valid()) return DropExhausted(unplaced_);
  Input placed = *input;
  placed.rank = RankOf(placed.cursor->key());
  for (auto next = input + 1; next != inputs_.end(); input = next++) {
    if (placed.rank < next->rank) break;
    if (placed.rank == next->rank && placed.cursor->key() <= next->cursor->key()) break;
    *input = *next;
  }
  *input = placed;
}

// The range tombstone of an exhausted input reaches to the end of the partition.
void ScanStep::DropExhausted(size_t input) {
  ended_deletion_ = data::Reconcile(ended_deletion_, inputs_[input].range_deletion);
  inputs_[input].cursor->Close();
  inputs_.erase(inputs_.begin() + static_cast<ptrdiff_t>(input));
}

// Returns at the end, when the turn is over, or when the last unplaced input must load a block.
absl::Status ScanStep::RunUntilBlocked() {
  while (turn_bytes_ < kScanTurnBytes && !ended()) {
    while (unplaced_ > 0) {
      if (!inputs_[unplaced_ - 1].cursor->TryNext()) return absl::OkStatus();
      PlaceFirst();
    }
    TakePlainRows();
    if (unplaced_ > 0 || turn_bytes_ >= kScanTurnBytes) break;
    if (OpenNextCursor()) continue;
    if (inputs_.empty()) break;
    THOLOS_RETURN_IF_ERROR(TakeFirstEntry());
  }
  return absl::OkStatus();
}

// The inner loop: rows that one input alone has and that need no decoding. It leaves an input unplaced
// only if that must load a block.
void ScanStep::TakePlainRows() {
  while (turn_bytes_ < kScanTurnBytes && !inputs_.empty() && inputs_[0].is_row()) {
    ScanCursor& first = *inputs_[0].cursor;
    const std::string_view key = first.key();
    if (inputs_.size() > 1 && inputs_[1].rank == inputs_[0].rank && inputs_[1].cursor->key() == key)
      return;
    const std::string_view clustering = key.substr(prefix_.size());
    if (first.may_have_dropped_cells ||
        !aggregator_.TryAddEncoded(clustering, first.value(), covering_))
      return;
    Count('r', clustering, first.value());
    turn_bytes_ += key.size() + first.value().size();
    unplaced_ = 1;
    if (!first.TryNext()) return;
    PlaceFirst();
  }
}

// An SSTable is not read before the merge has reached its first token.
bool ScanStep::OpenNextCursor() {
  if (unopened_.empty()) return false;
  const __uint128_t token = Memtable::KeyOf(unopened_.back()->first_token(), "").prefix;
  if (!inputs_.empty() && inputs_[0].rank >> 64 < token) return false;
  unopened_.back()->Open();
  inputs_.insert(inputs_.begin(), {.cursor = unopened_.back()});
  unopened_.pop_back();
  unplaced_ = 1;
  return true;
}

absl::Status ScanStep::TakeFirstEntry() {
  const Input& first = inputs_[0];
  const std::string_view key = first.cursor->key();
  size_t inputs = 1;
  while (inputs < inputs_.size() && inputs_[inputs].rank == first.rank &&
         inputs_[inputs].cursor->key() == key) {
    ++inputs;
  }
  turn_bytes_ += inputs * (key.size() + first.cursor->value().size());
  unplaced_ = inputs;
  return first.is_row() ? TakeDecodedRow(key.substr(prefix_.size()), inputs) : TakeHeader(inputs);
}

void ScanStep::EndIfTooLarge() {
  const bool overrun = entries_ / kScanOverrunMax > command_.rows_max ||
                       bytes_ / kScanOverrunMax > data::kScanStepBytes;
  if (!aggregator_.IsTooLarge() && !(overrun && command_.output == data::ScanOutput::kRows)) return;
  result_.too_large = true;
  result_.end = header_.key.token;
  unplaced_ = 0;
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
  encoded_.clear();
  if (!TryTakeReducedHeader(inputs)) THOLOS_RETURN_IF_ERROR(MergeHeaders(inputs));
  if (std::exchange(has_range_deletions_, false))
    for (Input& input : inputs_) input.range_deletion = {};
  ended_deletion_ = {};
  covering_ = header_.deletion;
  result_.tombstones += covering_.live() ? 0 : 1;
  if (!covering_.live()) purgeable_.Add(header_.key, covering_);
  prefix_.assign(prefix).push_back(sstable::kRowKind);
  Count('p', prefix, encoded_);
  aggregator_.BeginPartition(header_.key, header_.static_row);
  return absl::OkStatus();
}

// A header that only one input has is canonical, so it counts as it is encoded.
bool ScanStep::TryTakeReducedHeader(size_t inputs) {
  const ScanCursor* only = nullptr;
  for (size_t i = 0; i < inputs; ++i) {
    if (!IsBareHeader(inputs_[i].cursor->value()) &&
        std::exchange(only, inputs_[i].cursor) != nullptr)
      return false;
  }
  if (only == nullptr || only->may_have_dropped_cells) return false;
  std::optional<ReducedStaticRow> reduced = ReduceStaticRow(only->value(), command_);
  if (!reduced.has_value()) return false;
  header_.static_row = std::move(reduced->row);
  result_.tombstones += reduced->deletions;
  encoded_ = only->value();
  return true;
}

absl::Status ScanStep::MergeHeaders(size_t inputs) {
  for (size_t i = 0; i < inputs; ++i) {
    if (IsBareHeader(inputs_[i].cursor->value())) continue;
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
  sstable::EncodeHeader(header_, &encoded_);
  return absl::OkStatus();
}

void ScanStep::EndPartition() {
  if (!prefix_.empty()) aggregator_.EndPartition();
  prefix_.clear();
}

absl::Status ScanStep::TakeDecodedRow(std::string_view clustering, size_t inputs) {
  bool has_row = false;
  bool has_change = false;
  for (size_t i = 0; i < inputs; ++i) {
    const ScanCursor& cursor = *inputs_[i].cursor;
    const absl::StatusOr<sstable::RowEntry> entry = sstable::DecodeRowEntry(cursor.value());
    if (!entry.ok()) return cursor.Locate(entry.status());
    if (entry->change.has_value()) {
      has_change = has_range_deletions_ = true;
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
  return aggregator_.AddRow(clustering, row_);
}

void ScanStep::UpdateCovering(std::string_view clustering) {
  data::Deletion deletion = ended_deletion_;
  for (const Input& input : inputs_) deletion = data::Reconcile(deletion, input.range_deletion);
  if (deletion.live() || header_.deletion.Covers(deletion.timestamp)) deletion = header_.deletion;
  if (deletion == covering_) return;
  covering_ = deletion;
  result_.tombstones += deletion == header_.deletion ? 0 : 1;
  purgeable_.Add(header_.key, deletion);
  encoded_.clear();
  sstable::EncodeChange(deletion, &encoded_);
  Count('c', clustering, encoded_);
}

void ScanStep::Expire(data::Row* row) {
  dropped_.RemoveFrom(row);
  data::ExpireRow(row, command_.now_seconds);
  result_.tombstones += (row->deletion.live() ? 0 : 1) + row->complex_deletions.size();
  for (const data::Cell& cell : row->cells) result_.tombstones += cell.tombstone ? 1 : 0;
  if (!row->IsEmpty()) purgeable_.Add(header_.key, *row);
}

void ScanStep::Digest(char kind, std::string_view key, std::string_view value) {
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
  result_.tombstones += aggregator_.complex_deletions();
  if (result_.too_large) return std::move(result_);
  result_.groups = aggregator_.TakeGroups();
  result_.partitions = aggregator_.TakePartitions();
  if (command_.output == data::ScanOutput::kRows) result_.scanned_rows = rows_;
  return std::move(result_);
}

}  // namespace tholos::storage
