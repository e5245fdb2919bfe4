// What the clients of the workload `schema` change: a few names for which many clients contend.
#pragma once

#include <string>

#include "base/random.h"
#include "data/schema/schema.h"
#include "tests/sim/checkers/schema_checker.h"

namespace tholos::sim {

struct Thing {
  enum class What { kTable, kColumn, kType, kField, kKeyspace };
  What what = What::kTable;
  std::string name;

  std::string Describe() const;  // "column t.wide.c1"
};

// Columns and fields belong to these, which nobody drops.
inline constexpr char kWideTable[] = "wide";
inline constexpr char kWideType[] = "fields";

// A change of a thing, and the statement that makes it.
struct SchemaChange {
  Thing thing;
  SchemaChecker::Kind kind = SchemaChecker::Kind::kCreate;
  int value = 1;
  std::string Statement() const;
};
// `count` grows from change to change.
SchemaChange AnyChange(base::RandomStream& random, int count);

// As SchemaChecker::Check wants it.
int ValueIn(const data::Schema& schema, const Thing& thing);

}  // namespace tholos::sim
