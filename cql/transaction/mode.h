// A node of an earlier release would ignore transactional_mode, so the option waits for the end of an upgrade.
#pragma once

#include <algorithm>
#include <vector>

#include "coordinator/transaction/record.h"
#include "cql/plan.h"
#include "cql/statements/statements.h"
#include "data/schema/transactional.h"

namespace tholos::cql {

inline absl::Status CheckTransactionalMode(const std::vector<Option>& options,
                                           const AnalysisContext& context) {
  if (context.state->transition().format_level >= coordinator::kTransactionsLevel ||
      std::ranges::count(options, std::string(data::kTransactionalMode), &Option::name) == 0)
    return absl::OkStatus();
  return base::InvalidRequest("transactional_mode needs all nodes upgraded to release 0.4");
}

}  // namespace tholos::cql
