#include "cql/transaction/row_references.h"

#include <algorithm>

#include "base/status_macros.h"
#include "cql/text.h"

namespace tholos::cql {

absl::StatusOr<TypedOperand> RowReferences::Resolve(const Path& reference,
                                                    AnalysisContext* context) {
  return Add(std::get<Identifier>(reference.base[0].value), &reference.steps[0].field, context);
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
