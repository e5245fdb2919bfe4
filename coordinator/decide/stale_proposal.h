// Open proposals that are too old to be committed.
//
// A proposal stays open until the next Paxos round on its partition, which may come months later. It may
// have been committed on some replicas before its proposer died. Neither simple treatment is safe:
//
//   commit it    A plain DELETE may have removed its rows since, and the tombstone may be purged.
//   ignore it    A replica that has the rows would bring them back after a SERIAL read found them absent.
//
// A proposal is therefore committed as long as it is younger than the table's gc_grace_seconds. After
// that, the proposer reads its rows from all replicas and repairs them, so that what some replica still
// has is on all of them, and then supersedes the proposal. This needs every replica to be alive.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "base/async/task.h"
#include "coordinator/shard_context.h"

namespace tholos::coordinator {

// Whether a proposal that was last accepted at `ballot` is older than the table's gc_grace_seconds. It
// never is while its proposer might still commit it and report success. That is a little over five
// minutes, or replica::kOpenMax if clock skew is not limited.
bool IsStale(ShardContext& shard, const data::TableId& table, data::Timestamp ballot);

// Makes all replicas agree on what `write` (replica::Write::body) would change. Errors are those of a
// read at ALL. Returns true if the write is the newest that these rows have, which proves that it was committed.
base::Task<absl::StatusOr<bool>> RepairRowsOf(ShardContext& shard, std::string write,
                                              base::Deadline deadline);

}  // namespace tholos::coordinator
