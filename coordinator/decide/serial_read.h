// A read of one partition at SERIAL or LOCAL_SERIAL.
//
// The page shows the partition as it was at one point in the order of its conditional writes:
//
//   1. A Paxos round finishes or supersedes every open proposal, and yields a ballot.
//   2. Quorum reads fetch the page, with the ballot as their time. They see every write up to that ballot.
//   3. The read may also have seen later writes, and not necessarily a prefix of them. Unless the page's
//      timestamps rule that out, a quorum must confirm that no later write was chosen. If one was,
//      the read starts again, and from its third attempt on it holds the writers back (replica/read_holds.h).
//
// Step 3 matters because commits arrive at different times. With writes x and then y:
//
//   replica a    answers the read ── commits x ── commits y
//   replica b                        misses x ─── commits y ── answers the read
//
// The merged answer has y without x, which is a state that the partition never had.
#pragma once

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "coordinator/coordinator.h"
#include "coordinator/decide/decider.h"
#include "coordinator/shard_context.h"

namespace tholos::coordinator {

// Coordinator::ReadOneState.
base::Task<absl::Status> ReadSerial(ShardContext& shard, Decider& decider, data::TableId table,
                                    data::DecoratedKey key, RequestOptions options,
                                    Coordinator::StateRead read);

// `command` has a key. Errors are those of a read. Runs on the shard of `shard`.
base::Task<absl::StatusOr<ReadPage>> ReadSerial(ShardContext& shard, Decider& decider,
                                                data::ReadCommand command, RequestOptions options);

}  // namespace tholos::coordinator
