// The first transaction that writes a table gives it transactional_mode = 'mixed_reads', unless it has that option.
//
// Otherwise a plain write could come between a transaction's read and its write, and be erased. Plain writes that are in flight during
// the change are not acknowledged (coordinator::CheckUnordered), and a replica acknowledges no more of them once it knows the change.
#pragma once

#include <vector>

#include "cql/plan.h"
#include "cql/transaction/program.h"

namespace tholos::cql {

// Whether a table that `program` writes lacks the option.
bool NeedsTransactionalMode(const TransactionProgram& program);
// Call it before the transaction reads. After an error it must not run. Both arguments outlive the task.
base::Task<absl::Status> SetTransactionalModes(const TransactionProgram& program, Request& request);

}  // namespace tholos::cql
