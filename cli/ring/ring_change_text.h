// What the tool says of changes of the ring, and how it waits for a node that moves or is rebuilt.
#pragma once

#include <string>

#include "proto/tholos/v1/admin.pb.h"

namespace tholos::cli {

// A row for each receiver, source and keyspace, and then one for each node, as it will be.
std::string PlanText(const v1::ChangeRingResponse& plan);

// What is under way, and a line for each node that has a part in it; empty if nothing is.
//   node 10.0.0.4:7000 joins
//     10.0.0.4:7000  12.1 GiB of about 48.0 GiB, 11,204,118 rows, 6m left
std::string ChangeText(const v1::GetRingChangeResponse& change);

// A row for the running change and each of the last outcomes. With an `id`, only those of that change.
std::string OutcomesText(const v1::GetRingChangeResponse& change, uint64_t id = 0);
// Names what was cancelled after this epoch. Empty: nothing was.
std::string FailuresSince(const v1::GetRingChangeResponse& change, uint64_t epoch);
// Says why the change with this id, which is over, has not done all that it began. Empty: it has.
std::string FailureOfChange(const v1::GetRingChangeResponse& change, uint64_t id);

enum class MoveState { kGoesOn, kDone, kCancelled };
// As the node says that has begun the move or the rebuild.
MoveState MoveStateOf(const v1::GetRingChangeResponse& change, const std::string& host_id);

}  // namespace tholos::cli
