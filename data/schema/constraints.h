// The CHECK and NOT NULL constraints of a table's columns. They are stored in one of its extensions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "data/schema/schema.h"

namespace tholos::data {

inline constexpr char kConstraintsExtension[] = "tholos.constraints";

struct Constraint {
  // The numbers are stored. Only the kinds from kValue on compare.
  enum class Kind : uint8_t { kNotNull, kJson, kValue, kLength, kOctetLength };
  std::string column;
  Kind kind = Kind::kNotNull;
  std::string op;       // =, !=, <, <=, > or >=
  std::string operand;  // a value of OperandType

  DataType OperandType(const ColumnSchema& of) const {
    return kind == Kind::kValue ? of.type : DataType(TypeId::kBigint);
  }
  // "age >= 0"
  std::string ToCql(const ColumnSchema& of) const;
};

// Each has a column of the table, and a valid operand.
std::vector<Constraint> ConstraintsOf(const TableSchema& table);
void SetConstraints(const std::vector<Constraint>& constraints, TableSchema* table);
// " CHECK NOT NULL AND age >= 0", or nothing.
std::string CheckClause(const std::vector<Constraint>& constraints, const ColumnSchema& column);

}  // namespace tholos::data
