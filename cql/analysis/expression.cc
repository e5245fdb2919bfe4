#include "cql/analysis/expression.h"

#include <utility>

#include "base/status_macros.h"
#include "data/types/elements.h"

namespace tholos::cql {
namespace {

absl::StatusOr<data::Value> CallFunction(const Function& function, std::vector<data::Value> values,
                                         Request& request) {
  FunctionContext context{request.wall_micros, request.services->uuids,
                          request.services->time_uuids};
  if (request.repeatable.has_value()) {
    context.wall_micros = request.repeatable->micros();
    context.repeatable = &*request.repeatable;
  }
  absl::StatusOr<data::Value> result = function.call(context, values);
  if (!result.ok()) return CallFailed(function, result.status());
  return result;
}

}  // namespace

bool HasOwnType(const Term& term) {
  if (const auto* tuple = std::get_if<TupleLiteral>(&term.value)) {
    return tuple->elements.size() == 1 && HasOwnType(tuple->elements.front());
  }
  return std::holds_alternative<FunctionCall>(term.value) ||
         std::holds_alternative<Cast>(term.value) || std::holds_alternative<TypeHint>(term.value) ||
         std::holds_alternative<Arithmetic>(term.value) ||
         std::holds_alternative<Negation>(term.value) || std::holds_alternative<Path>(term.value);
}

std::string Compose(const Expression& expression, const std::vector<data::Value>& parts) {
  if (expression.kind == Expression::Kind::kTuple) return data::EncodeTuple(parts);
  std::vector<std::string_view> elements;
  elements.reserve(parts.size());
  for (const data::Value& part : parts) elements.push_back(*part);
  switch (expression.kind) {
    case Expression::Kind::kSet:
      return data::EncodeSet(expression.type, std::move(elements));
    case Expression::Kind::kMap: {
      std::vector<std::pair<std::string_view, std::string_view>> entries;
      for (size_t i = 0; i + 1 < elements.size(); i += 2) {
        entries.emplace_back(elements[i], elements[i + 1]);
      }
      return data::EncodeMap(expression.type, std::move(entries));
    }
    case Expression::Kind::kVector:
      return data::EncodeVector(expression.type, elements);
    default:
      return data::EncodeList(elements);
  }
}

absl::StatusOr<data::Value> Evaluate(const Expression& expression, Request& request) {
  const bool function = expression.kind == Expression::Kind::kFunction;
  const bool tuple = expression.kind == Expression::Kind::kTuple;
  std::vector<data::Value> values;
  values.reserve(expression.parts.size());
  for (const Operand& part : expression.parts) {
    THOLOS_ASSIGN_OR_RETURN(Argument argument, part.Take(request));
    if (argument.unset) {
      return base::InvalidRequest(
          function ? base::StrCat("Invalid unset value for an argument in call to function ",
                                  expression.function->name)
          : tuple  ? "Invalid unset value for a field of a tuple or user defined type"
                   : "unset value is not supported inside collections");
    }
    if (!argument.value && !function && !tuple) {
      return base::InvalidRequest("null is not supported inside collections");
    }
    values.push_back(std::move(argument.value));
  }
  if (function) return CallFunction(*expression.function, std::move(values), request);
  return data::Value(Compose(expression, values));
}

}  // namespace tholos::cql
