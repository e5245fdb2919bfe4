// Tells a write that a full disk has refused from one that a full queue has refused. Both are kResourceExhausted. The mark is
// a request error of the kind kFailure (errors.h), so it travels between nodes.
#pragma once

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "base/errors.h"

namespace tholos::base {

inline absl::Status WithNoSpaceMark(absl::Status refusal) {
  const RequestError failure{.kind = RequestErrorKind::kFailure,
                             .write = true,
                             .consistency = "ONE",
                             .required = 1,
                             .failures = 1};
  MakeRequestError(failure, "")
      .ForEachPayload([&refusal](absl::string_view url, const absl::Cord& payload) {
        refusal.SetPayload(url, payload);
      });
  return refusal;
}

inline bool IsNoSpace(const absl::Status& status) {
  return absl::IsResourceExhausted(status) &&
         GetRequestError(status).value_or(RequestError()).kind == RequestErrorKind::kFailure;
}

}  // namespace tholos::base
