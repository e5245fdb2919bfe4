#include "client/retry.h"

#include <algorithm>

#include "base/error_cause.h"
#include "base/errors.h"

namespace tholos::client {

Decision Decide(const Failure& failure, bool idempotent) {
  constexpr Decision kFail{Next::kFail, false};
  const Decision if_idempotent = idempotent ? Decision{Next::kOther, true} : kFail;
  if (failure.no_answer) return {failure.sent && !idempotent ? Next::kFail : Next::kOther, false};
  if (const auto error = base::GetRequestError(failure.status)) {
    switch (error->kind) {
      case base::RequestErrorKind::kUnprepared:
        return {Next::kPrepare, false};
      case base::RequestErrorKind::kUnavailable:
        return {Next::kOther, true};
      case base::RequestErrorKind::kOverloaded:
        // A node that stops refuses all it gets, which would use up the budget while the others have room.
        if (base::CauseOf(failure.status) == base::ErrorCause::kStopping)
          return {Next::kOther, false};
        // Each node counts for itself, so trying the others would multiply the rate.
        if (base::CauseOf(failure.status) == base::ErrorCause::kRateLimit)
          return {Next::kLater, true};
        return {Next::kOtherLater, true};
      case base::RequestErrorKind::kTimeout:
      case base::RequestErrorKind::kFailure:
        return base::CauseOf(failure.status) == base::ErrorCause::kApplied ? kFail : if_idempotent;
      default:
        return kFail;
    }
  }
  switch (failure.status.code()) {
    case absl::StatusCode::kInternal:
    case absl::StatusCode::kUnknown:
    case absl::StatusCode::kDataLoss:
      return if_idempotent;
    default:
      return kFail;
  }
}

absl::Duration PauseBefore(int tries, double chance) {
  const int doublings = std::clamp(tries - 1, 0, 7);
  const absl::Duration whole =
      std::min(absl::Milliseconds(10) * (1 << doublings), absl::Seconds(1));
  return whole * (0.5 + 0.5 * chance);
}

absl::Duration PauseAfterError(int errors, double chance) {
  const absl::Duration whole = std::min(
      absl::Milliseconds(10) * (1 << (2 * std::clamp(errors - 1, 0, 5))), absl::Seconds(4));
  return whole * (0.5 + 0.5 * chance);
}

bool RetryBudget::Spend(base::MonotonicTime now) {
  {
    base::MutexLock lock(&mutex_);
    if (const int64_t tenths = (now - refilled_) / absl::Milliseconds(10); tenths > 0) {
      tenths_ = static_cast<int>(std::min<int64_t>(tenths_ + tenths, int64_t{10} * kMax));
      refilled_ = now;
    }
  }
  return Spend();
}

void RetryBudget::Refund() {
  base::MutexLock lock(&mutex_);
  tenths_ = std::min(tenths_ + 10, 10 * kMax);
}

void RetryBudget::Earn() {
  base::MutexLock lock(&mutex_);
  tenths_ = std::min(tenths_ + 1, 10 * kMax);
}

bool RetryBudget::Spend() {
  base::MutexLock lock(&mutex_);
  if (tenths_ < 10) return false;
  tenths_ -= 10;
  return true;
}

}  // namespace tholos::client
