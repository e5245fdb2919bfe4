// How a start ends that has brought old data to the floor (cluster/floor.cc). It has used up its transport and its metrics, so the caller
// starts the node again with new ones.
#pragma once

#include "absl/status/status.h"

namespace tholos::node {

inline absl::Status Migrated() {
  return absl::AbortedError("the cluster is migrated, and the node must start again");
}

inline bool HasMigrated(const absl::Status& start) { return start == Migrated(); }

}  // namespace tholos::node
