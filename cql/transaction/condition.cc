#include "cql/transaction/condition.h"

#include "base/status_macros.h"
#include "cql/analysis/filter.h"
#include "cql/text.h"
#include "cql/transaction/row_references.h"
#include "data/types/type_rules.h"

namespace tholos::cql {

absl::StatusOr<TransactionCondition> TransactionCondition::Analyze(const Predicate& predicate,
                                                                   const data::TableSchema& table,
                                                                   AnalysisContext* context) {
  TransactionCondition condition;
  condition.kind_ = predicate.kind;
  condition.op_ = predicate.op;
  for (const Predicate& part : predicate.parts) {
    THOLOS_ASSIGN_OR_RETURN(condition.parts_.emplace_back(), Analyze(part, table, context));
  }
  if (predicate.parts.empty())
    THOLOS_RETURN_IF_ERROR(condition.AnalyzeTerms(
        predicate, {.keyspace = table.keyspace, .table = table.name}, context));
  return condition;
}

// One side gives the type, and the other must fit it. A plain reference is preferred.
absl::Status TransactionCondition::AnalyzeTerms(const Predicate& predicate, Receiver receiver,
                                                AnalysisContext* context) {
  const std::vector<Term>& terms = predicate.terms;
  const auto rank = [](const Term& term) {
    return std::pair(std::holds_alternative<Path>(term.value), HasOwnType(term));
  };
  const size_t lead = std::ranges::max_element(terms, {}, rank) - terms.begin();
  const auto* row = std::get_if<Identifier>(&terms[lead].value);
  if (row == nullptr && !HasOwnType(terms[lead]))
    return ErrorAt(predicate.position, "a condition needs a reference such as row.column");
  receiver.shown = receiver.name = Abbreviate(ToCql(terms[lead]), 200);
  THOLOS_ASSIGN_OR_RETURN(TypedOperand typed,
                          row != nullptr ? context->references->Resolve(*row, context)
                                         : AnalyzeByOwnType(terms[lead], receiver, context));
  operands_.resize(terms.size());
  operands_[lead] = std::move(typed.operand);
  if (terms.size() == 1) return absl::OkStatus();
  const Term& other = terms[1 - lead];
  if (std::holds_alternative<NullLiteral>(other.value))
    return ErrorAt(other.position(),
                   "a comparison with null is never true: use IS NULL or IS NOT NULL");
  receiver.type = type_ = typed.type;
  if (op_ != Operator::kEqual && op_ != Operator::kNotEqual && data::IsUnordered(type_))
    return ErrorAt(predicate.position, "values of type ", type_.name(), " have no order");
  THOLOS_ASSIGN_OR_RETURN(operands_[1 - lead], Operand::Analyze(other, receiver, context));
  return absl::OkStatus();
}

absl::StatusOr<bool> TransactionCondition::Holds(Request& request) const {
  using Kind = Predicate::Kind;
  for (const TransactionCondition& part : parts_) {
    THOLOS_ASSIGN_OR_RETURN(const bool holds, part.Holds(request));
    if (holds == (kind_ == Kind::kOr) || &part == &parts_.back()) return holds;
  }
  THOLOS_ASSIGN_OR_RETURN(const Argument left, operands_[0].Take(request));
  if (left.unset) return base::InvalidRequest("Invalid unset value in a condition");
  if (kind_ != Kind::kComparison) return left.value.has_value() == (kind_ == Kind::kIsNotNull);
  THOLOS_ASSIGN_OR_RETURN(const Argument right, operands_[1].Take(request));
  if (right.unset) return base::InvalidRequest("Invalid unset value in a condition");
  if (!left.value || !right.value) return false;
  const int order = type_.Compare(*left.value, *right.value);
  if (op_ == Operator::kEqual || op_ == Operator::kNotEqual)
    return (order == 0) == (op_ == Operator::kEqual);
  return IsInOrder(op_, order);
}

}  // namespace tholos::cql
