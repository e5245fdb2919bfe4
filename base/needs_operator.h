// Marks an error that keeps a node from starting until somebody changes its settings or its directory, so that a service manager
// does not try again. An error that may pass by itself must not have the mark, because the node would stay down.
#pragma once

#include "absl/status/status.h"
#include "absl/strings/cord.h"

namespace tholos::base {

inline constexpr char kNeedsOperatorPayload[] = "tholos/needs-operator";

inline absl::Status ForOperator(absl::Status status) {
  status.SetPayload(kNeedsOperatorPayload, absl::Cord());
  return status;
}

inline bool NeedsOperator(const absl::Status& status) {
  return status.GetPayload(kNeedsOperatorPayload).has_value();
}

}  // namespace tholos::base
