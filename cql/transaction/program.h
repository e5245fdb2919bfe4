// A transaction after analysis (docs/guides/transactions.md). All its keys are known before anything is read.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "cql/transaction/condition.h"
#include "cql/transaction/read.h"
#include "cql/transaction/row_references.h"

namespace tholos::cql {

struct TransactionProgram {
  static constexpr size_t kStatementsMax = 64;
  static constexpr size_t kRowsMax = 1000;
  // For each of these: the bound values, a SELECT, all references, and all writes.
  static constexpr size_t kBytesMax = 1 << 20;

  struct Write {
    PlanPtr plan;
    std::optional<size_t> branch;  // nothing: it is unconditional
  };

  TablePtr table;  // of the last statement; columns and markers without a table get its name
  std::vector<TransactionRead> reads;  // those of LET, and then perhaps one for the result
  size_t lets = 0;
  RowReferences references;
  std::vector<Operand> returned;
  // The first one that holds selects the branch with its index. ELSE has the index conditions.size().
  std::vector<TransactionCondition> conditions;
  std::vector<Write> writes;
  std::shared_ptr<const std::vector<ResultColumn>> columns;
  bool has_applied = false;     // The first column is [applied].
  uint64_t statement_hash = 0;  // as in Plan
};

// Both arguments outlive the task.
base::Task<absl::Status> RunTransaction(const TransactionProgram* program, Request* request);

}  // namespace tholos::cql
