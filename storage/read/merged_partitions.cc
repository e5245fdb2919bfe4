// The half of MergedRows that opens inputs and merges their partitions.
#include <algorithm>
#include <functional>
#include <utility>

#include "base/async/when_all.h"
#include "base/costly_check.h"
#include "base/status_macros.h"
#include "sstable/partition_marks.h"
#include "sstable/table_source.h"
#include "storage/read/cursor_memory.h"
#include "storage/read/merged_rows.h"

namespace tholos::storage {
namespace {

const data::DecoratedKey& PartitionKeyOf(const auto* input) {
  return input->cursor->partition().key;
}
constexpr auto kOnLaterPartition = [](const auto* a, const auto* b) {
  return PartitionKeyOf(b) < PartitionKeyOf(a);
};

// Earlier pages of a read of one partition have had all of these keys.
bool IsPassed(const data::Slice& keys, const data::Selection& selection) {
  const std::optional<data::Position>& after = selection.after;
  if (!after.has_value() || after->key != selection.key || !after->clustering.has_value())
    return false;
  if (selection.reversed) return keys.lower >= *after->clustering;
  return !keys.upper.empty() && keys.upper <= *after->clustering;
}

}  // namespace

MergedRows::MergedRows(const data::Selection& selection, data::DroppedCells dropped,
                       const Options& options)
    : selection_(selection), dropped_(std::move(dropped)), options_(options) {}

bool MergedRows::IsNeeded(const ViewedFile& file) const {
  const std::optional<sstable::ClusteringBounds>& bounds = file.table->metadata().statistics.bounds;
  return !bounds.has_value() ||
         (bounds->has_headers && !options_.faults.Has("needed_file_skipped")) ||
         bounds->Overlaps(selection_.slices);
}

void MergedRows::AddPartitionOf(const TableView& view) {
  const data::DecoratedKey& key = merged_header_.key = *selection_.key;
  if (!selection_.Selects(key)) {
    started_ = true;
    return;
  }
  inputs_.reserve(view.memtables.size() + view.runs.size());
  filter_hash_ = sstable::FilterHash(key.key);
  AddMemtables(view, MemtableReader::kOwner);
  for (const SortedRun& run : view.runs) {
    const auto piece = FirstPieceFrom(run, key.token);
    if (piece == run.end() || piece->tokens.first > key.token) continue;
    const auto [is_always_needed, keys] = sstable::ExtentOf(*piece->file->table, key, filter_hash_);
    if (is_always_needed) {
      if (!options_.faults.Has("needed_file_skipped") || IsNeeded(*piece->file))
        OpenIfItHasTheKey(*piece->file);
    } else if (keys != nullptr && sstable::Overlaps(*keys, selection_.slices) &&
               !IsPassed(*keys, selection_)) {
      unopened_.push_back({piece->file, keys});
    }
  }
  std::ranges::make_heap(unopened_, std::bind_front(&MergedRows::OpensLater, this));
}

void MergedRows::AddRangeOf(const RangeView& view) {
  range_ = &view;
  size_t inputs = view.runs();
  for (size_t i = 0; i < view.shards().size(); ++i) {
    inputs += view.shards()[i]->memtables.size();
    unreached_.push_back({.token = view.first_tokens()[i], .shard = i});
  }
  inputs_.reserve(inputs);
  read_ahead_bytes_max_ = std::min(options_.read_ahead_bytes / std::max<size_t>(inputs, 1),
                                   sstable::TableCursor::kReadAheadBytesMax);
  std::ranges::make_heap(unreached_, std::greater(), &Unreached::token);
  for (const SortedRun& run : view.shared_runs()) AddRun(run);
}

void MergedRows::AddMemtables(const TableView& view, MemtableReader reader) {
  for (const auto& memtable : view.memtables) {
    auto cursor = MemtableCursor(memtable, selection_, reader);
    if (cursor == nullptr) continue;
    moving_.push_back(&inputs_.emplace_back(
        Input{.cursor = std::move(cursor), .may_have_dropped_cells = !dropped_.empty()}));
  }
}

void MergedRows::AddRun(const SortedRun& run) {
  const std::span<const FilePiece> pieces = PiecesIn(run, range_->tokens());
  if (!pieces.empty()) AwaitNextPiece(&inputs_.emplace_back(Input{.later_pieces = pieces}));
}

void MergedRows::Open(const ViewedFile& file, data::TokenRange range, Input* input) {
  const sstable::TableMetadata& metadata = file.table->metadata();
  auto source = std::make_unique<sstable::TableSource>(
      file.table, selection_,
      sstable::TableSource::Options{.range = range,
                                    .pattern = options_.pattern,
                                    .read_ahead_bytes_max = read_ahead_bytes_max_,
                                    .defers_static_rows = options_.keeps_static_rows_encoded});
  input->file = source.get();
  input->cursor = std::move(source);
  input->newest = metadata.statistics.max_timestamp;
  input->may_have_dropped_cells = dropped_.MayBeIn(metadata.file_id, file.live.written_as);
  moving_.push_back(input);
  ++files_opened_;
}

bool MergedRows::OpenIfItHasTheKey(const ViewedFile& file) {
  if (!file.table->MayContain(*selection_.key, filter_hash_)) return false;
  Open(file, {}, &inputs_.emplace_back());
  return true;
}

void MergedRows::AwaitNextPiece(Input* run) {
  run->cursor.reset();
  run->file = nullptr;
  if (run->later_pieces.empty()) return;
  unreached_.push_back({.token = run->later_pieces.front().tokens.first, .run = run});
  std::ranges::push_heap(unreached_, std::greater(), &Unreached::token);
}

// Opens all that may have a partition with the next token, so that their first blocks are read side by side.
void MergedRows::Reach() {
  const data::Token token = partitions_.empty()
                                ? std::max(unreached_.front().token, range_->tokens().first)
                                : PartitionKeyOf(partitions_.front()).token;
  while (!unreached_.empty() && unreached_.front().token <= token) {
    std::ranges::pop_heap(unreached_, std::greater(), &Unreached::token);
    const Unreached reached = unreached_.back();
    unreached_.pop_back();
    if (reached.run == nullptr) {
      const TableView& view = *range_->shards()[reached.shard];
      AddMemtables(view, MemtableReader::kAnyShard);
      for (const SortedRun& run : std::span(view.runs).first(view.own_runs)) AddRun(run);
      continue;
    }
    const FilePiece& piece = reached.run->later_pieces.front();
    reached.run->later_pieces = reached.run->later_pieces.subspan(1);
    const auto tokens = sstable::Intersection(piece.tokens, range_->tokens());
    if (tokens.has_value() && IsNeeded(*piece.file)) {
      Open(*piece.file, sstable::RangeOf(*tokens), reached.run);
    } else {
      AwaitNextPiece(reached.run);
    }
  }
}

// False: some must wait.
bool MergedRows::AdvancePartitions() {
  size_t waiting = 0;
  for (Input* input : moving_) {
    const data::Step step = input->cursor->NextPartition();
    if (step == data::Step::kWait) {
      moving_[waiting++] = input;
    } else if (step == data::Step::kEnd) {
      AwaitNextPiece(input);
    } else {
      partitions_.push_back(input);
      std::ranges::push_heap(partitions_, kOnLaterPartition);
    }
  }
  Shorten(&moving_, waiting);
  return waiting == 0;
}

data::Step MergedRows::NextPartition() {
  if (selection_.key.has_value() && started_) return data::Step::kEnd;
  if (!members_.empty()) {
    Shorten(&moving_, 0);
    for (Input* member : members_) moving_.push_back(member);
    Shorten(&members_, 0);
    Shorten(&items_, 0);
    first_is_used_ = false;
  }
  while (true) {
    if (!AdvancePartitions()) return data::Step::kWait;
    if (unreached_.empty() || (!partitions_.empty() && PartitionKeyOf(partitions_.front()).token <
                                                           unreached_.front().token))
      break;
    Reach();
  }
  // Files that are still unopened may have the one partition.
  if (partitions_.empty() && !selection_.key.has_value()) return data::Step::kEnd;
  started_ = true;
  while (!partitions_.empty() && (members_.empty() || PartitionKeyOf(partitions_.front()) ==
                                                          PartitionKeyOf(members_.front()))) {
    std::ranges::pop_heap(partitions_, kOnLaterPartition);
    Input* const member = partitions_.back();
    partitions_.pop_back();
    member->range_deletion = {};
    member->item = data::Step::kEnd;
    member->covered = 0;
    members_.push_back(member);
    moving_.push_back(member);
  }
  if (options_.keeps_static_rows_encoded) {
    error_ = TakeStaticBodies();
    if (!error_.ok()) return data::Step::kWait;
  }
  TakeHeaders();
  THOLOS_COSTLY_CHECK(members_.empty() || selection_.Selects(header_->key))
      << "a merge has a partition that was not asked for";
  range_deletion_ = {};
  covering_ = header_->deletion;
  return data::Step::kPartition;
}

// A static row stays encoded if no other input has a part of it or a tombstone over it, and it has no dropped cell.
absl::Status MergedRows::TakeStaticBodies() {
  static_body_ = {};
  const auto has_body = [](const Input* input) {
    return input->file != nullptr && !input->file->static_body().empty();
  };
  const auto first = std::ranges::find_if(members_, has_body);
  if (first == members_.end()) return absl::OkStatus();
  const auto takes_part = [&](const Input* input) {
    const data::PartitionHeader& header = input->cursor->partition();
    return input != *first &&
           (has_body(input) || header.static_row.has_value() || !header.deletion.live());
  };
  const std::string_view body = (*first)->file->static_body();
  if (std::ranges::none_of(members_, takes_part) &&
      !((*first)->may_have_dropped_cells && dropped_.MayBeInBody(body))) {
    static_body_ = body;
    source_ = *first;
    return absl::OkStatus();
  }
  for (const Input* member : members_)
    if (has_body(member)) THOLOS_RETURN_IF_ERROR(member->file->DecodeStaticRow());
  return absl::OkStatus();
}

// Memtables and SSTables are canonical, so the header of one alone needs no merge.
void MergedRows::TakeHeaders() {
  if (members_.empty()) return;
  header_ = &members_.front()->cursor->partition();
  if (members_.size() == 1 && (dropped_.empty() || !header_->static_row.has_value())) return;
  data::PartitionHeader& merged = merged_header_;
  merged = *header_;
  header_ = &merged;
  for (const Input* member : std::span(members_).subspan(1)) {
    const data::PartitionHeader& other = member->cursor->partition();
    merged.deletion = data::Reconcile(merged.deletion, other.deletion);
    if (!other.static_row.has_value()) continue;
    if (!merged.static_row.has_value()) merged.static_row.emplace();
    data::MergeInto(&*merged.static_row, *other.static_row);
  }
  if (!merged.static_row.has_value()) return;
  data::ApplyDeletion(&*merged.static_row, merged.deletion);
  dropped_.RemoveFrom(&merged.static_row);
}

base::Task<absl::Status> MergedRows::Wait() {
  if (!error_.ok()) co_return error_;
  if (moving_.size() == 1) co_return co_await moving_.front()->cursor->Wait();
  std::vector<base::Task<absl::Status>> waits;
  waits.reserve(moving_.size());
  for (Input* input : moving_) waits.push_back(input->cursor->Wait());
  for (const absl::Status& status : co_await base::WhenAll(std::move(waits))) error_.Update(status);
  co_return error_;
}

// In a range, memtables are guarded from the start.
void MergedRows::BeforeSuspend(const data::RowCursor::Needs& needs) {
  if (range_ != nullptr) return;
  for (const Input& input : inputs_)
    if (input.cursor != nullptr) input.cursor->BeforeSuspend(needs);
}

}  // namespace tholos::storage
