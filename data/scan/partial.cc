#include "data/scan/partial.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/coding.h"

namespace tholos::data {
namespace {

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
  const bool is_max = aggregate.kind == ScanAggregate::Kind::kMax;
  if (!extreme->has_value() || (is_max ? order > 0 : order < 0)) *extreme = value;
}

void MergePartials(const ScanCommand& command, const ScanGroup& later, ScanGroup* group) {
  for (size_t i = 0; i < command.aggregates.size(); ++i) {
    PartialAggregate& into = group->aggregates[i];
    const PartialAggregate& from = later.aggregates[i];
    into.count += from.count;
    into.integer_sum += from.integer_sum;
    into.float_sum.Add(from.float_sum);
    if (from.extreme) KeepExtreme(command.aggregates[i], *from.extreme, &into.extreme);
  }
}

}  // namespace

void AddToPartial(const ScanAggregate& aggregate, std::string_view value, PartialAggregate* to) {
  if (aggregate.kind == ScanAggregate::Kind::kSum) {
    if (value.empty()) return;
    if (IsFloatingPoint(aggregate.column.type)) {
      to->float_sum.Add(value.size() == 8 ? DecodeDouble(value) : DecodeFloat(value));
    } else {
      to->integer_sum += IntegerOfAnySize(value);
    }
  } else if (aggregate.kind != ScanAggregate::Kind::kCount) {
    KeepExtreme(aggregate, value, &to->extreme);
  }
  ++to->count;
}

size_t ScanGroupBytes(const ScanCommand& command) {
  size_t bytes = sizeof(ScanGroup) + command.aggregates.size() * sizeof(PartialAggregate);
  for (const ScanAggregate& aggregate : command.aggregates) {
    if (aggregate.kind == ScanAggregate::Kind::kSum && IsFloatingPoint(aggregate.column.type))
      bytes += ExactSum::kHeapBytes;
  }
  return bytes;
}

size_t ScanGroupsBytes(const ScanCommand& command, const std::vector<ScanGroup>& groups) {
  size_t bytes = groups.size() * ScanGroupBytes(command);
  for (const ScanGroup& group : groups) bytes += group.key.key.size();
  return bytes;
}

void MergeScanGroups(const ScanCommand& command, std::vector<ScanGroup> later,
                     std::vector<ScanGroup>* groups) {
  const bool by_value = command.output == ScanOutput::kByValue;
  if (by_value) {
    std::vector<ScanGroup> both;
    both.reserve(groups->size() + later.size());
    std::merge(std::move_iterator(groups->begin()), std::move_iterator(groups->end()),
               std::move_iterator(later.begin()), std::move_iterator(later.end()),
               std::back_inserter(both),
               [](const ScanGroup& a, const ScanGroup& b) { return a.key < b.key; });
    groups->clear();
    later = std::move(both);
  }
  for (ScanGroup& group : later) {
    if (!groups->empty() && groups->back().key == group.key) {
      MergePartials(command, group, &groups->back());
    } else if (!by_value || groups->size() < command.groups_max) {
      groups->push_back(std::move(group));
    }
  }
}

}  // namespace tholos::data
