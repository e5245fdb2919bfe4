#include "data/schema/constraints.h"

#include "absl/strings/escaping.h"
#include "base/coding.h"
#include "base/strings.h"
#include "data/types/quote_name.h"

namespace tholos::data {

std::string Constraint::ToCql(const ColumnSchema& of) const {
  if (kind < Kind::kValue) return kind == Kind::kJson ? "JSON()" : "NOT NULL";
  const std::string function = kind == Kind::kLength ? "LENGTH()" : "OCTET_LENGTH()";
  return base::StrCat(kind == Kind::kValue ? QuoteName(column) : function, " ", op, " ",
                      OperandType(of).ToCqlLiteral(operand));
}

// For each constraint: column | kind (varint) | operator | operand, where each text begins with its length as a varint.
std::vector<Constraint> ConstraintsOf(const TableSchema& table) {
  if (table.options.extensions.empty()) return {};
  const auto found = table.options.extensions.find(kConstraintsExtension);
  if (found == table.options.extensions.end()) return {};
  const std::string bytes = DataType(TypeId::kBlob).FromText(found->second).value_or("");
  std::vector<Constraint> all;
  for (base::Reader in(bytes); in.ok() && !in.AtEnd();) {
    Constraint constraint{std::string(in.Bytes()), static_cast<Constraint::Kind>(in.Varint()),
                          std::string(in.Bytes()), std::string(in.Bytes())};
    const ColumnSchema* column = table.Find(constraint.column);
    if (in.ok() && column != nullptr &&
        (constraint.kind < Constraint::Kind::kValue ||
         constraint.OperandType(*column).Validate(constraint.operand).ok()))
      all.push_back(std::move(constraint));
  }
  return all;
}

void SetConstraints(const std::vector<Constraint>& constraints, TableSchema* table) {
  std::string bytes;
  for (const Constraint& constraint : constraints) {
    base::PutBytes(&bytes, constraint.column);
    base::PutVarint(&bytes, static_cast<uint64_t>(constraint.kind));
    base::PutBytes(&bytes, constraint.op);
    base::PutBytes(&bytes, constraint.operand);
  }
  table->options.extensions.erase(kConstraintsExtension);
  if (!bytes.empty())
    table->options.extensions[kConstraintsExtension] = "0x" + absl::BytesToHexString(bytes);
}

std::string CheckClause(const std::vector<Constraint>& constraints, const ColumnSchema& column) {
  std::string text;
  for (const Constraint& constraint : constraints)
    if (constraint.column == column.name)
      base::StrAppend(&text, text.empty() ? " CHECK " : " AND ", constraint.ToCql(column));
  return text;
}

}  // namespace tholos::data
