// What one execution may have changed, and which errors may therefore end it.
//
// Stock drivers resend after UNAVAILABLE, OVERLOADED, UNPREPARED, a server error and a timeout of the batchlog, and
// applications take INVALID for "not applied". Once a statement may have had an effect, its only errors are a write
// timeout and a write failure, which mean "unknown". The query processor passes every error through ErrorFor.
#pragma once

#include <optional>

#include "absl/status/status.h"
#include "coordinator/consistency.h"
#include "coordinator/write_type.h"

namespace tholos::cql {

struct Effects {
  // Set before the coordinator gets a write.
  std::optional<coordinator::WriteType> sent = std::nullopt;
  // A write has succeeded, or has an unknown outcome.
  bool possible = false;
  // A second execution would change nothing more.
  bool idempotent = true;
  // It goes through Paxos only for an id that its client can do without. A refusal that may be due to that says so.
  bool id_is_optional = false;

  // A statement that goes on after a write notes that write's outcome.
  void Note(const absl::Status& write);
  // What the client gets for a statement that ended with `error`.
  absl::Status ErrorFor(absl::Status error, coordinator::ConsistencyLevel level) const;
};

}  // namespace tholos::cql
