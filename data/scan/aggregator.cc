#include "data/scan/aggregator.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "base/status_macros.h"
#include "data/codec.h"
#include "data/codec_flags.h"
#include "data/counter.h"
#include "data/encoded_row.h"
#include "data/scan/body_reader.h"
#include "data/scan/group_key.h"
#include "data/scan/partial.h"

namespace tholos::data {
namespace {

bool EqualsByBytes(const DataType& type) {
  using enum TypeId;
  static constexpr TypeId kTypes[] = {kAscii, kText, kBlob, kInt, kBigint, kTimestamp, kDate};
  return std::ranges::count(kTypes, type.id()) != 0;
}

bool IsAccepted(const ScanFilter& filter, std::string_view value, std::string_view operand) {
  const int order = filter.column.type.Compare(value, operand);
  const uint8_t not_less = order > 0 ? ScanFilter::kGreater : ScanFilter::kEqual;
  return (filter.accepted & (order < 0 ? ScanFilter::kLess : not_less)) != 0;
}

// Reads a TTL and an expiry time (codec.h), and tells whether that time is still to come.
[[gnu::always_inline]] inline bool TakeUnexpiredTtl(BodyReader* in, Timestamp timestamp,
                                                    int64_t now_seconds) {
  const uint64_t ttl = in->Varint();
  const uint64_t expiry = static_cast<uint64_t>(in->SignedVarint()) + ttl +
                          static_cast<uint64_t>(timestamp / 1'000'000);
  return now_seconds < static_cast<int64_t>(expiry);
}

}  // namespace

ScanAggregator::ScanAggregator(const ScanCommand& command)
    : command_(command), group_bytes_(ScanGroupBytes(command)) {
  slots_.reserve(command.filters.size() + command.aggregates.size() + command.group_by.size());
  for (const ScanFilter& filter : command.filters) {
    filters_.push_back(
        {&filter, SlotOf(filter.column),
         filter.accepted == ScanFilter::kEqual && EqualsByBytes(filter.column.type)});
  }
  for (const ScanAggregate& aggregate : command.aggregates) {
    const bool of_rows = aggregate.kind == ScanAggregate::Kind::kCountRows;
    aggregates_.push_back({&aggregate, of_rows ? nullptr : SlotOf(aggregate.column)});
  }
  for (const ScanColumn& column : command.group_by) group_by_.push_back(SlotOf(column));
  // An expired cell in any column changes the bytes that the digest covers.
  if (command.wants_digest) columns_end_ = std::numeric_limits<uint64_t>::max();
}

const ScanAggregator::Slot* ScanAggregator::SlotOf(const ScanColumn& column) {
  for (const Slot& slot : slots_) {
    if (slot.column.id == column.id && slot.column.type == column.type) return &slot;
  }
  columns_end_ = std::max(columns_end_, uint64_t{column.id} + 1);
  slots_.push_back({.column = column, .fixed_size = column.type.fixed_size()});
  return &slots_.back();
}

void ScanAggregator::BeginPartition(const DecoratedKey& key, const std::optional<Row>& static_row) {
  key_ = &key;
  static_row_ = &static_row;
  partition_has_rows_ = false;
  partition_is_collected_ = false;
  if (command_.output == ScanOutput::kByPartition) open_group_ = nullptr;
}

// False if the value cannot be of the column's type.
[[gnu::always_inline]] inline bool ScanAggregator::SetValue(uint64_t column,
                                                            std::string_view value) {
  for (Slot& slot : slots_) {
    if (slot.column.id != column) continue;
    slot.present = true;
    slot.value = value;
    return slot.fixed_size == 0 || value.size() == slot.fixed_size || value.empty();
  }
  return true;
}

// As ParseBody, for a row whose cells have paths. It steps over the elements of collections.
bool ScanAggregator::ParseBodyWithCollections(std::string_view body) {
  RowWalk walk(body);
  const int64_t now = command_.now_seconds;
  if ((walk.flags() & kRowDeletion) != 0 || now >= walk.expires_at()) return false;
  for (Slot& slot : slots_) {
    if (slot.column.type.id() == TypeId::kCounter) return false;
    slot.present = false;
  }
  for (EncodedCell cell{}; walk.Next(&cell);) {
    if (!cell.LiveAt(now)) return false;
    if (!cell.path.empty()) {
      walk.SkipElements();
    } else if (!SetValue(cell.column, cell.value)) {
      return false;
    }
  }
  if (!walk.ok() || walk.position() != body.end()) return false;
  complex_deletions_ += walk.complex_deletion_count();
  return true;
}

// Fills the slots. True if the row is live, and so is each cell that was parsed.
[[gnu::always_inline]] inline bool ScanAggregator::ParseBody(std::string_view body,
                                                             const Deletion& covering) {
  const uint8_t flags = body.empty() ? 0 : static_cast<uint8_t>(body[0]);
  if (flags == 0 || (flags & ~(kLiveness | kLivenessExpires | kCells)) != 0) [[unlikely]]
    return (flags & kPaths) != 0 && covering.live() && ParseBodyWithCollections(body);
  if (columns_end_ == 0 && (flags & ~kCells) == kLiveness && covering.live()) return true;
  BodyReader in(body.substr(1));
  const int64_t now = command_.now_seconds;
  const Timestamp base = in.SignedVarint();
  if (covering.Covers(base)) return false;
  if ((flags & kLivenessExpires) != 0 && !TakeUnexpiredTtl(&in, base, now)) return false;
  for (Slot& slot : slots_) slot.present = false;
  // Without a liveness, the first cell shows that the row is live.
  const uint64_t end = std::max<uint64_t>(columns_end_, (flags & kLiveness) != 0 ? 0 : 1);
  uint64_t column = 0;
  for (uint64_t left = (flags & kCells) != 0 ? in.Varint() : 0; left > 0 && in.ok(); --left) {
    if (column >= end) return true;
    const uint64_t header = in.Varint();
    column += header >> kCellFlagBits;
    if ((header & (kOwnTimestamp | kTombstone | kOwnTtl)) != 0) {
      const auto offset = (header & kOwnTimestamp) != 0 ? in.SignedVarint() : 0;
      const auto timestamp =
          static_cast<Timestamp>(static_cast<uint64_t>(base) + static_cast<uint64_t>(offset));
      if ((header & kTombstone) != 0 || covering.Covers(timestamp)) return false;
      if ((header & kOwnTtl) != 0 && !TakeUnexpiredTtl(&in, timestamp, now)) return false;
    }
    if (!SetValue(column++, in.Bytes())) return false;
  }
  return in.AtEnd();
}

[[gnu::always_inline]] inline bool ScanAggregator::PassesFilters() const {
  for (const Filter& each : filters_) {
    if (!each.slot->present) return false;
    bool accepted = false;
    for (const std::string& value : each.filter->values) {
      accepted = each.compares_bytes ? each.slot->value == value
                                     : IsAccepted(*each.filter, each.slot->value, value);
      if (accepted) break;
    }
    if (!accepted) return false;
  }
  return true;
}

[[gnu::always_inline]] inline void ScanAggregator::Accumulate() {
  Partials* group = open_group_ != nullptr ? open_group_ : OpenGroup();
  if (group == nullptr) return;
  auto partial = group->begin();
  for (const Aggregate& each : aggregates_) {
    if (each.slot == nullptr) {
      ++partial->count;
    } else if (each.slot->present) {
      AddToPartial(*each.aggregate, each.slot->value, &*partial);
    }
    ++partial;
  }
}

bool ScanAggregator::TryAddEncoded(std::string_view clustering, std::string_view body,
                                   const Deletion& covering) {
  if (!ParseBody(body, covering)) return false;
  partition_has_rows_ = true;
  if (!PassesFilters()) return true;
  if (command_.output == ScanOutput::kRows) return CollectEncoded(clustering, body, covering);
  Accumulate();
  return true;
}

absl::Status ScanAggregator::AddRow(std::string_view clustering, const Row& row) {
  if (!row.LiveAt(command_.now_seconds)) return absl::OkStatus();
  partition_has_rows_ = true;
  for (Slot& slot : slots_) slot.present = false;
  for (Slot& slot : slots_) {
    if (slot.column.type.id() == TypeId::kCounter) {
      THOLOS_ASSIGN_OR_RETURN(const auto count, CounterValue(row.CellsOf(slot.column.id)));
      if (!count.has_value()) continue;
      slot.counter = EncodeBigint(*count);
      SetValue(slot.column.id, slot.counter);
    } else if (const Cell* cell = row.Find(slot.column.id)) {
      if (cell->LiveAt(command_.now_seconds) && !SetValue(slot.column.id, cell->value))
        return absl::DataLossError("malformed value: its size is not that of its type");
    }
  }
  if (!PassesFilters()) return absl::OkStatus();
  command_.output == ScanOutput::kRows ? Collect(clustering, row) : Accumulate();
  return absl::OkStatus();
}

// Null fulfils no filter, and a command for rows has at least one.
void ScanAggregator::EndPartition() {
  if (partition_has_rows_ || !filters_.empty() || !static_row_->has_value()) return;
  const auto is_live = [&](const Cell& cell) { return cell.LiveAt(command_.now_seconds); };
  if (std::ranges::none_of((*static_row_)->cells, is_live)) return;
  for (Slot& slot : slots_) slot.present = false;
  Accumulate();
}

// Null if the present row's group is not wanted.
ScanAggregator::Partials* ScanAggregator::OpenGroup() {
  if (command_.output == ScanOutput::kByValue) return FindValueGroup();
  ScanGroup& group = groups_.emplace_back();
  if (command_.output == ScanOutput::kByPartition) group.key = *key_;
  group.aggregates.resize(aggregates_.size());
  bytes_ += group_bytes_ + group.key.key.size();
  return open_group_ = &group.aggregates;
}

ScanAggregator::Partials* ScanAggregator::FindValueGroup() {
  value_key_.clear();
  for (const Slot* slot : group_by_) {
    AppendGroupKeyPart(slot->column.type, slot->present ? std::optional(slot->value) : std::nullopt,
                       &value_key_);
  }
  if (too_large_ || value_key_ <= command_.groups_after) return nullptr;
  const bool full = value_groups_.size() >= command_.groups_max;
  if (full && value_key_ > value_groups_.rbegin()->first) return nullptr;
  const auto [group, is_new] = value_groups_.try_emplace(value_key_, aggregates_.size());
  if (!is_new) return &group->second;
  if (full) {
    bytes_ -= group_bytes_ + value_groups_.rbegin()->first.size();
    value_groups_.erase(std::prev(value_groups_.end()));
  }
  bytes_ += group_bytes_ + value_key_.size();
  too_large_ = bytes_ > kScanResultBytesMax;
  return &group->second;
}

bool ScanAggregator::CollectEncoded(std::string_view clustering, std::string_view body,
                                    const Deletion& covering) {
  if ((body[0] & kPaths) != 0 &&
      KeepColumns({command_.projection}, command_.now_seconds, body, &reduced_))
    body = reduced_;
  base::Reader in(body);
  if (!DecodeRowBody(&in, &decoded_).ok() || !in.AtEnd()) return false;
  ApplyDeletion(&decoded_, covering);  // ParseBody may not have seen all cells.
  Collect(clustering, decoded_);
  return true;
}

void ScanAggregator::Collect(std::string_view clustering, const Row& row) {
  if (too_large_) return;
  if (!std::exchange(partition_is_collected_, true)) {
    Partition& partition = partitions_.emplace_back();
    partition.key = *key_;
    if (static_row_->has_value()) partition.static_row = Project(**static_row_);
    if (partition.static_row && partition.static_row->IsEmpty()) partition.static_row.reset();
    bytes_ += ApproximateBytes(partition);
  }
  Row& collected = partitions_.back().rows.emplace_back(Project(row));
  collected.clustering = clustering;
  ++rows_;
  bytes_ += ApproximateBytes(collected);
  too_large_ = bytes_ > kScanResultBytesMax;
}

// The result may have dead cells, which readers ignore.
Row ScanAggregator::Project(const Row& row) const {
  Row projected{.liveness = row.liveness};
  for (const Cell& cell : row.cells) {
    if (std::ranges::binary_search(command_.projection, cell.column))
      projected.cells.push_back(cell);
  }
  return projected;
}

bool ScanAggregator::IsFull() const {
  return command_.is_in_token_order() &&
         (groups_.size() + rows_ >= command_.groups_max || bytes_ >= kScanGroupBytes);
}

std::vector<ScanGroup> ScanAggregator::TakeGroups() {
  for (auto& [key, partials] : value_groups_) groups_.push_back({{0, key}, std::move(partials)});
  return std::move(groups_);
}

}  // namespace tholos::data
