#include "cql/transaction/row_references.h"

#include <algorithm>

#include "base/status_macros.h"
#include "cql/text.h"
#include "data/types/elements.h"

namespace tholos::cql {
namespace {

// Null if there is no such element.
data::Value ElementOfReference(const data::DataType& type, std::string_view collection,
                               std::string_view key) {
  const std::vector<std::string_view> parts = data::ElementsOf(type, collection);
  if (type.id() == data::TypeId::kList) {
    const size_t index = key.empty() ? parts.size() : static_cast<size_t>(data::DecodeInt(key));
    return index < parts.size() ? data::Value(parts[index]) : std::nullopt;
  }
  const size_t width = type.id() == data::TypeId::kMap ? 2 : 1;
  for (size_t i = 0; i + width <= parts.size(); i += width)
    if (type.arguments()[0].Compare(parts[i], key) == 0) return data::Value(parts[i + width - 1]);
  return std::nullopt;
}

absl::StatusOr<TypedOperand> PartOfReference(TypedOperand whole, const PathStep& step,
                                             const ResultColumn& origin, AnalysisContext* context) {
  const data::DataType type = whole.type;
  Function function{.name = whole.description};
  Expression expression{.parts = {std::move(whole.operand)}};
  if (step.kind == PathStep::Kind::kField) {
    const auto field = type.id() == data::TypeId::kUdt ? type.user_type().FindField(step.field.name)
                                                       : std::nullopt;
    if (!field)
      return ErrorAt(step.position, whole.description, " has no field ",
                     Abbreviate(step.field.name));
    function.result = type.user_type().field_types[*field];
    function.call = [type, index = *field](FunctionContext&, std::span<const data::Value> values) {
      const data::Value& value = values[0];
      if (!value) return data::Value();
      const auto fields = data::PartsOf(type, *value);
      return index < fields.size() ? data::Value(fields[index]) : data::Value();
    };
  } else {
    if (step.kind != PathStep::Kind::kElement || !step.from || !type.is_collection())
      return ErrorAt(step.position,
                     "a reference can select only one element, of a list, set or map");
    const Receiver key{
        type.id() == data::TypeId::kList ? data::DataType(data::TypeId::kInt) : type.arguments()[0],
        "key(" + whole.description + ")", origin.keyspace, origin.table};
    THOLOS_ASSIGN_OR_RETURN(expression.parts.emplace_back(),
                            Operand::Analyze(*step.from, key, context));
    function.result = type.arguments().back();
    function.call = [type](FunctionContext&, std::span<const data::Value> values) {
      const data::Value& value = values[0];
      const data::Value& element = values[1];
      return value && element ? ElementOfReference(type, *value, *element) : data::Value();
    };
  }
  expression.type = whole.type = function.result;
  expression.function = std::make_shared<const Function>(std::move(function));
  whole.operand = Operand::Of(std::move(expression));
  return whole;
}

}  // namespace

absl::StatusOr<TypedOperand> RowReferences::Resolve(const Path& reference,
                                                    AnalysisContext* context) {
  THOLOS_ASSIGN_OR_RETURN(TypedOperand value, Add(std::get<Identifier>(reference.base[0].value),
                                                  &reference.steps[0].field, context));
  const ResultColumn& origin = rows_[uses_.back().row].columns[0];
  for (const PathStep& step : std::span(reference.steps).subspan(1)) {
    THOLOS_ASSIGN_OR_RETURN(value, PartOfReference(std::move(value), step, origin, context));
  }
  return value;
}

absl::StatusOr<TypedOperand> RowReferences::Add(const Identifier& row, const Identifier* column,
                                                AnalysisContext* context) {
  const auto named = std::ranges::find(rows_, row.name, &Row::name);
  if (named == rows_.end())
    return ErrorAt(row.position, "no LET gives a row the name ", Abbreviate(row.name));
  Use use{static_cast<size_t>(named - rows_.begin())};
  Receiver receiver{data::DataType(data::TypeId::kBoolean), row.name};
  if (column != nullptr) {
    if (std::ranges::count(named->columns, column->name, &ResultColumn::name) != 1)
      return ErrorAt(column->position, "LET ", Abbreviate(row.name), " must select ",
                     Abbreviate(column->name), " exactly once");
    use.column = std::ranges::find(named->columns, column->name, &ResultColumn::name) -
                 named->columns.begin();
    receiver = {named->columns[*use.column].type, row.name + "." + column->name};
  }
  if (context->parameters.size() >= UINT16_MAX)
    return ErrorAt(row.position, "more than 65535 bind markers and references");
  const BindMarker marker{{row.position}, static_cast<int>(context->parameters.size())};
  context->parameters.emplace_back();
  uses_.push_back(use);
  THOLOS_ASSIGN_OR_RETURN(Operand operand, Operand::Analyze(Term{marker}, receiver, context));
  return TypedOperand{std::move(operand), receiver.type, receiver.name};
}

absl::Status RowReferences::AppendValues(const std::vector<LetRow>& rows, size_t bytes_max,
                                         std::vector<BoundValue>* values) const {
  size_t bytes = 0;
  for (const Use& use : uses_) {
    data::Value& value = values->emplace_back().value;
    if (const LetRow& row = rows[use.row])
      value = use.column ? (*row)[*use.column] : data::EncodeBoolean(true);
    // The list of ttl() or writetime() can have nulls, which no column can store.
    if (value.has_value() && use.column.has_value()) {
      const ResultColumn& column = rows_[use.row].columns[*use.column];
      if (const absl::Status valid = column.type.Validate(*value); !valid.ok())
        return base::InvalidRequest(base::StrCat(rows_[use.row].name, ".", column.name,
                                                 " cannot be used as a value: ", valid.message()));
    }
    bytes += value ? value->size() : 0;
    if (bytes > bytes_max)
      return base::InvalidRequest(
          base::StrCat("the references of a transaction may have ", bytes_max, " bytes"));
  }
  return absl::OkStatus();
}

}  // namespace tholos::cql
