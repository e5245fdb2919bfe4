#include "cql/statement_audit.h"

#include "base/redacted_error.h"
#include "cql/auth/hide_password.h"
#include "cql/text.h"

namespace tholos::cql {
namespace {

constexpr size_t kAuditedTextBytes = 4096;

// Returns the event for a kind of plan that is always recorded, or else an empty text.
std::string_view AuditedAs(std::string_view kind) {
  for (const std::string_view roles :
       {"create_role", "alter_role", "drop_role", "grant", "revoke", "service_level"}) {
    if (kind == roles) return "roles";
  }
  if (kind == "cancel") return "operation";
  const bool schema = kind.starts_with("create_") || kind.starts_with("alter_") ||
                      kind.starts_with("drop_") || kind == "truncate";
  return schema ? "schema" : "";
}

bool IsRefused(const absl::Status& status) {
  const auto error = base::GetRequestError(status);
  return error && error->kind == base::RequestErrorKind::kUnauthorized;
}

}  // namespace

void StatementAudit::End(const Plan& plan, std::string_view text,
                         const absl::Status& status) const {
  std::string_view event = IsRefused(status) ? "refused" : AuditedAs(plan.kind());
  if (event.empty() && log_.Wants(plan.needs(), role_)) event = "statement";
  if (event.empty()) return;
  // A schema change has neither values nor passwords.
  log_.Record({event, role_, client_, Abbreviate(HidePassword(text), kAuditedTextBytes),
               event == "schema" ? status : base::WithoutValues(status), plan.session_keyspace()});
}

void StatementAudit::EndBatch(std::span<const PlanPtr> plans, const absl::Status& status) const {
  if (IsRefused(status) && !plans.empty()) plans = plans.last(1);
  for (const PlanPtr& plan : plans) End(*plan, plan->text(), status);
}

}  // namespace tholos::cql
