#include "data/scan/aggregator.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/coding.h"
#include "base/status_macros.h"
#include "data/codec_flags.h"
#include "data/counter.h"

namespace tholos::data {
namespace {

using AggregateKind = ScanAggregate::Kind;

// The digits of an ExactSum, with the allocator's overhead.
constexpr size_t kFloatSumBytes = 576;

bool IsFloatingPoint(const DataType& type) {
  return type.id() == TypeId::kDouble || type.id() == TypeId::kFloat;
}

int64_t IntegerOfAnySize(std::string_view value) {
  // NOLINTBEGIN(bugprone-suspicious-stringview-data-usage): the size is compared first.
  if (value.size() == 8) return static_cast<int64_t>(base::LoadBigEndian64(value.data()));
  if (value.size() == 4) return static_cast<int32_t>(base::LoadBigEndian32(value.data()));
  // NOLINTEND(bugprone-suspicious-stringview-data-usage)
  return value.size() == 2 ? DecodeSmallint(value) : DecodeTinyint(value);
}

// Of equal values the first stays.
void KeepExtreme(const ScanAggregate& aggregate, std::string_view value, Value* extreme) {
  const int order = extreme->has_value() ? aggregate.column.type.Compare(value, **extreme) : 0;
  if (!extreme->has_value() || (aggregate.kind == AggregateKind::kMax ? order > 0 : order < 0))
    *extreme = value;
}

void AddToPartial(const ScanAggregate& aggregate, std::string_view value, PartialAggregate* to) {
  const DataType& type = aggregate.column.type;
  if (aggregate.kind == AggregateKind::kSum) {
    if (value.empty()) return;
    if (IsFloatingPoint(type)) {
      to->float_sum.Add(value.size() == 8 ? DecodeDouble(value) : DecodeFloat(value));
    } else {
      to->integer_sum += IntegerOfAnySize(value);
    }
  } else if (aggregate.kind != AggregateKind::kCount) {
    KeepExtreme(aggregate, value, &to->extreme);
  }
  ++to->count;
}

// Reads a TTL and an expiry time (codec.h), and tells whether that time is still to come.
bool TakeUnexpiredTtl(base::Reader* in, Timestamp timestamp, int64_t now_seconds) {
  const uint64_t ttl = in->Varint();
  const uint64_t expiry = static_cast<uint64_t>(in->SignedVarint()) + ttl +
                          static_cast<uint64_t>(timestamp / 1'000'000);
  return now_seconds < static_cast<int64_t>(expiry);
}

}  // namespace

ScanAggregator::ScanAggregator(const ScanCommand& command) : command_(command) {
  for (const ScanFilter& filter : command.filters) filter_slots_.push_back(SlotOf(filter.column));
  for (const ScanAggregate& aggregate : command.aggregates) {
    const bool of_rows = aggregate.kind == AggregateKind::kCountRows;
    aggregate_slots_.push_back(of_rows ? 0 : SlotOf(aggregate.column));
  }
}

size_t ScanAggregator::SlotOf(const ScanColumn& column) {
  for (size_t i = 0; i < slots_.size(); ++i) {
    if (slots_[i].column.id == column.id) return i;
  }
  slots_.push_back({.column = column, .fixed_size = column.type.fixed_size()});
  return slots_.size() - 1;
}

void ScanAggregator::BeginPartition(const DecoratedKey& key) {
  partition_has_rows_ = false;
  if (!command_.by_partition) return;
  key_ = key;
  group_is_open_ = false;
}

// False if the value cannot be of the column's type.
inline bool ScanAggregator::SetValue(uint64_t column, std::string_view value) {
  for (Slot& slot : slots_) {
    if (slot.column.id != column) continue;
    slot.present = true;
    slot.value = value;
    return slot.fixed_size == 0 || value.size() == slot.fixed_size || value.empty();
  }
  return true;
}

bool ScanAggregator::TryAddEncoded(std::string_view body, const Deletion& covering) {
  base::Reader in(body);
  const uint8_t flags = in.U8();
  if (flags == 0 || (flags & ~(kLiveness | kLivenessExpires | kCells)) != 0) return false;
  const int64_t now = command_.now_seconds;
  const Timestamp base = in.SignedVarint();
  if (covering.Covers(base)) return false;
  if ((flags & kLivenessExpires) != 0 && !TakeUnexpiredTtl(&in, base, now)) return false;
  for (Slot& slot : slots_) slot.present = false;
  uint64_t column = 0;
  for (uint64_t left = (flags & kCells) != 0 ? in.Varint() : 0; left > 0 && in.ok(); --left) {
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
  if (!in.AtEnd()) return false;
  Accumulate();
  return true;
}

absl::Status ScanAggregator::AddRow(const Row& row) {
  if (!row.LiveAt(command_.now_seconds)) return absl::OkStatus();
  for (Slot& slot : slots_) {
    slot.present = false;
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
  Accumulate();
  return absl::OkStatus();
}

void ScanAggregator::AddStaticRowAlone() {
  for (Slot& slot : slots_) slot.present = false;
  Accumulate();
}

inline bool ScanAggregator::PassesFilters() const {
  for (size_t i = 0; i < filter_slots_.size(); ++i) {
    const ScanFilter& filter = command_.filters[i];
    const Slot& slot = slots_[filter_slots_[i]];
    const auto accepts = [&](const std::string& value) {
      const int order = filter.column.type.Compare(slot.value, value);
      const uint8_t found = order > 0 ? ScanFilter::kGreater : ScanFilter::kEqual;
      return (filter.accepted & (order < 0 ? ScanFilter::kLess : found)) != 0;
    };
    if (!slot.present || std::ranges::none_of(filter.values, accepts)) return false;
  }
  return true;
}

void ScanAggregator::Accumulate() {
  partition_has_rows_ = true;
  if (!PassesFilters()) return;
  if (!group_is_open_) {
    group_is_open_ = true;
    key_bytes_ += key_.key.size();
    groups_.push_back({key_, std::vector<PartialAggregate>(command_.aggregates.size())});
  }
  std::vector<PartialAggregate>& partials = groups_.back().aggregates;
  for (size_t i = 0; i < aggregate_slots_.size(); ++i) {
    const ScanAggregate& aggregate = command_.aggregates[i];
    if (aggregate.kind == AggregateKind::kCountRows) {
      ++partials[i].count;
    } else if (const Slot& slot = slots_[aggregate_slots_[i]]; slot.present) {
      AddToPartial(aggregate, slot.value, &partials[i]);
    }
  }
}

bool ScanAggregator::IsFull() const { return AreScanGroupsFull(command_, groups_, key_bytes_); }

bool AreScanGroupsFull(const ScanCommand& command, const std::vector<ScanGroup>& groups,
                       size_t key_bytes) {
  if (!command.by_partition) return false;
  size_t each = sizeof(ScanGroup);
  for (const ScanAggregate& aggregate : command.aggregates)
    each +=
        sizeof(PartialAggregate) + (IsFloatingPoint(aggregate.column.type) ? kFloatSumBytes : 0);
  return groups.size() >= command.groups_max || groups.size() * each + key_bytes >= kScanGroupBytes;
}

void AppendScanGroups(const ScanCommand& command, std::vector<ScanGroup> later,
                      std::vector<ScanGroup>* groups) {
  for (ScanGroup& group : later) {
    if (groups->empty() || groups->back().key != group.key) {
      groups->push_back(std::move(group));
      continue;
    }
    for (size_t i = 0; i < command.aggregates.size(); ++i) {
      PartialAggregate& into = groups->back().aggregates[i];
      PartialAggregate& from = group.aggregates[i];
      into.count += from.count;
      into.integer_sum += from.integer_sum;
      into.float_sum.Add(from.float_sum);
      if (from.extreme) KeepExtreme(command.aggregates[i], *from.extreme, &into.extreme);
    }
  }
}

}  // namespace tholos::data
