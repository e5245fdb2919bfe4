#include "cql/analysis/filter.h"

#include <algorithm>
#include <functional>
#include <optional>

#include "base/check.h"
#include "cql/analysis/wildcard_pattern.h"
#include "data/index_terms.h"
#include "data/types/elements.h"

namespace tholos::cql {

bool IsInOrder(Operator op, int order) {
  switch (op) {
    case Operator::kEqual:
    case Operator::kIn:
      return order == 0;
    case Operator::kNotEqual:
      return order != 0;
    case Operator::kLess:
      return order < 0;
    case Operator::kLessOrEqual:
      return order <= 0;
    case Operator::kGreater:
      return order > 0;
    case Operator::kGreaterOrEqual:
      return order >= 0;
    default:
      THOLOS_CHECK(false) << "operator " << ToString(op);
      return false;
  }
}

namespace {

using data::DataType;
using data::TypeId;

// Among every `step`th part from `first` on.
bool HasPart(const DataType& type, std::string_view bytes, size_t first, size_t step,
             const DataType& part_type, std::string_view wanted,
             const data::TextAnalysis& analysis) {
  const std::vector<std::string_view> parts = data::ElementsOf(type, bytes);
  for (size_t i = first; i < parts.size(); i += step) {
    const bool equal = analysis.changes_nothing()
                           ? part_type.Compare(parts[i], wanted) == 0
                           : part_type.Compare(analysis.Apply(parts[i]), wanted) == 0;
    if (equal) return true;
  }
  return false;
}

std::optional<std::string_view> MapValue(const DataType& type, std::string_view bytes,
                                         std::string_view key) {
  const std::vector<std::string_view> parts = data::ElementsOf(type, bytes);
  for (size_t i = 0; i + 1 < parts.size(); i += 2) {
    if (type.arguments()[0].Compare(parts[i], key) == 0) return parts[i + 1];
  }
  return std::nullopt;
}

}  // namespace

int BoundFilter::CompareTo(const std::vector<std::string>& alternative,
                           const std::vector<std::string>& values) const {
  for (size_t i = 0; i < values.size(); ++i) {
    const int order = columns[i].column->type.Compare(values[i], alternative[i]);
    if (order != 0) return order;
  }
  return 0;
}

void BoundFilter::SortAlternatives() {
  std::ranges::sort(alternatives, std::bind_front(&BoundFilter::IsBefore, this));
}

bool BoundFilter::Matches(const RowView& view) const {
  std::string scratch;
  std::vector<std::string> values;
  for (const ColumnRef& column : columns) {
    const std::optional<std::string_view> value = column.ValueIn(view, &scratch);
    if (!value) return false;
    if (wildcards) return wildcards->Matches(*value);
    if (like) return like->Matches(*value);
    values.push_back(analysis.changes_nothing() || columns[0].column->type.is_collection()
                         ? std::string(*value)
                         : analysis.Apply(*value));
  }
  if (as_ipv6) {
    // As in Cassandra, an address is within a bound only if it also is by its own bytes.
    const bool is_bound = op != Operator::kEqual && op != Operator::kIn;
    if (is_bound && !IsInOrder(op, values[0].compare(written[0]))) return false;
    values[0] = data::AsIpv6(values[0]);
  }
  const DataType& type = columns[0].column->type;
  const auto wanted = [this]() -> const std::string& { return alternatives[0][0]; };
  if (op == Operator::kContains) {
    const bool map = type.id() == TypeId::kMap;
    return lacks != HasPart(type, values[0], map ? 1 : 0, map ? 2 : 1, type.arguments().back(),
                            wanted(), analysis);
  }
  if (op == Operator::kContainsKey) {
    return lacks != HasPart(type, values[0], 0, 2, type.arguments()[0], wanted(), analysis);
  }
  if (element) {
    const std::optional<std::string_view> value = MapValue(type, values[0], *element);
    return value && IsInOrder(op, type.arguments()[1].Compare(analysis.Apply(*value), wanted()));
  }
  if (op == Operator::kIn || op == Operator::kNotEqual) {
    const auto is_before = std::bind_front(&BoundFilter::IsBefore, this);
    return std::ranges::binary_search(alternatives, values, is_before) == (op == Operator::kIn);
  }
  return std::ranges::any_of(alternatives, [&](const auto& alternative) {
    return IsInOrder(op, CompareTo(alternative, values));
  });
}

}  // namespace tholos::cql
