// Tells request errors of one kind (errors.h) apart, so that no program depends on a message. It reaches gRPC clients, but does
// not travel between nodes.
#pragma once

#include "absl/status/status.h"
#include "absl/strings/cord.h"

namespace tholos::base {

// The numbers are those of tholos.v1.ErrorDetail.Cause.
enum class ErrorCause : char {
  kUnspecified = 0,
  kStopping = 1,
  kBatchTooLarge = 2,
  kRequestId = 3,
  kApplied = 4,
  kRateLimit = 5,  // RequestError::write tells which limit.
};

inline constexpr char kErrorCausePayload[] = "tholos/error-cause";

inline absl::Status WithCause(ErrorCause cause, absl::Status status) {
  const char byte = static_cast<char>(cause);
  if (cause != ErrorCause::kUnspecified)
    status.SetPayload(kErrorCausePayload, absl::Cord(absl::string_view(&byte, 1)));
  return status;
}

inline ErrorCause CauseOf(const absl::Status& status) {
  const auto payload = status.GetPayload(kErrorCausePayload);
  return payload.has_value() ? static_cast<ErrorCause>((*payload)[0]) : ErrorCause::kUnspecified;
}

}  // namespace tholos::base
