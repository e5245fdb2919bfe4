#include "cql/analysis/timeout.h"

#include "base/status_macros.h"
#include "cql/analysis/operand.h"
#include "data/types/duration.h"

namespace tholos::cql {
namespace {

constexpr char kInvalidTimeout[] = "USING TIMEOUT needs a positive duration without days or months";

// Zero if it is invalid.
absl::Duration LengthOfTimeout(const absl::StatusOr<data::Duration>& given) {
  const bool valid = given.ok() && given->months == 0 && given->days == 0 && given->nanos > 0;
  return absl::Nanoseconds(valid ? given->nanos : 0);
}

absl::Duration LongestTimeout(bool is_read) { return absl::Minutes(is_read ? 60 : 10); }

}  // namespace

absl::Status AnalyzeTimeout(const std::optional<Term>& term, const data::TableSchema& table,
                            AnalysisContext* context) {
  if (!term) return absl::OkStatus();
  if (const auto* marker = std::get_if<BindMarker>(&term->value)) {
    context->timeouts.emplace_back(static_cast<size_t>(marker->index));
    return Operand::Analyze(
               *term,
               {data::DataType(data::TypeId::kDuration), "[timeout]", table.keyspace, table.name},
               context)
        .status();
  }
  const absl::Duration length =
      LengthOfTimeout(data::ParseDuration(std::get<Literal>(term->value).text));
  if (length == absl::ZeroDuration()) return ErrorAt(term->position(), kInvalidTimeout);
  context->timeouts.emplace_back(length);
  return absl::OkStatus();
}

void StatementTimeout::ApplyLevel(absl::Duration timeout, bool is_read, Request* request) {
  if (timeout == absl::InfiniteDuration()) return;
  deadline_max_ = std::min(
      deadline_max_, request->services->clock.Now() + std::min(timeout, LongestTimeout(is_read)));
  request->routing.deadline = deadline_max_;
}

absl::Status StatementTimeout::Apply(const Plan& plan, Request* request) {
  for (const auto& timeout : plan.timeouts()) {
    const size_t* marker = std::get_if<size_t>(&timeout);
    if (marker != nullptr && request->values[*marker].unset) continue;
    const absl::Duration length =
        marker == nullptr
            ? std::get<absl::Duration>(timeout)
            : LengthOfTimeout(data::DecodeDuration(request->values[*marker].value.value_or("")));
    if (length == absl::ZeroDuration()) return base::InvalidRequest(kInvalidTimeout);
    if (length <= longest_) continue;
    longest_ = length;
    request->routing.deadline = std::min<base::Deadline>(
        deadline_max_,
        request->services->clock.Now() + std::min(length, LongestTimeout(plan.kind() == "select")));
  }
  return absl::OkStatus();
}

}  // namespace tholos::cql
