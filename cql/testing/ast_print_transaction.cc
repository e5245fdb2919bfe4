#include "cql/testing/ast_print.h"
#include "cql/text.h"

namespace tholos::cql {
namespace {

std::string PredicateToCql(const Predicate& predicate) {
  using Kind = Predicate::Kind;
  if (predicate.kind == Kind::kComparison)
    return Concat(
        {ToCql(predicate.terms[0]), " ", ToString(predicate.op), " ", ToCql(predicate.terms[1])});
  if (predicate.parts.empty())
    return ToCql(predicate.terms[0]) +
           (predicate.kind == Kind::kIsNull ? " IS NULL" : " IS NOT NULL");
  std::string text;
  for (const Predicate& part : predicate.parts) {
    if (!text.empty()) text += predicate.kind == Kind::kAnd ? " AND " : " OR ";
    const bool is_grouped = part.kind == Kind::kOr || part.kind == predicate.kind;
    text += is_grouped ? "(" + PredicateToCql(part) + ")" : PredicateToCql(part);
  }
  return text;
}

std::string WritesToCql(const std::vector<BatchStatement::Modification>& writes) {
  std::string text;
  for (const auto& write : writes)
    text +=
        std::visit([](const auto& each) { return ToCql(PrintableStatement(each)); }, write) + "; ";
  return text;
}

}  // namespace

std::string TransactionToCql(const TransactionStatement& transaction) {
  std::string text = "BEGIN TRANSACTION ";
  for (const auto& [name, select] : transaction.lets)
    text += Concat({"LET ", QuoteName(name.name), " = (", ToCql(select), "); "});
  if (transaction.select) text += ToCql(*transaction.select) + "; ";
  if (!transaction.returned.empty()) text += "SELECT ";
  for (const SelectItem& item : transaction.returned) {
    text += ToCql(item.selector) + (item.alias ? " AS " + QuoteName(item.alias->name) : "");
    text += &item == &transaction.returned.back() ? "; " : ", ";
  }
  for (const TransactionStatement::Branch& branch : transaction.branches) {
    if (branch.condition) text += "IF " + PredicateToCql(*branch.condition) + " THEN ";
    text += WritesToCql(branch.writes) +
            (&branch == &transaction.branches.back() ? "END IF " : "ELSE ");
  }
  return text + WritesToCql(transaction.writes) + "COMMIT TRANSACTION";
}

}  // namespace tholos::cql
