// What the audit log (audit.h) records of statements.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "cql/audit.h"
#include "cql/plan.h"

namespace tholos::cql {

// One request, from its start to its end.
class StatementAudit {
 public:
  // Returns null if there is no audit log, or if the request is the node's own.
  static std::unique_ptr<StatementAudit> Begin(AuditLog* log, const QueryOptions& options) {
    if (log == nullptr || options.who.is_node) return nullptr;
    return std::make_unique<StatementAudit>(*log, options);
  }
  StatementAudit(AuditLog& log, const QueryOptions& options)
      : log_(log), role_(options.who.role), client_(options.client) {}

  void End(const Plan& plan, std::string_view text, const absl::Status& status) const;
  // If the batch was refused, the last plan is the one that lacked a permission.
  void EndBatch(std::span<const PlanPtr> plans, const absl::Status& status) const;

 private:
  AuditLog& log_;
  const std::string role_;
  const std::string client_;
};

}  // namespace tholos::cql
