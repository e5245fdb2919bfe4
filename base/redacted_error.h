// Errors as others than the client may see them: in traces and in the audit log.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "base/errors.h"

namespace tholos::base {

// A message can quote a bound value, a stored value or a password. It is replaced by the error's kind, such as "invalid", unless
// messages of that kind have only names and counts.
inline absl::Status WithoutValues(const absl::Status& status) {
  using enum RequestErrorKind;
  const auto error = GetRequestError(status);
  if (!error.has_value())
    return {status.code(), absl::AsciiStrToLower(absl::StatusCodeToString(status.code()))};
  if (error->kind == kUnauthorized || error->kind == kUnavailable || error->kind == kAlreadyExists)
    return status;
  return {status.code(), std::string(RequestErrorKindName(error->kind))};
}

}  // namespace tholos::base
