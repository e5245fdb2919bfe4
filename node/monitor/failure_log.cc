#include "node/monitor/failure_log.h"

#include "absl/strings/ascii.h"
#include "base/error_cause.h"
#include "base/errors.h"
#include "base/strings.h"
#include "cql/text.h"

namespace tholos::node::monitor {
namespace {

constexpr int64_t kFailureStepNanos = 10'000'000'000;
constexpr int64_t kFailureStepsKept = 360;

bool IsRejection(const absl::Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsPermissionDenied(status) ||
         absl::IsUnauthenticated(status) || absl::IsAlreadyExists(status) ||
         absl::IsUnimplemented(status);
}

}  // namespace

FailureLog::FailureLog(const base::Clock& clock, base::Metrics& metrics)
    : clock_(clock),
      failed_(metrics.AddCounter("tholos_failed_requests_total",
                                 "Valid requests of clients that got an error")),
      rejected_(metrics.AddCounter("tholos_rejected_requests_total",
                                   "Requests of clients that were invalid or not permitted")),
      refused_connections_(metrics.AddCounter("tholos_refused_connections_total",
                                              "Connections of drivers and gRPC clients that were "
                                              "closed at once, because there were too many")) {}

int64_t FailureLog::Advance() {
  const int64_t step = clock_.Now().nanos / kFailureStepNanos;
  if (std::exchange(step_, step) != step)
    std::erase_if(entries_, [step](const auto& entry) {
      return entry.second.step < step - kFailureStepsKept;
    });
  return step;
}

void FailureLog::Count(const absl::Status& status) {
  const auto error = base::GetRequestError(status);
  if ((error && error->kind == base::RequestErrorKind::kUnprepared) || absl::IsCancelled(status) ||
      base::CauseOf(status) == base::ErrorCause::kStopping)
    return;
  (IsRejection(status) ? rejected_ : failed_).Add();
  std::pair key(error ? std::string(base::RequestErrorKindName(error->kind))
                      : absl::AsciiStrToLower(absl::StatusCodeToString(status.code())),
                std::string(status.GetPayload(cql::kFailedTablePayload).value_or(absl::Cord("."))));
  const bool may_quote_password =
      absl::IsUnauthenticated(status) || (error && error->kind == base::RequestErrorKind::kSyntax);
  std::string text = may_quote_password ? "" : cql::Abbreviate(base::ToStd(status.message()), 500);

  const std::lock_guard lock(mutex_);
  const int64_t step = Advance();
  if (entries_.size() >= kEntriesMax && !entries_.contains(key)) key.second = ".";
  Entry& entry = entries_[std::move(key)];
  const int64_t passed =
      std::clamp<int64_t>(step - std::exchange(entry.step, step), 0, std::ssize(entry.by_age));
  std::shift_right(entry.by_age.begin(), entry.by_age.end(), passed);
  std::fill_n(entry.by_age.begin(), passed, 0);
  ++entry.by_age[0];
  ++entry.failures.total;
  entry.failures.is_rejection = IsRejection(status);
  entry.failures.last_micros = clock_.WallMicros();
  entry.failures.last_error.swap(text);
}

std::vector<Failures> FailureLog::Read() {
  const std::lock_guard lock(mutex_);
  const int64_t step = Advance();
  std::vector<Failures> all;
  for (const auto& [key, entry] : entries_) {
    Failures& failures = all.emplace_back(entry.failures);
    const size_t dot = key.second.find('.');
    failures.kind = key.first;
    failures.keyspace = key.second.substr(0, dot);
    failures.table = key.second.substr(dot + 1);
    for (int64_t age = 0; age + step - entry.step < std::ssize(entry.by_age); ++age)
      failures.last_minute += entry.by_age[age];
  }
  return all;
}

}  // namespace tholos::node::monitor
