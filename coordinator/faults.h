// Seeded bugs, one a flag. `tholos-sim --mutants` runs whole clusters with each of them and must
// find it: a simulation that finds nothing proves nothing. A constant of the node; the server
// program has no way to set one. Each is one branch where the bug would be, outside of loops over
// data.
#pragma once

#include "base/seeded_bug.h"

namespace tholos::coordinator {

struct Faults {
  using Bug = base::SeededBug;
  // Which replicas, how many answers.
  Bug local_counts_remote;    // LOCAL_QUORUM is met by any datacenter's answers
  Bug each_quorum_is_quorum;  // EACH_QUORUM counts all datacenters together
  Bug quorum_of_one;          // QUORUM is met by one answer

  // Writes.
  Bug hints_count;                // a durable hint counts as its replica's answer
  Bug timeouts_succeed;           // a write that timed out is reported as done
  Bug deadlines_ignored;          // a write waits for its answers for ever
  Bug unavailable_after_sending;  // those that are alive get the write all the same
  Bug relay_answers_for_all;      // its answer counts for whom it hands the write on to
  Bug timestamps_forgotten;       // a restarted node begins at its wall clock
  Bug clients_move_clock;         // a client's timestamp advances the node's own timestamps

  // Reads.
  Bug repairs_skipped;       // what a read found is not written back
  Bug first_answer_wins;     // answers that differ are not merged
  Bug short_reads_trusted;   // rows behind a replica's limit are taken as they are
  Bug shared_with_older;     // a read shares the answer of one that began before it
  Bug own_row_suffices;      // the short path for point reads serves every consistency level
  Bug repairs_never_expire;  // values are written back without their TTL
  Bug earlier_expiry_wins;   // of two values of one timestamp, where answers are merged

  // Secondary indexes.
  Bug index_of_one;  // one replica's index is asked, whatever the level
  // Each replica compares the places of several conditions for itself.
  Bug index_sieved_apart;
  Bug indexed_read_by_one;  // what it finds is read at ONE
  Bug index_ends_ignored;   // places behind the end of some answer are taken for all there are

  // Scans that replicas compute.
  Bug scan_of_one;            // one replica scans, whatever the consistency level
  Bug scan_results_compared;  // replicas count as equal if their aggregates are
  Bug scan_resumes_late;      // after a mismatch the scan resumes where the furthest replica ended

  // Hints.
  Bug hints_dropped;               // counted as written, and forgotten
  Bug hints_for_dead_only;         // a replica that does not answer gets none
  Bug hints_not_awaited;           // what the replica did not take counts as delivered
  Bug hints_forgotten_at_restart;  // what an earlier run left is not delivered
  Bug hints_expire_anew;           // their TTLs count from their delivery
  Bug hints_outlive_grace;         // they are delivered after the table's gc_grace_seconds
  Bug hints_left_behind;           // a decommissioned node discards its hints and its batchlog

  // Logged batches.
  Bug batch_forgotten_early;   // the guards are told that it is done before it is
  Bug batch_replayed_as_new;   // with timestamps of the replay
  Bug batch_replayed_in_part;  // its first mutation alone
  Bug batch_expires_anew;      // its TTLs count from the replay

  // Counters.
  Bug silent_leader_replaced;  // another replica counts what a silent one may have counted
  Bug shards_read_before;      // a leader's shards are read before it has the partition
  Bug counted_by_wall_clock;   // the clock of a leader's shards may go back
  Bug ids_ignored;             // what has an id is counted like what has none
  Bug shards_outlive_ring;     // a node that gets a range back goes on with its old shards
  Bug shards_outlive_restart;  // a restarted leader continues the shard that it finds on disk

  // Decisions.
  Bug ballots_repeated;       // a proposer has the same one for a while
  Bug open_ignored;           // a proposal that is found open is not finished
  Bug old_proposals_left;     // whoever writes nothing leaves them to be finished later
  Bug accepted_by_one;        // a proposal is decided when one replica has accepted it
  Bug doubts_forgotten;       // what may have been decided is decided again
  Bug settled_unwritten;      // a decision counts as written when one replica has it
  Bug group_decides_blindly;  // those that are decided together do not see each other
  Bug serial_read_unsettled;  // a SERIAL read leaves an older accepted proposal open
  Bug serial_read_unchecked;  // a SERIAL read does not check for writes that overtook it
  Bug doubts_as_refusals;  // an error that means "not applied" is returned for a proposal in doubt
  Bug old_proposals_ignored;  // a proposal that has been open for 12 hours is treated as absent
  Bug own_promise_skipped;    // a proposer that skips the prepare round makes no promise itself
  Bug one_accept_suffices;    // or takes its promise for an acceptance

  // While the ring changes.
  Bug pending_not_written;  // nodes that will keep a range get no writes of it yet
  Bug pending_not_counted;  // they get them, and nobody waits for their answers
  Bug quorums_merged;       // one count of answers covers the old and the new replica set
};

inline constexpr Faults kNoFaults;

}  // namespace tholos::coordinator
