#include "cql/analysis/conditions.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "cql/analysis/filter.h"
#include "cql/text.h"
#include "data/types/elements.h"
#include "data/types/type_rules.h"

namespace tholos::cql {
namespace {

using data::DataType;
using data::TypeId;

bool IsSlice(Operator op) {
  return op == Operator::kLess || op == Operator::kLessOrEqual || op == Operator::kGreater ||
         op == Operator::kGreaterOrEqual;
}

std::optional<std::string_view> ElementOf(const DataType& type, std::string_view value,
                                          std::string_view element) {
  const std::vector<std::string_view> parts = data::ElementsOf(type, value);
  if (type.id() == TypeId::kList) {
    const auto index = static_cast<size_t>(data::DecodeInt(element));
    return index < parts.size() ? std::optional(parts[index]) : std::nullopt;
  }
  for (size_t i = 0; i + 1 < parts.size(); i += 2) {
    if (type.arguments()[0].Compare(parts[i], element) == 0) return parts[i + 1];
  }
  return std::nullopt;
}

bool Contains(const DataType& type, std::string_view value, bool keys, std::string_view wanted) {
  const std::vector<std::string_view> parts = data::ElementsOf(type, value);
  const bool map = type.id() == TypeId::kMap;
  const DataType& part_type = keys ? type.arguments().front() : type.arguments().back();
  for (size_t i = map && !keys ? 1 : 0; i < parts.size(); i += map ? 2 : 1) {
    if (part_type.Compare(parts[i], wanted) == 0) return true;
  }
  return false;
}

absl::Status Unset() { return base::InvalidRequest("Invalid 'unset' value in condition"); }

}  // namespace

bool BoundCondition::Holds(const RowView& view) const {
  std::string scratch;
  std::optional<std::string_view> value = column_->ValueIn(view, &scratch);
  if (value && element_) value = ElementOf(column_->column->type, *value, *element_);
  if (value && field_) {
    const auto fields = data::PartsOf(column_->column->type, *value);
    value = *field_ < fields.size() ? fields[*field_] : std::nullopt;
  }
  return HoldsOf(value) != negated_;
}

void BoundCondition::AddNeeds(CellNeeds* needs) const {
  const data::DataType& type = column_->column->type;
  if (element_.has_value() && column_->multi_cell && type.id() == TypeId::kMap) {
    needs->AddElements(column_->index, type, *element_, *element_);
  } else {
    needs->AddColumn(column_->index);
  }
}

bool BoundCondition::HoldsOf(std::optional<std::string_view> value) const {
  return std::ranges::any_of(values_, [&](const data::Value& wanted) {
    if (!value || !wanted) {
      const bool equal = value.has_value() == wanted.has_value();
      return op_ == Operator::kNotEqual
                 ? !equal
                 : equal && (op_ == Operator::kEqual || op_ == Operator::kIn);
    }
    if (op_ == Operator::kContains || op_ == Operator::kContainsKey) {
      return Contains(column_->column->type, *value, op_ == Operator::kContainsKey, *wanted);
    }
    return IsInOrder(op_, type_->Compare(*value, *wanted));
  });
}

absl::StatusOr<ColumnCondition> ColumnCondition::Analyze(const Relation& relation,
                                                         const data::TableSchema& table,
                                                         AnalysisContext* context) {
  THOLOS_ASSIGN_OR_RETURN(const data::ColumnSchema* column,
                          ResolveColumn(table, relation.columns[0]));
  if (column->kind == data::ColumnKind::kPartitionKey ||
      column->kind == data::ColumnKind::kClustering) {
    return ErrorAt(relation.position, "PRIMARY KEY column '", column->name,
                   "' cannot have IF conditions");
  }
  if (column->type.id() == TypeId::kCounter) {
    return ErrorAt(relation.position, "Conditions on counters are not supported");
  }
  ColumnCondition condition;
  condition.column_ = ColumnRef::Of(table, *column);
  condition.op_ = relation.op;
  condition.negated_ = relation.negated;
  Receiver receiver = Receiver::Of(table, *column);
  THOLOS_RETURN_IF_ERROR(condition.SetPart(relation, &receiver, context));
  THOLOS_RETURN_IF_ERROR(condition.CheckOperator(relation, &receiver));
  condition.type_ = receiver.type;
  THOLOS_RETURN_IF_ERROR(condition.AnalyzeValues(relation, receiver, context));
  return condition;
}

// For m['k'] and u.f the receiver becomes that of the element or the field.
absl::Status ColumnCondition::SetPart(const Relation& relation, Receiver* receiver,
                                      AnalysisContext* context) {
  const DataType type = receiver->type;
  const std::string column = receiver->name;
  if (relation.left == Relation::Left::kField) {
    const std::string& name = relation.field.name;
    if (type.id() != TypeId::kUdt) {
      return ErrorAt(relation.position, "Invalid field access syntax for non-UDT column ", column);
    }
    field_ = type.user_type().FindField(name);
    if (!field_) {
      return ErrorAt(relation.position, "Unknown field ", Abbreviate(name), " for column ", column);
    }
    receiver->type = type.arguments()[*field_];
    receiver->name = base::StrCat(column, ".", name);
    return absl::OkStatus();
  }
  if (relation.left != Relation::Left::kElement) return absl::OkStatus();
  if (!type.is_collection() || type.id() == TypeId::kSet) {
    return ErrorAt(relation.position, "Invalid element access syntax for ",
                   type.is_collection() ? "set" : "non-collection", " column ", column);
  }
  const bool map = type.id() == TypeId::kMap;
  Receiver key = *receiver;
  key.type = map ? type.arguments()[0] : DataType(TypeId::kInt);
  key.name = base::StrCat(map ? "key(" : "idx(", column, ")");
  key.shown = base::StrCat(map ? "a key of column '" : "an index of column '", column, "'");
  THOLOS_ASSIGN_OR_RETURN(element_, Operand::Analyze(*relation.key, key, context));
  receiver->type = type.arguments().back();
  receiver->name = base::StrCat("value(", column, ")");
  return absl::OkStatus();
}

// For CONTAINS the receiver becomes that of a key or a value.
absl::Status ColumnCondition::CheckOperator(const Relation& relation, Receiver* receiver) const {
  const DataType type = receiver->type;
  const Operator op = relation.op;
  if (op == Operator::kLike || op == Operator::kIsNotNull) {
    return base::SyntaxError(base::StrCat(ToString(relation.position), " ", ToString(op),
                                          " cannot be used in a condition of IF"));
  }
  if (op == Operator::kContains || op == Operator::kContainsKey) {
    const bool keys = op == Operator::kContainsKey;
    if (keys ? type.id() != TypeId::kMap : !type.is_collection()) {
      return ErrorAt(relation.position, "Cannot use ", ToString(op), " on non-",
                     keys ? "map" : "collection", " column ", column_.column->name);
    }
    receiver->type = keys ? type.arguments().front() : type.arguments().back();
    receiver->name = base::StrCat(keys ? "key(" : "value(", column_.column->name, ")");
    return absl::OkStatus();
  }
  if (!IsSlice(op) || !data::IsUnordered(type)) return absl::OkStatus();
  return ErrorAt(relation.position, "Slice conditions ( ", ToString(op), " ) are not supported on ",
                 type.id() == TypeId::kDuration ? "durations"
                 : type.is_collection()         ? "collections containing durations"
                 : type.id() == TypeId::kUdt    ? "UDTs containing durations"
                                                : "tuples containing durations");
}

absl::Status ColumnCondition::AnalyzeValues(const Relation& relation, const Receiver& receiver,
                                            AnalysisContext* context) {
  if (const auto* list = std::get_if<TermList>(&relation.right)) {
    for (const Term& term : list->terms) {
      THOLOS_ASSIGN_OR_RETURN(Operand value, Operand::Analyze(term, receiver, context));
      values_.push_back(std::move(value));
    }
    return absl::OkStatus();
  }
  const Term& term = std::get<Term>(relation.right);
  if (op_ == Operator::kIn) {
    Receiver whole = receiver;
    whole.type = DataType::List(receiver.type.Frozen(), true);
    whole.name = base::StrCat("in(", receiver.name, ")");
    THOLOS_ASSIGN_OR_RETURN(list_, Operand::Analyze(term, whole, context));
    return absl::OkStatus();
  }
  THOLOS_ASSIGN_OR_RETURN(Operand value, Operand::Analyze(term, receiver, context));
  values_.push_back(std::move(value));
  return absl::OkStatus();
}

absl::StatusOr<BoundCondition> ColumnCondition::Bind(Request& request) const {
  BoundCondition bound;
  bound.column_ = &column_;
  bound.op_ = op_;
  bound.negated_ = negated_;
  bound.type_ = &type_;
  bound.field_ = field_;
  if (element_) THOLOS_RETURN_IF_ERROR(TakeElement(request, &bound.element_));
  THOLOS_RETURN_IF_ERROR(TakeValues(request, &bound.values_));
  for (data::Value& value : bound.values_) THOLOS_RETURN_IF_ERROR(CheckValue(&value));
  return bound;
}

absl::Status ColumnCondition::TakeElement(Request& request, std::optional<std::string>* out) const {
  const bool map = column_.column->type.id() == TypeId::kMap;
  THOLOS_ASSIGN_OR_RETURN(Argument element, element_->Take(request));
  if (!element.value || (!map && element.value->empty())) {
    return base::InvalidRequest(base::StrCat("Invalid ", element.unset ? "unset" : "null",
                                             " value for ", map ? "map" : "list",
                                             " element access"));
  }
  if (!map && data::DecodeInt(*element.value) < 0) {
    return base::InvalidRequest(
        base::StrCat("Invalid negative list index ", data::DecodeInt(*element.value)));
  }
  *out = *std::move(element.value);
  return absl::OkStatus();
}

absl::Status ColumnCondition::TakeValues(Request& request, std::vector<data::Value>* out) const {
  if (list_) {
    THOLOS_ASSIGN_OR_RETURN(const Argument list, list_->Take(request));
    if (list.unset) return Unset();
    if (!list.value) return base::InvalidRequest("Invalid null list in IN condition");
    const DataType type = DataType::List(type_.Frozen(), true);
    for (const std::string_view value : data::ElementsOf(type, *list.value)) {
      out->emplace_back(value);
    }
    return absl::OkStatus();
  }
  for (const Operand& operand : values_) {
    THOLOS_ASSIGN_OR_RETURN(Argument value, operand.Take(request));
    if (value.unset && op_ == Operator::kIn && !negated_) continue;
    if (value.unset) return Unset();
    out->push_back(std::move(value.value));
  }
  return absl::OkStatus();
}

absl::Status ColumnCondition::CheckValue(data::Value* value) const {
  const bool compares =
      op_ == Operator::kEqual || op_ == Operator::kNotEqual || op_ == Operator::kIn;
  const bool whole = column_.multi_cell && type_.is_collection() && !element_ && !field_ &&
                     op_ != Operator::kContains && op_ != Operator::kContainsKey;
  const bool without_elements = whole && *value && data::ElementsOf(type_, **value).empty();
  if (!compares && (!*value || without_elements)) {
    return base::InvalidRequest(base::StrCat("Invalid comparison with ",
                                             *value ? "an empty collection" : "null",
                                             " for operator \"", ToString(op_), "\""));
  }
  if (without_elements) value->reset();
  return absl::OkStatus();
}

absl::StatusOr<Conditions> Conditions::Analyze(bool if_exists,
                                               const std::vector<Relation>& relations,
                                               const data::TableSchema& table,
                                               AnalysisContext* context) {
  Conditions conditions;
  if (if_exists) conditions.kind = Kind::kExists;
  if (!relations.empty()) conditions.kind = Kind::kColumns;
  for (const Relation& relation : relations) {
    THOLOS_ASSIGN_OR_RETURN(ColumnCondition condition,
                            ColumnCondition::Analyze(relation, table, context));
    conditions.columns.push_back(std::move(condition));
  }
  return conditions;
}

bool Conditions::NamesRegular() const {
  return std::ranges::any_of(
      columns, [](const ColumnCondition& condition) { return !condition.is_static(); });
}

}  // namespace tholos::cql
