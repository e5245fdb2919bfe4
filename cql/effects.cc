#include "cql/effects.h"

#include "base/error_cause.h"
#include "base/errors.h"
#include "base/strings.h"
#include "coordinator/generations.h"

namespace tholos::cql {
namespace {

bool LeavesOutcomeOpen(const absl::Status& error) {
  return coordinator::MayBeApplied(error) && !absl::IsInvalidArgument(error);
}

// With too few replicas for Paxos, these levels cannot be met either.
bool NeedsQuorumAnyway(coordinator::ConsistencyLevel level) {
  using enum coordinator::ConsistencyLevel;
  return level == kQuorum || level == kLocalQuorum || level == kAll;
}

}  // namespace

void Effects::Note(const absl::Status& write) {
  possible |= write.ok() || LeavesOutcomeOpen(write);
}

absl::Status Effects::ErrorFor(absl::Status error, coordinator::ConsistencyLevel level) const {
  using coordinator::WriteType;
  const bool open = sent.has_value() && LeavesOutcomeOpen(error);
  if (id_is_optional && !open && !possible &&
      (absl::IsInvalidArgument(error) || (absl::IsUnavailable(error) && !NeedsQuorumAnyway(level))))
    return base::WithCause(base::ErrorCause::kRequestId, std::move(error));
  if (error.ok() || (!open && !possible)) return error;
  const auto typed = base::GetRequestError(error);
  // A batchlog replica that did not respond may still replay the batch.
  if (open && typed.has_value() && typed->write &&
      (idempotent || typed->write_type != WriteTypeName(WriteType::kBatchLog)))
    return error;
  return base::MakeRequestError(
      {.kind = base::RequestErrorKind::kTimeout,
       .write = true,
       .consistency = std::string(coordinator::ConsistencyName(level)),
       .required = 1,
       .write_type = std::string(WriteTypeName(sent.value_or(WriteType::kSimple)))},
      base::StrCat(possible ? "part of the statement" : "the statement",
                   " may have been applied: ", error.message()));
}

}  // namespace tholos::cql
