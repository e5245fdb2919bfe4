// Ends the Paxos state that would otherwise keep a partition's key, or a written value, for good.
//
// A settled note has no TTL until every acceptor has it (settled_note.h). If one was away, each node that has the note completes that step:
//
//   1. It reads the row from every replica.
//   2. It sends its row to those that lack the note and took part in its round. Those of its own datacenter did, whatever the serial
//      level was, and so did any that has the open proposal of the same ballot.
//   3. It gives its own note a TTL once no replica has, or can still accept, an open proposal that the note must outlast.
//
// An open proposal is finished by a SERIAL read, but only within one datacenter. Elsewhere its serial level is not known.
#pragma once

#include <functional>

#include "coordinator/coordinator.h"
#include "coordinator/shard_context.h"
#include "storage/engine.h"

namespace tholos::coordinator {

struct StateSweep {
  absl::Duration age_min;  // Younger proposals are left to their proposers.
  bool finishes_open = false;
  // It is awaited after each page with the time that the page took. False ends the sweep with kCancelled.
  std::function<base::Task<bool>(absl::Duration)> rest;
};

// Sweeps this node's rows of one Paxos table, and returns how many open proposals are left. Rows with a dead replica are skipped.
base::Task<absl::StatusOr<uint64_t>> SweepPaxosState(ShardContext& shard, Coordinator& coordinator,
                                                     storage::Engine& engine,
                                                     data::TableId decisions, StateSweep sweep);

}  // namespace tholos::coordinator
