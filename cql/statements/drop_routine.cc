// DROP FUNCTION, DROP AGGREGATE and DROP TRIGGER. There is never one to drop, so with IF EXISTS they do nothing.
#include <memory>

#include "absl/strings/ascii.h"
#include "cql/statements/statements.h"

namespace tholos::cql {
namespace {

class DropRoutinePlan final : public Plan {
 public:
  base::Task<absl::Status> Execute(Request& /*request*/) const override {
    return base::Task<absl::Status>::Ready(absl::OkStatus());
  }
  std::string_view kind() const override { return "drop_routine"; }
  const auth::Needs& needs() const override { return needs_; }

 private:
  const auth::Needs needs_;  // none
};

}  // namespace

absl::StatusOr<PlanPtr> Analyze(const DropRoutineStatement& statement,
                                AnalysisContext* /*context*/) {
  if (statement.if_exists) return PlanPtr(std::make_shared<DropRoutinePlan>());
  return ErrorAt(statement.routine.position,
                 absl::AsciiStrToLower(std::string(statement.keyword())), " ",
                 ToCql(statement.routine), " does not exist");
}

}  // namespace tholos::cql
